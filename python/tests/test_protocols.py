"""Tests protocols in Python against the real command. They need cloudpickle."""

import contextlib
import importlib.util
import io
import os
import re
import subprocess
import tempfile
import unittest
import unittest.mock
from pathlib import Path
from typing import Any

import protocols
import quorate

EXAMPLES = Path(__file__).resolve().parent.parent.parent / "examples" / "python"

needs_examples = unittest.skipUnless(EXAMPLES.is_dir(), "needs the folder examples of the repository")


def scenario(**keys: Any) -> dict[str, Any]:
    return {"schema": 1, "name": "test", "duration": "1s", "nodes": 3, "network": {"latency": "1ms"}, **keys}


def failures(report: dict[str, Any]) -> dict[str, str]:
    return {check["name"]: check["evidence"] for check in report["checks"] if check["verdict"] == "violation"}


class Objects(unittest.TestCase):
    def test_each_object_holds_and_its_check_finds_the_mistake(self) -> None:
        plain = {"reads": 1, "updates": 1}
        for actor, mix, check in [
            (protocols.Registers, plain, "linearizable"),
            (protocols.KeyValue, plain | {"cas": 1, "transactions": 1}, "linearizable"),
            (protocols.Lists, plain | {"transactions": 1}, "strict-serializable"),
            (protocols.Counters, plain, "linearizable"),
            (protocols.Elements, plain | {"removes": 1}, "linearizable"),
            (protocols.Broadcasts, plain, "nothing-lost"),
            (protocols.Locks, {"locks": 1}, "linearizable"),
        ]:
            with self.subTest(actor.__name__):
                clients = [{"count": 3, "until": "300ms", "think": {"uniform": ["1ms", "20ms"]}, "mix": mix, "keys": 2}]
                reads = {"reads": {"at": "900ms", "from": 0}} if actor is protocols.Broadcasts else {}
                test = scenario(workload={"clients": clients, **reads}, expect={"holds": check})
                quorate.assert_holds(test, protocol=actor, seeds=3)
                quorate.assert_finds(test, check, protocol=actor, seeds=3, set={"variant": "forgets"})


