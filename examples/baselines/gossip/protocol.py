"""Anti-entropy (Demers et al., "Epidemic algorithms for replicated database maintenance", 1987).

Each replica has a store of keys with timestamped values. In every round, it exchanges the whole store with a few
random peers. For each key, the write with the higher Lamport timestamp wins.

A replica logs only the writes of its own clients. After a crash, it learns the others from its peers again.
"""

from dataclasses import astuple, dataclass

from quorate import Actor, Context, Read, Write, duration, mistake, option


@dataclass
class Entry:
    value: int
    timestamp: int
    writer: int

    def __post_init__(self) -> None:
        # Only measures and checks need these. An attribute that is not a field adds no bytes to a message.
        self.requests: set[int] = set()  # The ids of this write and of all that have lost to it.
        self.overwritten: set[tuple[int, ...]] = set()  # The entries that the writers of those had before.


Store = dict[int, Entry]


@dataclass
class Push:
    store: Store


@dataclass
class Pull:
    pass


@dataclass
class PushPull:
    store: Store


@dataclass
class Reply:
    store: Store


def later_write_wins(nodes: dict[int, "Gossip"]) -> None:
    """No replica keeps an entry after it has heard of a write that overwrote this entry."""
    for number, node in nodes.items():
        for key, entry in node.store.items():
            assert astuple(entry) not in entry.overwritten, f"n{number} keeps {entry} for key {key}, despite a later write"


class Gossip(Actor):
    """Replicas exchange a last-writer-wins store with random peers."""

    offers = "register"
    guarantees = ()  # Reads may be stale, so the registers are not linearizable.
    invariants = (later_write_wins,)

    mode = option("push-pull", "The direction of an exchange.", choices=("push", "pull", "push-pull"))
    fanout = option(3, "The number of peers that a replica contacts in each round.", low=1)
    interval = duration(1.0, "The time between two rounds of a replica.", low=0.001)
    start = option("spread", "When the first rounds start. Together, they are synchronous.", choices=("spread", "together"))
    reply = option("live", "The state in a reply: the current one, or that of the round's start.", choices=("live", "round-start"))
    strict_timestamp = mistake("Nothing breaks a tie between equal timestamps.", caught_by="converges")

    def on_start(self, ctx: Context) -> None:
        self.store: Store = {}
        self.round_start_store: Store = {}
        ctx.set_timer("round", self.interval if self.start == "together" else 0, self.interval)

    def on_recover(self, ctx: Context, records: list[Store]) -> None:
        for record in records:
            self.merge(record)
        self.round_start_store = dict(self.store)

    def on_request(self, ctx: Context, request: Read | Write) -> None:
        current = self.store.get(request.key)
        if isinstance(request, Read):
            ctx.reply(request, current.value if current else None)
            return
        latest = max((entry.timestamp for entry in self.store.values()), default=0)
        written = Entry(request.value, latest + 1, ctx.node)
        written.requests.add(request.id)
        if current:
            written.overwritten.add(astuple(current))
        self.merge({request.key: written})
        ctx.save({request.key: written})
        ctx.reply(request)

    def on_timer(self, ctx: Context, timer: str) -> None:
        ctx.set_timer("round", self.interval)
        self.round_start_store = dict(self.store)
        if self.mode == "push" and not self.store:
            return
        for peer in self.choose_peers(ctx):
            if self.mode == "push":
                ctx.send(peer, Push(self.store))
            elif self.mode == "pull":
                ctx.send(peer, Pull())
            else:
                ctx.send(peer, PushPull(self.store))

    def choose_peers(self, ctx: Context) -> list[int]:
        candidates = list(ctx.neighbours)
        if len(candidates) <= self.fanout:
            return candidates
        peers = []
        for _ in range(self.fanout):
            peer = ctx.random.choice(candidates)
            candidates.remove(peer)
            peers.append(peer)
        return peers

    def on_message(self, ctx: Context, sender: int, message: Push | Pull | PushPull | Reply) -> None:
        if isinstance(message, Push | PushPull | Reply):
            self.merge(message.store)
        if isinstance(message, Pull | PushPull):
            ctx.send(sender, Reply(self.store if self.reply == "live" else self.round_start_store))

    def merge(self, store: Store) -> None:
        for key, theirs in store.items():
            ours = self.store.get(key, theirs)
            winner = theirs if self.is_later(theirs, ours) else ours
            winner.requests = ours.requests | theirs.requests
            winner.overwritten = ours.overwritten | theirs.overwritten
            self.store[key] = winner

    def is_later(self, entry: Entry, other: Entry) -> bool:
        if self.strict_timestamp:
            return entry.timestamp > other.timestamp
        return (entry.timestamp, entry.writer) > (other.timestamp, other.writer)

    def replicated_state(self) -> dict[int, int]:
        return {key: entry.value for key, entry in self.store.items()}

    def applied_requests(self) -> list[int]:
        return [request for entry in self.store.values() for request in entry.requests]
