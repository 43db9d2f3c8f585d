//! The three-phase commit actor: its state, its recovery from the log, and the dispatch of messages and alarms.

use super::coordinator::CoordinatorState;
use super::message::{COORDINATOR_EPOCH, Epoch, Message, Record, Vote};
use super::options::Options;
use super::participant::{ParticipantState, Stage};
use super::termination::TerminationAttempt;
use crate::commit::{
    AbortReason, Alarms, ClientTable, CommitActor, CommitMonitor, Committed, CommonOptions, Fact, Part, ResourceManager, Store,
    Timer, Transaction, Tx,
};
use crate::replication::journal::{Journal, SyncQueue};
use quorate::prelude::*;
use quorate_engine::trace::StateSummary;

pub(super) type Ctx<'a, 'b> = &'a mut Context<'b, Node>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Alarm {
    /// The coordinator has timed out waiting for votes, for precommits, or for another node's decision.
    CoordinatorTimeout(Tx),
    /// A participant that voted yes has timed out waiting for the decision.
    DecisionTimeout(Tx),
    /// The leader of a termination attempt has timed out waiting for responses.
    AttemptTimeout(Tx),
    /// A participant has timed out waiting for locks, and votes no.
    LockTimeout(Tx),
    Retry(OpId),
}

/// Work that is deferred until the log is durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Task {
    VoteYes(Tx),
    VoteNo(Tx, AbortReason),
    /// Answer a `Prepare` with a no vote, because this node has already aborted the transaction.
    RepeatNoVote(Tx),
    /// Confirm to `to` that this node has precommitted or preaborted.
    ConfirmMove {
        to: NodeId,
        tx: Tx,
        epoch: Epoch,
        commit: bool,
    },
    AnnounceDecision {
        tx: Tx,
        commit: bool,
    },
    /// Send the given node the decision or, if it is unknown, this node's state.
    SendState(Tx, NodeId, Epoch),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Node {
    pub(super) me: NodeId,
    pub(super) journal: Journal,
    tasks: SyncQueue<Task>,
    pub(super) alarms: Alarms<Alarm>,
    pub(super) resource: ResourceManager,
    /// As a participant: transactions that wait for locks, the disk or a decision.
    pub(super) participant_states: BTreeMap<Tx, ParticipantState>,
    /// The highest epoch that this node has seen for each transaction. Volatile: a restarted node may safely follow an older
    /// attempt, because the state that it reports is still true.
    pub(super) newest_epochs: BTreeMap<Tx, Epoch>,
    /// The termination attempts that this node leads.
    pub(super) attempts: BTreeMap<Tx, TerminationAttempt>,
    /// As a coordinator: transactions that are not finished.
    pub(super) coordinator_states: BTreeMap<Tx, CoordinatorState>,
    /// Decisions (`true` for commit) that this node has made, or has learned for transactions that it started.
    pub(super) decisions: BTreeMap<Tx, bool>,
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

    fn summary(&self) -> StateSummary {
        let has_stage = |stages: &[Stage]| {
            self.participant_states.values().any(|participant_state| stages.contains(&participant_state.stage))
        };
        let role = if has_stage(&[Stage::Ready, Stage::Precommitting, Stage::Preaborting]) {
            "voted yes, locks held"
        } else if has_stage(&[Stage::Precommitted]) {
            "precommitted, locks held"
        } else if has_stage(&[Stage::Preaborted]) {
            "preaborted, locks held"
        } else {
            ""
        };
        StateSummary {
            role,
            is_highlighted: !role.is_empty(),
            values: [
                ("locked", self.participant_states.len() as u64),
                ("coordinates", self.coordinator_states.len() as u64),
                ("", 0),
            ],
        }
    }

    fn new(node: NodeId, _: u32, options: &Options) -> Node {
        Node {
            me: node,
            journal: Journal::recovered(0),
            tasks: SyncQueue::default(),
            alarms: Alarms::default(),
            resource: ResourceManager::new(&options.common, options.concurrency),
            participant_states: BTreeMap::new(),
            newest_epochs: BTreeMap::new(),
            attempts: BTreeMap::new(),
            coordinator_states: BTreeMap::new(),
            decisions: BTreeMap::new(),
            client_table: ClientTable::default(),
        }
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.journal = Journal::recovered(records.len());
        records.iter().for_each(|record| self.replay_record(record));
        for (tx, commit) in self.resource.outcomes.iter().chain(&self.decisions) {
            ctx.fact(Fact::Recalled { tx: *tx, commit: *commit });
        }
        for tx in self.participant_states.keys() {
            ctx.fact(Fact::Voted { tx: *tx, yes: true });
        }
        self.resume_in_doubt(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::Prepare(tx, work) => self.handle_prepare(ctx, tx, *work),
            Message::Vote(tx, vote) => self.handle_vote(ctx, from, tx, vote),
            Message::Precommit(tx) => self.handle_move(ctx, from, tx, COORDINATOR_EPOCH, true),
            Message::Acknowledge(tx) => self.handle_acknowledge(ctx, from, tx),
            Message::Decision { tx, commit, .. } => self.handle_decision(ctx, from, tx, commit),
            Message::Ask(tx, epoch, participants) => self.handle_state_request(ctx, from, tx, epoch, &participants),
            Message::State { tx, epoch, newest, report } => self.handle_state_report(ctx, from, tx, epoch, newest, report),
            Message::Move { tx, epoch, commit } => self.handle_move(ctx, from, tx, epoch, commit),
            Message::Moved { tx, epoch, commit } => self.handle_moved(ctx, from, tx, epoch, commit),
            Message::Inquire(tx, participants) => self.handle_inquire(ctx, from, tx, participants),
            // The coordinator is up, so the participant need not take over yet.
            Message::Voting(tx) => _ = self.participant_states.entry(tx).and_modify(|state| state.awaits_coordinator = false),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, _: Timer) {
        for alarm in self.alarms.take_due(ctx) {
            match alarm {
                Alarm::CoordinatorTimeout(tx) => self.handle_coordinator_timeout(ctx, tx),
                Alarm::DecisionTimeout(tx) => self.handle_decision_timeout(ctx, tx),
                Alarm::AttemptTimeout(tx) => self.handle_attempt_timeout(ctx, tx),
                Alarm::LockTimeout(tx) => {
                    if self.resource.store.stop_waiting(tx) {
                        self.vote_no(ctx, tx, AbortReason::Conflict);
                    }
                }
                Alarm::Retry(operation) => self.start_transaction(ctx, operation),
            }
        }
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.handle_synced(ctx, upto);
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, transaction: Transaction) {
        if !self.client_table.is_new(ctx, operation) {
            return;
        }
        let coordinator = ctx.options().common.coordinator(self.me, operation);
        if coordinator != self.me {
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

    fn group_commit(options: &Options) -> bool {
        options.group_commit
    }

    fn log(&mut self) -> (&mut Journal, &mut SyncQueue<Task>) {
        (&mut self.journal, &mut self.tasks)
    }

    fn run_task(&mut self, ctx: Ctx<'_, '_>, task: Task) {
        match task {
            Task::VoteYes(tx) => self.handle_prepared(ctx, tx),
            Task::VoteNo(tx, abort_reason) => self.send_durable_no_vote(ctx, tx, abort_reason),
            Task::RepeatNoVote(tx) => self.send_or_handle(ctx, tx.origin, Message::Vote(tx, Vote::No(AbortReason::Conflict))),
            Task::ConfirmMove { to, tx, epoch, commit } => self.confirm_move(ctx, to, tx, epoch, commit),
            Task::AnnounceDecision { tx, commit } => self.announce_decision(ctx, tx, commit),
            Task::SendState(tx, to, epoch) => self.send_state(ctx, to, tx, epoch),
        }
    }

    fn store(&self) -> &Store {
        &self.resource.store
    }

    fn undecided_parts(&self) -> impl Iterator<Item = (Tx, &[Part], &'static str)> {
        self.participant_states
            .iter()
            .map(|(tx, participant_state)| (*tx, participant_state.work.parts.as_slice(), participant_state.stage.description()))
    }
}

impl Node {
    fn replay_record(&mut self, record: &Record) {
        match record {
            Record::Prepared(tx, work) => self.restore_prepared(*tx, (**work).clone()),
            Record::Precommitted(tx) => self.restore_stage(*tx, Stage::Precommitted),
            Record::Preaborted(tx) => self.restore_stage(*tx, Stage::Preaborted),
            Record::Decision { tx, commit } => _ = self.decisions.insert(*tx, *commit),
            Record::Ended { tx, commit } => {
                let participant_state = self.participant_states.remove(tx).unwrap_or_default();
                self.resource.record_outcome(*tx, &participant_state.work.parts, *commit);
            }
        }
    }

    fn restore_stage(&mut self, tx: Tx, stage: Stage) {
        self.participant_states.entry(tx).and_modify(|state| state.stage = stage);
    }
}
