//! The actor of consensus-based broadcast. A process proposes client messages to an embedded Raft server, and delivers the
//! messages in commit order. Each *channel* is a separate list of messages in Raft's state machine.

use super::fact::Fact;
use super::message::{Envelope, Message, Record, Timer};
use super::options::{Mistake, Options};
use crate::MessageId;
use crate::checks::DeliveryMonitor;
use crate::log::{Log, detect_lost_disk};
use crate::request::{Request, Response};
use crate::state;
use quorate::machine;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_consensus::raft::embedded::EmbeddedRaft;

pub(super) type Ctx<'a> = Context<'a, Process>;

/// A process that orders its broadcasts through its embedded Raft server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Process {
    /// Once set, the process takes no further part in the protocol.
    pub(super) has_lost_disk: bool,
    /// The records of the broadcast layer, and the actions that wait for them.
    log: Log<AfterSync>,
    raft: EmbeddedRaft,
    /// The message that this process broadcast for each client operation. Used to recognise client retries.
    envelope_by_operation: ChunkMap<OpId, Envelope>,
    /// Own messages that are durable but not yet delivered locally, keyed by `id.number`.
    own_undelivered: ChunkMap<u32, Envelope>,
    /// Client operations that have not been answered yet.
    waiting_clients: ChunkSet<OpId>,
    /// Number of deliveries appended to the log per channel, including those not yet durable.
    logged_delivery_counts: ChunkMap<u32, usize>,
    /// Ids of the messages counted in `logged_delivery_counts`.
    logged_delivery_ids: ChunkSet<MessageId>,
    /// Durable deliveries in order.
    pub(super) delivered: Vec<Envelope>,
    /// Per channel: (count, running digest) of the durable deliveries.
    digest_by_channel: ChunkMap<u32, (u64, u64)>,
    /// The sum of the channels' digests, which does not depend on how deliveries of different channels interleave.
    digest: u64,
    retry_timer: ResendTimer,
    /// Measures the time from a proposal to its delivery, under the leader `proposed_to`.
    proposals: Resends<u32>,
    proposed_to: Option<NodeId>,
}

/// An action deferred until its log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum AfterSync {
    Propose(Envelope),
    Deliver(Envelope),
    /// Reply to a client that retried its request after the message was delivered.
    Reply(OpId),
}

quorate_consensus::embed_raft!(Process, |options| &options.raft.0);

impl Process {
    fn append_and_defer(&mut self, ctx: &mut Ctx<'_>, record: Record, action: AfterSync) {
        self.log.append_and_defer(ctx, record, action);
        self.raft.count_host_record();
    }

    /// Delivers the messages that Raft has committed since the last call.
    fn deliver_committed(&mut self, ctx: &mut Ctx<'_>) {
        if !self.raft.take_change() {
            return;
        }
        let mut logged_counts = self.logged_delivery_counts.iter().peekable();
        let mut new_envelopes = Vec::new();
        for (channel, committed) in self.raft.server().machine().lists() {
            while logged_counts.next_if(|(other, _)| **other < channel).is_some() {}
            let logged_count = logged_counts.next_if(|(other, _)| **other == channel).map_or(0, |(_, count)| *count);
            if logged_count < committed.len() {
                new_envelopes.extend(committed[logged_count..].iter().map(|packed| Envelope::unpack(channel, *packed)));
            }
        }
        for envelope in new_envelopes {
            self.log_delivery(ctx, envelope);
        }
    }

    /// Logs the message as the next delivery of its channel. The delivery takes effect once the record is durable.
    fn log_delivery(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        *self.logged_delivery_counts.entry(envelope.channel).or_default() += 1;
        self.logged_delivery_ids.insert(envelope.id);
        self.append_and_defer(ctx, Record::Delivered(envelope), AfterSync::Deliver(envelope));
    }

    /// Applies a durable delivery to the in-memory state. Returns the message's sequence number in its channel.
    fn apply_delivery(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) -> u64 {
        self.delivered.push(envelope);
        if envelope.id.origin == ctx.node() {
            self.own_undelivered.remove(&envelope.id.number);
            self.proposals.answered(ctx, ctx.node(), envelope.id.number);
        }
        let (count, digest) = self.digest_by_channel.entry(envelope.channel).or_default();
        if *count > 0 {
            self.digest = self.digest.wrapping_sub((envelope.channel, *digest).wire_digest());
        }
        *count += 1;
        *digest = (*digest, envelope).wire_digest();
        self.digest = self.digest.wrapping_add((envelope.channel, *digest).wire_digest());
        ctx.report_accepted(envelope.operation(), envelope.id);
        *count
    }

