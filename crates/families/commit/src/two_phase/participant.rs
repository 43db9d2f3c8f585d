//! The participant of two-phase commit: takes locks, votes, and applies the decision. A transaction's *origin* is the node that
//! the client contacted. The *form* is the topology: central, or linear or decentralised (see [`super::forms`]).

use super::forms::predecessor;
use super::message::{Message, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::{Mistake, Presumption, Topology};
use crate::{
    AbortReason, Access, Awaited, CommitActor, Decision, Fact, LockOutcome, LockPolicy, Reads, TimerId, TxId, Value, Work,
    participant_of,
};
use quorate_engine::NodeId;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ParticipantState {
    /// The accesses to this node's keys.
    pub(super) accesses: Vec<Access>,
    /// The request as received. In the linear form, it includes the accesses of all later participants.
    pub(super) work: Work,
    pub(super) values_read: Vec<Value>,
    /// The values read by earlier participants, in the linear form.
    pub(super) earlier_reads: Reads,
    pub(super) stage: Stage,
    /// Whether the node has already been asked to vote, and so votes as soon as it holds its locks.
    is_vote_requested: bool,
    /// How often the node has asked for the decision. The back-off doubles each time.
    pub(super) inquiry_count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) enum Stage {
    /// The node is waiting for locks.
    #[default]
    WaitingForLocks,
    /// The node holds its locks and has executed its reads, but has not been asked to vote yet.
    Working,
    /// The node is writing its yes vote to disk.
    Preparing,
    /// The node has voted yes and must wait for the decision.
    Prepared,
}

impl Stage {
    pub(super) fn description(self) -> &'static str {
        match self {
            Stage::WaitingForLocks => "waits for locks",
            Stage::Working => "has done its work",
            Stage::Preparing => "prepares",
            Stage::Prepared => "has voted yes",
        }
    }
}

impl Node {
    /// Restores a transaction that the log leaves in doubt. [`Node::resume_in_doubt`] reacquires the locks afterwards.
    pub(super) fn restore_prepared(&mut self, tx: TxId, work: Work) {
        let state =
            ParticipantState { accesses: work.accesses.clone(), work, stage: Stage::Prepared, ..ParticipantState::default() };
        self.participant_states.insert(tx, state);
    }

    /// Handles `Work`: takes the locks and reads the values before the vote. Under optimistic concurrency, takes no locks.
    pub(super) fn handle_work(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, work: Work) {
        let options = ctx.options();
        if options.concurrency == LockPolicy::Optimistic {
            // An overdraft yields no values here. The participant detects the overdraft again at `Prepare` and then votes no.
            let values = self.resource.store.dry_run(&work.accesses).unwrap_or_default();
            return self.send_or_handle(ctx, from, Message::WorkDone(tx, values));
        }
        if !self.resource.outcomes.contains_key(&tx) && !self.participant_states.contains_key(&tx) {
            // The node has not voted, so it may abort if `Prepare` does not arrive in time.
            self.timers.set(ctx, TimerId::DecisionTimeout(tx), options.prepare_timeout);
            self.request_locks(ctx, tx, ParticipantState { work, ..ParticipantState::default() });
        }
    }

