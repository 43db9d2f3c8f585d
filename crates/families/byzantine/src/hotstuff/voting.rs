//! Proposals, votes and quorum certificates (QCs): the rules that make HotStuff (Yin et al. 2019) safe.

use super::message::{Block, BlockContent, Message, Proposal, Qc, Record, vote_for_block};
use super::replica::{Ctx, Replica};
use crate::monitor::Fact;
use crate::options::Mistake;
use crate::vote::{Digest, Phase, Vote, verify_vote};
use quorate::prelude::{NodeId, Signed};

impl Replica {
    /// If this replica leads and a request awaits a decision, proposes a child of the block that the highest QC certifies.
    pub(super) fn propose(&mut self, ctx: &mut Ctx<'_>) {
        let (view, parent) = (self.hard_state.view, self.hard_state.high_qc.block());
        let must_propose = self.leader_of(view) == self.id && self.hard_state.proposed_view < view;
        if !must_propose || !self.block_tree.contains(parent) || !self.knows_highest_qc(ctx) {
            return;
        }
        let undecided_batches = || self.block_tree.undecided_branch(parent).map(|(_, block)| &block.batch);
        let batch = self.service.next_batch(ctx.options().batch_size_max, undecided_batches());
        // In chained HotStuff, replicas learn of a QC only from the next block, so a decision needs one more proposal.
        let must_announce_decision = self.is_chained && self.last_deciding_view == Some(self.hard_state.high_qc.view());
        if batch.is_empty() && !must_announce_decision && undecided_batches().all(|batch| batch.is_empty()) {
            return;
        }
        let block = Block::new(BlockContent { view, parent, batch });
        let proposal =
            Proposal { vote: ctx.sign(vote_for_block(Phase::Proposal, &block)), block, justify: self.hard_state.high_qc.clone() };
        self.hard_state.proposed_view = view;
        self.persist_hard_state(ctx);
        self.service.broadcast_including_self(ctx, &Message::Propose(proposal.clone()));
        self.last_proposal = Some(proposal);
    }

    /// Validates and buffers a proposal. `vote_on_proposals` casts the vote once the view has begun and the parent is known.
    pub(super) fn handle_proposal(&mut self, ctx: &mut Ctx<'_>, from: NodeId, proposal: Proposal) {
        let Proposal { vote, block, justify } = &proposal;
        let is_well_formed = **vote == vote_for_block(Phase::Proposal, block)
            && (block.parent == justify.block() || ctx.options().has_mistake(Mistake::UncheckedParent))
            && block.view > justify.view()
            && vote.signer() == self.leader_of(block.view);
        let is_new = !self.block_tree.contains(vote.digest) && self.buffered_proposals.get(&block.view) != Some(&proposal);
        if !is_well_formed || !is_new || !(from == self.id || verify_vote(ctx, vote)) || !self.verify_qc(ctx, justify) {
            return;
        }
        self.apply_qc(ctx, justify);
        // The limit stops a byzantine leader from filling memory with proposals for views far in the future.
        let may_buffer = block.view <= self.hard_state.view.saturating_add(self.node_count * self.views_per_leader)
            && !self.buffered_proposals.contains_key(&block.view);
        if may_buffer && self.service.verify_and_enqueue(ctx, &block.batch) {
            self.fetch_block_if_missing(ctx, from, justify);
            self.buffered_proposals.insert(block.view, proposal);
        }
    }

    /// Stores the buffered blocks whose parents are known, and votes for the current view's block if that is safe.
    pub(super) fn vote_on_proposals(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(Proposal { block, justify, .. }) = self.take_ready_proposal() {
            self.store_block(ctx, &block);
            for qc in [&justify, &self.hard_state.high_qc.clone()] {
                self.lock_and_decide(ctx, qc);
            }
            // The paper's safeNode predicate. If `justify` has the locked view, the parent is the locked block, because a view
            // has at most one certified block. If `justify` has a higher view, `justify` overrides the lock.
            let is_safe = justify.view() >= self.hard_state.locked_view || ctx.options().has_mistake(Mistake::IgnoresLock);
            if block.view == self.hard_state.view && is_safe {
                self.cast_vote(ctx, vote_for_block(Phase::Prepare, &block));
            }
        }
    }

    /// Removes and returns a buffered proposal whose view has begun and whose parent is known.
    fn take_ready_proposal(&mut self) -> Option<Proposal> {
        let mut due_proposals = self.buffered_proposals.range(..=self.hard_state.view);
        let (&view, _) = due_proposals.find(|(_, proposal)| self.block_tree.contains(proposal.block.parent))?;
        self.buffered_proposals.remove(&view)
    }

    /// In basic HotStuff, if the highest QC belongs to the current view, votes in the phase that follows the QC's phase.
    pub(super) fn vote_on_qc(&mut self, ctx: &mut Ctx<'_>) {
        let qc = &self.hard_state.high_qc;
        if !self.is_chained && qc.view() == self.hard_state.view {
            let phase = if qc.phase() == Phase::Prepare { Phase::PreCommit } else { Phase::Commit };
            self.cast_vote(ctx, Vote { phase, view: qc.view(), sequence: 0, digest: qc.block() });
        }
    }

    /// Signs and sends the vote, unless this replica has already voted in that phase or a later one.
    fn cast_vote(&mut self, ctx: &mut Ctx<'_>, vote: Vote) {
        if (vote.view, vote.phase) > self.hard_state.last_voted {
            self.hard_state.last_voted = (vote.view, vote.phase);
            self.persist_hard_state(ctx);
            let signed = ctx.sign(vote);
            self.service.outbox.send(ctx, self.vote_collector_of(vote.view), Message::Vote(signed.clone()));
            self.last_vote = Some(signed);
        }
    }

