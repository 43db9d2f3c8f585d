"""Exercise: at most one node may lead in each term, and in the end all must follow one leader.

This node declares itself the leader of the next term when it hears no heartbeat, so two nodes can do that at once.
1. Let it ask for votes, and lead only with those of a majority. A node votes once in each term.
2. Nodes crash. What must a node `ctx.save` before it votes?

checks.py reads `self.term`, and whether `self.role` is "leader".
Keep and announce both facts, by which a scenario finds the leader.

The ladder has three to five nodes. A message usually takes up to 50 ms, but can get lost, or arrive twice or seconds late.
A link can fail in one direction. Nodes pause, and any number can crash at once. Wall clocks differ and jump; timers do not.
Each `ctx.save` waits for earlier ones, and takes up to 8 ms. A slow disk is a fault, and can take seconds.
A fault lasts up to about five minutes. A minority can stay down for good. For all points:
- No two nodes ever lead in the same term, and the term of a running node never falls.
- A node leads only with the votes of a majority, its own included, and each vote is on disk before it counts.
  So nobody wins while the disks of a majority hang.
- A connected majority that hears no leader elects one within two seconds. A leader that hears nobody need not step down.
- Within two seconds of the last fault, one node leads, and all are in its term. That lasts while nothing fails.
"""

from dataclasses import dataclass

from quorate import Actor, Context, Fact, duration


@dataclass
class Heartbeat:
    term: int


class Election(Actor):
    timeout = duration(0.15, "A node waits between one and two of these for a heartbeat.", low=0.001)
    elected = Fact("became the leader in term {term}", leadership="begins")
    stepped_down = Fact("stepped down", leadership="ends")

    def on_start(self, ctx: Context) -> None:
        self.role, self.term = "follower", 0
        ctx.set_timer("tick", self.timeout, 2 * self.timeout)

    def on_recover(self, ctx: Context, records: list[int]) -> None:
        """Gets what `ctx.save` has written before a crash."""

    def on_timer(self, ctx: Context, timer: str) -> None:
        if self.role != "leader":
            self.role, self.term = "leader", self.term + 1
            ctx.fact(self.elected, term=self.term)
        ctx.broadcast(Heartbeat(self.term))
        ctx.set_timer("tick", self.timeout / 3)

    def on_message(self, ctx: Context, sender: int, message: Heartbeat) -> None:
        if message.term >= self.term:
            if self.role == "leader":
                ctx.fact(self.stepped_down)
            self.role, self.term = "follower", message.term
            ctx.set_timer("tick", self.timeout, 2 * self.timeout)

    def summary(self) -> dict[str, str | int]:
        return {"role": self.role, "term": self.term}
