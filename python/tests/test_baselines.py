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
