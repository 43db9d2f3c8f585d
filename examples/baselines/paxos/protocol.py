"""Single-decree Paxos (Lamport, "Paxos made simple", 2001, §2), with one instance for each key.

Every node is proposer, acceptor and learner. A message that relies on a record waits for the disk, and holds back no other.
"""

from dataclasses import dataclass, field

from quorate import Actor, Context, Propose, duration, mistake

Ballot = tuple[int, int]  # A round, and the proposer's node, which breaks ties.
NO_BALLOT = (0, 0)
PAGE_SIZE = 64  # The most values in one `Learned`.


@dataclass
class InBallot:
    key: int
    ballot: Ballot


class Prepare(InBallot):
    """Phase 1a."""


@dataclass
class Promise(InBallot):
    accepted: "Accept | None"


@dataclass
class Accept(InBallot):
    value: Propose


class Accepted(InBallot):
    """Phase 2b."""


@dataclass
class Refuse(InBallot):
    promised: Ballot


@dataclass
class Chosen:
    value: Propose


@dataclass
class Ask:
    first: int  # A position among the receiver's chosen values, in the order in which it learned them.


@dataclass
class Learned:
    values: list[Propose]
    end: int


Message = Prepare | Promise | Accept | Accepted | Refuse | Chosen | Ask | Learned


@dataclass
class Proposer:
    value: Propose
    request: Prepare | Accept
    answered: set[int] = field(default_factory=set)
    reported: dict[Ballot, Propose] = field(default_factory=dict)  # The proposals in the promises.
    preempted_by: Ballot | None = None


