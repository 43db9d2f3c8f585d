//! The actor of the ring protocols: its state, recovery and event dispatch. The module `data_path` broadcasts and delivers
//! messages, `token` circulates the token, and `regeneration` replaces a lost token. Each token has its own *epoch*. The message
//! `Seal` asks a process to *promise* an epoch, that is, to reject tokens of earlier epochs.

use super::data_path::extend_digest;
use super::message::{Envelope, Member, Message, Record, Timer, TokenPosition};
use super::monitor::{Fact, RingMonitor};
use super::options::{Options, SequencingMode};
use super::regeneration::Regeneration;
use super::token::{HeldToken, PassedToken};
use super::total_order::{Stability, TotalOrder};
use crate::MessageId;
use crate::epoch::Epoch;
use crate::log::{Log, is_disk_lost};
use crate::request::{Request, Response};
use crate::state;
use quorate::prelude::*;
use quorate_engine::trace::list_briefly;

pub(super) type Ctx<'a> = Context<'a, Process>;

/// A member of the ring.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Process {
    pub(super) log: Log<AfterSync>,
    /// Whether this process has lost its disk and no longer takes part.
    pub(super) has_lost_disk: bool,
    /// The `id.number` of the message that this process broadcast for each client operation.
    pub(super) message_number_by_operation: ChunkMap<OpId, u32>,
    /// Undelivered messages that this process may have to sequence: its own durable messages and, with a moving sequencer, those
    /// received from others.
    pub(super) undelivered: ChunkMap<MessageId, Envelope>,
    /// Moving sequencer only: sequence numbers that are waiting for their message bodies.
    pub(super) numbers_awaiting_body: ChunkMap<u64, (Epoch, MessageId)>,
    pub(super) total_order: TotalOrder,
    /// The durable deliveries. Index `i` holds sequence number `i + 1`.
    pub(super) delivered: Vec<Envelope>,
    /// The digest of `delivered`.
    pub(super) digest: u64,
    /// The highest promised epoch. Messages from earlier tokens are rejected.
    pub(super) promised_epoch: Epoch,
    /// The highest epoch in the log. It lags behind `promised_epoch` when the process has only heard of an epoch.
    pub(super) logged_epoch: Epoch,
    /// The token's latest known position (epoch and hop count).
    pub(super) last_seen_position: TokenPosition,
    /// The token's position when this process last received the token. Used to detect duplicates; reset by a restart.
    pub(super) last_received_position: Option<TokenPosition>,
    /// The token, while this process has it.
    pub(super) held_token: Option<HeldToken>,
    /// The token that this process has passed on, until the receiver acknowledges it.
    pub(super) passed_token: Option<PassedToken>,
    /// The last hand-over. It stays open after the process has given up, so that a late acknowledgement lengthens the timeout.
    pub(super) hand_overs: Resends<TokenPosition>,
    /// Pending requests to join the ring: the requester's (restart count, promised epoch).
    pub(super) join_requests: ChunkMap<NodeId, (u32, Epoch)>,
    /// Whether the token was seen within the last `Options::token_timeout`.
    pub(super) saw_token_recently: bool,
    /// The current attempt to replace a lost token, if any.
    pub(super) regeneration: Option<Regeneration>,
    /// The token's `next_number` at its previous visit. Messages below this number that are still missing are presumed lost.
    pub(super) next_number_at_last_visit: u64,
}

/// An action deferred until its log record is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    StartBroadcast(Envelope),
    /// Mark the message with this sequence number as durable, unless a message from another epoch has replaced it.
    MarkDurable(u64, Epoch),
    ReportDelivery(u64, Envelope),
    /// Broadcast the sequence numbers assigned during this visit of the token, then pass the token on.
    BroadcastNumbers(TokenPosition),
    SendSeal(Epoch),
    /// Answer a `Seal` with `Sealed`, which carries the entries after `delivered_upto`.
    AnswerSeal {
        to: NodeId,
        epoch: Epoch,
        delivered_upto: u64,
    },
    StartToken(Epoch),
    /// Acknowledge the token to its sender.
    AcknowledgeToken(NodeId, TokenPosition),
    SendToken(TokenPosition),
}

