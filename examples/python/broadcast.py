from dataclasses import dataclass

from quorate import Actor, Broadcast, Context, Read, duration


@dataclass
class Spread:
    message: int


@dataclass
class Received:
    message: int


class ReliableBroadcast(Actor):
    """Every node passes each new message on, until all others have confirmed it."""

    offers = "broadcast"
    quiescent_protocol = True  # Every repeat serves a broadcast, and so counts as its cost.
    repeat = duration(0.1, "How long a node waits before it sends a message again.", low=0.001)

    def on_start(self, ctx: Context) -> None:
        #: For each delivered message, the nodes that may lack it.
        self.lacking: dict[int, set[int]] = {}
        ctx.set_timer("repeat", self.repeat)

    def on_recover(self, ctx: Context, records: list[int]) -> None:
        self.lacking = {message: set(ctx.others) for message in records}

    def on_request(self, ctx: Context, request: Broadcast | Read) -> None:
        if isinstance(request, Broadcast):
            self.deliver(ctx, request.message)
        ctx.reply(request, self.replicated_state() if isinstance(request, Read) else None)

    def on_message(self, ctx: Context, sender: int, message: Spread | Received) -> None:
        if isinstance(message, Spread):
            self.deliver(ctx, message.message)
            ctx.send(sender, Received(message.message))
        self.lacking.get(message.message, set()).discard(sender)

    def deliver(self, ctx: Context, message: int) -> None:
        if message not in self.lacking:
            self.lacking[message] = set(ctx.others)
            ctx.save(message)
            ctx.broadcast(Spread(message))

    def on_timer(self, ctx: Context, timer: str) -> None:
        for message, nodes in self.lacking.items():
            if nodes:
                ctx.multicast(nodes, Spread(message))
        ctx.set_timer("repeat", self.repeat)

    def replicated_state(self) -> set[int]:
        return set(self.lacking)
