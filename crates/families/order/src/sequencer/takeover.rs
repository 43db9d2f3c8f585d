//! Replaces a channel's failed sequencer with a *candidate*, which starts a new *epoch*. As in CORFU (Balakrishnan et al. 2012,
//! §2.4), the candidate *seals* a majority of the channel's replicas: they promise to reject earlier epochs, and report their
//! entries. The candidate continues after those entries. A majority has accepted every delivered message, and any two majorities
//! intersect, so delivered messages keep their sequence numbers (Lamport, "Paxos made simple", 2001).

use super::channel::{Role, SequencerState, Takeover};
use super::epoch::{Epoch, recover_order};
use super::fact::Fact;
use super::message::{Entry, Message, Record};
use super::node::{AfterSync, Ctx, Process};
use super::options::Mistake;
use quorate::candidate_backoff::CandidateBackoff;
use quorate::prelude::*;

/// Maximum number of recovered entries in one `Sequenced` message at the start of an epoch.
const RECOVERED_BATCH_MAX: usize = 64;

impl Process {
    /// Runs once per heartbeat interval. Starts a takeover if the sequencer has failed and this node is the next in line.
    pub(super) fn check_sequencer_timeout(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let (me, timeout_intervals) = (ctx.node(), ctx.options().missed_heartbeats_max);
        let channel_state = self.channel_mut(channel);
        match &mut channel_state.role {
            Role::Sequencer(_) => {}
            Role::TakingOver(takeover) => {
                takeover.elapsed_intervals += 1;
                if takeover.elapsed_intervals > 2 * timeout_intervals {
                    channel_state.role = Role::Follower;
                } else {
                    ctx.repeating(|ctx| self.send_seal(ctx, channel));
                }
            }
            Role::Follower => {
                channel_state.missed_heartbeats = channel_state.missed_heartbeats.saturating_add(1);
                // Each further timeout without a sequencer passes the turn to the next candidate.
                let missed = channel_state.missed_heartbeats;
                if u64::from(missed) > channel_state.backoff.scale(timeout_intervals.into())
                    && self.candidate_for_attempt(ctx, channel, missed / (timeout_intervals + 1) - 1) == me
                {
                    self.start_takeover(ctx, channel);
                }
            }
        }
    }

    /// Runs once per heartbeat interval on the sequencer. A `Grant` reserves a sequence number for a sender's message; resends
    /// each `Grant` whose message has not arrived. If a message stays missing, starts a new epoch to close the gap.
    pub(super) fn resend_stalled_grants(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let (timeout_intervals, allows_takeover) = (ctx.options().missed_heartbeats_max, ctx.options().allows_takeover());
        let channel_state = self.channel_mut(channel);
        let epoch = channel_state.epoch;
        let first_missing = channel_state.durable_upto(epoch) + 1;
        let Some(sequencer) = channel_state.sequencer_state_mut() else { return };
        let is_stalled = sequencer.stalled_number == first_missing && first_missing < sequencer.next_number;
        let stalled_intervals = if is_stalled { sequencer.stalled_intervals + 1 } else { 0 };
        sequencer.stalled_number = first_missing;
        sequencer.stalled_intervals = stalled_intervals;
        let (unused_grants, interval) = (sequencer.unused_grants.clone(), ctx.options().heartbeat_interval);
        // The patience begins with the first repeat of the grant, which `adaptive-resend` may postpone.
        let awaited = unused_grants.iter().find(|(_, number)| **number == first_missing);
        let postponed = awaited.map_or(0, |(id, _)| channel_state.waits.grants.timeout(ctx, id.origin, interval) / interval - 1);
        if u64::from(stalled_intervals) > u64::from(timeout_intervals) + postponed && allows_takeover {
            self.start_takeover(ctx, channel);
        } else if stalled_intervals > 0 {
            for (id, number) in unused_grants {
                if !self.channel_mut(channel).waits.grants.try_resend(ctx, id.origin, number, interval) {
                    continue;
                }
                let grant = Message::Grant { channel, epoch, number, id };
                // Wait until the grant is durable: a sequencer that forgets a granted number would assign it to another message.
                self.log.defer_until_durable(AfterSync::Send { to: id.origin, message: grant, is_repeat: true });
            }
        }
    }

    /// Returns the candidate for the given takeover attempt, counted from 0. Live replicas take turns, starting with those that
    /// have capacity for another channel.
    fn candidate_for_attempt(&self, ctx: &mut Ctx<'_>, channel: u32, attempt: u32) -> NodeId {
        let (me, options) = (ctx.node(), ctx.options());
        let is_up = |node: &NodeId| *node == me || self.missed_heartbeats[node.index()] <= options.missed_heartbeats_max;
        let load = |node: NodeId| self.channels.iter().filter(|channel| channel.epoch.node == node).count() as u32;
        let mut candidates: Vec<NodeId> = options.placement.replicas(channel).iter().copied().filter(is_up).collect();
        let capacity = options.placement.options.capacity(options.placement.sequencers().filter(is_up).count() as u32);
        candidates.compact_sort_by_key(|node| load(*node) >= capacity); // The sort is stable, so ties keep the placement order.
        candidates[attempt as usize % candidates.len()]
    }

    /// Starts collecting promises for a new epoch with this node as the sequencer.
    fn start_takeover(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let channel_state = self.channel_mut(channel);
        let epoch = Epoch { round: channel_state.epoch.round + 1, node: ctx.node() };
        channel_state.role = Role::TakingOver(Box::new(Takeover { epoch, promises: ChunkMap::new(), elapsed_intervals: 0 }));
        self.report_leaving_epoch(ctx);
        self.send_seal(ctx, channel);
        self.start_epoch_if_sealed(ctx, channel);
    }

