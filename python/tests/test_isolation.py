"""Tests that a seed has one result whatever a class keeps outside `self`, and that its files are written once."""

import json
import os
import signal
import subprocess
import sys
import time
import unittest
import unittest.mock
from pathlib import Path
from typing import Any

import quorate
from effort import IS_THOROUGH
from test_classes import JITTER, InFolder

#: Each node sends what `draw` gives, so that decides the digest.
SENDER = """
{top}
class Node(Actor):
    def on_start(self, ctx):
        {start}
        ctx.set_timer("round", 0.1)
    def on_timer(self, ctx, timer):
        ctx.send(ctx.choose(ctx.nodes), int({draw}))
        ctx.set_timer("round", 0.1)
    def on_message(self, ctx, sender, message: int): pass
"""
#: The calls of `on_timer` in a run.
ROUNDS = 3 * 9

#: For each way to keep state that quorate cannot see: the top of the file, and an expression that uses the state.
HIDDEN_STATES = {
    "cache": ("import functools\nf = functools.cache(lambda key: 0)", "f(ctx.choose(99)) + f.cache_info().currsize"),
    "file position": ("F = open('numbers.txt', buffering=1)", "F.buffer.raw.read(1)[0]"),
    "thread": (
        "import concurrent.futures as f, sys\nP = f.ThreadPoolExecutor(1)\nP.submit(int).result()",
        "P.submit(lambda: vars(sys).update(n=getattr(sys, 'n', 0) + 1) or sys.n).result()",
    ),
}

WORKERS = {"embedded": {}, "ordinary": {"QUORATE_EMBED_PYTHON": "0"}}


class WithSender(InFolder):
    def sender(self, top: str, draw: str, start: str = "pass", **keys: Any) -> None:
        self.write(SENDER.format(top=top, draw=draw, start=start), **keys)


class Seeds(WithSender):
    def setUp(self) -> None:
        super().setUp()
        (self.folder / "numbers.txt").write_text("0123456789" * 99)

    def digest_of_seed_5(self, *flags: str) -> str:
        self.call("run", "--out=out", *flags)
        runs = map(json.loads, (self.folder / "out/runs.jsonl").read_text().splitlines())
        digest: str = next(run["digest"] for run in runs if run["seed"] == 5)
        return digest

    def digests_of_seed_5(self, variables: dict[str, str]) -> set[str]:
        orders = ["--seed=5 --seeds=2 --threads=1", "--seeds=5 --threads=1", "--seeds=5 --threads=2"]
        with unittest.mock.patch.dict(os.environ, variables):
            return {self.digest_of_seed_5(*order.split()) for order in (orders if IS_THOROUGH else orders[2:])}

    def test_a_seed_has_one_digest(self) -> None:
        for way, (top, draw) in HIDDEN_STATES.items():
            with self.subTest(way):
                self.sender(top, draw, seed=1)
                alone = json.loads(self.call("run", "--seed=5", "--format=json"))
                for variables in WORKERS.values():
                    self.assertEqual(self.digests_of_seed_5(variables), {alone["digest"]})

    def test_a_fresh_worker_takes_the_place_of_a_fork(self) -> None:
        self.sender(*HIDDEN_STATES["cache"])
        digests = [self.digests_of_seed_5({**variables, "QUORATE_FORK_PYTHON": "0"}) for variables in WORKERS.values()]
        self.assertEqual(digests, [self.digests_of_seed_5({})] * 2)

    def test_a_class_with_numpy_is_imported_once_for_all_seeds(self) -> None:
        self.sender("import numpy as np, os\nnp.ones((300, 300)) @ np.ones((300, 300))\nos.write(2, b'imported')", "0")
        with unittest.mock.patch.dict(os.environ, WORKERS["ordinary"]):
            self.assertEqual(self.call("run", "--seeds=4", "--threads=1").count("imported"), 1)

    def test_a_node_may_seed_a_generator_of_numpy(self) -> None:
        self.sender("import numpy as np", "self.rng.integers(99)", "self.rng = np.random.default_rng(ctx.choose(2**32))")
        self.call("run", "--twice")
        self.sender("", "self.rng.integers(99)", "import numpy; self.rng = numpy.random.default_rng(ctx.choose(2**32))")
        self.call("run", "--twice")
        self.sender("import numpy as np", "self.rng.integers(99)", "self.rng = np.random.default_rng()")
        self.call("run", "--twice")

    def test_a_warning_of_a_run_is_printed_once(self) -> None:
        source = """
            from dataclasses import dataclass
            @dataclass
            class Note:
                def __post_init__(self): self.hook = print
            class Node(Actor):
                def on_start(self, ctx): ctx.broadcast(Note())
                def on_message(self, ctx, sender, message: Note): pass
        """
        self.write(source)
        self.assertEqual(self.call("run", "--seeds=4").count("lacks the attribute hook"), 1)


