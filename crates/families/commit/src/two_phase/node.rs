//! The two-phase commit actor: its state, its recovery from the log, and the dispatch of messages and timers.

use super::coordinator::CoordinatorState;
use super::finished::FinishedTransactions;
use super::message::{Message, Record};
use super::options::{Options, Presumption, Topology};
use super::participant::{ParticipantState, Stage};
use crate::initial::Given;
use crate::{
    AbortReason, Access, ClientTable, CommitActor, CommitMonitor, Committed, CommonOptions, Decision, Fact, Reads,
    ResourceManager, Store, Timer, TimerId, TimerQueue, Transaction, TxId, Work, resend_or_handle, summarize,
};
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;

pub(super) type Ctx<'a, 'b> = &'a mut Context<'b, Node>;

/// Work that is deferred until the log is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Task {
    /// Send `Prepare` to the participants listed in the `Collecting` record (presumed commit only).
    SendPrepares(TxId),
    /// Send the yes vote.
    VoteYes(TxId),
    /// Send the no vote. Only the linear and decentralised forms need `participants`.
    VoteNo { tx: TxId, participants: Vec<NodeId>, abort_reason: AbortReason },
    /// Send the logged decision to the participants.
    AnnounceDecision { tx: TxId, commit: bool },
    /// Tell the coordinator that the decision is on disk.
    AcknowledgeDecision(TxId),
    /// Answer an inquiry with an abort, because this node will never vote yes.
    SendAbort { to: NodeId, tx: TxId },
}

/// A node that acts as a participant, a coordinator or both.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    pub(super) journal: Journal,
    tasks: SyncQueue<Task>,
    pub(super) timers: TimerQueue,
    pub(super) resource: ResourceManager,
    /// As a participant: transactions that wait for locks, the disk or a decision.
    pub(super) participant_states: ChunkMap<TxId, ParticipantState>,
    /// As a participant: transactions whose no vote is held back until it is durable.
    pub(super) unsent_no_votes: ChunkSet<TxId>,
    /// Aborts that may not be durable yet. The node syncs the log before it reveals one of these aborts to an inquirer.
    pub(super) unsynced_aborts: ChunkSet<TxId>,
    /// As a participant: outcomes (`true` for commit) that this node has guessed instead of waiting for the decision.
    pub(super) heuristic_decisions: ChunkMap<TxId, bool>,
    /// In the decentralised form: the participants that have voted yes. Their votes may arrive before `Prepare` does.
    pub(super) peers_voted_yes: ChunkMap<TxId, ChunkSet<NodeId>>,
    /// Decentralised form: the reasons of no votes that overtook `Prepare`. The node repeats the reason in its own vote, because
    /// the coordinator retries or refuses by the first one that it receives.
    pub(super) early_no_votes: ChunkMap<TxId, AbortReason>,
    /// As a coordinator: transactions that are not finished.
    pub(super) coordinator_states: ChunkMap<TxId, CoordinatorState>,
    /// This node's decisions (`true` for commit) that other nodes may still ask for.
    pub(super) decisions: ChunkMap<TxId, bool>,
    /// As a coordinator: finished transactions that other nodes started. A duplicate `Begin` must not restart them.
    pub(super) finished: FinishedTransactions,
    /// As a coordinator: transactions whose `Wound` (an abort request) overtook their `Begin`. They abort when `Begin` arrives.
    pub(super) wounded_transactions: ChunkSet<TxId>,
    pub(super) client_table: ClientTable,
}

