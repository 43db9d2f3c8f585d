//! Shared helpers for tests that script each fault and operation of a run, and inspect the run's report.

use quorate_engine::fault::{Degradation, Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::random::Probability;
use quorate_engine::setup::{DiskGroup, Reordering, Setup};
use quorate_engine::time::{MILLISECOND, Nanos, SECOND};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_harness::job::{ClientOperation, Job, Report, ReportDetail, ScheduledOperation};
use quorate_harness::judge::{Finding, verdict_of};
use quorate_harness::judge::{NOTHING_LEFT_OVER, Status};
use quorate_harness::options::{OptionValue, Values};
use std::ops::Range;

/// The options that differ from a protocol's defaults.
pub type Overrides = [(&'static str, OptionValue)];

/// A job (the inputs of one run) for the correct variant of a protocol, which is named "right". The report includes JSON details.
pub fn job<'a>(setup: &'a Setup, options: &'a Values, workload: &'a [ScheduledOperation]) -> Job<'a> {
    Job { setup, options, variant: "right", workload, text: None, keep: ReportDetail::Evidence }
}

pub fn single_node(node: u32) -> NodeSet {
    NodeSet::one(NodeId(node))
}

pub fn fault_at(at_ms: u64, fault: Fault) -> ScheduledFault {
    ScheduledFault::new(Time(at_ms * MILLISECOND), fault)
}

/// Crashes a node, which loses the writes that it has not synced.
pub fn crash_at(at_ms: u64, node: u32) -> ScheduledFault {
    fault_at(at_ms, Fault::Crash(single_node(node), UnsyncedTail::Lost))
}

pub fn restart_at(at_ms: u64, node: u32) -> ScheduledFault {
    fault_at(at_ms, Fault::Restart(single_node(node)))
}

/// A temporary fault of one direction of a link. Each method returns two scheduled faults, which start and end it.
pub struct LinkFault {
    /// Must be unique within a run.
    pub id: u32,
    pub from: u32,
    pub to: u32,
    pub during_ms: Range<u64>,
}

impl LinkFault {
    pub fn delay_messages(self, delay: Nanos) -> [ScheduledFault; 2] {
        self.schedule(|link| Degradation { delay: Some(Distribution::Constant { ns: delay }.into()), ..link })
    }

    /// Duplicates every message, and delays one copy by `delay`.
    pub fn duplicate_messages(self, delay: Nanos) -> [ScheduledFault; 2] {
        let duplication = Probability::always();
        let reordering = Some(Reordering { probability: duplication, extra: Distribution::Constant { ns: delay }.into() });
        self.schedule(|link| Degradation { duplication, reordering, ..link })
    }

    pub fn drop_messages(self) -> [ScheduledFault; 2] {
        self.schedule(|link| Degradation { loss: Probability::always(), ..link })
    }

    fn schedule(self, degrade: impl FnOnce(Degradation) -> Degradation) -> [ScheduledFault; 2] {
        let LinkFault { id, from, to, during_ms } = self;
        let intact_link = Degradation { both_ways: false, ..Degradation::without_effect(single_node(from), single_node(to)) };
        [fault_at(during_ms.start, Fault::Degrade(id, degrade(intact_link))), fault_at(during_ms.end, Fault::Mend(id))]
    }
}

/// The node to which a client sends its request.
pub struct ToNode(pub u32);
pub struct Key(pub u32);

/// An operation that client 0 sends to node `to`.
pub fn operation_at(at_ms: u64, to: u32, operation: ClientOperation) -> ScheduledOperation {
    ScheduledOperation { at: Time(at_ms * MILLISECOND), client: 0, to: NodeId(to), ask: operation, timeout: None }
}

pub fn write_at(at_ms: u64, ToNode(to): ToNode, Key(key): Key) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key, amount: 1 })
}

pub fn read_at(at_ms: u64, ToNode(to): ToNode, Key(key): Key) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Read { key })
}

/// A run with one client and no faults, in which every message takes `latency_ms`.
pub struct FaultFree {
    pub seed: u64,
    pub node_count: u32,
    pub duration_sec: u64,
    pub latency_ms: u64,
}

impl FaultFree {
    pub fn setup(self) -> Setup {
        let latency = Distribution::Constant { ns: self.latency_ms * MILLISECOND };
        Setup { clients: 1, ..Setup::plain(self.seed, self.node_count, self.duration_sec * SECOND, latency) }
    }
}

/// Gives every node a disk on which a sync takes `sync_time`.
pub fn with_disks(setup: Setup, sync_time: Distribution) -> Setup {
    let disks = DiskGroup { nodes: NodeSet::range(0, setup.nodes), sync: Some(sync_time.into()), capacity_bytes: None };
    Setup { disks: vec![disks], ..setup }
}

/// A 20 s run with one client, in which every message takes 2 ms and every sync 1 ms.
pub fn setup_with_faults(node_count: u32, mut faults: Vec<ScheduledFault>) -> Setup {
    faults.sort_by_key(|fault| fault.at);
    let fault_free = FaultFree { seed: 1, node_count, duration_sec: 20, latency_ms: 2 }.setup();
    with_disks(Setup { faults, ..fault_free }, Distribution::Constant { ns: MILLISECOND })
}

/// A script ends at a fixed time, and only `quorate-run` tells a leftover from work that is under way.
fn decided_checks(report: &Report) -> impl Iterator<Item = &Finding> {
    report.checks.iter().filter(|finding| finding.check != NOTHING_LEFT_OVER.name)
}

/// Asserts that every check has the verdict "ok". Unlike [`assert_no_violation`], rejects "not-judged" and "unknown".
#[track_caller]
pub fn assert_passed(report: &Report, case: impl std::fmt::Display) {
    assert!(report.checks.iter().any(|finding| finding.status == Status::Held), "{case}: no check saw anything");
    for finding in decided_checks(report) {
        assert!(matches!(finding.status, Status::Held | Status::NothingSeen), "{case}: {finding:?}");
    }
}

pub fn assert_no_violation(report: &Report) {
    decided_checks(report).for_each(|finding| assert!(!finding.is_violated(), "{finding:?}"));
}

/// Formats the result of a check as `VERDICT: EVIDENCE`.
pub fn verdict(report: &Report, check: &str) -> String {
    let verdict = verdict_of(report.checks.of(check).expect("the report must contain the check"));
    format!("{}: {}", verdict.name(), verdict.evidence())
}

/// The finding of a check as `status: reason: evidence`, without the words that its verdict adds.
pub fn finding(report: &Report, check: &'static str) -> String {
    let finding = report.finding(check).expect("the report must contain the check");
    format!("{}: {}: {}", finding.status.name(), finding.reason, finding.evidence)
}

pub fn statuses(report: &Report) -> Vec<OperationStatus> {
    report.outcome.operations.iter().map(|operation| operation.status).collect()
}

/// The number of messages of one kind that were sent.
pub fn sent_count(report: &Report, kind: &str) -> u64 {
    report.outcome.ledger.by_kind().find(|(info, _)| info.name == kind).expect("the message kind must exist").1.sent
}

pub fn metric(report: &Report, name: &str) -> f64 {
    report.metrics.iter().find(|(metric, _)| *metric == name).unwrap_or_else(|| panic!("the report has no metric {name}")).1
}
