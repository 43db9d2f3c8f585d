//! PBFT view changes (Castro and Liskov 1999). A batch that committed anywhere is prepared at f+1 honest replicas, so any quorum
//! of view-change messages reports the batch. The new primary must propose that batch again under the same sequence number.

use super::checkpoints::verify_checkpoint;
use super::message::{Message, NewView, PrePrepare, Prepared, Record, ViewChange};
use super::normal_case::sign_pre_prepare;
use super::replica::{Ctx, Replica, TimerPurpose};
use crate::monitor::Fact;
use crate::options::{Mistake, Options};
use crate::service::Timer;
use crate::vote::{Batch, Phase, Vote, empty_batch, highest_view_reached_by, verify_votes};
use quorate::prelude::{ChunkSet, NodeId, Signed};

impl Replica {
    /// Keeps the view timer running for one pending request until that request is executed, and then times the oldest remaining
    /// request. A primary therefore cannot starve one request by serving others.
    pub(super) fn update_view_timer(&mut self, ctx: &mut Ctx<'_>) {
        match self.view_timer_purpose {
            _ if !self.is_view_active => return,
            Some(TimerPurpose::Execution(operation)) if self.service.pending_requests.contains_key(&operation) => return,
            Some(TimerPurpose::Execution(_)) => self.failed_view_count = 0,
            Some(TimerPurpose::NewView) | None => {}
        }
        self.set_view_timer(ctx, self.service.pending_requests.keys().next().copied().map(TimerPurpose::Execution));
    }

    /// Restarts the view timer for `purpose`, or stops the timer if `purpose` is `None`.
    fn set_view_timer(&mut self, ctx: &mut Ctx<'_>, purpose: Option<TimerPurpose>) {
        match (self.view_timer_purpose, purpose) {
            (_, Some(_)) => ctx.set_timer(Timer::View, ctx.options().view_timeout_after(self.failed_view_count)),
            (Some(_), None) => ctx.cancel_timer(Timer::View),
            (None, None) => {}
        }
        self.view_timer_purpose = purpose;
    }

    /// Stops participating in the current view, and asks all replicas to move to `view`.
    pub(super) fn start_view_change(&mut self, ctx: &mut Ctx<'_>, view: u32) {
        ctx.fact(Fact::Suspects { view });
        ctx.stand_aside();
        self.log_and_apply(ctx, Record::ViewChangeStarted(view));
        self.failed_view_count += 1;
        self.set_view_timer(ctx, None);
        self.broadcast_view_change(ctx);
    }

    pub(super) fn broadcast_view_change(&mut self, ctx: &mut Ctx<'_>) {
        let prepared = self.slots.values().filter_map(|slot| slot.prepared.clone()).collect();
        let view_change = ctx.sign(ViewChange { view: self.view, checkpoint: self.stable_checkpoint.proof.clone(), prepared });
        self.service.broadcast_including_self(ctx, &Message::ViewChange(view_change));
    }

