"""Exercise: all nodes must commit a transaction, or none. It may commit only if all have voted yes.

The node that a client asks is the coordinator. This one commits without waiting for the votes.
1. Collect the votes, and then tell all nodes to `ctx.commit` or `ctx.abort`. Reply to a commit, and `ctx.refuse` an abort.
2. Messages get lost. Who may abort after a timeout, and who must ask? Most clients wait for one second.
3. Nodes crash. What must a node `ctx.save` before it votes, and the coordinator before it tells its decision?

A crash can keep a record and lose the `ctx.vote`, `ctx.commit` or `ctx.abort` after it, so repeat those in `on_recover`.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 8 ms, but 2 ms at high request rates.
A slow disk is a fault, and can take seconds. A fault lasts up to about five minutes.
Every crashed node restarts, and clients do not retry. They send up to 50 requests a second, or nine in a burst. For all points:
- Every node votes as `can_commit` says, and a yes is on disk before it leaves the node. Many transactions run at once.
  A node that learns of the abort first need not vote.
- Without faults, each transaction commits within one second, unless it has a conflict.
- Within two seconds of the last fault or request, every node that has voted yes has committed or aborted.
- By then every request has its true answer, unless its coordinator has crashed.
"""

from dataclasses import dataclass

from quorate import Actor, CommitRequest, Context


@dataclass
class Prepare:
    transaction: int


def can_commit(ctx: Context, transaction: int) -> bool:
    """This node's vote. The scenarios rely on it: every fifth transaction meets a conflict at one node."""
    return transaction % 5 != 0 or transaction // 5 % ctx.nodes != ctx.node


class TwoPhaseCommit(Actor):
    offers = "atomic-commit"

    def on_recover(self, ctx: Context, records: list[Prepare]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_request(self, ctx: Context, request: CommitRequest) -> None:
        ctx.multicast(range(ctx.nodes), Prepare(request.transaction))
        ctx.reply(request)

    def on_message(self, ctx: Context, sender: int, message: Prepare) -> None:
        yes = can_commit(ctx, message.transaction)
        ctx.vote(message.transaction, yes)
        if yes:
            ctx.commit(message.transaction)
        else:
            ctx.abort(message.transaction)
