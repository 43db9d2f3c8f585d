"""Tests that nodes cannot share memory, and that they can share constants and memoised results."""

import os
import unittest.mock

from effort import sample
from test_isolation import WORKERS, WithSender

NUMPY = "import numpy as np\n"
INSERT = "D.execute('insert into t values (1)').rowcount"
CACHE = "import functools\n@functools.cache\n"

#: For each way to share memory: the top of the file, an expression that changes the memory, and its name in the refusal.
SHARED = {
    "array": ("import array\nclass C: A = array.array('q')", "C.A.append(1) or 0", "the class attribute C.A"),
    "array of NumPy": (NUMPY + "A = np.zeros(999)", "np.add(A, 1, out=A)[0]", "the global A"),
    "subclass of an array": ("import array\nclass B(array.array): pass\nA = B('q')", "A.append(1) or 0", "the global A"),
    "graph": ("import networkx as nx\nG = nx.Graph()", "G.add_edge(0, len(G) + 1) or len(G)", "the global G"),
    "cycle": ("import itertools\nC = itertools.cycle(range(7))", "next(C)", "the global C"),
    "counter": ("import itertools\nnew_id = itertools.count().__next__", "new_id()", "the global new_id"),
    "generator": ("G = (number for number in range(9999))", "next(G)", "the global G"),
    "queue": ("import queue\nQ = queue.SimpleQueue()", "Q.put(1) or 0", "the global Q"),
    "shared mapping": ("import mmap\nM = mmap.mmap(-1, 1)", "M.__setitem__(0, M[0] + 1) or M[0]", "the global M"),
    "cache": (CACHE + "def store(): return set()", "store().add(1) or 0", "a cached result of store"),
    "cache of a class": ("from functools import lru_cache\nstore = lru_cache(1)(list)", "store().append(1) or 0", "of list"),
    "cache that the import fills": (CACHE + "def store(): return ([],)\nstore()", "store()[0].append(1) or 0", "of store"),
    "cached array": (NUMPY + CACHE + "def store(): return np.zeros(999)", "store().fill(1) or 0", "of store"),
    "default of a cached function": (CACHE + "def f(key, seen=[]): seen.append(key)", "f(ctx.node) or 0", "the global f"),
    "default of a static method": ("class C:\n @staticmethod\n def f(seen=[]): seen.append(1)", "C.f() or 0", "C.f"),
    "cached property": (
        "import functools\nclass C:\n @functools.cached_property\n def seen(self): return set()\nO = C()",
        "O.seen.add(1) or 0",
        "a cached result of seen",
    ),
    "default of a special method": ("class C:\n def __call__(self, seen=[]): seen.append(1)", "C()() or 0", "C.__call__"),
    "member of an enum": ("import enum\nclass E(enum.Enum): a = []", "E.a.value.append(1) or 0", "E.a"),
    "database": ("import sqlite3\nD = sqlite3.connect(':memory:')\nD.execute('create table t(a)')", INSERT, "the global D"),
    "nested class": ("class C:\n class D: seen = set()", "C.D.seen.add(1) or 0", "the class attribute D.seen"),
    "inherited slot": ("class B: __slots__ = 'x'\nclass C(B): __slots__ = ()\nO = C()", "setattr(O, 'x', 1) or 0", "global O"),
    "attribute of a subclass": ("class C(dict): pass\nO = C()", "setattr(O, 'x', 1) or 0", "the global O"),
    "attribute of a function": ("def f(): pass", "setattr(f, 'x', 1) or 0", "closure of f"),
    "attribute of a library": ("import math\nmath.seen = set()", "math.seen.add(1) or 0", "the attribute math.seen"),
    "attribute of Actor": ("Actor.seen = set()", "self.seen.add(1) or 0", "the attribute Actor.seen"),
    "attribute of the context": ("", "setattr(ctx, 'seen', 1) or 0", "the attribute ctx.seen"),
    "late module": ("", "__import__('helper').bump()", "the global count"),
    "environment": ("import os", "os.environ.update(SEEN='1') or 0", "os.environ"),
    "global generator": (NUMPY + "np.random.seed(0)", "np.random.randint(99)", "the generator of numpy.random"),
    "seeded random": ("import random\nrandom.seed(1)", "random._inst.randrange(99)", "the generator of the module random"),
}

#: For each mailbox: the top of the file, and how a node puts a letter in and takes it out. It is empty when the run ends.
MAILBOXES = {
    "deque": ("import collections\nB = collections.deque()", "B.append(1)", "B.clear()"),
    "queue": ("import queue\nB = queue.Queue()", "B.put(1)", "B.queue.clear()"),
    "array": (NUMPY + "B = np.zeros(3)", "B.fill(1)", "B.fill(0)"),
    "cache": (CACHE + "def box(): return []", "box().append(1)", "box().clear()"),
    "global": ("B = None\ndef put(letter):\n global B\n B = letter", "put(1)", "put(None)"),
    "class attribute": ("class B: letter = None", "B.letter = 1", "setattr(B, 'letter', None)"),
}

CONSTANTS = """
import functools, logging, pathlib, re, networkx as nx, numpy as np
from functools import lru_cache
from sys import stdout
G, A, LOG, P, R = nx.cycle_graph(3), np.arange(3), logging.getLogger("n"), pathlib.Path("a"), re.compile("a")
square = functools.cache(lambda number: number * number)
@functools.cache
def depth(number): return number and depth(number - 1)
@lru_cache(maxsize=1)
def ring(size): return nx.cycle_graph(size), [np.arange(size)]
@functools.singledispatch
def weigh(value): return 1
class Table:
    @functools.cached_property
    def sizes(self): return [3]
    @functools.cache
    def rows(self): return []
TABLE = Table()
def read(node, ctx):
    LOG.debug(str(P)) or R.match("b")
    node.table.rows().append(1)
    node.table.sizes.append(1)
    node.own().append(1)
    of_libraries = G.degree[0] + len(G.edges) + nx.diameter(G) + A.sum() + __import__("helper").count
    return of_libraries + square(ctx.node) + depth(400) + nx.diameter(ring(3 + ctx.node)[0]) + weigh(ctx.node) + TABLE.sizes[0]
"""

HELPER = """
import random
random.seed(1)
count = random.randrange(9)
def bump():
    global count
    count += 1
    return count
"""


class Sharing(WithSender):
    def setUp(self) -> None:
        super().setUp()
        (self.folder / "helper.py").write_text(HELPER)

    def test_a_change_is_refused_and_named(self) -> None:
        for way, (top, draw, name) in sample(8, SHARED.items()):
            with self.subTest(way):
                self.sender(top, draw)
                self.assertIn(name, self.call("run", status=2))

    def test_a_change_that_is_undone_is_refused(self) -> None:
        for way, (top, put, take) in MAILBOXES.items():
            with self.subTest(way):
                self.sender(top, f"{take} or 0", put)
                self.assertIn("on_start changed", self.call("run", status=2))

    def test_every_command_and_worker_refuses(self) -> None:
        self.sender(*SHARED["cache"][:2])
        for variables in WORKERS.values():
            with unittest.mock.patch.dict(os.environ, variables):
                self.call("check", "--seeds=2", status=2)
        self.call("explore", status=2)

    def test_constants_and_memoised_results_are_accepted(self) -> None:
        self.sender(CONSTANTS, "read(self, ctx)", "self.table, self.own = Table(), functools.cache(list)")
        self.call("run", "--seeds=2")
