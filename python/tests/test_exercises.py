"""Tests the exercises of `quorate new --exercise`, their points, and `check --submissions`.

With QUORATE_THOROUGH=1, all solutions and mistakes run, and with more seeds.
"""

import csv
import io
import itertools
import json
import re
import shutil
import subprocess
from typing import Any
from xml.etree import ElementTree

import quorate
from effort import IS_THOROUGH, sample
from test_classes import InFolder
from test_protocols import EXAMPLES, needs_examples

SOLUTIONS = {
    "broadcast": "broadcast.py",
    "register": "register.py",
    "election": "election.py",
    "two-phase-commit": "two_phase_commit.py",
    "paxos": "../baselines/paxos/protocol.py",
    "total-order": "total_order.py",
}

WRITE_BACK_NOT_AWAITED = (
    "self.begin(ctx, Store(request, version, value))",
    "ctx.multicast(range(ctx.nodes), Store(request, version, value)); ctx.reply(request, value)",
)
GIVES_UP = (
    "self.vote(ctx, timer)",
    "self.vote(ctx, timer) if ctx.monotonic_clock() < 100 else self.apply(ctx, Decision(timer.transaction, False))",
)
ACCEPTS_WITHOUT_PROMISING = (
    "self.promised[key] = ballot  #",
    "isinstance(request, Prepare) and self.promised.update({key: ballot})  #",
)
RECOVERS_PROMISED_BALLOT = (
    "record for record in records if isinstance(record, Accept)",
    "Accept(record.key, self.promised[record.key], record.value) for record in records if isinstance(record, Accept)",
)
RECOVERS_ACCEPTED_BALLOT_AS_PROMISE = (
    "        self.chosen = {record",
    "        self.promised |= {key: accept.ballot for key, accept in self.accepted.items()}\n        self.chosen = {record",
)
CANCELS_ALL_RETRIES = ("ctx.cancel_timer(chosen.key)", "for key in [chosen.key, *self.proposers]: ctx.cancel_timer(key)")

#: Ignores a timer, and sets it again, while the wall clock is behind its time at the previous timer.
PACED_BY_WALL_CLOCK = (
    "    def on_timer(",
    """    def on_timer(self, ctx, timer):
        if ctx.wall_clock() < getattr(self, "fired_at", ctx.wall_clock()):
            return ctx.set_timer(timer, 0.1)
        self.fired_at = ctx.wall_clock()
        self.handle_timer(ctx, timer)

    def handle_timer(""",
)

#: Adds a correct pre-vote to the election. A node grants it only if it has heard no leader lately.
PRE_VOTE = [
    ("def one_leader_per_term", "class Poll(AskVote): pass\nclass Willing(Vote): pass\nclass Outdated(Vote): pass\ndef one_leader_per_term"),
    ("Vote | Heartbeat)", "Vote | Heartbeat | Poll | Willing | Outdated)"),
    ('"follower", 0\n', '"follower", 0; self.heard_at = -1.0\n'),
    ('self.role = "follower"\n', 'self.role = "follower"; self.heard_at = ctx.monotonic_clock()\n'),
    (
        "        else:\n",
        """        elif timer == "tick":
            self.role, self.willing = "polling", {ctx.node}
            ctx.broadcast(Poll(self.term))
            self.wait(ctx)
        else:
""",
    ),
    (
        "        if message.term > self.term:\n",
        """        if message.term < self.term and type(message) in (Heartbeat, Poll):
            return ctx.send(sender, Outdated(self.term))
        if type(message) is Poll:
            if self.role != "leader" and ctx.monotonic_clock() - self.heard_at > self.timeout:
                ctx.send(sender, Willing(message.term))
            return
        if type(message) is Willing:
            if self.role == "polling" and message.term == self.term:
                self.willing.add(sender)
                if len(self.willing) == ctx.majority:
                    self.on_timer(ctx, "campaign")
            return
        if message.term > self.term:
""",
    ),
    ("isinstance(message, Vote)", "type(message) is Vote"),
]
COUNTS_OLD_VOTES = ("< self.term:", "< self.term and not isinstance(message, Vote):")

