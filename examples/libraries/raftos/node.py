"""Answers the workload lin-kv, without compare-and-set, from the replicated values of raftos."""

import asyncio
import sys

import raftos
from client_loop import ABORTED, KEY_MISSING, Body, serve
from raftos.exceptions import NotALeaderException

# raftos needs two things that asyncio had until Python 3.7.
asyncio.Queue = lambda loop: asyncio.queues.Queue()  # type: ignore[assignment, misc]
asyncio.futures.InvalidStateError = asyncio.InvalidStateError  # type: ignore[attr-defined]


async def answer(request: Body) -> Body:
    # An object caches what it has written, so each request gets a new one.
    value = raftos.Replicated(name=str(request["key"]))
    try:
        if request["type"] == "write":
            await asyncio.wait_for(value.set(request["value"]), 1)
            return {}
        found = await asyncio.wait_for(value.get(), 1)
    except NotALeaderException:
        return ABORTED
    return KEY_MISSING if found is None else {"value": found}


async def main() -> None:
    loop = asyncio.get_running_loop()
    raftos.configure({"log_path": "./", "serializer": raftos.serializers.JSONSerializer})
    await raftos.register(sys.argv[1], cluster=sys.argv[2].split(","))
    # `serve` blocks, so it gets a thread. Only the event loop touches the library.
    await asyncio.to_thread(serve, lambda request: asyncio.run_coroutine_threadsafe(answer(request), loop).result())


asyncio.run(main())
