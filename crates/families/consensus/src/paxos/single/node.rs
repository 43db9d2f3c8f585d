//! A node of single-decree Paxos: its state, the acceptor role, and event dispatch to `proposer` and `learner`.

use super::message::{LastAccepted, Message, Record, Timer};
use super::options::Options;
use super::proposer::Proposer;
use crate::paxos::acceptor::{Acceptor, NO_TIMESTAMP};
use crate::paxos::ballot::{Ballot, Proposal};
use crate::paxos::initial::Instances;
use crate::paxos::monitor::{AGREEMENT, ConsensusMonitor, ONE_VALUE_PER_BALLOT, PROMISE_MONOTONE, ProtocolStep, VALIDITY};
use crate::paxos::options::Mistake;
use crate::paxos::quorums::Quorums;
use quorate::journal::{Journal, SyncQueue};
use quorate::lost_disk::detect_lost_disk;
use quorate::machine::{Command, Machine, Request, Response, UPDATE_ORIGIN};
use quorate::prelude::*;
use std::collections::VecDeque;

pub(super) type Ctx<'c, 'w> = &'c mut Context<'w, Paxos>;

/// A node, which acts as proposer, acceptor and learner for every key.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Paxos {
    pub(super) me: NodeId,
    pub(super) quorums: Quorums,
    /// One acceptor per key. Each runs one Paxos instance, whose id is `()`. Changes are logged, but may not be durable yet.
    pub(super) acceptors: ChunkMap<u32, Acceptor<(), Command>>,
    /// The active proposers, by key.
    pub(super) proposers: ChunkMap<u32, Proposer>,
    /// Clients that wait for a chosen value, by key.
    pub(super) waiting_clients: ChunkMap<u32, Vec<(OpId, Request)>>,
    /// Keys that wait for a free proposer slot, because the maximum number of proposers is already active.
    pub(super) waiting_keys: VecDeque<u32>,
    /// The chosen values that this node has learned, by key.
    pub(super) chosen_values: ChunkMap<u32, Command>,
    /// (log record number, key) of each learned value, in the order learned. Other learners page through this list.
    pub(super) learned_keys: Vec<(u64, u32)>,
    /// How far this node has read each other learner's `learned_keys`.
    pub(super) catch_up_cursors: ChunkMap<NodeId, u64>,
    /// Keys that had an accepted value but no known chosen value when the catch-up timer last fired.
    pub(super) undecided_keys: ChunkSet<u32>,
    /// The phases that wait for a quorum, by key.
    pub(super) open_phases: Resends<u32>,
    /// The accepted values that wait for the announcement of a decision, by key.
    pub(super) open_decisions: Resends<u32>,
    /// The state machine: one write-once register per key, which holds the chosen value.
    pub(super) machine: Machine,
    pub(super) journal: Journal,
    /// Messages deferred until the write-ahead log (`journal`) is durable.
    after_sync: SyncQueue<AfterSync>,
    /// Set if the disk has ever lost durable records. The node then stops participating, because it may have forgotten promises.
    has_lost_disk: bool,
}

/// A message deferred until the log is durable. The `u32` is the key.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum AfterSync {
    /// `Prepare` for the other acceptors, once the local acceptor's promise is durable.
    Prepare(u32, Ballot),
    /// A promise for the proposer, with the highest accepted proposal.
    Promise(NodeId, u32, Ballot, LastAccepted),
    /// An acceptance for the proposer. The `u64` is the value's digest, for the monitor.
    Accepted(NodeId, u32, Ballot, u64),
}

/// An event that a node reports for checks, triggers and traces.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    #[fact(monitor_only)]
    #[story(embedded)]
    Step(ProtocolStep),
    /// A proposer started a ballot.
    #[fact("began")]
    #[story("started {0}")]
    BallotStarted(Ballot),
    /// A proposer abandoned its ballot because of a higher ballot.
    #[story("abandoned its ballot because of a higher one")]
    Preempted(Ballot),
    /// A proposer's ballot chose a value, which it may have adopted from an earlier one.
    #[story("had the value of its ballot chosen for key {key}")]
    Decided { key: u32 },
    /// A node restarted after losing all or part of its disk, and no longer participates.
    #[fact("damaged")]
    DiskLost,
}