/// The transactions that the log replayed so far leaves open. Most of them end later in the log, so nothing is copied for them.
#[derive(Default)]
struct Unfinished<'r> {
    /// The nodes that must learn this coordinator's decision.
    receivers: ChunkMap<TxId, &'r [NodeId]>,
    prepared: ChunkMap<TxId, &'r Work>,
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
        let name = |stage| if stage == Stage::Prepared { "prepared" } else { "working" };
        let undecided: Vec<_> = self.participant_states.iter().map(|(tx, state)| (*tx, name(state.stage))).collect();
        crate::state::declare(&self.resource, &undecided, &self.decisions)
    }

    fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        if options.topology != Topology::Centralised {
            return Err(InitialError::new(NodeId(0), "stage", "a given stage needs the centralised topology"));
        }
        let given = Given::read(&options.common, states, false)?;
        let tx = given.tx;
        let prepared = |tx, work: Box<Work>| {
            let participants = if options.lists_participants() { work.participants } else { Vec::new() };
            Record::Prepared(tx, Box::new(Work::new(work.accesses, participants)))
        };
        let mut disks = given.disks(prepared, |stage| Record::Applied { tx, commit: stage == "committed" });
        let coordinator = &mut disks[tx.origin.index()];
        coordinator.extend((options.presumption == Presumption::Commit).then(|| Record::Collecting(tx, given.participants())));
        coordinator.extend(given.decision().map(|commit| Record::Decision { tx, commit, receivers: given.participants() }));
        Ok(disks)
    }

    fn summary(&self) -> StateSummary {
        let is_in_doubt = self.participant_states.values().any(|state| state.stage == Stage::Prepared);
        let role = if is_in_doubt { "in doubt, locks held" } else { "" };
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
        let mut unfinished = Unfinished::default();
        records.iter().for_each(|record| self.replay_record(ctx, record, &mut unfinished));
        unfinished.prepared.into_iter().for_each(|(tx, work)| self.restore_prepared(tx, work.clone()));
        ctx.fact(Fact::Restarted);
        self.resource.report_recovered(ctx);
        // Tell the monitor which yes votes survived the crash.
        self.participant_states.keys().for_each(|&tx| ctx.fact(Fact::Voted { tx, yes: true }));
        self.resume_as_coordinator(ctx, unfinished.receivers);
        self.resume_in_doubt(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::Begin { tx, transaction, values } => self.handle_begin(ctx, from, tx, &transaction, values),
            Message::Work(tx, work) => self.handle_work(ctx, from, tx, *work),
            Message::WorkDone(tx, values) => self.handle_work_done(ctx, from, tx, values),
            Message::Prepare(tx, work, reads) => self.handle_prepare(ctx, tx, *work, reads),
            Message::Vote(tx, vote) => self.handle_vote(ctx, from, tx, vote),
            Message::Decision { tx, decision, reads, .. } => self.handle_decision(ctx, from, tx, decision, reads),
            Message::Acknowledge(tx) => self.handle_acknowledge(ctx, from, tx),
            Message::Inquire(tx) => self.handle_inquire(ctx, from, tx),
            Message::Wound(tx) => self.handle_wound(ctx, tx),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, _: Timer) {
        for timer in self.timers.take_due(ctx) {
            match timer {
                TimerId::CoordinatorTimeout(tx) => self.handle_vote_timeout(ctx, tx),
                TimerId::ResendDecision(tx) => self.resend_decision(ctx, tx),
                TimerId::DecisionTimeout(tx) => self.ask_for_decision(ctx, tx),
                TimerId::LockTimeout(tx) if self.resource.store.stop_waiting(tx) => self.vote_no(ctx, tx, AbortReason::Conflict),
                TimerId::DecideHeuristically(tx) => self.decide_heuristically(ctx, tx),
                TimerId::Retry(operation) => self.start_transaction(ctx, operation),
                _ => {} // Ignore a lock timeout if the transaction no longer waits. Two-phase commit sets no other timers.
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
        let options = ctx.options();
        let coordinator = options.common.coordinator(ctx.node(), operation);
        if coordinator == ctx.node() {
            self.client_table.add(operation, transaction);
            return self.start_transaction(ctx, operation);
        }
        // A participant may start the transaction itself, except under presumed commit: there, a coordinator that has not yet
        // heard of the transaction would answer an inquiry with a commit.
        let may_start =
            options.topology == Topology::Centralised && options.presumption != Presumption::Commit && !options.has_work_phase();
        match transaction.by_participant(options.common.participant_count).contains_key(&ctx.node()) && may_start {
            true => self.start_as_participant(ctx, operation, transaction),
            false => ctx.redirect(operation, coordinator),
        }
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
            Task::SendPrepares(tx) => self.send_prepares(ctx, tx),
            Task::VoteYes(tx) => self.handle_yes_vote_durable(ctx, tx),
            Task::VoteNo { tx, participants, abort_reason } => {
                self.unsynced_aborts.remove(&tx);
                self.unsent_no_votes.remove(&tx);
                self.send_no_vote(ctx, tx, &participants, abort_reason);
            }
            Task::AnnounceDecision { tx, commit } => self.announce_decision(ctx, tx, commit),
            Task::AcknowledgeDecision(tx) => self.send_or_handle(ctx, ctx.options().coordinator(tx), Message::Acknowledge(tx)),
            Task::SendAbort { to, tx } => {
                self.unsynced_aborts.remove(&tx);
                self.send_decision(ctx, to, tx, false);
            }
        }
    }

    fn store(&self) -> &Store {
        &self.resource.store
    }

    fn undecided_transactions(&self) -> impl Iterator<Item = (TxId, &[Access], &'static str)> {
        self.participant_states.iter().map(|(tx, state)| (*tx, state.accesses.as_slice(), state.stage.description()))
    }
}

impl Node {
    /// Replays a log record after a restart. Collects in `receivers` the participants that must learn each decision.
    fn replay_record<'r>(&mut self, ctx: Ctx<'_, '_>, record: &'r Record, unfinished: &mut Unfinished<'r>) {
        let Unfinished { receivers, prepared } = unfinished;
        match record {
            Record::Collecting(tx, participants) => _ = receivers.insert(*tx, participants),
            Record::Decision { tx, commit, receivers: participants } => {
                self.decisions.insert(*tx, *commit);
                receivers.insert(*tx, participants);
            }
            Record::End(tx) => {
                self.decisions.remove(tx);
                self.remember_finished(ctx, *tx);
                receivers.remove(tx);
            }
            Record::Prepared(tx, work) => {
                self.resource.restore_prepared(*tx);
                prepared.insert(*tx, work);
            }
            Record::Applied { tx, commit } => {
                let work = prepared.remove(tx).filter(|_| !self.heuristic_decisions.contains_key(tx));
                self.resource.record_outcome(*tx, work.map_or(&[], |work| &work.accesses), *commit);
            }
            // Keep the participant state, so that the node still asks for the decision and never reports its guess as one.
            Record::HeuristicDecision { tx, commit } => {
                self.heuristic_decisions.insert(*tx, *commit);
                if let Some(work) = prepared.get(tx).filter(|_| *commit) {
                    self.resource.store.apply(&work.accesses);
                }
            }
        }
    }

    /// Sends a decision to a node that has sent `Inquire` or has not acknowledged the decision.
    pub(super) fn send_decision(&mut self, ctx: Ctx<'_, '_>, to: NodeId, tx: TxId, commit: bool) {
        let decision = Decision::without_reason(commit);
        resend_or_handle(self, ctx, to, Message::Decision { tx, decision, is_recovery: true, reads: Reads::new() });
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("undecided transactions", self.participant_states.len()),
            ("locked keys", self.resource.store.locks.len()),
            ("unanswered requests", self.client_table.pending_count()),
            ("transactions to coordinate", self.coordinator_states.len()),
            ("votes to send", self.unsent_no_votes.len()),
        ])
    }
}
