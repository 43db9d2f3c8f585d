//! An EPaxos replica: its log, its clients, and the dispatch of events.

use super::catch_up::CatchUp;
use super::execution::Executor;
use super::instances::Instances;
use super::message::{Change, Id, Message, Record, Timer, Value};
use super::monitor::{Fact, Invariants};
use super::options::{Mistake, Settings};
use super::report::Measure;
use super::rounds::{Round, Stage};
use super::waits::{Awaited, Waits};
use quorate::journal::{Journal, SyncQueue};
use quorate::lost_disk::detect_lost_disk;
use quorate::machine::{Command, Machine, Request, Response, UPDATE_ORIGIN};
use quorate::prelude::*;
use std::collections::VecDeque;

pub(super) type Ctx<'c, 'w> = &'c mut Context<'w, Replica>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Replica {
    pub(super) instances: Instances,
    pub(super) executor: Executor,
    pub(super) machine: Machine,
    /// Invariant: each open instance has a round or a timeout in `recoveries`.
    pub(super) rounds: ChunkMap<Id, Round>,
    pub(super) resends: TimerQueue<Id, Timer>,
    pub(super) recoveries: TimerQueue<Id, Timer>,
    /// The rounds that have all answers to `Validate`, and wait for their rivals.
    pub(super) awaiting_rivals: ChunkSet<Id>,
    /// The uncommitted instances that a [`Message::Waiting`] has named.
    pub(super) announced_waits: ChunkSet<Id>,
    pub(super) catch_up: CatchUp,
    pub(super) waits: Waits,
    pub(super) proposed_count: u32,
    /// The commands that this replica has proposed since its start, and not yet executed.
    pub(super) in_flight: ChunkMap<Id, Command>,
    backlog: VecDeque<Command>,
    unanswered: ChunkSet<OpId>,
    journal: Journal,
    /// The number of the last record that must be forced.
    last_promise: u64,
    answers: SyncQueue<(NodeId, Message)>,
    /// The replica may have forgotten promises, so it no longer takes part.
    has_lost_disk: bool,
}

impl Actor for Replica {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = Invariants;

