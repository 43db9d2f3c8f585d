from dataclasses import dataclass

from quorate import Actor, Context, Fact, duration


@dataclass
class AskVote:
    term: int


@dataclass
class Vote:
    term: int


@dataclass
class Heartbeat:
    term: int


def one_leader_per_term(nodes: dict[int, "Election"]) -> None:
    """No two nodes lead in the same term."""
    terms = [node.term for node in nodes.values() if node.role == "leader"]
    assert len(terms) == len(set(terms)), f"the leaders have the terms {terms}"


def all_follow_one_leader(nodes: dict[int, "Election"]) -> bool:
    """One node leads, and all nodes are in its term."""
    return [node.role for node in nodes.values()].count("leader") == 1 and len({node.term for node in nodes.values()}) == 1


class Election(Actor):
    """A node that hears no leader asks for votes in a new term, as in Raft."""

    timeout = duration(0.15, "A node waits between one and two of these for a heartbeat.", low=0.001)
    elected = Fact("became the leader in term {term}", leadership="begins")
    stepped_down = Fact("stepped down", leadership="ends")
    quorum_of_leader = "majority"
    invariants = (one_leader_per_term,)
    eventually = (all_follow_one_leader,)

    def on_start(self, ctx: Context) -> None:
        self.role, self.term = "follower", 0
        self.voted_for: int | None = None
        self.votes: set[int] = set()
        self.wait(ctx)

    def on_recover(self, ctx: Context, records: list[tuple[int, int | None]]) -> None:
        if records:
            self.term, self.voted_for = records[-1]

    def wait(self, ctx: Context) -> None:
        ctx.set_timer("tick", self.timeout, 2 * self.timeout)

    def on_timer(self, ctx: Context, timer: str) -> None:
        if self.role == "leader":
            ctx.broadcast(Heartbeat(self.term))
            ctx.set_timer("tick", self.timeout / 3)
        else:
            self.role, self.term, self.voted_for, self.votes = "candidate", self.term + 1, None, set()
            ctx.multicast(range(ctx.nodes), AskVote(self.term))
            self.wait(ctx)

    def on_message(self, ctx: Context, sender: int, message: AskVote | Vote | Heartbeat) -> None:
        if message.term > self.term:
            if self.role == "leader":
                ctx.fact(self.stepped_down)
                self.wait(ctx)
            self.role, self.term, self.voted_for = "follower", message.term, None
        if message.term < self.term:
            return
        if isinstance(message, Heartbeat):
            self.role = "follower"
            self.wait(ctx)
        elif isinstance(message, AskVote) and self.voted_for in (None, sender):
            self.voted_for = sender
            ctx.save((self.term, sender))
            ctx.send(sender, Vote(self.term))
            self.wait(ctx)
        elif isinstance(message, Vote) and self.role == "candidate":
            self.votes.add(sender)
            if len(self.votes) == ctx.majority:
                self.role = "leader"
                ctx.fact(self.elected, term=self.term)
                ctx.set_timer("tick", 0)

    def summary(self) -> dict[str, str | int]:
        return {"role": self.role, "term": self.term}
