"""Anti-entropy (Demers et al., "Epidemic algorithms for replicated database maintenance", 1987).

Each replica has a store of keys with timestamped values. In every round, it exchanges the whole store with a few
random peers. For each key, the write with the higher Lamport timestamp wins.

A replica logs only the writes of its own clients. After a crash, it learns the others from its peers again.
"""

from dataclasses import dataclass

from quorate import Actor, Context, Read, Write, duration, mistake, option


@dataclass
class Entry:
    value: int
    timestamp: int
    writer: int

    def __post_init__(self) -> None:
        # The ids of this write and of all that it has replaced. Only the measures of propagation need them.
        # An attribute that is not a field adds no bytes to a message.
        self.requests: set[int] = set()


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


class Gossip(Actor):
    """Replicas exchange a last-writer-wins store with random peers."""

    offers = "register"
    guarantees = ()  # Reads may be stale, so the registers are not linearizable.

    mode = option("push-pull", "The direction of an exchange.", choices=("push", "pull", "push-pull"))
    fanout = option(3, "The number of peers that a replica contacts in each round.", low=1)
    interval = duration(1.0, "The time between two rounds of a replica.", low=0.001)
    strict_timestamp = mistake("Nothing breaks a tie between equal timestamps.", caught_by="converges")

    def on_start(self, ctx: Context) -> None:
        self.store: Store = {}
        ctx.set_timer("round", 0, self.interval)

    def on_recover(self, ctx: Context, records: list[Store]) -> None:
        for record in records:
            self.merge(record)

    def on_request(self, ctx: Context, request: Read | Write) -> None:
        current = self.store.get(request.key)
        if isinstance(request, Read):
            ctx.reply(request, current.value if current else None)
            return
        latest = max((entry.timestamp for entry in self.store.values()), default=0)
        written = Entry(request.value, latest + 1, ctx.node)
        written.requests.add(request.id)
        self.merge({request.key: written})
        ctx.save({request.key: written})
        ctx.reply(request)

    def on_timer(self, ctx: Context, timer: str) -> None:
        ctx.set_timer("round", self.interval)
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
            ctx.send(sender, Reply(self.store))

    def merge(self, store: Store) -> None:
        for key, theirs in store.items():
            ours = self.store.get(key, theirs)
            winner = theirs if self.is_later(theirs, ours) else ours
            winner.requests = ours.requests | theirs.requests
            self.store[key] = winner

    def is_later(self, entry: Entry, other: Entry) -> bool:
        if self.strict_timestamp:
            return entry.timestamp > other.timestamp
        return (entry.timestamp, entry.writer) > (other.timestamp, other.writer)

    def replicated_state(self) -> dict[int, int]:
        return {key: entry.value for key, entry in self.store.items()}

    def applied_requests(self) -> list[int]:
        return [request for entry in self.store.values() for request in entry.requests]
