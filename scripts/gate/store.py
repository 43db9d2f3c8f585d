"""A store whose options make it worse in ways that the cost of an update does not show."""

from typing import Any

from quorate import Actor, Context, Read, option


class Store(Actor):
    """A node sends each write to all others, and reports each read to them."""

    offers = "register"
    guarantees = ()
    reports = option(1, "How many messages a read sends to each other node.")
    greetings = option(0, "How many messages a node sends to each other one at its start.")
    refuses = option(False, "Whether every twentieth read is refused.")

    def on_start(self, ctx: Context) -> None:
        self.values: dict[Any, Any] = {}
        self.read_count = 0
        for _ in range(self.greetings):
            ctx.broadcast("hello")

    def on_request(self, ctx: Context, request: Any) -> None:
        if isinstance(request, Read):
            self.handle_read(ctx, request)
        else:
            self.values[request.key] = request.value
            ctx.broadcast((request.key, request.value))
            ctx.reply(request)

    def handle_read(self, ctx: Context, request: Read) -> None:
        self.read_count += 1
        if self.refuses and self.read_count % 20 == 0:
            ctx.refuse(request)
            return
        for _ in range(self.reports):
            ctx.broadcast("read")
        ctx.reply(request, self.values.get(request.key))

    def on_message(self, ctx: Context, sender: int, message: Any) -> None:
        if isinstance(message, tuple):
            key, value = message
            self.values[key] = value

    def replicated_state(self) -> dict[Any, Any]:
        return self.values
