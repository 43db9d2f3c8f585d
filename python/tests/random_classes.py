"""Writes small random classes, and compares `explore` with plain runs of them.

usage: python3 python/tests/random_classes.py [COUNT]      with the package on PYTHONPATH; default 500

n1 and n2 send to n0, whose handlers are random. n0 notes what it reads from its lists, sets and dicts after the last message.
The invariant forbids the rarest such outcome of the plain runs, so each class has a violation within the search's bounds.
"""

import json
import random
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import quorate

STATEMENTS = [
    "self.a = self.b",
    "self.a = list(self.b)",
    "self.a = self.a if self.d else self.lists[m % 2]",
    "self.b = self.lists[m % 2]",
    "self.a.append(1)",
    "self.d[m] = self.a",
    "self.d[m % 2] = []",
    "self.d.pop(m % 2, None)",
    "self.s.add(8 * m)",
    "self.s.add(m)",
    "self.s.add(m); self.s.pop()",
    "self.s.discard(8)",
    "self.s |= {m, 9, 17}",
    "self.s -= {1, 9}",
    "self.t = self.s if m % 2 else set(self.s)",
    "self.push = self.lists[m % 2].append",
    "self.next = (m + i for i in range(9))",
    "self.mark = MISSING if m % 2 else object()",
]
DRAWS = [
    "self.x = ctx.choose(3)",
    "self.x = ctx.chance(0.3)",
    "self.x = ctx.random.choices([0, 1, 2], [3, 1, 3])[0]",
    "self.x = ctx.random.choices([0, 1, 2])[0]",
    "self.x = ctx.random.sample(range(3), 2)",
    "self.x = int(ctx.random.random() * 3)",
]
CLASS = """
import zlib
from quorate import Actor, Metric, option

MISSING = object()

def is_allowed(nodes):
    return nodes[0].outcome != nodes[0].forbidden

class Drawn(Actor):
    forbidden = option(1, "An outcome.")
    invariants = (is_allowed,)
    noted = Metric("The outcome.")

    def on_start(self, ctx):
        self.outcome, self.count, self.x, self.push, self.next, self.mark = 0, 0, 0, None, None, MISSING
        self.a, self.b, self.lists, self.d, self.s, self.t = [], [], [[], []], {{}}, set(), set()
        for m in [[], [1, 3], [2]][ctx.node]:
            ctx.send(0, m)

    def on_message(self, ctx, sender, m: int):
        if ctx.node:
            return ctx.send(0, 0)
        if m == 0:
            self.a.append(7)
            self.push and self.push(8)
            self.s |= {{0, 1, 2, 3}}
            seen = self.s.pop(), list(self.s), list(self.t), self.b, self.lists, self.d, self.x, self.mark is MISSING
            self.outcome = 2 + zlib.crc32(repr((seen, self.next and next(self.next))).encode()) % 10**8
            return ctx.observe(self.noted, self.outcome)
{body}
        self.count += 1
        if self.count == 3:
            ctx.send(1, 0)
"""


def judge(seed: int) -> str:
    """Returns "found", "qualified" if the search says that it has left out draws, or "missed"."""
    chance = random.Random(seed)
    conditions = ["True", "True", "m == 1", "m != 2", "self.count == 0"]
    lines = [f"if {chance.choice(conditions)}: {one}" for one in chance.sample(STATEMENTS, chance.randint(1, 4))]
    lines += [f"if m == 2: {chance.choice(DRAWS)}"] * (chance.random() < 0.4)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "drawn.py").write_text(CLASS.format(body="\n".join(" " * 8 + line for line in lines)))
        test: dict[str, Any] = {"schema": 1, "name": "drawn", "duration": "1s", "nodes": 3}
        test |= {"network": {"latency": {"uniform": ["1ms", "9ms"]}}, "explore": {"final-states": False}}
        test["protocol"] = {"drawn": {"python": "drawn.py", "folder": folder}}
        quorate.run(test, seeds=30, threads=1, out=Path(folder, "runs"), allow_programs=True)
        runs = map(json.loads, Path(folder, "runs", "runs.jsonl").read_text().splitlines())
        outcomes = Counter(int(run["metrics"]["own.noted_max"]) for run in runs)
        test["protocol"]["drawn"]["forbidden"] = outcomes.most_common()[-1][0]
        report = quorate.explore(test, allow_programs=True)
    if report["verdict"] == "failed" and report["counterexample"]["property"] == "is-allowed":
        return "found"
    is_coarse = "random()" in lines[-1] and any("Random draws" in gap for gap in report["not_covered"])
    return "qualified" if is_coarse else f"missed with seed {seed}: {report['verdict']} for {lines}"


if __name__ == "__main__":
    with ThreadPoolExecutor(2) as pool:
        results = Counter(pool.map(judge, range(int(sys.argv[1]) if sys.argv[1:] else 500)))
    print(*(f"{count} {result}" for result, count in results.items()), sep="\n")
    sys.exit(not results.keys() <= {"found", "qualified"})