    const RULES: Rules<Self> = super::monitor::Rule::ALL;
    const COST_CHECKS: CostChecks<Self> = super::costs::CHECKS;
    const STATE: &'static [StateVariable] = super::state::VARIABLES;

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, options: &Settings) -> Replica {
        Replica {
            instances: Instances::default(),
            executor: Executor::default(),
            machine: Machine::new(options.object),
            rounds: ChunkMap::new(),
            resends: TimerQueue::new(Timer::Resend),
            recoveries: TimerQueue::new(Timer::Recovery),
            awaiting_rivals: ChunkSet::new(),
            announced_waits: ChunkSet::new(),
            catch_up: CatchUp::default(),
            waits: Waits::default(),
            proposed_count: 0,
            in_flight: ChunkMap::new(),
            backlog: VecDeque::new(),
            unanswered: ChunkSet::new(),
            journal: Journal::default(),
            last_promise: 0,
            answers: SyncQueue::default(),
            has_lost_disk: false,
        }
    }

    fn adapts_resends(settings: &Settings) -> bool {
        settings.adaptive_resend
    }

    fn recover(&mut self, ctx: Ctx<'_, '_>, records: &[Record]) {
        self.has_lost_disk = detect_lost_disk(ctx, records, Record::DiskLost);
        if self.has_lost_disk {
            ctx.fact(Fact::DiskLost);
            return ctx.exclude_from_convergence();
        }
        self.journal = Journal::recovered(records.len());
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted);
        }
        for record in records {
            let Record::Instance(id, change) = record else { unreachable!("a replica that lost its disk replays nothing") };
            self.apply(ctx.options(), *id, change);
            self.execute(ctx);
            self.proposed_count += u32::from(id.origin == ctx.node() && matches!(change, Change::PreAccepted(..)));
        }
        ctx.report_digest(self.machine.digest());
        for id in Vec::from_iter(self.instances.open.keys().copied()) {
            if self.owner(id) == ctx.node() { self.start_recovery(ctx, id) } else { self.watch(ctx, id) }
        }
        if ctx.nodes() > 1 {
            ctx.set_timer(Timer::Heartbeat, ctx.options().heartbeat);
        }
        self.advance(ctx);
    }

    fn request(&mut self, ctx: Ctx<'_, '_>, operation: OpId, request: Request) {
        if self.has_lost_disk {
            ctx.refuse(operation);
        } else if let Some(response) = self.machine.cached_response(operation) {
            ctx.reply(operation, response.clone());
        } else if self.unanswered.insert(operation) {
            ctx.start_wait(Measure::CommitLatency, operation);
            self.backlog.push_back(Command { operation, request });
            self.advance(ctx);
        }
    }

    fn message(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        if !self.has_lost_disk {
            if let Some(awaited) = Awaited::answered_by(&message) {
                self.waits.note_answer(ctx, from, awaited);
            }
            self.dispatch(ctx, from, message);
            self.advance(ctx);
        }
    }

    fn timer(&mut self, ctx: Ctx<'_, '_>, timer: Timer) {
        match timer {
            Timer::Resend => self.handle_resend_timeout(ctx),
            Timer::Recovery => {
                let id = self.recoveries.pop(ctx);
                self.start_recovery(ctx, id);
            }
            Timer::Heartbeat => self.send_heartbeat(ctx),
            Timer::CatchUp => self.handle_catch_up_timeout(ctx),
        }
        self.advance(ctx);
    }

    fn synced(&mut self, ctx: Ctx<'_, '_>, upto: u64) {
        self.journal.synced(upto);
        self.advance(ctx);
    }

    fn declared_state(&self, _: &Settings) -> State {
        super::state::declare(self)
    }

    fn summary(&self) -> StateSummary {
        StateSummary::new(
            "replica",
            [("committed", self.instances.committed.len() as u64), ("open", self.instances.open.len() as u64)],
        )
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        Some(self.machine.describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        (!self.has_lost_disk).then(|| self.machine.compute_digest())
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }

    fn is_obsolete(&self, _: &Settings, _: NodeId, message: &Message) -> bool {
        match *message {
            Message::PreAcceptOk { id, .. } => {
                !self.rounds.get(&id).is_some_and(|round| matches!(round.stage, Stage::PreAccept { .. }))
            }
            Message::AcceptOk { id, ballot } | Message::RecoverOk { id, ballot, .. } | Message::ValidateOk { id, ballot, .. } => {
                self.rounds.get(&id).is_none_or(|round| round.ballot != ballot)
            }
            Message::Commit { id, .. } | Message::Waiting { id } => self.instances.is_committed(id),
            _ => false,
        }
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

impl Replica {
    pub(super) fn dispatch(&mut self, ctx: Ctx<'_, '_>, from: NodeId, message: Message) {
        match message {
            Message::PreAccept { id, value } => self.handle_pre_accept(ctx, from, id, value),
            Message::PreAcceptOk { id, deps } => self.handle_pre_accept_ok(ctx, from, id, &deps),
            Message::Accept { id, ballot, value } => self.handle_accept(ctx, from, id, ballot, value),
            Message::AcceptOk { id, ballot } => self.handle_accept_ok(ctx, from, id, ballot),
            Message::Commit { id, value } => self.commit(ctx, id, value),
            Message::Recover { id, ballot } => self.handle_recover(ctx, from, id, ballot),
            Message::RecoverOk { id, ballot, vote } => self.handle_recover_ok(ctx, from, id, ballot, vote),
            Message::Validate { id, ballot, value } => self.handle_validate(ctx, from, id, ballot, value),
            Message::ValidateOk { id, ballot, rivals } => self.handle_validate_ok(ctx, from, id, ballot, rivals),
            Message::Waiting { id } => self.handle_waiting(ctx, id),
            Message::Heartbeat { committed, patience } => {
                self.grant_patience(ctx, from, patience);
                self.handle_heartbeat(ctx, from, committed);
            }
            Message::CatchUp(missing) => self.handle_catch_up(ctx, from, missing),
            Message::CaughtUp(commits) => self.handle_caught_up(ctx, commits),
        }
    }

    /// Ends every handler. The records of one handler, and all that arrive during a forced write, share the next forced write.
    fn advance(&mut self, ctx: Ctx<'_, '_>) {
        while let Some((to, answer)) = self.answers.pop_durable(&self.journal) {
            if to == ctx.node() { self.dispatch(ctx, to, answer) } else { ctx.send(to, answer) }
        }
        let digest_before = self.machine.digest();
        self.execute(ctx);
        if self.machine.digest() != digest_before {
            ctx.report_digest(self.machine.digest());
        }
        while self.in_flight.len() < ctx.options().pipeline {
            let Some(command) = self.backlog.pop_front() else { break };
            if self.unanswered.contains(&command.operation) {
                self.propose(ctx, command);
            }
        }
        ctx.report_backlog("pipeline", (ctx.node(), ctx.restarts()), self.backlog.len());
        self.watch_gaps(ctx);
        if self.journal.durable_count() < self.last_promise {
            self.journal.sync_if_idle(ctx);
        }
    }

    /// Makes a change on which the acceptor's next answer relies.
    pub(super) fn store(&mut self, ctx: Ctx<'_, '_>, id: Id, change: Change) {
        self.apply(ctx.options(), id, &change);
        self.last_promise = self.journal.append(ctx, Record::Instance(id, change));
        if self.round_in(id, self.instances.promised(id)).is_none() {
            self.end_round(ctx, id);
            self.restart_recovery_timeout(ctx, id);
        }
    }

    pub(super) fn answer_when_durable(&mut self, to: NodeId, answer: Message) {
        self.answers.push_after(self.last_promise, (to, answer));
    }

    pub(super) fn commit(&mut self, ctx: Ctx<'_, '_>, id: Id, value: Value) {
        if self.instances.is_committed(id) {
            return;
        }
        ctx.fact(Fact::Learned { id, value: value.clone() });
        if let Some(command) = &value.command {
            ctx.finish_wait(Measure::CommitLatency, command.operation);
        } else if let Some(aborted) = self.in_flight.remove(&id) {
            self.backlog.push_front(aborted);
        }
        let change = Change::Committed(value);
        self.apply(ctx.options(), id, &change);
        let number = self.journal.append(ctx, Record::Instance(id, change));
        if ctx.options().mistake == Some(Mistake::ForcedCommit) {
            self.last_promise = number;
        }
        self.end_round(ctx, id);
        self.recoveries.cancel(ctx, id);
        self.announced_waits.remove(&id);
        self.review_waits_for(ctx, id);
    }

    fn apply(&mut self, options: &Settings, id: Id, change: &Change) {
        self.instances.apply(id, change, options.mistake);
        self.catch_up.mentioned.raise(id.origin, id.number);
        match change {
            Change::Promised(_) => {}
            Change::PreAccepted(value, _) | Change::Validated(value) => self.executor.see(id, value),
            Change::Accepted(proposal) => self.executor.see(id, &proposal.value),
            Change::Committed(value) if options.mistake == Some(Mistake::ExecuteOnCommit) => {
                self.executor.commit(id, &Value { command: value.command.clone(), ..Value::default() });
            }
            Change::Committed(value) => {
                self.catch_up.mentioned.merge(&value.deps);
                self.executor.commit(id, value);
            }
        }
    }

    fn execute(&mut self, ctx: Ctx<'_, '_>) {
        for (id, value) in self.executor.take_executable() {
            let command = value.command.expect("the executor drops no-ops");
            ctx.fact(Fact::Executed { id });
            self.in_flight.remove(&id);
            // A client's retries may fill several instances. These conflict, so all replicas apply the same one.
            if command.request.may_change_state() && !self.machine.has_applied(command.operation) {
                self.machine.execute(ctx, &command, UPDATE_ORIGIN);
            }
            if self.unanswered.remove(&command.operation) {
                let cached = self.machine.cached_response(command.operation).cloned();
                ctx.reply(command.operation, cached.unwrap_or_else(|| self.machine.read(&command.request)));
            }
        }
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_majority_up(vec![
            ("uncommitted instances", self.instances.open.len()),
            ("commands to execute", self.executor.unexecuted().count() + self.in_flight.len()),
            ("unanswered requests", self.unanswered.len() + self.backlog.len()),
            ("open rounds", self.rounds.len() + self.awaiting_rivals.len()),
        ])
    }
}
