"""Each node edits a pycrdt text, and broadcasts each update once. For another library, edit the lines marked CHANGE."""

import pycrdt  # CHANGE
from quorate import Actor, Context, Write


class Replica(Actor):
    # A write only triggers a random edit, so the checks of a register are off.
    offers = "register"
    guarantees = ()

    def on_start(self, ctx: Context) -> None:
        # CHANGE: create a replica. Give it a fixed id, because a random one would keep seeds from repeating.
        self.doc = pycrdt.Doc(client_id=ctx.node + 1)
        self.text = self.doc.get("text", type=pycrdt.Text)

    def on_request(self, ctx: Context, request: Write) -> None:
        # CHANGE: make one edit, and broadcast its update. Take all randomness from ctx.
        subscription = self.doc.observe(lambda event: ctx.broadcast(event.update))
        if len(self.text) and ctx.chance(0.3):
            del self.text[ctx.choose(len(self.text))]
        else:
            self.text.insert(ctx.choose(len(self.text) + 1), chr(ord("a") + request.id % 26))
        self.doc.unobserve(subscription)
        ctx.reply(request, None)

    def on_message(self, ctx: Context, sender: int, message: bytes) -> None:
        self.doc.apply_update(message)  # CHANGE: apply another replica's update.

    def replicated_state(self) -> str:
        return str(self.text)  # CHANGE: return the value on which replicas must agree.
