#!/usr/bin/env python3
"""The `pn-counter` workload: a node numbers its additions, and sends each one to each peer until the peer acknowledges it.

--mistake count-twice   a node applies an addition whenever it arrives, so it counts a duplicate or a retry again
"""

import threading

from library import Body, Journal, Node, chosen_mistake, log

mistake = chosen_mistake("count-twice")
node = Node()
lock = threading.Lock()
journal = Journal()
additions: list[Body] = journal.recovered
acknowledged: set[tuple[str, int]] = set()  # A peer, and the number of one of this node's additions.


def apply(addition: Body) -> None:
    journal.append(addition)
    additions.append(addition)
    log(f"applied {addition['delta']:+}, number {addition['number']} of {addition['origin']}")


@node.handler
def add(src: str, body: Body) -> Body:
    with lock:
        apply({"origin": node.id, "number": len(additions), "delta": body["delta"]})
    return {}


@node.handler
def replicate(src: str, body: Body) -> Body:
    addition = {"origin": src, "number": body["number"], "delta": body["delta"]}
    with lock:
        if addition not in additions or mistake == "count-twice":
            apply(addition)
    node.send(src, {"type": "acknowledge", "number": body["number"]})
    return {}


@node.handler
def acknowledge(src: str, body: Body) -> Body:
    with lock:
        acknowledged.add((src, body["number"]))
    return {}


@node.handler
def read(src: str, body: Body) -> Body:
    with lock:
        return {"value": sum(addition["delta"] for addition in additions)}


@node.background
def spread() -> None:
    with lock:
        for addition in additions:
            for peer in node.peers:
                if addition["origin"] == node.id and (peer, addition["number"]) not in acknowledged:
                    node.send(peer, {"type": "replicate", "number": addition["number"], "delta": addition["delta"]})


node.run()