#: Classic mistakes in each solution: the right text, the wrong one, and one of the first four scenarios and a check that catch it.
MISTAKES = {
    "broadcast": [
        ("ctx.save(message)", "ctx.append(message)", "3-crashes", "nothing-lost"),
        ("{message: set(ctx.others) for", "{message: set() for", "3-crashes", "nothing-lost"),
    ],
    "register": [
        (" and self.no_write_back", "", "2-partitions", "linearizable"),
        ("ctx.save(message)", "ctx.append(message)", "3-crashes", "linearizable"),
    ],
    "election": [
        ("self.votes.add(sender)", "self.votes.add(len(self.votes))", "4-all-faults", "election-safety"),
        ("ctx.save((self.term, sender))", "ctx.save((self.term, None))", "4-all-faults", "election-safety"),
        ("if message.term < self.term:", "if message.term < self.term and not isinstance(message, Vote):", "4-all-faults", "election-safety"),
    ],
    "two-phase-commit": [
        ("ctx.save(decision)", "ctx.append(decision)", "3-crashes", "atomic-agreement"),
        ("ctx.save(message)", "ctx.append(message)", "3-crashes", "termination"),
    ],
    "paxos": [
        ("reverse=self.lowest_proposal", "reverse=True", "4-all-faults", "agreement"),
        ("if isinstance(record, Prepare | Accept)}", "if isinstance(record, Accept)}", "4-all-faults", "agreement"),
        ("if isinstance(record, Prepare | Accept)}", "if isinstance(record, Prepare)}", "2-minority-down", "agreement"),
        (" or answer.ballot != proposer.request.ballot", "", "3-network", "agreement"),
        (*ACCEPTS_WITHOUT_PROMISING, "2-minority-down", "agreement"),
    ],
    "total-order": [
        ("if message not in self.log:", "if message not in self.log[-1:]:", "2-loss", "no-duplication"),
        ("ctx.save(message)", "ctx.append(message); ctx.sync()", "3-crashes", "ordered"),
    ],
}

