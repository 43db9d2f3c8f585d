"""Raft (Ongaro and Ousterhout 2014, figure 2), with pipelined appends. Section numbers refer to that paper.

Reads go through the log. The model has no pre-vote, snapshots or membership changes.
All that a server sends after saving its term and vote waits for the disk. An entry holds back only its acknowledgement.
"""

from dataclasses import dataclass, field
from itertools import pairwise

from quorate import Actor, Context, Fact, Read, Write, duration, mistake, option


@dataclass
class Entry:
    index: int
    term: int
    command: Read | Write | None  # None is a no-op.


@dataclass
class RequestVote:
    term: int
    last_log_term: int
    last_log_index: int


@dataclass
class Vote:
    term: int
    granted: bool


@dataclass
class Append:
    term: int
    prev_log_index: int
    prev_log_term: int
    entries: list[Entry]
    leader_commit: int


@dataclass
class Appended:
    term: int
    success: bool
    index: int  # The logs match up to here. After a failure, the leader tries this index next.


class Heartbeat(Append):
    """Has no entries. A class of its own lets reports count it as idle traffic."""


class HeartbeatAnswer(Appended):
    pass


Message = RequestVote | Vote | Append | Appended | Heartbeat | HeartbeatAnswer


@dataclass
class Progress:
    next_index: int
    match_index: int = 0
    is_probing: bool = True  # The leader sends one append at a time until the logs match.
    in_flight: list[int] = field(default_factory=list)  # The last index of each unacknowledged append.
    awaited: int | None = None  # The first of `in_flight` at the last heartbeat.
    has_answered: bool = False  # Since the last heartbeat.


def election_safety(nodes: dict[int, "Raft"], down: dict[int, "Raft"]) -> None:
    """At most one server leads a term."""
    terms = [node.term for node in (nodes | down).values() if node.role == "leader"]
    assert len(terms) == len(set(terms)), f"the leaders have the terms {terms}"