#[derive(Clone, Copy, Checks)]
#[checks(of = Paxos)]
enum Rule {
    /// One value is chosen per key, and no node learns a different one.
    #[check(monitor, name = AGREEMENT, facts = [Fact::Decided])]
    Agreement,
    /// Every chosen value was submitted by a client and proposed.
    #[check(monitor, name = VALIDITY, facts = [Fact::Decided])]
    Validity,
    /// An acceptor's promise never decreases, not even after a restart.
    #[check(monitor, name = PROMISE_MONOTONE, facts = [Fact::BallotStarted])]
    PromiseMonotone,
    /// At most one value is proposed per key and ballot.
    #[check(monitor, name = ONE_VALUE_PER_BALLOT, facts = [Fact::BallotStarted])]
    OneValuePerBallot,
    #[check(report, shared = quorate::judge::LINEARIZABLE)]
    Linearizable,
    #[check(report, shared = quorate::judge::READS_WERE_WRITTEN)]
    Written,
    #[check(durable_state = super::actions::OnDisk)]
    DurablePromises,
    /// Each promise, proposal, decision and read of no value follows from what the node has received and stored.
    #[check(invariant = super::lemmas::ByNode, facts = [Fact::BallotStarted])]
    Lemmas,
}

impl Monitor<Paxos> for ConsensusMonitor {
    fn start(&mut self, run: &Setup) {
        self.begin(run, Instances::Keys, |key, value| Some(super::state::command(key, value).wire_digest()));
    }

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Step(step) => self.check_step(options.nodes, node, step),
            _ => Ok(()),
        }
    }
}

impl Actor for Paxos {
    type Options = Options;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ConsensusMonitor;

    const RULES: Rules<Self> = Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = super::state::VARIABLES;

    quorate_engine::show_fields!();

    fn declared_state(&self, _: &Self::Options) -> State {
        super::state::declare(self)
    }

    fn initial_disks(_: &Options, states: &[State]) -> Result<Vec<Vec<Record>>, InitialError> {
        super::state::initial_disks(states)
    }

    fn summary(&self) -> StateSummary {
        let chosen = ("chosen", self.chosen_values.len() as u64);
        match self.proposers.values().map(|proposer| proposer.ballot.round).max() {
            Some(round) => StateSummary::new("proposer", [("ballot", round), chosen]).highlighted_if(true),
            None => StateSummary::without_role([chosen]),
        }
    }

    fn new(node: NodeId, _: u32, _: &Options) -> Paxos {
        Paxos {
            me: node,
            quorums: Quorums::default(),
            acceptors: ChunkMap::new(),
            proposers: ChunkMap::new(),
            waiting_clients: ChunkMap::new(),
            waiting_keys: VecDeque::new(),
            chosen_values: ChunkMap::new(),
            learned_keys: Vec::new(),
            catch_up_cursors: ChunkMap::new(),
            undecided_keys: ChunkSet::new(),
            open_phases: Resends::default(),
            open_decisions: Resends::default(),
            machine: Machine::default(),
            journal: Journal::recovered(0),
            after_sync: SyncQueue::default(),
            has_lost_disk: false,
        }
    }

    fn new_monitor(options: &Options) -> ConsensusMonitor {
        ConsensusMonitor::new(options.quorums)
    }