#: Changes to a solution, as (right text, wrong text), with the planned case and the check that catch them with every seed.
#: A case is the number of its scenario, its name, and a value for each varied parameter.
PLANNED: dict[str, list[tuple[str, str, list[tuple[str, str]]]]] = {
    "broadcast": [
        ("5 cut-off", "nothing-lost", [("if nodes:", "if nodes and ctx.monotonic_clock() < 60:")]),
        ("6 receiver-restarts", "stays-delivered", [("ctx.save(message)", "ctx.append(message)")]),
        ("6 sender-restarts", "nothing-lost", [("{message: set(ctx.others) for", "{message: set() for")]),
        ("6 one-missing", "nothing-lost", [("if nodes:", "if len(nodes) > ctx.nodes - ctx.majority:")]),
        ("6 clocks-jump-back", "nothing-lost", [PACED_BY_WALL_CLOCK]),
        ("7 sender-alone t=5ms", "nothing-lost", [("ctx.save(message)", "ctx.append(message); ctx.sync()")]),
    ],
    "register": [
        ("6 write-back-lost", "linearizable", [(" and self.no_write_back", "")]),
        ("6 write-back-lost", "linearizable", [WRITE_BACK_NOT_AWAITED]),
        ("6 write-back-lost", "linearizable", [("self.no_write_back", "found.count((version, value)) > 1")]),
        (
            "6 write-back-lost",
            "linearizable",
            [
                ("== ctx.majority", "== (2 if is_write_back(self.rounds[message.id][0]) else ctx.majority)"),
                ("Version = ", "def is_write_back(q): return isinstance(q, Store) and isinstance(q.request, Read)\nVersion = "),
            ],
        ),
        ("6 write-back-forgotten", "linearizable", [("ctx.save(", "isinstance(message.request, Write) and ctx.save(")]),
        ("6 later-write", "linearizable", [("message.request.key", "0"), ("record.request.key", "0")]),
        ("6 all-restart", "linearizable", [("ctx.save(message)", "ctx.append(message)")]),
        ("6 two-writes-at-one-node", "linearizable", [("+ 1, request.id)", "+ 1, ctx.node)")]),
        (
            "6 answers-outlive-restart",  # The numbers of the requests begin again after a restart.
            "linearizable",
            [
                ("        self.rounds: ", "        self.requests = []\n        self.rounds: "),
                ("Query(request))", "Query(replace(request, id=len(self.requests)))); self.requests.append(request)"),
                ("ctx.reply(request,", "ctx.reply(self.requests[request.id],"),
                ("+ 1, request.id)", "+ 1, request.id * ctx.nodes + ctx.node)"),
                ("import dataclass", "import dataclass, replace"),
            ],
        ),
        ("6 one-of-two-finishes", "answers", [("ctx.reply(request,", 'ctx.cancel_timer("repeat"); ctx.reply(request,')]),
        ("6 clocks-jump-back", "answers", [PACED_BY_WALL_CLOCK]),
        ("7 write t=70ms", "linearizable", [("ctx.save(message)", "ctx.append(message); ctx.sync()")]),
    ],
    "election": [
        ("6 minority", "minority-waits", [("self.votes.add(sender)", "self.votes.add(len(self.votes))")]),
        ("6 halves", "minority-waits", [("== ctx.majority", "== (ctx.nodes + 1) // 2")]),
        ("6 late-heartbeats", "terms-grow", [("> self.term:", "> self.term or isinstance(message, Heartbeat):")]),
        ("6 clocks-jump-back", "live", [PACED_BY_WALL_CLOCK]),
        ("7 voter-restarts t=28ms first=0", "safe", [("ctx.save((self.term, sender))", "ctx.save((self.term, None))")]),
        ("7 late-vote t=14ms first=0", "safe", [COUNTS_OLD_VOTES]),
        ("7 late-vote-after-pre-vote t=14ms first=0", "safe", [*PRE_VOTE, COUNTS_OLD_VOTES]),
        ("7 follower-ahead t=21ms first=0", "live", [*PRE_VOTE, ("in (Heartbeat, Poll)", "is Poll")]),
        ("7 votes-of-two-terms t=14ms first=0", "safe", [("None, set()", "None, self.votes")]),
    ],
    "two-phase-commit": [
        ("5 coordinator-cut-off", "atomic-agreement", [GIVES_UP]),
        ("6 decision-missed", "atomic-agreement", [("ctx.save(decision)", "ctx.append(decision)")]),
        ("6 decision-missed", "termination", [("ctx.save(message)", "ctx.append(message)")]),
        ("6 votes-twice", "unanimous-commit", [(".add(sender)", ".add(len(self.yes_voters[transaction]))")]),
        ("6 clocks-jump-back", "termination", [PACED_BY_WALL_CLOCK]),
        ("7 coordinator t=33ms", "atomic-agreement", [("ctx.save(decision)", "ctx.append(decision); ctx.sync()")]),
        ("7 coordinator t=5ms", "unanimous-commit", [("get(transaction, False)", "get(transaction, True)")]),
    ],
    "paxos": [
        ("6 two-accepted-values a=0", "agreement", [("reverse=self.lowest_proposal", "reverse=True")]),
        ("6 old-value-new-promise a=0", "agreement", [RECOVERS_PROMISED_BALLOT]),
        ("6 promise-forgotten a=0", "agreement", [("record, Prepare | Accept)}", "record, Accept)}")]),
        ("6 accepted-without-promise a=0", "agreement", [ACCEPTS_WITHOUT_PROMISING]),
        ("6 accepted-without-promise-restarts a=0", "agreement", [("record, Prepare | Accept)}", "record, Prepare)}")]),
        ("6 promise-outlives-restart a=0", "agreement", [(" or answer.ballot != proposer.request.ballot", "")]),
        ("6 late-acceptance a=2", "agreement", [("or answer.ballot !=", "or type(answer) is not Accepted and answer.ballot !=")]),
        ("6 promise-above-accepted-ballot a=0", "agreement", [RECOVERS_ACCEPTED_BALLOT_AS_PROMISE]),
        ("6 one-of-two-finishes a=0", "answers", [CANCELS_ALL_RETRIES]),
        ("6 clocks-jump-back a=0", "answers", [PACED_BY_WALL_CLOCK]),
        ("7 acceptor-restarts t=18.5ms", "agreement", [("send_when_durable(sender, self.answer", "send(sender, self.answer")]),
    ],
    "total-order": [
        ("6 repeated-after-restart", "no-duplication", [("not in self.log:", "not in self.log[-1:]:")]),
        ("6 gap", "ordered", [("position == len(self.log)", "position >= len(self.log)")]),
        ("6 gap", "answers", [("Submit(list(self.waiting),", "Submit([],")]),
        ("6 catch-up", "catches-up", [("delivered_count, missed)", "delivered_count, missed[:8])")]),
        ("6 last-lost", "termination", [("ctx.send(SEQUENCER, Submit(list", "self.waiting and ctx.send(SEQUENCER, Submit(list")]),
        ("6 clocks-jump-back", "answers", [PACED_BY_WALL_CLOCK]),
        ("7 sequencer t=12ms", "ordered", [("ctx.save(message)", "ctx.append(message); ctx.sync()")]),
    ],
}

