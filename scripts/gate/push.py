"""Push gossip of a set. In each round of INTERVAL seconds, a node that knows any value sends all to FANOUT random peers."""

import json
import os
import random
import select
import time
from typing import Any

INTERVAL = float(os.environ["INTERVAL"])
FANOUT = int(os.environ.get("FANOUT", "2"))


def write(source: str, destination: str, body: dict[str, Any]) -> None:
    os.write(1, json.dumps({"src": source, "dest": destination, "body": body}).encode() + b"\n")


def main() -> None:
    known: set[int] = set()
    peers: list[str] = []
    name, unread, due = "", b"", float("inf")
    while True:
        if select.select([0], [], [], min(60, max(0, due - time.monotonic())))[0]:
            *lines, unread = (unread + os.read(0, 65536)).split(b"\n")
            for message in map(json.loads, lines):
                body = message["body"]
                if "VERBOSE" in os.environ:
                    os.write(2, b"got a message\n")
                if body["type"] == "init":
                    name = body["node_id"]
                    peers = [peer for peer in body["node_ids"] if peer != name]
                    due = time.monotonic() + random.uniform(0, INTERVAL)
                known.update(body.get("values", []), [body["message"]] if "message" in body else [])
                if "msg_id" in body:
                    answer = {"messages": sorted(known)} if body["type"] == "read" else {}
                    write(name, message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer})
        if time.monotonic() >= due:
            due += INTERVAL
            for peer in random.sample(peers, FANOUT) if known else []:
                write(name, peer, {"type": "gossip", "values": sorted(known)})


main()
