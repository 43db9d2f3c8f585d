//! Catch-up from peers in Multi-Paxos. A deposed leader cannot answer its clients until it learns whether their commands were
//! chosen. If the new leader is unreachable, the deposed leader fetches the chosen values from another server.

use super::message::{Message, Proposals, SharedSnapshot, Slot};
use super::server::{Candidate, Ctx, MultiPaxos, Role};
use quorate_engine::NodeId;

impl MultiPaxos {
    /// Asks `peer` for the chosen values that this server lacks, if a client is waiting for the outcome of a command.
    pub(super) fn request_catch_up(&self, ctx: Ctx<'_, '_>, peer: NodeId) {
        if !self.abandoned_commands.is_empty() {
            ctx.send(peer, Message::CatchUp(self.commit_index + 1));
        }
    }

    /// Sends a peer one batch of chosen values, preceded by the snapshot if slot `first_slot` has been compacted.
    pub(super) fn handle_catch_up_request(&mut self, ctx: Ctx<'_, '_>, from: NodeId, first_slot: Slot) {
        if first_slot > self.commit_index {
            return;
        }
        let snapshot = self.snapshot.clone().filter(|_| first_slot <= self.compacted_upto);
        if snapshot.is_some() && !self.should_send_snapshot(from, first_slot) {
            return;
        }
        let first_slot = snapshot.as_ref().map_or(first_slot, |snapshot| snapshot.last + 1);
        let chosen =
            self.acceptor.accepted_in_range(first_slot..self.commit_index + 1, None).take(ctx.options().batch_max).collect();
        ctx.send(from, Message::CatchUpResponse { snapshot, chosen });
    }

    /// Applies a peer's chosen values, and asks for the next batch if the commit index advanced.
    pub(super) fn handle_catch_up_response(
        &mut self,
        ctx: Ctx<'_, '_>,
        from: NodeId,
        snapshot: Option<SharedSnapshot>,
        chosen: Proposals,
    ) {
        // Ignore the response after winning an election. A higher ballot may have chosen these values in place of this server's
        // proposals. If this server announced the higher commit index, its followers would apply those losing proposals.
        if matches!(self.role, Role::Leader(_) | Role::Candidate(Candidate { has_quorum: true, .. })) {
            return;
        }
        let old_commit_index = self.commit_index;
        if let Some(snapshot) = snapshot.filter(|snapshot| snapshot.last > old_commit_index) {
            self.restore_snapshot(ctx, snapshot);
        }
        self.learn_chosen(ctx, chosen);
        if self.commit_index > old_commit_index {
            self.request_catch_up(ctx, from);
        }
    }
}
