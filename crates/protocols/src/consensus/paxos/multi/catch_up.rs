//! Catch-up from peers. A deposed leader cannot answer its clients until it learns whether their commands were chosen. If the
//! new leader is unreachable, the deposed leader fetches the chosen values from another server.

use super::message::{Message, Proposals, SharedSnapshot, Slot};
use super::server::{Candidate, Ctx, MultiPaxos, Role};
use quorate_engine::NodeId;

impl MultiPaxos {
    /// Asks `peer` for the chosen values that this server lacks, if a client is waiting for the outcome of a command.
    pub(super) fn request_catch_up(&self, ctx: Ctx<'_, '_>, peer: NodeId) {
        if !self.unanswered_operations.is_empty() {
            ctx.send(peer, Message::CatchUp(self.chosen_upto + 1));
        }
    }

    /// Sends a peer one batch of chosen values, preceded by the snapshot if slot `first` has been compacted.
    pub(super) fn handle_catch_up(&self, ctx: Ctx<'_, '_>, from: NodeId, first: Slot) {
        if first > self.chosen_upto {
            return;
        }
        let snapshot = self.snapshot.clone().filter(|snapshot| first <= snapshot.last);
        let chosen = self.acceptor.accepted_in(first..=self.chosen_upto, None).take(ctx.options().batch_max).collect();
        ctx.send(from, Message::CaughtUp { snapshot, chosen });
    }

    /// Applies a peer's chosen values, and asks for the next batch if they were new.
    pub(super) fn handle_caught_up(
        &mut self,
        ctx: Ctx<'_, '_>,
        from: NodeId,
        snapshot: Option<SharedSnapshot>,
        chosen: Proposals,
    ) {
        // Followers apply the leader's own proposals up to the leader's commit index. An election winner must therefore not
        // advance its commit index over slots in which a higher ballot may have chosen different values.
        if matches!(self.role, Role::Leader(_) | Role::Candidate(Candidate { has_majority: true, .. })) {
            return;
        }
        let previously_chosen = self.chosen_upto;
        if let Some(snapshot) = snapshot.filter(|snapshot| snapshot.last > previously_chosen) {
            self.restore_snapshot(ctx, snapshot);
        }
        self.learn_chosen(ctx, chosen);
        if self.chosen_upto > previously_chosen {
            self.request_catch_up(ctx, from);
        }
    }
}
