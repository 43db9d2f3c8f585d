"""Each node edits a Loro text and a movable list, and broadcasts each update once."""

import loro
from quorate import Actor, Context, Write


class Replica(Actor):
    # A write only triggers a random edit, so the checks of a register are off.
    offers = "register"
    guarantees = ()

    def on_start(self, ctx: Context) -> None:
        self.doc = loro.LoroDoc()
        self.doc.peer_id = ctx.node + 1
        self.text = self.doc.get_text("text")
        self.items = self.doc.get_movable_list("items")

    def on_request(self, ctx: Context, request: Write) -> None:
        before = self.doc.oplog_vv
        for sequence, length in (self.text, self.text.len_unicode), (self.items, len(self.items)):
            if length and ctx.chance(0.3):
                sequence.delete(ctx.choose(length), 1)
            else:
                sequence.insert(ctx.choose(length + 1), chr(ord("a") + request.id % 26))
        if len(self.items):
            self.items.mov(ctx.choose(len(self.items)), ctx.choose(len(self.items)))
        self.doc.commit()
        ctx.broadcast(self.doc.export(loro.ExportMode.Updates(before)))
        ctx.reply(request, None)

    def on_message(self, ctx: Context, sender: int, message: bytes) -> None:
        self.doc.import_(message)

    def replicated_state(self) -> tuple[str, list[str]]:
        return self.text.to_string(), self.items.to_vec()
