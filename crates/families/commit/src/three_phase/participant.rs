//! The participant of three-phase commit: takes locks, votes, precommits or preaborts, and applies the decision. `tx.origin` is a
//! transaction's coordinator. If the coordinator is silent, a participant leads a *termination attempt* in a higher *epoch*.

use super::coordinator::CoordinatorState;
use super::message::{COORDINATOR_EPOCH, Epoch, Message, Record, State, Vote};
use super::node::{Ctx, Node, Task};
use super::options::Mistake;
use crate::{AbortReason, CommitActor, Fact, LockOutcome, TimerId, TxId, Value, WaitPolicy, Work};
use quorate_engine::NodeId;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ParticipantState {
    pub(super) work: Work,
    pub(super) values_read: Vec<Value>,
    pub(super) stage: Stage,
    /// Whether the node has crashed since it voted.
    pub(super) has_crashed: bool,
    /// How often the node has asked for the decision. The back-off doubles each time.
    pub(super) inquiry_count: u32,
    /// Whether the coordinator has yet to answer this node's `Inquire`.
    pub(super) has_open_inquiry: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub enum Stage {
    /// The node is waiting for locks.
    #[default]
    WaitingForLocks,
    /// The node is writing its yes vote to disk.
    Preparing,
    /// The node has voted yes and must wait for the decision.
    Ready,
    /// The node is writing its precommit record to disk.
    Precommitting,
    /// The node has durably recorded that all participants voted yes.
    Precommitted,
    /// The node is writing its preabort record to disk.
    Preaborting,
    /// The node has promised never to precommit.
    Preaborted,
}

impl Stage {
    pub(super) fn description(self) -> &'static str {
        match self {
            Stage::WaitingForLocks => "waits for locks",
            Stage::Preparing => "prepares",
            Stage::Ready => "has voted yes",
            Stage::Precommitting => "precommits",
            Stage::Precommitted => "precommitted",
            Stage::Preaborting => "preaborts",
            Stage::Preaborted => "preaborted",
        }
    }

    /// The state to report to other nodes. Callers delay the report until any pending record is durable.
    pub(super) fn reported_state(self) -> State {
        match self {
            Stage::WaitingForLocks | Stage::Preparing | Stage::Ready => State::Ready,
            Stage::Precommitting | Stage::Precommitted => State::Precommitted,
            Stage::Preaborting | Stage::Preaborted => State::Preaborted,
        }
    }
}

impl Node {
    /// Restores a transaction that the log leaves in doubt. [`Node::resume_in_doubt`] reacquires the locks afterwards.
    pub(super) fn restore_prepared(&mut self, tx: TxId, work: Work, stage: Stage) {
        let state = ParticipantState { work, stage, has_crashed: true, ..ParticipantState::default() };
        self.participant_states.insert(tx, state);
    }

