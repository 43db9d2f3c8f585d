//! The data path of the token ring: broadcasts messages, accepts their sequence numbers, and delivers the messages. Each token
//! has its own *epoch*. A message is *stable* once a majority has accepted it, which makes its sequence number final.

use super::message::{Entry, Envelope, Message, Record, SequencedMessage, TokenPosition};
use super::monitor::Fact;
use super::node::{AfterSync, Ctx, Process};
use super::options::{Mistake, SequencingMode};
use super::total_order::Stability;
use crate::MessageId;
use crate::epoch::{Epoch, OnGap};
use crate::request::Response;
use quorate_engine::Wire;

impl Process {
    /// Stores a message under its sequence number, and logs the entry if it is new.
    pub(super) fn accept(&mut self, ctx: &mut Ctx<'_>, number: u64, epoch: Epoch, envelope: Envelope, stability: Stability) {
        if self.total_order.store(number, epoch, envelope, stability) {
            self.logged_epoch = self.logged_epoch.max(epoch);
            self.log.append_and_defer(ctx, Record::Accepted { number, epoch, envelope }, AfterSync::MarkDurable(number, epoch));
        }
    }

    /// Starts to broadcast one of this process's messages. Called once the message is durable. With a moving sequencer, the
    /// message is sent to all processes now; otherwise it waits for the token.
    pub(super) fn start_broadcast(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        ctx.report_accepted(envelope.operation, envelope.id);
        ctx.fact(Fact::Broadcast(envelope.id));
        self.undelivered.insert(envelope.id, envelope);
        if ctx.options().sequencing == SequencingMode::MovingSequencer {
            ctx.broadcast(Message::Data(envelope));
        }
        self.process_held_token(ctx);
    }

    /// Moving sequencer only: handles a message body, which may arrive before or after its sequence number.
    pub(super) fn handle_data(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        if self.total_order.is_delivered(envelope.id) {
            return;
        }
        self.undelivered.insert(envelope.id, envelope);
        if let Some((&number, &(epoch, _))) = self.numbers_awaiting_body.iter().find(|(_, (_, id))| *id == envelope.id) {
            self.numbers_awaiting_body.remove(&number);
            self.accept(ctx, number, epoch, envelope, Stability::Tentative);
        }
        self.process_held_token(ctx);
    }

    /// Returns `false` if `position.epoch` is outdated. Otherwise adopts that epoch, records the token position and the highest
    /// stable sequence number, and returns `true`.
    pub(super) fn adopt_epoch_unless_outdated(&mut self, ctx: &mut Ctx<'_>, position: TokenPosition, stable_upto: u64) -> bool {
        if position.epoch < self.promised_epoch {
            return false;
        }
        self.adopt_epoch(ctx, position.epoch);
        self.hear_of_token(ctx, position);
        self.total_order.mark_stable(position.epoch, stable_upto);
        true
    }

    /// Accepts a message with its sequence number. A stable message is final, so it is accepted even from an outdated epoch.
    pub(super) fn handle_sequenced(&mut self, ctx: &mut Ctx<'_>, message: SequencedMessage) {
        let SequencedMessage { position, stable_upto, entry } = message;
        let is_current_epoch = self.adopt_epoch_unless_outdated(ctx, position, stable_upto);
        let stability = Stability::of(&entry);
        if is_current_epoch || stability == Stability::Stable {
            self.numbers_awaiting_body.remove(&entry.number);
            self.accept(ctx, entry.number, position.epoch, entry.envelope, stability);
        }
        self.make_progress(ctx);
    }

    /// Moving sequencer only: handles a sequence number, which may arrive before the message body.
    pub(super) fn handle_sequence_number(&mut self, ctx: &mut Ctx<'_>, number: u64, epoch: Epoch, id: MessageId) {
        match self.undelivered.get(&id).copied() {
            Some(envelope) => self.accept(ctx, number, epoch, envelope, Stability::Tentative),
            None if self.total_order.is_delivered(id) => {}
            None => _ = self.numbers_awaiting_body.insert(number, (epoch, id)),
        }
        self.make_progress(ctx);
    }

    /// Wraps an entry for sending, piggybacking the token's last known position and the highest stable sequence number.
    pub(super) fn to_sequenced_message(&self, entry: Entry) -> SequencedMessage {
        let position = TokenPosition { epoch: self.promised_epoch, hop: self.last_seen_position.hop };
        SequencedMessage { position, stable_upto: self.total_order.highest_stable(), entry }
    }

    /// Delivers the messages that are ready. Each delivery is logged before it is reported.
    pub(super) fn deliver_ready(&mut self, ctx: &mut Ctx<'_>) {
        let on_gap = if ctx.options().mistake == Some(Mistake::SkipsGaps) { OnGap::Skip } else { OnGap::Stop };
        let required = if ctx.options().waits_for_majority() { Stability::Stable } else { Stability::Tentative };
        while let Some((number, envelope)) = self.total_order.next_delivery(self.promised_epoch, required, on_gap) {
            self.total_order.mark_delivered(number);
            self.numbers_awaiting_body.remove(&number);
            self.log.append_and_defer(ctx, Record::Delivered(number), AfterSync::ReportDelivery(number, envelope));
        }
    }

    /// Reports a durable delivery, and replies to the client if this process broadcast the message.
    pub(super) fn report_delivery(&mut self, ctx: &mut Ctx<'_>, number: u64, envelope: Envelope) {
        ctx.attribute_to(envelope.operation);
        self.record_delivery(ctx, envelope);
        ctx.fact(Fact::Delivered { number, id: envelope.id });
        ctx.report_digest(self.digest);
        if envelope.id.origin == ctx.node() {
            ctx.reply(envelope.operation, Response::Done);
        }
    }

    /// Applies a durable delivery to the in-memory state.
    pub(super) fn record_delivery(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        self.delivered.push(envelope);
        self.digest = extend_digest(self.digest, &envelope);
        self.undelivered.remove(&envelope.id);
        ctx.report_applied(envelope.id);
    }
}

/// Extends the order-dependent digest of the deliveries by one message.
pub(super) fn extend_digest(digest: u64, envelope: &Envelope) -> u64 {
    (digest, *envelope).wire_digest()
}