#: Bodies for `main_handler` that send no message.
SOLITARY = {
    "broadcast": "self.delivered |= {r.message} if isinstance(r, Broadcast) else set(); "
    "ctx.reply(r, self.delivered if isinstance(r, Read) else None)",
    "register": "ctx.reply(r, self.stored.get(r.key) if isinstance(r, Read) else self.stored.update({r.key: r.value}))",
    "election": "self.role = 'follower' if ctx.node else 'leader'; ctx.node or ctx.fact(self.elected, term=0)",
    "two-phase-commit": "ctx.vote(r.transaction, True); ctx.commit(r.transaction); ctx.reply(r)",
    "paxos": "ctx.decide(r.key, self.chosen.setdefault(r.key, r.value)); ctx.reply(r, self.chosen[r.key])",
    "total-order": "ctx.deliver(len(self.log), r.message); self.log.append(r.message); ctx.reply(r)",
}


def solution_of(exercise: str) -> str:
    """Without invariants of its own, so that only the scenarios judge it."""
    return (EXAMPLES / SOLUTIONS[exercise]).read_text(encoding="utf-8") + "    invariants = eventually = ()\n"


def changed(source: str, changes: list[tuple[str, str]]) -> str:
    for right, wrong in changes:
        assert right in source, f"the solution no longer contains {right!r}"
        source = source.replace(right, wrong)
    return source


def main_handler(exercise: str, body: str) -> str:
    """Appended to a starter, this replaces the handler that begins all work."""
    return f"    def {'on_timer' if exercise == 'election' else 'on_request'}(self, ctx, r): {body}\n"


class WithExercise(InFolder):
    def output(self, *words: str, status: int = 0) -> str:
        command = [quorate.executable(), *words, "--allow-programs"]
        ended = subprocess.run(command, cwd=self.folder, capture_output=True, encoding="utf-8", check=False)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended.stdout

    def start(self, exercise: str) -> str:
        """Writes the folder `task`, and returns the starter."""
        shutil.rmtree(self.folder / "task", ignore_errors=True)
        self.output("new", "task", "--exercise", exercise)
        return (self.folder / "task/protocol.py").read_text(encoding="utf-8")

    def put(self, path: str, text: str) -> None:
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text(text, encoding="utf-8")

    def rungs(self, numbers: str) -> list[str]:
        return sorted(str(path) for path in self.folder.glob(f"task/ladder/{numbers}-*.toml"))

    def score(self, *words: str, status: int = 0) -> Any:
        return json.loads(self.output("check", *words, "--format=json", status=status))["score"]