    /// The replica that aggregates the votes of `view`: that view's leader or, in chained HotStuff, the leader of the next view.
    pub(super) fn vote_collector_of(&self, view: u32) -> NodeId {
        self.leader_of(view.saturating_add(self.is_chained.into()))
    }

    /// Stores a vote, and aggregates a QC once a quorum has cast the same vote.
    pub(super) fn handle_vote(&mut self, ctx: &mut Ctx<'_>, from: NodeId, vote: Signed<Vote>) {
        if self.votes.contains(&vote) || !(from == self.id || verify_vote(ctx, &vote)) {
            return;
        }
        let unsigned_vote = *vote;
        self.votes.insert(vote);
        if (unsigned_vote.view, unsigned_vote.phase) > self.hard_state.high_qc.rank()
            && let Some(votes) = self.votes.matching_votes(unsigned_vote, ctx.options().quorum())
        {
            let qc = Qc(ctx.aggregate(&votes));
            if !self.is_chained {
                self.service.broadcast(ctx, &Message::Certified(qc.clone()));
            }
            self.apply_qc(ctx, &qc);
        }
    }

    /// Whether a quorum has signed `qc`. The QC of genesis and the known highest QC need no check.
    pub(super) fn verify_qc(&self, ctx: &mut Ctx<'_>, qc: &Qc) -> bool {
        let Some(certificate) = &qc.0 else { return true };
        *qc == self.hard_state.high_qc
            || ctx.options().has_mistake(Mistake::UncheckedCertificate)
            || ctx.verify_certificate(certificate, ctx.options().quorum())
    }

    /// Ignores `qc` unless it outranks the highest QC. Returns `false` only if `qc` does so but is invalid.
    pub(super) fn verify_and_apply_qc(&mut self, ctx: &mut Ctx<'_>, qc: &Qc) -> bool {
        if qc.rank() <= self.hard_state.high_qc.rank() {
            return true;
        }
        let is_valid = self.verify_qc(ctx, qc);
        if is_valid {
            self.apply_qc(ctx, qc);
        }
        is_valid
    }

    /// Updates the highest QC, the lock and the decided blocks from a valid QC. Then advances to the QC's view or, if the QC ends
    /// its view (a commit QC, or any QC in chained HotStuff), to the following view.
    pub(super) fn apply_qc(&mut self, ctx: &mut Ctx<'_>, qc: &Qc) {
        if qc.rank() > self.hard_state.high_qc.rank() {
            self.hard_state.high_qc = qc.clone();
        }
        self.lock_and_decide(ctx, qc);
        let view = qc.view().saturating_add(u32::from(self.is_chained || qc.phase() == Phase::Commit));
        if view > self.hard_state.view {
            self.enter_view(ctx, view);
            if !self.is_chained {
                self.send_new_view(ctx);
            }
        }
    }

    /// Applies the locking rule and the commit rule to a valid QC. See the table in [`super`] for basic and chained HotStuff.
    pub(super) fn lock_and_decide(&mut self, ctx: &mut Ctx<'_>, qc: &Qc) {
        let (locked_view, decided_block) = if self.is_chained {
            let mut branch = self.block_tree.branch(qc.block()).map(|(_, block)| block);
            let (_, parent, grandparent) = (branch.next(), branch.next(), branch.next());
            // A three-chain is three blocks in consecutive views. Views increase along a branch, so one comparison suffices.
            let three_chain_start = grandparent.filter(|block| block.view.saturating_add(2) == qc.view()).map(Digest::of);
            let decides_at_once = ctx.options().has_mistake(Mistake::DecidesOnOneChain);
            (parent.map(|block| block.view), if decides_at_once { Some(qc.block()) } else { three_chain_start })
        } else {
            let locked_view = match ctx.options().has_mistake(Mistake::LaggingLock) {
                true => self.block_tree.branch(qc.block()).nth(1).map(|(_, parent)| parent.view),
                false => Some(qc.view()),
            };
            (locked_view.filter(|_| qc.phase() >= Phase::PreCommit), (qc.phase() == Phase::Commit).then(|| qc.block()))
        };
        self.hard_state.locked_view = self.hard_state.locked_view.max(locked_view.unwrap_or(0));
        if let Some(block) = decided_block {
            self.decide(ctx, block, qc);
        }
    }

    /// Decides and executes the block `tip` and its undecided ancestors, oldest first.
    fn decide(&mut self, ctx: &mut Ctx<'_>, tip: Digest, qc: &Qc) {
        let blocks: Vec<(u32, Block)> = self.block_tree.undecided_branch(tip).cloned().collect();
        if blocks.is_empty() {
            return;
        }
        if !self.service.is_recovering {
            self.service.outbox.append(ctx, Record::Decided(qc.clone()));
        }
        for (height, block) in blocks.iter().rev() {
            if !self.service.is_recovering {
                ctx.fact(Fact::Decided { sequence: *height, digest: Digest::of(block), batch: block.batch.clone() });
            }
            if self.block_tree.decide(*height, block) && !block.batch.is_empty() {
                self.service.execute(ctx, &block.batch);
                self.last_deciding_view = Some(qc.view());
            }
        }
        (self.decision_qc, self.failed_view_count) = (qc.clone(), 0);
        self.buffered_proposals = self.buffered_proposals.split_off(&self.block_tree.decided_view());
    }
}