    fn adapts_resends(options: &Options) -> bool {
        options.adaptive_resend
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.quorums = ctx.options().quorums;
        self.journal = Journal::recovered(records.len());
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::DiskLost);
        if self.has_lost_disk {
            ctx.fact(Fact::DiskLost);
            return ctx.exclude_from_convergence();
        }
        let mistake = ctx.options().mistake;
        for (record, record_number) in records.iter().zip(1..) {
            match record {
                Record::Promised(key, ballot) => _ = self.acceptors.entry(*key).or_default().prepare(*ballot),
                Record::Accepted(key, proposal) => {
                    self.acceptors.entry(*key).or_default().accept((), proposal.clone(), NO_TIMESTAMP, mistake);
                }
                Record::DiskLost => unreachable!("a node that lost its disk does not replay its log"),
                Record::Chosen(key, command) => {
                    self.chosen_values.insert(*key, command.clone());
                    self.learned_keys.push((record_number, *key));
                    self.machine.execute(ctx, command, UPDATE_ORIGIN);
                }
            }
        }
        ctx.report_digest(self.machine.digest());
        self.schedule_catch_up(ctx);
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        if self.has_lost_disk {
            return;
        }
        match message {
            Message::Prepare(key, ballot) => self.handle_prepare(ctx, from, key, ballot),
            Message::Promise(key, ballot, accepted) => self.handle_promise(ctx, from, key, ballot, accepted),
            Message::Accept(key, proposal) => self.handle_accept(ctx, from, key, proposal),
            Message::Accepted(key, ballot) => self.handle_accepted(ctx, from, key, ballot),
            Message::Refuse { key, ballot, promised } => self.handle_refuse(ctx, key, ballot, promised),
            Message::Chosen(key, command) => self.learn_chosen(ctx, key, command),
            Message::CatchUpRequest(first) => self.handle_catch_up_request(ctx, from, first),
            Message::CatchUpResponse(page) => self.handle_catch_up_response(ctx, from, page),
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, timer: Timer) {
        match timer {
            Timer::Proposer(timer_slot) => self.handle_proposer_timeout(ctx, timer_slot),
            Timer::CatchUp => self.catch_up(ctx),
        }
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.journal.synced(upto);
        while let Some(action) = self.after_sync.pop_durable(&self.journal) {
            self.run_after_sync(ctx, action);
        }
        if !self.after_sync.is_empty() {
            self.journal.sync_if_idle(ctx);
        }
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if self.has_lost_disk {
            return ctx.refuse(operation);
        }
        let (Request::Read(key) | Request::Cas { key, .. }) = request else { return ctx.refuse(operation) };
        if request.may_change_state() {
            let command = Command { operation, request: request.clone() };
            ctx.fact(Fact::Step(ProtocolStep::Requested(command.wire_digest())));
        }
        if self.chosen_values.contains_key(&key) {
            return self.answer_client(ctx, operation, &request);
        }
        let waiting_clients = self.waiting_clients.entry(key).or_default();
        // Do not queue a client's retry twice.
        if waiting_clients.iter().all(|(waiting_operation, _)| *waiting_operation != operation) {
            waiting_clients.push((operation, request));
        }
        self.propose(ctx, key);
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(self.machine.describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.machine.compute_digest())
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn is_obsolete(&self, _: &Options, _: NodeId, message: &Message) -> bool {
        self.is_obsolete_response(message)
    }

    fn reads_clocks(options: &Options) -> bool {
        options.mistake == Some(Mistake::StateTtl)
    }
}

impl Paxos {
    /// Phase 1b: promises the ballot or refuses it.
    fn handle_prepare(&mut self, ctx: Ctx<'_, '_>, from: NodeId, key: u32, ballot: Ballot) {
        let now = self.time_if_proposals_expire(ctx);
        let acceptor = self.acceptors.entry(key).or_default();
        let previous_promise = acceptor.promised_ballot();
        if !acceptor.prepare(ballot) {
            return ctx.send(from, Message::Refuse { key, ballot, promised: previous_promise });
        }
        let accepted = acceptor.accepted_in_range(.., now).next().map(|(_, proposal)| proposal);
        if ballot > previous_promise {
            self.log_acceptor_state(ctx, Record::Promised(key, ballot));
            // A proposer is at work on the key. A ballot of this node would only spoil its attempt.
            if ctx.options().candidate_backoff {
                self.undecided_keys.remove(&key);
            }
        }
        self.when_durable(ctx, AfterSync::Promise(from, key, ballot, accepted));
    }

