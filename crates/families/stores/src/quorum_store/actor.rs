//! A node of the quorum store: the replica of some keys, and the coordinator of its clients' operations.

use super::coordinator::Task;
use super::message::{Fact, Message, Record, Timer};
use super::monitor::Traffic;
use super::object::{ABSENT, Request, Response};
use super::options::Settings;
use super::replica::Replica;
use super::round::{OpenRounds, Reply};
use super::row::{Row, Writer};
use quorate::prelude::*;
use quorate_engine::trace::list_entries_briefly;
use std::collections::VecDeque;

pub(super) type Ctx<'a> = Context<'a, Node>;

/// Only the replica's state survives a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node {
    pub replica: Replica,
    pub rounds: OpenRounds,
    pub ids: IdGenerator,
    /// The nodes that have missed an answer and sent nothing since, each with the monotonic time of the first miss.
    pub silent_since: ChunkMap<NodeId, Nanos>,
    /// With heartbeats: the monotonic time of each storage node's last message, or of this node's start.
    last_heard: ChunkMap<NodeId, Nanos>,
    /// With version vectors: this node's name in each key's vector, and the row that it last wrote.
    pub last_written: ChunkMap<u32, (Writer, Row)>,
    /// The keys for which this node runs Paxos, each with the operations that wait for their turn.
    pub serial_queues: ChunkMap<u32, VecDeque<Task>>,
}

impl Node {
    /// For how long a replica has seemed to be down.
    pub(super) fn downtime(&self, ctx: &mut Ctx<'_>, replica: NodeId) -> Nanos {
        let missed_heartbeat = self.last_heard.get(&replica).map(|heard| heard + ctx.options().interval);
        let since = missed_heartbeat.into_iter().chain(self.silent_since.get(&replica).copied()).min();
        since.map_or(0, |since| ctx.monotonic_clock().saturating_sub(since))
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        let hints = self.replica.hints.values().map(ChunkMap::len).sum();
        vec![
            ("open rounds", self.rounds.count()),
            ("keys with waiting operations", self.serial_queues.len()),
            ("hints to hand off", if rest.down_count == 0 { hints } else { 0 }),
        ]
    }
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = Traffic;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn new(node: NodeId, nodes: u32, options: &Settings) -> Node {
        Node {
            replica: Replica::new(options.placement.is_full() && Node::keeps_state(options, node, nodes)),
            rounds: OpenRounds::default(),
            ids: IdGenerator::default(),
            silent_since: ChunkMap::new(),
            last_heard: ChunkMap::new(),
            last_written: ChunkMap::new(),
            serial_queues: ChunkMap::new(),
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.replica.recover(ctx, records);
        if ctx.options().sends_heartbeats() {
            let now = ctx.monotonic_clock();
            self.last_heard = (0..ctx.options().placement.storage_count).map(|node| (NodeId(node), now)).collect();
        }
        let interval = ctx.options().interval;
        ctx.set_timer_within(Timer::Maintenance, interval / 2, interval);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        self.coordinate(ctx, operation, request);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        self.silent_since.remove(&from);
        if let Some(heard) = self.last_heard.get_mut(&from) {
            *heard = ctx.monotonic_clock();
        }
        match message {
            Message::Read { key, round } => self.replica.handle_read(ctx, from, key, round),
            Message::Write { value, key, round, .. } => {
                self.replica.store(ctx, key, &value);
                self.replica.send_when_durable(ctx, from, Message::Ack { key, round, timestamp: value.timestamp() });
            }
            Message::Hint { value, replica, key, round } => {
                self.replica.store_hint(ctx, replica, key, &value);
                self.replica.send_when_durable(ctx, from, Message::Ack { key, round, timestamp: value.timestamp() });
            }
            Message::Prepare { key, ballot, round } => self.replica.handle_prepare(ctx, from, key, ballot, round),
            Message::Propose { proposal, key, round } => self.replica.handle_propose(ctx, from, key, proposal, round),
            Message::Data { value, round, .. } => self.handle_reply(ctx, from, round, Reply::Data(value)),
            Message::Promise { accepted, round, .. } => self.handle_reply(ctx, from, round, Reply::Promise(accepted)),
            Message::Ack { round, .. } | Message::Accept { round, .. } => self.handle_reply(ctx, from, round, Reply::Ack),
            Message::Reject { promised, round } => self.handle_reject(ctx, round, promised),
            Message::ReadRepair { value, key } => self.replica.store(ctx, key, &value),
            Message::Handoff { rows } => self.replica.handle_handoff(ctx, from, &rows),
            Message::HandoffAck { receipts } => self.replica.handle_handoff_ack(ctx, from, &receipts),
            Message::RootHash { digest } => self.replica.handle_root_hash(ctx, from, digest),
            Message::RangeHashes { digests } => self.replica.handle_range_hashes(ctx, from, &digests),
            Message::Repair { rows } => self.replica.handle_repair(ctx, &rows),
            Message::Heartbeat => {}
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Round => self.handle_due_rounds(ctx),
            Timer::Maintenance => {
                self.replica.purge_tombstones(ctx);
                self.replica.start_repairs(ctx);
                if ctx.options().sends_heartbeats() && Node::keeps_state(ctx.options(), ctx.node(), ctx.nodes()) {
                    ctx.broadcast(Message::Heartbeat);
                }
                ctx.set_timer(Timer::Maintenance, ctx.options().interval);
            }
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.replica.synced(ctx, upto);
    }

    fn replica_digest(&self) -> Option<u64> {
        self.replica.compute_digest()
    }

    fn keeps_state(options: &Settings, node: NodeId, _: u32) -> bool {
        node.0 < options.placement.storage_count
    }

    fn describe_state(&self, _: &Settings) -> Option<String> {
        let rows = &self.replica.rows;
        Some(if rows.keys().all(|key| *key == 0) {
            format!("{:?}", self.replica.row(0))
        } else {
            list_entries_briefly(rows.iter().map(|(key, row)| (key, format!("{row:?}"))))
        })
    }

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("keys", self.replica.rows.len() as u64)])
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        let value = match response {
            Response::Done | Response::Swapped => request.value(),
            Response::Values(values) => values[0],
            Response::Held(value) => *value,
        };
        Some((request.key(), value.unwrap_or(ABSENT)))
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}
