//! A baseline without coordination or replication: each replica logs and applies its own clients' requests and sends no messages.
//! Replicas never converge, so a scenario that expects convergence fails.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod family;

pub use family::FAMILY;
use quorate::check_info::CheckInfo;
use quorate::fingerprint::{Fingerprint, run_with_fingerprints};
use quorate::group_commit::{GROUP_COMMIT, declare_group_commit};
use quorate::job::{Job, Report};
use quorate::journal::Journal;
use quorate::judge::{Cases, CasesOfChecks};
use quorate::objects::register::{Register, Request, Response};
use quorate::options::{OptionError, OptionRules, Options as _};
use quorate::registry::Protocol;
use quorate::run::{DIGESTS_MATCH_STATES, unknown_variant};
use quorate::run_view::RunView;
use quorate_check::{Verdict, register};
use quorate_derive::{Options, Wire};
use quorate_engine::collections::ChunkMap;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::trace::list_entries_briefly;
use quorate_engine::{Actor, Context, NoMessage, NoTimer, NodeId, OpId, StateSummary, Time, UpdateId, Wire};
use quorate_harness::declaration::Declaration;
use std::collections::VecDeque;

pub const PROTOCOL: Protocol = Protocol { run: &|job| run_with_fingerprints(job, WITH_DIGESTS.run), ..WITH_DIGESTS };

const WITH_DIGESTS: Protocol = Protocol::on_shared_engine::<LocalProtocol>();

const NO_MESSAGES_CHECK: &str = "no-messages";
const REGISTER_CHECK: &str = "register";

#[derive(Clone, Debug, Options)]
pub struct Options {
    #[option(field = GROUP_COMMIT)]
    pub group_commit: bool,
}

struct LocalProtocol;

impl Declaration for LocalProtocol {
    type Actor = Replica;
    type Object = Register;

    const NAME: &'static str = "local";
    const FAMILY: &'static str = "local";
    const SUMMARY: &'static str = "no coordination: each replica keeps its own state and sends no messages";
    // Each replica has its own independent registers, so the protocol guarantees no consistency model.
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = &[
        DIGESTS_MATCH_STATES,
        CheckInfo::new(NO_MESSAGES_CHECK, "replicas send each other no messages"),
        CheckInfo::new(REGISTER_CHECK, "each replica ends with the last value that its own clients wrote"),
    ];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Requests, &["no-messages"]), (Cases::Writes, &["register"])];
    const SCENARIOS: &'static [&'static str] =
        &["local/baseline.toml", "world/overload.toml", "world/retries.toml", "course/silent.toml"];

    /// The protocol has no deliberately buggy variants, so only the correct variant, `right`, is valid.
    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        if job.variant == "right" { Options::from_job(job) } else { Err(unknown_variant(job.variant)) }
    }

    fn declare_rules(rules: &mut OptionRules) {
        declare_group_commit(rules);
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        let message_count = report.outcome.ledger.between_replicas().sent;
        let verdict = match message_count {
            0 => Verdict::Ok,
            _ => Verdict::Violation(format!("replicas sent each other {message_count} messages")),
        };
        report.judge(NO_MESSAGES_CHECK, verdict);
        let replicas_with_writes = run.live().filter(|(_, replica)| !replica.values.is_empty());
        let mut verdicts = replicas_with_writes.map(|(node, replica)| check_registers(run, report, node, replica));
        let verdict = verdicts.find(|verdict| *verdict != Verdict::Ok).unwrap_or(Verdict::Ok);
        report.judge(REGISTER_CHECK, verdict);
        let update_counts = run.replicas.iter().map(|replica| replica.as_ref().map_or(0, |replica| replica.applied_count));
        report.evidence = run.details_if_requested(|| {
            serde_json::json!({
                "coordination_required": message_count > 0,
                "messages_between_replicas": message_count,
                "different_states": report.outcome.convergence.states, // the number of distinct replica states
                "updates_by_node": update_counts.take(NODES_SHOWN_MAX).collect::<Vec<_>>(),
            })
        });
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}

const NODES_SHOWN_MAX: usize = 100;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    /// For each key: `(value, id of the write that set the value)`.
    values: ChunkMap<u32, (u64, UpdateId)>,
    fingerprint: Fingerprint,
    /// The number of writes that are durable and applied.
    applied_count: u32,
    /// Logged writes that are not durable yet, in log order, each with the id of its client request.
    unsynced_writes: VecDeque<(OpId, Write)>,
    journal: Journal,
}

/// A log record: sets `key` to `value`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Write {
    key: u32,
    #[wire(value)]
    value: u64,
}

impl Replica {
    /// Applies a write. Returns the id of the overwritten write, if any, and the id of the new write.
    fn apply(&mut self, ctx: &mut Context<'_, Replica>, write: &Write) -> (Option<UpdateId>, UpdateId) {
        self.applied_count += 1;
        let update = UpdateId { origin: ctx.node(), number: self.applied_count };
        let overwritten = self.values.insert(write.key, (write.value, update));
        self.fingerprint.replace(write.key, overwritten.as_ref(), Some(&(write.value, update)));
        (overwritten.map(|(_, update)| update), update)
    }
}

