//! How long a replica waits: for answers, for a fast quorum, and for a coordinator.
//!
//! Only a coordinator can measure how long its rounds take. If they outlast `resend`, its heartbeats therefore ask the others for
//! patience. Otherwise they would recover its instances, and abort its commands, while it is still at work.

use super::message::{FIRST_BALLOT, Id, Message, Patience};
use super::options::Quorums;
use super::replica::{Ctx, Replica};
use crate::ballot::Ballot;
use quorate::prelude::{ChunkMap, ChunkSet, CompactSort, Nanos, NodeId};
use quorate::retransmission::Resends;

/// Names a request among those to one peer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Awaited {
    PreAccept(Id),
    Accept(Id, Ballot),
    Recover(Id, Ballot),
    Validate(Id, Ballot),
    CatchUp,
}

impl Awaited {
    pub(super) fn answered_by(message: &Message) -> Option<Awaited> {
        Some(match *message {
            Message::PreAcceptOk { id, .. } => Awaited::PreAccept(id),
            Message::AcceptOk { id, ballot } => Awaited::Accept(id, ballot),
            Message::RecoverOk { id, ballot, .. } => Awaited::Recover(id, ballot),
            Message::ValidateOk { id, ballot, .. } => Awaited::Validate(id, ballot),
            Message::CaughtUp(_) => Awaited::CatchUp,
            _ => return None,
        })
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Waits {
    pub(super) requests: Resends<Awaited>,
    /// The peers for which a fast quorum has waited in vain, and that have answered nothing since.
    pub(super) silent: ChunkSet<NodeId>,
    /// What each replica has asked for, unless that is nothing.
    patience: ChunkMap<NodeId, Nanos>,
}

impl Waits {
    pub(super) fn note_answer(&mut self, ctx: Ctx<'_, '_>, from: NodeId, awaited: Awaited) {
        self.requests.answered(ctx, from, awaited);
        self.silent.remove(&from);
    }

    pub(super) fn forget(&mut self, ctx: Ctx<'_, '_>, awaited: Awaited) {
        ctx.others().iter().for_each(|peer| self.requests.forget(peer, awaited));
    }

    /// The answers that come after a quorum are measured too, so a coordinator's requests stay open for a while.
    pub(super) fn forget_instance(&mut self, ctx: Ctx<'_, '_>, id: Id) {
        self.forget(ctx, Awaited::PreAccept(id));
        self.forget(ctx, Awaited::Accept(id, FIRST_BALLOT));
    }

    pub(super) fn patience_for(&self, owner: NodeId) -> Nanos {
        self.patience.get(&owner).copied().unwrap_or(0)
    }

    /// Returns whether the patience has grown.
    fn set_patience(&mut self, owner: NodeId, patience: Nanos) -> bool {
        let before = if patience == 0 { self.patience.remove(&owner) } else { self.patience.insert(owner, patience) };
        patience > before.unwrap_or(0)
    }

    /// Asks for two timeouts of a fast quorum: a large commit takes as long as the round before it. Ignores small changes, because
    /// each rise postpones recoveries. Returns whether there was one.
    pub(super) fn review_own_patience(&mut self, ctx: Ctx<'_, '_>, may_fall: bool) -> bool {
        let resend = ctx.options().resend;
        let heard = ctx.others().iter().filter(|peer| !self.silent.contains(peer));
        let mut timeouts = Vec::from_iter(heard.map(|peer| self.requests.patience(ctx, peer, resend)));
        timeouts.compact_sort();
        timeouts.truncate(Quorums::of(ctx.nodes()).fast - 1);
        let needed = timeouts.last().filter(|timeout| **timeout > resend).map_or(0, |timeout| timeout.saturating_mul(2));
        let asked = self.patience_for(ctx.node());
        let is_changed = needed > asked + asked / 4 || may_fall && needed < asked / 2;
        is_changed && self.set_patience(ctx.node(), needed)
    }
}

impl Replica {
    pub(super) fn heartbeat(&self, ctx: Ctx<'_, '_>) -> Message {
        let patience = Patience(self.waits.patience_for(ctx.node()));
        Message::Heartbeat { committed: self.instances.committed_prefix.clone(), patience }
    }

    /// Call this when a round has outlasted `resend`. The patience falls only with a heartbeat that tells of it.
    pub(super) fn ask_for_patience(&mut self, ctx: Ctx<'_, '_>) {
        if self.waits.review_own_patience(ctx, false) {
            let heartbeat = self.heartbeat(ctx);
            ctx.broadcast(heartbeat);
        }
    }

    pub(super) fn grant_patience(&mut self, ctx: Ctx<'_, '_>, owner: NodeId, Patience(patience): Patience) {
        if self.waits.set_patience(owner, patience) && patience > ctx.options().recovery_timeout {
            let is_watched = |id: &Id| self.recoveries.contains(*id) && self.owner(*id) == owner;
            for id in Vec::from_iter(self.instances.open.keys().copied().filter(is_watched)) {
                self.restart_recovery_timeout(ctx, id);
            }
        }
    }
}
