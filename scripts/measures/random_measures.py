"""Draws measures of events that suit a run."""

from collections.abc import Iterable
from dataclasses import dataclass
from random import Random

from .events import Group, Measure, Nodes, Span
from .tables import MISSING, Row, Tables

SELECTIONS = ["messages", "operations", "forced_writes", "facts", "faults"]
FUNCTIONS = [*SELECTIONS, "bytes", "latency", "first", "last", "spread", "catch_up"]
STATISTICS = ["", "mean", "max", "sum", "min", "median", "p90", "p99.9", "count"]


@dataclass
class RandomMeasures:
    random: Random
    tables: Tables

    def some(self, names: Iterable[str]) -> tuple[str, ...]:
        choices = sorted(set(names) - {""})
        return tuple(
            self.random.sample(choices, min(len(choices), self.random.choice([0, 0, 1, 2])))
        )

    def nodes(self, with_leader: bool = True) -> Nodes:
        if self.random.random() < 0.7:
            return ()
        node = self.random.choice(self.tables.nodes)
        choices: Nodes = (node.node, Span(self.random.randint(0, node.node), node.node + 1))
        if node.role:
            choices += (Group("role", node.role),)
        if node.region:
            choices += (Group("region", node.region.partition("/")[0]),)
        if with_leader and any(fact.leadership for fact in self.tables.facts):
            choices += ("leader",)
        return tuple(self.random.sample(choices, self.random.choice([1, 1, 2])))

    def period(self) -> Span | None:
        """Its ends are times of events, where an error of one nanosecond shows."""
        if self.random.random() < 0.6:
            return None
        rows: list[Row] = [
            *self.tables.faults,
            *self.tables.operations,
            *self.tables.messages[::50],
        ]
        times = sorted({0, self.tables.run.duration_ns, *(row.at_ns for row in rows)})
        start, end = sorted(self.random.sample(times, 2))
        return Span(start, self.random.choice([end, end, None]), "ns")

    def selection(self, functions: list[str], for_latency: bool = False) -> Measure:
        tables, function = self.tables, self.random.choice(functions)
        node, during = self.nodes(), self.period()
        started = [] if for_latency else ["started"]
        match function:
            case "messages" | "bytes":
                sent = tables.sent()
                kind = self.some(m.kind for m in sent)
                role = self.some(m.role for m in sent if not kind or m.kind in kind)
                from_, to = self.nodes(), self.nodes()
                return Measure(
                    function, kind=kind, role=role, node=node, from_=from_, to=to, during=during
                )
            case "operations":
                kind = self.some(o.kind for o in tables.operations)
                status = self.some(
                    [*started, "ok", "refused"] + ([] if for_latency else ["unknown"])
                )
                return Measure(function, kind=kind, status=status, node=node, during=during)
            case "forced_writes":
                return Measure(
                    function, status=self.some([*started, "ok"]), node=node, during=during
                )
            case "facts" if any(fact.kind for fact in tables.facts):
                return Measure(
                    function, kind=self.some(f.kind for f in tables.facts), node=node, during=during
                )
        kind = self.some(f.kind for f in tables.faults if not node or f.node != MISSING)
        return Measure("faults", kind=kind, node=node, during=during)

    def measure(self) -> Measure:
        function = self.random.choice(FUNCTIONS)
        statistic = self.random.choice(
            STATISTICS + ([] if function in ("latency", "last") else ["unfinished"])
        )
        has_start = self.random.random() < 0.5
        node, during = self.nodes(with_leader=False), self.period()
        match function:
            case "latency":
                events = self.selection(
                    ["messages", "operations", "forced_writes"], for_latency=True
                )
                return Measure(function, events, statistic=statistic)
            case "first" | "last":
                since = self.selection(SELECTIONS) if has_start else None
                return Measure(function, self.selection(SELECTIONS), since, statistic=statistic)
            case "spread":
                share = self.random.choice([None, None, 1, 50, 60, 99])
                return Measure(function, node=node, during=during, share=share, statistic=statistic)
            case "catch_up":
                since = self.selection(["faults", "facts"]) if has_start else None
                return Measure(
                    function,
                    since=since,
                    node=node,
                    during=None if since else during,
                    statistic=statistic,
                )
        return self.selection([function])
