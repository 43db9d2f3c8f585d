"""Total order broadcast by a fixed sequencer (Défago, Schiper and Urbán 2004, §4.1, unicast-broadcast).

No node takes over: delivery stops while the sequencer is down, and resumes from its log.
A message that relies on a record waits for the disk, and holds back no other.
"""

from dataclasses import dataclass

from quorate import Actor, Broadcast, Context, Fact, duration, mistake, option

SEQUENCER = 0


@dataclass
class Submit:
    message: int


@dataclass
class Order:
    first: int  # The messages have consecutive sequence numbers from this one.
    messages: list[int]


@dataclass
class Stored:
    count: int  # The node has this many messages on disk, without a gap.


@dataclass
class Missing:
    first: int
    end: int  # Exclusive.


@dataclass
class Beat:
    count: int  # Lets a receiver notice that it has missed the latest messages.


class FixedSequencer(Actor):
    """One node numbers all messages, and all nodes deliver them in that order."""

    offers = "total-order"
    batch = option(1, "Maximum number of messages that the sequencer orders together.", low=1)
    linger = duration(0.005, "How long the sequencer waits for a batch to fill.")
    resend = duration(0.4, "How long a sender waits for the delivery before it submits again.", low=0.001)
    heartbeat = duration(0.1, "Interval between the sequencer's heartbeats.", low=0.001)
    send_before_sync = mistake("The sequencer announces numbers before they are on its disk.", caught_by="ordered")
    sequencing = Fact("became the sequencer", leadership="begins")
    heartbeat_kinds = (Beat,)
    quorum_of_leader = "none"

    def on_start(self, ctx: Context) -> None:
        self.clients: dict[int, Broadcast] = {}
        self.submitted: set[int] = set()  # This node's undelivered messages.
        self.recent: set[int] = set()  # Messages that were first submitted in this resend interval.
        self.pending: list[int] = []  # The sequencer's next batch.
        self.sequence: list[int] = []  # The messages up to the first gap, by sequence number.
        self.held_back: dict[int, int] = {}  # The messages after that gap.
        self.delivered: list[int] = []
        self.announced_count = 0
        self.requested_end = 0  # Limits the requests for a gap to one in each heartbeat interval.
        if ctx.node == SEQUENCER:
            ctx.fact(self.sequencing)
        ctx.set_timer("heartbeat", 0, self.heartbeat)
        ctx.set_timer("resend", self.resend)

    def on_recover(self, ctx: Context, records: list[Submit | Order]) -> None:
        for record in records:
            if isinstance(record, Submit):
                self.submitted.add(record.message)
            else:
                self.insert(record)
        self.deliver(ctx, len(self.sequence))

    def on_request(self, ctx: Context, request: Broadcast) -> None:
        if request.message in self.delivered:
            return ctx.reply(request)
        self.clients[request.message] = request
        if request.message not in self.submitted:
            self.submitted.add(request.message)
            self.recent.add(request.message)
            ctx.append(Submit(request.message))
            ctx.send_when_durable(SEQUENCER, Submit(request.message))

    def on_message(self, ctx: Context, sender: int, message: Submit | Order | Stored | Missing | Beat) -> None:
        match message:
            case Submit():
                self.handle_submit(ctx, sender, message.message)
            case Order():
                self.store(ctx, message)
                self.request_missing(ctx)
            case Stored(count):
                self.deliver(ctx, count)
            case Missing(first, end):
                ctx.resend(sender, Order(first, self.delivered[first:end]))
            case Beat(count):
                self.announced_count = max(self.announced_count, count)
                self.request_missing(ctx)

    def on_timer(self, ctx: Context, timer: str) -> None:
        if timer == "linger":
            self.order_batch(ctx)
        elif timer == "heartbeat":
            if ctx.node == SEQUENCER:
                ctx.broadcast(Beat(len(self.delivered)))
            self.requested_end = 0
            self.request_missing(ctx)
            ctx.set_timer("heartbeat", self.heartbeat)
        else:
            for message in sorted(self.submitted - self.recent):
                ctx.resend(SEQUENCER, Submit(message))
            self.recent.clear()
            ctx.set_timer("resend", self.resend)

    # The sequencer

    def handle_submit(self, ctx: Context, sender: int, message: int) -> None:
        if message in self.delivered:  # So its number is on disk.
            ctx.resend(sender, Order(self.delivered.index(message), [message]))
        elif message not in self.sequence and message not in self.pending:
            self.pending.append(message)
            if len(self.pending) >= self.batch:
                self.order_batch(ctx)
            elif len(self.pending) == 1:
                ctx.set_timer("linger", self.linger)

    def order_batch(self, ctx: Context) -> None:
        order = Order(len(self.sequence), self.pending)
        self.pending = []
        ctx.cancel_timer("linger")
        self.store(ctx, order)
        send = ctx.send if self.send_before_sync else ctx.send_when_durable
        for node in ctx.others:
            send(node, order)

    # Every receiver

    def store(self, ctx: Context, order: Order) -> None:
        if order.first + len(order.messages) > len(self.sequence):
            self.insert(order)
            ctx.append(order)
            ctx.send_when_durable(ctx.node, Stored(len(self.sequence)))

    def insert(self, order: Order) -> None:
        for number, message in enumerate(order.messages, order.first):
            if number >= len(self.sequence):
                self.held_back[number] = message
        while len(self.sequence) in self.held_back:
            self.sequence.append(self.held_back.pop(len(self.sequence)))

    def request_missing(self, ctx: Context) -> None:
        gap_end = min(self.held_back, default=self.announced_count)
        if gap_end > max(len(self.sequence), self.requested_end):
            self.requested_end = gap_end
            ctx.send(SEQUENCER, Missing(len(self.sequence), gap_end))

    def deliver(self, ctx: Context, count: int) -> None:
        for message in self.sequence[len(self.delivered) : count]:
            ctx.deliver(len(self.delivered), message)
            self.delivered.append(message)
            self.submitted.discard(message)
            if message in self.clients:
                ctx.reply(self.clients.pop(message))

    def replicated_state(self) -> list[int]:
        return self.delivered
