"""Exercise: all nodes must deliver every accepted message once, and in the same order.

This node delivers the messages in the order in which they arrive, which differs between nodes.
1. Let node 0 be the sequencer, which gives each message its position. The network reorders what it sends.
2. Messages get lost or arrive twice. How does a node notice that it lacks the last one? Most clients wait for one second.
3. Nodes crash, also the sequencer, but each restarts. What must be on disk before a delivery, and before a reply?

A node may repeat a `ctx.deliver` with the same position. A crash can keep a record and lose the delivery after it.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 15 ms, but 2 ms at high request rates.
A slow disk is a fault, and can take seconds. A fault lasts up to about five minutes.
Every crashed node restarts, and clients do not retry. For all points:
- Within two seconds of the last fault or request, all nodes have delivered each message that was accepted, or that any
  node has delivered. A node may have missed 150.
- By then every request has its answer, unless its node has crashed. Never give up or refuse: some clients have no timeout.
- While node 0 and a majority reach each other, they answer within one second, also at 100 requests a second.
"""

from dataclasses import dataclass

from quorate import Actor, Broadcast, Context


@dataclass
class Spread:
    message: int


class TotalOrder(Actor):
    offers = "total-order"

    def on_start(self, ctx: Context) -> None:
        self.log: list[int] = []

    def on_recover(self, ctx: Context, records: list[int]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_request(self, ctx: Context, request: Broadcast) -> None:
        ctx.multicast(range(ctx.nodes), Spread(request.message))
        ctx.reply(request)

    def on_message(self, ctx: Context, sender: int, message: Spread) -> None:
        ctx.deliver(len(self.log), message.message)
        self.log.append(message.message)
