"""Shows without quorate that a new leader of raftos lacks an acknowledged write, and commits no further one."""

import asyncio
import contextlib
import multiprocessing
import os
import signal
import tempfile
from pathlib import Path

import raftos

# raftos needs two things that asyncio had until Python 3.7.
asyncio.Queue = lambda loop: asyncio.queues.Queue()  # type: ignore[assignment, misc]
asyncio.futures.InvalidStateError = asyncio.InvalidStateError  # type: ignore[attr-defined]

CLUSTER = [f"127.0.0.1:{port}" for port in (23401, 23402, 23403)]


async def lead(address: str, folder: str, reads: "multiprocessing.Queue[object]") -> None:
    raftos.configure({"log_path": folder, "serializer": raftos.serializers.JSONSerializer})
    await raftos.register(address, cluster=CLUSTER)
    await raftos.wait_until_leader(address)
    acknowledged = Path(folder, "acknowledged")
    if not acknowledged.exists():
        await raftos.Replicated(name="key").set("value")
        acknowledged.touch()
        os.kill(os.getpid(), signal.SIGKILL)
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(raftos.Replicated(name="other").set("value"), 5)
    reads.put(await raftos.Replicated(name="key").get())


def run_node(address: str, folder: str, reads: "multiprocessing.Queue[object]") -> None:
    asyncio.run(lead(address, folder, reads))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as shared:
        results: "multiprocessing.Queue[object]" = multiprocessing.Queue()
        for member in CLUSTER:
            multiprocessing.Process(target=run_node, args=(member, shared, results), daemon=True).start()
        found = results.get(timeout=60)
    assert found == "value", f"the write was acknowledged, but the next leader reads {found}"
