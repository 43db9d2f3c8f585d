//! The three-phase commit actor: its state, its recovery from the log, and the dispatch of messages and timers. If the
//! coordinator is silent, a participant leads a *termination attempt*; attempts are ordered by their *epochs*.

use super::coordinator::CoordinatorState;
use super::message::{COORDINATOR_EPOCH, Epoch, Message, Record, Vote};
use super::options::Options;
use super::options::Termination;
use super::participant::{ParticipantState, Stage};
use super::termination::TerminationAttempt;
use crate::initial::Given;
use crate::{
    AbortReason, Access, ClientTable, CommitActor, CommitMonitor, Committed, CommonOptions, Fact, ResourceManager, Store, Timer,
    TimerId, TimerQueue, Transaction, TxId, Work, summarize,
};
use quorate::candidate_backoff::CandidateBackoff;
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;

pub(super) type Ctx<'a, 'b> = &'a mut Context<'b, Node>;

/// Work that is deferred until the log is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Task {
    /// Send the yes vote.
    VoteYes(TxId),
    /// Send the no vote.
    VoteNo(TxId, AbortReason),
    /// Answer a `Prepare` with a no vote, because this node has already aborted the transaction.
    RepeatNoVote(TxId),
    /// Confirm to `to` that this node has precommitted or preaborted.
    ConfirmPredecision { to: NodeId, tx: TxId, epoch: Epoch, commit: bool },
    /// Announce the decision that this node has made as the coordinator or as the leader of a termination attempt.
    AnnounceDecision { tx: TxId, commit: bool },
    /// Send `to` the decision, or this node's state if there is no decision yet.
    SendState { to: NodeId, tx: TxId, epoch: Epoch },
}

/// A node in up to three roles: participant, coordinator, and leader of termination attempts.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    pub(super) journal: Journal,
    tasks: SyncQueue<Task>,
    pub(super) timers: TimerQueue,
    pub(super) resource: ResourceManager,
    /// As a participant: transactions that wait for locks, the disk or a decision.
    pub(super) participant_states: ChunkMap<TxId, ParticipantState>,
    /// The highest epoch that this node has seen for each transaction. Not logged: after a restart the node may answer an older
    /// termination attempt, which is safe because the node reports only durable state.
    pub(super) highest_epochs: ChunkMap<TxId, Epoch>,
    /// The termination attempts that this node leads.
    pub(super) termination_attempts: ChunkMap<TxId, TerminationAttempt>,
    /// How far rivals and late answers have stretched the timeouts of this node's attempts.
    pub(super) backoffs: ChunkMap<TxId, CandidateBackoff>,
    /// As a coordinator: transactions that are not finished.
    pub(super) coordinator_states: ChunkMap<TxId, CoordinatorState>,
    /// The decisions (`true` for commit) that this node has made, and those that it has learned as a former coordinator.
    pub(super) decisions: ChunkMap<TxId, bool>,
    pub(super) client_table: ClientTable,
}

impl Actor for Node {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Transaction;
    type Response = Committed;
    type Monitor = CommitMonitor;

