//! The Paxos Commit actor. It recovers from the log, and dispatches messages, timers and requests to the roles
//! `participant`, `acceptor` and `leader`.

use super::acceptor::AcceptorState;
use super::leader::LeaderState;
use super::message::Vote;
use super::message::{Message, Record};
use super::options::Options;
use super::participant::{ParticipantState, Stage};
use crate::initial::Given;
use crate::{
    AbortReason, Access, ClientTable, CommitActor, CommitMonitor, Committed, CommonOptions, Fact, ResourceManager, Store, Timer,
    TimerId, TimerQueue, Transaction, TxId, summarize,
};
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;
use quorate_consensus::paxos::ballot::{Ballot, Proposal};

pub(super) type Ctx<'a, 'b> = &'a mut Context<'b, Node>;

/// Work that is deferred until the log is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Task {
    VoteYes(TxId),
    VoteNo(TxId, AbortReason),
    /// Send phase 2b of ballot 0: the acceptor has accepted a yes vote from every participant.
    SendAccepted(TxId),
    /// Send the acceptor's phase 1b or phase 2b response.
    Send(NodeId, Message),
}

/// A node in up to three roles: participant, acceptor and leader.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Node {
    pub(super) journal: Journal,
    tasks: SyncQueue<Task>,
    pub(super) timers: TimerQueue,
    pub(super) client_table: ClientTable,
    /// As a participant: the store and the outcomes of finished transactions.
    pub(super) resource: ResourceManager,
    /// As a participant: transactions that wait for locks, the disk or a decision.
    pub(super) participant_states: ChunkMap<TxId, ParticipantState>,
    /// As an acceptor: the promise and the accepted votes for each transaction.
    pub(super) acceptor_states: ChunkMap<TxId, AcceptorState>,
    /// As a leader: transactions whose outcome is not known yet.
    pub(super) leader_states: ChunkMap<TxId, LeaderState>,
    /// As a leader with `tolerate-reordering`: the acceptors whose phase 2b has overtaken the `Begin` of a lone participant.
    pub(super) early_acceptances: ChunkMap<TxId, ChunkSet<NodeId>>,
    /// As a leader: known outcomes (`true` for commit). Not logged, because a new ballot can recover them from the acceptors.
    pub(super) known_outcomes: ChunkMap<TxId, bool>,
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
        crate::state::declare(&self.resource, &undecided, &self.known_outcomes)
    }

    fn initial_disks(options: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        let given = Given::read(&options.common, states, false)?;
        let tx = given.tx;
        let mut disks =
            given.disks(Record::Prepared, |stage| if stage == "committed" { Record::Committed(tx) } else { Record::Aborted(tx) });
        // Unless a node has committed, no vote has reached an acceptor.
        for acceptor in options.acceptors().filter(|_| given.decision() == Some(true)) {
            let (participants, ballot) = (given.participants(), Ballot::default());
            let accepted = participants.iter().map(|node| (*node, Proposal { ballot, value: Vote::Prepared })).collect();
            disks[acceptor.index()].push(Record::Acceptor { tx, participants, promised: ballot, accepted });
        }
        Ok(disks)
    }

    fn summary(&self) -> StateSummary {
        let is_prepared = self.participant_states.values().any(|state| state.stage == Stage::Prepared);
        let role = if is_prepared { "prepared, locks held" } else { "" };
        summarize(role, self.participant_states.len(), ("leads", self.leader_states.len()))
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
        // Most records are obsolete, so nothing is copied out of them before the end of the log.
        let (mut prepared, mut acceptors) = (ChunkMap::new(), ChunkMap::new());
        for record in records {
            match record {
                Record::Prepared(tx, work) => {
                    self.resource.restore_prepared(*tx);
                    prepared.insert(*tx, &**work);
                }
                Record::Aborted(tx) | Record::Committed(tx) => {
                    let accesses = prepared.remove(tx).map_or(&[][..], |work| &work.accesses);
                    self.resource.record_outcome(*tx, accesses, matches!(record, Record::Committed(_)));
                }
                Record::Acceptor { tx, participants, promised, accepted } => {
                    acceptors.insert(*tx, (participants, *promised, accepted));
                }
            }
        }
        prepared.into_iter().for_each(|(tx, work)| self.restore_prepared(tx, work.clone()));
        self.acceptor_states = acceptors
            .into_iter()
            .map(|(tx, (participants, promised, accepted))| (tx, AcceptorState::from_record(participants, promised, accepted)))
            .collect();
        self.resource.report_recovered(ctx);
        self.resume_in_doubt(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::Begin { tx, transaction, values } => self.handle_begin(ctx, from, tx, &transaction, values),
            Message::Prepare(tx, work) => self.handle_prepare(ctx, tx, *work),
            Message::Vote { tx, participants, values } => self.handle_vote(ctx, from, tx, &participants, values),
            Message::NoVote(tx, abort_reason) => self.handle_no_vote(ctx, from, tx, abort_reason),
            Message::Accepted(tx, reads) if ctx.options().faster => self.handle_accepted_as_participant(ctx, from, tx, reads),
            Message::Accepted(tx, _) => self.handle_accepted(ctx, from, tx),
            Message::Decision { tx, decision, reads, .. } => self.handle_decision(ctx, tx, decision, reads),
            Message::Inquire(tx, participants) => self.handle_inquire(ctx, from, tx, participants),
            Message::Phase1a(tx, ballot, participants) => self.handle_phase_1a(ctx, from, tx, ballot, &participants),
            Message::Phase1b(tx, ballot, accepted) => self.handle_phase_1b(ctx, from, tx, ballot, accepted),
            Message::Phase2a(tx, ballot, votes) => self.handle_phase_2a(ctx, from, tx, ballot, &votes),
            Message::Phase2b(tx, ballot) => self.handle_phase_2b(ctx, from, tx, ballot),
            Message::Preempted(tx, ballot) => self.handle_preempted(tx, ballot),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, _: Timer) {
        for timer in self.timers.take_due(ctx) {
            match timer {
                TimerId::BallotTimeout(tx) => self.handle_ballot_timeout(ctx, tx),
                TimerId::DecisionTimeout(tx) => self.ask_for_decision(ctx, tx),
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
        let accesses = transaction.by_participant(ctx.options().common.participant_count);
        // Only a participant may start a transaction, so any other node redirects the client.
        match accesses.keys().next() {
            Some(participant) if !accesses.contains_key(&ctx.node()) => ctx.redirect(operation, *participant),
            _ => {
                self.client_table.add(operation, transaction);
                self.start_transaction(ctx, operation);
            }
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
            Task::VoteYes(tx) => self.handle_yes_vote_durable(ctx, tx),
            Task::VoteNo(tx, abort_reason) => self.send_durable_no_vote(ctx, tx, abort_reason),
            Task::SendAccepted(tx) => self.send_accepted(ctx, tx),
            Task::Send(to, message) => self.send_or_handle(ctx, to, message),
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
    /// Commits or aborts a transaction in the local store, and discards its participant state. The caller releases the locks.
    pub(super) fn record_outcome(&mut self, tx: TxId, commit: bool) {
        let state = self.participant_states.remove(&tx).unwrap_or_default();
        self.resource.record_outcome(tx, &state.work.accesses, commit);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_down_at_most(
            rest.run.options.max_failures,
            vec![
                ("undecided transactions", self.participant_states.len()),
                ("locked keys", self.resource.store.locks.len()),
                ("unanswered requests", self.client_table.pending_count()),
                ("transactions to lead", self.leader_states.len()),
            ],
        )
    }
}
