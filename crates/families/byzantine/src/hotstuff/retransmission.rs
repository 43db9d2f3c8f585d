//! Retransmission and block transfer in HotStuff. A quorum certificate (QC) authenticates the certified block, and each block
//! contains its parent's digest, so the recipient of a chain of blocks need not trust the sender.

use super::message::{Block, HardState, Message, Qc, Status};
use super::replica::{Ctx, Replica};
use crate::vote::Digest;
use quorate::prelude::NodeId;

impl Replica {
    pub(super) fn status(&self) -> Status {
        Status {
            view: self.hard_state.view,
            requested_view: self.hard_state.requested_view,
            high_qc: self.hard_state.high_qc.clone(),
            has_high_qc_block: self.block_tree.contains(self.hard_state.high_qc.block()),
            decided_view: self.block_tree.decided_view(),
        }
    }

    /// If the block that `qc` certifies is missing, sends a `Status` to the peer `from`, which then replies with the block.
    pub(super) fn fetch_block_if_missing(&mut self, ctx: &mut Ctx<'_>, from: NodeId, qc: &Qc) {
        if !self.block_tree.contains(qc.block()) {
            self.service.outbox.send(ctx, from, Message::Status(self.status()));
        }
    }

    /// Sends a peer what it lacks according to `status`: certified blocks, and this replica's messages of the current view.
    pub(super) fn handle_status(&mut self, ctx: &mut Ctx<'_>, from: NodeId, status: &Status) {
        if !self.record_entered_view(ctx, from, status.view, &status.high_qc) {
            return;
        }
        self.handle_timeout(ctx, from, status.requested_view);
        let HardState { view, requested_view, ref high_qc, .. } = self.hard_state;
        let peer_lacks_high_qc =
            status.high_qc.rank() < high_qc.rank() || (!status.has_high_qc_block && self.block_tree.contains(high_qc.block()));
        let peer_lacks_decision =
            status.decided_view < self.block_tree.decided_view() && !(peer_lacks_high_qc && self.decision_qc == *high_qc);
        let mut replies = Vec::new();
        replies.extend(peer_lacks_decision.then(|| self.chain_message(&self.decision_qc, status.decided_view)));
        replies.extend(peer_lacks_high_qc.then(|| self.chain_message(high_qc, status.decided_view)));
        if !self.service.should_transfer(from, status.decided_view.into(), &replies) {
            replies.clear();
        }
        let is_current_view = |other_view: u32| other_view == view && view >= status.view;
        let proposal = self.last_proposal.clone().filter(|last| is_current_view(last.block.view) && high_qc.view() < view);
        let vote = self.last_vote.clone().filter(|vote| is_current_view(vote.view) && self.vote_collector_of(vote.view) == from);
        let timeout = (requested_view > status.view && requested_view > high_qc.view().saturating_add(1))
            .then_some(Message::Timeout { requested_view });
        let missed_messages = [proposal.map(Message::Propose), vote.map(Message::Vote), timeout];
        replies.extend(missed_messages.into_iter().flatten().map(|message| Message::Retransmitted(Box::new(message))));
        replies.into_iter().for_each(|reply| self.service.outbox.send(ctx, from, reply));
    }

    /// Builds a `Chain` of `qc`, the certified block and that block's ancestors. Omits the blocks of views up to `after_view`.
    fn chain_message(&self, qc: &Qc, after_view: u32) -> Message {
        let branch = self.block_tree.branch(qc.block()).map(|(_, block)| block);
        Message::Chain { qc: qc.clone(), blocks: branch.take_while(|block| block.view > after_view).cloned().collect() }
    }

    /// If `qc` is valid and `blocks` are the certified block and its ancestors (newest first), stores them and applies `qc`.
    pub(super) fn handle_chain(&mut self, ctx: &mut Ctx<'_>, qc: &Qc, blocks: &[Block]) {
        let expected_digests = std::iter::once(qc.block()).chain(blocks.iter().map(|block| block.parent));
        let is_linked = blocks.iter().zip(expected_digests).all(|(block, digest)| Digest::of(block) == digest);
        if is_linked && self.verify_qc(ctx, qc) {
            blocks.iter().rev().for_each(|block| self.store_block(ctx, block));
            self.apply_qc(ctx, qc);
        }
    }
}
