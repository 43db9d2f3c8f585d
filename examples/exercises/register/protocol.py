"""Exercise: every read must return the latest write, whichever node a client asks.

This node answers from its own copy, and tells the others afterwards.
1. Give each value a version. Let a write ask a majority for their versions, and then store a higher one on a majority.
2. Let a read ask a majority. Is it enough to return the newest value that it finds?
3. Messages get lost, and nodes crash. Ask again with a timer, and use `ctx.save` and `on_recover`.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 15 ms, but 2 ms at high request rates.
A slow disk is a fault, and can take seconds. A fault lasts up to about five minutes.
Crashed nodes restart, and clients do not retry. They send up to about 200 requests a second. For all points:
- Each key is a linearizable register of its own. A node can have several requests at once, also for one key.
- Answer every request, unless its node crashes first. Never give up or refuse: some clients have no timeout.
- A node that reaches a majority answers within two seconds. Most clients wait only 500 ms, so ask again after about 0.1 seconds.
"""

from dataclasses import dataclass

from quorate import Actor, Context, Read, Write


@dataclass
class Store:
    key: int
    value: int


class MajorityRegister(Actor):
    offers = "register"

    def on_start(self, ctx: Context) -> None:
        self.stored: dict[int, int] = {}

    def on_recover(self, ctx: Context, records: list[Store]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_request(self, ctx: Context, request: Read | Write) -> None:
        if isinstance(request, Write):
            self.stored[request.key] = request.value
            ctx.broadcast(Store(request.key, request.value))
        ctx.reply(request, self.stored.get(request.key) if isinstance(request, Read) else None)

    def on_message(self, ctx: Context, sender: int, message: Store) -> None:
        self.stored[message.key] = message.value
