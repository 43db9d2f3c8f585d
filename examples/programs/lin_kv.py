#!/usr/bin/env python3
"""The `lin-kv` workload on lin-kv and lin-tso: each key holds a timestamp and a value, and the last writer wins.

A write that finds a higher timestamp changes nothing. The other write took its timestamp later, so the two overlap,
and this one counts as overwritten at once. That argument needs timestamps in the order of real time.

--mistake wall-clock           timestamps come from the node's clock, so the write of a node that lags is dropped
--mistake timeout-is-failure   a timeout is reported as a definite failure, although the write may have happened
--mistake cached-read          a node answers reads with the value that it saw last
"""

import time
from typing import Any

from library import (
    KEY_DOES_NOT_EXIST,
    PRECONDITION_FAILED,
    TIMEOUT,
    UNAVAILABLE,
    Body,
    Error,
    Node,
    Store,
    chosen_mistake,
    log,
)

mistake = chosen_mistake("wall-clock", "timeout-is-failure", "cached-read")
node = Node()
store = Store(node, "lin-kv")
last_seen: dict[Any, Body] = {}


def fetch(key: Any) -> Body:
    entry: Body | None = store.read(key)
    if entry is None:
        raise Error(KEY_DOES_NOT_EXIST, f"key {key} does not exist")
    last_seen[key] = entry
    return entry


def replace(key: Any, old: Body | None, new: Body) -> bool:
    try:
        return store.compare_and_set(key, old, new)
    except Error as error:
        if error.code == TIMEOUT and mistake == "timeout-is-failure":
            raise Error(UNAVAILABLE, str(error)) from None
        raise


@node.handler
def read(src: str, body: Body) -> Body:
    key = body["key"]
    if mistake == "cached-read" and key in last_seen:
        log(f"found key {key} in the cache")
        return {"value": last_seen[key]["value"]}
    return {"value": fetch(key)["value"]}


@node.handler
def write(src: str, body: Body) -> Body:
    now = time.time_ns() // 1_000_000 if mistake == "wall-clock" else node.call_until_answered("lin-tso", "ts", {})["ts"]
    while True:
        entry = store.read(body["key"])
        if entry and entry["time"] > now:
            log(f"dropped the write of {body['value']}: its time {now} is before {entry['time']}")
            return {}
        if replace(body["key"], entry, {"time": now, "value": body["value"]}):
            return {}


@node.handler
def cas(src: str, body: Body) -> Body:
    while True:
        entry = fetch(body["key"])
        if entry["value"] != body["from"]:
            raise Error(PRECONDITION_FAILED, f"the value is {entry['value']}")
        # The timestamp stays: a dropped write can count as overwritten by another write, but not by a compare-and-set.
        if replace(body["key"], entry, {**entry, "value": body["to"]}):
            return {}


node.run()
