//! When a process repeats an acknowledgement, a grant or a request for missing messages. Without `adaptive-resend` and
//! `tolerate-reordering`, it does so at every opportunity.

use super::node::Ctx;
use super::options::MessagePattern;
use quorate::retransmission::Resends;
use quorate::retransmission::reordering::ReorderWindow;

/// What a process awaits in one channel, by sequence number.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Waits {
    pub(super) reordering: ReorderWindow,
    /// The message under the granted number answers a grant.
    pub(super) grants: Resends<u64>,
    /// These two name this process as the peer, so that their estimates outlast a takeover.
    requests: Resends<u64>,
    acks: Resends<u64>,
    /// With `adaptive-resend`: the highest number that this epoch's sequencer has called stable.
    confirmed_upto: u64,
    /// Likewise, the number up to which that sequencer has all messages.
    available_upto: u64,
}

impl Waits {
    /// A new epoch gives the numbers a new meaning.
    pub(super) fn restart(&mut self) {
        self.reordering.restart();
        for resends in [&mut self.grants, &mut self.requests, &mut self.acks] {
            resends.retain(|_, _| false);
        }
        self.confirmed_upto = 0;
        self.available_upto = 0;
    }

    pub(super) fn acknowledged(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        if upto > self.confirmed_upto {
            self.acks.sent(ctx, ctx.node(), upto, ctx.options().heartbeat_interval);
        }
    }

    pub(super) fn confirmed(&mut self, ctx: &mut Ctx<'_>, durable_upto: u64, stable_upto: u64) {
        if ctx.options().adaptive_resend {
            self.confirmed_upto = self.confirmed_upto.max(stable_upto);
            self.available_upto = self.available_upto.max(durable_upto);
            self.acks.answered_upto(ctx, ctx.node(), stable_upto);
        }
    }

    pub(super) fn try_repeat_ack(&mut self, ctx: &mut Ctx<'_>, upto: u64) -> bool {
        !ctx.options().adaptive_resend
            || upto > self.confirmed_upto && self.acks.try_send(ctx, ctx.node(), upto, ctx.options().heartbeat_interval)
    }

    pub(super) fn received_upto(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.requests.answered_upto(ctx, ctx.node(), upto);
    }

    /// A gap needs no timer, because each later message and each heartbeat ask again.
    pub(super) fn try_request(&mut self, ctx: &mut Ctx<'_>, first_missing: u64, highest_known: u64) -> bool {
        let interval = ctx.options().heartbeat_interval;
        // If senders broadcast, the sequencer may lack the message too, and its silence would pass for a long round trip.
        let may_be_in_vain = ctx.options().pattern == MessagePattern::UnicastUnicastBroadcast
            && ctx.options().adaptive_resend
            && first_missing > self.available_upto;
        let is_lost =
            !ctx.options().tolerate_reordering || self.reordering.patience(ctx, first_missing, highest_known, interval) == 0;
        is_lost && !may_be_in_vain && self.requests.try_send(ctx, ctx.node(), first_missing, interval)
    }
}
