"""The general metrics of convergence: see "Rules of the general metrics" in docs/reports.md."""

import math
from itertools import groupby

from .replicas import Replicas, acknowledged_updates, changes, reachable
from .tables import Row, Tables
from .values import Unknown, Values, mean, seconds

NAMES = (
    "convergence.time",
    "convergence.rounds",
    "convergence.after_heal",
    "convergence.coverage",
    "messages.to_convergence",
    "updates.lost",
)


def undetermined(tables: Tables) -> Unknown | None:
    """The tables lack what the author of an update had seen, and whether a twin has answered."""
    begins = {u.update_id: u for u in tables.updates if u.event == "begin"}
    first_gains = {
        (u.node, u.update_id): u.seq for u in reversed(tables.updates) if u.event == "gain"
    }
    for update in tables.updates:
        old = begins.get(update.overwritten)
        if old and first_gains.get((old.node, update.update_id), math.inf) < old.seq:
            return Unknown("convergence: an older update replaced a newer one")
    byzantine = any(fault.kind == "byzantine" for fault in tables.faults)
    if byzantine and any(a.seq < begins[a.update].seq for a in acknowledged_updates(tables)):
        return Unknown("convergence: a twin may have acknowledged an update")
    return None


def agreed_since(tables: Tables, promised: set[int]) -> Row | None:
    """The event since which the live replicas agree, and hold the promised updates that have begun."""
    replicas, since = Replicas(tables), None
    for _, rows in groupby(changes(tables), lambda row: row.seq):
        before = replicas.live()
        for row in rows:
            replicas.apply(row)
        live = replicas.live()
        digests = {replicas.digests.get(node) for node in live}
        due = set() if replicas.equal_states_count else promised & replicas.authors.keys()
        if (
            len(digests) != 1
            or None in digests
            or not all(due <= replicas.held[node] for node in live)
        ):
            since = None
        elif since is None or live - before:
            since = row
    return since


def convergence(tables: Tables) -> Values:
    if unknown := undetermined(tables):
        return dict.fromkeys(NAMES, unknown)
    replicas = Replicas(tables)
    for row in changes(tables):
        replicas.apply(row)
    holdings = replicas.end_instant(tables.run.end_ns).held.values()
    acknowledged = {a.update for a in acknowledged_updates(tables)}
    current = set(replicas.authors).difference(*replicas.overwrote.values())
    kept = {
        "all": current,
        "surviving": current & set[int]().union(*holdings),
        "nothing": set[int](),
    }
    stands_for = {
        u: reachable(replicas.overwrote, {u}) & acknowledged for u in kept[tables.run.keeps]
    }
    promised = {u for u in stands_for if stands_for[u]}

    values: Values = dict.fromkeys(NAMES)
    values["updates.lost"] = sum(any(stands_for[u] - held for held in holdings) for u in promised)
    values["convergence.coverage"] = mean([u in held for held in holdings for u in promised])
    # Until they were overwritten, earlier updates were due too. That shows if only one replica is live.
    ancestors = reachable(replicas.overwrote, promised)
    once_promised = {u for u in ancestors if reachable(replicas.overwrote, {u}) & acknowledged}
    since = agreed_since(tables, once_promised)
    if since is None:
        return values
    last_update = max((u.at_ns for u in tables.updates if u.event == "begin"), default=0)
    time = max(0, since.at_ns - last_update)
    values["convergence.time"] = seconds(time)
    values["convergence.rounds"] = math.ceil(time / tables.run.round_ns)
    values["messages.to_convergence"] = sum(m.seq < since.seq for m in tables.sent())
    if any(m.at_ns == since.at_ns and m.seq > since.seq for m in tables.sent()):
        # The tables do not say which of these messages the same handler sent.
        values["messages.to_convergence"] = Unknown(
            "messages.to_convergence: messages follow in the same instant"
        )
    if (repair := tables.last_repair()) is not None:
        values["convergence.after_heal"] = seconds(max(0, since.at_ns - repair))
    return values
