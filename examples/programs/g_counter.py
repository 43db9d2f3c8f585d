#!/usr/bin/env python3
"""The `g-counter` workload on seq-kv: the sum is one key, which compare-and-set advances.

--mistake stale-read    a read trusts seq-kv, which may answer from any state that this node has not moved past
--mistake blind-retry   an addition starts again after a timeout, although its compare-and-set may have succeeded
"""

import os

from library import TIMEOUT, Body, Error, Node, Store, chosen_mistake, log

mistake = chosen_mistake("stale-read", "blind-retry")
node = Node()
store = Store(node, "seq-kv")


@node.handler
def add(src: str, body: Body) -> Body:
    while True:
        total = store.read("sum")
        try:
            if store.compare_and_set("sum", total, (total or 0) + body["delta"]):
                return {}
        except Error as error:
            if error.code != TIMEOUT or mistake != "blind-retry":
                raise
            log(f"{error}; trying again")


@node.handler
def read(src: str, body: Body) -> Body:
    if mistake != "stale-read":
        # A write that changes the store comes after all earlier writes, and this node's next read comes after it.
        node.call_until_answered("seq-kv", "write", {"key": "barrier", "value": os.urandom(8).hex()})
    return {"value": store.read("sum") or 0}


node.run()
