#!/usr/bin/env python3
"""The `unique-ids` workload: an id is the node's name, the number of its start, and a counter.

--mistake clock     the id is the node's name and the time in ms, which repeats when the clock is set back
--mistake no-disk   the node does not count its starts, so the ids repeat after a crash
--mistake race      two threads may read the counter before either one advances it
"""

import contextlib
import threading
import time

from library import Body, Journal, Node, chosen_mistake, log

mistake = chosen_mistake("clock", "no-disk", "race")
node = Node()
lock = contextlib.nullcontext() if mistake == "race" else threading.Lock()
counter = 0

journal = Journal()
start = len(journal.recovered)
if mistake != "no-disk":
    journal.append("started")


@node.handler
def generate(src: str, body: Body) -> Body:
    global counter
    if mistake == "clock":
        return {"id": f"{node.id}-{time.time_ns() // 1_000_000}"}
    with lock:
        number = counter
        log(f"took number {number} for {src}")  # A system call: another thread may run here.
        counter = number + 1
    return {"id": f"{node.id}-{start}-{number}"}


node.run()
