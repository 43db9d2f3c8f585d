//! The actor of the broadcast protocols: its state, recovery and event dispatch. A process logs each broadcast, received message
//! and delivery before it sends or reports anything that depends on that record.

use super::ack_tracker::AckTracker;
use super::detector::FailureDetector;
use super::fact::Fact;
use super::handlers::extend_digest;
use super::hold_back_queue::{Announcement, HoldBackQueue};
use super::message::{Envelope, Message, Record, Timer};
use super::options::{Guarantee, Mistake, Options, Relay};
use super::waits::Waits;
use crate::checks::DeliveryMonitor;
use crate::log::{Log, detect_lost_disk};
use crate::request::{Request, Response};
use crate::{MessageId, state};
use quorate::dense_map::DenseMap;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_engine::trace::list_briefly;

pub(super) type Ctx<'a> = Context<'a, Process>;

/// A process of any of the six broadcast protocols. The *origin* of a message is the process that broadcast it.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Process {
    /// Once set, the process stops participating, because it could reuse message ids or deliver a message twice.
    pub(super) has_lost_disk: bool,
    pub(super) log: Log<AfterSync>,
    /// All messages in the log, durable or not.
    pub(super) logged_messages: DenseMap<MessageId, Envelope>,
    /// Received messages whose records are not durable yet.
    pub(super) unsynced_ids: ChunkSet<MessageId>,
    /// Logged messages that are not delivered yet.
    pub(super) hold_back_queue: HoldBackQueue,
    pub(super) ack_tracker: AckTracker,
    /// The delivered messages whose delivery records are durable, in delivery order.
    pub(super) delivered: Vec<Delivery>,
    /// The digest of `delivered`.
    pub(super) digest: u64,
    /// The message that this process broadcast for each client operation. Used to recognise client retries.
    message_by_operation: ChunkMap<OpId, MessageId>,
    /// Client operations that have not been answered yet.
    pub(super) waiting_clients: ChunkSet<OpId>,
    /// The highest timestamp in the log, durable or not.
    pub(super) lamport_clock: u64,
    /// The highest timestamp on disk. The process announces this instead of `lamport_clock`, which a crash can lower.
    pub(super) durable_timestamp: u64,
    /// Number of this process's own broadcasts that are durable.
    pub(super) durable_broadcast_count: u32,
    /// Per origin: how many of the origin's messages have arrived without a gap.
    pub(super) contiguous_counts: ChunkMap<NodeId, u32>,
    pub(super) detector: FailureDetector,
    /// Per origin: the message number up to which all processes have every message, as reported in the origin's heartbeats.
    pub(super) held_by_all_upto: ChunkMap<NodeId, u32>,
    pub(super) resend_timer: ResendTimer,
    pub(super) waits: Waits,
}

/// What reads and digests need of a delivered message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Delivery {
    pub(super) id: MessageId,
    pub(super) channel: u32,
    pub(super) value: u64,
    /// Whether it has a place in a total order.
    pub(super) is_ordered: bool,
}

/// An action deferred until its log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    Broadcast(MessageId),
    /// Relay a new message if [`Process::must_relay`] says so; otherwise acknowledge it to the given sender.
    RelayOrAcknowledge(MessageId, NodeId),
    /// Acknowledge a duplicate to the given sender.
    Acknowledge(MessageId, NodeId),
    Deliver(MessageId),
    /// Reply to a client that retried its request after the message was delivered.
    Reply(OpId),
}

impl Process {
    pub(super) fn delivered_ids(&self) -> Vec<MessageId> {
        self.delivered.iter().map(|delivery| delivery.id).collect()
    }

    /// Adds a logged message to the in-memory state. Returns how many of its origin's messages have arrived without a gap.
    pub(super) fn add_message(&mut self, envelope: &Envelope) -> u32 {
        self.logged_messages.insert(envelope.id, envelope.clone());
        self.hold_back_queue.insert(envelope);
        self.lamport_clock = self.lamport_clock.max(envelope.timestamp);
        self.update_contiguous_count(envelope.id.origin)
    }

    /// Updates and returns how many of `origin`'s messages have arrived without a gap.
    pub(super) fn update_contiguous_count(&mut self, origin: NodeId) -> u32 {
        let contiguous_count = self.contiguous_counts.entry(origin).or_default();
        while self.logged_messages.contains_key(&MessageId { origin, number: *contiguous_count + 1 }) {
            *contiguous_count += 1;
        }
        *contiguous_count
    }

