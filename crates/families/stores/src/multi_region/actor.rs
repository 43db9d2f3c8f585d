//! The replica of one region.

use super::message::{Change, Fact, Message, Timer, Update};
use super::options::{Merge, Mistake, Reads, Settings, Writes};
use super::values::{Values, rank, read_result};
use crate::resending::Age;
use crate::update_log::UpdateLog;
use quorate::journal::{Journal, SyncQueue};
use quorate::lost_disk::is_disk_lost;
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;

type Ctx<'a> = Context<'a, Replica>;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Replica {
    pub(super) values: Values,
    log: UpdateLog<Change>,
    journal: Journal,
    unsynced: SyncQueue<(Update, AfterSync)>,
    /// The hybrid clock: the highest timestamp that this replica has seen or issued.
    latest_timestamp: Option<i64>,
    rounds: ChunkMap<OpId, Round>,
    resend_timer: ResendTimer,
    /// The distance to the peer that last got this replica's version.
    peer_offset: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum AfterSync {
    Nothing,
    Replicate,
    Acknowledge(NodeId, OpId),
}

/// A request to all replicas. Unlike those of [`Rounds`], it is repeated only once it is overdue.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round {
    task: Task,
    request: Message,
    quorum_size: u32,
    answers: ChunkMap<NodeId, Vec<Update>>,
    age: Age,
}

/// The step that follows a round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Task {
    Confirm { key: u32, tentative: Response },
    Write { key: u32, value: u64 },
    Reply(Response),
}

impl Replica {
    fn observe_timestamp(&mut self, update: &Update) {
        if let Change::Set { timestamp, .. } = update.change {
            self.latest_timestamp = self.latest_timestamp.max(Some(timestamp));
        }
    }

    fn write(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, value: u64) {
        let timestamp = match (ctx.options().merge, self.latest_timestamp) {
            (Merge::Lww, Some(latest)) => ctx.wall_clock().max(latest + 1),
            _ => ctx.wall_clock(),
        };
        self.create_update(ctx, operation, key, Change::Set { timestamp, value });
    }

    fn create_update(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, change: Change) {
        let update = self.log.create(ctx.node(), operation, key, change);
        self.observe_timestamp(&update);
        if ctx.options().mistake == Some(Mistake::AnswerBeforeSync) && ctx.options().writes == Writes::Local {
            ctx.reply(operation, Response::Done);
        }
        self.store(ctx, update, AfterSync::Replicate);
    }

    fn store(&mut self, ctx: &mut Ctx<'_>, update: Update, then: AfterSync) {
        if self.log.contains(update.id) {
            return self.handle_durable(ctx, update, then);
        }
        self.journal.append(ctx, update);
        self.unsynced.push(&self.journal, (update, then));
        self.journal.sync_if_idle(ctx);
    }

    fn apply(&mut self, ctx: &mut Ctx<'_>, update: Update) {
        if self.log.insert(ctx, update) {
            self.observe_timestamp(&update);
            self.values.apply(ctx.options(), update);
        }
    }

    fn handle_durable(&mut self, ctx: &mut Ctx<'_>, update: Update, then: AfterSync) {
        match then {
            AfterSync::Nothing => {}
            AfterSync::Replicate => self.replicate(ctx, update),
            AfterSync::Acknowledge(to, operation) => ctx.send(to, Message::Stored { id: update.id, operation }),
        }
    }

    fn replicate(&mut self, ctx: &mut Ctx<'_>, update: Update) {
        let operation = update.operation;
        ctx.attribute_to(operation);
        if ctx.options().writes == Writes::Local {
            ctx.broadcast(Message::Replicate(update));
            ctx.reply(operation, Response::Done);
        } else {
            self.begin_round(ctx, operation, Task::Reply(Response::Done), Message::Store { update, operation });
        }
    }

    fn query(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, task: Task) {
        let version = (ctx.options().merge == Merge::Crdt).then(|| self.log.version().clone());
        self.begin_round(ctx, operation, task, Message::Query { key, operation, version });
    }

    fn begin_round(&mut self, ctx: &mut Ctx<'_>, operation: OpId, task: Task, request: Message) {
        let needs_all = ctx.options().writes == Writes::All && task == Task::Reply(Response::Done);
        let quorum_size = if needs_all { ctx.nodes() } else { majority(ctx.nodes()) };
        ctx.broadcast(request.clone());
        self.rounds.insert(
            operation,
            Round { task, request: request.clone(), quorum_size, answers: ChunkMap::new(), age: Age::default() },
        );
        self.resend_timer.arm(ctx, Timer::Resend, ctx.options().resending.interval());
        self.message(ctx, ctx.node(), request);
    }

    /// `stored` is the update that the answer acknowledges, or `None` for the answer to a query.
    fn handle_answer(&mut self, ctx: &mut Ctx<'_>, from: NodeId, operation: OpId, stored: Option<UpdateId>, found: Vec<Update>) {
        let Some(round) = self.rounds.get_mut(&operation) else { return };
        let awaited = if let Message::Store { update, .. } = round.request { Some(update.id) } else { None };
        if stored != awaited {
            return;
        }
        round.answers.insert(from, found);
        // This replica is part of the quorum, so that its later writes beat the value that a read returns.
        let is_complete = round.answers.len() >= round.quorum_size as usize && round.answers.contains_key(&ctx.node());
        if is_complete && let Some(Round { task, answers, .. }) = self.rounds.remove(&operation) {
            let answers: Vec<Vec<Update>> = answers.into_values().collect();
            match task {
                Task::Reply(response) => ctx.reply(operation, response),
                Task::Confirm { key, tentative } => self.confirm(ctx, operation, key, &tentative, &answers),
                Task::Write { key, value } => {
                    answers.iter().flatten().for_each(|update| self.observe_timestamp(update));
                    self.write(ctx, operation, key, value);
                }
            }
        }
    }