class Context(unittest.TestCase):
    def test_a_search_allows_one_id_for_different_requests(self) -> None:
        clients = [{"count": 2, "until": "300ms", "mix": {"reads": 1, "updates": 1}, "ask": "any", "think": "1ms"}]
        report = quorate.explore(scenario(workload={"clients": clients}), protocol=protocols.Registers)
        self.assertEqual(report["verdict"], "held")

    def test_each_receiver_gets_an_equal_copy_whose_size_is_counted(self) -> None:
        report = quorate.run(scenario(), protocol=protocols.Post)
        self.assertEqual(failures(report), {})
        # The kind and the list; the plain values; the enum, the pair and the dict.
        size = (1 + 4) + (1 + 1 + 8 + 8 + 8 + 13 + 8 + 6 + 5 + 8 + 20 + 34) + (1 + 22 + 24)
        self.assertEqual((report["metrics"]["messages.total"], report["metrics"]["bytes.total"]), (2, 2 * size))

    def test_options_facts_metrics_and_the_log_reach_the_class(self) -> None:
        faults = [{"when": {"fact": "ticked", "by": 0, "nth": 3, "after": "10ms"}, "crash": 0}, {"at": "800ms", "restart": 0}]
        test = scenario(nodes=5, faults=faults, network={"topology": "ring"})
        metrics = quorate.run(test, protocol=protocols.Tally, set={"protocol.tally.period": "50ms", "protocol.tally.step": 7})[
            "metrics"
        ]
        self.assertEqual((metrics["own.degree_max"], metrics["own.recovered"]), (2, 21))
        self.assertAlmostEqual(metrics["own.gap_max"], 0.05)
        with self.assertRaisesRegex(quorate.Error, "calm"):
            quorate.run(test, protocol=protocols.Tally, set={"protocol.tally.mood": "sad"})

    @unittest.skipUnless(importlib.util.find_spec("pandas"), "needs pandas; scripts/check-python installs it")
    def test_events_have_typed_fields(self) -> None:
        class Sender(quorate.Actor):
            sent = quorate.Fact("sent {count}")

            def on_start(self, ctx: quorate.Context) -> None:
                if ctx.node == 0:
                    ctx.send(1, {"big": 2**63 + 1, "share": 0.5, "mixed": 1, "text": 'a"\n', "items": [None, {1: True}]})
                    ctx.send(2, {"share": 2, "mixed": "x", "exact": 2**53 + 1})
                    ctx.fact(self.sent, count=2)

            def on_message(self, ctx: quorate.Context, sender: int, message: object) -> None:
                pass

        events = quorate.events(scenario(), protocol=Sender)
        for column, values in {
            "end_ns": [1_000_000, 1_000_000],
            "field.big": [2**63 + 1],
            "field.exact": [2**53 + 1],
            "field.share": [0.5, 2.0],
            "field.mixed": ["1", "x"],
            "field.text": ['a"\n'],
            "field.items": ["[null,[[1,true]]]"],
        }.items():
            self.assertEqual(events["messages"][column].dropna().tolist(), values)
        self.assertEqual(events["facts"][["kind", "field.count"]].to_numpy().tolist(), [["sent", 2]])
        self.assertEqual((len(events["syncs"]), events["syncs"].at_ns.dtype), (0, "Int64"))

    def test_a_recording_and_more_threads_repeat_the_choices(self) -> None:
        one, two = (quorate.run(scenario(), protocol=protocols.Tally, seeds=6, threads=count) for count in (1, 2))
        self.assertEqual(one, two)
        with tempfile.TemporaryDirectory() as folder:
            recording, classes = Path(folder, "run.toml"), Path(folder, "classes")
            classes.mkdir()
            # The recording names this folder relative to itself.
            settings = {"protocol.tally.folder": os.path.relpath(classes)}
            digest = quorate.run(scenario(), protocol=protocols.Tally, set=settings, record=recording)["digest"]
            self.assertEqual(quorate.run(recording, protocol=protocols.Tally)["digest"], digest)

    def test_byzantine_nodes_lie_and_have_twins(self) -> None:
        honest = quorate.run(scenario(), protocol=protocols.Tally)["digest"]
        for behaviour in ({"forging": 1}, {"falsifying": 1}, "twins"):
            faults = [{"at": "250ms", "byzantine": {"nodes": 0, "behaviour": behaviour}}]
            report = quorate.run(scenario(faults=faults), protocol=protocols.Tally)
            self.assertEqual(failures(report), {}, behaviour)
            self.assertNotEqual(report["digest"], honest, behaviour)

    def test_a_class_that_no_module_has_runs(self) -> None:
        count = 4

        class Local(quorate.Actor):
            def on_start(self, ctx: quorate.Context) -> None:
                for _ in range(count):
                    ctx.broadcast(1)

            def on_message(self, ctx: quorate.Context, sender: int, message: int) -> None:
                pass

        self.assertEqual(quorate.run(scenario(), protocol=Local)["metrics"]["messages.total"], 3 * 2 * count)