    fn replay_log(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let forgets_deliveries = ctx.options().mistake == Some(Mistake::ForgetsDelivered);
        let mut held_by_all = DenseMap::default();
        for record in records {
            match record {
                Record::Broadcast(envelope) => {
                    self.add_message(envelope);
                    self.message_by_operation.insert(envelope.operation, envelope.id);
                    ctx.fact(Fact::Broadcast { id: envelope.id, channel: envelope.channel });
                }
                Record::Received(envelope) => _ = self.add_message(envelope),
                Record::Delivered(_) if forgets_deliveries => {}
                Record::Delivered(id) => {
                    let envelope = &self.logged_messages[id];
                    let channel = envelope.channel;
                    self.hold_back_queue.remove_delivered(envelope);
                    self.record_delivery(ctx, *id);
                    ctx.fact(Fact::RecoveredDelivery { id: *id, channel });
                }
                Record::HeldByAll(id) => _ = held_by_all.insert(*id, ()),
                Record::LostDisk => {}
            }
        }
        self.durable_timestamp = self.lamport_clock;
        self.durable_broadcast_count = self.contiguous_counts.get(&ctx.node()).copied().unwrap_or(0);
        let logged_ids = self.logged_messages.unsorted().map(|(id, _)| *id);
        let not_held_by_all: ChunkSet<MessageId> = logged_ids.filter(|id| !held_by_all.contains_key(id)).collect();
        for id in not_held_by_all {
            self.track_holders(ctx, id);
            if self.must_retransmit(ctx, id.origin) {
                self.ack_tracker.start_retransmitting(id);
                // A lone process gets no acknowledgement.
                self.stop_tracking_if_held_by_all(ctx, id);
            }
        }
    }

    /// Handles a client's broadcast request. A retry is not broadcast again; it is answered once the original is delivered.
    fn broadcast(&mut self, ctx: &mut Ctx<'_>, operation: OpId, channel: u32, value: u64) {
        self.waiting_clients.insert(operation);
        if let Some(id) = self.message_by_operation.get(&operation) {
            if !self.hold_back_queue.contains(&self.logged_messages[id]) {
                self.log.defer_until_durable(AfterSync::Reply(operation));
            }
            return self.make_progress(ctx);
        }
        let id = MessageId { origin: ctx.node(), number: self.update_contiguous_count(ctx.node()) + 1 };
        let guarantee = ctx.options().guarantee;
        let timestamp = if guarantee == Guarantee::Total { self.lamport_clock + 1 } else { 0 };
        let has_vector_clock = guarantee == Guarantee::Causal || ctx.options().mistake == Some(Mistake::NeedlessVectorClock);
        let vector_clock = if has_vector_clock { self.hold_back_queue.vector_clock(ctx.nodes()) } else { Vec::new() };
        let envelope = Envelope { id, operation, channel, value, timestamp, vector_clock };
        self.message_by_operation.insert(operation, id);
        self.add_message(&envelope);
        self.track_holders(ctx, id);
        self.await_clocks(ctx, &envelope);
        self.log.append_and_defer(ctx, Record::Broadcast(envelope), AfterSync::Broadcast(id));
        self.make_progress(ctx);
    }

    /// Whether this process must retransmit `origin`'s messages until all processes have them.
    pub(super) fn must_retransmit(&self, ctx: &Ctx<'_>, origin: NodeId) -> bool {
        !ctx.options().assumes_lossless_links() && (origin == ctx.node() || self.must_relay(ctx.options(), origin))
    }

