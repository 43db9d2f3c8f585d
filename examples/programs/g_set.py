#!/usr/bin/env python3
"""The `g-set` workload on lww-kv: a node keeps publishing its elements under a key of its own, and merges those of its peers.

A union never loses an element, so stale answers of the store do no harm.

--mistake shared-key   the set is one key of lww-kv, whose reads may be stale and whose writes erase each other
"""

import threading

from library import Body, Journal, Node, Store, chosen_mistake

mistake = chosen_mistake("shared-key")
node = Node()
store = Store(node, "lww-kv")
lock = threading.Lock()
journal = Journal()
elements: set[int] = set(journal.recovered)


def merge(others: list[int]) -> list[int]:
    """Add to the node's elements, and return all of them."""
    with lock:
        for element in set(others) - elements:
            journal.append(element)
            elements.add(element)
        return sorted(elements)


@node.handler
def add(src: str, body: Body) -> Body:
    if mistake == "shared-key":
        store.write("set", [*(store.read("set") or []), body["element"]])
    else:
        merge([body["element"]])
    return {}


@node.handler
def read(src: str, body: Body) -> Body:
    if mistake == "shared-key":
        return {"value": store.read("set") or []}
    return {"value": merge([])}


@node.background
def exchange() -> None:
    if mistake != "shared-key":
        published = [element for peer in node.peers for element in store.read(peer) or []]
        store.write(node.id, merge(published))


node.run()
