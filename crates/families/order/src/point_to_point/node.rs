//! The actor of point-to-point delivery. Every node both sends messages for its clients and receives messages from other nodes.

use super::dedup_window::DedupWindow;
use super::fact::Fact;
use super::message::{Envelope, Message, Record, Resend};
use super::options::Mistake;
use super::options::Options;
use crate::MessageId;
use crate::checks::DeliveryMonitor;
use crate::log::{self, Log};
use crate::request::{Request, Response};
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate::serial::Serial;

type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    /// Once set, the node takes no further part in the protocol.
    pub(super) has_lost_disk: bool,
    log: Log<AfterSync>,
    /// Outgoing messages per receiver.
    send_queues: ChunkMap<NodeId, SendQueue>,
    /// For each client operation: whether the receiver has acknowledged the message. Used to recognise client retries.
    is_acked_by_operation: ChunkMap<OpId, bool>,
    /// The deduplication window for each sender.
    pub(super) dedup_windows: ChunkMap<NodeId, DedupWindow>,
    /// The payloads that this node has delivered, oldest first.
    delivered_values: Vec<u64>,
    /// Number of messages sent with fire and forget since the last start.
    fire_and_forget_numbers: Serial<20>,
    resend_timer: ResendTimer,
    resends: Resends<u32>,
}

/// An action deferred until its log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum AfterSync {
    /// Sends the message to this receiver.
    Send(NodeId, Envelope),
    Deliver(Envelope),
    /// Acknowledges the sequence number to this sender.
    Acknowledge(NodeId, u32),
}

/// A sender's messages to one receiver.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct SendQueue {
    last_sequence_number: u32,
    /// Unacknowledged messages by sequence number.
    unacked: ChunkMap<u32, OutgoingMessage>,
}

/// A message that the receiver has not acknowledged.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct OutgoingMessage {
    envelope: Envelope,
    operation: OpId,
    state: SendState,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum SendState {
    /// The message's log record is not durable yet.
    Logging,
    /// The record is durable, but the message is not sent yet because the send window is full.
    Queued,
    /// Sent during the current resend interval.
    RecentlySent,
    /// Sent before the current resend interval, so the next timer tick retransmits the message.
    Overdue,
}

impl SendQueue {
    /// The unacknowledged messages in the send window: `window_size` sequence numbers, from the oldest unacknowledged one.
    fn window_mut(&mut self, window_size: u32) -> impl Iterator<Item = &mut OutgoingMessage> {
        let start = self.unacked.first_key_value().map_or(0, |(number, _)| *number);
        self.unacked.range_mut(start..start.saturating_add(window_size)).map(|(_, outgoing)| outgoing)
    }
}

impl Node {
    pub(super) fn unacked_count(&self) -> usize {
        self.send_queues.values().map(|queue| queue.unacked.len()).sum()
    }

