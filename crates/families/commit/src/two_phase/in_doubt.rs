//! In two-phase commit, a participant is *in doubt* from its yes vote until it learns the decision. This module asks for the
//! decision, answers such inquiries (cooperative termination), makes heuristic decisions, and resumes after a restart. A
//! transaction's *origin* is the node that the client contacted; the *presumption* is the outcome that a coordinator assumes if
//! it has no record of a transaction (presumed abort or presumed commit).

use super::marks;
use super::message::{Message, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::{Heuristic, Mistake, Presumption, Topology};
use super::participant::Stage;
use crate::{AbortReason, Awaited, CommitActor, Fact, TimerId, TxId, resend_or_handle};
use quorate_engine::{Nanos, NodeId};

impl Node {
    /// A coordinator decides within `prepare-timeout`. Longer measured waits come from faults, and would keep locks long after them.
    pub(super) fn set_decision_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId, least: Nanos, awaited: Awaited) {
        let wait = self.timers.adapt(ctx, TimerId::DecisionTimeout(tx), least, awaited);
        self.timers.set(ctx, TimerId::DecisionTimeout(tx), wait.min(least.max(ctx.options().prepare_timeout)));
    }

    /// Asks for the decision after a timeout or a restart, with exponential back-off. A node that has not voted yet votes no
    /// instead.
    pub(super) fn ask_for_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let (options, me) = (ctx.options(), ctx.node());
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        ctx.fact(Fact::TimedOut(tx));
        match state.stage {
            Stage::Prepared if options.mistake == Some(Mistake::UnilateralAbort) => return self.apply_decision(ctx, tx, false),
            // This node has not voted, so it may abort unilaterally. Report a conflict, so that the operation is retried.
            Stage::WaitingForLocks | Stage::Working => return self.vote_no(ctx, tx, AbortReason::Conflict),
            Stage::Preparing | Stage::Prepared => {}
        }
        match options.topology {
            Topology::Centralised => {}
            Topology::Decentralised => self.commit_if_unanimous(ctx, tx),
            // In the linear form, the last participant decides. It is in doubt only if its yes vote survived a crash and its
            // commit record did not. Log the commit again.
            Topology::Linear if state.work.participants.last() == Some(&me) => {
                state.stage = Stage::Preparing;
                return self.log_linear_commit(ctx, tx);
            }
            Topology::Linear => {}
        }
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        state.inquiry_count += u32::from(ctx.options().mistake != Some(Mistake::NoInquiryBackoff));
        let participants = state.work.participants.clone();
        let wait = options.retry.backoff_delay(options.commit_timeout, state.inquiry_count);
        self.set_decision_timeout(ctx, tx, wait, Awaited::Repeated);
        for node in participants.iter().filter(|node| **node != me) {
            ctx.resend(*node, Message::Inquire(tx));
        }
        let coordinator = options.coordinator(tx);
        // Also ask a central coordinator, unless the loop above has asked it as a participant. That loop skips this node.
        if options.topology == Topology::Centralised && (coordinator == me || !participants.contains(&coordinator)) {
            resend_or_handle(self, ctx, coordinator, Message::Inquire(tx));
        }
    }

    /// Handles `Inquire`: sends the decision if this node knows it. A node that has not voted yet aborts the transaction.
    pub(super) fn handle_inquire(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId) {
        let options = ctx.options();
        let is_coordinator = options.topology == Topology::Centralised && options.coordinator(tx) == ctx.node();
        let coordinates_own_transaction = is_coordinator && tx.origin == ctx.node();
        // Sync the abort before replying. Presumed abort does not sync a no vote, so after a crash this node could vote yes
        // although the inquirer has aborted. A node that is both origin and coordinator never reruns the transaction, so it need
        // not wait.
        if self.unsynced_aborts.contains(&tx) && !coordinates_own_transaction {
            return self.log_abort_and_reply(ctx, from, tx);
        }
        if let Some(commit) = self.decisions.get(&tx).or_else(|| self.resource.outcomes.get(&tx)) {
            return self.send_decision(ctx, from, tx, *commit);
        }
        // A central coordinator that is still working on the transaction will announce the decision itself.
        if options.topology == Topology::Centralised && self.coordinator_states.contains_key(&tx) {
            return;
        }
        let state = self.participant_states.get(&tx);
        match state.map(|state| state.stage) {
            // This node has not voted yet. It votes no, and can then tell the inquirer to abort.
            Some(Stage::WaitingForLocks | Stage::Working) => {
                ctx.reached(marks::EARLY_INQUIRY);
                self.vote_no(ctx, tx, AbortReason::Conflict);
                self.log_abort_and_reply(ctx, from, tx);
            }
            // The sender may have missed this node's vote, so resend the vote.
            Some(stage) if options.topology == Topology::Decentralised && from != ctx.node() => {
                if let Some(state) = state.filter(|_| stage == Stage::Prepared) {
                    ctx.send(from, Message::Vote(tx, Vote::Yes(state.values_read.clone())));
                }
            }
            // This node is in doubt too, so it has no answer.
            Some(_) if !is_coordinator => {}
            // The coordinator has no record of its own transaction, so the presumption determines the outcome.
            _ if coordinates_own_transaction => {
                ctx.reached(marks::PRESUMPTION);
                self.send_decision(ctx, from, tx, options.presumption == Presumption::Commit);
            }
            // The coordinator has no state for another node's transaction. Log an abort, so that a late `Begin` is rejected.
            _ if is_coordinator => {
                if !self.finished.contains(&tx) {
                    self.decisions.insert(tx, false);
                    self.remember_finished(ctx, tx);
                    self.unsynced_aborts.insert(tx);
                    self.journal.append(ctx, Record::Decision { tx, commit: false, receivers: Vec::new() });
                }
                self.when_durable(ctx, Task::SendAbort { to: from, tx });
            }
            _ => self.log_abort_and_reply(ctx, from, tx),
        }
    }

    /// Logs an abort, so that this node can never vote yes, and answers `from` once the record is durable.
    fn log_abort_and_reply(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId) {
        self.resource.outcomes.insert(tx, false);
        self.unsynced_aborts.insert(tx);
        self.journal.append(ctx, Record::Applied { tx, commit: false });
        self.when_durable(ctx, Task::SendAbort { to: from, tx });
    }

    /// Schedules a heuristic decision, if the option `heuristic` enables one.
    pub(super) fn schedule_heuristic_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let options = ctx.options();
        if options.heuristic != Heuristic::KeepWaiting && !self.heuristic_decisions.contains_key(&tx) {
            self.timers.set(ctx, TimerId::DecideHeuristically(tx), options.heuristic_after);
        }
    }

    /// Commits or aborts without knowing the decision, to free the locks (Mohan, Lindsay and Obermarck 1986, §2.3).
    pub(super) fn decide_heuristically(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let commit = ctx.options().heuristic == Heuristic::Commit;
        let Some(state) = self.participant_states.get(&tx) else { return };
        if commit {
            self.resource.store.apply(&state.accesses);
        }
        ctx.fact(Fact::HeuristicDecision { tx, commit });
        self.heuristic_decisions.insert(tx, commit);
        self.journal.append(ctx, Record::HeuristicDecision { tx, commit });
        self.journal.sync_if_idle(ctx);
        // Release the locks, but keep asking for the real decision in order to detect a wrong guess.
        self.release_locks(ctx, tx);
    }

    /// Called after a restart. Reacquires the locks of prepared transactions and asks for their decisions.
    pub(super) fn resume_in_doubt(&mut self, ctx: Ctx<'_, '_>) {
        // Skip transactions with a heuristic decision, because that decision released their locks.
        for (tx, state) in self.participant_states.iter_mut().filter(|(tx, _)| !self.heuristic_decisions.contains_key(tx)) {
            state.values_read = self.resource.reacquire_locks(*tx, &state.accesses);
        }
        for tx in self.participant_states.keys().copied().collect::<Vec<TxId>>() {
            match self.decisions.get(&tx) {
                Some(commit) => self.apply_decision(ctx, tx, *commit),
                None => {
                    ctx.reached(marks::RESTART_IN_DOUBT);
                    self.schedule_heuristic_decision(ctx, tx);
                    self.ask_for_decision(ctx, tx);
                }
            }
        }
    }
}
