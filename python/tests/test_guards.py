"""Tests that a handler cannot use the real clock or the system's randomness, and that all else behaves as in plain Python."""

import importlib.util
import json
import os
import subprocess
import sys
import unittest
import unittest.mock

from test_classes import InFolder
from test_isolation import WORKERS

needs_3_15 = unittest.skipUnless(sys.version_info >= (3, 15), "needs Python 3.15; scripts/check-python runs it")
needs_pandas = unittest.skipUnless(importlib.util.find_spec("pandas"), "needs pandas; scripts/check-python installs it")
needs_fork = unittest.skipUnless(hasattr(os, "fork"), "needs fork")

NO_FORK = {"QUORATE_FORK_PYTHON": "0"}
ALL_WORKERS = [*WORKERS.values(), *({**variables, **NO_FORK} for variables in WORKERS.values())]

NODE = """
{top}
class Node(Actor):
    handler_limit = {limit}
    def on_start(self, ctx): ctx.set_timer("go", 0.1)
    def on_timer(self, ctx, timer):
        {handler}
    def on_message(self, ctx, sender, message): {receive}
"""

#: Tries many expressions in one run. A refusal is no `Exception`.
REFUSALS = """
def refusal_of(expression):
    try:
        eval(expression)
    except BaseException as error:
        return f"{type(error).__name__}: {error}"
"""


class WithNode(InFolder):
    def node(self, top: str, *lines: str, receive: str = "pass", limit: float = 20) -> None:
        self.write(NODE.format(top=top, handler="\n        ".join(lines or ["pass"]), receive=receive, limit=limit))

    def digest(self, *flags: str) -> str:
        digest: str = json.loads(self.call("run", "--format=json", *flags))["digest"]
        return digest

    def check_refused(self, top: str, expressions: list[str], words: str) -> None:
        self.node(
            top + REFUSALS,
            f"outcomes = {{one: str(refusal_of(one)) for one in {expressions!r}}}",
            f"wrong = {{one: text for one, text in outcomes.items() if not (text.startswith('Refusal') and {words!r} in text)}}",
            "assert not wrong, wrong",
        )
        self.call("run")


