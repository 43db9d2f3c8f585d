"""Shows without quorate that pyraft elects a node that lacks acknowledged writes, which all nodes then lose."""

import os
import tempfile
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from pyraft.protocol.base import base_io
from pyraft.raft import RaftNode

ADDRESSES = {str(number): f"127.0.0.1:{23410 + 10 * number}" for number in range(3)}
# The writes that each connection holds back, as TCP does during a partition.
held: dict[base_io, list[Callable[[], int]]] = {}
plain_write: Callable[[base_io, Any], int] = base_io.write


def write(connection: base_io, message: Any) -> int:
    if (backlog := held.get(connection)) is None:
        return plain_write(connection, message)
    backlog.append(partial(plain_write, connection, message))
    return 1


def release(connections: list[base_io]) -> None:
    for connection in connections:
        for delayed in held.pop(connection):
            delayed()


def main() -> None:
    base_io.write = write
    nodes = [RaftNode(name, address, ADDRESSES) for name, address in ADDRESSES.items()]
    for node in nodes:
        # The node's threads inherit this flag, and so end with the program.
        threading.Thread(target=node.start, daemon=True).start()
    while sorted(node.state for node in nodes) != ["f", "f", "l"]:
        time.sleep(2)
    stale, _, leader = sorted(nodes, key=lambda node: node.state)
    leader.request("rpush", "list", "a")

    outgoing = [end for peer in stale.peers.values() for end in (peer.raft_req, peer.raft_wait)]
    views = [node.peers[stale.nid] for node in nodes if node is not stale]
    incoming = [end for peer in views for end in (peer.raft_req, peer.raft_wait)]
    time.sleep(2)
    held.update({connection: [] for connection in outgoing + incoming})
    if leader.request("rpush", "list", "b") != 2:
        raise RuntimeError("the second write was not acknowledged")
    time.sleep(16)
    # The two directions retransmit at different times.
    release(outgoing)
    time.sleep(2)
    release(incoming)
    time.sleep(8)
    lists = [node.data.get("list") for node in nodes]
    assert ["a", "b"] in lists, f"a and b were acknowledged, but the nodes have {lists}"


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    main()