    /// Handles `Prepare`: votes, after taking the locks if that has not happened yet.
    pub(super) fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, tx: TxId, work: Work, earlier_reads: Reads) {
        let options = ctx.options();
        if let Some(commit) = self.resource.outcomes.get(&tx) {
            // The node has voted no, or knows the decision already.
            match (*commit, options.topology) {
                // The no vote is already queued, and will be sent once it is durable.
                (false, _) if self.unsent_no_votes.contains(&tx) => {}
                // Make the abort durable first, because the coordinator takes a no vote as an acknowledgement and may forget the
                // transaction. If this node then lost the abort in a crash and asked, the coordinator would presume a commit.
                // Likewise if an inquiry has caused an abort that is still being written: after a crash, this node could vote yes.
                (false, _)
                    if options.presumption == Presumption::Commit
                        || (options.forces_no_votes() && self.unsynced_aborts.contains(&tx)) =>
                {
                    let vote = Task::VoteNo { tx, participants: work.participants, abort_reason: AbortReason::Conflict };
                    self.when_durable(ctx, vote);
                }
                (false, _) => {
                    let abort_reason = self.early_no_votes.get(&tx).copied().unwrap_or(AbortReason::Conflict);
                    self.send_no_vote(ctx, tx, &work.participants, abort_reason);
                }
                (true, Topology::Centralised) => self.send_decision(ctx, options.coordinator(tx), tx, true),
                (true, _) => {}
            }
            return;
        }
        match self.participant_states.get(&tx).map(|state| state.stage) {
            Some(Stage::Prepared) => {
                // The log has only this node's part of the work, so after a restart the chain's rest must come from the message.
                if let Some(state) = self.participant_states.get_mut(&tx).filter(|_| options.topology == Topology::Linear) {
                    (state.work, state.earlier_reads) = (work, earlier_reads);
                }
                self.send_yes_vote(ctx, tx);
            }
            Some(Stage::Working) => self.prepare_to_commit(ctx, tx),
            Some(Stage::WaitingForLocks | Stage::Preparing) => {}
            // The node has lost the locks that it took for `Work`, so it must vote no.
            None if options.read_only => {
                let state = ParticipantState { accesses: work.accesses.clone(), work, ..ParticipantState::default() };
                self.participant_states.insert(tx, state);
                self.vote_no(ctx, tx, AbortReason::Conflict);
            }
            None => {
                let state = ParticipantState { work, earlier_reads, is_vote_requested: true, ..ParticipantState::default() };
                self.request_locks(ctx, tx, state);
            }
        }
    }

    fn request_locks(&mut self, ctx: Ctx<'_, '_>, tx: TxId, state: ParticipantState) {
        let (options, me) = (ctx.options(), ctx.node());
        let is_local = |access: &&Access| participant_of(access.key, options.common.participant_count) == me;
        let accesses: Vec<Access> = state.work.accesses.iter().filter(is_local).copied().collect();
        begin_wait(ctx, tx.operation, Delay::Lock);
        let outcome = self.resource.request_locks(tx, &accesses);
        self.participant_states.insert(tx, ParticipantState { accesses, ..state });
        match outcome {
            LockOutcome::Granted => self.handle_locks_granted(ctx, tx),
            LockOutcome::Refused(abort_reason) => self.vote_no(ctx, tx, abort_reason),
            LockOutcome::Queued(younger_blockers) => {
                if options.concurrency == LockPolicy::Timeout {
                    self.timers.set(ctx, TimerId::LockTimeout(tx), options.lock_timeout);
                }
                for victim in younger_blockers {
                    self.send_or_handle(ctx, options.coordinator(victim), Message::Wound(victim));
                }
            }
        }
    }

    fn handle_locks_granted(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        end_wait(ctx, tx.operation);
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Locked(tx));
        self.timers.cancel(ctx, TimerId::LockTimeout(tx));
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        match self.resource.read_and_validate(&state.accesses, &state.work.expected_reads) {
            Ok(values) => state.values_read = values,
            Err(abort_reason) => return self.vote_no(ctx, tx, abort_reason),
        }
        state.stage = Stage::Working;
        if state.is_vote_requested {
            return self.prepare_to_commit(ctx, tx);
        }
        let values = state.values_read.clone();
        self.send_or_handle(ctx, ctx.options().coordinator(tx), Message::WorkDone(tx, values));
    }

    /// Logs a yes vote. A participant that only reads instead releases its locks and votes without a log record.
    fn prepare_to_commit(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let options = ctx.options();
        let Some(state) = self.participant_states.get_mut(&tx) else { return };
        if let Some(abort_reason) = ctx.options().no_votes.objection(ctx, tx) {
            return self.vote_no(ctx, tx, abort_reason);
        }
        state.stage = Stage::Preparing;
        if !options.needs_decision(&state.accesses) {
            let values = state.values_read.clone();
            self.drop_transaction(ctx, tx);
            return self.send_or_handle(ctx, options.coordinator(tx), Message::Vote(tx, Vote::ReadOnly(values)));
        }
        let work = Box::new(Work { accesses: state.accesses.clone(), ..state.work.clone() });
        let is_last_in_chain = options.topology == Topology::Linear && work.participants.last() == Some(&ctx.node());
        self.journal.append(ctx, Record::Prepared(tx, work));
        if is_last_in_chain {
            return self.log_linear_commit(ctx, tx);
        }
        match options.mistake == Some(Mistake::VoteBeforeSync) {
            true => self.handle_yes_vote_durable(ctx, tx),
            false => self.when_durable(ctx, Task::VoteYes(tx)),
        }
    }

    /// Called once the yes vote is durable. Sends the vote and starts waiting for the decision.
    pub(super) fn handle_yes_vote_durable(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let options = ctx.options();
        let Some(state) = self.participant_states.get_mut(&tx).filter(|state| state.stage == Stage::Preparing) else { return };
        state.stage = Stage::Prepared;
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Voted { tx, yes: true });
        let awaited = Awaited::first(self.coordinator_states.get(&tx).is_none_or(|state| state.accesses.len() > 1));
        self.set_decision_timeout(ctx, tx, options.commit_timeout, awaited);
        self.schedule_heuristic_decision(ctx, tx);
        if options.mistake == Some(Mistake::EarlyRelease) {
            self.release_locks(ctx, tx);
        }
        self.send_yes_vote(ctx, tx);
    }

    /// Sends the yes vote, for the first time or again.
    fn send_yes_vote(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let (options, me) = (ctx.options(), ctx.node());
        let Some(state) = self.participant_states.get(&tx) else { return };
        let values = state.values_read.clone();
        match options.topology {
            Topology::Centralised => {
                let coordinator = options.coordinator(tx);
                let starts_transaction = tx.origin == me && coordinator != me;
                let message = match self.client_table.transaction(tx.operation).filter(|_| starts_transaction) {
                    Some(transaction) => Message::Begin { tx, transaction: transaction.clone(), values },
                    None => Message::Vote(tx, Vote::Yes(values)),
                };
                self.send_or_handle(ctx, coordinator, message);
            }
            Topology::Linear => {
                let (mut work, mut reads) = (state.work.clone(), state.earlier_reads.clone());
                let Some(next) = work.participants.iter().copied().find(|node| *node > me) else { return };
                work.accesses.retain(|access| participant_of(access.key, options.common.participant_count) > me);
                reads.insert(me, values);
                self.send_or_handle(ctx, next, Message::Prepare(tx, Box::new(work), reads));
            }
            Topology::Decentralised => {
                let participants = state.work.participants.clone();
                let separate_coordinator = Some(options.coordinator(tx)).filter(|node| !participants.contains(node));
                for node in participants.into_iter().chain(separate_coordinator) {
                    self.send_or_handle(ctx, node, Message::Vote(tx, Vote::Yes(values.clone())));
                }
            }
        }
    }

    /// Aborts the transaction locally and votes no.
    pub(super) fn vote_no(&mut self, ctx: Ctx<'_, '_>, tx: TxId, abort_reason: AbortReason) {
        end_wait(ctx, tx.operation);
        let Some(state) = self.participant_states.get(&tx) else { return };
        let options = ctx.options();
        let (participants, must_vote) = (state.work.participants.clone(), options.needs_decision(&state.accesses));
        self.resource.outcomes.insert(tx, false);
        self.unsynced_aborts.insert(tx);
        if must_vote {
            ctx.fact(Fact::Voted { tx, yes: false });
            ctx.fact(Fact::Applied { tx, commit: false });
        } else {
            // The monitor ignores the votes of read-only participants, but this one justifies an abort.
            ctx.fact(Fact::TimedOut(tx));
        }
        self.drop_transaction(ctx, tx);
        if must_vote && options.forces_no_votes() {
            self.journal.append(ctx, Record::Applied { tx, commit: false });
            self.unsent_no_votes.insert(tx);
            return self.when_durable(ctx, Task::VoteNo { tx, participants, abort_reason });
        }
        self.send_no_vote(ctx, tx, &participants, abort_reason);
    }

    /// Sends a no vote or, in the linear form, the abort decision that the no vote implies.
    pub(super) fn send_no_vote(&mut self, ctx: Ctx<'_, '_>, tx: TxId, participants: &[NodeId], abort_reason: AbortReason) {
        let (options, me) = (ctx.options(), ctx.node());
        let coordinator = options.coordinator(tx);
        match options.topology {
            // This node started the transaction and has not sent `Begin`, so only the client needs to know.
            Topology::Centralised if tx.origin == me && coordinator != me => self.client_table.reply_aborted(ctx, tx),
            Topology::Centralised => self.send_or_handle(ctx, coordinator, Message::Vote(tx, Vote::No(abort_reason))),
            Topology::Linear => {
                let decision = Decision::abort(abort_reason);
                let previous = predecessor(me, participants).unwrap_or(coordinator);
                self.send_or_handle(ctx, previous, Message::Decision { tx, decision, is_recovery: false, reads: Reads::new() });
            }
            Topology::Decentralised => {
                let others = participants.iter().copied().filter(|node| *node != me && *node != coordinator);
                for node in others.chain([coordinator]) {
                    self.send_or_handle(ctx, node, Message::Vote(tx, Vote::No(abort_reason)));
                }
            }
        }
    }

    /// Discards a transaction's local state and timers, and releases its locks.
    fn drop_transaction(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        if self.participant_states.get(&tx).is_some_and(|state| state.stage == Stage::WaitingForLocks) {
            end_wait(ctx, tx.operation);
        }
        if self.participant_states.remove(&tx).is_some() {
            self.resource.allow_retry(tx);
        }
        self.timers.cancel_participant_timers(ctx, tx);
        self.release_locks(ctx, tx);
    }

    /// Releases a transaction's locks and resumes the transactions that waited for them.
    pub(super) fn release_locks(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        for granted_tx in self.resource.store.release(tx) {
            self.handle_locks_granted(ctx, granted_tx);
        }
    }

    pub(super) fn handle_decision(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, decision: Decision, reads: Reads) {
        let options = ctx.options();
        if options.topology != Topology::Centralised {
            return self.handle_peer_decision(ctx, tx, decision, reads);
        }
        let (commit, coordinator) = (decision.is_commit(), options.coordinator(tx));
        if coordinator == ctx.node() && from != ctx.node() {
            return self.adopt_known_decision(ctx, tx, commit);
        }
        self.apply_decision(ctx, tx, commit);
        if tx.origin == ctx.node() && coordinator != ctx.node() {
            match commit {
                // Only the coordinator has the values read, so wait for it if it repeats its commit.
                true if from == coordinator || !options.requires_ack(true) => self.client_table.reply(ctx, tx.operation, &reads),
                true => {}
                // The coordinator may never hear of a transaction that a peer has aborted.
                false => self.client_table.reply_aborted(ctx, tx),
            }
        }
        if (options.requires_ack(commit) || ctx.options().mistake == Some(Mistake::AcknowledgesPresumed)) && from == coordinator {
            self.when_durable(ctx, Task::AcknowledgeDecision(tx));
        }
    }

    /// Commits or aborts the transaction locally and releases its locks. Does nothing if the outcome is already recorded.
    pub(super) fn apply_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        if self.resource.outcomes.contains_key(&tx) {
            return;
        }
        let options = ctx.options();
        let state = self.participant_states.get(&tx);
        let is_voter = state.is_some_and(|state| options.needs_decision(&state.accesses));
        if let Some(guess) = self.heuristic_decisions.get(&tx) {
            if *guess != commit {
                ctx.fact(Fact::HeuristicDamage(tx));
            }
        } else if let Some(state) = state {
            if commit {
                self.resource.store.apply(&state.accesses);
            }
            ctx.attribute_to(tx.operation);
            if is_voter {
                ctx.fact(Fact::Applied { tx, commit });
            }
        } else if commit {
            // Ignore a commit for an unknown transaction: either the sender is wrong, or this node has lost its vote.
            return;
        }
        self.resource.outcomes.insert(tx, commit);
        if is_voter || options.requires_ack(commit) {
            self.journal.append(ctx, Record::Applied { tx, commit });
        }
        self.peers_voted_yes.remove(&tx);
        self.drop_transaction(ctx, tx);
    }
}