REMEMBERING = """
seen = {}
def never_falls(nodes):
    for number, node in nodes.items():
        assert node.count >= seen.get(number, 0), "it fell"
        seen[number] = node.count
"""

COUNTER = """
class Node(Actor):
    invariants = {invariants}
    def on_start(self, ctx):
        self.count = 0
        ctx.set_timer("tick", 0.1)
    def on_timer(self, ctx, timer):
        self.count += 1
        {more}
        if self.count < 3: ctx.set_timer("tick", 0.1)
"""
RESTART = '--set=faults=[{at="500ms", for="10ms", crash=0}]'


class Memory(InFolder):
    def counter(self, more: str = "pass") -> None:
        self.write(REMEMBERING + COUNTER.format(invariants="[never_falls]", more=more))

    def test_an_invariant_of_the_scenario_remembers_only_its_own_run(self) -> None:
        (self.folder / "memory.py").write_text(REMEMBERING + "invariants = [never_falls]")
        self.write(
            COUNTER.format(invariants="[]", more="pass"), protocol={"node": {"python": "node.py", "invariants": "memory.py"}}
        )
        self.call("run", "--seeds=3", "--threads=1")
        self.assertIn("it fell", self.call("run", RESTART, status=1))

    def test_an_invariant_of_the_class_remembers_too(self) -> None:
        self.counter()
        self.call("run", "--seeds=3", "--threads=1")
        self.assertIn("it fell", self.call("run", RESTART, status=1))

    def test_handlers_may_neither_change_nor_use_that_memory(self) -> None:
        self.counter("seen['x'] = 1")
        self.assertIn("on_timer changed the global seen", self.call("run", status=2))
        self.counter("if seen: ctx.halt()")
        self.assertIn("the handlers depend on a change of the global seen", self.call("run", status=2))

    def test_a_shared_generator_has_its_own_remedy(self) -> None:
        self.write("import random\nrng = random.Random(1)" + COUNTER.format(invariants="[]", more="rng.random()"))
        self.assertIn("the global rng by drawing from it, and all nodes share it; use ctx.random", self.call("run", status=2))

    def test_a_search_blames_the_invariant(self) -> None:
        self.counter()
        self.assertIn("an invariant changed the global seen", self.call("explore", status=2))


#: For each way to write a line of out.txt: the top of the file, the expression, and the number of lines that the import writes.
WRITERS = {
    "open file": ("F = open('out.txt', 'a')", "F.write('row\\n')", 0),
    "log": ("import logging\nlogging.basicConfig(filename='out.txt', format='%(message)s')", "logging.error('row') or 0", 0),
    "header": ("import csv\nW = csv.writer(open('out.txt', 'w', newline=''))\nW.writerow(['row'])", "W.writerow(['row'])", 1),
    "each call": ("import pathlib\npathlib.Path('out.txt').unlink(missing_ok=True)", "open('out.txt', 'ab').write(b'row\\n')", 0),
    "synced": ("import os\nF = open('out.txt', 'wb')", "F.write(b'row\\n') and F.flush() or os.fsync(F.fileno()) or 0", 0),
}


