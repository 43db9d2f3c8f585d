"""The general metrics, as `quorate list metrics` and docs/reports.md define them."""

from collections import Counter

from .availability import availability
from .convergence import convergence
from .tables import MISSING, Operation, Tables
from .values import Values, mean, quantile, ratio, seconds


def costs(tables: Tables) -> Values:
    sent = tables.sent()
    with_copies = [m for m in tables.messages if m.link == "replicas"]
    delivered = [m for m in with_copies if m.fate == "delivered"]
    by_node = Counter([m.sender for m in sent] + [m.receiver for m in delivered])
    size = sum(m.bytes for m in sent)
    answered = sum(o.answered for o in tables.operations)
    return {
        "messages.total": len(sent),
        "messages.delivered": len(delivered),
        "messages.dropped": sum(m.fate == "dropped" for m in with_copies),
        "messages.duplicated": len(with_copies) - len(sent),
        "messages.relayed": sum(m.relayed for m in sent),
        "messages.after_loss": sum(m.role == "retry" and not m.needless for m in sent),
        "messages.needless": sum(m.needless for m in sent),
        "messages.client": sum(
            m.link == "client" and m.copy_of == MISSING for m in tables.messages
        ),
        "messages.per_op": ratio(len(sent), answered),
        "messages.per_node_max": max(by_node.values(), default=0),
        "bytes.total": size,
        "bytes.per_op": ratio(size, answered),
        "disk.forced_writes": len(tables.syncs),
    }


def latencies(name: str, operations: list[Operation], **percents: int) -> Values:
    times = [o.latency for o in operations if o.answered]
    quantiles = {f"{name}_{key}": seconds(quantile(times, p)) for key, p in percents.items()}
    return {name: seconds(mean(times)), **quantiles}


def outcomes(tables: Tables) -> Values:
    operations = tables.operations
    statuses = Counter(o.status for o in operations)
    return {
        "ops.ok": statuses["ok"],
        "ops.refused": statuses["refused"],
        "ops.unknown": statuses["unknown"] + statuses["open"],
        "ops.retries": sum(o.attempts - 1 for o in operations),
        "ops.redirects": sum(o.redirects for o in operations),
        "op.delays": mean([o.delays for o in operations if o.answered]),
        **latencies("op.latency", operations, p50=50, p99=99, max=100),
    }


def window(tables: Tables) -> Values:
    run = tables.run
    end = run.length if run.cool_down_start_ns == MISSING else run.cool_down_start_ns
    operations = [o for o in tables.operations if run.warm_up_end_ns <= o.at_ns <= end]
    length = sum(period.until_ns - period.from_ns for period in tables.window)
    offered = sum(p.from_ns <= o.at_ns <= p.until_ns for p in tables.window for o in operations)
    answered = sum(o.answered for o in operations)
    return {
        "window.answered": answered,
        "window.unknown": len(operations) - answered,
        "ops.unanswered": mean([not o.answered for o in operations]),
        "ops.offered": ratio(offered, seconds(length)),
        **latencies("window.latency", operations, p50=50, p90=90, p99=99),
    }


def general_metrics(tables: Tables) -> Values:
    early, whole = tables.until_duration(), tables.until_rest()
    successes = sum(o.ok for o in early.operations)
    at_duration = {
        **costs(early),
        **window(early),
        "ops.throughput": ratio(successes, seconds(early.run.end_ns)),
        "convergence.coverage": convergence(early)["convergence.coverage"],
    }
    return outcomes(whole) | availability(whole) | convergence(whole) | at_duration
