"""Exercise: every message that a client has been told is accepted must reach every node, and stay there.

This node sends each message once, and keeps nothing on disk.
1. The network loses messages. Have them confirmed, and send them again with a timer.
2. Nodes crash. Use `ctx.save` and `on_recover`.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 40 ms, but 2 ms at high request rates.
A slow disk is a fault, and can take seconds. A fault lasts up to about five minutes.
Every crashed node restarts, and clients do not retry. For all points:
- Within two seconds of the last fault or request, all nodes have the same messages, among them all accepted ones.
  A node may have missed 150.
- Once a read at a node has returned a message, all later reads there return it, also right after a restart.
- Answer every request, unless its node crashes first.
- A node that reaches a majority answers within 200 ms, also at 100 requests a second.
- Without faults, send at most 60 messages per broadcast in all.
  That run lasts four seconds, with four nodes and about 20 broadcasts.
"""

from dataclasses import dataclass

from quorate import Actor, Broadcast, Context, Read


@dataclass
class Spread:
    message: int


class ReliableBroadcast(Actor):
    offers = "broadcast"

    def on_start(self, ctx: Context) -> None:
        self.delivered: set[int] = set()

    def on_recover(self, ctx: Context, records: list[int]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_request(self, ctx: Context, request: Broadcast | Read) -> None:
        if isinstance(request, Broadcast):
            self.delivered.add(request.message)
            ctx.broadcast(Spread(request.message))
        ctx.reply(request, self.delivered if isinstance(request, Read) else None)

    def on_message(self, ctx: Context, sender: int, message: Spread) -> None:
        self.delivered.add(message.message)

    def replicated_state(self) -> set[int]:
        return self.delivered
