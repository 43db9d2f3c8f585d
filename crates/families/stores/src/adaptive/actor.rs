//! A node of `adaptive-store`, with its local and its coordinated path.

use super::accounts::{Accounts, Command, Decision};
use super::message::{Fact, Message, Record, Timer, Update};
use super::modes::Modes;
use super::options::{Mistake, Settings, key_and_amount};
use crate::resending::Age;
use crate::update_log::UpdateLog;
use quorate::journal::{Journal, SyncQueue};
use quorate::lost_disk::is_disk_lost;
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_consensus::raft::embedded::EmbeddedRaft;
use quorate_engine::disk::Retention;

pub(super) type Ctx<'a> = Context<'a, Node>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Node {
    pub(super) accounts: Accounts,
    reported_digest: Option<u64>,
    modes: Modes,
    log: UpdateLog<i64>,
    /// Counts only the records of deposits.
    journal: Journal,
    unsynced: SyncQueue<Update>,
    raft: EmbeddedRaft,
    /// The coordinated operations of this node's clients.
    pending: ChunkMap<OpId, (Request, Age)>,
    /// The leader to which the pending operations were sent.
    known_leader: Option<NodeId>,
    /// The peers that wait for a decision from this node.
    proposers: ChunkMap<OpId, NodeId>,
    resend_timer: ResendTimer,
}

quorate_consensus::embed_raft!(Node, |options| &options.raft.0);

/// The local path.
impl Node {
    fn accept_locally(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: &Request) {
        let (key, amount) = key_and_amount(request);
        if !request.may_change_state() {
            return ctx.reply(operation, Response::Count(self.accounts.balance(key)));
        }
        let update = self.log.create(ctx.node(), operation, key, amount);
        if self.modes.is_degraded() && ctx.options().mistake == Some(Mistake::BufferInMemory) {
            return self.handle_durable(ctx, update);
        }
        self.store(ctx, update);
    }

    fn store(&mut self, ctx: &mut Ctx<'_>, update: Update) {
        if !self.log.contains(update.id) {
            self.journal.append(ctx, Record::Deposit(update));
            self.raft.count_host_record();
            self.unsynced.push(&self.journal, update);
        }
    }

    fn apply(&mut self, ctx: &mut Ctx<'_>, update: Update) {
        if self.log.insert(ctx, update) {
            self.accounts.apply_local(ctx.options(), update);
        }
    }

    fn handle_durable(&mut self, ctx: &mut Ctx<'_>, update: Update) {
        self.apply(ctx, update);
        if update.id.origin == ctx.node() {
            ctx.reply(update.operation, Response::Done);
            if self.modes.is_degraded() { self.modes.buffer.push(update) } else { ctx.broadcast(Message::Deposit(update)) }
        }
    }

    fn handle_version(&mut self, ctx: &mut Ctx<'_>, peer: NodeId, version: VersionVector) {
        if self.modes.handle_version(ctx, peer, &version, self.log.version()) {
            ctx.send(peer, Message::Pull(self.log.version().clone()));
            self.replay_buffer(ctx);
        }
        self.log.note_version(peer, version);
    }

    fn replay_buffer(&mut self, ctx: &mut Ctx<'_>) {
        let buffer = self.modes.buffer.clone();
        if ctx.options().mistake == Some(Mistake::MergeAndReplay) {
            buffer.iter().for_each(|update| self.accept_locally(ctx, update.operation, &Request::Add(update.key, update.change)));
        }
        if !buffer.is_empty() {
            ctx.broadcast(Message::Replay(buffer));
        }
    }

    fn end_interval(&mut self, ctx: &mut Ctx<'_>) {
        self.modes.end_interval(ctx);
        if let Some(peer) = self.log.end_interval(ctx) {
            ctx.send(peer, Message::Pull(self.log.version().clone()));
        }
        ctx.broadcast(Message::Version(self.log.version().clone()));
        ctx.set_timer(Timer::Interval, ctx.options().interval);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("unanswered requests", self.pending.len())])
    }
}

/// The coordinated path.
impl Node {
    fn coordinate(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if self.modes.is_degraded() {
            let (key, amount) = key_and_amount(&request);
            let serves_anyway = match ctx.options().mistake {
                Some(Mistake::WithdrawWhenDegraded) => {
                    key >= ctx.options().strong_keys && self.accounts.balance(key) + amount >= 0
                }
                Some(Mistake::StrongReadWhenDegraded) => !request.may_change_state(),
                _ => false,
            };
            return if serves_anyway { self.accept_locally(ctx, operation, &request) } else { ctx.refuse(operation) };
        }
        if self.pending.is_empty() {
            ctx.fact(Fact::Strong);
        }
        self.pending.insert(operation, (request, Age::default()));
        self.propose(ctx, operation);
    }

    fn propose(&self, ctx: &mut Ctx<'_>, operation: OpId) {
        let Some(leader) = self.known_leader else { return };
        let (key, amount) = key_and_amount(&self.pending[&operation].0);
        ctx.send(leader, Message::Propose(Command { key, amount, deposits_seen: self.accounts.local_deposits(key), operation }));
    }

    fn handle_proposal(&mut self, ctx: &mut Ctx<'_>, from: NodeId, mut command: Command) {
        let operation = command.operation;
        if let Some(&decision) = self.accounts.decisions.get(&operation) {
            ctx.send(from, Message::Decided { operation, decision });
        } else if self.raft.server().leading_term().is_some() {
            command.deposits_seen = command.deposits_seen.max(self.accounts.local_deposits(command.key));
            self.proposers.extend((from != ctx.node()).then_some((operation, from)));
            self.raft.propose(ctx, operation, command.encode_for_raft());
        }
    }

