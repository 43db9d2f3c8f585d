"""Tests the models of `quorate new --from`: each holds, has a mistake that is caught, and costs what its original does."""

import json
import subprocess

import quorate
from test_classes import InFolder

#: The planted mistake of each model, a seed of its swarm that shows it, and the check that it violates.
MISTAKES = {
    "fixed-sequencer": ("send-before-sync", 2, "ordered"),
    "gossip": ("strict-timestamp", 1, "converges"),
    "or-set": ("skip-present", 1, "insertion-wins"),
    "paxos": ("lowest-proposal", 12, "agreement"),
    "raft": ("vote-by-length", 8, "leader-completeness"),
    "two-phase-commit": ("coordinator-forgets", 3, "atomic-agreement"),
}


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

    def test_the_model_of_a_commit_pays_for_repairs_after_its_answer(self) -> None:
        self.output("new", "lossy", "--from", "two-phase-commit", "--protocol-in", "python")
        settings = ["faults=[]", "expect={}", "network.loss=0.2", "duration=60s", "cases.mine.workload.updates.every=1s"]
        command = ["run", "lossy/scenario.toml", "--allow-programs", "--case=mine", "--seed=1", "--format=json"]
        metrics = json.loads(self.output(*command, *(f"--set={setting}" for setting in settings)))["metrics"]
        self.assertAlmostEqual(metrics["cost.messages"], metrics["messages.total"] / metrics["ops.ok"])
        self.assertEqual(metrics["idle.messages"], 0)
        described = self.output("describe", "lossy/protocol.py:TwoPhaseCommit", "--allow-programs", "--format=json")
        self.assertTrue(json.loads(described)[0]["quiescent"])
