//! Shared helpers for tests that script each fault and operation of a run, and inspect its report.

use quorate_engine::fault::{Degradation, Fault, ScheduledFault};
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::{DiskGroup, Reordering, Setup};
use quorate_engine::time::{MILLISECOND, Nanos, SECOND};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_protocols::registry::{ClientOperation, Report, ScheduledOperation};

pub(crate) fn fault_at(at_ms: u64, fault: Fault) -> ScheduledFault {
    ScheduledFault::new(Time(at_ms * MILLISECOND), fault)
}

/// Duplicates every message on `link` (`[from, to]`) during `period_ms` (`[start, end]`), and delays one copy by `delay`.
pub(crate) fn duplicate_messages(fault_id: u32, period_ms: [u64; 2], link: [u32; 2], delay: Nanos) -> [ScheduledFault; 2] {
    let duplication = Probability::always();
    let reordering = Some(Reordering { probability: duplication, extra: Distribution::Constant { ns: delay }.into() });
    degrade_link(fault_id, period_ms, link, |degradation| Degradation { duplication, reordering, ..degradation })
}

/// Drops every message on `link` (`[from, to]`) during `period_ms` (`[start, end]`).
pub(crate) fn drop_messages(fault_id: u32, period_ms: [u64; 2], link: [u32; 2]) -> [ScheduledFault; 2] {
    degrade_link(fault_id, period_ms, link, |degradation| Degradation { loss: Probability::always(), ..degradation })
}

/// Returns the fault that degrades one direction of a link, and the fault that repairs it. `fault_id` pairs the two.
pub(crate) fn degrade_link(
    fault_id: u32,
    [start_ms, end_ms]: [u64; 2],
    [from, to]: [u32; 2],
    change: impl FnOnce(Degradation) -> Degradation,
) -> [ScheduledFault; 2] {
    let [from, to] = [from, to].map(|node| NodeSet::range(node, node + 1));
    let unchanged = Degradation { both_ways: false, ..Degradation::without_effect(from, to) };
    [fault_at(start_ms, Fault::Degrade(fault_id, change(unchanged))), fault_at(end_ms, Fault::Mend(fault_id))]
}

pub(crate) fn operation_at(at_ms: u64, to: u32, ask: ClientOperation) -> ScheduledOperation {
    ScheduledOperation { at: Time(at_ms * MILLISECOND), client: 0, to: NodeId(to), ask, timeout: None }
}

/// Every message takes 2 ms, and every forced write takes 1 ms.
pub(crate) fn setup_with_faults(nodes: u32, mut faults: Vec<ScheduledFault>) -> Setup {
    faults.sort_by_key(|fault| fault.at);
    let latency = Distribution::Constant { ns: 2 * MILLISECOND };
    let sync = Distribution::Constant { ns: MILLISECOND };
    let disks = vec![DiskGroup { nodes: NodeSet::range(0, nodes), sync: Some(sync.into()), capacity_bytes: None }];
    Setup { clients: 1, disks, faults, ..Setup::plain(1, nodes, 20 * SECOND, latency) }
}

pub(crate) fn assert_no_violation(report: &Report) {
    for check in &report.checks {
        assert_ne!(check.verdict.name(), "violation", "{}: {}", check.name, check.verdict.evidence());
    }
}

/// Formats the result of a check as `VERDICT: EVIDENCE`.
pub(crate) fn verdict(report: &Report, check: &str) -> String {
    let check = report.checks.iter().find(|entry| entry.name == check).expect("the report must contain the check");
    format!("{}: {}", check.verdict.name(), check.verdict.evidence())
}

pub(crate) fn metric(report: &Report, name: &str) -> f64 {
    report.metrics.iter().find(|(metric, _)| *metric == name).unwrap_or_else(|| panic!("the report has no metric {name}")).1
}