    /// Phase 2b: accepts the proposal or refuses it.
    pub(super) fn handle_accept(&mut self, ctx: Ctx<'_, '_>, from: NodeId, key: u32, proposal: Proposal<Command>) {
        let accepted_at = self.time_if_proposals_expire(ctx).unwrap_or(0);
        let acceptor = self.acceptors.entry(key).or_default();
        let (ballot, digest) = (proposal.ballot, proposal.value.wire_digest());
        let is_new = acceptor.accepted_proposal(()) != Some(&proposal);
        if !acceptor.accept((), proposal.clone(), accepted_at, ctx.options().mistake) {
            let refusal = Message::Refuse { key, ballot, promised: acceptor.promised_ballot() };
            return self.send_or_handle(ctx, from, refusal);
        }
        if is_new {
            self.log_acceptor_state(ctx, Record::Accepted(key, proposal));
            if !self.chosen_values.contains_key(&key) {
                self.open_decisions.sent(ctx, self.me, key, ctx.options().catch_up_interval_max / 2);
            }
        }
        self.when_durable(ctx, AfterSync::Accepted(from, key, ballot, digest));
    }

    /// Logs a change of acceptor state, which must be durable before the acceptor replies.
    pub(super) fn log_acceptor_state(&mut self, ctx: Ctx<'_, '_>, record: Record) {
        if ctx.options().mistake != Some(Mistake::AcceptorAmnesia) {
            self.journal.append(ctx, record);
        }
    }

    /// Returns the wall-clock time if the scenario enables [`Mistake::StateTtl`], the planted mistake that expires proposals.
    pub(super) fn time_if_proposals_expire(&self, ctx: Ctx<'_, '_>) -> Option<i64> {
        (ctx.options().mistake == Some(Mistake::StateTtl)).then(|| ctx.wall_clock())
    }

    /// Runs `action` once everything logged so far is durable.
    pub(super) fn when_durable(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        if self.journal.is_durable() {
            return self.run_after_sync(ctx, action);
        }
        self.after_sync.push(&self.journal, action);
        self.journal.request_sync(ctx, ctx.options().group_commit);
    }

    fn run_after_sync(&mut self, ctx: Ctx<'_, '_>, action: AfterSync) {
        match action {
            AfterSync::Prepare(key, ballot) => self.send_prepare(ctx, key, ballot),
            AfterSync::Promise(to, key, ballot, accepted) => {
                ctx.fact(Fact::Step(ProtocolStep::Promised { scope: key.into(), ballot }));
                ctx.send(to, Message::Promise(key, ballot, accepted));
            }
            AfterSync::Accepted(to, key, ballot, digest) => {
                let (scope, instance) = (key.into(), key.into());
                ctx.fact(Fact::Step(ProtocolStep::Accepted { scope, instance, ballot, value: Some(digest) }));
                self.send_or_handle(ctx, to, Message::Accepted(key, ballot));
            }
        }
    }

    /// Sends a message, or handles it immediately if it is addressed to this node.
    fn send_or_handle(&mut self, ctx: Ctx<'_, '_>, to: NodeId, message: Message) {
        if to == self.me { self.message(ctx, to, message) } else { ctx.send(to, message) }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let leftovers = vec![
            ("keys with waiting clients", self.waiting_clients.len()),
            ("open proposals", self.proposers.len() + self.waiting_keys.len()),
            ("accepted values without a decision", self.undecided_keys.len()),
        ];
        rest.if_down_at_most(self.quorums.spare_count(rest.run.job.setup.nodes), leftovers)
    }
}
