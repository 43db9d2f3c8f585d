"""Tests the models of `quorate new --from`: each holds, has a mistake that is caught, and costs what its original does."""

import json
import subprocess
import unittest

import quorate
from effort import IS_THOROUGH, sample
from test_classes import InFolder

#: The planted mistake of each model, a seed of its swarm that shows it, and the check that it violates.
MISTAKES = {
    "fixed-sequencer": ("send-before-sync", 3, "ordered"),
    "gossip": ("strict-timestamp", 1, "converges"),
    "or-set": ("skip-present", 1, "insertion-wins"),
    "paxos": ("lowest-proposal", 11, "agreement"),
    "raft": ("vote-by-length", 43, "leader-completeness"),
    "two-phase-commit": ("coordinator-forgets", 13, "atomic-agreement"),
}

#: Textbook bugs: the model, the right text, the wrong one, and the check of its swarm that must fail.
EDITS = [
    ("paxos", "            if ballot > promised:\n                ctx.append(request)\n", "", "agreement"),
    ("raft", "ctx.save((term, voted_for))", "ctx.save((term, None))", "election-safety"),
    ("raft", "if not self.has_entry(entry.index, entry.term):", "if True:", "committed-entries-stay"),
    ("gossip", "theirs if self.is_later(theirs, ours) else ours", "theirs", "later-write-wins"),
    (
        "or-set",
        "len(self.buffer), joined))\n",
        "len(self.buffer), joined))\n        self.acknowledged[peer] = (session, len(self.buffer))\n",
        "converges",
    ),
]


class Models(InFolder):
    def output(self, *words: str) -> str:
        return subprocess.run([quorate.executable(), *words], cwd=self.folder, capture_output=True, text=True, check=True).stdout

    def test_each_model_stands_for_its_original(self) -> None:
        for original, (mistake, seed, check) in MISTAKES.items():
            with self.subTest(original):
                name = f"other-{original}"
                self.output("new", name, "--from", original, "--protocol-in", "python")
                swarm = f"{name}/swarm.toml"
                self.call("run", f"--seed={seed}", file=swarm)
                self.assertIn(check, self.call("run", f"--seed={seed}", f"--set=variant={mistake}", file=swarm, status=1))
                command = ["run", f"{name}/scenario.toml", "--allow-programs", "--seed=1", "--set=faults=[]", "--format=json"]
                known, mine = (json.loads(self.output(*command, "--case", case))["metrics"] for case in ("original", "mine"))
                for measure in ("cost.messages", "cost.syncs"):
                    self.assertAlmostEqual(mine[measure], known[measure], delta=0.05 * known[measure])

    def test_raft_agrees_with_its_original_on_a_busy_disk(self) -> None:
        self.output("new", "busy", "--from", "raft", "--protocol-in", "python")
        settings = ("faults=[]", "disks.sync=10ms", "workload.clients[0].rate=100/s", "workload.clients[0].until=2s", "duration=3s")
        command = ["run", "busy/scenario.toml", "--allow-programs", "--format=json", *(f"--set={setting}" for setting in settings)]
        known, mine = (json.loads(self.output(*command, "--case", case))["metrics"] for case in ("original", "mine"))
        for measure in ("op.latency_p50", "propagation.p50", "cost.syncs"):
            self.assertAlmostEqual(mine[measure], known[measure], delta=0.1 * known[measure])

    def test_the_swarms_catch_textbook_bugs_in_their_first_seeds(self) -> None:
        for index, (original, right, wrong, check) in enumerate(sample(1, EDITS)):
            with self.subTest(original, check=check):
                self.output("new", f"edit{index}", "--from", original, "--protocol-in", "python")
                model = self.folder / f"edit{index}/protocol.py"
                model.write_text(model.read_text(encoding="utf-8").replace(right, wrong), encoding="utf-8")
                report = self.call("check", "--seeds=10", "--format=json", file=f"edit{index}/swarm.toml", status=1)
                verdicts = {case["text"]: case["verdict"] for case in json.JSONDecoder().raw_decode(report)[0]["files"][0]["cases"]}
                self.assertEqual(verdicts[check], "failed")

    def mean_of_mine(self, name: str, metric: str, *settings: str) -> float:
        command = ["run", f"{name}/scenario.toml", "--allow-programs", "--case=mine", "--seeds=5", "--format=json", "--set=expect={}"]
        return json.loads(self.output(*command, *(f"--set={setting}" for setting in settings)))["metrics"][metric]["mean"]

    def test_a_candidate_keeps_the_timeout_that_it_sets(self) -> None:
        self.output("new", "hasty", "--from", "raft", "--protocol-in", "python")
        settings = ["election-min=150ms", "election-max=155ms", "network.latency=7.5ms", "faults.0.at=6s", "duration=14s"]
        settings += ["faults.0.for=7s", "heartbeat=75ms", "workload={}"]
        model = self.folder / "hasty/protocol.py"
        start, election, rest = model.read_text(encoding="utf-8").partition("def start_election")
        rest = rest.replace("self.reset_election_timer(ctx)", 'ctx.set_timer("election", 0.023, 0.046)', 1)
        model.write_text(start + election + rest, encoding="utf-8")
        self.assertLess(self.mean_of_mine("hasty", "failover.leader", *settings), 0.3)

    @unittest.skipUnless(IS_THOROUGH, "slow: the formula needs many nodes and several seeds")
    def test_the_model_of_gossip_needs_the_textbook_rounds(self) -> None:
        self.output("new", "rounds", "--from", "gossip", "--protocol-in", "python")
        settings = ["nodes=64", "faults=[]", "until=converged", "workload={updates={at='10ms',from=0}}"]
        settings += [f"cases.mine.protocol.rounds.{option}" for option in ("mode=push", "start=together")]
        # log2(n) + ln(n) + 1.18
        self.assertAlmostEqual(self.mean_of_mine("rounds", "convergence.rounds", *settings), 11.3, delta=1.5)

    def test_the_model_of_a_commit_pays_for_repairs_after_its_answer(self) -> None:
        self.output("new", "lossy", "--from", "two-phase-commit", "--protocol-in", "python")
        settings = ["faults=[]", "expect={}", "network.loss=0.2", "duration=60s", "cases.mine.workload.updates.every=1s"]
        command = ["run", "lossy/scenario.toml", "--allow-programs", "--case=mine", "--seed=1", "--format=json"]
        metrics = json.loads(self.output(*command, *(f"--set={setting}" for setting in settings)))["metrics"]
        self.assertAlmostEqual(metrics["cost.messages"], metrics["messages.total"] / metrics["ops.ok"])
        self.assertEqual(metrics["idle.messages"], 0)
        described = self.output("describe", "lossy/protocol.py:TwoPhaseCommit", "--allow-programs", "--format=json")
        self.assertTrue(json.loads(described)[0]["quiescent"])
