//! The termination protocol, which finishes a transaction without its coordinator. In each *attempt*, a leader collects the
//! states of all other nodes and applies [`super::rules`].
//!
//! With `quorum`, concurrent attempts are safe because commit and abort quorums intersect; epochs only help progress. With
//! `skeen`, only one attempt may run at a time, so a leader must learn of any newer attempt before it decides. That holds only if
//! messages are never late.
//!
//! After a total failure, any participant may have been the last one alive and may have decided alone. Therefore all participants
//! must respond, and the coordinator, if it is up, must have stepped down.

use super::coordinator;
use super::message::{COORDINATOR_EPOCH, Epoch, Message, Record, State, StateReport};
use super::node::{Alarm, Ctx, Node, Task};
use super::options::{Mistake, Options, Termination};
use super::participant::Stage;
use super::rules::{self, NextStep};
use crate::commit::{AbortReason, CommitActor, Fact, Tx};
use quorate::prelude::*;

/// The leader's state for one attempt to terminate a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct TerminationAttempt {
    epoch: Epoch,
    participants: Vec<NodeId>,
    reports: BTreeMap<NodeId, StateReport>,
    phase: Phase,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// The leader waits for states.
    CollectingStates,
    /// The leader waits for the ready participants to precommit (if `commit`) or to preabort.
    AwaitingConfirmations {
        commit: bool,
        /// Participants that have reached the target state.
        confirmed: BTreeSet<NodeId>,
        unconfirmed: BTreeSet<NodeId>,
    },
    /// The decision is being written to disk.
    LoggingDecision,
}

impl TerminationAttempt {
    /// The nodes that take part in the attempt: the participants and the transaction's origin.
    pub(super) fn members(&self, tx: Tx) -> Vec<NodeId> {
        let origin = Some(tx.origin).filter(|origin| !self.participants.contains(origin));
        self.participants.iter().copied().chain(origin).collect()
    }
}

impl Node {
    /// The decision (`true` for commit), if this node knows it.
    pub(super) fn known_decision(&self, tx: Tx) -> Option<bool> {
        self.decisions.get(&tx).or_else(|| self.resource.outcomes.get(&tx)).copied()
    }

    /// Whether this node is the coordinator and is writing its decision to disk.
    pub(super) fn is_deciding(&self, tx: Tx) -> bool {
        self.coordinator_states
            .get(&tx)
            .is_some_and(|coordinator_state| matches!(coordinator_state.stage, coordinator::Stage::Deciding(_)))
    }

    /// Restarts the in-doubt timeout. It backs off, and is staggered so that the participants do not all start attempts at once.
    pub(super) fn restart_decision_timer(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        let Some(participant_state) = self.participant_states.get(&tx) else { return };
        let options = ctx.options();
        let wait = options.retry.backoff_after(options.commit_timeout, participant_state.inquiries);
        self.alarms.set(ctx, Alarm::DecisionTimeout(tx), wait.saturating_add(self.stagger_delay(options, tx)));
    }

    /// This participant's extra delay in ns, proportional to its rank among the participants.
    fn stagger_delay(&self, options: &Options, tx: Tx) -> Nanos {
        let Some(participant_state) = self.participant_states.get(&tx) else { return 0 };
        let participants = &participant_state.work.participants;
        let rank = participants.iter().filter(|node| **node < self.me).count() as u64;
        options.commit_timeout / participants.len().max(1) as u64 * rank
    }

    /// Called after a restart. Reacquires the locks of prepared transactions and schedules requests for their decisions.
    pub(super) fn resume_in_doubt(&mut self, ctx: Ctx<'_, '_>) {
        for tx in self.participant_states.keys().copied().collect::<Vec<Tx>>() {
            if let Some(participant_state) = self.participant_states.get_mut(&tx) {
                participant_state.values_read = self.resource.reacquire_locks(tx, &participant_state.work.parts);
            }
            match self.decisions.get(&tx) {
                Some(commit) => self.apply_decision(ctx, tx, *commit),
                None => self.alarms.set(ctx, Alarm::DecisionTimeout(tx), self.stagger_delay(ctx.options(), tx)),
            }
        }
    }

