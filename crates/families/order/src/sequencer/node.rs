//! The actor of the sequencer protocols: its state and event dispatch. `ordering` implements the sequencer role and
//! `following` the receiver role. Each *channel* is ordered independently. In `takeover`, a candidate replaces
//! a failed sequencer: the candidate starts a new *epoch* and sends `Seal`, which asks replicas to reject earlier epochs.

use super::channel::Channel;
use super::epoch::Epoch;
use super::fact::Fact;
use super::following::Slot;
use super::message::{Envelope, Message, Progress, Record, Timer};
use super::options::{MessagePattern, Options};
use crate::MessageId;
use crate::checks::DeliveryMonitor;
use crate::log::Log;
use crate::request::{Request, Response};
use crate::state;
use quorate::prelude::*;
use std::rc::Rc;

pub(super) type Ctx<'a> = Context<'a, Process>;

/// A process that broadcasts and delivers messages, and may also be the sequencer of some channels.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Process {
    /// Whether this process has lost its disk and no longer takes part.
    pub(super) has_lost_disk: bool,
    pub(super) log: Log<AfterSync>,
    /// Indexed by channel. Channels that this process does not receive stay in their initial state.
    pub(super) channels: Vec<Channel>,
    /// Number of messages that this process has broadcast.
    pub(super) broadcast_count: u32,
    /// Messages that this process has broadcast but not yet delivered.
    pub(super) own_undelivered: ChunkMap<MessageId, OwnMessage>,
    /// Measures the time from a submission to its delivery, separately for each channel's first sequencer.
    pub(super) submissions: Resends<MessageId>,
    /// The message of each client operation that is awaiting delivery.
    message_by_operation: ChunkMap<OpId, MessageId>,
    /// The inverse of `message_by_operation`.
    operation_by_message: ChunkMap<MessageId, OpId>,
    pub(super) is_linger_timer_set: bool,
    /// Heartbeat intervals since each node's last heartbeat, indexed by node.
    pub(super) missed_heartbeats: Vec<u32>,
    /// Channels with accepted messages that have become durable and are not acknowledged yet.
    unacknowledged_channels: ChunkSet<u32>,
    /// XOR of `channel_digests`.
    pub(super) digest: u64,
    /// False if nodes subscribe to different channels, so that their digests cannot be compared.
    reports_digest: bool,
    /// Digest of the delivered messages of each channel.
    channel_digests: Vec<u64>,
}

/// One of this process's broadcasts, which the process resubmits until the message is delivered.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct OwnMessage {
    pub(super) envelope: Envelope,
    /// If true, the message was first sent during the current resend interval, and the next resend skips it.
    pub(super) was_sent_recently: bool,
}

/// An action deferred until its log record is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    /// Submit a message of this process for the first time.
    Submit(Envelope, OpId),
    /// Send to one node, which may be this one.
    Send { to: NodeId, message: Message, is_repeat: bool },
    /// Send to the other receivers of a channel.
    SendToChannel(u32, Message),
    /// Mark an accepted message as durable, unless a message from another epoch has replaced it.
    MarkDurable { channel: u32, number: u64, epoch: Epoch },
    /// Report the channel's first `delivery_count` deliveries.
    ReportDeliveries { channel: u32, delivery_count: usize },
    /// Answer the `Seal` of a takeover candidate with `Sealed`, which carries the entries after `delivered_upto`.
    AnswerSeal { candidate: NodeId, channel: u32, epoch: Epoch, delivered_upto: u64 },
}

impl Process {
    pub(super) fn channel_mut(&mut self, channel: u32) -> &mut Channel {
        &mut self.channels[channel as usize]
    }

    /// Sends to all other receivers of a channel.
    pub(super) fn send_to_channel(ctx: &mut Ctx<'_>, channel: u32, message: Message) {
        let (me, receivers) = (ctx.node(), ctx.options().placement.receivers(channel));
        ctx.multicast(receivers.iter().copied().filter(|node| *node != me), message);
    }

    /// Sends a message, or handles it immediately if it is addressed to this process.
    pub(super) fn send_or_handle(&mut self, ctx: &mut Ctx<'_>, to: NodeId, message: Message) {
        if to == ctx.node() {
            self.message(ctx, to, message);
        } else {
            ctx.send(to, message);
        }
    }

