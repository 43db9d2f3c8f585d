//! The participant role (resource manager) of Paxos Commit: takes locks, sends its vote to the acceptors, and applies the
//! decision. A transaction's *origin* is the participant that the client contacted.

use super::message::{Message, Record};
use super::node::{Ctx, Node, Task};
use super::options::Mistake;
use crate::{
    AbortReason, Awaited, CommitActor, Decision, Fact, LockOutcome, Reads, TimerId, TxId, Value, WaitPolicy, Work,
    resend_or_handle,
};
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ParticipantState {
    pub(super) work: Work,
    values_read: Vec<Value>,
    pub(super) stage: Stage,
    /// Acceptors that have reported a yes vote from every participant (only in Faster Paxos Commit).
    accepted_by: ChunkSet<NodeId>,
    /// How many `Inquire` messages this node has sent. The count selects the next acceptor to ask and the back-off.
    inquiry_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Stage {
    /// The node is waiting for locks.
    #[default]
    WaitingForLocks,
    /// The node is writing its yes vote to disk.
    Preparing,
    /// The node has voted yes and must wait for the decision.
    Prepared,
}

impl Stage {
    pub(super) fn description(self) -> &'static str {
        match self {
            Stage::WaitingForLocks => "waits for locks",
            Stage::Preparing => "prepares",
            Stage::Prepared => "is prepared",
        }
    }
}

impl Node {
    /// Restores a transaction that the log leaves in doubt. [`Node::resume_in_doubt`] reacquires the locks afterwards.
    pub(super) fn restore_prepared(&mut self, tx: TxId, work: Work) {
        self.participant_states.insert(tx, ParticipantState { work, stage: Stage::Prepared, ..ParticipantState::default() });
    }

    /// Starts a transaction for a client's operation, for the first time or as a retry. This node prepares before it contacts the
    /// other participants (Gray and Lamport 2006, §4.2).
    pub(super) fn start_transaction(&mut self, ctx: Ctx<'_, '_>, operation: OpId) {
        let Some(transaction) = self.client_table.transaction(operation) else { return };
        let mut accesses = transaction.by_participant(ctx.options().common.participant_count);
        let participants: Vec<NodeId> = accesses.keys().copied().collect();
        ctx.attribute_to(operation);
        let tx = self.client_table.begin(ctx, operation, &participants);
        let accesses = accesses.remove(&ctx.node()).unwrap_or_default();
        self.handle_prepare(ctx, tx, Work::new(accesses, participants));
    }