class Changes(unittest.TestCase):
    def test_the_class_runs_as_it_is_in_this_process(self) -> None:
        with unittest.mock.patch.object(protocols, "parcel", lambda: protocols.Parcel([])):
            self.assertEqual(quorate.run(scenario(), protocol=protocols.Post)["metrics"]["bytes.total"], 2 * 5)

    def test_an_edit_of_the_class_stops_a_sweep_and_leaves_a_stored_result(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            code, keys = Path(folder, "node.py"), {"python": "node.py", "folder": folder}
            code.write_text("import quorate\nclass Node(quorate.Actor):\n    rate = 0\n")
            sweep: dict[str, Any] = {"seeds": 2, "out": Path(folder, "sweep"), "allow_programs": True}
            for _ in range(2):
                quorate.command("sweep", scenario(protocol={"node": keys}), **sweep)
            quorate.run(scenario(protocol={"node": keys}), out=Path(folder, "run"), allow_programs=True)
            code.write_text(code.read_text().replace("0", "1"))
            with self.assertRaisesRegex(quorate.Error, "another sweep: the code of the class"):
                quorate.command("sweep", scenario(protocol={"node": keys}), **sweep)
            with contextlib.redirect_stderr(io.StringIO()) as warnings:
                quorate.command("report", Path(folder, "run"), out=Path(folder, "run.html"), allow_programs=True)
            self.assertEqual(warnings.getvalue(), "")
            Path(folder, "run", "inputs", "python", "node.py").write_text(code.read_text())
            with self.assertRaisesRegex(quorate.Error, "inputs/python/node.py has changed"):
                quorate.command("report", Path(folder, "run"), out=Path(folder, "run.html"), allow_programs=True)


class Invariants(unittest.TestCase):
    def test_the_story_has_the_handlers_of_all_nodes(self) -> None:
        story = quorate.shrink(scenario(variant="keeps-it"), protocol=protocols.Token, runs=5)
        self.assertRegex(story, "(?s)The timer pass of n0 fires.*n1 receives str.*one-token is violated")

    def test_an_invariant_must_not_change_the_nodes(self) -> None:
        def meddles(nodes: dict[int, protocols.Token]) -> None:
            assert nodes
            nodes[2].has_token = True

        with (
            unittest.mock.patch.object(protocols.Token, "invariants", (meddles,)),
            self.assertRaisesRegex(quorate.Error, "changed a node"),
        ):
            quorate.run(scenario(), protocol=protocols.Token)

    def test_an_invariant_holds_from_the_start(self) -> None:
        def has_passed(nodes: dict[int, protocols.Token]) -> bool:
            return not nodes[0].has_token

        with unittest.mock.patch.object(protocols.Token, "invariants", (has_passed,)):
            self.assertRegex(failures(quorate.run(scenario(), protocol=protocols.Token))["has-passed"], "^at 0s")
            self.assertEqual(quorate.explore(scenario(), protocol=protocols.Token)["counterexample"]["property"], "has-passed")

    def test_an_operand_that_is_none_makes_a_conjunction_false(self) -> None:
        def has_leader(nodes: dict[int, protocols.Token]) -> object:
            leader = getattr(nodes[0], "leader", None)
            return leader and leader in nodes

        def has_no_objection(nodes: dict[int, protocols.Token]) -> str | None:
            return "two tokens" if nodes[0].has_token and nodes[1].has_token else None

        with unittest.mock.patch.object(protocols.Token, "eventually", (has_leader, has_no_objection)):
            report = quorate.run(scenario(), protocol=protocols.Token)
        self.assertEqual(list(failures(report)), ["has-leader"])
        self.assertIn("an operand that is None", failures(report)["has-leader"])
        self.assertEqual((report["metrics"]["has_leader.since"], report["metrics"]["has_no_objection.since"]), (None, 0))

    def test_an_invariant_may_see_the_nodes_that_are_down(self) -> None:
        self.assertIn("(down): decision", failures(quorate.run(scenario(), protocol=protocols.Decider))["same-decision"])
        self.assertEqual(quorate.explore(scenario(), protocol=protocols.Decider)["counterexample"]["property"], "same-decision")

    def test_an_eventual_property_has_its_time_and_its_relapses(self) -> None:
        def is_held(nodes: dict[int, protocols.Token]) -> bool:
            return any(node.has_token for node in nodes.values())

        with unittest.mock.patch.object(protocols.Token, "eventually", (is_held,)):
            metrics = quorate.run(scenario(), protocol=protocols.Token)["metrics"]
        self.assertEqual((metrics["is_held.since"], metrics["is_held.relapses"]), (0.101, 1))

    def test_a_crash_may_make_an_eventual_property_hold(self) -> None:
        def is_alone(nodes: dict[int, protocols.Token]) -> bool:
            return len(nodes) == 1

        with unittest.mock.patch.object(protocols.Token, "eventually", (is_alone,)):
            report = quorate.run(scenario(faults=[{"at": "500ms", "crash": [1, 2]}]), protocol=protocols.Token)
        self.assertEqual(report["metrics"]["is_alone.since"], 0.5)

    def test_a_silent_system_stays_without_a_leader(self) -> None:
        class Idle(quorate.Actor):
            elected = quorate.Fact("leads in term {term}", leadership="begins")

            def on_start(self, ctx: quorate.Context) -> None:
                pass

        self.assertEqual(quorate.run(scenario(), protocol=Idle)["metrics"]["leader.longest_gap"], 1)

    def test_a_leader_needs_only_the_quorum_that_its_class_declares(self) -> None:
        class Fixed(quorate.Actor):
            quorum_of_leader = "none"
            elected = quorate.Fact("leads", leadership="begins")

            def on_start(self, ctx: quorate.Context) -> None:
                if ctx.node == 0:
                    ctx.fact(self.elected)

        class Elected(Fixed):
            quorum_of_leader = "majority"

        alone = scenario(faults=[{"at": "250ms", "for": "500ms", "crash": [1, 2]}])
        for protocol, expected in [(Fixed, [None, 0]), (Elected, [0.5, 0.5])]:
            metrics = quorate.run(alone, protocol=protocol)["metrics"]
            self.assertEqual([metrics["failover.leader"], metrics["leader.longest_gap"]], expected)

    def test_a_passing_violation_is_found_by_a_run_and_by_a_search(self) -> None:
        wrong: dict[str, Any] = {"protocol": protocols.Token, "set": {"variant": "keeps-it"}}
        self.assertRegex(failures(quorate.run(scenario(), **wrong))["one-token"], "^at 101ms on n1: one_token returned False")
        self.assertEqual(quorate.explore(scenario(), **wrong)["counterexample"]["property"], "one-token")
        self.assertEqual(quorate.explore(scenario(), protocol=protocols.Token, crashes=1)["verdict"], "held")

    def test_a_crashed_node_does_not_count(self) -> None:
        test = scenario(variant="keeps-it", faults=[{"at": "100500us", "crash": 0}])
        self.assertEqual(quorate.run(test, protocol=protocols.Token)["verdict"], "held")


class Slips(unittest.TestCase):
    def run_slip(self, slip: str) -> dict[str, Any]:
        return quorate.run(scenario(), protocol=protocols.Careless, set={"protocol.careless.slip": slip})

    def test_what_a_seed_cannot_decide_is_an_error_with_its_place(self) -> None:
        for slip, words in {
            "clock": "time.time() reads the real clock",
            "date": "datetime.now() reads the real clock",
            "random": "random.randrange() does not follow the seed",
            "generator": "random.Random() without a seed",
            "uuid": "the system's randomness",
            "global": "on_timer changed the global sent to 1",
            "attribute": "on_timer changed the class attribute Careless.seen to [1]",
            "stand-still": "time stands still",
            "process": "the protocol does not repeat: in one process on_timer sends",
        }.items():
            with self.subTest(slip), self.assertRaisesRegex(quorate.Error, "at 200ms on n1: " + re.escape(words)):
                self.run_slip(slip)

    def test_a_handler_that_does_not_end_well_fails_the_run(self) -> None:
        for slip, check, pattern in [
            (
                "exception",
                "no-exceptions",
                r"KeyError: 5\n  protocols.py:\d+ in on_timer: self.look_up.*\n.* in look_up: return table",
            ),
            ("exit", "no-exceptions", "Python ended in on_timer with exit (status|code): 7"),
            ("object", "no-exceptions", "object is no plain data"),
            ("recipient", "no-exceptions", "there is no node 3"),
            ("loop", "handlers-return", "on_timer did not return within 500ms"),
        ]:
            with self.subTest(slip):
                self.assertRegex(failures(self.run_slip(slip))[check], "(?s)^at 200ms on n1: .*" + pattern)

    def test_an_exception_is_the_only_failure_of_its_run(self) -> None:
        class Replica(protocols.Careless):
            def replicated_state(self) -> int:
                return 0

        test = scenario(expect={"converges": "converges"}, protocol={"replica": {"slip": "exception"}})
        self.assertEqual(list(failures(quorate.run(test, protocol=Replica))), ["no-exceptions"])

    def test_a_class_that_would_fail_in_silence_is_refused(self) -> None:
        for body, words in {
            "def on_mesage(self, ctx, sender, message): pass": "did you mean on_message?",
            "invariant = [len]": "did you mean invariants?",
            "async def on_start(self, ctx): pass": "on_start cannot be async",
            "def on_timer(self, ctx): pass": "on_timer(self, ctx, timer)",
            "offers = 'register'": "and a method on_request",
            "guarantees = ['linearizable']": "needs an object with a history",
            "x = 1 / 0": "ZeroDivisionError: division by zero\n  node.py:2 in <module>",
        }.items():
            with self.subTest(body), tempfile.TemporaryDirectory() as folder:
                Path(folder, "node.py").write_text(f"import quorate\nclass Node(quorate.Actor):\n    {body}\n")
                with self.assertRaisesRegex(quorate.Error, re.escape(words)):
                    quorate.run(scenario(protocol={"node": {"python": "node.py", "folder": folder}}), allow_programs=True)

    def test_nothing_is_imported_without_permission(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "node.py").write_text("open('imported', 'w')")
            path = Path(folder, "test.toml")
            path.write_text('schema = 1\nname = "t"\nduration = "1s"\nnodes = 1\n[protocol.node]\npython = "node.py"\n')
            for subcommand in ("run", "validate", "show", "describe"):
                ended = subprocess.run([quorate.executable(), subcommand, path], capture_output=True, text=True, check=False)
                self.assertIn("--allow-programs", ended.stderr)
            self.assertFalse(Path(folder, "imported").exists())

    def test_describe_names_a_protocol_after_its_class(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "node.py")
            path.write_text("import quorate\nclass QuietNode(quorate.Actor):\n    pass\n")
            command = [quorate.executable(), "describe", str(path), "--allow-programs"]
            self.assertIn("quiet-node: a protocol", subprocess.run(command, capture_output=True, text=True, check=True).stdout)


class Starters(unittest.TestCase):
    def test_a_new_protocol_holds_and_a_new_exercise_fails(self) -> None:
        for flags, verdict in {("--protocol-in", "python"): "held", ("--exercise", "election"): "failed"}.items():
            with tempfile.TemporaryDirectory() as folder:
                subprocess.run([quorate.executable(), "new", "mine", *flags], cwd=folder, capture_output=True, check=True)
                self.assertEqual(
                    quorate.run(Path(folder, "mine", "scenario.toml"), seeds=3, allow_programs=True)["verdict"], verdict
                )


@needs_examples
class Examples(unittest.TestCase):
    def test_the_examples_hold(self) -> None:
        for name in ("broadcast", "register", "election"):
            with self.subTest(name):
                quorate.assert_holds(EXAMPLES / f"{name}.toml", seeds=5, allow_programs=True)

    def test_the_tutorial_has_the_examples(self) -> None:
        page = (EXAMPLES / "README.md").read_text(encoding="utf-8")
        blocks = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
        for block, name in zip(blocks, ("gossip.py", "register.py", "election.py")):
            self.assertIn(block, (EXAMPLES / name).read_text(encoding="utf-8"))

    def test_the_gossip_takes_the_rounds_of_the_built_in_one(self) -> None:
        reports = [
            quorate.run(EXAMPLES / "gossip.toml", seeds=5, set={"protocol": name}, allow_programs=True)
            for name in ("my-gossip", "gossip")
        ]
        self.assertEqual(reports[0]["metrics"]["convergence.rounds"], reports[1]["metrics"]["convergence.rounds"])

    def test_the_missing_write_back_is_found_by_a_search_and_drawn(self) -> None:
        wrong: dict[str, Any] = {"set": {"variant": "no-write-back"}, "allow_programs": True}
        with tempfile.TemporaryDirectory() as folder:
            found = Path(folder, "found.toml")
            self.assertEqual(quorate.explore(EXAMPLES / "register-search.toml", out=found, **wrong)["verdict"], "failed")
            self.assertEqual(list(failures(quorate.run(found, allow_programs=True))), ["linearizable"])
            self.assertRegex(quorate.shrink(found, runs=50, allow_programs=True), "(?s)query.*register.py:MajorityRegister")
            self.assertIn("found", quorate.trace(found, allow_programs=True).svg)


if __name__ == "__main__":
    unittest.main()