class Clocks(WithNode):
    def test_every_reading_is_refused(self) -> None:
        top = """
import asyncio, datetime, email.utils, http.cookiejar, os, time, timeit, uuid
from datetime import date
class Mine(datetime.datetime): pass
class Holder: now = time.time
NOW, LOOP = datetime.datetime.now, asyncio.BaseEventLoop
"""
        of_time = ["time()", "time_ns()", "monotonic()", "perf_counter_ns()", "process_time()", "localtime()", "localtime(None)"]
        of_time += ["gmtime()", "ctime()", "asctime()", "strftime('%H')"]
        of_dates = ["now()", "now(tz=datetime.timezone.utc)", "utcnow()", "today()", "min.now()", "min.__class__.now()"]
        others = ["date.today()", "Mine.now()", "NOW()", "Holder().now()", "os.times()", "uuid.uuid1(1, 1)", "LOOP.time(None)"]
        others += [
            "email.utils.formatdate()",
            "http.cookiejar.time2isoz()",
            "timeit.default_timer()",
            "timeit.timeit(int, number=1)",
        ]
        if sys.platform != "win32":
            top += "import resource"
            others += ["time.clock_gettime(0)", "time.clock_gettime_ns(0)", "resource.getrusage(0)", "uuid.uuid1()"]
        expressions = [f"time.{one}" for one in of_time] + [f"datetime.datetime.{one}" for one in of_dates] + others
        self.check_refused(top, expressions, "reads the real clock")

    def test_a_late_import_is_guarded(self) -> None:
        (self.folder / "helper.py").write_text("from datetime import datetime\ndef hour(): return datetime.now().hour")
        for line in ("import datetime; datetime.datetime.now()", "import helper; helper.hour()"):
            with self.subTest(line):
                self.node("", line)
                self.assertRegex(self.call("run", status=2), r"datetime.now\(\) reads the real clock.*py:\d+ in ")

    def test_a_module_that_is_imported_anew_is_guarded(self) -> None:
        expressions = ["(sys.modules.pop('time'), __import__('time').gmtime())", "importlib.reload(__import__('time')).time()"]
        self.check_refused("import importlib, sys", expressions, "reads the real clock")

    def test_the_clock_of_numpy_is_refused(self) -> None:
        self.node("import numpy as np", "np.datetime64('today')")
        self.assertIn("node.py:8: np.datetime64('today') reads the real clock", self.call("run", status=2))

    @needs_pandas
    def test_pandas_may_parse_dates_but_not_read_the_clock(self) -> None:
        self.check_refused(
            "import pandas as pd", ["pd.Timestamp.now()", "pd.Timestamp('today')", "pd.to_datetime('now')"], "clock"
        )
        self.node("import pandas as pd", "pd.Timestamp('2020-01-02 03:04'), pd.to_datetime(['2020-01-02'])")
        self.call("run")

    def test_dates_and_logs_work_as_in_plain_python(self) -> None:
        self.node(
            "import asyncio, copy, datetime as dt, logging, pickle, queue, time\n"
            "logging.basicConfig(filename='log.txt', format='%(asctime)s %(message)s')\n"
            "class Holder: convert = time.gmtime",
            "assert isinstance(dt.datetime.min, dt.datetime) and type(dt.datetime.strptime('5', '%H')) is dt.datetime",
            "assert dt.datetime.__bases__ == (dt.date,) and pickle.loads(pickle.dumps(dt.datetime.max)) == dt.datetime.max",
            "assert time.strftime('%Y', Holder().convert(0)) == '1970' and time.ctime(0) == time.asctime(time.localtime(0))",
            "assert copy.deepcopy(time.gmtime) is time.gmtime is pickle.loads(pickle.dumps(time.gmtime))",
            "logging.error('row'); asyncio.run(asyncio.sleep(0)); queue.Queue(1).put(1, timeout=1)",
        )
        self.call("run")
        self.assertEqual((self.folder / "log.txt").read_text().count(" row"), 3)

    def test_the_time_zone_and_archives_do_not_change_the_digest(self) -> None:
        self.node(
            "import datetime, gzip, time",
            "assert gzip.compress(b'')[4:8] in (bytes(4), (1_577_836_800).to_bytes(4, 'little'))",
            "ctx.send(0, (datetime.datetime.fromtimestamp(ctx.wall_clock()).hour, time.localtime(0).tm_hour))",
            receive="assert message == (0, 0)",
        )
        with unittest.mock.patch.dict(os.environ, TZ="JST-9"):
            self.call("run")

    def test_a_date_from_the_top_of_a_file_may_not_decide_the_run(self) -> None:
        (self.folder / "helper.py").write_text("import time\nYEAR = time.gmtime().tm_year")
        cases = [
            ("import datetime\nDAY = str(datetime.date.today())", "ctx.send(0, DAY)"),
            ("import time\nDAY = time.time() // 86400", "ctx.send(0, DAY)"),
            ("", "import helper; ctx.send(0, helper.YEAR)"),
        ]
        for top, line in cases:
            with self.subTest(line):
                self.node(top, line)
                self.assertIn("does not repeat", self.call("run", status=2))

    def test_that_date_may_name_files(self) -> None:
        top = "import os, time\nYEAR = time.strftime('%Y')\nos.makedirs(f'a{YEAR}', exist_ok=True)\nA = open(f'a{YEAR}/log', 'a')"
        self.node(top, "A.write('row\\n'); os.makedirs(f'b{YEAR}', exist_ok=True); open(f'c{YEAR}', 'a').write('row\\n')")
        self.call("run")
        self.assertEqual(sorted(path.name[0] for path in self.folder.glob("?2*")), ["a", "b", "c"])


class Generators(WithNode):
    def test_a_draw_without_a_seed_is_refused(self) -> None:
        expressions = ["random.Random().random()", "random.Random().choice([1, 2])", "copy.deepcopy(random.Random()).gauss(0, 1)"]
        expressions += ["(one := random.Random(1), one.seed(), one.randbytes(1))", "random.SystemRandom().random()"]
        expressions += ["random.random()", "os.urandom(1)", "secrets.randbits(128)", "uuid.uuid4()"]
        self.check_refused("import copy, os, random, secrets, uuid", expressions, "does not follow the seed")

    def test_a_seeded_copied_or_restored_generator_draws_as_in_plain_python(self) -> None:
        top = """
import copy, pickle, random, networkx, numpy as np
class Counting(random.Random):
    def random(self): return super().random()
def draws():
    later, restored, own = random.Random(), random.Random(), Counting()
    legacy, state = np.random.RandomState(), np.random.default_rng()
    early = later.random
    later.seed(1), restored.setstate(random.Random(2).getstate()), own.seed(3), legacy.seed(4)
    state.bit_generator.state = np.random.PCG64(5).state
    seeded = [random.Random(6), np.random.default_rng(7), np.random.RandomState(8)]
    seeded.append(np.random.Generator(np.random.PCG64(9).jumped()))
    copies = [make(one) for one in seeded for make in (copy.deepcopy, lambda one: pickle.loads(pickle.dumps(one)))]
    layout = networkx.spring_layout(networkx.path_graph(3), seed=1)
    return [early(), layout[0][0], *(one.random() for one in [later, restored, own, legacy, state, *seeded, *copies])]
"""
        plain: dict[str, object] = {}
        exec(top + "expected = [float(one) for one in draws()]", plain)  # noqa: S102
        self.node(top, f"assert draws() == {plain['expected']!r}")
        self.call("run", "--twice")

    def test_numpy_takes_a_missing_seed_from_the_run(self) -> None:
        self.node("import numpy as np", "print(np.random.default_rng().integers(2**62), np.random.RandomState().randint(2**31))")

        def numbers(seed: int) -> list[str]:
            return [word for word in self.call("run", f"--seed={seed}").split() if word.isdigit() and len(word) > 5]

        first, again, other = numbers(1), numbers(1), numbers(2)
        self.assertEqual(first, again)
        self.assertEqual(len({*first, *other}), 12)

    def test_a_search_and_an_invariant_may_use_generators(self) -> None:
        source = """
            import random, numpy as np
            def is_small(nodes): return all(node.total < 2 + np.random.RandomState(1).randint(1) for node in nodes.values())
            class Node(Actor):
                invariants = [is_small]
                def on_start(self, ctx):
                    self.total, self.own, self.other = 0, random.Random(1), np.random.RandomState(2)
                    ctx.node and ctx.send(0, ctx.choose(2))
                def on_message(self, ctx, sender, message: int):
                    self.total += message + int(self.own.random() + self.other.rand() > 2)
        """
        self.write(source)
        self.assertIn("is-small", self.call("explore", status=1))


