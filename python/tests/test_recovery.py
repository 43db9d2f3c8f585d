"""Tests the check `back-to-normal`, with classes that keep a habit from a fault."""

from typing import Any

from test_classes import InFolder

#: A node asks its successor before it replies. `HABIT` changes that after a restart.
SOURCE = """
    class Node(Actor):
        offers, guarantees = "register", ()
        def on_start(self, ctx): self.waiting = {}
        def on_recover(self, ctx, records): pass
        def on_request(self, ctx, request):
            self.waiting[request.id] = request
            padding = ""
            if ctx.restarts:
                HABIT
            ctx.send((ctx.node + 1) % ctx.nodes, (request.id, True, padding))
        def on_timer(self, ctx, timer): ctx.send((ctx.node + 1) % ctx.nodes, (timer, True, ""))
        def on_message(self, ctx, sender, message: tuple):
            if message[1]: ctx.send(sender, (message[0], False, ""))
            elif message[0] in self.waiting: ctx.reply(self.waiting.pop(message[0]))
"""
HABITS = {
    "messages": "ctx.broadcast((-1, True, ''))",
    "bytes": "padding = 'x' * 100",
    "forced writes": "ctx.save(0)",
    "median latency": "return ctx.set_timer(request.id, 0.01)",
    "successful operations": "return",
}
CLIENTS = {"count": 3, "every": "50ms", "mix": {"updates": 1}, "timeout": "1s", "until": "3900ms"}


class BackToNormal(InFolder):
    def verdict(self, habit: str, status: int, **keys: Any) -> str:
        faults = [{"at": "1s", "for": "100ms", "crash": "all"}]
        scenario = {"duration": "4s", "nodes": 3, "network": {"latency": "10ms"}, "faults": faults, "workload": {"clients": [CLIENTS]}}
        self.write(SOURCE.replace("HABIT", habit), **{**scenario, "expect": {"normal": "back-to-normal"}, **keys})
        return self.call("check", "--seeds=2", status=status)

    def test_each_lasting_habit_is_named(self) -> None:
        self.assertIn("PASS back-to-normal", self.verdict("pass", 0))
        for measure, habit in HABITS.items():
            with self.subTest(measure):
                self.assertIn(f"{measure} from 3s on", self.verdict(habit, 1))

    def test_a_node_that_stays_down_is_down_in_both_runs(self) -> None:
        self.verdict("pass", 0, faults=[{"at": "1s", "crash": 0}])

    def test_a_crash_that_lasts_must_not_stop_all_operations(self) -> None:
        report = self.verdict("pass", 1, faults=[{"at": "1s", "crash": "all"}])
        self.assertIn("no operation succeeds from 3s on, even with only the crashes that last", report)

    def test_a_run_that_cannot_show_it_is_undecided(self) -> None:
        cases: list[tuple[dict[str, Any], str]] = [
            ({"faults": [{"at": "3s", "for": "100ms", "crash": 0}]}, "end the faults earlier"),
            ({"faults": [{"at": "1s", "partition": {"isolate": 0}}]}, 'end it with "for"'),
            ({"workload": {"clients": [{**CLIENTS, "until": "2s"}]}}, "let the clients run longer"),
            ({"workload": {}}, "add clients"),
        ]
        for keys, advice in cases:
            with self.subTest(advice):
                self.assertIn(advice, self.verdict("pass", 3, **keys))
