"""Each node edits an Automerge text, and runs Automerge's sync protocol with each other node."""

from automerge.core import ROOT, Document, Message, ObjType, ScalarType, SyncState
from quorate import Actor, Context, Write


class Replica(Actor):
    # A write only triggers a random edit, so the checks of a register are off.
    offers = "register"
    guarantees = ()

    def on_start(self, ctx: Context) -> None:
        # All replicas make the same first change, so that they share one text.
        self.doc = Document(b"origin")
        with self.doc.transaction() as transaction:
            self.text = transaction.put_object(ROOT, "text", ObjType.Text)
        self.doc.set_actor(str(ctx.node).encode())
        self.peers = {peer: SyncState() for peer in ctx.others}

    def on_request(self, ctx: Context, request: Write) -> None:
        length = self.doc.length(self.text)
        with self.doc.transaction() as transaction:
            if length and ctx.chance(0.3):
                transaction.delete(self.text, ctx.choose(length))
            else:
                transaction.insert(self.text, ctx.choose(length + 1), ScalarType.Str, chr(ord("a") + request.id % 26))
        self.sync(ctx)
        ctx.reply(request, None)

    def on_message(self, ctx: Context, sender: int, message: bytes) -> None:
        self.doc.receive_sync_message(self.peers[sender], Message.decode(message))
        self.sync(ctx)

    def sync(self, ctx: Context) -> None:
        for peer, state in self.peers.items():
            if message := self.doc.generate_sync_message(state):
                ctx.send(peer, message.encode())

    def replicated_state(self) -> str:
        return self.doc.text(self.text)