class Output(WithSender):
    def count_rows(self, *arguments: str, status: int = 0) -> int:
        (self.folder / "out.txt").unlink(missing_ok=True)
        self.call(*arguments, status=status)
        lines = (self.folder / "out.txt").read_text().splitlines()
        self.assertEqual(set(lines), {"row"})
        return len(lines)

    def test_each_seed_writes_its_rows_once(self) -> None:
        for way, (top, draw, headers) in WRITERS.items():
            with self.subTest(way):
                self.sender(top, draw)
                self.assertEqual(self.count_rows("run"), headers + ROUNDS)
                self.assertEqual(self.count_rows("run", "--seeds=6", "--threads=2"), headers + 6 * ROUNDS)

    def test_repetitions_write_nothing(self) -> None:
        self.sender("", "self.file.write('row\\n')", "self.file = open('out.txt', 'a'); self.file.write('row\\n')")
        for line in ("run --twice", "run --record=again.toml", "trace --out=t.html", "report --seed=1 --out=r.html"):
            with self.subTest(line):
                self.assertEqual(self.count_rows(*line.split()), 3 + ROUNDS)
        self.assertEqual(self.count_rows("check", "--seeds=1", "--set=expect.few=messages.total < 1", status=1), 3 + ROUNDS)
        self.assertEqual(self.count_rows("run", "--seeds=1", "--vary=network.latency=1ms,2ms"), 2 * (3 + ROUNDS))

    def test_a_command_that_runs_no_seed_leaves_the_file(self) -> None:
        self.sender(*WRITERS["header"][:2])
        self.call("run")
        for command in ("validate", "show", "describe"):
            with self.subTest(command):
                self.call(command)
                self.assertEqual((self.folder / "out.txt").read_text().count("row"), 1 + ROUNDS)

    def test_a_repetition_prints_nothing(self) -> None:
        self.sender("", "print('row') or 0")
        self.assertEqual(self.call("run", "--twice").count(": row"), ROUNDS)

    def test_a_file_that_nodes_read_back_is_refused(self) -> None:
        self.sender("from pathlib import Path", "Path('state').write_text(str(ctx.choose(9))) and Path('state').read_text()")
        self.assertIn("changed the file state", self.call("run", status=2))

    def test_a_temporary_file_is_no_output(self) -> None:
        top = """
import os, pathlib, tempfile
def through_file(text):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "a").write_text(text)
        os.replace(os.path.join(folder, "a"), os.path.join(folder, "b"))
        return pathlib.Path(folder, "b").read_text()
"""
        self.sender(top, "through_file('7')")
        self.call("run", "--twice")


def processes_in(folder: Path) -> list[str]:
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            found += [process.name] * (os.readlink(process / "cwd") == str(folder.resolve()))
        except OSError:
            continue
    return found


@unittest.skipUnless(sys.platform == "linux", "it reads /proc")
class Lifetime(InFolder):
    def wait_until(self, condition: Any) -> None:
        deadline = time.monotonic() + 30
        while not condition():
            self.assertLess(time.monotonic(), deadline, processes_in(self.folder))
            time.sleep(0.01)

    def test_no_worker_outlives_the_command_within_a_call_of_c(self) -> None:
        # The timer bounds the life of a worker if this test fails.
        hang = "signal.alarm(60); os.mkfifo('started'); sum(range(10**15))"
        in_handler = f"class Node(Actor):\n  def on_start(self, ctx): ctx.set_timer(0, 0.1)\n  def on_timer(self, ctx, _): {hang}"
        for source, variables in [(hang, {}), *((in_handler, variables) for variables in WORKERS.values())]:
            self.write(f"import os, signal\n{source}")
            command = [quorate.executable(), "run", "test.json", "--allow-programs"]
            environment = {**os.environ, "QUORATE_PYTHON": sys.executable, **variables}
            with self.subTest(source), subprocess.Popen(command, cwd=self.folder, env=environment) as process:
                self.wait_until((self.folder / "started").exists)
                process.send_signal(signal.SIGKILL)
                self.wait_until(lambda: not processes_in(self.folder))
            (self.folder / "started").unlink()


