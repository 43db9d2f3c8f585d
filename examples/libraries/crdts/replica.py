"""Each node edits a last-writer-wins map of the package crdts, and broadcasts each update once."""

import crdts
from quorate import Actor, Context, Write


class Replica(Actor):
    # A write only triggers a random edit, so the checks of a register are off.
    offers = "register"
    guarantees = ()

    def on_start(self, ctx: Context) -> None:
        clock = crdts.ScalarClock(uuid=b"shared")
        # Without `names`, the map would create another clock, with a random id.
        self.map = crdts.LWWMap(names=crdts.ORSet(clock=clock), clock=clock)

    def on_request(self, ctx: Context, request: Write) -> None:
        key = ctx.random.choice("abc")
        if key in self.map.read() and ctx.chance(0.3):
            update = self.map.unset(key, ctx.node + 1)
        else:
            update = self.map.set(key, request.value, ctx.node + 1)
        ctx.broadcast(update.pack())
        ctx.reply(request, None)

    def on_message(self, ctx: Context, sender: int, message: bytes) -> None:
        self.map.update(crdts.StateUpdate.unpack(message))

    def replicated_state(self) -> dict[str, str]:
        return {key: repr(value) for key, value in self.map.read().items()}
