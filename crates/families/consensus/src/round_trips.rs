//! The option `adaptive-resend` of Raft and Multi-Paxos: a leader repeats entries only when their acknowledgement is overdue.

use quorate::retransmission::Resends;
use quorate_engine::{Actor, Context, Nanos, NodeId};

/// Stands for a request for votes or promises. Like an append, it takes a round trip and a forced write, so a new leader already
/// has a measurement.
pub(crate) const CAMPAIGN: u64 = u64::MAX;

/// A server's unanswered requests, by follower and position in the log. Without the option, each call costs one test.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct RoundTrips {
    resends: Option<Resends<u64>>,
    heartbeat_interval: Nanos,
}

impl RoundTrips {
    pub(crate) fn of<A: Actor>(ctx: &Context<'_, A>, heartbeat_interval: Nanos) -> RoundTrips {
        RoundTrips { resends: A::adapts_resends(ctx.options()).then(Resends::default), heartbeat_interval }
    }

    pub(crate) fn start_campaign<A: Actor>(&mut self, ctx: &mut Context<'_, A>) {
        self.retain(|_, _| false);
        self.sent_to_all(ctx, CAMPAIGN);
    }

    #[inline]
    pub(crate) fn sent_to_all<A: Actor>(&mut self, ctx: &mut Context<'_, A>, position: u64) {
        if self.resends.is_some() {
            ctx.others().iter().for_each(|peer| self.sent(ctx, peer, position));
        }
    }

    #[inline]
    pub(crate) fn sent<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, position: u64) {
        if let Some(resends) = &mut self.resends {
            resends.sent(ctx, peer, position, self.heartbeat_interval);
        }
    }

    #[inline]
    pub(crate) fn answered<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, position: u64) {
        if let Some(resends) = &mut self.resends {
            resends.answered(ctx, peer, position);
        }
    }

    #[inline]
    pub(crate) fn answered_upto<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, position: u64) {
        if let Some(resends) = &mut self.resends {
            resends.answered_upto(ctx, peer, position);
        }
    }

    pub(crate) fn try_resend<A: Actor>(&mut self, ctx: &mut Context<'_, A>, peer: NodeId, position: u64) -> bool {
        self.resends.as_mut().is_none_or(|resends| resends.try_resend(ctx, peer, position, self.heartbeat_interval))
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(NodeId, u64) -> bool) {
        if let Some(resends) = &mut self.resends {
            resends.retain(keep);
        }
    }
}
