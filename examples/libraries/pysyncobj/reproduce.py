"""Shows without quorate that PySyncObj loses an acknowledged write if it is killed between a dump and the journal's trimming."""

import multiprocessing
import os
import signal
import tempfile
import time

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf
from pysyncobj.batteries import ReplSet


def start(folder: str, elements: ReplSet) -> SyncObj:
    """Start a cluster of one node, and let it elect itself and apply its journal."""
    config = SyncObjConf(journalFile=f"{folder}/journal", fullDumpFile=f"{folder}/dump", autoTick=False)
    node = SyncObj("127.0.0.1:0", [], config, consumers=[elements])
    for _ in range(60):
        node.doTick(0.05)
    return node


def kill_if_acknowledged(result: None, error: int) -> None:
    if error == FAIL_REASON.SUCCESS:
        os.kill(os.getpid(), signal.SIGKILL)


def write(folder: str) -> None:
    elements = ReplSet()
    node = start(folder, elements)
    elements.add(1)
    while 1 not in elements:
        node.doTick(0.05)
    elements.add(2, callback=kill_if_acknowledged)
    node.forceLogCompaction()
    node.doTick()  # Appends 2 to the journal, and starts a dump that has only 1.
    while not os.path.exists(f"{folder}/dump"):
        time.sleep(0.05)
    node.doTick()  # Acknowledges 2, and would then trim the journal.


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        writer = multiprocessing.Process(target=write, args=(folder,))
        writer.start()
        writer.join()
        if writer.exitcode != -signal.SIGKILL:
            raise RuntimeError("the second write was not acknowledged")
        elements = ReplSet()
        start(folder, elements).destroy()
    assert elements.rawData() == {1, 2}, f"2 was acknowledged, but the restarted node has {elements.rawData()}"


if __name__ == "__main__":
    main()
