//! The coordinator of three-phase commit collects votes, asks the participants to precommit, and decides. A participant that
//! times out leads a *termination attempt* to reach a decision, and the coordinator then steps down.

use super::message::{COORDINATOR_EPOCH, Message, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::Mistake;
use super::options::Termination;
use crate::{Awaited, CommitActor, Decision, Fact, Reads, TimerId, TxId, Work, resend_or_handle};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct CoordinatorState {
    /// All participants, in ascending order.
    participants: Vec<NodeId>,
    /// The values read by each participant that has voted yes.
    reads: Reads,
    /// The participant whose no vote caused the abort.
    no_voter: Option<NodeId>,
    /// Participants that have acknowledged a durable precommit.
    precommitted: ChunkSet<NodeId>,
    pub(super) stage: Stage,
    /// How often the current stage has timed out. The back-off doubles with each timeout.
    timeout_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Stage {
    #[default]
    Voting,
    /// All participants have voted yes, and the coordinator waits for them to precommit.
    Precommitting,
    /// The decision is being written to disk.
    Deciding(Decision),
    /// The termination protocol has taken over, and this node waits to learn the decision.
    SteppedDown,
}

impl CoordinatorState {
    /// The participants that must learn the decision: all except the one that voted no.
    pub(super) fn decision_receivers(&self) -> Vec<NodeId> {
        self.participants.iter().copied().filter(|node| self.no_voter != Some(*node)).collect()
    }
}

impl Node {
    pub(super) fn start_transaction(&mut self, ctx: Ctx<'_, '_>, operation: OpId) {
        let Some(transaction) = self.client_table.transaction(operation) else { return };
        let accesses = transaction.by_participant(ctx.options().common.participant_count);
        let participants: Vec<NodeId> = accesses.keys().copied().collect();
        ctx.attribute_to(operation);
        let tx = self.client_table.begin(ctx, operation, &participants);
        let state = CoordinatorState { participants: participants.clone(), ..CoordinatorState::default() };
        self.coordinator_states.insert(tx, state);
        self.timers.set(ctx, TimerId::CoordinatorTimeout(tx), ctx.options().prepare_timeout);
        for (node, accesses) in accesses {
            self.send_or_handle(ctx, node, Message::Prepare(tx, Box::new(Work::new(accesses, participants.clone()))));
        }
    }

    pub(super) fn handle_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, vote: Vote) {
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        match vote {
            Vote::Yes(values) => _ = state.reads.insert(from, values),
            Vote::No(abort_reason) if state.stage == Stage::Voting => {
                state.no_voter = Some(from);
                return self.decide(ctx, tx, Decision::abort(abort_reason));
            }
            Vote::No(_) => {}
        }
        if state.stage == Stage::Voting && state.reads.len() == state.participants.len() {
            state.stage = Stage::Precommitting;
            let participants = state.participants.clone();
            let awaited = Awaited::first(participants != [ctx.node()]);
            self.timers.set_adaptive(ctx, TimerId::CoordinatorTimeout(tx), ctx.options().commit_timeout, awaited);
            for node in participants {
                self.send_or_handle(ctx, node, Message::Precommit(tx));
            }
        }
    }

    pub(super) fn handle_precommit_ack(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx).filter(|state| state.stage == Stage::Precommitting) else {
            return;
        };
        state.precommitted.insert(from);
        let count = state.participants.len();
        let needed = if ctx.options().mistake == Some(Mistake::AwaitsAllPrecommits) {
            count
        } else {
            ctx.options().precommits_needed(count)
        };
        if state.precommitted.len() >= needed {
            self.decide(ctx, tx, Decision::Commit);
        }
    }

    /// Handles a timeout while waiting for votes, for precommits, or for another node's decision.
    pub(super) fn handle_coordinator_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get(&tx) else { return };
        let participants = state.participants.clone();
        ctx.fact(Fact::TimedOut(tx));
        match state.stage {
            Stage::Voting => return self.decide(ctx, tx, Decision::RETRYABLE_ABORT),
            Stage::Deciding(_) => return,
            Stage::Precommitting if ctx.options().termination == Termination::Skeen => {
                // Skeen's rule (1981) treats silent participants as crashed, so one acknowledged precommit is enough to commit.
                // Without any acknowledgement, the coordinator steps down and leaves the decision to the termination protocol.
                return match state.precommitted.is_empty() {
                    true => self.step_down_as_coordinator(ctx, tx),
                    false => self.decide(ctx, tx, Decision::Commit),
                };
            }
            Stage::Precommitting => {
                // Resend as `Predecide`, the termination protocol's precommit, so that reports count it as recovery traffic.
                let precommitted = state.precommitted.clone();
                for node in participants.into_iter().filter(|node| !precommitted.contains(node)) {
                    resend_or_handle(self, ctx, node, Message::Predecide { tx, epoch: COORDINATOR_EPOCH, commit: true });
                }
            }
            Stage::SteppedDown => {
                let others: Vec<NodeId> = participants.iter().copied().filter(|node| *node != ctx.node()).collect();
                ctx.repeating(|ctx| ctx.multicast(others, Message::Inquire(tx, participants)));
            }
        }
        self.restart_coordinator_timer(ctx, tx);
    }

    /// Restarts the coordinator's timeout with exponential back-off.
    fn restart_coordinator_timer(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        state.timeout_count += 1;
        let timeout = ctx.options().retry.backoff_delay(ctx.options().commit_timeout, state.timeout_count);
        self.timers.set_adaptive(ctx, TimerId::CoordinatorTimeout(tx), timeout, Awaited::Repeated);
    }

    /// Steps down as coordinator and leaves the decision to the termination protocol.
    pub(super) fn step_down_as_coordinator(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        if matches!(state.stage, Stage::Voting | Stage::Precommitting) {
            state.stage = Stage::SteppedDown;
            state.timeout_count = 0;
            self.restart_coordinator_timer(ctx, tx);
        }
    }

    fn decide(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision) {
        self.timers.cancel(ctx, TimerId::CoordinatorTimeout(tx));
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        state.stage = Stage::Deciding(decision);
        let commit = decision.is_commit();
        self.journal.append(ctx, Record::Decision { tx, commit });
        match commit || ctx.options().mistake == Some(Mistake::ForcedAbort) {
            true => self.when_durable(ctx, Task::AnnounceDecision { tx, commit }),
            // Announce an abort without waiting for the disk: no participant has precommitted, so no node can commit.
            false => self.announce_decision(ctx, tx, commit),
        }
    }

    /// Announces a decision that this node has made as the coordinator or as the leader of a termination attempt.
    pub(super) fn announce_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        ctx.attribute_to(tx.operation);
        if self.decisions.insert(tx, commit).is_none() {
            ctx.fact(Fact::Decided { tx, commit });
        }
        // As the coordinator, inform the participants. As the leader of a termination attempt, inform the attempt's members.
        let deciding_state = self.coordinator_states.get(&tx).filter(|state| matches!(state.stage, Stage::Deciding(_)));
        let receivers = deciding_state.map(CoordinatorState::decision_receivers);
        let is_from_termination = receivers.is_none();
        self.highest_epochs.remove(&tx);
        self.backoffs.remove(&tx);
        let attempt_members = self.termination_attempts.remove(&tx).map(|attempt| attempt.members(tx));
        for node in receivers.or(attempt_members).unwrap_or_default() {
            self.send_or_handle(ctx, node, Message::Decision { tx, commit, is_recovery: is_from_termination });
        }
        self.finish_as_coordinator(ctx, tx, commit);
    }

    /// Ends a transaction that this node has started: answers the client, or schedules a retry.
    pub(super) fn finish_as_coordinator(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        let Some(state) = self.coordinator_states.remove(&tx) else { return };
        self.timers.cancel(ctx, TimerId::CoordinatorTimeout(tx));
        let decision = match state.stage {
            _ if commit => Decision::Commit,
            Stage::Deciding(own_decision) => Decision::Abort(own_decision.abort_reason()),
            Stage::Voting | Stage::Precommitting | Stage::SteppedDown => Decision::RETRYABLE_ABORT,
        };
        self.client_table.finish(ctx, &mut self.timers, tx, decision, &state.reads);
    }
}
