//! PBFT view changes (Castro and Liskov 1999). A batch that committed anywhere is prepared at f+1 honest replicas, so any quorum
//! of view-change messages contains it, and the new primary must propose it again under the same sequence number.

use super::checkpoints::verify_checkpoint;
use super::message::{Message, NewView, PrePrepare, Prepared, Record, ViewChange};
use super::normal_case::sign_pre_prepare;
use super::replica::{Ctx, Replica, TimerPurpose};
use crate::byzantine::monitor::Fact;
use crate::byzantine::options::{Mistake, Options};
use crate::byzantine::service::Timer;
use crate::byzantine::vote::{Batch, Phase, Vote, empty_batch, highest_view_reached_by, verify_votes};
use quorate::prelude::{BTreeSet, NodeId, Signed};

impl Replica {
    /// Runs the view timer for one pending request until that request is executed, so that a primary cannot starve it by serving
    /// other requests.
    pub(super) fn update_view_timer(&mut self, ctx: &mut Ctx<'_>) {
        match self.view_timer_purpose {
            _ if !self.is_view_active => return,
            Some(TimerPurpose::Execution(operation)) if self.service.pending_requests.contains_key(&operation) => return,
            Some(TimerPurpose::Execution(_)) => self.failed_view_count = 0,
            Some(TimerPurpose::NewView) | None => {}
        }
        self.set_view_timer(ctx, self.service.pending_requests.keys().next().copied().map(TimerPurpose::Execution));
    }

    /// Restarts the view timer for a new purpose, or stops it if there is none.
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
        self.log_and_apply(ctx, Record::ViewChangeStarted(view));
        self.failed_view_count += 1;
        self.set_view_timer(ctx, None);
        self.send_view_change(ctx);
    }

    pub(super) fn send_view_change(&mut self, ctx: &mut Ctx<'_>) {
        let prepared = self.slots.values().filter_map(|slot| slot.prepared.clone()).collect();
        let view_change = ctx.sign(ViewChange { view: self.view, checkpoint: self.stable_checkpoint.proof.clone(), prepared });
        self.service.broadcast_including_self(ctx, &Message::ViewChange(view_change));
    }

    /// Checks the signature, the checkpoint proof and every prepared certificate. A stored message is not checked again.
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
        if !is_new || !self.can_enter(view_change.view) || !(from == self.id || self.verify_view_change(ctx, &view_change)) {
            return;
        }
        self.view_changes.insert(view_change.signer(), view_change);
        let views = || self.view_changes.values().map(|view_change| view_change.view);
        // Among f+1 replicas at least one is honest, so it is safe to join their view change.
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
                self.send_new_view(ctx);
            }
        }
    }

    /// Whether `view` is still ahead: this replica has neither been active in it nor moved past it.
    fn can_enter(&self, view: u32) -> bool {
        view > self.view || (view == self.view && !self.is_view_active)
    }

    /// As the new primary, starts the view if a quorum has asked for it.
    fn send_new_view(&mut self, ctx: &mut Ctx<'_>) {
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

    /// Enters the view if the message contains a quorum of valid view-change messages and exactly the proposals that they imply.
    pub(super) fn handle_new_view(&mut self, ctx: &mut Ctx<'_>, new_view: Signed<NewView>) {
        let NewView { view, view_changes, pre_prepares } = &*new_view;
        let senders: BTreeSet<NodeId> = view_changes.iter().map(Signed::signer).collect();
        let proposed = pre_prepares.iter().map(|pre_prepare| (pre_prepare.vote.sequence, pre_prepare.batch.clone()));
        let is_valid = self.can_enter(*view)
            && new_view.signer() == self.primary_of(*view)
            && senders.len() >= ctx.options().quorum() as usize
            && ctx.verify(&new_view)
            && view_changes.iter().all(|view_change| view_change.view == *view && self.verify_view_change(ctx, view_change))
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

    /// Sends the votes implied by the log, on entering a view or after a restart.
    pub(super) fn resume_view(&mut self, ctx: &mut Ctx<'_>) {
        if self.is_primary() {
            ctx.fact(Fact::Leads { view: self.view });
        }
        for sequence in self.slots.keys().copied().collect::<Vec<u32>>() {
            let prepared = self.slot_mut(sequence).prepared.as_ref().map(|prepared| *prepared.pre_prepare.vote);
            if let Some(proposal) = prepared.filter(|proposal| proposal.view == self.view) {
                self.send_vote(ctx, Vote { phase: Phase::Commit, ..proposal });
            }
            self.send_prepare(ctx, sequence);
        }
    }
}

fn prepared_pre_prepares(view_changes: &[Signed<ViewChange>]) -> impl Iterator<Item = &PrePrepare> {
    view_changes.iter().flat_map(|view_change| &view_change.prepared).map(|prepared| &prepared.pre_prepare)
}

/// The latest stable checkpoint in the view-change messages: the paper's *min-s*.
fn latest_checkpoint(view_changes: &[Signed<ViewChange>]) -> u32 {
    view_changes.iter().map(|view_change| view_change.checkpoint.sequence).max().unwrap_or(0)
}

/// The highest sequence number that the new view must cover: the paper's *max-s*.
pub(super) fn highest_reproposed_sequence(view_changes: &[Signed<ViewChange>]) -> u32 {
    let sequences = prepared_pre_prepares(view_changes).map(|pre_prepare| pre_prepare.vote.sequence);
    sequences.fold(latest_checkpoint(view_changes), u32::max)
}

/// Returns the batch to propose again for each sequence number above the latest checkpoint: the one prepared in the highest view,
/// or else the null request.
fn reproposals(options: &Options, view_changes: &[Signed<ViewChange>]) -> Vec<(u32, Batch)> {
    let repropose = |sequence: u32| {
        let candidates = prepared_pre_prepares(view_changes).filter(|pre_prepare| pre_prepare.vote.sequence == sequence);
        match candidates.max_by_key(|pre_prepare| pre_prepare.vote.view) {
            Some(latest) => Some((sequence, latest.batch.clone())),
            None if options.has_mistake(Mistake::NoNullRequests) => None,
            None => Some((sequence, empty_batch())),
        }
    };
    (latest_checkpoint(view_changes) + 1..=highest_reproposed_sequence(view_changes)).filter_map(repropose).collect()
}