    /// Handles a client's broadcast request: logs the message, and submits it once it is durable.
    fn broadcast(&mut self, ctx: &mut Ctx<'_>, operation: OpId, channel: u32, value: u64) {
        let me = ctx.node();
        let placement = &ctx.options().placement;
        if !placement.is_receiver(channel, me) {
            // Redirect the client to a receiver that is not a sequencer. Choosing by the unique `value` spreads clients evenly.
            let targets: Vec<NodeId> =
                placement.receivers(channel).iter().copied().filter(|node| !placement.may_sequence(*node)).collect();
            return ctx.redirect(operation, targets[(value % targets.len() as u64) as usize]);
        }
        if self.message_by_operation.contains_key(&operation) {
            return; // A client retry. The delivery of the original will trigger the reply.
        }
        self.broadcast_count += 1;
        let id = MessageId { origin: me, number: self.broadcast_count };
        let envelope = Envelope { id, channel, value };
        self.message_by_operation.insert(operation, id);
        self.operation_by_message.insert(id, operation);
        self.log.append_and_defer(ctx, Record::Sent(envelope), AfterSync::Submit(envelope, operation));
        self.run_durable_actions(ctx);
    }

    /// Submits one of this process's messages for sequencing, using the configured `MessagePattern`.
    fn submit(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope, is_retry: bool) {
        let (channel, id) = (envelope.channel, envelope.id);
        let sequencer = self.channel_mut(channel).epoch.node;
        match ctx.options().pattern {
            MessagePattern::UnicastBroadcast => self.send_or_handle(ctx, sequencer, Message::Submit { envelope, is_retry }),
            MessagePattern::BroadcastBroadcast => {
                Process::send_to_channel(ctx, channel, Message::Body { envelope, is_retry });
                self.handle_body(ctx, envelope);
            }
            MessagePattern::UnicastUnicastBroadcast => {
                self.send_or_handle(ctx, sequencer, Message::RequestNumber { channel, id, is_retry })
            }
        }
    }

    /// Submits messages of this process again, because they are not delivered yet.
    pub(super) fn resubmit(&mut self, ctx: &mut Ctx<'_>, envelopes: Vec<Envelope>) {
        let is_retry = true;
        envelopes.into_iter().for_each(|envelope| self.submit(ctx, envelope, is_retry));
    }

