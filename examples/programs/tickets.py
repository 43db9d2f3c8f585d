#!/usr/bin/env python3
"""Sells 30 seats. Each node sells from its own share, and asks a peer for half of that one's when it runs short.

Its operations fit no built-in workload: `tickets.toml` declares them, and the check.

Mistake count-twice: a grant that is sent again, because its reply was lost, adds to the share again.
"""

from __future__ import annotations

import itertools
import random
import threading

from library import Body, Error, Node, chosen_mistake, spawn

SEATS = 30
ABORT = 14

mistake = chosen_mistake("count-twice")
node = Node()
lock = threading.Lock()  # Guards the variables below.
sold: dict[str, int] = {}  # By node.
balance = 0  # Seats received, minus those given away.
received: set[tuple[str, int]] = set()
grant_numbers = itertools.count()


def share() -> int:
    return SEATS // (len(node.peers) + 1) + balance - sold.get(node.id, 0)


@node.handler
def reserve(_: str, body: Body) -> Body:
    with lock:
        if body["seats"] <= share():
            sold[node.id] = sold.get(node.id, 0) + body["seats"]
            return {}
    if node.peers:
        node.send(random.choice(node.peers), {"type": "want"})
    raise Error(ABORT, "sold out here")


@node.handler
def status(_: str, __: Body) -> Body:
    with lock:
        return {"sold": sum(sold.values())}


@node.handler
def want(src: str, _: Body) -> Body:
    global balance
    with lock:
        seats = share() // 2
        balance -= seats
    if seats > 0:
        spawn(node.call_until_answered, src, "grant", {"number": next(grant_numbers), "seats": seats})
    return {}


@node.handler
def grant(src: str, body: Body) -> Body:
    global balance
    with lock:
        if (src, body["number"]) not in received or mistake == "count-twice":
            balance += body["seats"]
        received.add((src, body["number"]))
    return {}


@node.handler
def gossip(_: str, body: Body) -> Body:
    with lock:
        for seller, count in body["sold"].items():
            sold[seller] = max(sold.get(seller, 0), count)
    return {}


@node.background
def tell_peers() -> None:
    with lock:
        known = dict(sold)
    for peer in node.peers:
        node.send(peer, {"type": "gossip", "sold": known})


node.run()