    pub(super) fn must_relay(&self, options: &Options, origin: NodeId) -> bool {
        match (options.guarantee, options.relay) {
            (Guarantee::BestEffort | Guarantee::Total, _) => false,
            _ if options.mistake == Some(Mistake::NoRelay) => false,
            (_, Relay::Eager) => true,
            (_, Relay::Lazy) => self.detector.suspected.contains(&origin),
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let mut leftovers = vec![("unanswered requests", self.waiting_clients.len())];
        let guarantee = rest.run.options.guarantee;
        // Only a node that is down may have the predecessor of a message.
        if rest.down_count == 0 || !matches!(guarantee, Guarantee::Fifo | Guarantee::Causal) {
            leftovers.push(("messages to deliver", self.logged_messages.len().saturating_sub(self.delivered.len())));
        }
        if rest.down_count == 0 {
            leftovers.push(("messages that await acknowledgements", self.ack_tracker.tracked_ids().len()));
        }
        match guarantee {
            Guarantee::Total => rest.if_all_up(leftovers),
            Guarantee::Uniform => rest.if_majority_up(leftovers),
            _ => leftovers,
        }
    }
}

impl Actor for Process {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DeliveryMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::invariants::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] = &[state::WAITING, state::DELIVERED];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        let delivered = ChunkSet::from_iter(self.delivered_ids());
        State::default()
            .with("waiting", Datum::list(self.logged_messages.sorted().map(|(id, _)| *id).filter(|id| !delivered.contains(id))))
            .with("delivered", Datum::list(self.delivered_ids()))
    }

    fn summary(&self) -> StateSummary {
        let delivered_count = self.delivered.len() as u64;
        let held_back_count = (self.logged_messages.len() as u64).saturating_sub(delivered_count);
        StateSummary::without_role([("delivered", delivered_count), ("held back", held_back_count)])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Process {
        Process::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::LostDisk);
        if self.has_lost_disk {
            return ctx.exclude_from_convergence();
        }
        self.log = Log::recovered(records.len());
        self.replay_log(ctx, records);
        ctx.report_digest(self.digest);
        if ctx.options().relay == Relay::Lazy {
            ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat_interval);
        }
        self.make_progress(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            // Tell the sender to stop waiting for this process. `Ack` and `Clock` expect no reply.
            if !matches!(message, Message::LostDisk | Message::Ack(_) | Message::Clock { .. }) {
                ctx.send(from, Message::LostDisk);
            }
            return;
        }
        if message != Message::LostDisk {
            self.detector.record_message(from);
            self.ack_tracker.recently_heard_from.insert(from);
        }
        match message {
            Message::Data(envelope) | Message::Relay(envelope) | Message::Retransmission(envelope) => {
                self.handle_data(ctx, from, envelope)
            }
            Message::Ack(id) => self.record_holder(ctx, id, from),
            Message::Clock { timestamp, broadcast_count } => {
                let contiguous_count = self.update_contiguous_count(from);
                self.hold_back_queue.record_announcement(from, Announcement { timestamp, broadcast_count }, contiguous_count);
                self.measure_clock(ctx, from);
            }
            Message::RequestClock => ctx.send(from, self.clock_message()),
            Message::Heartbeat(held_by_all_upto) => self.handle_heartbeat(ctx, from, held_by_all_upto),
            Message::LostDisk => self.handle_lost_disk(ctx, from),
        }
        self.make_progress(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Resend => {
                self.resend_timer.fired();
                self.handle_resend_timer(ctx);
            }
            Timer::Heartbeat => self.handle_heartbeat_timer(ctx),
        }
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            _ if self.has_lost_disk => ctx.refuse(operation),
            Request::Broadcast { channel, value } => self.broadcast(ctx, operation, channel, value),
            Request::Read { channel } => {
                let deliveries = self.delivered.iter().filter(|delivery| delivery.channel == channel);
                ctx.reply(operation, Response::Values(deliveries.map(|delivery| delivery.value).collect()));
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.handle_synced(upto);
        if !self.has_lost_disk {
            self.make_progress(ctx);
        }
    }

    fn update_guarantee(options: &Options) -> UpdateGuarantee {
        match options.guarantee {
            // Agreement is uniform: if any process has delivered a message, all correct ones do.
            Guarantee::Uniform | Guarantee::Total => UpdateGuarantee::All,
            // A message may be lost if only crashed processes have delivered it.
            Guarantee::Reliable | Guarantee::Fifo | Guarantee::Causal => UpdateGuarantee::IfAnyCopySurvives,
            // Best effort promises no agreement, so its declaration disables the convergence check. Return `All` anyway, so that
            // the convergence metrics count every lost message.
            Guarantee::BestEffort => UpdateGuarantee::All,
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        // The digest covers the order of deliveries only under total order.
        Some(match self.delivered.iter().any(|delivery| delivery.is_ordered) {
            true => format!("deliveries [{}]", list_briefly(self.delivered_ids())),
            false => format!("deliveries {{{}}}", list_briefly(ChunkSet::from_iter(self.delivered_ids()))),
        })
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.delivered.iter().fold(0, extend_digest))
    }
}
