"""An observed-remove set with deltas (Almeida, Shoker and Baquero, "Delta state replicated data types", 2018).

Each update has a unique id, its dot. A removal deletes only the dots that its replica has observed, so a concurrent
insertion wins. In every round, a replica sends a few random peers the deltas that they have not acknowledged.

Unlike in the paper, received deltas are not forced to disk. So an acknowledgement holds only for one session, which
ends with a crash, and a restarted replica asks for full states. The model compacts neither contexts nor the buffer.
"""

from dataclasses import dataclass, field

from quorate import Actor, Contains, Context, Insert, Remove, duration, mistake, option

Dot = tuple[int, int]  # The replica, and the id of the request.


@dataclass
class State:
    """A full state or a delta. An insertion whose dot is only in the causal context has been removed."""

    elements: dict[Dot, int] = field(default_factory=dict)
    context: set[Dot] = field(default_factory=set)

    def join(self, other: "State") -> "State":
        """Merges `other` into this state, and returns the part of it that was new."""
        inserted = {dot: element for dot, element in other.elements.items() if dot not in self.context}
        removed = {dot for dot in self.elements if dot in other.context and dot not in other.elements}
        unseen = other.context - self.context
        self.elements = {dot: element for dot, element in self.elements.items() if dot not in removed} | inserted
        self.context |= unseen
        return State(inserted, unseen | removed)


@dataclass
class Delta:
    sender_session: int
    receiver_session: int
    after: int  # The message joins the sender's buffer[after:up_to]. With 0, that is its full state.
    up_to: int
    state: State


@dataclass
class Acknowledge:
    sender_session: int
    receiver_session: int
    up_to: int


@dataclass
class StateRequest:
    pass


History = dict[Dot, tuple[Insert | Remove, set[Dot]]]  # Each update, with the dots that it has observed.


def insertion_wins(nodes: dict[int, "OrSet"], down: dict[int, "OrSet"]) -> None:
    """A replica has an element exactly if it knows an insertion that none of the removals it knows has observed."""
    history = {dot: update for node in (nodes | down).values() for dot, update in node.history.items()}
    for number, node in nodes.items():
        inserted: dict[Dot, int] = {}
        removed: dict[int, set[Dot]] = {}
        for dot in node.state.context:
            assert dot in history, f"node {number} knows the update {dot}, which its own replica has lost"
            request, observed = history[dot]
            if isinstance(request, Insert):
                inserted[dot] = request.element
            else:
                removed.setdefault(request.element, set()).update(observed)
        expected = {element for dot, element in inserted.items() if dot not in removed.get(element, ())}
        actual = set(node.state.elements.values())
        assert actual == expected, f"node {number} has {sorted(actual)}, but its updates give {sorted(expected)}"


class OrSet(Actor):
    """A set in which an insertion wins over a concurrent removal."""

    offers = "set"
    guarantees = ()  # Reads may be stale, so the set is not linearizable.
    invariants = (insertion_wins,)

    fanout = option(3, "The number of peers that a replica contacts in each round.", low=1)
    interval = duration(1.0, "The time between two rounds of a replica.", low=0.001)
    avoid_back_propagation = option(True, "Never send a delta back to its source (Enes et al. 2019).")
    remove_redundancy = option(True, "Forward only the part of a delta that was new (Enes et al. 2019).")
    skip_present = mistake("Inserting an element that is present keeps its old dots.", caught_by="insertion-wins")

    def on_start(self, ctx: Context) -> None:
        self.state = State()
        # Each delta with the peer and session that sent it. The first entry stands for the recovered state.
        self.buffer: list[tuple[State, tuple[int, int] | None]] = [(State(), None)]
        self.acknowledged: dict[int, tuple[int, int]] = {}  # Each peer's session, and its position in the buffer.
        self.awaited_peers: list[int] = []  # They have sent nothing to this session yet.
        self.history: History = {}  # This replica's own updates. Only `insertion_wins` reads them.
        ctx.set_timer("round", 0, self.interval)

    def on_recover(self, ctx: Context, records: list[tuple[State, History]]) -> None:
        for delta, history in records:
            self.state.join(delta)
            self.history |= history
        self.awaited_peers = list(ctx.neighbours)

    def on_request(self, ctx: Context, request: Insert | Remove | Contains) -> None:
        if isinstance(request, Contains):
            ctx.reply(request, request.element in self.state.elements.values())
            return
        dot = (ctx.node, request.id)
        if dot not in self.state.context:  # A client may repeat its request.
            delta = self.delta_of(request, dot)
            self.history[dot] = (request, set(self.state.context))
            self.state.join(delta)
            self.buffer.append((delta, None))
            ctx.save((delta, {dot: self.history[dot]}))
        ctx.reply(request)

    def delta_of(self, request: Insert | Remove, dot: Dot) -> State:
        observed = {old for old, element in self.state.elements.items() if element == request.element}
        if isinstance(request, Remove):
            return State({}, observed | {dot})
        if self.skip_present and observed:
            return State({}, {dot})
        return State({dot: request.element}, observed | {dot})

    def on_timer(self, ctx: Context, timer: str) -> None:
        if self.awaited_peers:
            self.awaited_peers.append(self.awaited_peers.pop(0))
            ctx.send(self.awaited_peers[0], StateRequest())
        candidates = list(ctx.neighbours)
        for _ in range(min(self.fanout, len(candidates))):
            peer = candidates.pop(ctx.choose(len(candidates)))
            _, position = self.acknowledged.get(peer, (0, 0))
            if self.state.context and position < len(self.buffer):
                self.send_delta(ctx, peer)
        ctx.set_timer("round", self.interval)

    def send_delta(self, ctx: Context, peer: int) -> None:
        session, position = self.acknowledged.get(peer, (0, 0))
        joined = self.state
        if position > 0:
            joined = State()
            for delta, source in self.buffer[position:]:
                if source != (peer, session) or not self.avoid_back_propagation:
                    joined.join(delta)
        ctx.send(peer, Delta(ctx.restarts, session, position, len(self.buffer), joined))

    def on_message(self, ctx: Context, sender: int, message: Delta | Acknowledge | StateRequest) -> None:
        session, position = self.acknowledged.get(sender, (0, 0))
        match message:
            case Delta():
                self.handle_delta(ctx, sender, message)
            case Acknowledge() if message.receiver_session == ctx.restarts:
                self.acknowledged[sender] = max((session, position), (message.sender_session, message.up_to))
                if message.sender_session > session:
                    self.send_delta(ctx, sender)
            case StateRequest():
                self.acknowledged[sender] = (session, 0)
                self.send_delta(ctx, sender)

    def handle_delta(self, ctx: Context, sender: int, delta: Delta) -> None:
        is_for_this_session = delta.receiver_session == ctx.restarts
        if delta.after > 0 and not is_for_this_session:  # The crash may have lost the deltas before this one.
            ctx.send(sender, Acknowledge(ctx.restarts, delta.sender_session, 0))
            return
        if is_for_this_session and sender in self.awaited_peers:
            self.awaited_peers.remove(sender)
        new = self.state.join(delta.state)
        if new.context:
            ctx.append((new, {}))
            self.buffer.append((new if self.remove_redundancy else delta.state, (sender, delta.sender_session)))
        ctx.send(sender, Acknowledge(ctx.restarts, delta.sender_session, delta.up_to))

    def replicated_state(self) -> tuple[dict[Dot, int], set[Dot]]:
        return self.state.elements, self.state.context

    def applied_requests(self) -> list[int]:
        return [request for _, request in self.state.context]