    /// Runs the actions whose records are durable, and acknowledges the messages that have become durable.
    pub(super) fn run_durable_actions(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                AfterSync::Submit(envelope, operation) => {
                    ctx.attribute_to(operation);
                    if ctx.options().placement.all_nodes_deliver() {
                        ctx.report_accepted(operation, envelope.id);
                    }
                    ctx.fact(Fact::Broadcast(envelope));
                    self.own_undelivered.insert(envelope.id, OwnMessage { envelope, was_sent_recently: true });
                    self.submissions.sent(ctx, first_sequencer(ctx, envelope), envelope.id, ctx.options().resend_interval);
                    let is_retry = false;
                    self.submit(ctx, envelope, is_retry);
                }
                AfterSync::Send { to, message, is_repeat: true } if to != ctx.node() => ctx.resend(to, message),
                AfterSync::Send { to, message, .. } => self.send_or_handle(ctx, to, message),
                AfterSync::SendToChannel(channel, message) => Process::send_to_channel(ctx, channel, message),
                AfterSync::MarkDurable { channel, number, epoch } => {
                    if self.channel_mut(channel).mark_durable(number, epoch) {
                        self.unacknowledged_channels.insert(channel);
                    }
                }
                AfterSync::ReportDeliveries { channel, delivery_count } => self.report_deliveries(ctx, channel, delivery_count),
                AfterSync::AnswerSeal { candidate, channel, epoch, delivered_upto } => {
                    let entries = self.channel_mut(channel).entries_after(delivered_upto).into();
                    ctx.send(candidate, Message::Sealed { channel, epoch, entries });
                }
            }
        }
        while let Some(channel) = self.unacknowledged_channels.pop_first() {
            self.acknowledge_and_deliver(ctx, channel);
        }
        self.log.force_if_needed(ctx);
    }

    /// Reports the channel's first `delivery_count` deliveries, which are now durable, and replies to the waiting clients. If all
    /// nodes deliver every message, also reports this node's state to the simulator's convergence check.
    pub(super) fn report_deliveries(&mut self, ctx: &mut Ctx<'_>, channel: u32, delivery_count: usize) {
        while self.channel_mut(channel).durable_delivery_count < delivery_count {
            let channel_state = self.channel_mut(channel);
            let (number, envelope) = channel_state.deliveries[channel_state.durable_delivery_count];
            channel_state.durable_delivery_count += 1;
            self.add_to_digest(envelope);
            ctx.fact(Fact::Delivered { number, envelope });
            if self.own_undelivered.remove(&envelope.id).is_some() {
                self.submissions.answered(ctx, first_sequencer(ctx, envelope), envelope.id);
            }
            if ctx.options().placement.all_nodes_deliver() {
                ctx.report_applied(envelope.id);
            }
            if let Some(operation) = self.operation_by_message.remove(&envelope.id) {
                self.message_by_operation.remove(&operation);
                ctx.reply(operation, Response::Done);
            }
        }
        if self.reports_digest {
            ctx.report_digest(self.digest);
        }
    }

    /// Adds a delivered message to the digest of its channel, and updates the combined digest.
    pub(super) fn add_to_digest(&mut self, envelope: Envelope) {
        let channel_digest = &mut self.channel_digests[envelope.channel as usize];
        self.digest ^= *channel_digest;
        *channel_digest = extend_digest(*channel_digest, &envelope);
        self.digest ^= *channel_digest;
    }

    /// Sends a heartbeat, requests missing messages, and checks for failed sequencers.
    fn handle_heartbeat_timer(&mut self, ctx: &mut Ctx<'_>) {
        let me = ctx.node();
        let sequenced_channels = (0..).zip(&self.channels).filter(|(_, channel)| channel.is_sequencer());
        let progress: Rc<[Progress]> = sequenced_channels.map(|(index, channel)| channel.progress(index)).collect();
        let may_sequence = ctx.options().placement.may_sequence(me);
        if !progress.is_empty() || may_sequence && ctx.options().allows_takeover() {
            ctx.broadcast(Message::Heartbeat(progress));
        }
        self.missed_heartbeats.iter_mut().for_each(|missed| *missed = missed.saturating_add(1));
        for channel in 0..self.channels.len() as u32 {
            if ctx.options().placement.is_receiver(channel, me) {
                self.channel_mut(channel).requested_upto = 0;
                self.request_missing(ctx, channel);
                self.resend_stalled_grants(ctx, channel);
                if ctx.options().allows_takeover() && ctx.options().placement.replicas(channel).contains(&me) {
                    self.check_sequencer_timeout(ctx, channel);
                }
            }
        }
        ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat_interval);
    }

    /// Resubmits this process's messages that have stayed undelivered for a whole resend interval.
    fn handle_resend_timer(&mut self, ctx: &mut Ctx<'_>) {
        let envelope_if_overdue = |own: &mut OwnMessage| (!std::mem::take(&mut own.was_sent_recently)).then_some(own.envelope);
        let mut overdue: Vec<Envelope> = self.own_undelivered.values_mut().filter_map(envelope_if_overdue).collect();
        let interval = ctx.options().resend_interval;
        overdue.retain(|envelope| self.submissions.try_resend(ctx, first_sequencer(ctx, *envelope), envelope.id, interval));
        self.resubmit(ctx, overdue);
        self.run_durable_actions(ctx);
        ctx.set_timer(Timer::Resend, interval);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let bodies = self.channels.iter().map(|channel| channel.unsequenced_bodies.len()).sum();
        let leftovers = vec![
            ("own messages to deliver", self.own_undelivered.len()),
            ("unanswered requests", self.message_by_operation.len() + self.operation_by_message.len()),
            // The sender of such a message may be down.
            ("messages without a number", if rest.down_count == 0 { bodies } else { 0 }),
        ];
        let replica_count = rest.run.options.placement.replicas(0).len() as u32;
        rest.if_down_at_most(if rest.run.options.allows_takeover() { (replica_count - 1) / 2 } else { 0 }, leftovers)
    }
}

pub(super) fn first_sequencer(ctx: &Ctx<'_>, envelope: Envelope) -> NodeId {
    ctx.options().placement.replicas(envelope.channel)[0]
}

