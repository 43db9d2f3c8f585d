#!/usr/bin/env python3
"""The `kafka` workload on lin-kv: each log is an array under one key, and a message's offset is its index.

--mistake no-cas   a node writes the longer log without compare-and-set, so two messages can get one offset
"""

from library import Body, Node, Store, chosen_mistake

mistake = chosen_mistake("no-cas")
node = Node()
store = Store(node, "lin-kv")


@node.handler
def send(src: str, body: Body) -> Body:
    key = f"log-{body['key']}"
    while True:
        old = store.read(key)
        new = [*(old or []), body["msg"]]
        if mistake == "no-cas":
            store.write(key, new)
        elif not store.compare_and_set(key, old, new):
            continue
        return {"offset": len(new) - 1}


@node.handler
def poll(src: str, body: Body) -> Body:
    return {"msgs": {key: list(enumerate(store.read(f"log-{key}") or []))[first:] for key, first in body["offsets"].items()}}


@node.handler
def commit_offsets(src: str, body: Body) -> Body:
    for key, offset in body["offsets"].items():
        while True:
            old = store.read(f"committed-{key}")
            if (old is not None and old >= offset) or store.compare_and_set(f"committed-{key}", old, offset):
                break
    return {}


@node.handler
def list_committed_offsets(src: str, body: Body) -> Body:
    offsets = {key: store.read(f"committed-{key}") for key in body["keys"]}
    return {"offsets": {key: offset for key, offset in offsets.items() if offset is not None}}


node.run()
