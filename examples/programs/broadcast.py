#!/usr/bin/env python3
"""The `broadcast` workload: a node saves each value before it answers, and sends it to each peer until the peer acknowledges it.

--mistake no-retry   each value is sent once, so a peer that was cut off never gets it
--mistake no-disk    the values are in memory only, and no peer repeats what was acknowledged before a crash
"""

import threading
from collections import defaultdict

from library import Body, Journal, Node, chosen_mistake, log

mistake = chosen_mistake("no-retry", "no-disk")
node = Node()
lock = threading.Lock()
journal = Journal()
values: set[int] = set(journal.recovered)
delivered: defaultdict[str, set[int]] = defaultdict(set)  # By peer.


def learn(value: int, src: str) -> None:
    with lock:
        if value not in values:
            if mistake != "no-disk":
                journal.append(value)
            values.add(value)
            log(f"learned {value} from {src}")


@node.handler
def topology(src: str, body: Body) -> Body:
    return {}  # The topology is only advice: this node talks to all others.


@node.handler
def broadcast(src: str, body: Body) -> Body:
    learn(body["message"], src)
    return {}


@node.handler
def gossip(src: str, body: Body) -> Body:
    for value in body["messages"]:
        learn(value, src)
    node.send(src, {"type": "acknowledge", "messages": body["messages"]})
    return {}


@node.handler
def acknowledge(src: str, body: Body) -> Body:
    with lock:
        delivered[src].update(body["messages"])
    return {}


@node.handler
def read(src: str, body: Body) -> Body:
    with lock:
        return {"messages": sorted(values)}


@node.background
def spread() -> None:
    with lock:
        for peer in node.peers:
            if pending := values - delivered[peer]:
                node.send(peer, {"type": "gossip", "messages": sorted(pending)})
                if mistake == "no-retry":
                    delivered[peer] |= pending


node.run()
