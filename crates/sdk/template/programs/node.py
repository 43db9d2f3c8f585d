#!/usr/bin/env python3
"""A node for the `broadcast` workload: every value that one node accepts must reach all nodes.

Messages are JSON lines on standard input and output. Standard error is the log.
The node answers clients at once, and sends each value to each peer until the peer acknowledges it.
"""

from __future__ import annotations

import json
import random
import sys
import threading
import time
from typing import Any


class Node:
    def __init__(self) -> None:
        self.lock = threading.Lock()  # Guards the fields below and standard output.
        self.id = ""
        self.values: set[int] = set()  # In memory only: a crash loses them.
        self.unacknowledged: dict[str, set[int]] = {}  # By peer.

    def send(self, dest: str, body: dict[str, Any]) -> None:
        # With PYTHONUNBUFFERED, `print` would make two system calls.
        sys.stdout.write(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n")
        sys.stdout.flush()

    def learn(self, value: int, src: str) -> None:
        if value not in self.values:
            self.values.add(value)
            sys.stderr.write(f"learned {value} from {src}\n")
            for pending in self.unacknowledged.values():
                pending.add(value)

    def handle(self, src: str, body: dict[str, Any]) -> dict[str, Any] | None:
        """Return the reply, if the message needs one."""
        kind = body["type"]
        if kind == "init":
            self.id = body["node_id"]
            peers = [peer for peer in body["node_ids"] if peer != self.id]
            self.unacknowledged = {peer: set(self.values) for peer in peers}
            return {"type": "init_ok"}
        if kind == "topology":  # The topology is only advice: this node talks to all others.
            return {"type": "topology_ok"}
        if kind == "broadcast":
            self.learn(body["message"], src)
            return {"type": "broadcast_ok"}
        if kind == "read":
            return {"type": "read_ok", "messages": sorted(self.values)}
        if kind == "has":  # No part of the workload: scenario.toml declares this operation.
            return {"type": "has_ok", "found": body["message"] in self.values}
        if kind == "gossip":
            for value in body["messages"]:
                self.learn(value, src)
            return {"type": "gossip_ok", "messages": body["messages"]}
        if kind == "gossip_ok":
            self.unacknowledged[src].difference_update(body["messages"])
            return None
        return {"type": "error", "code": 10, "text": f"{kind} is not supported"}

    def gossip(self) -> None:
        while True:
            # A longer interval saves messages and adds latency. Jitter keeps the nodes out of step.
            time.sleep(random.uniform(0.6, 1.0))
            with self.lock:
                for peer, pending in self.unacknowledged.items():
                    if pending:
                        self.send(peer, {"type": "gossip", "messages": sorted(pending)})


def main() -> None:
    node = Node()
    threading.Thread(target=node.gossip, daemon=True).start()
    for line in sys.stdin:
        message = json.loads(line)
        src, body = message["src"], message["body"]
        with node.lock:
            reply = node.handle(src, body)
            if reply is not None:
                if "msg_id" in body:
                    reply["in_reply_to"] = body["msg_id"]
                node.send(src, reply)
    node.lock.acquire()  # Python must not exit while the other thread is writing.


if __name__ == "__main__":
    main()