RELAY = """
    from dataclasses import dataclass
    @dataclass
    class Rumor:
        hops: int
    class Node(Actor):
        def on_start(self, ctx):
            if ctx.node == 0: ctx.broadcast(Rumor({hops}))
        def on_message(self, ctx, sender, message: Rumor):
            if message.hops: ctx.broadcast(Rumor(message.hops - {step}))
"""


class Hangs(InFolder):
    def setUp(self) -> None:
        super().setUp()
        source = """
            class Node(Actor):
                offers, handler_limit = "register", 0.2
                def on_request(self, ctx, request):
                    if ctx.choose(3) == 0: sum(range(10**15))
                    ctx.reply(request)
        """
        self.write(source, workload={"updates": {"at": "0s", "from": 0}})

    def seeds_of(self, *flags: str, status: int = 1) -> int:
        return int(json.loads(self.call("check", "--format=json", *flags, status=status))["files"][0]["seeds"])

    def test_the_first_hang_ends_a_fixed_sample(self) -> None:
        count = self.seeds_of("--all", "--threads=1")
        self.assertLess(count, 20)
        output = self.call("run", "--seeds=20", "--threads=4", "--out=result", status=1)
        self.assertIn(f"a hang stopped the runs after {count} of 20 seeds", output)
        self.assertEqual(len(os.listdir(self.folder / "result" / "histories")), count)

    def test_only_a_rate_of_that_check_tolerates_a_hang(self) -> None:
        count = self.seeds_of("--all", "--set=expect.some=rate(no-exceptions) >= 10%")
        tolerant = ["--all", f"--seeds={count + 1}", "--set=expect.some=rate(handlers-return) >= 100%"]
        self.assertEqual(self.seeds_of(*tolerant), count + 1)


class Storms(InFolder):
    def test_a_storm_is_undecided_and_names_its_kind(self) -> None:
        expect = {"few": "messages.total < 1000000000", "mean": "mean(messages.total) < 1"}
        self.write(RELAY.format(hops=1, step=0), nodes=9, duration="60s", network=JITTER, expect=expect)
        output = self.call("check", status=3)
        self.assertRegex(output, r"messages of the kind rumor are in flight, and they still multiply")
        self.assertNotRegex(output, "(PASS|FAIL) ")

    def test_a_storm_is_found_while_clients_add_messages(self) -> None:
        source = """
            class Node(Actor):
                offers = "broadcast"
                def on_request(self, ctx, request): ctx.broadcast(request.message); ctx.reply(request)
                def on_message(self, ctx, sender, message: int): ctx.broadcast(message)
        """
        network = {"latency": {"uniform": ["1ms", "20ms"]}, "loss": 0.2}
        self.write(source, nodes=5, network=network, workload={"updates": {"at": "0s", "from": 0, "count": 50, "every": "10ms"}})
        report = self.report()
        self.assertEqual((report["verdict"], report["ended"]["because"]), ("undecided", "storm of messages"))
        self.assertLess(report["ended"]["events"], 100_000)

    def test_a_storm_of_timers_names_the_timer_of_the_class(self) -> None:
        source = """
            class Node(Actor):
                def on_start(self, ctx): ctx.set_timer("slow", 1.0); ctx.set_timer("poll", 0)
                def on_timer(self, ctx, timer): ctx.send(ctx.node, 0)
                def on_message(self, ctx, sender, message: int): ctx.set_timer("poll", 0)
        """
        # In a run this short, a storm takes few events.
        self.write(source, nodes=1, duration="1ns")
        self.assertIn("the timer poll of n0 fires again and again with a delay of 0s", self.call("run", status=3))

    def test_a_flood_with_a_hop_count_ends_by_itself(self) -> None:
        self.write(RELAY.format(hops=4, step=1), nodes=11)
        self.assertEqual(self.report()["metrics"]["messages.total"], 111_110)
