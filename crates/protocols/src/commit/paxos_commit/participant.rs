//! The participant role (resource manager) of Paxos Commit: takes locks, sends its vote to the acceptors, and applies the
//! decision. A transaction's *origin* is the participant that the client contacted, and its *parts* are its accesses to keys.

use super::message::{Message, Record};
use super::node::{Ctx, Node, Task};
use crate::commit::{AbortReason, CommitActor, Decision, Fact, LockOutcome, Reads, TimerId, TxId, Value, WaitPolicy, Work};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ParticipantState {
    pub(super) work: Work,
    values_read: Vec<Value>,
    pub(super) stage: Stage,
    /// Acceptors that have reported a yes vote from every participant (only in Faster Paxos Commit).
    accepted_by: BTreeSet<NodeId>,
    /// Number of `Inquire` messages sent so far, which determines the next acceptor to ask and the back-off.
    inquiries: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Stage {
    /// The node is waiting for locks.
    #[default]
    Waiting,
    /// The node is writing its yes vote to disk.
    Preparing,
    /// The node has voted yes, and cannot change that.
    Prepared,
}

impl Stage {
    pub(super) fn description(self) -> &'static str {
        match self {
            Stage::Waiting => "waits for locks",
            Stage::Preparing => "prepares",
            Stage::Prepared => "is prepared",
        }
    }
}

impl Node {
    /// Replays a `Prepared` record after a restart. [`Node::resume_in_doubt`] reacquires the locks afterwards.
    pub(super) fn restore_prepared(&mut self, tx: TxId, work: Work) {
        self.resource.restore_prepared(tx);
        self.participant_states.insert(tx, ParticipantState { work, stage: Stage::Prepared, ..ParticipantState::default() });
    }

    /// Starts a transaction for a client's operation, for the first time or as a retry. This node prepares its own part before
    /// the others hear of the transaction (Gray and Lamport 2006, §4.2).
    pub(super) fn start_transaction(&mut self, ctx: Ctx<'_, '_>, operation: OpId) {
        let Some(transaction) = self.client_table.transaction(operation) else { return };
        let mut parts = transaction.by_participant(ctx.options().common.participant_count);
        let participants: Vec<NodeId> = parts.keys().copied().collect();
        ctx.add_cause(operation);
        let tx = self.client_table.begin(ctx, operation, &participants);
        let parts = parts.remove(&ctx.node()).unwrap_or_default();
        self.handle_prepare(ctx, tx, Work::new(parts, participants));
    }

