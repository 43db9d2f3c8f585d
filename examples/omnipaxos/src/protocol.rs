//! A replicated state machine built on the log of the `omnipaxos` crate.

use crate::packet::Packet;
use crate::storage::{Disk, Entry, Record};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, OmniPaxosConfig, ServerConfig};
use quorate::objects::KeyValue;
use quorate::objects::machine::{Command, Machine, Request, Response};
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

#[derive(Clone, Debug, Options)]
pub struct Settings {
    /// Interval between calls to `OmniPaxos::tick`.
    #[option(default = "10ms")]
    tick: Nanos,
    /// Ticks between heartbeat rounds. A leader that misses a round may be replaced.
    #[option(default = 10, range = 1..=10_000)]
    election_ticks: u64,
    /// Ticks before a node resends messages that may have been lost.
    #[option(default = 20, range = 1..=10_000)]
    resend_ticks: u64,
    /// Number of entries that a node batches before it appends them to its log.
    #[option(default = 1, range = 1..=1_000)]
    batch: usize,
    /// Ticks after which a node flushes an incomplete batch.
    #[option(default = 1, range = 1..=10_000)]
    flush_ticks: u64,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

/// Planted mistakes: deliberate bugs that a check must catch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Messages are sent before the log is on disk, so a crash can undo a promise or an entry that other nodes rely on.
    #[variant(caught_by = "linearizable")]
    SendBeforeSync,
    /// A command that its client retried is executed twice.
    #[variant(caught_by = "linearizable")]
    ExecuteAgain,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Tick;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Statement {
    /// A node became the leader, with the support of a majority.
    #[fact(becomes_leader, term_field = ballot)]
    Elected { ballot: u64 },
    /// A node stopped being the leader.
    #[fact(steps_down)]
    Deposed { ballot: u64 },
    #[fact(monitor_only)]
    Decided { index: usize, operation: OpId },
}

pub struct Replica {
    paxos: OmniPaxos<Entry, Disk>,
    /// The storage, shared with `paxos`.
    disk: Disk,
    machine: Machine,
    /// Number of decided entries that the machine has executed.
    executed: usize,
    /// Operations whose clients are waiting for a response from this node.
    waiting: BTreeSet<OpId>,
    /// The ballot in which this node is the leader; `None` if it is not the leader.
    leads_in: Option<u64>,
    outbox: Outbox<Packet, Response>,
}

impl Actor for Replica {
    type Options = Settings;
    type Message = Packet;
    type Timer = Tick;
    type Record = Record;
    type Fact = Statement;
    type Request = Request;
    type Response = Response;
    type Monitor = DecidedLog;

    const RULES: Rules<Self> = Rule::ALL;

    fn new(node: NodeId, nodes: u32, options: &Settings) -> Replica {
        Replica::start(node, nodes, options, &[])
    }

    fn recover(&mut self, ctx: &mut Context<'_, Replica>, records: &[Record]) {
        *self = Replica::start(ctx.node(), ctx.nodes(), ctx.options(), records);
        ctx.report_digest(self.machine.digest());
        self.carry_out(ctx);
        ctx.set_timer(Tick, ctx.options().tick);
    }

    fn request(&mut self, ctx: &mut Context<'_, Replica>, operation: OpId, request: Request) {
        if let Some(response) = self.machine.cached_response(operation) {
            return self.outbox.reply(ctx, operation, response.clone());
        }
        self.waiting.insert(operation);
        self.paxos.append(Entry(Command { operation, request })).expect("the configuration never changes");
        self.carry_out(ctx);
    }

    fn message(&mut self, ctx: &mut Context<'_, Replica>, _: NodeId, message: Packet) {
        self.paxos.handle_incoming(message.0);
        self.carry_out(ctx);
    }

    fn timer(&mut self, ctx: &mut Context<'_, Replica>, _: Tick) {
        self.paxos.tick();
        self.carry_out(ctx);
        ctx.set_timer(Tick, ctx.options().tick);
    }

    fn synced(&mut self, ctx: &mut Context<'_, Replica>, upto: u64) {
        self.outbox.synced(ctx, upto);
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.machine.compute_digest())
    }
}

impl Replica {
    fn start(node: NodeId, nodes: u32, options: &Settings, records: &[Record]) -> Replica {
        let disk = Disk::recovered(records);
        let config = OmniPaxosConfig {
            cluster_config: ClusterConfig { configuration_id: 1, nodes: (1..=u64::from(nodes)).collect(), flexible_quorum: None },
            server_config: ServerConfig {
                pid: pid(node),
                election_tick_timeout: options.election_ticks,
                resend_message_tick_timeout: options.resend_ticks,
                flush_batch_tick_timeout: options.flush_ticks,
                batch_size: options.batch,
                buffer_size: 16,
                ..ServerConfig::default()
            },
        };
        Replica {
            paxos: config.build(disk.clone()).expect("the configuration is valid"),
            disk,
            machine: Machine::default(),
            executed: 0,
            waiting: BTreeSet::new(),
            leads_in: None,
            outbox: Outbox::recovered(records),
        }
    }