impl Actor for Replica {
    type Options = Options;
    type Message = NoMessage;
    type Timer = NoTimer;
    type Record = Write;
    type Fact = ();
    type Request = Request;
    type Response = Response;
    type Monitor = ();

    quorate_engine::show_fields!();

    fn summary(&self) -> StateSummary {
        StateSummary::without_role([("applied", u64::from(self.applied_count))])
    }

    fn new(_: NodeId, _: u32, _: &Options) -> Replica {
        Replica {
            values: ChunkMap::new(),
            fingerprint: Fingerprint::default(),
            applied_count: 0,
            unsynced_writes: VecDeque::new(),
            journal: Journal::default(),
        }
    }

    fn recover(&mut self, ctx: &mut Context<'_, Replica>, records: &[Write]) {
        self.journal = Journal::recovered(records.len());
        for write in records {
            let (_, update) = self.apply(ctx, write);
            // Tell the simulator's convergence tracker that this replica has the write.
            ctx.report_applied(update);
        }
        self.fingerprint.report(ctx, &self.values);
    }

    fn message(&mut self, _: &mut Context<'_, Replica>, _: NodeId, message: NoMessage) {
        match message {}
    }

    fn timer(&mut self, _: &mut Context<'_, Replica>, timer: NoTimer) {
        match timer {}
    }

    fn request(&mut self, ctx: &mut Context<'_, Replica>, request_id: OpId, request: Request) {
        match request {
            Request::Read(key) => ctx.reply(request_id, Response::Value(self.values.get(&key).map(|(value, _)| *value))),
            Request::Write(key, value) => {
                let write = Write { key, value };
                self.journal.append(ctx, write);
                self.journal.request_sync(ctx, ctx.options().group_commit);
                self.unsynced_writes.push_back((request_id, write));
            }
        }
    }

    fn synced(&mut self, ctx: &mut Context<'_, Replica>, durable_count: u64) {
        self.journal.synced(durable_count);
        self.journal.sync_if_idle(ctx);
        while u64::from(self.applied_count) < durable_count {
            let Some((request_id, write)) = self.unsynced_writes.pop_front() else { return };
            let (overwritten, update) = self.apply(ctx, &write);
            ctx.report_accepted(request_id, update);
            if let Some(overwritten) = overwritten {
                ctx.report_superseded(overwritten, update);
            }
            self.fingerprint.report(ctx, &self.values);
            ctx.reply(request_id, Response::Done);
        }
    }

    fn describe_state(&self, _: &Self::Options) -> Option<String> {
        Some(list_entries_briefly(self.values.iter().map(|(key, (value, _))| (key, value))))
    }

    fn replica_digest(&self) -> Option<u64> {
        Some(self.values.wire_digest())
    }
}

/// Checks that a replica ends with the last value written to each of its keys. If one write was acknowledged before another was
/// sent, the second write must supersede the first.
fn check_registers(run: &RunView<'_, Replica>, report: &Report, node: u32, replica: &Replica) -> Verdict {
    // By key, the value of each acknowledged write and the time of its acknowledgement.
    let mut acknowledged_writes: ChunkMap<u32, Vec<(u64, Time)>> = ChunkMap::new();
    let mut possible_writes: Vec<register::Write> = Vec::new();
    for ((request, _), outcome) in run.client_calls.iter().zip(&report.outcome.operations) {
        // Replicas do not deduplicate, so a retried write may have taken effect at any replica, and more than once.
        let is_retried = outcome.retries() > 0 && outcome.status != OperationStatus::Refused;
        let acknowledged = outcome.status == OperationStatus::Ok && !is_retried;
        let may_have_reached_replica = outcome.to == NodeId(node) && (acknowledged || outcome.status == OperationStatus::Unknown);
        if let Request::Write(key, value) = *request
            && (may_have_reached_replica || is_retried)
        {
            let earlier = acknowledged_writes.entry(key).or_default();
            let previous = earlier.iter().rfind(|(_, acknowledged_at)| outcome.invoked() >= Some(*acknowledged_at));
            let write = register::Write { key, value, previous: previous.map(|(value, _)| *value), acknowledged };
            earlier.extend(outcome.completed().filter(|_| acknowledged).map(|acknowledged_at| (value, acknowledged_at)));
            possible_writes.push(write);
        }
    }
    let final_values: Vec<register::FinalValue> =
        replica.values.iter().map(|(key, (value, _))| register::FinalValue { replica: node, key: *key, value: *value }).collect();
    // There is no replication to wait for, so the replica's values are final.
    let is_settled = true;
    register::judge(&possible_writes, &final_values, is_settled)
}