def committed_entries_stay(nodes: dict[int, "Raft"], down: dict[int, "Raft"]) -> None:
    """A committed entry is in the log of every server that could win an election."""
    servers = nodes | down
    number, node = max(servers.items(), key=lambda item: item[1].commit_index)
    for other, server in servers.items():
        assert server.commit_index < len(server.log), f"the committed entry {server.commit_index} is gone from n{other}'s log"
    entry = node.log[node.commit_index]
    last_entries = {other: (server.log[-1].term, server.log[-1].index) for other, server in servers.items()}
    majority_last = sorted(last_entries.values())[len(servers) // 2]
    for other, server in servers.items():
        if last_entries[other] >= majority_last:
            assert server.has_entry(entry.index, entry.term), f"n{number} has committed {entry}, but n{other} could win without it"


def leader_completeness(nodes: dict[int, "Raft"]) -> None:
    """A leader has the entries that were committed up to its term."""
    for leader in (node for node in nodes.values() if node.role == "leader"):
        for node in (node for node in nodes.values() if node.term <= leader.term):
            for entry in node.log[node.commit_index : node.commit_index + 1]:
                assert leader.has_entry(entry.index, entry.term), f"the leader of term {leader.term} lacks {entry}"


def state_machine_safety(nodes: dict[int, "Raft"], down: dict[int, "Raft"]) -> None:
    """All servers apply the same commands in the same order."""
    for shorter, longer in pairwise(sorted((list(node.results) for node in (nodes | down).values()), key=len)):
        assert shorter == longer[: len(shorter)], f"one server applied the requests {shorter}, and another {longer}"


class Raft(Actor):
    """An elected leader replicates a log of commands to a majority."""

    offers = "register"
    election_min = duration(0.15, "Shortest election timeout.", low=0.001)
    election_max = duration(0.3, "Longest election timeout.", low=0.001)
    heartbeat = duration(0.05, "Interval between a leader's heartbeats.", low=0.001)
    batch = option(64, "Maximum number of entries in one message.", low=1)
    pipeline = option(8, "Maximum number of unacknowledged appends to one follower.", low=1)
    vote_by_length = mistake("A voter compares logs by length, and ignores terms.", caught_by="leader-completeness")
    elected = Fact("became the leader in term {term}", leadership="begins")
    deposed = Fact("stepped down", leadership="ends")
    invariants = (election_safety, leader_completeness, committed_entries_stay, state_machine_safety)
    heartbeat_kinds = (Heartbeat, HeartbeatAnswer)
    quorum_of_leader = "majority"

    def on_start(self, ctx: Context) -> None:
        self.term = 0  # The term, the vote and the log are persistent.
        self.voted_for: int | None = None
        self.log = [Entry(0, 0, None)]  # Real entries start at index 1.
        self.commit_index = 0  # Also lastApplied, because a server applies entries as they commit.
        self.role = "follower"
        self.leader: int | None = None
        self.votes: set[int] = set()
        self.progress: dict[int, Progress] = {}
        self.registers: dict[int, int] = {}
        self.results: dict[int, int | None] = {}  # By request, so that a retry takes effect only once (§8).
        self.waiting: dict[int, Read | Write] = {}  # Requests that wait until a leader is known.
        self.unanswered: set[int] = set()
        self.reset_election_timer(ctx)

    def on_recover(self, ctx: Context, records: list[Entry | tuple[int, int | None]]) -> None:
        for record in records:
            if isinstance(record, Entry):
                self.log[record.index :] = [record]
            else:
                self.term, self.voted_for = record

    def on_request(self, ctx: Context, request: Read | Write) -> None:
        if self.leader is None:
            self.waiting[request.id] = request
        elif self.role != "leader":
            ctx.redirect(request, self.leader)
        elif request.id in self.results:
            ctx.reply(request, self.results[request.id])
        else:
            self.unanswered.add(request.id)
            if all(entry.command != request for entry in self.log[self.commit_index + 1 :]):
                self.append_command(ctx, request)

    def on_timer(self, ctx: Context, timer: str) -> None:
        if timer == "election":
            self.start_election(ctx)
        elif self.role == "leader":
            self.send_heartbeats(ctx)

    def on_message(self, ctx: Context, sender: int, message: Message) -> None:
        if message.term > self.term:
            if self.role == "leader":
                ctx.fact(self.deposed)
                self.reset_election_timer(ctx)
            self.role, self.leader = "follower", None
            self.save_term_and_vote(ctx, message.term, None)
        match message:
            case RequestVote():
                self.handle_request_vote(ctx, sender, message)
            case Vote(term=self.term, granted=True) if self.role == "candidate":
                self.votes.add(sender)
                if len(self.votes) >= ctx.majority:
                    self.become_leader(ctx)
            case Append():
                self.handle_append(ctx, sender, message)
            case Appended(term=self.term) if self.role == "leader":
                self.handle_appended(ctx, sender, message)

    # Leader election (§5.2)

    def reset_election_timer(self, ctx: Context) -> None:
        ctx.set_timer("election", self.election_min, self.election_max)

    def save_term_and_vote(self, ctx: Context, term: int, voted_for: int | None) -> None:
        self.term, self.voted_for = term, voted_for
        ctx.save((term, voted_for))

    def start_election(self, ctx: Context) -> None:
        self.role, self.leader = "candidate", None
        self.votes = set()
        self.save_term_and_vote(ctx, self.term + 1, ctx.node)
        self.reset_election_timer(ctx)
        ctx.multicast(ctx.others, RequestVote(self.term, self.log[-1].term, self.log[-1].index))
        ctx.send(ctx.node, Vote(self.term, True))  # Its own vote counts once it is on disk.

    def handle_request_vote(self, ctx: Context, candidate: int, request: RequestVote) -> None:
        last = self.log[-1]
        is_up_to_date = (request.last_log_term, request.last_log_index) >= (last.term, last.index)  # §5.4.1
        if self.vote_by_length:
            is_up_to_date = request.last_log_index >= last.index
        granted = request.term == self.term and self.voted_for in (None, candidate) and is_up_to_date
        if granted:
            if self.voted_for is None:
                self.save_term_and_vote(ctx, self.term, candidate)
            self.reset_election_timer(ctx)
        ctx.send(candidate, Vote(self.term, granted))

    def become_leader(self, ctx: Context) -> None:
        self.role = "leader"
        self.progress = {node: Progress(next_index=len(self.log)) for node in range(ctx.nodes)}
        ctx.fact(self.elected, term=self.term)
        ctx.cancel_timer("election")
        ctx.set_timer("heartbeat", self.heartbeat)
        self.append_command(ctx, None)  # The no-op commits the entries of earlier terms (§8).
        self.learn_leader(ctx, ctx.node)

    def learn_leader(self, ctx: Context, leader: int) -> None:
        self.leader = leader
        for request in self.waiting.values():
            self.on_request(ctx, request)
        self.waiting.clear()

    # Log replication (§5.3)

    def append_command(self, ctx: Context, command: Read | Write | None) -> None:
        entry = Entry(len(self.log), self.term, command)
        self.log.append(entry)
        for follower in ctx.others:
            self.send_entries(ctx, follower)
        ctx.append(entry)  # The leader writes in parallel with its followers, and counts its copy once that is on disk.
        ctx.send_when_durable(ctx.node, Appended(self.term, True, entry.index))

    def send_entries(self, ctx: Context, follower: int, is_repeat: bool = False) -> None:
        peer = self.progress[follower]
        send = ctx.resend if is_repeat else ctx.send
        while peer.next_index < len(self.log) and len(peer.in_flight) < (1 if peer.is_probing else self.pipeline):
            previous = self.log[peer.next_index - 1]
            entries = self.log[peer.next_index : peer.next_index + self.batch]
            send(follower, Append(self.term, previous.index, previous.term, entries, self.commit_index))
            peer.in_flight.append(entries[-1].index)
            if not peer.is_probing:
                peer.next_index += len(entries)

    def send_heartbeats(self, ctx: Context) -> None:
        for follower in ctx.others:
            peer = self.progress[follower]
            if peer.has_answered and peer.awaited in peer.in_flight:  # The follower is up, so the append seems lost.
                peer.in_flight.clear()
                if not peer.is_probing:
                    peer.next_index = peer.match_index + 1
                self.send_entries(ctx, follower, is_repeat=True)
            else:
                previous = self.log[peer.match_index]
                ctx.send(follower, Heartbeat(self.term, previous.index, previous.term, [], self.commit_index))
            peer.awaited = min(peer.in_flight, default=None)
            peer.has_answered = False
        ctx.set_timer("heartbeat", self.heartbeat)

    def has_entry(self, index: int, term: int) -> bool:
        return index < len(self.log) and self.log[index].term == term

    def handle_append(self, ctx: Context, leader: int, append: Append) -> None:
        answer = HeartbeatAnswer if isinstance(append, Heartbeat) else Appended
        if append.term < self.term:
            return ctx.send(leader, answer(self.term, False, self.log[-1].index))
        self.role = "follower"
        self.learn_leader(ctx, leader)
        self.reset_election_timer(ctx)
        if not self.has_entry(append.prev_log_index, append.prev_log_term):
            hint = max(own.index for own in self.log[: append.prev_log_index] if own.term <= append.prev_log_term)
            return ctx.send(leader, answer(self.term, False, hint))
        for entry in append.entries:
            if not self.has_entry(entry.index, entry.term):
                self.log[entry.index :] = [entry]  # Deletes a conflicting entry and all that follow it.
                ctx.append(entry)
        match_index = append.prev_log_index + len(append.entries)
        ctx.send_when_durable(leader, answer(self.term, True, match_index))
        self.commit(ctx, min(append.leader_commit, match_index))

    def handle_appended(self, ctx: Context, sender: int, answer: Appended) -> None:
        peer = self.progress[sender]
        peer.has_answered = True
        if answer.success and answer.index > peer.match_index:
            peer.match_index = answer.index
            peer.next_index = max(peer.next_index, answer.index + 1)
            peer.in_flight = [index for index in peer.in_flight if index > answer.index]
            peer.is_probing = False
        elif not answer.success and peer.match_index <= answer.index < peer.next_index - 1:
            self.progress[sender] = Progress(answer.index + 1, peer.match_index)
        if sender != ctx.node:
            self.send_entries(ctx, sender)
        majority_index = sorted(server.match_index for server in self.progress.values())[-ctx.majority]
        if self.log[majority_index].term == self.term:  # A majority does not commit an earlier term's entry (§5.4.2).
            self.commit(ctx, majority_index)

    def commit(self, ctx: Context, index: int) -> None:
        while self.commit_index < index:
            self.commit_index += 1
            command = self.log[self.commit_index].command
            if command is None or command.id in self.results:
                continue
            if isinstance(command, Write):
                self.registers[command.key] = command.value
            self.results[command.id] = self.registers.get(command.key) if isinstance(command, Read) else None
            if command.id in self.unanswered:
                self.unanswered.remove(command.id)
                ctx.reply(command, self.results[command.id])

    @staticmethod
    def count_client_values(data: object) -> int:
        entries = data.entries if isinstance(data, Append) else [data]
        return sum(isinstance(entry, Entry) and isinstance(entry.command, Write) for entry in entries)

    def replicated_state(self) -> dict[int, int]:
        return self.registers

    def applied_requests(self) -> list[int]:
        return list(self.results)

    def summary(self) -> dict[str, str | int]:
        return {"role": self.role, "term": self.term, "committed": self.commit_index, "log": self.log[-1].index}
