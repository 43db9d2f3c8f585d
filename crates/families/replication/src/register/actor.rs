//! The actor of the single-node register. Node 0 logs each command, forces the log to disk (fsync), applies the command, and then
//! replies. All other nodes only redirect clients to node 0.

use quorate::journal::Journal;
use quorate::judge::NOTHING_LOST;
use quorate::machine::{Command, Machine, Request, Response};
use quorate_derive::{Fact, Options, Variant, Wire};
use quorate_engine::ActionCheck;
use quorate_engine::{Actor, Context, Monitor, NoMessage, NoTimer, NodeId, OpId, PropertyViolation, StateSummary};
use std::collections::VecDeque;

/// The node that stores the registers.
pub const STORAGE_NODE: NodeId = NodeId(0);

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// If true, one forced write (fsync) covers all waiting records. If false, each record is forced separately.
    #[option(default = true, tunes = GroupCommit)]
    pub group_commit: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The node answers as soon as a record is appended, before the record is durable, so a crash loses acknowledged writes.
    #[variant(caught_by = RECOVERS_ACKED_WRITES)]
    AnswerBeforeSync,
    /// The node recovers from a crash without reading its log, so every write is lost.
    #[variant(caught_by = NOTHING_LOST.name)]
    RecoverWithoutReplay,
}

type Ctx<'a> = Context<'a, RegisterNode>;

/// Only [`STORAGE_NODE`] has state. On other nodes, `is_storage_node` is false and the remaining fields are unused.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RegisterNode {
    is_storage_node: bool,
    journal: Journal,
    state_machine: Machine,
    /// The ids of the applied operations, in order.
    applied_operations: Vec<OpId>,
    /// (record number, command) for each logged command that is not durable yet, in log order.
    unsynced_commands: VecDeque<(u64, Command)>,
    /// True if a durable record was unreadable. The node then refuses all requests.
    is_damaged: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Command(Command),
    /// Marks that an earlier durable record was unreadable. Without this marker, the next recovery would not notice the loss.
    Damaged,
}

/// Events that a node reports for checks, triggers and traces.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// The node has replayed its log and is serving clients.
    #[fact(becomes_leader)]
    #[story("began to serve with write count {write_count}")]
    Serving { write_count: u32 },
    /// The node found a corrupt record in its log during recovery, and refuses all requests.
    Damaged,
    /// The node has acknowledged this many writes to clients in total.
    #[fact(monitor_only)]
    #[story("acknowledged write number {write_count}")]
    Acknowledged { write_count: u32 },
}

/// Property: a restarted node has every command that it acknowledged.
pub const RECOVERS_ACKED_WRITES: &str = "remembers";

/// Checks [`RECOVERS_ACKED_WRITES`]. The field is the highest number of commands acknowledged so far.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct DurabilityMonitor(u32);

impl Monitor<RegisterNode> for DurabilityMonitor {
    const PROPERTIES: &'static [&'static str] = &[RECOVERS_ACKED_WRITES];

    fn fact(&mut self, _: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        let DurabilityMonitor(acknowledged_count) = self;
        match *fact {
            Fact::Acknowledged { write_count } => *acknowledged_count = write_count.max(*acknowledged_count),
            Fact::Serving { write_count } if write_count < *acknowledged_count => {
                let evidence = format!("{node} recovers only {write_count} of {acknowledged_count} acknowledged writes");
                return Err(PropertyViolation { property: RECOVERS_ACKED_WRITES, evidence });
            }
            Fact::Serving { .. } | Fact::Damaged => {}
        }
        Ok(())
    }
}

impl RegisterNode {
    /// The ids of the applied operations, in order. `None` if the log was damaged.
    pub fn applied_operations(&self) -> Option<&[OpId]> {
        (!self.is_damaged).then_some(&self.applied_operations)
    }

    fn apply(&mut self, ctx: &mut Ctx<'_>, command: &Command) -> Response {
        self.applied_operations.push(command.operation);
        self.state_machine.execute(ctx, command, STORAGE_NODE)
    }