    /// Tells the simulator that this node does not sequence. With several channels, the sequencers of the others go on.
    pub(super) fn report_leaving_epoch(&self, ctx: &mut Ctx<'_>) {
        if self.channels.len() == 1 {
            ctx.stand_aside();
        }
    }

    /// Sends `Seal` to the replicas that have not promised yet.
    fn send_seal(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let (me, replicas) = (ctx.node(), ctx.options().placement.replicas(channel));
        let channel_state = self.channel_mut(channel);
        let delivered_upto = channel_state.last_delivered();
        let Role::TakingOver(takeover) = &channel_state.role else { return };
        let not_promised = replicas.iter().copied().filter(|node| *node != me && !takeover.promises.contains_key(node));
        ctx.multicast(not_promised, Message::Seal { channel, epoch: takeover.epoch, delivered_upto });
    }

    /// Promises `epoch` to a candidate, and replies with the local entries once the promise is durable.
    pub(super) fn handle_seal(&mut self, ctx: &mut Ctx<'_>, from: NodeId, channel: u32, epoch: Epoch, delivered_upto: u64) {
        let options = ctx.options();
        let channel_state = self.channel_mut(channel);
        let current_epoch = channel_state.epoch;
        if epoch < current_epoch {
            return ctx.send(from, Message::OutdatedEpoch { channel, epoch: current_epoch });
        }
        // Do not let a candidate depose a live sequencer. Only the sequencer itself may then start a later epoch.
        let is_sequencer_alive = channel_state.missed_heartbeats <= options.missed_heartbeats_max / 2;
        if epoch > current_epoch && from != current_epoch.node && is_sequencer_alive {
            return;
        }
        if options.mistake != Some(Mistake::SkipsSeal) && epoch > channel_state.sealed_epoch {
            channel_state.sealed_epoch = epoch;
            if let Role::TakingOver(own) = &channel_state.role {
                // Two candidates whose seals cross both give up. Only the lower one backs off, or they would meet again.
                channel_state.backoff = CandidateBackoff::new(ctx.options().candidate_backoff);
                if epoch > own.epoch {
                    channel_state.backoff.note_contention(epoch.round.into());
                }
            }
            if epoch > current_epoch {
                channel_state.follow_epoch(epoch);
                self.report_leaving_epoch(ctx);
            }
            self.log.append(ctx, Record::Promised { channel, epoch });
            ctx.fact(Fact::SealedEpoch { channel, epoch });
        }
        self.log.defer_until_durable(AfterSync::AnswerSeal { candidate: from, channel, epoch, delivered_upto });
        self.log.force_if_needed(ctx);
    }

    pub(super) fn handle_sealed(&mut self, ctx: &mut Ctx<'_>, from: NodeId, channel: u32, epoch: Epoch, entries: &[Entry]) {
        if let Role::TakingOver(takeover) = &mut self.channel_mut(channel).role
            && takeover.epoch == epoch
        {
            takeover.promises.insert(from, entries.to_vec());
            self.start_epoch_if_sealed(ctx, channel);
        }
    }

    /// Starts the new epoch if a majority has promised. The candidate logs its own promise only now, so that it remains free to
    /// follow another sequencer while it waits for promises.
    fn start_epoch_if_sealed(&mut self, ctx: &mut Ctx<'_>, channel: u32) {
        let replica_count = ctx.options().placement.replicas(channel).len() as u32;
        let ignores_reported_entries = ctx.options().mistake == Some(Mistake::ContinuesFromOwnCounter);
        let channel_state = self.channel_mut(channel);
        let Role::TakingOver(takeover) = &channel_state.role else { return };
        // The `1 +` counts this node's own promise.
        if 1 + (takeover.promises.len() as u32) < majority(replica_count) {
            return;
        }
        let (epoch, delivered_upto) = (takeover.epoch, channel_state.last_delivered());
        let own_entries = channel_state.entries_after(delivered_upto);
        let delivered_ids = channel_state.deliveries.iter().map(|(_, envelope)| envelope.id).collect();
        let reported_entries = takeover.promises.values().flatten().filter(|_| !ignores_reported_entries);
        let recovered_entries =
            recover_order(delivered_upto, delivered_ids, own_entries.iter().chain(reported_entries), |envelope| envelope.id);
        channel_state.follow_epoch(epoch);
        channel_state.backoff.reset();
        let accepted_numbers: Vec<u64> = channel_state.accepted.keys().copied().collect();
        accepted_numbers.into_iter().for_each(|number| channel_state.discard_accepted(number));
        let mut sequencer = SequencerState::new(delivered_upto + recovered_entries.len() as u64 + 1);
        sequencer.acked_upto.insert(ctx.node(), delivered_upto);
        channel_state.role = Role::Sequencer(Box::new(sequencer));
        self.log.append(ctx, Record::Promised { channel, epoch });
        ctx.fact(Fact::BecameSequencer { channel, epoch });
        for entry in &recovered_entries {
            self.accept_message(ctx, entry.number, epoch, entry.envelope);
        }
        for chunk in recovered_entries.chunks(RECOVERED_BATCH_MAX) {
            let messages = chunk.iter().map(|entry| entry.envelope).collect();
            let message = Message::Sequenced { channel, epoch, first: chunk[0].number, messages, is_retry: true };
            self.log.defer_until_durable(AfterSync::SendToChannel(channel, message));
        }
        self.log.force_if_needed(ctx);
        let own_messages = self.own_undelivered.values().map(|own| own.envelope);
        let own_messages = own_messages.filter(|envelope| envelope.channel == channel).collect();
        self.resubmit(ctx, own_messages);
    }
}
