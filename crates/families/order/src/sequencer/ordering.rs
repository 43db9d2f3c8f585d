//! The sequencer role: assigns sequence numbers, optionally in batches, and tracks which messages are *stable*, that is, stored
//! by a majority. An *epoch* is the term of one sequencer.

use super::channel::AcceptedMessage;
use super::epoch::Epoch;
use super::message::{Entry, Envelope, Message, Record, Timer};
use super::node::{AfterSync, Ctx, Process, first_sequencer};
use super::options::{MessagePattern, Mistake};
use crate::MessageId;
use quorate_engine::NodeId;

/// Maximum number of messages in one retransmission.
const RETRANSMIT_BATCH_MAX: usize = 64;

impl Process {
    /// Adds a message to the current batch. A message that is already sequenced is instead retransmitted to its origin.
    pub(super) fn sequence_message(&mut self, ctx: &mut Ctx<'_>, envelope: Envelope) {
        let Envelope { id, channel, .. } = envelope;
        if let Some(number) = self.assigned_number(ctx, channel, id) {
            return self.retransmit(ctx, id.origin, channel, number, number);
        }
        let batch_size = ctx.options().batch_size as usize;
        let epoch = self.channel_mut(channel).epoch;
        let Some(sequencer) = self.channel_mut(channel).sequencer_state_mut() else { return };
        if !sequencer.batch_ids.insert(id) {
            return;
        }
        sequencer.batch.push(envelope);
        ctx.report_backlog("linger", (channel, epoch, ctx.restarts()), sequencer.batch.len() % batch_size);
        if sequencer.batch.len() >= batch_size || ctx.options().mistake == Some(Mistake::NoBatching) {
            self.flush_batch(ctx, channel);
        } else if !std::mem::replace(&mut self.is_linger_timer_set, true) {
            ctx.set_timer(Timer::Linger, ctx.options().batch_linger);
        }
    }

    /// The sequence number already assigned to the message, if any.
    fn assigned_number(&mut self, ctx: &mut Ctx<'_>, channel: u32, id: MessageId) -> Option<u64> {
        // `SequencesTwice` ignores numbers assigned in earlier epochs.
        let ignores_earlier_epochs = ctx.options().mistake == Some(Mistake::SequencesTwice);
        let channel_state = self.channel_mut(channel);
        let first_number = channel_state.sequencer_state_mut().map_or(1, |sequencer| sequencer.first_number);
        channel_state.number_by_id.get(&id).copied().filter(|number| !ignores_earlier_epochs || *number >= first_number)
    }

    /// Assigns sequence numbers to the current batch, and broadcasts the batch once it is durable.
    pub(super) fn flush_batch(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let epoch = self.channel_mut(channel).epoch;
        let Some(sequencer) = self.channel_mut(channel).sequencer_state_mut() else { return };
        if sequencer.batch.is_empty() {
            return;
        }
        let batch = std::mem::take(&mut sequencer.batch);
        sequencer.batch_ids.clear();
        ctx.report_backlog("linger", (channel, epoch, ctx.restarts()), 0);
        let first = sequencer.next_number;
        sequencer.next_number += batch.len() as u64;
        for (number, envelope) in (first..).zip(&batch) {
            self.accept_message(ctx, number, epoch, *envelope);
        }
        let message = if ctx.options().pattern == MessagePattern::BroadcastBroadcast {
            // The senders have already broadcast the message bodies, so send only the numbers.
            Message::SequenceNumbers { channel, epoch, first, ids: batch.iter().map(|envelope| envelope.id).collect() }
        } else {
            Message::Sequenced { channel, epoch, first, messages: batch.into(), is_retry: false }
        };
        self.log.defer_until_durable(AfterSync::SendToChannel(channel, message));
        self.log.force_if_needed(ctx);
    }

