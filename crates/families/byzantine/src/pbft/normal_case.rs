//! PBFT's normal case: pre-prepare and prepare order requests within a view, and commit makes that order survive view changes.

use super::message::{Committed, Message, PrePrepare, Prepared, Record};
use super::replica::{Ctx, Replica};
use crate::monitor::Fact;
use crate::options::Mistake;
use crate::vote::{Batch, Digest, Phase, Vote, verify_vote};
use quorate::prelude::{NodeId, Signed};

/// Replicas accept only sequence numbers between the low water mark (the stable checkpoint) and the high water mark, so that a
/// byzantine primary cannot fill their logs. This is the size of that window, in checkpoint intervals.
const WINDOW_CHECKPOINT_INTERVALS: u32 = 4;

impl Replica {
    fn is_within_water_marks(&self, ctx: &mut Ctx<'_>, sequence: u32) -> bool {
        let low_water_mark = self.stable_sequence();
        sequence > low_water_mark && sequence - low_water_mark <= WINDOW_CHECKPOINT_INTERVALS * ctx.options().checkpoint_interval
    }

    /// The current view's pre-prepares that have not been executed yet.
    pub(super) fn unexecuted_pre_prepares(&self) -> impl DoubleEndedIterator<Item = &PrePrepare> {
        let accepted = self.slots.range(self.last_executed + 1..).filter_map(|(_, slot)| slot.pre_prepare.as_ref());
        accepted.filter(|pre_prepare| pre_prepare.vote.view == self.view)
    }

    fn unproposed_count(&self) -> usize {
        let proposed_count = self.unexecuted_pre_prepares().map(|pre_prepare| pre_prepare.batch.len()).sum();
        self.service.pending_requests.len().saturating_sub(proposed_count)
    }

    /// As primary, assigns sequence numbers to pending requests. Uses only half of the window between the water marks, because
    /// the backups' stable checkpoints may lag.
    pub(super) fn propose(&mut self, ctx: &mut Ctx<'_>) {
        while self.is_primary() && !self.service.pending_requests.is_empty() {
            let last_assigned = self.unexecuted_pre_prepares().next_back().map_or(self.last_executed, |last| last.vote.sequence);
            let sequence = last_assigned.max(self.new_view_max_sequence) + 1;
            let sequence_max = self.stable_sequence() + WINDOW_CHECKPOINT_INTERVALS / 2 * ctx.options().checkpoint_interval;
            let pipeline_max = ctx.options().pipeline_max;
            let is_full = pipeline_max > 0 && sequence - self.last_executed > pipeline_max;
            ctx.report_backlog("pipeline", self.view, if is_full { self.unproposed_count() } else { 0 });
            if sequence > sequence_max || is_full {
                return;
            }
            let in_flight = self.unexecuted_pre_prepares().map(|pre_prepare| &pre_prepare.batch);
            let batch = self.service.next_batch(ctx.options().batch_size_max, in_flight);
            if batch.is_empty() {
                return;
            }
            let pre_prepare = sign_pre_prepare(ctx, self.view, sequence, batch);
            self.log_and_apply(ctx, Record::Accepted(pre_prepare.clone()));
            self.service.broadcast(ctx, &Message::PrePrepare(pre_prepare));
            self.advance_slot(ctx, sequence);
        }
    }

    /// Whether the primary of the pre-prepare's view has signed the pre-prepare, and the signed digest matches the batch.
    pub(super) fn verify_pre_prepare(&self, ctx: &mut Ctx<'_>, PrePrepare { vote, batch }: &PrePrepare) -> bool {
        vote.phase == Phase::Proposal
            && vote.signer() == self.primary_of(vote.view)
            && vote.digest == Digest::of(batch)
            && verify_vote(ctx, vote)
    }

    /// Accepts the primary's first valid pre-prepare for a sequence number in this view, and broadcasts a prepare.
    pub(super) fn handle_pre_prepare(&mut self, ctx: &mut Ctx<'_>, pre_prepare: PrePrepare) {
        let Vote { view, sequence, .. } = *pre_prepare.vote;
        let is_for_active_view = self.is_view_active && view == self.view;
        if !is_for_active_view || sequence <= self.new_view_max_sequence || !self.is_within_water_marks(ctx, sequence) {
            return;
        }
        let accepted = self.slots.get(&sequence).and_then(|slot| slot.pre_prepare.as_ref());
        // Verify even a conflicting pre-prepare: verification reports it to the monitor, which detects equivocating primaries.
        if accepted == Some(&pre_prepare) || !self.verify_pre_prepare(ctx, &pre_prepare) {
            return;
        }
        let is_first_in_view =
            accepted.is_none_or(|accepted| accepted.vote.view < view) || ctx.options().has_mistake(Mistake::VotesTwice);
        if is_first_in_view && self.service.verify_and_enqueue(ctx, &pre_prepare.batch) {
            self.log_and_apply(ctx, Record::Accepted(pre_prepare));
            self.send_prepare(ctx, sequence);
        }
    }