    /// Handles a client's broadcast request. A retry is not broadcast again; it is answered once the original is delivered.
    fn broadcast(&mut self, ctx: &mut Ctx<'_>, operation: OpId, channel: u32, value: u64) {
        self.waiting_clients.insert(operation);
        if let Some(envelope) = self.envelope_by_operation.get(&operation) {
            if self.logged_delivery_ids.contains(&envelope.id) {
                self.log.defer_until_durable(AfterSync::Reply(operation));
            }
            return;
        }
        let id = MessageId { origin: ctx.node(), number: self.envelope_by_operation.len() as u32 + 1 };
        let envelope = Envelope { id, channel, value };
        self.envelope_by_operation.insert(operation, envelope);
        self.append_and_defer(ctx, Record::Broadcast(envelope), AfterSync::Propose(envelope));
    }

    /// Forwards one of this process's messages to the Raft leader. `to_message` is `Message::Propose` or `Message::ProposeRetry`.
    fn propose(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope, to_message: fn(Envelope) -> Message) {
        // If no leader is known, the retry timer proposes the message again.
        let Some(leader) = self.raft.server().leader() else { return };
        if leader == ctx.node() {
            return self.submit_to_raft(ctx, envelope);
        }
        // A new leader may lack the open proposals, and the wait for its election is no round trip.
        if ctx.options().raft.0.adaptive_resend && self.proposed_to.replace(leader) != Some(leader) {
            self.proposals = Resends::default();
        }
        if self.proposals.try_send(ctx, ctx.node(), envelope.id.number, ctx.options().retry_interval) {
            if ctx.options().mistake == Some(Mistake::ProposesToAll) {
                return ctx.broadcast(to_message(envelope));
            }
            ctx.send(leader, to_message(envelope));
        }
    }

    /// Submits the message to Raft if this process is the leader. Idempotent: Raft deduplicates repeated proposals.
    fn submit_to_raft(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        if self.raft.server().leading_term().is_none() || self.logged_delivery_ids.contains(&envelope.id) {
            return;
        }
        if ctx.options().mistake == Some(Mistake::DeliversBeforeCommit) {
            self.log_delivery(ctx, envelope);
        }
        let MessageId { origin, number } = envelope.id;
        // Raft deduplicates by operation id, so derive a unique operation id from the message id.
        let raft_operation = OpId(number * ctx.nodes() + origin.0);
        let write = machine::Request::Write(envelope.channel, envelope.pack());
        self.raft.propose(ctx, raft_operation, write);
        self.deliver_committed(ctx);
    }

    /// Replies to the client of a delivered message, at most once.
    fn reply_if_waiting(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        if self.waiting_clients.remove(&operation) {
            ctx.reply(operation, Response::Done);
        }
    }

