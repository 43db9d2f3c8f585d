//! Crash recovery for the sequencer protocols: rebuilds a process's state from its log.

use super::channel::{AcceptedMessage, Role, SequencerState};
use super::epoch::OnGap;
use super::fact::Fact;
use super::message::{Entry, Record};
use super::node::{Ctx, OwnMessage, Process};
use crate::log::Log;

impl Process {
    /// Restores this process's roles, deliveries and undelivered broadcasts from the log. On the first start, the log is empty.
    pub(super) fn restore(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let is_first_start = ctx.restarts() == 0 && records.is_empty();
        self.assume_initial_roles(ctx, is_first_start);
        self.log = Log::recovered(records.len());
        records.iter().for_each(|record| self.replay_record(record));
        for channel_id in 0..self.channels.len() as u32 {
            self.restore_deliveries(ctx, channel_id);
        }
        // If only some nodes deliver a channel, the states differ by design, so report nothing to the convergence check.
        let tracks_convergence = ctx.options().placement.all_nodes_deliver();
        // Report the undelivered broadcasts again, in case the node crashed between logging and reporting them.
        for OwnMessage { envelope, .. } in self.own_undelivered.values() {
            ctx.fact(Fact::Broadcast(*envelope));
            if tracks_convergence {
                ctx.report_applied(envelope.id);
            }
        }
        if tracks_convergence {
            ctx.report_digest(self.digest);
        }
    }

    /// Becomes the sequencer of the channels initially assigned to this node, unless a takeover was possible during a crash.
    fn assume_initial_roles(&mut self, ctx: &mut Ctx<'_>, is_first_start: bool) {
        let (me, options) = (ctx.node(), ctx.options());
        for (channel_id, channel) in (0..).zip(&mut self.channels) {
            if channel.epoch.node == me && (is_first_start || !options.allows_takeover()) {
                channel.role = Role::Sequencer(Box::new(SequencerState::new(1)));
                ctx.fact(Fact::BecameSequencer { channel: channel_id, epoch: channel.epoch });
            } else if channel.epoch.node == me {
                // The log may lack sequence numbers that this node assigned, so resuming as the sequencer could reuse them. Treat
                // this node's own epoch as timed out instead, which triggers a takeover.
                channel.missed_heartbeats = options.missed_heartbeats_max;
            }
        }
    }

    /// Rebuilds the state that derives from a channel's replayed deliveries, and reports the deliveries to the monitor.
    fn restore_deliveries(&mut self, ctx: &mut Ctx<'_>, channel_id: u32) {
        let channel = self.channel_mut(channel_id);
        if !ctx.options().allows_takeover() {
            // If no other node may take over as the sequencer, accepted messages are final, so deliver up to the first gap.
            channel.deliver_accepted(OnGap::Stop, |_, _| true);
        }
        channel.durable_delivery_count = channel.deliveries.len();
        // Delivered messages are stable: their sequence numbers are final.
        channel.stable_upto = channel.last_delivered();
        let highest_stored = channel.accepted.last_key_value().map_or(channel.last_delivered(), |(number, _)| *number);
        if let Some(sequencer) = channel.sequencer_state_mut() {
            sequencer.next_number = sequencer.next_number.max(highest_stored + 1);
        }
        for (number, envelope) in self.channel_mut(channel_id).deliveries.clone() {
            self.add_to_digest(envelope);
            self.own_undelivered.remove(&envelope.id);
            ctx.fact(Fact::RecoveredDelivery { number, envelope });
            if ctx.options().placement.all_nodes_deliver() {
                ctx.report_applied(envelope.id);
            }
        }
    }

    fn replay_record(&mut self, record: &Record) {
        match *record {
            Record::Sent(envelope) => {
                self.broadcast_count = envelope.id.number;
                self.own_undelivered.insert(envelope.id, OwnMessage { envelope, was_sent_recently: false });
            }
            Record::Promised { channel, epoch } => {
                let channel = self.channel_mut(channel);
                channel.epoch = channel.epoch.max(epoch);
            }
            Record::Accepted(Entry { number, epoch, envelope }) => {
                let channel = self.channel_mut(envelope.channel);
                let epoch = epoch.unwrap_or(channel.epoch);
                channel.epoch = channel.epoch.max(epoch);
                channel.insert_accepted(number, AcceptedMessage { epoch, envelope, is_durable: true });
            }
            Record::Granted { channel, number, id } => {
                let channel = self.channel_mut(channel);
                channel.sequencer_state_mut().expect("only a channel's sequencer logs Granted records").record_grant(id, number);
            }
            Record::Delivered { channel, upto } => {
                // `OnGap::Skip` also reproduces the deliveries of `Mistake::SkipsGaps`. Without that mistake there are no gaps.
                self.channel_mut(channel).deliver_accepted(OnGap::Skip, |number, _| number <= upto);
            }
        }
    }
}