impl Process {
    /// Adopts `epoch` if it is later than the promised epoch, discarding the old epoch's token and any regeneration attempt.
    pub(super) fn adopt_epoch(&mut self, ctx: &mut Ctx<'_>, epoch: Epoch) {
        if epoch <= self.promised_epoch {
            return;
        }
        self.promised_epoch = epoch;
        if self.held_token.take().is_some() {
            ctx.cancel_timer(Timer::PassIdleToken);
        }
        if self.passed_token.take().is_some() {
            ctx.cancel_timer(Timer::ResendToken);
        }
        self.join_requests.clear();
        self.numbers_awaiting_body.clear();
        self.regeneration = None;
        self.next_number_at_last_visit = 0;
    }

    /// Delivers messages that are ready, and runs the actions whose records are durable.
    pub(super) fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        self.deliver_ready(ctx);
        self.log.force_if_needed(ctx);
        while let Some(action) = self.log.pop_ready_action() {
            match action {
                AfterSync::StartBroadcast(envelope) => self.start_broadcast(ctx, envelope),
                AfterSync::MarkDurable(number, epoch) => self.total_order.mark_durable(number, epoch),
                AfterSync::ReportDelivery(number, envelope) => self.report_delivery(ctx, number, envelope),
                AfterSync::BroadcastNumbers(position) => self.broadcast_numbers(ctx, position),
                AfterSync::SendSeal(epoch) => self.send_seal(ctx, epoch),
                AfterSync::AnswerSeal { to, epoch, delivered_upto } => self.answer_seal(ctx, to, epoch, delivered_upto),
                AfterSync::StartToken(epoch) => self.start_token(ctx, epoch),
                AfterSync::AcknowledgeToken(from, position) => self.acknowledge_token(ctx, from, position),
                AfterSync::SendToken(position) => self.send_logged_token(ctx, position),
            }
        }
        self.deliver_ready(ctx);
        self.log.force_if_needed(ctx);
    }

    /// Replays the log. Returns the last token record, if any; the token is logged only when regeneration is off.
    fn replay_log(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) -> Option<Record> {
        let mut token_record = None;
        for record in records {
            match *record {
                Record::Broadcast(envelope) => {
                    self.message_number_by_operation.insert(envelope.operation, envelope.id.number);
                    self.undelivered.insert(envelope.id, envelope);
                }
                Record::Accepted { number, epoch, envelope } => {
                    self.promised_epoch = self.promised_epoch.max(epoch);
                    self.total_order.store(number, epoch, envelope, Stability::Tentative);
                    self.total_order.mark_durable(number, epoch);
                }
                Record::Delivered(number) => {
                    if let Some(envelope) = self.total_order.mark_delivered(number) {
                        self.record_delivery(ctx, envelope);
                    }
                }
                Record::Promised(epoch) => self.promised_epoch = self.promised_epoch.max(epoch),
                Record::TokenReceived { .. } | Record::TokenPassed { .. } => token_record = Some(*record),
            }
        }
        token_record
    }

    /// Reports the recovered broadcasts and deliveries again, in case the crash preceded the first report. With a moving
    /// sequencer, also rebroadcasts the undelivered messages.
    fn reannounce_after_restart(&self, ctx: &mut Ctx<'_>) {
        for (operation, number) in &self.message_number_by_operation {
            let id = MessageId { origin: ctx.node(), number: *number };
            ctx.report_accepted(*operation, id);
            ctx.fact(Fact::Broadcast(id));
        }
        for (envelope, number) in self.delivered.iter().zip(1..) {
            ctx.fact(Fact::RecoveredDelivery { number, id: envelope.id });
        }
        ctx.report_digest(self.digest);
        if ctx.options().sequencing == SequencingMode::MovingSequencer {
            self.undelivered.values().for_each(|envelope| ctx.broadcast(Message::DataRetransmission(*envelope)));
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let leftovers = vec![
            ("messages to deliver", self.undelivered.len()),
            ("numbers without a message", self.numbers_awaiting_body.len()),
        ];
        if rest.run.options.regenerates_token() { rest.if_majority_up(leftovers) } else { rest.if_all_up(leftovers) }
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
    type Monitor = RingMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::invariants::CHECKS;
    const COST_CHECKS: CostChecks<Self> = super::limits::CHECKS;
    const STATE: &'static [StateVariable] =
        &[StateVariable::new("has-token", "Whether the node holds the token."), state::WAITING, state::DELIVERED];

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        State::default()
            .with("has-token", self.held_token.is_some())
            .with("waiting", Datum::list(self.undelivered.keys().copied()))
            .with("delivered", Datum::list(self.delivered.iter().map(|envelope| envelope.id)))
    }

    fn summary(&self) -> StateSummary {
        let role = if self.held_token.is_some() { "holds the token" } else { "" };
        StateSummary::new(role, [("delivered", self.delivered.len() as u64)]).highlighted_if(self.held_token.is_some())
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Process {
        Process::default()
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.has_lost_disk = is_disk_lost(ctx);
        if self.has_lost_disk {
            return ctx.exclude_from_convergence();
        }
        self.log = Log::recovered(records.len());
        let token_record = self.replay_log(ctx, records);
        self.last_seen_position.epoch = self.promised_epoch;
        self.logged_epoch = self.promised_epoch;
        self.reannounce_after_restart(ctx);
        self.join_ring(ctx, token_record);
        self.make_progress(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Data(envelope) | Message::DataRetransmission(envelope) => self.handle_data(ctx, envelope),
            Message::Sequenced(message) | Message::SequencedRetransmission(message) | Message::Recovered(message) => {
                self.handle_sequenced(ctx, message);
            }
            Message::SequenceNumber { position, stable_upto, number, id } => {
                if self.adopt_epoch_unless_outdated(ctx, position, stable_upto) {
                    self.handle_sequence_number(ctx, number, position.epoch, id);
                }
            }
            Message::Token(token) | Message::TokenRetransmission(token) => self.handle_token(ctx, from, token),
            Message::TokenAck(position) => {
                self.hand_overs.answered(ctx, from, position);
                self.handle_token_ack(ctx, position);
            }
            Message::Rejected { position, promised } => self.handle_rejected(ctx, position, promised),
            Message::Join { restarts, promised } => {
                self.join_requests.insert(from, (restarts, promised));
                self.process_held_token(ctx);
            }
            Message::Probe(position) => self.handle_probe(ctx, from, position),
            Message::TokenNotSeen(position) => self.handle_token_not_seen(ctx, from, position),
            Message::TokenSeen(position) => self.handle_token_seen(ctx, from, position),
            Message::Seal { epoch, delivered_upto } => self.handle_seal(ctx, from, epoch, delivered_upto),
            Message::Sealed { epoch, restarts, entries } => {
                self.handle_sealed(ctx, Member { node: from, restarts }, epoch, entries);
            }
        }
        self.make_progress(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::PassIdleToken => self.pass_token(ctx),
            Timer::ResendToken => self.resend_token(ctx),
            Timer::TokenTimeout => {
                self.saw_token_recently = false;
                // The random delay keeps processes from starting to regenerate the token at the same moment.
                ctx.set_timer_within(Timer::Regenerate, 0, ctx.options().token_timeout);
            }
            Timer::Regenerate if self.held_token.is_some() => self.reset_token_timeout(ctx),
            Timer::Regenerate => self.start_probe(ctx),
            Timer::ResendProbeOrSeal => self.resend_probe_or_seal(ctx),
        }
        self.make_progress(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.log.handle_synced(upto);
        self.make_progress(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if self.has_lost_disk {
            return ctx.refuse(operation);
        }
        match request {
            Request::Read { channel } => {
                let delivered = self.delivered.iter().filter(|envelope| envelope.channel == channel);
                ctx.reply(operation, Response::Values(delivered.map(|envelope| envelope.value).collect()));
            }
            Request::Broadcast { channel, value } => {
                let next_number = self.message_number_by_operation.len() as u32 + 1;
                // A client retry reuses the message number of the original request.
                let number = *self.message_number_by_operation.entry(operation).or_insert(next_number);
                let id = MessageId { origin: ctx.node(), number };
                if number == next_number {
                    let envelope = Envelope { id, operation, channel, value };
                    self.log.append_and_defer(ctx, Record::Broadcast(envelope), AfterSync::StartBroadcast(envelope));
                    self.make_progress(ctx);
                } else if self.delivered.iter().any(|envelope| envelope.id == id) {
                    ctx.reply(operation, Response::Done);
                }
            }
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(format!("deliveries [{}]", list_briefly(self.delivered.iter().map(|envelope| envelope.id))))
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.delivered.iter().fold(0, extend_digest))
    }
}
