//! The termination protocol of three-phase commit, which finishes a transaction without its coordinator. In each *attempt*, a
//! leader collects the states of all other nodes and applies the [`super::rules`] that the option `termination` selects.
//!
//! Attempts are ordered by *epoch*. With the rule `quorum`, concurrent attempts are safe because commit and abort quorums
//! intersect; epochs only matter for liveness. With the rule `skeen`, only one attempt may run at a time, so a leader must learn
//! of any newer attempt before it decides. That is guaranteed only if messages are never late.
//!
//! With `skeen`, after a *total failure* (all participants have crashed), any participant may have been the last one alive and
//! may have decided alone. The leader therefore waits for all participants, and for the coordinator to step down if it is up.

use super::coordinator;
use super::message::{COORDINATOR_EPOCH, Epoch, Message, Record, State, StateReport};
use super::node::{Ctx, Node, Task};
use super::options::{Mistake, Termination};
use super::participant::Stage;
use super::rules::{self, NextStep};
use crate::{AbortReason, Awaited, CommitActor, Fact, TimerId, TxId, resend_or_handle};
use quorate::candidate_backoff::CandidateBackoff;
use quorate::prelude::*;

/// The leader's state for one attempt to terminate a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct TerminationAttempt {
    epoch: Epoch,
    participants: Vec<NodeId>,
    reports: ChunkMap<NodeId, StateReport>,
    phase: Phase,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// The leader waits for the nodes to report their states.
    CollectingStates,
    /// The leader waits for the `unconfirmed` participants to precommit (if `commit`) or to preabort.
    AwaitingAcks { commit: bool, confirmed: ChunkSet<NodeId>, unconfirmed: ChunkSet<NodeId> },
    /// The decision is being written to disk.
    LoggingDecision,
}

/// Why the leader checks whether its attempt can proceed: the attempt has made progress, or has timed out.
#[derive(Clone, Copy, PartialEq)]
enum Trigger {
    Progress,
    Timeout,
}

impl TerminationAttempt {
    /// The nodes that take part in the attempt: the participants and the coordinator.
    pub(super) fn members(&self, tx: TxId) -> Vec<NodeId> {
        let origin = Some(tx.origin).filter(|origin| !self.participants.contains(origin));
        self.participants.iter().copied().chain(origin).collect()
    }
}

impl Node {
    /// The decision (`true` for commit), if this node knows it.
    pub(super) fn known_decision(&self, tx: TxId) -> Option<bool> {
        self.decisions.get(&tx).or_else(|| self.resource.outcomes.get(&tx)).copied()
    }

    /// Whether this node is the coordinator and is writing its decision to disk.
    pub(super) fn is_deciding(&self, tx: TxId) -> bool {
        self.coordinator_states.get(&tx).is_some_and(|state| matches!(state.stage, coordinator::Stage::Deciding(_)))
    }

    fn highest_epoch(&self, tx: TxId) -> Epoch {
        self.highest_epochs.get(&tx).copied().unwrap_or(COORDINATOR_EPOCH)
    }

