#!/usr/bin/env python3
"""A queue of jobs in the service lin-kv: `submit` adds one, `claim` takes the oldest, and `waiting` lists the rest.

Its operations fit no built-in workload: `jobs.toml` declares them, and `jobs_check.py` judges the history.

Mistake requeue: a node that has to try its claim again puts the job that it had seen at the end of the queue.
"""

from __future__ import annotations

from library import KEY_DOES_NOT_EXIST, Body, Error, Node, Store, chosen_mistake

mistake = chosen_mistake("requeue")
node = Node()
store = Store(node, "lin-kv")


@node.handler
def submit(_: str, body: Body) -> Body:
    while True:
        queue = store.read("queue")
        if store.compare_and_set("queue", queue, [*(queue or []), body["job"]]):
            return {}


@node.handler
def claim(_: str, __: Body) -> Body:
    seen = None
    while queue := store.read("queue"):
        if mistake == "requeue" and queue[0] == seen and len(queue) > 1:
            job, rest = queue[1], [*queue[2:], seen]
        else:
            job, rest = queue[0], queue[1:]
        if store.compare_and_set("queue", queue, rest):
            return {"job": job}
        seen = queue[0]
    raise Error(KEY_DOES_NOT_EXIST, "no job is waiting")


@node.handler
def waiting(_: str, __: Body) -> Body:
    return {"jobs": store.read("queue") or []}


node.run()