    /// Checks the signature, the checkpoint proof and every prepared certificate. Skips the checks for a stored message.
    fn verify_view_change(&self, ctx: &mut Ctx<'_>, view_change: &Signed<ViewChange>) -> bool {
        let verify_prepared = |ctx: &mut Ctx<'_>, Prepared { pre_prepare, prepares }: &Prepared| {
            let proposal = &pre_prepare.vote;
            proposal.view < view_change.view
                && prepares.iter().all(|prepare| prepare.signer() != proposal.signer())
                && self.verify_pre_prepare(ctx, pre_prepare)
                && verify_votes(ctx, prepares, Vote { phase: Phase::Prepare, ..**proposal }, ctx.options().quorum() - 1)
        };
        self.view_changes.get(&view_change.signer()) == Some(view_change)
            || (view_change.signer().0 < self.node_count
                && ctx.verify(view_change)
                && verify_checkpoint(ctx, &view_change.checkpoint)
                && view_change.prepared.iter().all(|prepared| verify_prepared(ctx, prepared)))
    }

    pub(super) fn handle_view_change(&mut self, ctx: &mut Ctx<'_>, from: NodeId, view_change: Signed<ViewChange>) {
        let is_new = self.view_changes.get(&view_change.signer()).is_none_or(|stored| stored.view < view_change.view);
        if !is_new || !self.can_enter_view(view_change.view) || !(from == self.id || self.verify_view_change(ctx, &view_change)) {
            return;
        }
        self.view_changes.insert(view_change.signer(), view_change);
        let views = || self.view_changes.values().map(|view_change| view_change.view);
        // Join a view change that f+1 replicas (a weak quorum) have asked for, because at least one of them is honest.
        let [weak_quorum_view, quorum_view] =
            [ctx.options().weak_quorum(), ctx.options().quorum()].map(|count| highest_view_reached_by(views(), count));
        if weak_quorum_view > self.view {
            // This replica also sends the view-change message to itself, which runs this handler again.
            return self.start_view_change(ctx, weak_quorum_view);
        }
        // The timer starts only once a quorum wants the view change, so a lone replica cannot run ahead of the others.
        if !self.is_view_active && quorum_view >= self.view {
            if self.view_timer_purpose.is_none() {
                self.set_view_timer(ctx, Some(TimerPurpose::NewView));
            }
            if self.primary_of(self.view) == self.id {
                self.try_start_view(ctx);
            }
        }
    }

    /// Whether this replica has neither been active in `view` nor moved past that view.
    fn can_enter_view(&self, view: u32) -> bool {
        view > self.view || (view == self.view && !self.is_view_active)
    }

    /// As the new primary, enters the view and broadcasts the new-view message, if a quorum has asked for the view.
    fn try_start_view(&mut self, ctx: &mut Ctx<'_>) {
        let (view, quorum) = (self.view, ctx.options().quorum() as usize);
        let view_changes: Vec<_> =
            self.view_changes.values().filter(|view_change| view_change.view == view).take(quorum).cloned().collect();
        if view_changes.len() == quorum {
            let batches = reproposals(ctx.options(), &view_changes).into_iter();
            let pre_prepares = batches.map(|(sequence, batch)| sign_pre_prepare(ctx, view, sequence, batch)).collect();
            let new_view = ctx.sign(NewView { view, view_changes, pre_prepares });
            self.enter_view(ctx, new_view.clone());
            self.service.broadcast(ctx, &Message::NewView(new_view));
        }
    }

    /// Enters the view if the message contains a quorum of valid view-change messages and exactly the implied pre-prepares.
    pub(super) fn handle_new_view(&mut self, ctx: &mut Ctx<'_>, new_view: Signed<NewView>) {
        let NewView { view, view_changes, pre_prepares } = &*new_view;
        let senders: ChunkSet<NodeId> = view_changes.iter().map(Signed::signer).collect();
        let proposed = pre_prepares.iter().map(|pre_prepare| (pre_prepare.vote.sequence, pre_prepare.batch.clone()));
        let accepts_stale = ctx.options().has_mistake(Mistake::StaleViewChange);
        let is_for_view = |view_change: &ViewChange| view_change.view == *view || accepts_stale;
        let is_valid = self.can_enter_view(*view)
            && new_view.signer() == self.primary_of(*view)
            && senders.len() >= ctx.options().quorum() as usize
            && ctx.verify(&new_view)
            && view_changes.iter().all(|view_change| is_for_view(view_change) && self.verify_view_change(ctx, view_change))
            && pre_prepares.iter().all(|pre_prepare| pre_prepare.vote.view == *view && self.verify_pre_prepare(ctx, pre_prepare))
            && (ctx.options().has_mistake(Mistake::UncheckedNewView) || proposed.eq(reproposals(ctx.options(), view_changes)));
        if is_valid {
            self.enter_view(ctx, new_view);
        }
    }

    fn enter_view(&mut self, ctx: &mut Ctx<'_>, new_view: Signed<NewView>) {
        ctx.fact(Fact::ViewChanged { view: new_view.view });
        self.log_and_apply(ctx, Record::ViewEntered(new_view));
        self.set_view_timer(ctx, None);
        self.resume_view(ctx);
    }

    /// Broadcasts the prepares and commits that follow from the log. Runs on entering a view and after a restart.
    pub(super) fn resume_view(&mut self, ctx: &mut Ctx<'_>) {
        if self.is_primary() {
            ctx.fact(Fact::Leads { view: self.view });
        }
        for sequence in self.slots.keys().copied().collect::<Vec<u32>>() {
            let prepared = self.slot_mut(sequence).prepared.as_ref().map(|prepared| *prepared.pre_prepare.vote);
            if let Some(proposal) = prepared.filter(|proposal| proposal.view == self.view) {
                self.broadcast_vote(ctx, Vote { phase: Phase::Commit, ..proposal });
            }
            self.send_prepare(ctx, sequence);
        }
    }
}

fn prepared_pre_prepares(view_changes: &[Signed<ViewChange>]) -> impl Iterator<Item = &PrePrepare> {
    view_changes.iter().flat_map(|view_change| &view_change.prepared).map(|prepared| &prepared.pre_prepare)
}

/// The sequence number of the latest stable checkpoint in the view-change messages: the paper's *min-s*.
fn latest_checkpoint_sequence(view_changes: &[Signed<ViewChange>]) -> u32 {
    view_changes.iter().map(|view_change| view_change.checkpoint.sequence).max().unwrap_or(0)
}

/// The highest sequence number that the new view must cover: the paper's *max-s*.
pub(super) fn highest_reproposed_sequence(view_changes: &[Signed<ViewChange>]) -> u32 {
    let sequences = prepared_pre_prepares(view_changes).map(|pre_prepare| pre_prepare.vote.sequence);
    sequences.fold(latest_checkpoint_sequence(view_changes), u32::max)
}

fn reproposals(options: &Options, view_changes: &[Signed<ViewChange>]) -> Vec<(u32, Batch)> {
    implied_batches(view_changes, !options.has_mistake(Mistake::NoNullRequests))
}

/// Returns the batch to propose again for each sequence number above the latest checkpoint: the batch that was prepared in the
/// highest view or, if none was prepared, the null request (an empty batch).
pub(super) fn implied_batches(view_changes: &[Signed<ViewChange>], fills_gaps: bool) -> Vec<(u32, Batch)> {
    let repropose = |sequence: u32| {
        let candidates = prepared_pre_prepares(view_changes).filter(|pre_prepare| pre_prepare.vote.sequence == sequence);
        match candidates.max_by_key(|pre_prepare| pre_prepare.vote.view) {
            Some(latest) => Some((sequence, latest.batch.clone())),
            None => fills_gaps.then(|| (sequence, empty_batch())),
        }
    };
    (latest_checkpoint_sequence(view_changes) + 1..=highest_reproposed_sequence(view_changes)).filter_map(repropose).collect()
}