    /// Performs the effects of a call into `omnipaxos`: logs its writes, sends its messages, and executes decided entries.
    fn carry_out(&mut self, ctx: &mut Context<'_, Replica>) {
        for record in self.disk.take_new_records() {
            self.outbox.append(ctx, record);
        }
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            let to = NodeId(message.get_receiver() as u32 - 1);
            let packet = Packet(message);
            if ctx.options().mistake == Some(Mistake::SendBeforeSync) {
                ctx.send(to, packet);
            } else {
                self.outbox.send(ctx, to, packet);
            }
        }
        self.state_leadership(ctx);
        self.execute_decided(ctx);
    }

    fn execute_decided(&mut self, ctx: &mut Context<'_, Replica>) {
        let Some(entries) = self.paxos.read_decided_suffix(self.executed) else { return };
        for entry in entries {
            let LogEntry::Decided(Entry(command)) = entry else { unreachable!("{entry:?} is not a decided command") };
            let operation = command.operation;
            ctx.fact(Statement::Decided { index: self.executed, operation });
            self.executed += 1;
            let response = match self.machine.cached_response(operation) {
                Some(response) if ctx.options().mistake != Some(Mistake::ExecuteAgain) => response.clone(),
                // An operation takes effect only once, whoever proposed it, so all updates may name the same origin.
                _ => self.machine.apply(ctx, &command, NodeId(0)),
            };
            if self.waiting.remove(&operation) {
                self.outbox.reply(ctx, operation, response);
            }
        }
        ctx.report_digest(self.machine.digest());
    }

    /// Reports a fact if this node has gained or lost the leadership.
    fn state_leadership(&mut self, ctx: &mut Context<'_, Replica>) {
        let promise = self.paxos.get_promise();
        let leads = self.paxos.get_current_leader() == Some((pid(ctx.node()), true));
        let leads_in = leads.then_some(u64::from(promise.n) << 32 | promise.pid);
        if leads_in == self.leads_in {
            return;
        }
        match (leads_in, self.leads_in) {
            (Some(ballot), _) => ctx.fact(Statement::Elected { ballot }),
            (None, Some(ballot)) => ctx.fact(Statement::Deposed { ballot }),
            (None, None) => {}
        }
        self.leads_in = leads_in;
    }

    /// The part of the state that can be compared: everything except the volatile state inside `omnipaxos`.
    fn visible_state(&self) -> impl PartialEq + Hash + '_ {
        (&self.disk, &self.machine, self.executed, &self.waiting, self.leads_in, &self.outbox)
    }
}

/// Returns the node's `omnipaxos` process id. These ids start at 1.
fn pid(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// `Actor` requires `Clone`, but `UNEXPLORABLE` keeps every driver from cloning replicas.
impl Clone for Replica {
    fn clone(&self) -> Replica {
        unimplemented!("{}", Replica::UNEXPLORABLE.unwrap_or_default())
    }
}

impl PartialEq for Replica {
    fn eq(&self, other: &Replica) -> bool {
        self.visible_state() == other.visible_state()
    }
}

impl Eq for Replica {}

impl Hash for Replica {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.visible_state().hash(state);
    }
}

#[derive(Clone, Copy, Checks)]
#[checks(of = Replica)]
enum Rule {
    /// All nodes decide the same operation at each position of the log.
    #[check(monitor)]
    OneLog,
}

/// Checks that all nodes decide the same log. Holds the first operation that any node decided at each position.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct DecidedLog(Vec<OpId>);

impl Monitor<Replica> for DecidedLog {
    fn fact(&mut self, _: &Settings, node: NodeId, fact: &Statement) -> Result<(), PropertyViolation> {
        let Statement::Decided { index, operation } = *fact else { return Ok(()) };
        // Each node reports its positions in order, so a new position is always the next one.
        if index == self.0.len() {
            self.0.push(operation);
        }
        let first = self.0[index];
        if operation == first {
            return Ok(());
        }
        let evidence = format!("at position {index}, {node} decided operation {}, and another node {}", operation.0, first.0);
        Err(Rule::OneLog.violated(evidence))
    }
}

impl Declaration for Replica {
    type Actor = Replica;
    type Object = KeyValue;

    const NAME: &'static str = "omnipaxos";
    const SUMMARY: &'static str = "registers replicated by the crate omnipaxos";
    const SOURCE: &'static str =
        "Ng, Haridi and Carbone, Omni-Paxos: Breaking the barriers of partial connectivity, EuroSys 2023";
    const CONVERGES: bool = true;
    const UNEXPLORABLE: Option<&'static str> = Some("the crate omnipaxos cannot copy its state");
}

pub const PROTOCOL: Protocol = Protocol::of::<Replica>();
