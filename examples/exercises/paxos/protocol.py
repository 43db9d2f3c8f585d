"""Exercise: for each key, all nodes must decide the same proposed value, and tell it to their clients.

This node decides the first value that it hears of, so two proposals at once break the agreement.
1. Let a proposer collect promises for its ballot from a majority, and then have a majority accept a value. Which value?
2. Proposers compete, and messages get lost. Once a ballot has failed, wait a random 0.1 to 0.3 seconds, and try a higher one.
   A ballot that succeeds can take over 200 ms.
3. Every node must `ctx.decide` in the end, also one that has missed all messages about the key.
4. Nodes crash. What must a node `ctx.save`? It must never use a ballot twice.

A crash can keep a record and lose the `ctx.decide` after it, so repeat that in `on_recover`.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 3 ms. A slow disk is a fault, and can take seconds.
A fault lasts up to about five minutes. Every crashed node restarts, and clients do not retry.
They send up to 50 requests a second, or 60 in a burst. For all points:
- Within two seconds of the last fault or request, every node has decided each key that any node has. A node may have missed 30.
- Answer every request with the decided value, unless its node crashes first. Several can wait at one node for one key.
- A node that reaches a majority answers within two seconds. Never give up or refuse: some clients have no timeout.
"""

from dataclasses import dataclass

from quorate import Actor, Context, Propose


@dataclass
class Chosen:
    key: int
    value: int


class Paxos(Actor):
    offers = "consensus"

    def on_start(self, ctx: Context) -> None:
        self.chosen: dict[int, int] = {}

    def on_recover(self, ctx: Context, records: list[Chosen]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_request(self, ctx: Context, request: Propose) -> None:
        value = self.chosen.setdefault(request.key, request.value)
        ctx.decide(request.key, value)
        ctx.broadcast(Chosen(request.key, value))
        ctx.reply(request, value)

    def on_message(self, ctx: Context, sender: int, message: Chosen) -> None:
        value = self.chosen.setdefault(message.key, message.value)
        ctx.decide(message.key, value)