    /// Stores a message under its sequence number and appends it to the log.
    pub(super) fn accept_message(&mut self, ctx: &mut Ctx<'_>, number: u64, epoch: Epoch, envelope: Envelope) {
        self.channel_mut(envelope.channel).insert_accepted(number, AcceptedMessage { epoch, envelope, is_durable: false });
        self.channel_mut(envelope.channel).waits.grants.answered(ctx, envelope.id.origin, number);
        if envelope.id.origin == ctx.node() && epoch.node != ctx.node() {
            self.submissions.received(ctx, first_sequencer(ctx, envelope), envelope.id);
        }
        let record = Record::Accepted(Entry { number, epoch: Some(epoch), envelope });
        self.log.append_and_defer(ctx, record, AfterSync::MarkDurable { channel: envelope.channel, number, epoch });
        self.log.force_if_needed(ctx);
    }

    /// Grants (reserves) a sequence number for the sender's message. A retry gets the same number.
    pub(super) fn handle_request_number(&mut self, ctx: &mut Ctx<'_>, from: NodeId, channel: u32, id: MessageId) {
        if let Some(number) = self.assigned_number(ctx, channel, id) {
            return self.retransmit(ctx, from, channel, number, number);
        }
        let epoch = self.channel_mut(channel).epoch;
        let Some(sequencer) = self.channel_mut(channel).sequencer_state_mut() else { return };
        let earlier_grant = sequencer.unused_grants.get(&id).copied();
        let number = earlier_grant.unwrap_or(sequencer.next_number);
        sequencer.record_grant(id, number);
        let (grants, interval) = (&mut self.channel_mut(channel).waits.grants, ctx.options().heartbeat_interval);
        match earlier_grant {
            None => grants.sent(ctx, from, number, interval),
            Some(_) => grants.repeated(ctx, from, number, interval),
        }
        // If no other node may take over, the sequencer resumes its epoch after a restart, so log the grant.
        if earlier_grant.is_none() && !ctx.options().allows_takeover() {
            self.log.append(ctx, Record::Granted { channel, number, id });
        }
        let grant = Message::Grant { channel, epoch, number, id };
        self.log.defer_until_durable(AfterSync::Send { to: from, message: grant, is_repeat: earlier_grant.is_some() });
        self.log.force_if_needed(ctx);
    }

    /// Records a replica's cumulative acknowledgement. If more messages are now stable, announces and delivers them.
    pub(super) fn handle_ack(&mut self, ctx: &mut Ctx<'_>, from: NodeId, channel: u32, epoch: Epoch, upto: u64) {
        let replicas = ctx.options().placement.replicas(channel);
        let channel_state = self.channel_mut(channel);
        if channel_state.epoch != epoch || !replicas.contains(&from) {
            return;
        }
        let old_stable_upto = channel_state.stable_upto;
        let Some(sequencer) = channel_state.sequencer_state_mut() else { return };
        let acked_upto = sequencer.acked_upto.entry(from).or_default();
        *acked_upto = (*acked_upto).max(upto);
        // Most acknowledgements complete no majority, and need no sort.
        if sequencer.acked_upto.values().filter(|acked| **acked > old_stable_upto).count() <= replicas.len() / 2 {
            return;
        }
        let mut acked_numbers: Vec<u64> = sequencer.acked_upto.values().copied().collect();
        acked_numbers.sort_unstable_by(|a, b| b.cmp(a));
        // The median is the highest sequence number that a majority has acknowledged.
        channel_state.stable_upto = acked_numbers[replicas.len() / 2];
        Process::send_to_channel(ctx, channel, Message::Stable(channel_state.progress(channel)));
        self.deliver_ready(ctx, channel, epoch);
    }

    /// Retransmits the durable messages numbered `first..=upto` to `to`.
    pub(super) fn retransmit(&mut self, ctx: &mut Ctx<'_>, to: NodeId, channel: u32, first: u64, upto: u64) {
        let channel_state = self.channel_mut(channel);
        if !channel_state.is_sequencer() || to == ctx.node() {
            return;
        }
        let epoch = channel_state.epoch;
        let upto = if ctx.options().mistake == Some(Mistake::ResendsWholeTail) { u64::MAX } else { upto };
        let last = channel_state.durable_upto(epoch).min(upto);
        let messages: Vec<Envelope> =
            (first..=last).take(RETRANSMIT_BATCH_MAX).map_while(|number| channel_state.message_at(number)).collect();
        if !messages.is_empty() {
            ctx.send(to, Message::Sequenced { channel, epoch, first, messages: messages.into(), is_retry: true });
        }
    }
}