    /// Handles a client's request to send `value` to another node.
    fn handle_send_request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, to: NodeId, value: u64) {
        let me = ctx.node();
        if !ctx.options().uses_acks() {
            let id = MessageId { origin: me, number: self.fire_and_forget_numbers.next(ctx, "message ids") };
            ctx.fact(Fact::Sent { id, to });
            ctx.send(to, Message::Data(Envelope { id, number: 0, value }));
            return ctx.reply(operation, Response::Done);
        }
        match self.is_acked_by_operation.get(&operation) {
            Some(true) => return ctx.reply(operation, Response::Done),
            // The client retried while its message is still in flight. The acknowledgement will trigger the reply.
            Some(false) => return,
            None => {}
        }
        let number = self.send_queues.entry(to).or_default().last_sequence_number + 1;
        // Sequence numbers are per receiver, so mix in the receiver to make the id unique.
        let envelope = Envelope { id: MessageId { origin: me, number: number * ctx.nodes() + to.0 }, number, value };
        self.enqueue(operation, to, envelope);
        self.log.append_and_defer(ctx, Record::Sent { operation, to, envelope }, AfterSync::Send(to, envelope));
    }

    /// Adds a logged message to the receiver's send queue.
    fn enqueue(&mut self, operation: OpId, to: NodeId, envelope: Envelope) {
        self.is_acked_by_operation.insert(operation, false);
        let queue = self.send_queues.entry(to).or_default();
        queue.last_sequence_number = envelope.number;
        queue.unacked.insert(envelope.number, OutgoingMessage { envelope, operation, state: SendState::Logging });
    }

    /// Transmits the durable, unsent messages for `to` that fit in the window.
    fn fill_window(&mut self, ctx: &mut Ctx<'_>, to: NodeId) {
        let Some(queue) = self.send_queues.get_mut(&to) else { return };
        for outgoing in queue.window_mut(ctx.options().window_size).filter(|outgoing| outgoing.state == SendState::Queued) {
            outgoing.state = SendState::RecentlySent;
            ctx.send(to, Message::Data(outgoing.envelope));
            self.resends.sent(ctx, to, outgoing.envelope.number, ctx.options().resend_interval);
        }
        let span =
            queue.unacked.first_key_value().map_or(0, |(first, _)| (queue.last_sequence_number + 1).saturating_sub(*first));
        let beyond_window = span.saturating_sub(ctx.options().window_size);
        ctx.report_backlog("window", (ctx.node(), ctx.restarts(), to), beyond_window as usize);
    }

    /// Delivers a message from another node unless it is a known duplicate, and acknowledges the message in either case.
    fn handle_data(&mut self, ctx: &mut Ctx<'_>, from: NodeId, envelope: Envelope) {
        let options = ctx.options();
        if !options.uses_acks() {
            self.delivered_values.push(envelope.value);
            return ctx.fact(Fact::Delivered { id: envelope.id, to: ctx.node() });
        }
        let now = ctx.monotonic_clock();
        let dedup_window = self.dedup_windows.entry(from).or_default();
        let is_duplicate = options.dedup_ttl().is_some_and(|dedup_ttl| {
            dedup_window.expire(now, dedup_ttl);
            dedup_window.is_duplicate(envelope.number, options.window_size)
        });
        if is_duplicate {
            ctx.fact(Fact::DuplicateDropped(envelope.id));
        } else {
            if options.dedup_ttl().is_some() {
                dedup_window.insert(envelope.number, now, options.window_size);
            }
            self.log.append_and_defer(ctx, Record::Delivered { envelope, at_ns: now }, AfterSync::Deliver(envelope));
        }
        // Acknowledge only once the delivery is durable. This also applies to duplicates, because a crash could still undo the
        // original delivery.
        self.log.defer_until_durable(AfterSync::Acknowledge(from, envelope.number));
    }

    /// Removes an acknowledged message from its queue. Returns `None` for a duplicate acknowledgement.
    fn remove_acked(&mut self, to: NodeId, number: u32) -> Option<OutgoingMessage> {
        let outgoing = self.send_queues.get_mut(&to)?.unacked.remove(&number)?;
        self.is_acked_by_operation.insert(outgoing.operation, true);
        Some(outgoing)
    }

    /// Replies to the client and sends any messages that now fit in the window.
    fn handle_ack(&mut self, ctx: &mut Ctx<'_>, from: NodeId, number: u32) {
        let Some(outgoing) = self.remove_acked(from, number) else { return };
        self.resends.answered(ctx, from, number);
        let record = Record::Acknowledged { receiver: from, number };
        if ctx.options().mistake == Some(Mistake::ForcesAcknowledgements) {
            self.log.append(ctx, record);
        } else {
            self.log.append_unforced(ctx, record);
        }
        ctx.fact(Fact::Acknowledged(outgoing.envelope.id));
        ctx.reply(outgoing.operation, Response::Done);
        self.fill_window(ctx, from);
    }

    /// Runs the actions whose records are durable, and sets the resend timer if it is needed.
    fn run_durable_actions(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                AfterSync::Send(to, envelope) => {
                    ctx.fact(Fact::Sent { id: envelope.id, to });
                    let queue = self.send_queues.get_mut(&to);
                    if let Some(outgoing) = queue.and_then(|queue| queue.unacked.get_mut(&envelope.number)) {
                        outgoing.state = SendState::Queued;
                    }
                    self.fill_window(ctx, to);
                }
                AfterSync::Deliver(envelope) => {
                    self.delivered_values.push(envelope.value);
                    ctx.fact(Fact::Delivered { id: envelope.id, to: ctx.node() });
                }
                AfterSync::Acknowledge(to, number) => ctx.send(to, Message::Ack(number)),
            }
        }
        self.log.force_if_needed(ctx);
        if !self.resend_timer.is_armed() && self.unacked_count() > 0 {
            self.resend_timer.arm(ctx, Resend, ctx.options().resend_interval);
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![(
            "messages that await acknowledgements",
            self.send_queues.values().map(|queue| queue.unacked.len()).sum(),
        )])
    }
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Resend;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DeliveryMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::invariants::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("waiting", "The values sent and not yet acknowledged."),
        StateVariable::new("delivered", "The values in the order of delivery."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default()
            .with(
                "waiting",
                Datum::list(self.send_queues.values().flat_map(|queue| queue.unacked.values()).map(|sent| sent.envelope.value)),
            )
            .with("delivered", Datum::list(self.delivered_values.iter().copied()))
    }

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("delivered", self.delivered_values.len() as u64)])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Node {
        Node::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.has_lost_disk = log::detect_lost_disk(ctx, records, Record::LostDisk);
        if self.has_lost_disk {
            return;
        }
        self.log = Log::recovered(records.len());
        let (window_size, is_deduplicating) = (ctx.options().window_size, ctx.options().dedup_ttl().is_some());
        for record in records {
            match *record {
                Record::Sent { operation, to, envelope } => {
                    self.enqueue(operation, to, envelope);
                    ctx.fact(Fact::Sent { id: envelope.id, to });
                }
                Record::Delivered { envelope, at_ns } => {
                    if is_deduplicating {
                        self.dedup_windows.entry(envelope.id.origin).or_default().insert(envelope.number, at_ns, window_size);
                    }
                    self.delivered_values.push(envelope.value);
                    ctx.fact(Fact::RecoveredDelivery { id: envelope.id, to: ctx.node() });
                }
                Record::Acknowledged { receiver, number } => _ = self.remove_acked(receiver, number),
                Record::LostDisk => {}
            }
        }
        // The log does not say whether the unacknowledged messages were sent before the crash, so retransmit them all.
        for outgoing in self.send_queues.values_mut().flat_map(|queue| queue.unacked.values_mut()) {
            outgoing.state = SendState::Overdue;
        }
        self.run_durable_actions(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Data(envelope) | Message::Retransmission(envelope) => self.handle_data(ctx, from, envelope),
            Message::Ack(number) => self.handle_ack(ctx, from, number),
        }
        self.run_durable_actions(ctx);
    }

    /// Retransmits the messages that were not acknowledged for a whole resend interval.
    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Resend) {
        self.resend_timer.fired();
        let interval = ctx.options().resend_interval;
        for (to, queue) in &mut self.send_queues {
            for outgoing in queue.window_mut(ctx.options().window_size) {
                match outgoing.state {
                    SendState::RecentlySent => outgoing.state = SendState::Overdue,
                    SendState::Overdue if self.resends.try_resend(ctx, *to, outgoing.envelope.number, interval) => {
                        ctx.send(*to, Message::Retransmission(outgoing.envelope));
                    }
                    SendState::Logging | SendState::Queued | SendState::Overdue => {}
                }
            }
        }
        self.run_durable_actions(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Read { .. } if !self.has_lost_disk => ctx.reply(operation, Response::Values(self.delivered_values.clone())),
            Request::Broadcast { channel, value } if !self.has_lost_disk && ctx.nodes() > 1 => {
                // The channel (the client's key) selects the receiver among the other nodes.
                let to = ctx.others().get((ctx.node().0 + channel) % (ctx.nodes() - 1));
                self.handle_send_request(ctx, operation, to, value);
                self.run_durable_actions(ctx);
            }
            _ => ctx.refuse(operation),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.handle_synced(upto);
        if !self.has_lost_disk {
            self.run_durable_actions(ctx);
        }
    }

    fn reads_clocks(options: &Options) -> bool {
        options.uses_acks()
    }
}