/// Extends the order-dependent digest of a channel by one delivery.
fn extend_digest(digest: u64, envelope: &Envelope) -> u64 {
    (digest, *envelope).wire_digest()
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

    const RULES: Rules<Self> = super::actions::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] = &[
        StateVariable::new("is-sequencer", "Whether the node orders some channel."),
        state::WAITING,
        StateVariable::new("delivered", "The messages in the order of delivery, one channel after the other."),
    ];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        let (mut waiting, mut delivered) = (ChunkSet::from_iter(self.own_undelivered.keys().copied()), Vec::new());
        for channel in &self.channels {
            let (durable, logging) = channel.deliveries.split_at(channel.durable_delivery_count);
            delivered.extend(durable.iter().map(|(_, envelope)| envelope.id));
            waiting.extend(logging.iter().map(|(_, envelope)| envelope.id).chain(channel.unsequenced_bodies.keys().copied()));
            waiting.extend(channel.accepted.values().map(|message| message.envelope.id));
        }
        delivered.iter().for_each(|id| _ = waiting.remove(id));
        State::default()
            .with("is-sequencer", self.channels.iter().any(Channel::is_sequencer))
            .with("waiting", Datum::list(waiting))
            .with("delivered", Datum::list(delivered))
    }

    fn summary(&self) -> StateSummary {
        let is_sequencer = self.channels.iter().any(Channel::is_sequencer);
        let epoch = self.channels.iter().map(|channel| u64::from(channel.epoch.round)).max().unwrap_or(0);
        let delivered = self.channels.iter().map(|channel| channel.durable_delivery_count as u64).sum();
        let role = if is_sequencer { "sequencer" } else { "" };
        StateSummary::new(role, [("epoch", epoch), ("delivered", delivered)]).highlighted_if(is_sequencer)
    }

    fn new(_: NodeId, node_count: u32, options: &Options) -> Process {
        let channel_count = options.placement.channel_count();
        Process {
            channels: (0..channel_count).map(|channel| Channel::new(options.placement.replicas(channel)[0])).collect(),
            missed_heartbeats: vec![0; node_count as usize],
            channel_digests: vec![0; channel_count as usize],
            reports_digest: options.placement.all_nodes_deliver(),
            ..Process::default()
        }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        if ctx.disk_is_new() {
            self.has_lost_disk = true;
            return ctx.exclude_from_convergence();
        }
        self.restore(ctx, records);
        ctx.set_timer_within(Timer::Heartbeat, 0, ctx.options().heartbeat_interval);
        ctx.set_timer(Timer::Resend, ctx.options().resend_interval);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Submit { envelope, .. } => self.sequence_message(ctx, envelope),
            Message::Body { envelope, .. } => self.handle_body(ctx, envelope),
            Message::RequestNumber { channel, id, .. } => self.handle_request_number(ctx, from, channel, id),
            Message::Grant { channel, epoch, number, id } => self.handle_grant(ctx, from, Slot { channel, epoch, number }, id),
            Message::Sequenced { channel, epoch, first, messages, is_retry } => {
                self.handle_sequenced(ctx, from, Slot { channel, epoch, number: first }, &messages, is_retry)
            }
            Message::SequenceNumbers { channel, epoch, first, ids } => {
                self.handle_sequence_numbers(ctx, from, Slot { channel, epoch, number: first }, &ids)
            }
            Message::Ack { channel, epoch, upto } => self.handle_ack(ctx, from, channel, epoch, upto),
            Message::Stable(progress) => self.handle_stable(ctx, from, progress),
            Message::RequestMissing { channel, first, upto } => self.retransmit(ctx, from, channel, first, upto),
            Message::Seal { channel, epoch, delivered_upto } => self.handle_seal(ctx, from, channel, epoch, delivered_upto),
            Message::Sealed { channel, epoch, entries } => self.handle_sealed(ctx, from, channel, epoch, &entries),
            // Adopt the sender's later epoch. There is nothing else to handle.
            Message::OutdatedEpoch { channel, epoch } => _ = self.adopt_or_reject_epoch(ctx, from, channel, epoch),
            Message::Heartbeat(progress_by_channel) => {
                self.missed_heartbeats[from.index()] = 0;
                progress_by_channel.iter().for_each(|progress| self.handle_progress(ctx, from, *progress));
            }
        }
        self.run_durable_actions(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Heartbeat => self.handle_heartbeat_timer(ctx),
            Timer::Resend => self.handle_resend_timer(ctx),
            Timer::Linger => {
                self.is_linger_timer_set = false;
                (0..self.channels.len() as u32).for_each(|channel| self.flush_batch(ctx, channel));
            }
        }
        self.run_durable_actions(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.handle_synced(upto);
        self.run_durable_actions(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        let options = ctx.options();
        match request {
            _ if self.has_lost_disk => ctx.refuse(operation),
            Request::Broadcast { channel: key, value } => self.broadcast(ctx, operation, options.channel_for_key(key), value),
            Request::Read { channel: key } => {
                let delivered = self.channel_mut(options.channel_for_key(key)).durable_deliveries();
                ctx.reply(operation, Response::Values(delivered.iter().map(|(_, envelope)| envelope.value).collect()));
            }
        }
    }

    fn replica_digest(&self) -> Option<u64> {
        let channel_digest =
            |channel: &Channel| channel.durable_deliveries().iter().map(|(_, envelope)| envelope).fold(0, extend_digest);
        (self.reports_digest && !self.has_lost_disk)
            .then(|| self.channels.iter().map(channel_digest).fold(0, |combined, digest| combined ^ digest))
    }
}
