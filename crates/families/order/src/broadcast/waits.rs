//! How long a process waits for acknowledgements and clocks, with `adaptive-resend`.

use super::message::Envelope;
use super::node::{Ctx, Process};
use super::options::Guarantee;
use crate::MessageId;
use quorate::retransmission::Resends;
use quorate_engine::NodeId;

/// An origin hears from the others after a round trip. The others hear from each other after half of one, because they all get
/// the message at about the same time. So the two cases have separate estimates.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Waits {
    own: Awaited,
    foreign: Awaited,
    /// Whether an acknowledgement has become unnecessary since the last round, without having arrived.
    pub(super) has_obsolete_acks: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Awaited {
    pub(super) acks: Resends<MessageId>,
    /// By the timestamp that the peer's clock must reach.
    pub(super) clocks: Resends<u64>,
}

impl Waits {
    pub(super) fn of(&mut self, ctx: &Ctx<'_>, id: MessageId) -> &mut Awaited {
        if id.origin == ctx.node() { &mut self.own } else { &mut self.foreign }
    }

    pub(super) fn both(&mut self) -> [&mut Awaited; 2] {
        [&mut self.own, &mut self.foreign]
    }
}

impl Process {
    pub(super) fn await_acks(&mut self, ctx: &mut Ctx<'_>, id: MessageId) {
        if ctx.options().adaptive_resend {
            for peer in ctx.others().iter().filter(|peer| self.ack_tracker.may_lack(id, *peer)) {
                let acks = &mut self.waits.of(ctx, id).acks;
                // A lazy process may have relayed the message before.
                acks.forget(peer, id);
                acks.sent(ctx, peer, id, ctx.options().resend_interval);
            }
        }
    }

    pub(super) fn await_clocks(&mut self, ctx: &mut Ctx<'_>, envelope: &Envelope) {
        let Envelope { id, timestamp, .. } = *envelope;
        if ctx.options().guarantee == Guarantee::Total && ctx.options().adaptive_resend {
            for peer in ctx.others().iter().filter(|peer| !self.hold_back_queue.is_complete_upto(*peer, timestamp)) {
                self.waits.of(ctx, id).clocks.sent(ctx, peer, timestamp, ctx.options().resend_interval);
            }
        }
    }

    /// Ends the waits that the announcements of `peer` have answered.
    pub(super) fn measure_clock(&mut self, ctx: &mut Ctx<'_>, peer: NodeId) {
        if let Some(timestamp) = self.hold_back_queue.complete_upto(peer) {
            for awaited in self.waits.both() {
                awaited.clocks.answered_upto(ctx, peer, timestamp);
            }
        }
    }

    /// The processes whose clocks the oldest waiting message has lacked for too long.
    pub(super) fn overdue_clocks(&mut self, ctx: &mut Ctx<'_>) -> Vec<NodeId> {
        let Some((timestamp, id)) = self.hold_back_queue.oldest() else { return Vec::new() };
        let (clocks, interval) = (&mut self.waits.of(ctx, id).clocks, ctx.options().resend_interval);
        let blocking = ctx.others().iter().filter(|peer| !self.hold_back_queue.is_complete_upto(*peer, timestamp));
        blocking.filter(|peer| clocks.try_resend(ctx, *peer, timestamp, interval)).collect()
    }
}
