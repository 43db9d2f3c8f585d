#!/usr/bin/env python3
"""The `txn-rw-register` workload, totally available and read committed: pass `--consistency-models read-committed`.

A node runs a transaction on its own copy, and then sends the last write of each key to its peers.
Lamport timestamps order the transactions in the same way on all nodes.

--mistake dirty-read   a node sends each write as it happens, so a peer can read a value that the transaction overwrites
"""

import threading
from typing import Any

from library import Body, Node, chosen_mistake

mistake = chosen_mistake("dirty-read")
node = Node()
lock = threading.Lock()
clock = 0
values: dict[Any, Any] = {}
versions: dict[Any, tuple[int, str]] = {}  # The timestamp and the node of the transaction that wrote the key.


def install(writes: list[Any], version: tuple[int, str]) -> None:
    for key, value in writes:
        if version >= versions.get(key, version):
            values[key], versions[key] = value, version


def publish(writes: list[Any]) -> None:
    for peer in node.peers:
        node.send(peer, {"type": "replicate", "clock": clock, "writes": writes})


@node.handler
def txn(src: str, body: Body) -> Body:
    global clock
    with lock:
        clock += 1
        done, written = [], {}
        for function, key, value in body["txn"]:
            if function == "w":
                install([(key, value)], (clock, node.id))
                written[key] = value
                if mistake == "dirty-read":
                    publish([(key, value)])
            done.append([function, key, values.get(key)])
        if written and mistake != "dirty-read":
            publish(list(written.items()))
    return {"txn": done}


@node.handler
def replicate(src: str, body: Body) -> Body:
    global clock
    with lock:
        clock = max(clock, body["clock"])
        install(body["writes"], (body["clock"], src))
    return {}


node.run()