    /// Restarts the decision timeout with back-off. Timeouts are staggered, so that participants do not start attempts together.
    pub(super) fn restart_decision_timer(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx) else { return };
        let options = ctx.options();
        let wait = options.retry.backoff_delay(options.commit_timeout, state.inquiry_count).max(self.attempt_timeout(ctx, tx));
        let awaited = match state.inquiry_count > 0 || state.has_open_inquiry {
            true => Awaited::Repeated,
            false => Awaited::first(state.work.participants != [tx.origin]),
        };
        let wait = self.timers.adapt(ctx, TimerId::DecisionTimeout(tx), wait, awaited);
        self.timers.set(ctx, TimerId::DecisionTimeout(tx), wait.saturating_add(self.stagger_delay(ctx, tx)));
    }

    fn attempt_timeout(&self, ctx: &Context<'_, Node>, tx: TxId) -> Nanos {
        self.backoffs.get(&tx).copied().unwrap_or_default().scale(ctx.options().commit_timeout)
    }

    /// Backs off if an answer belongs to an attempt that this node has given up, because of a timeout or a rival.
    fn note_answer(&mut self, ctx: Ctx<'_, '_>, tx: TxId, epoch: Epoch) {
        let backoff = CandidateBackoff::new(ctx.options().candidate_backoff);
        let is_late = self.termination_attempts.get(&tx).is_none_or(|attempt| attempt.epoch != epoch);
        if backoff.is_on() && is_late && self.known_decision(tx).is_none() {
            self.backoffs.entry(tx).or_insert(backoff).note_contention(epoch.number.into());
        }
    }

    /// This participant's extra delay in ns, proportional to its rank among the participants.
    fn stagger_delay(&self, ctx: &Context<'_, Node>, tx: TxId) -> Nanos {
        let Some(state) = self.participant_states.get(&tx) else { return 0 };
        let participants = &state.work.participants;
        let rank = participants.iter().filter(|node| **node < ctx.node()).count() as u64;
        ctx.options().commit_timeout / participants.len().max(1) as u64 * rank
    }

    /// Called after a restart. Reacquires the locks of prepared transactions and schedules requests for their decisions.
    pub(super) fn resume_in_doubt(&mut self, ctx: Ctx<'_, '_>) {
        for tx in self.participant_states.keys().copied().collect::<Vec<TxId>>() {
            if let Some(state) = self.participant_states.get_mut(&tx) {
                state.values_read = self.resource.reacquire_locks(tx, &state.work.accesses);
            }
            match self.decisions.get(&tx) {
                Some(commit) => self.apply_decision(ctx, tx, *commit),
                None => self.timers.set(ctx, TimerId::DecisionTimeout(tx), self.stagger_delay(ctx, tx)),
            }
        }
    }

    /// Handles a timeout while waiting for the decision after a yes vote.
    pub(super) fn handle_decision_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let options = ctx.options();
        // Start no attempt if this node is the active coordinator or already leads an attempt.
        let is_coordinator = self.coordinator_states.get(&tx).is_some_and(|state| state.stage != coordinator::Stage::SteppedDown);
        if is_coordinator || self.termination_attempts.contains_key(&tx) {
            return self.restart_decision_timer(ctx, tx);
        }
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        let (participants, has_stayed_up) = (state.work.participants.clone(), !state.has_crashed);
        let decides_alone = options.mistake == Some(Mistake::DecidesAlone);
        match state.stage {
            Stage::Ready if decides_alone => return self.apply_decision(ctx, tx, false),
            Stage::Precommitted if decides_alone => return self.apply_decision(ctx, tx, true),
            Stage::Ready | Stage::Precommitted | Stage::Preaborted => {}
            // The node has not voted, or its state is not on disk yet.
            _ => return self.restart_decision_timer(ctx, tx),
        }
        // The coordinator may be alive and waiting for a slow participant's vote, so send `Inquire` before starting an attempt.
        let has_not_inquired = state.inquiry_count == 0 && !state.has_open_inquiry;
        if has_stayed_up
            && state.stage == Stage::Ready
            && has_not_inquired
            && options.termination != Termination::WaitForCoordinator
        {
            state.has_open_inquiry = true;
            self.restart_decision_timer(ctx, tx);
            return resend_or_handle(self, ctx, tx.origin, Message::Inquire(tx, participants));
        }
        self.restart_decision_timer(ctx, tx);
        self.participant_states.entry(tx).and_modify(|state| state.inquiry_count += 1);
        match options.termination {
            Termination::WaitForCoordinator => resend_or_handle(self, ctx, tx.origin, Message::Inquire(tx, participants)),
            Termination::Quorum => self.start_attempt(ctx, tx, participants, true),
            Termination::Skeen => self.start_attempt(ctx, tx, participants, has_stayed_up),
        }
    }

    /// Handles `Inquire`: a participant that has voted yes asks for the decision.
    pub(super) fn handle_inquire(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, participants: Vec<NodeId>) {
        if self.known_decision(tx).is_some() {
            return self.when_durable(ctx, Task::SendState { to: from, tx, epoch: COORDINATOR_EPOCH });
        }
        if self.coordinator_states.get(&tx).is_some_and(|state| state.stage == coordinator::Stage::Voting) {
            return self.send_or_handle(ctx, from, Message::StillVoting(tx));
        }
        let is_restarted_coordinator =
            tx.origin == ctx.node() && !self.coordinator_states.contains_key(&tx) && !self.termination_attempts.contains_key(&tx);
        if is_restarted_coordinator && ctx.options().termination == Termination::WaitForCoordinator {
            self.start_attempt(ctx, tx, participants, true);
        }
    }

    /// Starts a termination attempt with this node as the leader. See [`Epoch::leader_stayed_up`] for the last argument.
    fn start_attempt(&mut self, ctx: Ctx<'_, '_>, tx: TxId, participants: Vec<NodeId>, leader_stayed_up: bool) {
        let is_repeat = self.highest_epoch(tx) != COORDINATOR_EPOCH;
        let number = self.highest_epoch(tx).number + 1;
        let epoch = Epoch { leader_stayed_up, number, leader: ctx.node(), restart_count: ctx.restarts() };
        self.highest_epochs.insert(tx, epoch);
        let phase = Phase::CollectingStates;
        let attempt = TerminationAttempt { epoch, participants: participants.clone(), reports: ChunkMap::new(), phase };
        let members = attempt.members(tx);
        self.termination_attempts.insert(tx, attempt);
        ctx.fact(Fact::TimedOut(tx));
        self.timers.set(ctx, TimerId::AttemptTimeout(tx), self.attempt_timeout(ctx, tx));
        for node in members {
            let request = Message::StateRequest(tx, epoch, participants.clone());
            if is_repeat {
                resend_or_handle(self, ctx, node, request);
            } else {
                self.send_or_handle(ctx, node, request);
            }
        }
    }

    /// Joins the attempt with this epoch and returns `true`, unless this node has seen a higher epoch. With `skeen`, a node that
    /// has crashed since its vote joins only a leader that has also crashed, and any other node only a leader that has not.
    pub(super) fn try_join_attempt(&mut self, ctx: Ctx<'_, '_>, tx: TxId, epoch: Epoch) -> bool {
        let highest = self.highest_epoch(tx);
        let Some(state) = self.participant_states.get(&tx) else { return false };
        let crash_status_differs = ctx.options().termination == Termination::Skeen && epoch.leader_stayed_up == state.has_crashed;
        if epoch < highest || epoch != COORDINATOR_EPOCH && crash_status_differs {
            return false;
        }
        if epoch > highest {
            self.highest_epochs.insert(tx, epoch);
            self.abandon_attempt(ctx, tx);
            self.restart_decision_timer(ctx, tx);
        }
        true
    }

    /// Abandons the attempt that this node leads, unless the attempt's decision is already being written.
    fn abandon_attempt(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        if self.termination_attempts.get(&tx).is_some_and(|attempt| attempt.phase != Phase::LoggingDecision) {
            self.termination_attempts.remove(&tx);
            self.timers.cancel(ctx, TimerId::AttemptTimeout(tx));
        }
    }

    /// Handles `StateRequest`: the leader of an attempt requests this node's state.
    pub(super) fn handle_state_request(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, epoch: Epoch, voters: &[NodeId]) {
        if tx.origin == ctx.node() && ctx.options().termination != Termination::WaitForCoordinator {
            self.step_down_as_coordinator(ctx, tx);
        }
        if self.known_decision(tx).is_none() && voters.contains(&ctx.node()) {
            match self.participant_states.get(&tx).map(|state| state.stage) {
                // This node has not voted yet. It votes no, so that it can never vote yes later.
                None | Some(Stage::WaitingForLocks) => self.vote_no(ctx, tx, AbortReason::Conflict),
                Some(_) => _ = self.try_join_attempt(ctx, tx, epoch),
            }
        }
        self.when_durable(ctx, Task::SendState { to: from, tx, epoch });
    }

    /// Called once the log is durable. Sends the decision if this node knows it, and this node's state otherwise.
    pub(super) fn send_state(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: TxId, epoch: Epoch) {
        if let Some(commit) = self.known_decision(tx) {
            return resend_or_handle(self, ctx, to, Message::Decision { tx, commit, is_recovery: true });
        }
        // Send no report in response to an `Inquire` (marked by `COORDINATOR_EPOCH`), or while this node is writing its decision,
        // which it will announce to all nodes anyway.
        if epoch == COORDINATOR_EPOCH || self.is_deciding(tx) {
            return;
        }
        let state = self.participant_states.get(&tx);
        // The node may have logged a new state while this report waited for an earlier record.
        let is_changing = state.is_some_and(|state| matches!(state.stage, Stage::Precommitting | Stage::Preaborting));
        if is_changing && !self.journal.is_durable() {
            return self.when_durable(ctx, Task::SendState { to, tx, epoch });
        }
        let report = StateReport {
            state: state.map_or(State::NotParticipant, |state| state.stage.reported_state()),
            has_crashed: state.is_some_and(|state| state.has_crashed),
        };
        self.send_or_handle(ctx, to, Message::State { tx, epoch, highest: self.highest_epoch(tx), report });
    }

    /// Sends a decision to a node that does not know it.
    pub(super) fn send_decision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: TxId, commit: bool) {
        self.send_or_handle(ctx, to, Message::Decision { tx, commit, is_recovery: true });
    }

    /// Handles a response to the `StateRequest` of attempt `epoch`. `highest_epoch` is the highest that the sender has seen.
    pub(super) fn handle_state_report(
        &mut self,
        ctx: Ctx<'_, '_>,
        from: NodeId,
        tx: TxId,
        epoch: Epoch,
        highest_epoch: Epoch,
        report: StateReport,
    ) {
        self.note_answer(ctx, tx, epoch);
        let Some(attempt) = self.termination_attempts.get_mut(&tx) else { return };
        if highest_epoch > attempt.epoch {
            // Another node leads a newer attempt. Remember that epoch, so that this node's next attempt exceeds it.
            if highest_epoch.leader_stayed_up == attempt.epoch.leader_stayed_up {
                self.highest_epochs.insert(tx, highest_epoch);
            }
            return self.abandon_attempt(ctx, tx);
        }
        if attempt.epoch == epoch && attempt.phase == Phase::CollectingStates {
            attempt.reports.insert(from, report);
            self.apply_termination_rule(ctx, tx, Trigger::Progress);
        }
    }

    /// Handles the leader's timeout while waiting for states or confirmations.
    pub(super) fn handle_attempt_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        match self.termination_attempts.get(&tx).map(|attempt| &attempt.phase) {
            Some(Phase::CollectingStates) => self.apply_termination_rule(ctx, tx, Trigger::Timeout),
            Some(Phase::AwaitingAcks { .. }) => self.decide_if_confirmed(ctx, tx, Trigger::Timeout),
            Some(Phase::LoggingDecision) | None => {}
        }
    }

    /// Applies the termination rule if enough nodes have reported their states.
    fn apply_termination_rule(&mut self, ctx: Ctx<'_, '_>, tx: TxId, trigger: Trigger) {
        let (options, has_timed_out) = (ctx.options(), trigger == Trigger::Timeout);
        let Some(attempt) = self.termination_attempts.get(&tx) else { return };
        let (participants, leader_stayed_up) = (&attempt.participants, attempt.epoch.leader_stayed_up);
        let received_reports = participants.iter().filter_map(|node| Some((*node, *attempt.reports.get(node)?)));
        let mut reports: Vec<(NodeId, StateReport)> = received_reports.collect();
        let have_all_reported = reports.len() == participants.len();
        let can_proceed = match options.termination {
            Termination::Quorum => have_all_reported || has_timed_out,
            Termination::Skeen if leader_stayed_up => have_all_reported || has_timed_out,
            Termination::Skeen => {
                // The leader has crashed since it voted, so it may decide only if all participants have crashed too.
                if reports.iter().any(|(_, report)| !report.has_crashed) {
                    return self.abandon_attempt(ctx, tx);
                }
                have_all_reported && (has_timed_out || attempt.members(tx).iter().all(|node| attempt.reports.contains_key(node)))
            }
            Termination::WaitForCoordinator => have_all_reported,
        };
        if !can_proceed {
            if has_timed_out {
                self.abandon_attempt(ctx, tx);
            }
            return;
        }
        // With `skeen`, a leader that has not crashed ignores the states of recovered participants.
        reports.retain(|(_, report)| options.termination != Termination::Skeen || !leader_stayed_up || !report.has_crashed);
        let states: Vec<State> = reports.iter().map(|(_, report)| report.state).collect();
        let step = match options.termination {
            Termination::Quorum => {
                let quorums = [true, false].map(|commit| options.quorum_size(participants.len(), commit));
                rules::next_step_with_quorum(&states, quorums)
            }
            Termination::Skeen | Termination::WaitForCoordinator => rules::next_step_without_quorum(&states),
        };
        match step {
            NextStep::Blocked => self.abandon_attempt(ctx, tx),
            NextStep::Abort => self.log_decision(ctx, tx, false),
            NextStep::Precommit => self.request_predecisions(ctx, tx, true, &reports),
            NextStep::Preabort => self.request_predecisions(ctx, tx, false, &reports),
        }
    }

    /// Asks each participant that is still `Ready` to precommit (if `commit`) or to preabort.
    fn request_predecisions(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool, reports: &[(NodeId, StateReport)]) {
        let Some(attempt) = self.termination_attempts.get_mut(&tx) else { return };
        let epoch = attempt.epoch;
        let target_state = if commit { State::Precommitted } else { State::Preaborted };
        let nodes_in = |state: State| reports.iter().filter(move |(_, report)| report.state == state).map(|(node, _)| *node);
        let ready: ChunkSet<NodeId> = nodes_in(State::Ready).collect();
        attempt.phase = Phase::AwaitingAcks { commit, confirmed: nodes_in(target_state).collect(), unconfirmed: ready.clone() };
        self.timers.set(ctx, TimerId::AttemptTimeout(tx), self.attempt_timeout(ctx, tx));
        self.decide_if_confirmed(ctx, tx, Trigger::Progress);
        if self.termination_attempts.get(&tx).is_some_and(|attempt| matches!(attempt.phase, Phase::AwaitingAcks { .. })) {
            for node in ready {
                self.send_or_handle(ctx, node, Message::Predecide { tx, epoch, commit });
            }
        }
    }

    /// Handles a participant's confirmation that it has precommitted (if `commit`) or preaborted.
    pub(super) fn handle_predecided(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, epoch: Epoch, commit: bool) {
        self.note_answer(ctx, tx, epoch);
        let Some(attempt) = self.termination_attempts.get_mut(&tx).filter(|attempt| attempt.epoch == epoch) else { return };
        if let Phase::AwaitingAcks { commit: target, confirmed, unconfirmed } = &mut attempt.phase
            && *target == commit
        {
            unconfirmed.remove(&from);
            confirmed.insert(from);
            self.decide_if_confirmed(ctx, tx, Trigger::Progress);
        }
    }

    /// Decides if enough participants have confirmed their precommit or preabort. If too few have by the timeout, gives up.
    fn decide_if_confirmed(&mut self, ctx: Ctx<'_, '_>, tx: TxId, trigger: Trigger) {
        let (options, has_timed_out) = (ctx.options(), trigger == Trigger::Timeout);
        let Some(attempt) = self.termination_attempts.get(&tx) else { return };
        let Phase::AwaitingAcks { commit, confirmed, unconfirmed } = &attempt.phase else { return };
        let can_proceed = match options.termination {
            Termination::Quorum => confirmed.len() >= options.quorum_size(attempt.participants.len(), *commit),
            // Participants that do not answer count as crashed.
            Termination::Skeen if attempt.epoch.leader_stayed_up => unconfirmed.is_empty() || has_timed_out,
            Termination::Skeen | Termination::WaitForCoordinator => unconfirmed.is_empty(),
        };
        if can_proceed {
            self.log_decision(ctx, tx, *commit);
        } else if has_timed_out {
            self.abandon_attempt(ctx, tx);
        }
    }

    /// Logs the leader's decision, and announces the decision once the record is durable.
    fn log_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        self.timers.cancel(ctx, TimerId::AttemptTimeout(tx));
        let Some(attempt) = self.termination_attempts.get_mut(&tx) else { return };
        attempt.phase = Phase::LoggingDecision;
        self.journal.append(ctx, Record::Decision { tx, commit });
        self.when_durable(ctx, Task::AnnounceDecision { tx, commit });
    }
}