    /// Applies the commands whose records are durable, and replies to their clients.
    fn apply_durable_commands(&mut self, ctx: &mut Ctx<'_>) {
        let last_answerable_record = match ctx.options().mistake {
            Some(Mistake::AnswerBeforeSync) => self.journal.appended_count(),
            _ => self.journal.durable_count(),
        };
        let applied_before = self.applied_operations.len();
        while self.unsynced_commands.front().is_some_and(|(record, _)| *record <= last_answerable_record)
            && let Some((_, command)) = self.unsynced_commands.pop_front()
        {
            let response = self.apply(ctx, &command);
            ctx.reply(command.operation, response);
        }
        if self.applied_operations.len() > applied_before {
            ctx.fact(Fact::Acknowledged { write_count: self.applied_operations.len() as u32 });
            ctx.report_digest(self.state_machine.digest());
        }
    }
}

impl Actor for RegisterNode {
    type Options = Options;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = Record;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DurabilityMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = super::actions::CHECKS;

    quorate_engine::show_fields!();

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("applied", self.applied_operations.len() as u64)])
    }

    fn new(node: NodeId, _: u32, _: &Options) -> RegisterNode {
        RegisterNode {
            is_storage_node: node == STORAGE_NODE,
            journal: Journal::recovered(0),
            state_machine: Machine::default(),
            applied_operations: Vec::new(),
            unsynced_commands: VecDeque::new(),
            is_damaged: false,
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        if !self.is_storage_node {
            return;
        }
        self.journal = Journal::recovered(records.len());
        // An unreadable last record is assumed to be a torn write, which was never acknowledged. If readable records follow the
        // unreadable one, a durable record is corrupt.
        let has_new_damage = ctx.disk_damage().is_some_and(|damage| damage.readable_after > 0);
        self.is_damaged = has_new_damage || records.contains(&Record::Damaged);
        if has_new_damage {
            self.journal.append(ctx, Record::Damaged);
            self.journal.sync_if_idle(ctx);
        }
        if self.is_damaged {
            return ctx.fact(Fact::Damaged);
        }
        if ctx.options().mistake != Some(Mistake::RecoverWithoutReplay) {
            for record in records {
                if let Record::Command(command) = record {
                    self.apply(ctx, command);
                }
            }
        }
        ctx.report_digest(self.state_machine.digest());
        ctx.fact(Fact::Serving { write_count: self.applied_operations.len() as u32 });
    }

    fn message(&mut self, _: &mut Ctx<'_>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Ctx<'_>, timer: NoTimer) {
        match timer {}
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.journal.synced(upto);
        self.apply_durable_commands(ctx);
        self.journal.sync_if_idle(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if !self.is_storage_node {
            ctx.redirect(operation, STORAGE_NODE);
        } else if self.is_damaged {
            ctx.refuse(operation);
        } else if let Some(answer) = self.state_machine.cached_response(operation) {
            ctx.reply(operation, answer.clone());
        } else if !request.may_change_state() {
            ctx.reply(operation, self.state_machine.read(&request));
        } else if self.unsynced_commands.iter().all(|(_, command)| command.operation != operation) {
            let command = Command { operation, request };
            let record = self.journal.append(ctx, Record::Command(command.clone()));
            self.unsynced_commands.push_back((record, command));
            self.journal.request_sync(ctx, ctx.options().group_commit);
            self.apply_durable_commands(ctx);
        }
    }

    fn describe_state(&self, _: &Options) -> Option<String> {
        Some(self.state_machine.describe())
    }

    fn replica_digest(&self) -> Option<u64> {
        (self.is_storage_node && !self.is_damaged).then(|| self.state_machine.compute_digest())
    }

    fn keeps_state(_: &Options, node: NodeId, _: u32) -> bool {
        node == STORAGE_NODE
    }

    fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
        request.observed_value(response)
    }
}