EXITING = """
import atexit, os, shutil, tempfile
SCRATCH = tempfile.TemporaryDirectory(prefix="scratch-", dir=".")
os.mkdir(OWN := f"scratch-{os.getpid()}")
atexit.register(shutil.rmtree, OWN)
OUT = open("out.txt", "w")
OUT.write("header\\n")
atexit.register(OUT.write, "footer\\n")
atexit.register(lambda: open("summary.txt", "a").write("done\\n"))
atexit.unregister(atexit.register(lambda: OUT.write("never\\n")))
"""


class ExitHandlers(WithNode):
    def check(self, line: str, flags: str, row_count: int, status: int = 0, limit: float = 20) -> None:
        self.node(EXITING, "assert os.path.isdir(SCRATCH.name)", line, limit=limit)
        (self.folder / "summary.txt").unlink(missing_ok=True)
        self.call("run", *flags.split(), status=status)
        self.assertEqual((self.folder / "out.txt").read_text().split(), ["header", *["row"] * row_count, "footer"])
        self.assertEqual((self.folder / "summary.txt").read_text(), "done\n")
        self.assertEqual(list(self.folder.glob("scratch-*")), [])

    def test_those_of_the_import_write_once_and_last_and_clean_up_after_each_worker(self) -> None:
        for variables in ALL_WORKERS:
            with self.subTest(variables), unittest.mock.patch.dict(os.environ, variables):
                self.check("OUT.write('row\\n')", "--seeds=3 --threads=2", 9)

    def test_they_follow_a_run_that_is_longer_than_the_comparison(self) -> None:
        self.check("ctx.set_timer('go', 0.001); ctx.wall_clock_ns() == 999_000_000 and OUT.write('row\\n')", "", 3)

    @needs_fork
    def test_they_follow_a_failure(self) -> None:
        for line, status in [("1 / 0", 1), ("os.urandom(1)", 2), ("os._exit(7)", 1), ("sum(range(10**15))", 1)]:
            with self.subTest(line):
                self.check(line, "", 0, status, limit=0.5)

    def test_those_of_a_run_follow_that_run(self) -> None:
        line = "self.own = tempfile.TemporaryDirectory(prefix='scratch-', dir='.'); atexit.register(OUT.write, 'row\\n')"
        for variables in ({}, NO_FORK):
            with self.subTest(variables), unittest.mock.patch.dict(os.environ, variables):
                self.check(line, "--seeds=2 --threads=1", 6)

    def test_a_temporary_file_of_the_import_is_removed(self) -> None:
        self.node("import tempfile\nFILE = tempfile.NamedTemporaryFile(prefix='scratch-', dir='.')")
        self.call("run")
        self.assertEqual(list(self.folder.glob("scratch-*")), [])

    def test_an_exception_stops_no_other_handler(self) -> None:
        self.node("import atexit\natexit.register(print, 'first')\natexit.register(lambda: 1 / 0)")
        output = self.call("run")
        self.assertRegex(output, "a handler of atexit raised ZeroDivisionError.* first")
        self.assertEqual(output.count("ZeroDivisionError"), 1)

    def test_a_command_that_runs_no_seed_writes_nothing_at_its_exit(self) -> None:
        self.check("pass", "", 0)
        self.call("validate")
        self.assertEqual((self.folder / "summary.txt").read_text(), "done\n")
        self.assertEqual(list(self.folder.glob("scratch-*")), [])