    /// Runs the actions whose records are durable, and sets the retry timer if messages are undelivered.
    fn run_durable_actions(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                AfterSync::Propose(envelope) => {
                    ctx.fact(Fact::Broadcast { id: envelope.id, channel: envelope.channel });
                    self.own_undelivered.insert(envelope.id.number, envelope);
                    self.propose(ctx, envelope, Message::Propose);
                }
                AfterSync::Deliver(envelope) => {
                    let number = self.apply_delivery(ctx, envelope);
                    ctx.fact(Fact::Delivered { id: envelope.id, channel: envelope.channel, number });
                    ctx.report_digest(self.digest);
                    self.reply_if_waiting(ctx, envelope.operation());
                }
                AfterSync::Reply(operation) => self.reply_if_waiting(ctx, operation),
            }
        }
        self.log.force_if_needed(ctx);
        if !self.own_undelivered.is_empty() {
            self.retry_timer.arm(ctx, Timer::Retry, ctx.options().retry_interval);
        }
    }

    /// Replays one record of the broadcast layer after a restart. Raft replays its own records.
    fn replay_record(&mut self, ctx: &mut Ctx<'_>, record: &Record) {
        match *record {
            Record::Broadcast(envelope) => {
                self.envelope_by_operation.insert(envelope.operation(), envelope);
                self.own_undelivered.insert(envelope.id.number, envelope);
                ctx.fact(Fact::Broadcast { id: envelope.id, channel: envelope.channel });
            }
            Record::Delivered(envelope) => {
                *self.logged_delivery_counts.entry(envelope.channel).or_default() += 1;
                self.logged_delivery_ids.insert(envelope.id);
                let number = self.apply_delivery(ctx, envelope);
                ctx.fact(Fact::RecoveredDelivery { id: envelope.id, channel: envelope.channel, number });
            }
            Record::Raft(_) | Record::LostDisk => {}
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_majority_up(vec![
            ("own messages to deliver", self.own_undelivered.len()),
            ("unanswered requests", self.waiting_clients.len()),
        ])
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

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = quorate_consensus::raft_action_checks!(Process);
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] =
        &[StateVariable::new("waiting", "The node's own messages that it has not delivered."), state::DELIVERED];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default()
            .with("waiting", Datum::list(self.own_undelivered.values().map(|envelope| envelope.id)))
            .with("delivered", Datum::list(self.delivered.iter().map(|envelope| envelope.id)))
    }

    fn summary(&self) -> StateSummary {
        self.raft.server().summary()
    }

    fn new(node: NodeId, node_count: u32, options: &Options) -> Process {
        Process {
            has_lost_disk: false,
            log: Log::default(),
            raft: EmbeddedRaft::new(node, node_count, &options.raft.0),
            envelope_by_operation: ChunkMap::new(),
            own_undelivered: ChunkMap::new(),
            waiting_clients: ChunkSet::new(),
            logged_delivery_counts: ChunkMap::new(),
            logged_delivery_ids: ChunkSet::new(),
            delivered: Vec::new(),
            digest_by_channel: ChunkMap::new(),
            digest: 0,
            retry_timer: ResendTimer::default(),
            proposals: Resends::default(),
            proposed_to: None,
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.raft.0.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::LostDisk);
        if self.has_lost_disk {
            return ctx.exclude_from_convergence();
        }
        records.iter().for_each(|record| self.replay_record(ctx, record));
        self.log = Log::recovered(records.iter().filter(|record| !matches!(record, Record::Raft(_))).count());
        self.raft.recover(ctx, records, |record| if let Record::Raft(inner) = record { Some(inner) } else { None });
        ctx.report_digest(self.digest);
        // Deliver the entries that Raft has applied but that have no `Delivered` record yet.
        self.deliver_committed(ctx);
        self.run_durable_actions(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Raft(inner) => {
                self.raft.message(ctx, from, inner);
                self.deliver_committed(ctx);
            }
            Message::Propose(envelope) | Message::ProposeRetry(envelope) => self.submit_to_raft(ctx, envelope),
        }
        self.run_durable_actions(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Raft(inner) => {
                self.raft.timer(ctx, inner);
                self.deliver_committed(ctx);
            }
            Timer::Retry => {
                self.retry_timer.fired();
                for envelope in self.own_undelivered.clone().into_values() {
                    self.propose(ctx, envelope, Message::ProposeRetry);
                }
            }
        }
        self.run_durable_actions(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            _ if self.has_lost_disk => return ctx.refuse(operation),
            Request::Broadcast { channel, value } => self.broadcast(ctx, operation, channel, value),
            Request::Read { channel } => {
                let delivered = self.delivered.iter().filter(|envelope| envelope.channel == channel);
                ctx.reply(operation, Response::Values(delivered.map(|envelope| envelope.value).collect()));
            }
        }
        self.run_durable_actions(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        if self.has_lost_disk {
            return;
        }
        self.log.handle_synced(self.raft.durable_host_count(upto));
        self.raft.synced(ctx, upto);
        self.deliver_committed(ctx);
        self.run_durable_actions(ctx);
    }

    /// Recomputes the digest of the deliveries from scratch.
    fn replica_digest(&self) -> Option<u64> {
        let mut digest_by_channel: ChunkMap<u32, u64> = ChunkMap::new();
        for envelope in &self.delivered {
            let digest = digest_by_channel.entry(envelope.channel).or_default();
            *digest = (*digest, *envelope).wire_digest();
        }
        (!self.has_lost_disk).then(|| digest_by_channel.into_iter().map(|entry| entry.wire_digest()).fold(0, u64::wrapping_add))
    }

    fn retention(options: &Self::Options, record: &Record) -> Retention {
        if let Record::Raft(inner) = record { EmbeddedRaft::retention(&options.raft.0, inner) } else { Retention::Forever }
    }
}