    /// Handles a timeout while waiting for the decision after a yes vote.
    pub(super) fn handle_decision_timeout(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        let options = ctx.options();
        // This node already leads, as the coordinator or in an attempt of its own.
        let is_coordinator = self.coordinator_states.get(&tx).is_some_and(|state| state.stage != coordinator::Stage::SteppedDown);
        if is_coordinator || self.attempts.contains_key(&tx) {
            return self.restart_decision_timer(ctx, tx);
        }
        let Some(participant_state) = self.participant_states.get_mut(&tx) else { return };
        let (participants, steady) = (participant_state.work.participants.clone(), !participant_state.has_crashed);
        let decides_alone = options.mistake == Some(Mistake::DecidesAlone);
        match participant_state.stage {
            Stage::Ready if decides_alone => return self.apply_decision(ctx, tx, false),
            Stage::Precommitted if decides_alone => return self.apply_decision(ctx, tx, true),
            Stage::Ready | Stage::Precommitted | Stage::Preaborted => {}
            // The node has not voted, or its state is not on disk yet.
            _ => return self.restart_decision_timer(ctx, tx),
        }
        // The coordinator may be alive and still waiting for a slow participant's vote, so ask it before starting an attempt.
        let should_ask_coordinator_first = steady
            && participant_state.stage == Stage::Ready
            && participant_state.inquiries == 0
            && !participant_state.awaits_coordinator;
        if should_ask_coordinator_first && options.termination != Termination::WaitForCoordinator {
            participant_state.awaits_coordinator = true;
            self.restart_decision_timer(ctx, tx);
            return self.send_or_handle(ctx, tx.origin, Message::Inquire(tx, participants));
        }
        self.restart_decision_timer(ctx, tx);
        self.participant_states.entry(tx).and_modify(|state| state.inquiries += 1);
        match options.termination {
            Termination::WaitForCoordinator => self.send_or_handle(ctx, tx.origin, Message::Inquire(tx, participants)),
            Termination::Quorum => self.start_attempt(ctx, tx, participants, true),
            Termination::Skeen => self.start_attempt(ctx, tx, participants, steady),
        }
    }

    /// Handles `Inquire`: a participant in doubt asks for the decision.
    pub(super) fn handle_inquire(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, participants: Vec<NodeId>) {
        if self.known_decision(tx).is_some() {
            return self.when_durable(ctx, Task::SendState(tx, from, COORDINATOR_EPOCH));
        }
        if self.coordinator_states.get(&tx).is_some_and(|state| state.stage == coordinator::Stage::Voting) {
            return self.send_or_handle(ctx, from, Message::Voting(tx));
        }
        // This node was the coordinator, but lost its state in a restart.
        let has_forgotten =
            tx.origin == self.me && !self.coordinator_states.contains_key(&tx) && !self.attempts.contains_key(&tx);
        if has_forgotten && ctx.options().termination == Termination::WaitForCoordinator {
            self.start_attempt(ctx, tx, participants, true);
        }
    }

    /// Starts a termination attempt with this node as the leader. `steady` is `false` if the node runs Skeen's protocol and has
    /// crashed since it voted.
    fn start_attempt(&mut self, ctx: Ctx<'_, '_>, tx: Tx, participants: Vec<NodeId>, steady: bool) {
        let newest_number = self.newest_epochs.get(&tx).map_or(0, |newest| newest.number);
        let epoch = Epoch { steady, number: newest_number + 1, node: self.me, restarts: ctx.restarts() };
        self.newest_epochs.insert(tx, epoch);
        let attempt = TerminationAttempt {
            epoch,
            participants: participants.clone(),
            reports: BTreeMap::new(),
            phase: Phase::CollectingStates,
        };
        let members = attempt.members(tx);
        self.attempts.insert(tx, attempt);
        ctx.fact(Fact::Suspected(tx));
        self.alarms.set(ctx, Alarm::AttemptTimeout(tx), ctx.options().commit_timeout);
        for node in members {
            self.send_or_handle(ctx, node, Message::Ask(tx, epoch, participants.clone()));
        }
    }

    /// Joins the attempt with this epoch and returns `true`, unless this node has seen a higher epoch. With `skeen`, the node
    /// also refuses unless it and the leader have both crashed since they voted, or neither has.
    pub(super) fn try_join_attempt(&mut self, ctx: Ctx<'_, '_>, tx: Tx, epoch: Epoch) -> bool {
        let newest = self.newest_epochs.get(&tx).copied().unwrap_or(COORDINATOR_EPOCH);
        let Some(participant_state) = self.participant_states.get(&tx) else { return false };
        let has_other_crash_status =
            ctx.options().termination == Termination::Skeen && epoch.steady == participant_state.has_crashed;
        if epoch < newest || epoch != COORDINATOR_EPOCH && has_other_crash_status {
            return false;
        }
        if epoch > newest {
            self.newest_epochs.insert(tx, epoch);
            self.abandon_attempt(ctx, tx);
            self.restart_decision_timer(ctx, tx);
        }
        true
    }

