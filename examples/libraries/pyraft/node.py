"""Answers the workload g-set from a list that pyraft replicates."""

import sys

from client_loop import ABORTED, Body, serve
from pyraft.raft import RaftNode

address = sys.argv[1]
node = RaftNode(address, address, {peer: peer for peer in sys.argv[2].split(",")})
node.start()


def answer(request: Body) -> Body:
    if request["type"] == "add":
        if node.state != "l":
            return ABORTED  # The README says to write only to the leader.
        # The result is the list's new length, or else an error.
        result = node.request("rpush", "set", str(request["element"]))
        if not isinstance(result, int):
            raise OSError(str(result))
        return {}
    return {"value": sorted(map(int, node.data.get("set", [])))}


serve(answer)