    /// Handles `Prepare`: requests the locks for this node's parts. The vote follows once they are granted or refused.
    pub(super) fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, tx: TxId, work: Work) {
        if self.participant_states.contains_key(&tx) || self.resource.outcomes.contains_key(&tx) {
            // Ignore the duplicate. If the vote was lost, a later ballot either recovers it from the acceptors or aborts.
            return;
        }
        let outcome = self.resource.request_locks(tx, &work.parts);
        self.participant_states.insert(tx, ParticipantState { work, ..ParticipantState::default() });
        match outcome {
            LockOutcome::Granted => self.handle_locks_granted(ctx, tx),
            LockOutcome::Refused(abort_reason) => self.vote_no(ctx, tx, abort_reason),
            LockOutcome::Waits(_) if ctx.options().concurrency == WaitPolicy::Timeout => {
                self.timers.set(ctx, TimerId::LockTimeout(tx), ctx.options().lock_timeout);
            }
            LockOutcome::Waits(_) => {}
        }
    }

    /// Called once a transaction holds its locks. Executes the reads and logs a yes vote, or votes no if the part cannot commit.
    fn handle_locks_granted(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        ctx.add_cause(tx.operation);
        ctx.fact(Fact::Locked(tx));
        self.timers.cancel(ctx, TimerId::LockTimeout(tx));
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        match self.resource.read_values(&state.work.parts, &[]) {
            Ok(values) => state.values_read = values,
            Err(abort_reason) => return self.vote_no(ctx, tx, abort_reason),
        }
        state.stage = Stage::Preparing;
        self.journal.append(ctx, Record::Prepared(tx, Box::new(state.work.clone())));
        self.when_durable(ctx, Task::VoteYes(tx));
    }

    /// Called once the yes vote is durable. Sends it to the acceptors. The transaction's origin sends `Begin` to the leader
    /// instead, which also starts the transaction there.
    pub(super) fn handle_prepared(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get_mut(&tx).filter(|state| state.stage == Stage::Preparing) else { return };
        state.stage = Stage::Prepared;
        let (participants, values) = (state.work.participants.clone(), state.values_read.clone());
        let options = ctx.options();
        ctx.add_cause(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        self.timers.set(ctx, TimerId::DecisionTimeout(tx), options.commit_timeout);
        let leader = options.first_leader(tx);
        let transaction = self.client_table.transaction(tx.operation).filter(|_| tx.origin == ctx.node()).cloned();
        for acceptor in options.active_acceptors(tx) {
            let values = values.clone();
            let message = match &transaction {
                Some(transaction) if acceptor == leader => Message::Begin { tx, transaction: transaction.clone(), values },
                _ => Message::Vote { tx, participants: participants.clone(), values },
            };
            self.send_or_handle(ctx, acceptor, message);
        }
    }

    /// Aborts this node's part, and sends the no vote once the abort is durable.
    pub(super) fn vote_no(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        self.finish_part(ctx, tx, false);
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
        ctx.add_cause(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: false });
        ctx.fact(Fact::Applied { tx, commit: false });
        self.send_or_handle(ctx, ctx.options().first_leader(tx), Message::NoVote(tx, abort_reason));
    }

    /// Handles phase 2b of ballot 0 in Faster Paxos Commit. A quorum of these messages proves that the transaction has committed.
    pub(super) fn handle_accepted_as_participant(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, reads: Reads) {
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        state.accepted_by.insert(from);
        if state.accepted_by.len() >= ctx.options().quorum() {
            ctx.fact(Fact::Decided { tx, commit: true });
            self.handle_decision(ctx, tx, Decision::Commit, reads);
        }
    }

    /// Handles a decision: applies it once, and answers the client if this node started the transaction.
    pub(super) fn handle_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision, reads: Reads) {
        let commit = decision.is_commit();
        if self.leader_states.remove(&tx).is_some() {
            self.timers.cancel(ctx, TimerId::BallotTimeout(tx));
        }
        if ctx.options().acceptor_index(ctx.node()).is_some() {
            self.known_outcomes.insert(tx, commit);
        }
        let is_participating = self.participant_states.contains_key(&tx);
        // Without local state, a commit must be a duplicate, since it required this node's vote. An abort, however, may overtake
        // `Prepare`; record it, so that this node never votes yes.
        if !is_participating && (commit || self.resource.outcomes.contains_key(&tx)) {
            return;
        }
        if is_participating {
            ctx.add_cause(tx.operation);
            ctx.fact(Fact::Applied { tx, commit });
        }
        self.finish_part(ctx, tx, commit);
        if is_participating && tx.origin == ctx.node() {
            self.client_table.finish(ctx, &mut self.timers, tx, decision, &reads);
        }
    }

    /// Commits or aborts this node's part, and resumes the transactions that waited for its locks.
    fn finish_part(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        self.record_outcome(tx, commit);
        self.journal.append(ctx, if commit { Record::Committed(tx) } else { Record::Aborted(tx) });
        self.timers.cancel_participant_timers(ctx, tx);
        for granted in self.resource.store.release(tx) {
            self.handle_locks_granted(ctx, granted);
        }
    }

    /// Asks one acceptor for the decision, starting with the leader and going round robin. The timeout doubles after each full
    /// cycle.
    pub(super) fn ask_for_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        let options = ctx.options();
        let acceptor = options.nth_leader(tx, state.inquiries);
        state.inquiries += 1;
        let (completed_cycles, participants) = (state.inquiries / options.acceptor_count(), state.work.participants.clone());
        self.timers.set(ctx, TimerId::DecisionTimeout(tx), options.retry.backoff_after(options.commit_timeout, completed_cycles));
        self.send_or_handle(ctx, acceptor, Message::Inquire(tx, participants));
    }

    /// Called after a restart. Reacquires the locks of prepared transactions and asks for their decisions.
    pub(super) fn resume_in_doubt(&mut self, ctx: Ctx<'_, '_>) {
        for (tx, state) in &mut self.participant_states {
            state.values_read = self.resource.reacquire_locks(*tx, &state.work.parts);
            ctx.fact(Fact::Voted { tx: *tx, yes: true });
        }
        for tx in self.participant_states.keys().copied().collect::<Vec<TxId>>() {
            self.ask_for_decision(ctx, tx);
        }
    }
}
