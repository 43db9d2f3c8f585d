"""Shows without quorate that a member of swim-protocol suspects itself long after a one-way partition has healed."""

import asyncio

from swimprotocol.config import BaseConfig
from swimprotocol.members import Members
from swimprotocol.worker import Worker

# A tenth of the defaults, in seconds.
TIMERS = {"ping_interval": 0.1, "ping_timeout": 0.03, "ping_req_timeout": 0.09, "suspect_timeout": 0.5, "sync_interval": 0.05}
muted: set[Worker] = set()


def create(name: str, peer: str) -> Worker:
    config = BaseConfig(local_name=name, peers=[peer], secret="test", **TIMERS)
    return Worker(config, Members(config))


async def deliver(sender: Worker, receiver: Worker) -> None:
    while True:
        _, packet = await sender.send_queue.get()
        if sender not in muted:
            await receiver.recv_queue.put(packet)


async def main() -> None:
    first, second = create("first", "second"), create("second", "first")
    tasks = [asyncio.create_task(job) for job in (first.run(), second.run(), deliver(first, second), deliver(second, first))]
    await asyncio.sleep(1)
    muted.add(second)
    await asyncio.sleep(1.5)
    muted.clear()
    await asyncio.sleep(5)
    if any(task.done() for task in tasks):
        raise RuntimeError(f"a task has ended: {tasks}")
    status = second.members.local.status.name
    assert status == "ONLINE", f"50 pings after the partition, the member's own status is {status}"


asyncio.run(main())