@needs_examples
class Ladders(WithExercise):
    def test_a_solution_gets_all_points(self) -> None:
        seeds = [] if IS_THOROUGH else ["--seeds=12"]
        for exercise in sample(1, SOLUTIONS):
            with self.subTest(exercise):
                self.start(exercise)
                self.put("task/protocol.py", solution_of(exercise))
                # `--seeds` would also multiply each of the planned cases.
                scores = [self.score(*self.rungs("[1-4]"), *seeds), self.score(*self.rungs("[5-9]"))]
                self.assertEqual([(score["points"], score["possible"]) for score in scores], [(5, 5), (5, 5)])

    def test_wrong_solutions_lose_points_with_the_default_seeds(self) -> None:
        for exercise, mistakes in sample(1, MISTAKES.items()):
            starter, solution = self.start(exercise), solution_of(exercise)
            wrong = [(starter, "4-all-faults", ""), (starter + main_handler(exercise, "pass"), "1-calm", "")]
            wrong.append((starter + main_handler(exercise, SOLITARY[exercise]), "1-calm", ""))
            wrong += [(solution.replace(right, mistaken), scenario, check) for right, mistaken, scenario, check in mistakes]
            for index, (source, scenario, check) in enumerate(wrong):
                with self.subTest(exercise, index=index):
                    self.put("task/protocol.py", source)
                    [grade] = self.score(f"task/ladder/{scenario}.toml", status=1)["scenarios"]
                    self.assertEqual((grade["points"], grade["verdict"]), (0, "failed"))
                    self.assertRegex(grade["reason"], f"^(?!no-exceptions){check}")

    def test_a_planned_case_catches_its_mistake_with_every_seed(self) -> None:
        for exercise, mistakes in PLANNED.items():
            self.start(exercise)
            for (planned, check, changes), seed in itertools.product(sample(2, mistakes), range(5000, 5005 if IS_THOROUGH else 5001)):
                with self.subTest(exercise, case=planned, change=changes[0], seed=seed):
                    number, case, *parameters = planned.split()
                    self.put("task/protocol.py", changed(solution_of(exercise), changes))
                    flags = [f"--case={case}", *(f"--set={value}" for value in [*parameters, f"seed={seed}"])]
                    [run] = json.loads(self.output("check", *self.rungs(number), *flags, "--format=json", status=1))["files"]
                    self.assertIn(check, [one["expectation"] or one["text"] for one in run["cases"] if one["verdict"] == "failed"])

    def test_a_correct_pre_vote_passes_the_cases_for_its_mistakes(self) -> None:
        self.start("election")
        self.put("task/protocol.py", changed(solution_of("election"), PRE_VOTE))
        for case in ("late-vote-after-pre-vote", "follower-ahead"):
            self.output("check", *self.rungs("7"), f"--case={case}", "--set=first=0")

    def test_the_search_finds_a_write_back_that_is_not_awaited(self) -> None:
        self.start("register")
        self.put("task/protocol.py", changed(solution_of("register"), [WRITE_BACK_NOT_AWAITED]))
        self.assertIn("linearizable", self.output("explore", "task/search.toml", status=1))

    def test_the_commands_of_the_page_work(self) -> None:
        page = (EXAMPLES / "../../docs/course/exercises.md").read_text(encoding="utf-8")
        [shrink] = re.findall(r"^quorate (shrink .*) --allow-programs(.*)", page, re.MULTILINE)
        self.start("broadcast")
        self.output(*"".join(shrink).replace("ladder/", "task/ladder/").split())
        self.assertTrue((self.folder / "small.svg").is_file())
        [new] = re.findall(r"`quorate (new \S+ --from paxos[^`]*)`", page)
        subprocess.run([quorate.executable(), *new.split()], cwd=self.folder, capture_output=True, check=True)
        self.assertIn("class Paxos(Actor)", (self.folder / new.split()[1] / "protocol.py").read_text(encoding="utf-8"))


