"""Runs a member of swim-protocol with its default timers. Clients change its metadata, and read its view of all members."""

import asyncio
import sys

from client_loop import Body, serve
from swimprotocol.members import Members
from swimprotocol.udp import UdpConfig, UdpTransport
from swimprotocol.worker import Worker

address = sys.argv[1]
peers = [peer for peer in sys.argv[2].split(",") if peer != address]
config = UdpConfig(local_name=address, peers=peers, secret="test", local_metadata={"value": b"0"})
members = Members(config)


async def answer(request: Body) -> Body:
    if request["type"] == "publish":
        members.update(members.local, new_metadata={"value": str(request["value"]).encode()})
        return {}
    return {"members": [[member.status.name, member.metadata.get("value", b"").decode()] for member in sorted(members)]}


async def main() -> None:
    loop = asyncio.get_running_loop()
    worker = Worker(config, members)
    async with UdpTransport(config, worker), worker:
        # `serve` blocks, so it gets a thread. Only the event loop touches the library.
        await asyncio.to_thread(serve, lambda request: asyncio.run_coroutine_threadsafe(answer(request), loop).result())


asyncio.run(main())