    fn execute_committed(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(command) = Command::committed(self.raft.server().machine(), self.accounts.decisions.len()) {
            let (operation, decision) = (command.operation, self.accounts.execute(command));
            if decision.is_granted && command.amount != 0 {
                // The nodes number their own deposits, so the ordered updates take an origin that is not a node.
                ctx.report_accepted(
                    operation,
                    UpdateId { origin: NodeId(ctx.nodes()), number: self.accounts.decisions.len() as u32 },
                );
            }
            if let Some(proposer) = self.proposers.remove(&operation) {
                ctx.send(proposer, Message::Decided { operation, decision });
            }
            self.handle_decision(ctx, operation, decision);
        }
    }

    fn handle_decision(&mut self, ctx: &mut Ctx<'_>, operation: OpId, decision: Decision) {
        let Some((request, _)) = self.pending.remove(&operation) else { return };
        self.accounts.learn(key_and_amount(&request).0, decision);
        let response = match request {
            Request::Read(_) => Response::Count(decision.after.balance()),
            _ if decision.is_granted => Response::Done,
            _ => DENIED,
        };
        ctx.reply(operation, response);
    }

    fn resend(&mut self, ctx: &mut Ctx<'_>) {
        self.resend_timer.fired();
        self.pending.retain(|_, (_, age)| !age.has_expired(&ctx.options().resending));
        let overdue: Vec<OpId> =
            self.pending.iter_mut().filter_map(|(operation, (_, age))| age.tick().then_some(*operation)).collect();
        overdue.into_iter().for_each(|operation| self.propose(ctx, operation));
    }

    /// Ends every handler.
    fn advance(&mut self, ctx: &mut Ctx<'_>) {
        self.execute_committed(ctx);
        if self.known_leader != self.raft.server().leader() {
            self.known_leader = self.raft.server().leader();
            self.pending.keys().for_each(|operation| self.propose(ctx, *operation));
        }
        if !self.pending.is_empty() {
            self.resend_timer.arm(ctx, Timer::Resend, ctx.options().resending.interval());
        }
        if self.reported_digest.replace(self.accounts.digest) != Some(self.accounts.digest) {
            ctx.report_digest(self.accounts.digest);
        }
        self.journal.sync_if_idle(ctx);
    }
}

/// The answer to a withdrawal that the balance does not cover. Histories record it as an operation without effect.
pub(super) const DENIED: Response = Response::NotHeld;

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(node: NodeId, nodes: u32, options: &Settings) -> Node {
        Node {
            accounts: Accounts::default(),
            reported_digest: None,
            modes: Modes::new(node, nodes),
            log: UpdateLog::default(),
            journal: Journal::default(),
            unsynced: SyncQueue::default(),
            raft: EmbeddedRaft::new(node, nodes, &options.raft.0),
            pending: ChunkMap::new(),
            known_leader: None,
            proposers: ChunkMap::new(),
            resend_timer: ResendTimer::default(),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        if is_disk_lost(ctx) {
            return ctx.halt();
        }
        let deposits =
            records.iter().filter_map(|record| if let Record::Deposit(update) = record { Some(*update) } else { None });
        self.journal = Journal::recovered(deposits.clone().count());
        deposits.for_each(|update| self.apply(ctx, update));
        self.raft.recover(ctx, records, |record| if let Record::Raft(inner) = record { Some(inner) } else { None });
        if ctx.restarts() > 0 && ctx.nodes() > 1 {
            self.modes.begin_catch_up(ctx);
        }
        ctx.set_timer(Timer::Interval, ctx.options().interval);
        self.advance(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if !ctx.options().is_coordinated(&request) {
            self.accept_locally(ctx, operation, &request);
        } else if !self.pending.contains_key(&operation) {
            self.coordinate(ctx, operation, request);
        }
        self.advance(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Raft(inner) => self.raft.message(ctx, from, inner),
            Message::Deposit(update) => self.store(ctx, update),
            Message::Propose(command) => self.handle_proposal(ctx, from, command),
            Message::Decided { operation, decision } => self.handle_decision(ctx, operation, decision),
            Message::Version(version) => self.handle_version(ctx, from, version),
            Message::Pull(version) => ctx.send(from, Message::Missed(self.log.missing_from(&version, ctx.nodes()).collect())),
            Message::Missed(updates) | Message::Replay(updates) => updates.into_iter().for_each(|update| self.store(ctx, update)),
        }
        self.advance(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Raft(inner) => self.raft.timer(ctx, inner),
            Timer::Interval => self.end_interval(ctx),
            Timer::Resend => ctx.repeating(|ctx| self.resend(ctx)),
        }
        self.advance(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(self.raft.durable_host_count(upto));
        self.raft.synced(ctx, upto);
        while let Some(update) = self.unsynced.pop_durable(&self.journal) {
            self.handle_durable(ctx, update);
        }
        self.advance(ctx);
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.accounts.compute_digest())
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        Some(self.accounts.describe())
    }

    fn summary(&self) -> StateSummary {
        let mode = self.modes.name(!self.pending.is_empty());
        StateSummary::new(mode, [("buffered", self.modes.buffer.len() as u64)]).highlighted_if(mode != "normal")
    }

    fn retention(options: &Self::Options, record: &Record) -> Retention {
        if let Record::Raft(inner) = record { EmbeddedRaft::retention(&options.raft.0, inner) } else { Retention::Forever }
    }
}