@needs_fork
class ForkHandlers(WithNode):
    def test_they_run_in_each_copy(self) -> None:
        top = "import os\nOWNER = [os.getpid()]\nos.register_at_fork(after_in_child=lambda: OWNER.append(os.getpid()))"
        self.node(top, "assert OWNER[-1] == os.getpid()")
        for variables in ALL_WORKERS:
            with self.subTest(variables), unittest.mock.patch.dict(os.environ, variables):
                self.call("run", "--seeds=2")

    def test_no_seed_sees_those_of_an_earlier_fork(self) -> None:
        top = (
            "import os\nCALLS = []\nos.register_at_fork(before=lambda: CALLS.append(1), after_in_parent=lambda: CALLS.append(2))"
        )
        self.node(top, "assert CALLS == [1], CALLS")
        self.call("run", "--seeds=3", "--threads=1")

    def test_a_handler_still_may_not_change_their_variables(self) -> None:
        self.node("import os\nIDS = []\nos.register_at_fork(after_in_child=lambda: IDS.append(0))", "IDS.append(1)")
        self.assertIn("changed the global IDS", self.call("run", status=2))


class Mappings(WithNode):
    def test_any_mapping_is_a_message(self) -> None:
        lines = ["ctx.send(0, types.MappingProxyType({'a': 1}))", "ctx.send(0, collections.ChainMap({'a': 1}))"]
        self.node("import collections, types", *lines, receive="assert type(message) is dict and message == {'a': 1}")
        self.call("run")


@needs_3_15
class Python315(WithNode):
    def test_a_lazy_import_is_guarded(self) -> None:
        for top, line in [("lazy import datetime", "datetime.datetime.now()"), ("lazy from time import gmtime", "gmtime()")]:
            with self.subTest(top):
                self.node(top, line)
                self.assertIn("reads the real clock", self.call("run", status=2))

    def test_the_first_use_of_a_lazy_name_changes_no_global(self) -> None:
        (self.folder / "helper.py").write_text("lazy from math import tau\ndef turn(): return tau")
        (self.folder / "late.py").write_text("lazy from math import pi\ndef half(): return pi")
        top = "lazy from helper import turn\nlazy from math import sqrt\nlazy import not_installed"
        self.node(top, "import late; ctx.send(0, sqrt(turn() + late.half()))")
        self.call("run", "--twice")

    def test_a_passed_class_may_use_a_lazy_name(self) -> None:
        self.node("lazy from math import sqrt", "ctx.send(0, sqrt(2))")
        script = "import node, quorate; print(quorate.run(dict(name='a', duration='1s', nodes=2), protocol=node.Node)['verdict'])"
        environment = {**os.environ, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
        output = subprocess.check_output([sys.executable, "-B", "-c", script], cwd=self.folder, env=environment, text=True)
        self.assertEqual(output, "held\n")

    def test_a_frozendict_arrives_as_a_dict(self) -> None:
        self.node("", "ctx.send(0, frozendict(a=frozendict(b=1)))", receive="assert repr(message) == repr({'a': {'b': 1}})")
        frozen = self.digest()
        self.node("", "ctx.send(0, dict(a=dict(b=1)))")
        self.assertEqual(frozen, self.digest())

    def test_a_frozendict_is_a_timer_a_key_and_a_state(self) -> None:
        source = """
            KEY = frozendict(a=1, b=(frozendict(),))
            def fires_once(nodes): return all(node.count == 1 for node in nodes.values())
            class Node(Actor):
                eventually = [fires_once]
                def on_start(self, ctx):
                    self.count, self.state = 0, frozendict()
                    ctx.set_timer(frozendict(a=1, b=2), 0.1)
                    ctx.set_timer(frozendict(b=2, a=1), 0.2)
                def on_timer(self, ctx, timer):
                    self.count += timer == {"a": 1, "b": 2}
                    ctx.node or ctx.multicast(range(ctx.nodes), frozendict({KEY: {KEY}}))
                def on_message(self, ctx, sender, message: frozendict):
                    assert message == {KEY: {KEY}}
                    self.state = frozendict(message)
                def replicated_state(self): return self.state
        """
        self.write(source)
        self.call("run")
        self.call("explore")

    def test_a_list_within_a_shared_frozendict_is_watched(self) -> None:
        self.node("TABLE = frozendict(seen=[])", "TABLE['seen'].append(1)")
        self.assertIn("changed the global TABLE", self.call("run", status=2))
