//! The coordinator of two-phase commit collects votes, decides, and retransmits the decision until all participants have
//! acknowledged it. A transaction's *origin* is the node that the client contacted: the coordinator itself, or a participant that
//! hands the transaction over with `Begin`. The *presumption* is the outcome assumed for a transaction without a log record. The
//! *form* is the topology: only in the central form does the coordinator decide (see [`super::forms`] for the others).

use super::marks;
use super::message::{Message, Record, Vote};
use super::node::{Ctx, Node, Task};
use super::options::{Mistake, Options, Presumption, Topology};
use crate::{
    AbortReason, Access, Awaited, CommitActor, Decision, Fact, LockPolicy, Reads, TimerId, Transaction, TxId, Value, Work,
    resend_or_handle,
};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct CoordinatorState {
    /// The transaction's accesses, grouped by participant.
    pub(super) accesses: BTreeMap<NodeId, Vec<Access>>,
    reads: Reads,
    /// Participants that have yet to respond in the current stage.
    awaited_participants: ChunkSet<NodeId>,
    voted_yes: ChunkSet<NodeId>,
    /// Participants that need no decision, because they voted no or only read.
    done_participants: ChunkSet<NodeId>,
    stage: Stage,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
enum Stage {
    /// The work phase: the participants execute their accesses before they are asked to vote.
    #[default]
    Working,
    /// Presumed commit only: the `Collecting` record, which lists the participants, is being written to disk.
    Collecting,
    /// The node waits for votes or, in the linear and decentralised forms, for the decision.
    Voting,
    /// The decision is being written to disk.
    Deciding(Decision),
    /// The decision has been sent, and the coordinator waits for acknowledgements.
    Announced { retransmission_count: u32, unacknowledged: ChunkSet<NodeId> },
}

impl CoordinatorState {
    fn new(accesses: BTreeMap<NodeId, Vec<Access>>) -> CoordinatorState {
        CoordinatorState { awaited_participants: accesses.keys().copied().collect(), accesses, ..CoordinatorState::default() }
    }

    /// The participants that must learn the decision.
    fn decision_receivers(&self, commit: bool) -> Vec<NodeId> {
        match commit {
            true => self.voted_yes.iter().copied().collect(),
            false => self.accesses.keys().copied().filter(|node| !self.done_participants.contains(node)).collect(),
        }
    }
}

/// The participants that must vote and learn the decision.
fn voters(options: &Options, accesses: &BTreeMap<NodeId, Vec<Access>>) -> Vec<NodeId> {
    accesses.iter().filter(|(_, accesses)| options.needs_decision(accesses)).map(|(node, _)| *node).collect()
}

/// Builds the request for one participant. The request lists all voters if the participant may have to contact them.
fn work_for(options: &Options, accesses: &BTreeMap<NodeId, Vec<Access>>, node: NodeId) -> Work {
    let participants = if options.lists_participants() { voters(options, accesses) } else { Vec::new() };
    Work::new(accesses.get(&node).cloned().unwrap_or_default(), participants)
}

impl Node {
    /// Starts a transaction on the participant that the client contacted. The participant prepares first, and then hands the
    /// transaction to a coordinator (Gray and Lamport 2006, §3).
    pub(super) fn start_as_participant(&mut self, ctx: Ctx<'_, '_>, operation: OpId, transaction: Transaction) {
        let options = ctx.options();
        let accesses = transaction.by_participant(options.common.participant_count);
        self.client_table.add(operation, transaction);
        let tx = self.client_table.begin(ctx, operation, &voters(options, &accesses));
        self.handle_prepare(ctx, tx, work_for(options, &accesses, ctx.node()), Reads::new());
    }

    /// Handles `Begin`: a participant has started a transaction and is ready to commit.
    pub(super) fn handle_begin(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, request: &Transaction, values: Vec<Value>) {
        // An earlier `Inquire` has caused an abort that is not durable yet, so send no response. If this node reported the abort
        // and then lost it in a crash, a duplicate `Begin` would start the transaction after all.
        if self.unsynced_aborts.contains(&tx) {
            return;
        }
        // The outcome is already fixed, for example because an `Inquire` overtook this `Begin` and was answered with an abort.
        if let Some(commit) = self.decisions.get(&tx) {
            return self.send_decision(ctx, from, tx, *commit);
        }
        if self.coordinator_states.contains_key(&tx) || self.finished.contains(&tx) {
            return;
        }
        let mut state = CoordinatorState::new(request.by_participant(ctx.options().common.participant_count));
        state.awaited_participants.remove(&from);
        state.voted_yes.insert(from);
        state.reads.insert(from, values);
        if self.wounded_transactions.remove(&tx) {
            // An older transaction asked to abort (wound) this one before `Begin` arrived. The other participants never received
            // `Prepare`, so they need no decision.
            state.done_participants = std::mem::take(&mut state.awaited_participants);
            self.coordinator_states.insert(tx, state);
            return self.decide(ctx, tx, Decision::RETRYABLE_ABORT);
        }
        self.coordinator_states.insert(tx, state);
        self.start_voting(ctx, tx);
    }

    pub(super) fn start_transaction(&mut self, ctx: Ctx<'_, '_>, operation: OpId) {
        let Some(transaction) = self.client_table.transaction(operation) else { return };
        let options = ctx.options();
        let accesses = transaction.by_participant(options.common.participant_count);
        ctx.attribute_to(operation);
        let tx = self.client_table.begin(ctx, operation, &voters(options, &accesses));
        if !options.has_work_phase() {
            self.coordinator_states.insert(tx, CoordinatorState::new(accesses));
            return self.start_voting(ctx, tx);
        }
        self.coordinator_states.insert(tx, CoordinatorState::new(accesses.clone()));
        self.timers.set(ctx, TimerId::CoordinatorTimeout(tx), options.prepare_timeout);
        for node in accesses.keys() {
            self.send_or_handle(ctx, *node, Message::Work(tx, Box::new(work_for(options, &accesses, *node))));
        }
    }

    /// Handles `WorkDone`: stores a participant's read results, and starts the vote once all have responded.
    pub(super) fn handle_work_done(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, values: Vec<Value>) {
        let Some(state) = self.coordinator_states.get_mut(&tx).filter(|state| state.stage == Stage::Working) else { return };
        if state.awaited_participants.remove(&from) {
            state.reads.insert(from, values);
            if state.awaited_participants.is_empty() {
                state.awaited_participants = state.accesses.keys().copied().collect();
                self.start_voting(ctx, tx);
            }
        }
    }

    /// Starts the voting phase. Presumed commit first forces the list of participants to disk.
    fn start_voting(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        state.stage = Stage::Collecting;
        if ctx.options().presumption == Presumption::Commit {
            self.journal.append(ctx, Record::Collecting(tx, state.accesses.keys().copied().collect()));
            return self.when_durable(ctx, Task::SendPrepares(tx));
        }
        self.send_prepares(ctx, tx);
    }

    /// Sends `Prepare` to the participants that have not voted.
    pub(super) fn send_prepares(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx).filter(|state| state.stage == Stage::Collecting) else { return };
        state.stage = Stage::Voting;
        let (accesses, awaited_participants) = (state.accesses.clone(), state.awaited_participants.clone());
        let options = ctx.options();
        self.timers.set(ctx, TimerId::CoordinatorTimeout(tx), options.prepare_timeout);
        match options.topology {
            // The only participant is the transaction's origin, which has already voted with `Begin`.
            Topology::Centralised if awaited_participants.is_empty() => self.decide(ctx, tx, Decision::Commit),
            // The head of the chain receives the accesses of all participants.
            Topology::Linear => {
                let participants: Vec<NodeId> = accesses.keys().copied().collect();
                let head = participants[0];
                let work = Work::new(accesses.into_values().flatten().collect(), participants);
                self.send_or_handle(ctx, head, Message::Prepare(tx, Box::new(work), Reads::new()));
            }
            Topology::Centralised | Topology::Decentralised => {
                for node in awaited_participants {
                    let mut work = work_for(options, &accesses, node);
                    if ctx.options().mistake == Some(Mistake::WholeTransaction) {
                        work.accesses = accesses.values().flatten().copied().collect();
                    }
                    if options.concurrency == LockPolicy::Optimistic {
                        let state = self.coordinator_states.get(&tx);
                        work.expected_reads = state.and_then(|state| state.reads.get(&node)).cloned().unwrap_or_default();
                    }
                    self.send_or_handle(ctx, node, Message::Prepare(tx, Box::new(work), Reads::new()));
                }
            }
        }
    }

    pub(super) fn handle_vote(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId, vote: Vote) {
        if ctx.options().topology == Topology::Decentralised {
            self.handle_peer_vote(ctx, from, tx, &vote);
        }
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        // A participant that fails in the work phase votes no without being asked.
        let is_unsolicited_no = state.stage == Stage::Working && matches!(vote, Vote::No(_));
        if !(is_unsolicited_no || state.stage == Stage::Voting) || !state.awaited_participants.remove(&from) {
            return;
        }
        match vote {
            Vote::Yes(values) => {
                state.voted_yes.insert(from);
                state.reads.insert(from, values);
            }
            Vote::ReadOnly(values) => {
                state.done_participants.insert(from);
                state.reads.insert(from, values);
            }
            Vote::No(abort_reason) => {
                state.done_participants.insert(from);
                return self.decide(ctx, tx, Decision::abort(abort_reason));
            }
        }
        if state.awaited_participants.is_empty() {
            // With `always_abort`, report `InsufficientFunds`, because an abort with that reason is never retried.
            let decision =
                if ctx.options().always_abort { Decision::abort(AbortReason::InsufficientFunds) } else { Decision::Commit };
            self.decide(ctx, tx, decision);
        }
    }

    fn decide(&mut self, ctx: Ctx<'_, '_>, tx: TxId, decision: Decision) {
        self.timers.cancel(ctx, TimerId::CoordinatorTimeout(tx));
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        state.stage = Stage::Deciding(decision);
        let (options, commit, originated_here) = (ctx.options(), decision.is_commit(), tx.origin == ctx.node());
        if options.topology == Topology::Decentralised {
            return self.announce_decision(ctx, tx, commit);
        }
        let receivers = state.decision_receivers(commit);
        let is_logged = match options.presumption {
            // No participant will ask for the decision, so it needs no record.
            _ if receivers.is_empty() => false,
            Presumption::Nothing | Presumption::Commit => true,
            // Presumed abort skips the abort record, unless a duplicate `Begin` could restart the transaction.
            Presumption::Abort | Presumption::Remember => commit || !originated_here,
        };
        if is_logged {
            self.journal.append(ctx, Record::Decision { tx, commit, receivers });
        } else if options.presumption == Presumption::Commit {
            // Log `End`, because recovery aborts a transaction that has only a `Collecting` record.
            self.journal.append(ctx, Record::End(tx));
        }
        let is_forced = is_logged && (commit || options.presumption == Presumption::Nothing || !originated_here);
        match is_forced && options.mistake != Some(Mistake::AnnounceBeforeSync) {
            true => self.when_durable(ctx, Task::AnnounceDecision { tx, commit }),
            false => self.announce_decision(ctx, tx, commit),
        }
    }

    /// Sends the decision to the participants and answers the client. Any forced write of the decision has already completed.
    pub(super) fn announce_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        let options = ctx.options();
        if options.topology == Topology::Linear {
            return self.handle_linear_commit_durable(ctx, tx);
        }
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        let Stage::Deciding(own_decision) = state.stage else { return };
        let (receivers, reads) = (state.decision_receivers(commit), std::mem::take(&mut state.reads));
        ctx.attribute_to(tx.operation);
        ctx.fact(Fact::Decided { tx, commit });
        self.decisions.insert(tx, commit);
        let (is_central, originated_here) = (options.topology == Topology::Centralised, tx.origin == ctx.node());
        if is_central && options.requires_ack(commit) && !receivers.is_empty() {
            state.stage = Stage::Announced { retransmission_count: 0, unacknowledged: receivers.iter().copied().collect() };
            let awaited = Awaited::first(receivers != [ctx.node()]);
            self.timers.set_adaptive(ctx, TimerId::ResendDecision(tx), options.commit_timeout, awaited);
        } else {
            self.coordinator_states.remove(&tx);
            // Forget the decision, except an abort that must answer a duplicate `Begin` and a commit under `Remember`.
            let is_abort_for_other_origin = !commit && !originated_here;
            if is_central && !is_abort_for_other_origin && !(commit && options.presumption == Presumption::Remember) {
                self.decisions.remove(&tx);
            }
            if is_abort_for_other_origin {
                self.remember_finished(ctx, tx);
            }
        }
        for node in receivers.into_iter().filter(|_| is_central) {
            let included_reads = if node == tx.origin && !originated_here { reads.clone() } else { Reads::new() };
            let decision = Decision::without_reason(commit);
            self.send_or_handle(ctx, node, Message::Decision { tx, decision, is_recovery: false, reads: included_reads });
        }
        if originated_here {
            let decision = if commit { Decision::Commit } else { Decision::Abort(own_decision.abort_reason()) };
            self.client_table.finish(ctx, &mut self.timers, tx, decision, &reads);
        } else if own_decision.abort_reason() == Some(AbortReason::InsufficientFunds) {
            ctx.note_declined_update();
        }
    }

    /// Handles a timeout while waiting for votes. A central coordinator aborts. In the other forms the participants decide, so
    /// the coordinator asks the participants for the decision.
    pub(super) fn handle_vote_timeout(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(state) = self.coordinator_states.get(&tx) else { return };
        ctx.fact(Fact::TimedOut(tx));
        if ctx.options().topology == Topology::Centralised {
            // Timers with the same deadline fire as a batch, so an earlier timer may just have caused a decision. Keep that one.
            if !matches!(state.stage, Stage::Deciding(_) | Stage::Announced { .. }) {
                self.decide(ctx, tx, Decision::RETRYABLE_ABORT);
            }
            return;
        }
        for node in state.accesses.keys().copied().collect::<Vec<NodeId>>() {
            resend_or_handle(self, ctx, node, Message::Inquire(tx));
        }
        if self.coordinator_states.contains_key(&tx) {
            self.timers.set(ctx, TimerId::CoordinatorTimeout(tx), ctx.options().commit_timeout);
        }
    }

    /// Adopts a decision that a participant reports. Either a duplicate `Begin` has restarted a finished transaction, or this
    /// node, as a participant, has asked a peer that had not voted.
    pub(super) fn adopt_known_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId, commit: bool) {
        let Some(state) = self.coordinator_states.get_mut(&tx).filter(|state| state.stage == Stage::Voting) else { return };
        state.voted_yes = state.accesses.keys().copied().collect();
        state.awaited_participants.clear();
        // A transaction that began here has no `Begin`, and a client that waits.
        let reason = if tx.origin == ctx.node() { AbortReason::Conflict } else { AbortReason::DuplicateOperation };
        self.decide(ctx, tx, if commit { Decision::Commit } else { Decision::abort(reason) });
    }

    /// Retransmits the decision to the participants that have not acknowledged it, with exponential back-off.
    pub(super) fn resend_decision(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        let Some(&commit) = self.decisions.get(&tx) else { return };
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        let Stage::Announced { retransmission_count, unacknowledged } = &mut state.stage else { return };
        *retransmission_count += 1;
        let (options, mut receivers) = (ctx.options(), unacknowledged.clone());
        let timeout = options.retry.backoff_delay(options.commit_timeout, *retransmission_count);
        self.timers.set_adaptive(ctx, TimerId::ResendDecision(tx), timeout, Awaited::Repeated);
        if ctx.options().mistake == Some(Mistake::ResendsToAll) {
            receivers.extend(state.decision_receivers(commit));
        }
        for node in receivers {
            self.send_decision(ctx, node, tx, commit);
        }
    }

    /// Handles an acknowledgement: the sender has the decision on disk.
    pub(super) fn handle_acknowledge(&mut self, ctx: Ctx<'_, '_>, from: NodeId, tx: TxId) {
        let Some(state) = self.coordinator_states.get_mut(&tx) else { return };
        let Stage::Announced { unacknowledged, .. } = &mut state.stage else { return };
        unacknowledged.remove(&from);
        if unacknowledged.is_empty() {
            self.coordinator_states.remove(&tx);
            self.decisions.remove(&tx);
            self.remember_finished(ctx, tx);
            self.journal.append(ctx, Record::End(tx));
            if ctx.options().mistake == Some(Mistake::ForcedEnd) {
                self.journal.sync_if_idle(ctx);
            }
            self.timers.cancel(ctx, TimerId::ResendDecision(tx));
        }
    }

    /// Marks a transaction that another node started as finished, so that a duplicate `Begin` cannot restart it. Also forgets the
    /// decisions of transactions that are now too old to be restarted (see [`super::finished`]).
    pub(super) fn remember_finished(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        if tx.origin != ctx.node() {
            for expired in self.finished.insert(tx) {
                self.decisions.remove(&expired);
            }
        }
    }

    /// Handles `Wound` (wound-wait): aborts `tx` in favour of an older transaction, unless `tx` is already decided.
    pub(super) fn handle_wound(&mut self, ctx: Ctx<'_, '_>, tx: TxId) {
        match self.coordinator_states.get(&tx).map(|state| &state.stage) {
            Some(Stage::Working | Stage::Collecting | Stage::Voting) => self.decide(ctx, tx, Decision::RETRYABLE_ABORT),
            Some(Stage::Deciding(_) | Stage::Announced { .. }) => {}
            // The `Wound` overtook the origin's `Begin`. Abort when `Begin` arrives.
            None if tx.origin != ctx.node() && !self.finished.contains(&tx) && !self.decisions.contains_key(&tx) => {
                self.wounded_transactions.insert(tx);
            }
            None => {}
        }
    }

    /// Called after a restart. Retransmits logged decisions, and aborts transactions that have only a `Collecting` record.
    pub(super) fn resume_as_coordinator(&mut self, ctx: Ctx<'_, '_>, receivers_by_transaction: ChunkMap<TxId, &[NodeId]>) {
        let options = ctx.options();
        for (tx, receivers) in receivers_by_transaction {
            let commit = *self.decisions.entry(tx).or_insert_with(|| {
                self.journal.append(ctx, Record::Decision { tx, commit: false, receivers: receivers.to_vec() });
                false
            });
            // An abort record without receivers only prevents the transaction from starting; do not report it as a decision.
            if commit || !receivers.is_empty() {
                ctx.fact(Fact::Recovered { tx, commit });
            }
            if options.requires_ack(commit) && !receivers.is_empty() {
                ctx.reached(marks::RECOVERED_DECISION);
                let stage = Stage::Announced { retransmission_count: 0, unacknowledged: receivers.iter().copied().collect() };
                self.coordinator_states.insert(tx, CoordinatorState { stage, ..CoordinatorState::default() });
                self.resend_decision(ctx, tx);
            } else if options.presumption == Presumption::Commit {
                // Under presumed commit, a forgotten transaction counts as committed, so the decision need not be kept.
                self.decisions.remove(&tx);
            } else if !commit {
                self.remember_finished(ctx, tx);
            }
        }
    }
}