    /// Abandons the attempt that this node leads, unless its decision is already being written.
    fn abandon_attempt(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        if self.attempts.get(&tx).is_some_and(|attempt| attempt.phase != Phase::LoggingDecision) {
            self.attempts.remove(&tx);
            self.alarms.cancel(ctx, Alarm::AttemptTimeout(tx));
        }
    }

    /// Handles `Ask`: the leader of an attempt requests this node's state.
    pub(super) fn handle_state_request(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, epoch: Epoch, participants: &[NodeId]) {
        if tx.origin == self.me && ctx.options().termination != Termination::WaitForCoordinator {
            self.step_down_as_coordinator(ctx, tx);
        }
        if self.known_decision(tx).is_none() && participants.contains(&self.me) {
            match self.participant_states.get(&tx).map(|state| state.stage) {
                // This node has not voted yet. It votes no, so that it can never vote yes later.
                None | Some(Stage::Waiting) => self.vote_no(ctx, tx, AbortReason::Conflict),
                Some(_) => _ = self.try_join_attempt(ctx, tx, epoch),
            }
        }
        self.when_durable(ctx, Task::SendState(tx, from, epoch));
    }

    /// Called once the log is durable. Sends the decision or, if it is unknown, this node's state.
    pub(super) fn send_state(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: Tx, epoch: Epoch) {
        if let Some(commit) = self.known_decision(tx) {
            return self.send_decision(ctx, to, tx, commit);
        }
        // An `Inquire` needs no state report. A decision that is still being written will be announced to all nodes anyway.
        if epoch == COORDINATOR_EPOCH || self.is_deciding(tx) {
            return;
        }
        let participant_state = self.participant_states.get(&tx);
        let report = StateReport {
            state: participant_state.map_or(State::Apart, |state| state.stage.reported_state()),
            has_crashed: participant_state.is_some_and(|state| state.has_crashed),
        };
        let newest = self.newest_epochs.get(&tx).copied().unwrap_or(COORDINATOR_EPOCH);
        self.send_or_handle(ctx, to, Message::State { tx, epoch, newest, report });
    }