class Paxos(Actor):
    """For each key, a majority of acceptors chooses one value."""

    offers = "consensus"
    retry_min = duration(0.1, "Shortest wait for a majority before a proposer asks again.", low=0.001)
    retry_max = duration(0.2, "Longest wait for a majority.", low=0.001)
    backoff_min = duration(0.005, "Shortest wait of a preempted proposer before its next ballot.")
    backoff_max = duration(0.1, "Longest wait of a preempted proposer.", low=0.001)
    catch_up = duration(0.5, "Longest interval between a learner's requests for missed values.", low=0.001)
    lowest_proposal = mistake("A proposer adopts the lowest of the reported proposals.", caught_by="agreement")

    def on_start(self, ctx: Context) -> None:
        self.promised: dict[int, Ballot] = {}
        self.accepted: dict[int, Accept] = {}
        self.proposers: dict[int, Proposer] = {}
        self.clients: dict[int, list[Propose]] = {}
        self.chosen: dict[int, Propose] = {}
        self.cursors = [0] * ctx.nodes  # How many values this node has fetched from each learner.
        self.undecided: set[int] = set()  # Keys with an accepted value but no chosen one, as of the last catch-up.
        ctx.set_timer("catch-up", self.catch_up / 2, self.catch_up)

    def on_recover(self, ctx: Context, records: list[Prepare | Accept | Propose]) -> None:
        self.promised = {record.key: record.ballot for record in records if isinstance(record, Prepare | Accept)}
        self.accepted = {record.key: record for record in records if isinstance(record, Accept)}
        self.chosen = {record.key: record for record in records if isinstance(record, Propose)}
        for key, chosen in self.chosen.items():
            ctx.decide(key, chosen.value)

    def on_request(self, ctx: Context, request: Propose) -> None:
        if request.key in self.chosen:
            return ctx.reply(request, self.chosen[request.key].value)
        if request not in self.clients.setdefault(request.key, []):
            self.clients[request.key].append(request)
        if request.key not in self.proposers:
            self.start_ballot(ctx, request)

    def on_message(self, ctx: Context, sender: int, message: Message) -> None:
        match message:
            case Prepare() | Accept():
                ctx.send_when_durable(sender, self.answer_as_acceptor(ctx, message))
            case Promise() | Accepted() | Refuse():
                self.handle_answer(ctx, sender, message)
            case Chosen(value):
                self.learn(ctx, value)
            case Ask(first):
                end = min(first + PAGE_SIZE, len(self.chosen))  # The positions of the values must survive a crash.
                ctx.send_when_durable(sender, Learned(list(self.chosen.values())[first:end], end))
            case Learned(values, end) if end - len(values) <= self.cursors[sender] < end:
                self.cursors[sender] = end
                for value in values:
                    self.learn(ctx, value)
                if len(values) == PAGE_SIZE:
                    ctx.send(sender, Ask(end))

    def on_timer(self, ctx: Context, timer: str | int) -> None:
        if isinstance(timer, str):
            return self.ask_for_missed_values(ctx)
        proposer = self.proposers[timer]  # A proposer's timer is its key.
        if proposer.preempted_by:
            self.start_ballot(ctx, proposer.value, above=proposer.preempted_by)
        else:
            is_ballot_durable = isinstance(proposer.request, Accept) or ctx.node in proposer.answered
            for acceptor in sorted(set(range(ctx.nodes)) - proposer.answered) if is_ballot_durable else []:
                ctx.resend(acceptor, proposer.request)
            ctx.set_timer(timer, self.retry_min, self.retry_max)

    # The acceptor (§2.2)

    def answer_as_acceptor(self, ctx: Context, request: Prepare | Accept) -> Promise | Accepted | Refuse:
        key, ballot = request.key, request.ballot
        promised = self.promised.get(key, NO_BALLOT)
        if ballot < promised:
            return Refuse(key, ballot, promised)
        self.promised[key] = ballot  # Accepting a ballot also promises it.
        if isinstance(request, Prepare):
            if ballot > promised:
                ctx.append(request)
            return Promise(key, ballot, self.accepted.get(key))
        if request != self.accepted.get(key):
            self.accepted[key] = request
            ctx.append(request)
        return Accepted(key, ballot)

    # The proposer (§2.2)

    def start_ballot(self, ctx: Context, value: Propose, above: Ballot = NO_BALLOT) -> None:
        highest_round, _ = max(above, self.promised.get(value.key, NO_BALLOT))
        prepare = Prepare(value.key, (highest_round + 1, ctx.node))
        self.answer_as_acceptor(ctx, prepare)  # Saves the ballot, so that a restart cannot reuse it (§2.5).
        self.send_request(ctx, Proposer(value, prepare))

    def send_request(self, ctx: Context, proposer: Proposer) -> None:
        self.proposers[proposer.request.key] = proposer
        send = ctx.send_when_durable if isinstance(proposer.request, Prepare) else ctx.send
        for acceptor in range(ctx.nodes):
            send(acceptor, proposer.request)
        ctx.set_timer(proposer.request.key, self.retry_min, self.retry_max)

    def handle_answer(self, ctx: Context, acceptor: int, answer: Promise | Accepted | Refuse) -> None:
        proposer = self.proposers.get(answer.key)
        if proposer is None or proposer.preempted_by or answer.ballot != proposer.request.ballot:
            return
        match proposer.request, answer:
            case Prepare(key, ballot), Promise(accepted=accepted):
                proposer.answered.add(acceptor)
                if accepted:
                    proposer.reported[accepted.ballot] = accepted.value
                if len(proposer.answered) >= ctx.majority:
                    ballots = sorted(proposer.reported, reverse=self.lowest_proposal)
                    value = proposer.reported[ballots[-1]] if ballots else proposer.value
                    self.send_request(ctx, Proposer(proposer.value, Accept(key, ballot, value)))
            case Accept(value=value), Accepted():
                proposer.answered.add(acceptor)
                if len(proposer.answered) >= ctx.majority:
                    ctx.broadcast(Chosen(value))
                    self.learn(ctx, value)
            case _, Refuse(key, promised=promised):  # A random backoff ends a duel of proposers (§2.4).
                proposer.preempted_by = promised
                ctx.set_timer(key, self.backoff_min, self.backoff_max)

    # The learner (§2.3)

    def learn(self, ctx: Context, chosen: Propose) -> None:
        ctx.decide(chosen.key, chosen.value)
        if chosen.key not in self.chosen:
            self.chosen[chosen.key] = chosen
            ctx.append(chosen)  # Needs no forced write, because the node can learn the value again.
            self.proposers.pop(chosen.key, None)
            ctx.cancel_timer(chosen.key)
            for request in self.clients.pop(chosen.key, []):
                ctx.reply(request, chosen.value)

    def ask_for_missed_values(self, ctx: Context) -> None:
        ctx.set_timer("catch-up", self.catch_up / 2, self.catch_up)
        if ctx.others:
            learner = ctx.random.choice(ctx.others)
            ctx.send(learner, Ask(self.cursors[learner]))
        undecided = self.accepted.keys() - self.chosen.keys()
        for key in sorted((undecided & self.undecided) - self.proposers.keys()):  # Their proposer may have crashed.
            self.start_ballot(ctx, self.accepted[key].value)
        self.undecided = undecided

    def replicated_state(self) -> dict[int, int]:
        return {key: chosen.value for key, chosen in self.chosen.items()}

    def applied_requests(self) -> list[int]:
        return [chosen.id for chosen in self.chosen.values()]
