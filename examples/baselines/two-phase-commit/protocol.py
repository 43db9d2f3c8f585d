"""Two-phase commit with presumed abort (Mohan, Lindsay and Obermarck 1986) and cooperative termination.

The node that a client contacts coordinates the transaction. Every node is a participant, including that one. The
coordinator commits if all vote yes. Its decision to abort is neither forced to disk nor acknowledged. A participant
is in doubt from its yes vote until it learns the decision, and can only ask for it.

The model has no data and no locks. The option `no-vote-chance` stands in for conflicts.
"""

from dataclasses import dataclass

from quorate import Actor, CommitRequest, Context, duration, mistake, option


@dataclass
class Prepare:
    transaction: int


@dataclass
class Vote:
    transaction: int
    yes: bool


@dataclass
class Decision:
    transaction: int
    commit: bool


@dataclass
class Acknowledge:
    transaction: int


@dataclass
class Inquire:
    transaction: int


Message = Prepare | Vote | Decision | Acknowledge | Inquire


class TwoPhaseCommit(Actor):
    """A coordinator collects the votes of all nodes, and tells them its decision."""

    offers = "atomic-commit"
    quiescent_protocol = True  # Every message serves a transaction, even after its answer.

    prepare_timeout = duration(10.0, "How long a coordinator waits for the votes before it aborts.", low=0.001)
    commit_timeout = duration(5.0, "How long a node waits for a decision or its acknowledgement.", low=0.001)
    cooperative = option(True, "A participant in doubt also asks the other participants.")
    no_vote_chance = option(0.0, "The probability that a participant votes no.", low=0.0, high=1.0)
    coordinator_forgets = mistake("The coordinator sends a commit before it is on disk.", caught_by="atomic-agreement")

    def on_start(self, ctx: Context) -> None:
        # As a coordinator, by transaction:
        self.requests: dict[int, CommitRequest] = {}
        self.missing_votes: dict[int, set[int]] = {}
        self.unacknowledged: dict[int, set[int]] = {}
        # As a participant, by transaction:
        self.prepared: dict[int, int] = {}  # The coordinator that got this node's yes vote.
        self.outcomes: dict[int, bool] = {}  # True for a commit.

    def on_recover(self, ctx: Context, records: list[tuple[str, int] | tuple[str, int, int]]) -> None:
        for record in records:
            match record:
                case ("prepared", transaction, coordinator):
                    self.prepared[transaction] = coordinator
                    ctx.vote(transaction, True)
                case ("outcome", transaction, commit):
                    self.apply(ctx, transaction, bool(commit))
                case ("commit", transaction):
                    self.unacknowledged[transaction] = set(range(ctx.nodes))
                case ("end", transaction):
                    del self.unacknowledged[transaction]
        for transaction in self.unacknowledged:
            self.send_commit(ctx, transaction)
        for transaction in sorted(self.prepared.keys() - self.outcomes.keys()):
            if self.prepared[transaction] != ctx.node:
                self.inquire(ctx, transaction)
            elif transaction not in self.unacknowledged:  # Without a commit record, presume an abort.
                self.handle_decision(ctx, ctx.node, transaction, False)

    def on_message(self, ctx: Context, sender: int, message: Message) -> None:
        match message:
            case Prepare(transaction) if transaction not in self.prepared:
                self.handle_prepare(ctx, sender, transaction)
            case Vote(transaction, yes) if transaction in self.missing_votes:
                self.handle_vote(ctx, sender, transaction, yes)
            case Decision(transaction, commit):
                self.handle_decision(ctx, sender, transaction, commit)
            case Acknowledge(transaction) if transaction in self.unacknowledged:
                self.handle_acknowledge(ctx, sender, transaction)
            case Inquire(transaction):
                self.handle_inquire(ctx, sender, transaction)

    def on_timer(self, ctx: Context, timer: tuple[str, int]) -> None:
        match timer:
            case ("votes", transaction) if transaction in self.missing_votes:
                self.decide_abort(ctx, transaction)
            case ("acknowledgements", transaction) if transaction in self.unacknowledged:
                for participant in sorted(self.unacknowledged[transaction]):
                    ctx.resend(participant, Decision(transaction, True))
                ctx.set_timer(timer, self.commit_timeout)
            case ("decision", transaction) if transaction not in self.outcomes:
                self.inquire(ctx, transaction)

    # The coordinator

    def on_request(self, ctx: Context, request: CommitRequest) -> None:
        transaction = request.transaction
        if self.outcomes.get(transaction):  # A client may repeat its request, at any node.
            ctx.reply(request)
        elif transaction in self.outcomes:
            ctx.refuse(request)
        elif transaction not in self.prepared:
            self.requests[transaction] = request
            self.missing_votes[transaction] = set(range(ctx.nodes))
            ctx.set_timer(("votes", transaction), self.prepare_timeout)
            ctx.broadcast(Prepare(transaction))
            self.handle_prepare(ctx, ctx.node, transaction)

    def handle_vote(self, ctx: Context, sender: int, transaction: int, yes: bool) -> None:
        self.missing_votes[transaction].discard(sender)
        if not yes:
            self.decide_abort(ctx, transaction, no_voter=sender)
        elif not self.missing_votes[transaction]:
            self.decide_commit(ctx, transaction)

    def decide_abort(self, ctx: Context, transaction: int, no_voter: int | None = None) -> None:
        del self.missing_votes[transaction]
        ctx.multicast([node for node in range(ctx.nodes) if node != no_voter], Decision(transaction, False))
        ctx.refuse(self.requests.pop(transaction))

    def decide_commit(self, ctx: Context, transaction: int) -> None:
        del self.missing_votes[transaction]
        if self.coordinator_forgets:
            ctx.append(("commit", transaction))
        else:
            ctx.save(("commit", transaction))  # The commit point.
        self.unacknowledged[transaction] = set(range(ctx.nodes))
        self.send_commit(ctx, transaction)
        ctx.reply(self.requests.pop(transaction))

    def send_commit(self, ctx: Context, transaction: int) -> None:
        ctx.multicast(self.unacknowledged[transaction], Decision(transaction, True))
        ctx.set_timer(("acknowledgements", transaction), self.commit_timeout)

    def handle_acknowledge(self, ctx: Context, sender: int, transaction: int) -> None:
        self.unacknowledged[transaction].discard(sender)
        if not self.unacknowledged[transaction]:
            del self.unacknowledged[transaction]
            ctx.append(("end", transaction))

    # The participant

    def handle_prepare(self, ctx: Context, coordinator: int, transaction: int) -> None:
        if transaction in self.outcomes or ctx.chance(self.no_vote_chance):
            self.vote_no(ctx, transaction)
        else:
            self.prepared[transaction] = coordinator
            ctx.save(("prepared", transaction, coordinator))
            ctx.vote(transaction, True)
            ctx.set_timer(("decision", transaction), self.commit_timeout)
        ctx.send(coordinator, Vote(transaction, transaction in self.prepared))

    def vote_no(self, ctx: Context, transaction: int) -> None:
        # The record is forced, or else a late or duplicate Prepare could get a yes vote after a crash.
        ctx.save(("outcome", transaction, False))
        ctx.vote(transaction, False)
        self.apply(ctx, transaction, False)

    def handle_decision(self, ctx: Context, sender: int, transaction: int, commit: bool) -> None:
        if transaction not in self.outcomes:
            if commit:
                ctx.save(("outcome", transaction, True))
            else:
                ctx.append(("outcome", transaction, False))
            self.apply(ctx, transaction, commit)
        if commit and sender == self.prepared.get(transaction):
            ctx.send(sender, Acknowledge(transaction))

    def apply(self, ctx: Context, transaction: int, commit: bool) -> None:
        self.outcomes[transaction] = commit
        if commit:
            ctx.commit(transaction)
        else:
            ctx.abort(transaction)

    def inquire(self, ctx: Context, transaction: int) -> None:
        ctx.multicast(ctx.others if self.cooperative else [self.prepared[transaction]], Inquire(transaction))
        ctx.set_timer(("decision", transaction), self.commit_timeout)

    def handle_inquire(self, ctx: Context, sender: int, transaction: int) -> None:
        if transaction not in self.prepared and transaction not in self.outcomes:
            self.vote_no(ctx, transaction)
        if transaction in self.outcomes:
            ctx.send(sender, Decision(transaction, self.outcomes[transaction]))