    /// Sends a decision to a node that does not know it.
    pub(super) fn send_decision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: Tx, commit: bool) {
        self.send_or_handle(ctx, to, Message::Decision { tx, commit, again: true });
    }

    /// Handles a node's response to `Ask` in the attempt `epoch`. `newest` is the highest epoch that the sender has seen.
    pub(super) fn handle_state_report(
        &mut self,
        ctx: Ctx<'_, '_>,
        from: NodeId,
        tx: Tx,
        epoch: Epoch,
        newest: Epoch,
        report: StateReport,
    ) {
        let Some(attempt) = self.attempts.get_mut(&tx) else { return };
        if newest > attempt.epoch {
            // Another node leads a newer attempt. Remember its epoch, so that this node's next attempt exceeds it.
            if newest.steady == attempt.epoch.steady {
                self.newest_epochs.insert(tx, newest);
            }
            return self.abandon_attempt(ctx, tx);
        }
        if attempt.epoch == epoch && attempt.phase == Phase::CollectingStates {
            attempt.reports.insert(from, report);
            self.apply_termination_rule(ctx, tx, false);
        }
    }

    /// Handles the leader's timeout while waiting for states or confirmations.
    pub(super) fn handle_attempt_timeout(&mut self, ctx: Ctx<'_, '_>, tx: Tx) {
        match self.attempts.get(&tx).map(|attempt| &attempt.phase) {
            Some(Phase::CollectingStates) => self.apply_termination_rule(ctx, tx, true),
            Some(Phase::AwaitingConfirmations { .. }) => self.decide_if_confirmed(ctx, tx, true),
            Some(Phase::LoggingDecision) | None => {}
        }
    }

    /// Applies the termination rule if enough nodes have reported their states.
    fn apply_termination_rule(&mut self, ctx: Ctx<'_, '_>, tx: Tx, has_timed_out: bool) {
        let options = ctx.options();
        let Some(attempt) = self.attempts.get(&tx) else { return };
        let (participants, is_steady) = (&attempt.participants, attempt.epoch.steady);
        let answers = participants.iter().filter_map(|node| Some((*node, *attempt.reports.get(node)?)));
        let mut reports: Vec<(NodeId, StateReport)> = answers.collect();
        let have_all_answered = reports.len() == participants.len();
        let can_proceed = match options.termination {
            Termination::Quorum => have_all_answered || has_timed_out,
            Termination::Skeen if is_steady => have_all_answered || has_timed_out,
            Termination::Skeen => {
                // The leader has crashed since it voted, so it may decide only after a total failure.
                if reports.iter().any(|(_, report)| !report.has_crashed) {
                    return self.abandon_attempt(ctx, tx);
                }
                have_all_answered && (has_timed_out || attempt.members(tx).iter().all(|node| attempt.reports.contains_key(node)))
            }
            Termination::WaitForCoordinator => have_all_answered,
        };
        if !can_proceed {
            if has_timed_out {
                self.abandon_attempt(ctx, tx);
            }
            return;
        }
        // With `skeen`, a leader that has not crashed ignores the states of recovered participants.
        reports.retain(|(_, report)| options.termination != Termination::Skeen || !is_steady || !report.has_crashed);
        let states: Vec<State> = reports.iter().map(|(_, report)| report.state).collect();
        let step = match options.termination {
            Termination::Quorum => {
                let quorums = [true, false].map(|commit| options.quorum(participants.len(), commit));
                rules::next_step_by_quorum(&states, quorums)
            }
            Termination::Skeen | Termination::WaitForCoordinator => rules::next_step_by_states(&states),
        };
        match step {
            NextStep::Blocked => self.abandon_attempt(ctx, tx),
            NextStep::Abort => self.log_decision(ctx, tx, false),
            NextStep::Move(commit) => self.request_moves(ctx, tx, commit, &reports),
        }
    }

    /// Asks each ready participant to precommit (if `commit`) or to preabort.
    fn request_moves(&mut self, ctx: Ctx<'_, '_>, tx: Tx, commit: bool, reports: &[(NodeId, StateReport)]) {
        let Some(attempt) = self.attempts.get_mut(&tx) else { return };
        let epoch = attempt.epoch;
        let target_state = if commit { State::Precommitted } else { State::Preaborted };
        let nodes_in = |state: State| reports.iter().filter(move |(_, report)| report.state == state).map(|(node, _)| *node);
        let ready: BTreeSet<NodeId> = nodes_in(State::Ready).collect();
        attempt.phase =
            Phase::AwaitingConfirmations { commit, confirmed: nodes_in(target_state).collect(), unconfirmed: ready.clone() };
        self.alarms.set(ctx, Alarm::AttemptTimeout(tx), ctx.options().commit_timeout);
        self.decide_if_confirmed(ctx, tx, false);
        if self.attempts.get(&tx).is_some_and(|attempt| matches!(attempt.phase, Phase::AwaitingConfirmations { .. })) {
            for node in ready {
                self.send_or_handle(ctx, node, Message::Move { tx, epoch, commit });
            }
        }
    }

    /// Handles a participant's confirmation that it has precommitted (if `commit`) or preaborted.
    pub(super) fn handle_moved(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: Tx, epoch: Epoch, commit: bool) {
        let Some(attempt) = self.attempts.get_mut(&tx).filter(|attempt| attempt.epoch == epoch) else { return };
        if let Phase::AwaitingConfirmations { commit: target, confirmed, unconfirmed } = &mut attempt.phase
            && *target == commit
        {
            unconfirmed.remove(&from);
            confirmed.insert(from);
            self.decide_if_confirmed(ctx, tx, false);
        }
    }

    /// Decides if enough participants have confirmed the target state. Otherwise, a timeout abandons the attempt.
    fn decide_if_confirmed(&mut self, ctx: Ctx<'_, '_>, tx: Tx, has_timed_out: bool) {
        let options = ctx.options();
        let Some(attempt) = self.attempts.get(&tx) else { return };
        let Phase::AwaitingConfirmations { commit, confirmed, unconfirmed } = &attempt.phase else { return };
        let can_proceed = match options.termination {
            Termination::Quorum => confirmed.len() >= options.quorum(attempt.participants.len(), *commit),
            // Participants that do not answer count as crashed.
            Termination::Skeen if attempt.epoch.steady => unconfirmed.is_empty() || has_timed_out,
            Termination::Skeen | Termination::WaitForCoordinator => unconfirmed.is_empty(),
        };
        match (can_proceed, has_timed_out) {
            (true, _) => self.log_decision(ctx, tx, *commit),
            (false, true) => self.abandon_attempt(ctx, tx),
            (false, false) => {}
        }
    }

    /// Logs the leader's decision, and announces it once it is durable.
    fn log_decision(&mut self, ctx: Ctx<'_, '_>, tx: Tx, commit: bool) {
        self.alarms.cancel(ctx, Alarm::AttemptTimeout(tx));
        if let Some(attempt) = self.attempts.get_mut(&tx) {
            attempt.phase = Phase::LoggingDecision;
            self.journal.append(ctx, Record::Decision { tx, commit });
            self.when_durable(ctx, Task::AnnounceDecision { tx, commit });
        }
    }
}