    const RULES: Rules<Self> = crate::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = crate::costs::checks();
    const STATE: &'static [StateVariable] = crate::state::VARIABLES;

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        let name = |stage| match stage {
            Stage::WaitingForLocks | Stage::Preparing => "working",
            Stage::Ready | Stage::Precommitting | Stage::Preaborting => "prepared",
            Stage::Precommitted => "precommitted",
            Stage::Preaborted => "preaborted",
        };
        let undecided: Vec<_> = self.participant_states.iter().map(|(tx, state)| (*tx, name(state.stage))).collect();
        crate::state::declare(&self.resource, &undecided, &self.decisions)
    }

    fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        let given = Given::read(&options.common, states, true)?;
        let (tx, has_quorum) = (given.tx, given.has_majority_in(&["precommitted", "committed"]));
        if let Some(node) = given.first_in(if has_quorum { "aborted" } else { "committed" })
            && options.termination == Termination::Quorum
        {
            return Err(InitialError::new(node, "stage", "a majority of precommits allows a commit and rules out an abort"));
        }
        let mut disks = given.disks(Record::Prepared, |stage| match stage {
            "precommitted" => Record::Precommitted(tx),
            "preaborted" => Record::Preaborted(tx),
            _ => Record::Applied { tx, commit: stage == "committed" },
        });
        disks[tx.origin.index()].extend(given.decision().map(|commit| Record::Decision { tx, commit }));
        Ok(disks)
    }

    fn summary(&self) -> StateSummary {
        let has_stage = |stages: &[Stage]| self.participant_states.values().any(|state| stages.contains(&state.stage));
        let role = if has_stage(&[Stage::Ready, Stage::Precommitting, Stage::Preaborting]) {
            "voted yes, locks held"
        } else if has_stage(&[Stage::Precommitted]) {
            "precommitted, locks held"
        } else if has_stage(&[Stage::Preaborted]) {
            "preaborted, locks held"
        } else {
            ""
        };
        summarize(role, self.participant_states.len(), ("coordinates", self.coordinator_states.len()))
    }

    fn new(_: NodeId, _: u32, options: &Options) -> Node {
        let resource = ResourceManager::new(&options.common, options.concurrency);
        Node { resource, client_table: ClientTable::new(options.retry), ..Node::default() }
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.journal = Journal::recovered(records.len());
        let mut prepared = ChunkMap::new();
        records.iter().for_each(|record| self.replay_record(record, &mut prepared));
        prepared.into_iter().for_each(|(tx, (work, stage))| self.restore_prepared(tx, work.clone(), stage));
        self.resource.report_recovered(ctx);
        self.decisions.iter().for_each(|(&tx, &commit)| ctx.fact(Fact::Recovered { tx, commit }));
        self.participant_states.keys().for_each(|&tx| ctx.fact(Fact::Voted { tx, yes: true }));
        self.resume_in_doubt(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::Prepare(tx, work) => self.handle_prepare(ctx, tx, *work),
            Message::Vote(tx, vote) => self.handle_vote(ctx, from, tx, vote),
            Message::Precommit(tx) => self.handle_predecide(ctx, from, tx, COORDINATOR_EPOCH, true),
            Message::Acknowledge(tx) => self.handle_precommit_ack(ctx, from, tx),
            Message::Decision { tx, commit, .. } => self.handle_decision(ctx, from, tx, commit),
            Message::StateRequest(tx, epoch, participants) => self.handle_state_request(ctx, from, tx, epoch, &participants),
            Message::State { tx, epoch, highest, report } => self.handle_state_report(ctx, from, tx, epoch, highest, report),
            Message::Predecide { tx, epoch, commit } => self.handle_predecide(ctx, from, tx, epoch, commit),
            Message::Predecided { tx, epoch, commit } => self.handle_predecided(ctx, from, tx, epoch, commit),
            Message::Inquire(tx, participants) => self.handle_inquire(ctx, from, tx, participants),
            // The coordinator is up, so the participant need not take over yet.
            Message::StillVoting(tx) => _ = self.participant_states.entry(tx).and_modify(|state| state.has_open_inquiry = false),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, _: Timer) {
        for timer in self.timers.take_due(ctx) {
            match timer {
                TimerId::CoordinatorTimeout(tx) => self.handle_coordinator_timeout(ctx, tx),
                TimerId::DecisionTimeout(tx) => self.handle_decision_timeout(ctx, tx),
                TimerId::AttemptTimeout(tx) => self.handle_attempt_timeout(ctx, tx),
                TimerId::LockTimeout(tx) if self.resource.store.stop_waiting(tx) => self.vote_no(ctx, tx, AbortReason::Conflict),
                TimerId::Retry(operation) => self.start_transaction(ctx, operation),
                _ => {} // Ignore a lock timeout if the transaction no longer waits. No other timer is ever set.
            }
        }
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.handle_synced(ctx, upto);
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, transaction: Transaction) {
        if self.client_table.handle_duplicate(ctx, operation) {
            return;
        }
        let coordinator = ctx.options().common.coordinator(ctx.node(), operation);
        if coordinator != ctx.node() {
            return ctx.redirect(operation, coordinator);
        }
        self.client_table.add(operation, transaction);
        self.start_transaction(ctx, operation);
    }

    fn reads_clocks(_: &Options) -> bool {
        true
    }
}

impl CommitActor for Node {
    type Task = Task;

    fn common(options: &Options) -> &CommonOptions {
        &options.common
    }

    fn uses_group_commit(options: &Options) -> bool {
        options.group_commit
    }

    fn journal_and_tasks(&mut self) -> (&mut Journal, &mut SyncQueue<Task>) {
        (&mut self.journal, &mut self.tasks)
    }

    fn run_task(&mut self, ctx: Ctx<'_, '_>, task: Task) {
        match task {
            Task::VoteYes(tx) => self.handle_yes_vote_durable(ctx, tx),
            Task::VoteNo(tx, abort_reason) => self.send_durable_no_vote(ctx, tx, abort_reason),
            Task::RepeatNoVote(tx) => self.send_or_handle(ctx, tx.origin, Message::Vote(tx, Vote::No(AbortReason::Conflict))),
            Task::ConfirmPredecision { to, tx, epoch, commit } => self.confirm_predecision(ctx, to, tx, epoch, commit),
            Task::AnnounceDecision { tx, commit } => self.announce_decision(ctx, tx, commit),
            Task::SendState { to, tx, epoch } => self.send_state(ctx, to, tx, epoch),
        }
    }

    fn store(&self) -> &Store {
        &self.resource.store
    }

    fn undecided_transactions(&self) -> impl Iterator<Item = (TxId, &[Access], &'static str)> {
        self.participant_states.iter().map(|(tx, state)| (*tx, state.work.accesses.as_slice(), state.stage.description()))
    }
}

impl Node {
    /// `prepared` has the transactions that are open so far. Most of them end later in the log, so nothing is copied for them.
    fn replay_record<'r>(&mut self, record: &'r Record, prepared: &mut ChunkMap<TxId, (&'r Work, Stage)>) {
        let mut set_stage = |tx: &TxId, next| _ = prepared.entry(*tx).and_modify(|(_, stage)| *stage = next);
        match record {
            Record::Prepared(tx, work) => {
                self.resource.restore_prepared(*tx);
                prepared.insert(*tx, (work, Stage::Ready));
            }
            Record::Precommitted(tx) => set_stage(tx, Stage::Precommitted),
            Record::Preaborted(tx) => set_stage(tx, Stage::Preaborted),
            Record::Decision { tx, commit } => _ = self.decisions.insert(*tx, *commit),
            Record::Applied { tx, commit } => {
                let accesses = prepared.remove(tx).map_or(&[][..], |(work, _)| &work.accesses);
                self.resource.record_outcome(*tx, accesses, *commit);
            }
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("undecided transactions", self.participant_states.len()),
            ("locked keys", self.resource.store.locks.len()),
            ("unanswered requests", self.client_table.pending_count()),
            ("transactions to coordinate", self.coordinator_states.len()),
            ("attempts of termination", self.termination_attempts.len()),
        ])
    }
}