    fn confirm(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, tentative: &Response, answers: &[Vec<Update>]) {
        let found = answers.iter().flatten().copied();
        let (response, write_back) = if ctx.options().merge == Merge::Crdt {
            (Response::Count(self.values.sum_with(key, found)), None)
        } else {
            let newest = found.max_by_key(rank);
            (read_result(newest.as_ref()), newest.filter(|_| answers.iter().any(|answer| *answer != answers[0])))
        };
        ctx.fact(if response == *tentative { Fact::Confirmed { key } } else { Fact::Corrected { key } });
        match write_back.filter(|_| ctx.options().mistake != Some(Mistake::ConfirmWithoutWriteBack)) {
            Some(update) => self.begin_round(ctx, operation, Task::Reply(response), Message::Store { update, operation }),
            None => ctx.reply(operation, response),
        }
    }

    fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let resending = &ctx.options().resending;
        self.resend_timer.fired();
        self.rounds.retain(|_, round| !round.age.has_expired(resending));
        for round in self.rounds.values_mut() {
            self.resend_timer.arm(ctx, Timer::Resend, resending.interval());
            if round.age.tick() {
                ctx.multicast(ctx.others().iter().filter(|peer| !round.answers.contains_key(peer)), round.request.clone());
            }
        }
    }

    fn run_anti_entropy(&mut self, ctx: &mut Ctx<'_>) {
        if let Some(peer) = self.log.end_interval(ctx) {
            ctx.send(peer, Message::Pull(self.log.version().clone()));
        }
        self.peer_offset = self.peer_offset % (ctx.nodes() - 1) + 1;
        ctx.send(NodeId((ctx.node().0 + self.peer_offset) % ctx.nodes()), Message::Version(self.log.version().clone()));
        ctx.set_timer(Timer::AntiEntropy, ctx.options().interval);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("open rounds", self.rounds.len())])
    }
}

impl Actor for Replica {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Update;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Settings) -> Replica {
        Replica::default()
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Update]) {
        if is_disk_lost(ctx) {
            return ctx.halt();
        }
        self.journal = Journal::recovered(records.len());
        records.iter().for_each(|update| self.apply(ctx, *update));
        ctx.report_digest(self.values.digest);
        if ctx.nodes() > 1 {
            ctx.set_timer(Timer::AntiEntropy, ctx.options().interval);
        }
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        let options = ctx.options();
        if self.rounds.contains_key(&operation) {
            return;
        }
        if let Some(update) = self.values.by_operation.get(&operation) {
            return self.replicate(ctx, *update);
        }
        match request {
            Request::Read(key) if options.reads == Reads::Local => ctx.reply(operation, self.values.read(options, key)),
            Request::Read(key) => {
                self.query(ctx, operation, key, Task::Confirm { key, tentative: self.values.read(options, key) })
            }
            Request::Write(key, value) if options.is_linearizable() && options.mistake != Some(Mistake::StampWithoutQuery) => {
                self.query(ctx, operation, key, Task::Write { key, value });
            }
            Request::Write(key, value) => self.write(ctx, operation, key, value),
            Request::Add(key, amount) => self.create_update(ctx, operation, key, Change::Add(amount)),
            _ => unreachable!("the declaration admits no {request:?}"),
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Replicate(update) => self.store(ctx, update, AfterSync::Nothing),
            Message::Query { key, operation, version } => {
                let updates = match version {
                    Some(version) => self.log.missing_from(&version, ctx.nodes()).filter(|update| update.key == key).collect(),
                    None => Vec::from_iter(self.values.winners.get(&key).copied()),
                };
                ctx.send(from, Message::Found { updates, operation });
            }
            Message::Found { updates, operation } => self.handle_answer(ctx, from, operation, None, updates),
            Message::Store { update, operation } => self.store(ctx, update, AfterSync::Acknowledge(from, operation)),
            Message::Stored { id, operation } => self.handle_answer(ctx, from, operation, Some(id), Vec::new()),
            Message::Version(version) => self.log.note_version(from, version),
            Message::Pull(version) => ctx.send(from, Message::Missed(self.log.missing_from(&version, ctx.nodes()).collect())),
            Message::Missed(updates) => updates.into_iter().for_each(|update| self.store(ctx, update, AfterSync::Nothing)),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::AntiEntropy => self.run_anti_entropy(ctx),
            Timer::Resend => ctx.repeating(|ctx| self.resend(ctx)),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        while let Some((update, then)) = self.unsynced.pop_durable(&self.journal) {
            self.apply(ctx, update);
            self.handle_durable(ctx, update, then);
        }
        ctx.report_digest(self.values.digest);
        self.journal.sync_if_idle(ctx);
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.values.compute_digest())
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        Some(self.values.describe())
    }

    fn reads_clocks(options: &Settings) -> bool {
        options.merge != Merge::Crdt
    }
}