class Points(WithExercise):
    def test_each_output_has_the_points_also_of_files_that_did_not_run(self) -> None:
        self.start("broadcast")
        text = self.output("check", "task/ladder", "--fail-fast", "--junit=out.xml", "--summary=out.md", status=1)
        for report in (text, (self.folder / "out.md").read_text(encoding="utf-8")):
            self.assertIn("2 of 10 points", report)
            self.assertIn("undecided: not run", report)
        properties = ElementTree.parse(self.folder / "out.xml").findall("testsuite[@name='points']/properties/property")
        self.assertEqual([entry.get("value") for entry in properties], ["2", "10", "2", *["0"] * 6])

    def test_a_resolved_scenario_keeps_its_points_and_all_its_cases_must_hold(self) -> None:
        self.start("broadcast")
        resolved = self.output("show", "task/ladder/1-calm.toml")
        self.put("task/ladder/cases.toml", resolved + "\n[cases]\ncalm.network.loss = 0\nlossy.network.loss = 0.5\n")
        [grade] = self.score("task/ladder/cases.toml", "--seeds=2", status=1)["scenarios"]
        self.assertEqual((grade["points"], grade["possible"]), (0, 2))
        self.assertIn("[case=lossy]", grade["reason"])

    def test_what_was_not_judged_earns_nothing(self) -> None:
        for expect, status, reason in [
            ({}, 3, "nothing"),
            ({"safe": "linearizable"}, 3, "linearizable"),
            ({"cheap": "messages.total <= 9 if nodes > 5", "silent": "messages.total == 0"}, 0, "not applied"),
        ]:
            with self.subTest(reason):
                source = "class Node(Actor):\n    offers = 'register'\n    def on_request(self, ctx, request): pass"
                self.write(source, expect=expect, ci={"points": 4, "seeds": 2})
                [grade] = self.score("test.json", status=status)["scenarios"]
                self.assertEqual((grade["points"], grade["verdict"]), (0, "undecided"))
                self.assertIn(reason, grade["reason"])