    /// Handles `Prepare`: requests the locks, or responds at once if the node has already voted or knows the decision.
    pub(super) fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, tx: TxId, work: Work) {
        match self.known_decision(tx) {
            Some(true) => return self.send_decision(ctx, tx.origin, tx, true),
            Some(false) => return self.when_durable(ctx, Task::RepeatNoVote(tx)),
            None => {}
        }
        match self.participant_states.get(&tx).map(|state| state.stage) {
            Some(Stage::WaitingForLocks | Stage::Preparing) => return,
            Some(_) => return self.send_yes_vote(ctx, tx),
            None => {}
        }
        begin_wait(ctx, tx.operation, Delay::Lock);
        let outcome = self.resource.request_locks(tx, &work.accesses);
        self.participant_states.insert(tx, ParticipantState { work, ..ParticipantState::default() });
        match outcome {
            LockOutcome::Granted => self.handle_locks_granted(ctx, tx),
            LockOutcome::Refused(abort_reason) => self.vote_no(ctx, tx, abort_reason),
            LockOutcome::Queued(_) if ctx.options().concurrency == WaitPolicy::Timeout => {
                self.timers.set(ctx, TimerId::LockTimeout(tx), ctx.options().lock_timeout);
            }
            LockOutcome::Queued(_) => {}
        }
    }

    /// Called once a transaction holds its locks. Executes the reads and logs a yes vote, or votes no on an overdraft.
    fn handle_locks_granted(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        end_wait(ctx, tx.operation);
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Locked(tx));
        self.timers.cancel(ctx, TimerId::LockTimeout(tx));
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        match self.resource.read_and_validate(&state.work.accesses, &[]) {
            Ok(values) => state.values_read = values,
            Err(abort_reason) => return self.vote_no(ctx, tx, abort_reason),
        }
        if let Some(abort_reason) = ctx.options().no_votes.objection(ctx, tx) {
            return self.vote_no(ctx, tx, abort_reason);
        }
        state.stage = Stage::Preparing;
        self.journal.append(ctx, Record::Prepared(tx, Box::new(state.work.clone())));
        self.when_durable(ctx, Task::VoteYes(tx));
    }

    /// Called once the yes vote is durable. Sends the vote to the coordinator.
    pub(super) fn handle_yes_vote_durable(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get_mut(&tx).filter(|state| state.stage == Stage::Preparing) else { return };
        state.stage = Stage::Ready;
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        self.restart_decision_timer(ctx, tx);
        self.send_yes_vote(ctx, tx);
    }

    /// Sends the yes vote, for the first time or again.
    fn send_yes_vote(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get(&tx) else { return };
        self.send_or_handle(ctx, tx.origin, Message::Vote(tx, Vote::Yes(state.values_read.clone())));
    }

    /// Aborts the transaction locally, and sends the no vote once the abort is durable.
    pub(super) fn vote_no(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        end_wait(ctx, tx.operation);
        self.resource.outcomes.insert(tx, false);
        self.journal.append(ctx, Record::Applied { tx, commit: false });
        self.drop_transaction(ctx, tx);
        // The vote must be durable before another node relies on it.
        self.when_durable(ctx, Task::VoteNo(tx, abort_reason));
    }

    /// Called once the abort is durable. Sends the no vote; a restart can no longer make this node vote yes.
    pub(super) fn send_durable_no_vote(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: false });
        ctx.fact(Fact::Applied { tx, commit: false });
        self.send_or_handle(ctx, tx.origin, Message::Vote(tx, Vote::No(abort_reason)));
    }

    /// Handles a request to precommit (if `commit`) or to preabort.
    pub(super) fn handle_predecide(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, epoch: Epoch, commit: bool) {
        if let Some(commit) = self.known_decision(tx) {
            return self.send_decision(ctx, from, tx, commit);
        }
        if !self.try_join_attempt(ctx, tx, epoch) {
            return;
        }
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        let (next_stage, record) = match commit {
            true => (Stage::Precommitting, Record::Precommitted(tx)),
            false => (Stage::Preaborting, Record::Preaborted(tx)),
        };
        match state.stage {
            Stage::Ready => {
                state.stage = next_stage;
                self.journal.append(ctx, record);
            }
            // Confirm a duplicate request, but never switch between precommitted and preaborted.
            stage if stage.reported_state() == next_stage.reported_state() => {}
            _ => return,
        }
        match ctx.options().mistake == Some(Mistake::AckBeforeSync) {
            true => self.confirm_predecision(ctx, from, tx, epoch, commit),
            false => self.when_durable(ctx, Task::ConfirmPredecision { to: from, tx, epoch, commit }),
        }
    }

    /// Called once the precommit or preabort record is durable. Confirms the new state to `to`.
    pub(super) fn confirm_predecision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: TxId, epoch: Epoch, commit: bool) {
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        match state.stage {
            Stage::Precommitting => {
                state.stage = Stage::Precommitted;
                ctx.attribute_to(tx.operation);
                ctx.fact(Fact::Precommitted(tx));
                self.restart_decision_timer(ctx, tx);
            }
            Stage::Preaborting => {
                state.stage = Stage::Preaborted;
                self.restart_decision_timer(ctx, tx);
            }
            _ => {}
        }
        let is_from_coordinator = epoch == COORDINATOR_EPOCH;
        let message = if is_from_coordinator { Message::Acknowledge(tx) } else { Message::Predecided { tx, epoch, commit } };
        self.send_or_handle(ctx, to, message);
    }

    pub(super) fn handle_decision(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, commit: bool) {
        self.apply_decision(ctx, tx, commit);
        // A decision from another node also ends this node's role as coordinator, unless this node is still writing its own
        // decision. In that case `announce_decision` ends the role once the write completes.
        let state = self.coordinator_states.get(&tx).filter(|_| from != ctx.node() && !self.is_deciding(tx));
        let receivers = state.map(CoordinatorState::decision_receivers);
        let was_coordinator = receivers.is_some();
        let attempt_members = self.termination_attempts.remove(&tx).map(|attempt| attempt.members(tx));
        // The coordinator or the leader of a termination attempt forwards the decision, because other nodes may be waiting too.
        let already_informed = [ctx.node(), from];
        let others = attempt_members.or(receivers).into_iter().flatten().filter(|node| !already_informed.contains(node));
        others.for_each(|node| ctx.send(node, Message::Decision { tx, commit, is_recovery: true }));
        if tx.origin == ctx.node() && from != ctx.node() {
            self.decisions.entry(tx).or_insert(commit);
        }
        if was_coordinator {
            self.finish_as_coordinator(ctx, tx, commit);
        }
    }

    /// Commits or aborts the transaction locally and releases its locks. Does nothing if the outcome is already recorded.
    pub(super) fn apply_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        if self.resource.outcomes.contains_key(&tx) {
            return;
        }
        let Some(state) = self.participant_states.get(&tx) else {
            // The transaction is unknown here. Record an abort, so that a late `Prepare` gets a no vote. Ignore a commit: this
            // node never voted, so it is not a participant.
            if !commit && ctx.options().common.stores_keys(ctx.node()) {
                self.resource.outcomes.insert(tx, false);
                self.journal.append(ctx, Record::Applied { tx, commit: false });
            }
            return;
        };
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Applied { tx, commit });
        self.resource.record_outcome(tx, &state.work.accesses, commit);
        self.journal.append(ctx, Record::Applied { tx, commit });
        self.drop_transaction(ctx, tx);
    }

    /// Discards a transaction's local state, and resumes the transactions that waited for its locks.
    fn drop_transaction(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        if self.participant_states.get(&tx).is_some_and(|state| state.stage == Stage::WaitingForLocks) {
            end_wait(ctx, tx.operation);
        }
        if self.participant_states.remove(&tx).is_some() {
            self.resource.allow_retry(tx);
        }
        self.highest_epochs.remove(&tx);
        self.backoffs.remove(&tx);
        self.timers.cancel_participant_timers(ctx, tx);
        for granted_tx in self.resource.store.release(tx) {
            self.handle_locks_granted(ctx, granted_tx);
        }
    }
}