    /// Handles `Prepare`: requests the locks for the local keys. The vote follows once the locks are granted or refused.
    pub(super) fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, tx: TxId, work: Work) {
        if self.participant_states.contains_key(&tx) || self.resource.outcomes.contains_key(&tx) {
            // Ignore the duplicate. If the vote was lost, a later ballot either recovers the vote from the acceptors or aborts.
            return;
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

    /// Called once the yes vote is durable. Sends the vote to the acceptors. The origin sends its vote to the leader as a
    /// `Begin`, which also asks the leader to prepare the other participants.
    pub(super) fn handle_yes_vote_durable(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get_mut(&tx).filter(|state| state.stage == Stage::Preparing) else { return };
        state.stage = Stage::Prepared;
        let (participants, values) = (state.work.participants.clone(), state.values_read.clone());
        let options = ctx.options();
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        let awaited = Awaited::first(participants.len() > 1 || options.acceptors().any(|node| node != ctx.node()));
        self.timers.set_adaptive(ctx, TimerId::DecisionTimeout(tx), options.commit_timeout, awaited);
        let leader = options.first_leader(tx);
        let transaction = self.client_table.transaction(tx.operation).filter(|_| tx.origin == ctx.node()).cloned();
        let spare_count = if ctx.options().mistake == Some(Mistake::VotesToAll) { options.max_failures } else { 0 };
        let spares = (1..=spare_count).map(|n| options.nth_leader(tx, options.max_failures + n));
        for acceptor in options.active_acceptors(tx).chain(spares) {
            let values = values.clone();
            let message = match &transaction {
                Some(transaction) if acceptor == leader => Message::Begin { tx, transaction: transaction.clone(), values },
                _ => Message::Vote { tx, participants: participants.clone(), values },
            };
            self.send_or_handle(ctx, acceptor, message);
        }
    }

    /// Aborts the transaction locally, and sends the no vote once the abort is durable.
    pub(super) fn vote_no(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        end_wait(ctx, tx.operation);
        self.finish_locally(ctx, tx, false);
        if tx.origin != ctx.node() {
            return self.when_durable(ctx, Task::VoteNo(tx, abort_reason));
        }
        // This node is the origin and has not sent `Begin`, so no other node needs the vote.
        ctx.fact(Fact::Voted { tx, yes: false });
        ctx.fact(Fact::Applied { tx, commit: false });
        self.client_table.finish(ctx, &mut self.timers, tx, Decision::abort(abort_reason), &Reads::new());
    }

    /// Called once the abort is durable. Sends the no vote to the leader.
    pub(super) fn send_durable_no_vote(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: false });
        ctx.fact(Fact::Applied { tx, commit: false });
        self.send_or_handle(ctx, ctx.options().first_leader(tx), Message::NoVote(tx, abort_reason));
    }

    /// Handles phase 2b of ballot 0 in Faster Paxos Commit. A quorum of these messages proves that the transaction has committed.
    pub(super) fn handle_accepted_as_participant(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, reads: Reads) {
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        state.accepted_by.insert(from);
        if state.accepted_by.len() >= ctx.options().quorum_size() {
            ctx.fact(Fact::Decided { tx, commit: true });
            self.handle_decision(ctx, tx, Decision::Commit, reads);
        }
    }

    /// Applies a decision, unless it is a duplicate. If this node is the origin, also answers the client or schedules a retry.
    pub(super) fn handle_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision, reads: Reads) {
        let commit = decision.is_commit();
        if self.leader_states.remove(&tx).is_some() {
            self.timers.cancel(ctx, TimerId::BallotTimeout(tx));
        }
        if ctx.options().acceptor_index(ctx.node()).is_some() {
            self.known_outcomes.insert(tx, commit);
        }
        let is_participating = self.participant_states.contains_key(&tx);
        // A commit requires this node's vote, so a commit for an unknown transaction is a duplicate and is ignored. An abort may
        // overtake `Prepare`, so an abort for an unknown transaction is recorded to prevent a later yes vote.
        if !is_participating && (commit || self.resource.outcomes.contains_key(&tx)) {
            return;
        }
        if is_participating {
            ctx.attribute_to(tx.operation);
            ctx.fact(Fact::Applied { tx, commit });
        }
        self.finish_locally(ctx, tx, commit);
        if is_participating && tx.origin == ctx.node() {
            self.client_table.finish(ctx, &mut self.timers, tx, decision, &reads);
        }
    }

    /// Commits or aborts a transaction locally, and resumes the transactions that waited for its locks.
    fn finish_locally(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        if self.participant_states.get(&tx).is_some_and(|state| state.stage == Stage::WaitingForLocks) {
            end_wait(ctx, tx.operation);
        }
        self.record_outcome(tx, commit);
        self.journal.append(ctx, if commit { Record::Committed(tx) } else { Record::Aborted(tx) });
        self.timers.cancel_participant_timers(ctx, tx);
        for granted_tx in self.resource.store.release(tx) {
            self.handle_locks_granted(ctx, granted_tx);
        }
    }

    /// Asks one acceptor for the decision, starting with the leader and going round robin. The timeout doubles after each full
    /// cycle.
    pub(super) fn ask_for_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        let options = ctx.options();
        let acceptor = options.nth_leader(tx, state.inquiry_count);
        state.inquiry_count += 1;
        let (completed_cycles, participants) = (state.inquiry_count / options.acceptor_count(), state.work.participants.clone());
        let wait = options.retry.backoff_delay(options.commit_timeout, completed_cycles);
        self.timers.set_adaptive(ctx, TimerId::DecisionTimeout(tx), wait, Awaited::Repeated);
        resend_or_handle(self, ctx, acceptor, Message::Inquire(tx, participants));
    }

    /// Called after a restart. Reacquires the locks of prepared transactions and asks for their decisions.
    pub(super) fn resume_in_doubt(&mut self, ctx: Ctx<'_, '_>) {
        for (tx, state) in &mut self.participant_states {
            state.values_read = self.resource.reacquire_locks(*tx, &state.work.accesses);
            ctx.fact(Fact::Voted { tx: *tx, yes: true });
        }
        for tx in self.participant_states.keys().copied().collect::<Vec<TxId>>() {
            self.ask_for_decision(ctx, tx);
        }
    }
}