@needs_examples
class Submissions(WithExercise):
    GRADE = ("check", "task/ladder/1-calm.toml", "--submissions=in")

    def grades(self, *flags: str) -> dict[str, Any]:
        report = json.loads(self.output(*self.GRADE, "--format=json", *flags, status=1))
        return {score["submission"]: score["scenarios"][0] for score in report["submissions"]}

    def test_a_broken_submission_gets_its_reason_and_stops_no_other(self) -> None:
        starter = self.start("broadcast")
        hang = "    handler_limit = 0.1\n    def on_start(self, ctx):\n        while True: pass"
        broken = {
            "exits": ("import os; os._exit(0)", "before it had imported"),
            "hangs": (starter + hang, "handlers-return"),
            "no-offer": (starter.replace('offers = "broadcast"', ""), "offers"),
            "raises": (starter + "    def on_start(self, ctx): 1 / 0", "ZeroDivisionError"),
            "syntax": ("class (", "SyntaxError"),
        }
        for name, (source, _) in broken.items():
            self.put(f"in/{name}/protocol.py", source)
        self.put("in/missing/other.py", "class Other: pass")
        self.put("in/with space, 1/protocol.py", starter + "print('{')")
        self.put("in/z.py", starter)
        grades = self.grades("--junit=out.xml")
        points = {**dict.fromkeys([*broken, "missing"], 0), "with space, 1": 2, "z.py": 2}
        self.assertEqual({name: grade["points"] for name, grade in grades.items()}, points)
        self.assertEqual(grades["missing"]["reason"], "there is no file in/missing/protocol.py, and no class ReliableBroadcast in in/missing/other.py")
        for name, (_, reason) in broken.items():
            self.assertIn(reason, grades[name]["reason"])
        suites = ElementTree.parse(self.folder / "out.xml").getroot()
        self.assertEqual({suite.get("name"): int(suite[0][0].attrib["value"]) for suite in suites}, points)

    def test_the_only_file_with_the_class_is_graded(self) -> None:
        starter = self.start("broadcast")
        files = ["zipped/my-broadcast/protocol.py", "zipped/__MACOSX/protocol.py", "__MACOSX/zipped/notes.txt", "renamed/mine.py"]
        for file in [*files, "DAVE.PY", "two/first.py", "two/second.py", "kept/protocol.py", "kept/old.py"]:
            self.put(f"in/{file}", starter)
        grades = self.grades()
        points = {name: grade["points"] for name, grade in grades.items()}
        self.assertEqual(points, {"DAVE.PY": 2, "kept": 2, "renamed": 2, "two": 0, "zipped": 2})
        self.assertIn("in/two/first.py, in/two/second.py", grades["two"]["reason"])
        text = self.call("check", *self.rungs("2"), "--submissions=in", "--seeds=1", file=self.GRADE[1], status=1)
        self.assertEqual((text.count("several could be meant"), text.count("note: grading in/renamed/mine.py")), (1, 1))

    def test_a_grade_depends_only_on_the_submission(self) -> None:
        starter = self.start("broadcast")
        self.put("in/bob.py", starter + "from queue import Queue")
        self.put("in/queue.py", starter)
        self.put("in/sharing.py", "import array; SEEN = array.array('i')\n" + starter.replace("ctx.reply(", "SEEN.append(1); ctx.reply("))
        # No file can grow, as on a full disk.
        command = ["sh", "-c", "trap '' XFSZ; ulimit -f 0; exec \"$@\"", "sh", quorate.executable(), *self.GRADE, "--allow-programs"]
        ended = subprocess.run([*command, "--format=csv"], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertRegex(ended.stdout, "\nbob.py,2,2,2,\nqueue.py,2,2,2,\nsharing.py,0,2,0,.*the global SEEN, which all nodes share")

    def test_points_are_printed_as_soon_as_they_are_known(self) -> None:
        starter = self.start("broadcast")
        self.put("in/a.py", starter)
        self.put("in/b.py", "import threading; threading.Event().wait()")
        command = [quorate.executable(), *self.GRADE, "--allow-programs", "--threads=1"]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as grading:
            first_line = grading.stderr and grading.stderr.readline()
            grading.kill()
        self.assertEqual(first_line, "a.py: 2 of 2 points\n")

    def test_the_time_limit_ends_an_import(self) -> None:
        self.start("broadcast")
        self.put("in/slow.py", "import threading; threading.Event().wait()")
        self.assertIn("not finished after 300ms", self.grades("--time-limit=300ms")["slow.py"]["reason"])

    def test_the_teachers_files_judge(self) -> None:
        starter = self.start("election")
        shutil.copytree(self.folder / "task", self.folder / "in/lenient")
        self.put("in/lenient/protocol.py", starter + main_handler("election", "pass") + "import checks")
        self.put("in/lenient/checks.py", "def common_leader(nodes): return True\neventually = [common_leader]")
        self.put("in/lenient/ladder/1-calm.toml", "schema = 2")
        self.put("in/right/protocol.py", solution_of("election"))
        headings, lenient, right = csv.reader(io.StringIO(self.output(*self.GRADE, "--format=csv", status=1)))
        self.assertEqual(headings, ["submission", "points", "possible", "1-calm", "reasons"])
        self.assertEqual(right, ["right", "2", "2", "2", ""])
        self.assertRegex(",".join(lenient), "^lenient,0,2,0,1-calm failed: common-leader")

    def test_a_mistake_of_the_teacher_is_an_error(self) -> None:
        starter = self.start("broadcast")
        shutil.copytree(self.folder / "task", self.folder / "in/one")
        for file, flags, message in [
            (".", [], "part of a submission"),
            ("task/scenario.toml", [], "no scenario has points"),
            ("task/ladder", ["task/ladder/1-calm.toml"], "named twice"),
            ("task/ladder", ["--set=network.los=1"], "network.los"),
            ("task/ladder", ["--set=protocol.task.python=../task/protocol.py"], "leads out of a submission"),
            ("task/ladder", ["--summary=in/one/protocol.py"], "protocol.py"),
        ]:
            with self.subTest(message):
                self.assertIn(message, self.call("check", "--submissions=in", *flags, file=file, status=2))
        self.assertEqual((self.folder / "in/one/protocol.py").read_text(encoding="utf-8"), starter)
