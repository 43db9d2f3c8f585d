"""Answers the workload g-set from a set that PySyncObj replicates. For another library, edit the lines marked CHANGE."""

import sys

from client_loop import Body, serve
from pysyncobj import SyncObj, SyncObjConf, SyncObjException  # CHANGE
from pysyncobj.batteries import ReplSet

address = sys.argv[1]
peers = [peer for peer in sys.argv[2].split(",") if peer != address]

# CHANGE: start the library. Its files belong in the working folder, which survives a crash.
# Lower its thresholds, so that a short run reaches rare code: by default, PySyncObj compacts its log after 5,000 entries.
config = SyncObjConf(journalFile="journal", fullDumpFile="dump", logCompactionMinEntries=3, connectionRetryTime=0.5)
elements = ReplSet()
node = SyncObj(address, peers, config, consumers=[elements])


def answer(request: Body) -> Body:
    # CHANGE: call the library. Return from an update only when the library has acknowledged it.
    if request["type"] == "add":
        elements.add(request["element"], sync=True, timeout=0.8)
        return {}
    return {"value": sorted(elements.rawData())}


serve(answer, SyncObjException)  # CHANGE: the exceptions after which an update may or may not have taken effect.