    /// As a backup, broadcasts a prepare for the current view's pre-prepare, if any. Then checks whether the slot has a quorum.
    pub(super) fn send_prepare(&mut self, ctx: &mut Ctx<'_>, sequence: u32) {
        if let Some(pre_prepare) = self.current_pre_prepare(sequence).filter(|_| !self.is_primary()) {
            self.broadcast_vote(ctx, Vote { phase: Phase::Prepare, ..*pre_prepare.vote });
        }
        self.advance_slot(ctx, sequence);
    }

    pub(super) fn broadcast_vote(&mut self, ctx: &mut Ctx<'_>, vote: Vote) {
        let message = Message::Vote(ctx.sign(vote));
        self.service.broadcast_including_self(ctx, &message);
    }

    fn current_pre_prepare(&self, sequence: u32) -> Option<&PrePrepare> {
        self.slots.get(&sequence)?.pre_prepare.as_ref().filter(|accepted| self.is_view_active && accepted.vote.view == self.view)
    }

    /// Stores a prepare, commit or checkpoint vote, and checks whether the vote completes a quorum.
    pub(super) fn handle_vote(&mut self, ctx: &mut Ctx<'_>, from: NodeId, vote: Signed<Vote>) {
        let Vote { phase, view, sequence, .. } = *vote;
        let is_useful = match phase {
            // Votes for later views are kept, because they may overtake the new-view message.
            Phase::Prepare => view >= self.view && vote.signer() != self.primary_of(view),
            Phase::Commit => view >= self.view,
            // Checkpoints belong to no view, so their votes carry view 0.
            Phase::Checkpoint => view == 0,
            Phase::Proposal | Phase::PreCommit => false,
        };
        let slot = self.slots.get(&sequence);
        let is_new = slot.map_or_else(|| self.is_within_water_marks(ctx, sequence), |slot| !slot.votes.contains(&vote));
        if is_useful && is_new && (from == self.id || verify_vote(ctx, &vote)) {
            self.slot_mut(sequence).votes.insert(vote);
            match phase {
                Phase::Checkpoint => self.try_stabilise_checkpoint(ctx, sequence),
                _ => self.advance_slot(ctx, sequence),
            }
        }
    }

    /// Advances the slot (log entry) of `sequence` to the paper's *prepared* and *committed-local* states as the quorums arrive.
    fn advance_slot(&mut self, ctx: &mut Ctx<'_>, sequence: u32) {
        let Some(pre_prepare) = self.current_pre_prepare(sequence).cloned() else { return };
        let (view, quorum) = (self.view, ctx.options().quorum());
        let [prepare, commit] = [Phase::Prepare, Phase::Commit].map(|phase| Vote { phase, ..*pre_prepare.vote });
        if self.slot_mut(sequence).prepared.as_ref().is_none_or(|prepared| prepared.pre_prepare.vote.view < view) {
            // The pre-prepare counts as the primary's vote.
            let Some(prepares) = self.slot_mut(sequence).votes.matching_votes(prepare, quorum - 1) else { return };
            self.log_and_apply(ctx, Record::Prepared(Prepared { pre_prepare: pre_prepare.clone(), prepares }));
            self.broadcast_vote(ctx, commit);
        }
        let commits_needed = if ctx.options().has_mistake(Mistake::NoCommitPhase) { 0 } else { quorum };
        let slot = self.slot_mut(sequence);
        if slot.committed.is_none()
            && let Some(commits) = slot.votes.matching_votes(commit, commits_needed)
        {
            self.commit(ctx, Committed { view, sequence, batch: pre_prepare.batch, commits });
        }
    }

    /// Records the decision on a sequence number, and executes the batches that are now ready.
    pub(super) fn commit(&mut self, ctx: &mut Ctx<'_>, committed: Committed) {
        let Committed { sequence, batch, .. } = &committed;
        ctx.fact(Fact::Decided { sequence: *sequence, digest: Digest::of(batch), batch: batch.clone() });
        self.log_and_apply(ctx, Record::Committed(committed));
        self.execute_committed(ctx);
    }

    /// Executes committed batches in order. If execution lags behind the stable checkpoint, first installs that checkpoint.
    pub(super) fn execute_committed(&mut self, ctx: &mut Ctx<'_>) {
        if self.last_executed < self.stable_sequence() {
            self.service.install_snapshot(ctx, &self.stable_checkpoint.snapshot);
            self.last_executed = self.stable_sequence();
        }
        while let Some(committed) = self.slots.get(&(self.last_executed + 1)).and_then(|slot| slot.committed.as_ref()) {
            self.service.execute(ctx, &committed.batch);
            self.last_executed += 1;
            if self.last_executed.is_multiple_of(ctx.options().checkpoint_interval) {
                self.take_checkpoint(ctx);
            }
        }
    }
}

pub(super) fn sign_pre_prepare(ctx: &mut Ctx<'_>, view: u32, sequence: u32, batch: Batch) -> PrePrepare {
    PrePrepare { vote: ctx.sign(Vote { phase: Phase::Proposal, view, sequence, digest: Digest::of(&batch) }), batch }
}
