//! Liveness metrics. Every operation that starts after the last fault should get a response.

use crate::judge::ServesObject;
use crate::machine::Request;
use crate::registry::{MetricInfo, Report};
use crate::run::RunView;
use quorate_engine::collections::CompactSort;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::{FaultRecord, OperationOutcome, OperationStatus};
use quorate_engine::{Actor, Time};

pub const UNANSWERED_OPERATIONS: MetricInfo =
    MetricInfo::count("consensus.unserved", "Operations that started after the last fault and never got a response");

/// The name of the metric for the longest unavailability, which exposes planted mistakes (deliberate bugs) that delay responses.
pub const LONGEST_GAP: &str = "availability.longest_gap";

/// The name and value of [`UNANSWERED_OPERATIONS`]. Ignores admin commands (`Request::Change`). A refusal counts as a response.
pub fn unanswered_metric<A: ServesObject>(view: &RunView<'_, A>, report: &Report) -> (&'static str, f64) {
    (UNANSWERED_OPERATIONS.name, count_unanswered(view, report, |request, _| !matches!(request, Request::Change(_))))
}

/// Counts the operations that satisfy `is_counted`, started after the last fault, and never got a response.
pub fn count_unanswered<A: Actor>(
    view: &RunView<'_, A>,
    report: &Report,
    is_counted: fn(&A::Request, &OperationOutcome) -> bool,
) -> f64 {
    let outcome = &report.outcome;
    let applied_faults = outcome.strikes.iter().filter(|fault| fault.was_applied()); // `strikes` has one record per fault
    let fault_times = applied_faults.flat_map(|fault| fault.instants.iter().map(|(time, _)| *time).chain(fault.first));
    let last_fault_time = fault_times.max().unwrap_or(Time::ZERO);
    let counted_operations = outcome.operations.iter().zip(view.client_calls).filter(|(operation, (request, _))| {
        operation.invoked().is_some_and(|time| time >= last_fault_time) && is_counted(request, operation)
    });
    counted_operations.filter(|(operation, _)| operation.status == OperationStatus::Unknown).count() as f64
}

/// The slowdown factor of [`Fault::Slow`] and [`Fault::SlowDisk`] at which a node runs at normal speed.
const NORMAL_SPEED_PERMILLE: u32 = 1_000;

/// Returns when the network settled (the global stabilisation time, GST): the time of the last non-byzantine fault or repair.
/// Returns `None` if a partition, a degraded link, a pause or a slowdown never ends.
pub fn settling_time(faults: &[FaultRecord]) -> Option<Time> {
    let is_byzantine_toggle = |record: &FaultRecord| matches!(record.planned.fault, Fault::Byzantine(..) | Fault::Honest(_));
    let last_applied_at = |record: &FaultRecord| record.instants.iter().map(|(time, _)| *time).chain(record.first).max();
    let benign_faults = faults.iter().filter(|record| !is_byzantine_toggle(record));
    let mut faults_by_time: Vec<_> = benign_faults.filter_map(|record| Some((last_applied_at(record)?, record))).collect();
    // The sort is stable, so a repair ends a simultaneous fault only if the repair is listed after that fault.
    faults_by_time.compact_sort_by_key(|(time, _)| *time);
    let has_ended = |index: usize| {
        let (_, record) = faults_by_time[index];
        let later_faults = || faults_by_time[index + 1..].iter().map(|(_, record)| record);
        let ends_on_all_nodes = |is_end: fn(&Fault) -> bool| {
            let ends = later_faults().filter(|end| is_end(&end.planned.fault));
            ends.fold(record.changed_nodes.nodes(), |nodes, end| nodes.without(&end.changed_nodes.nodes())).is_empty()
        };
        match record.planned.fault {
            Fault::Partition(fault_id, _) => later_faults().any(|end| end.planned.fault == Fault::Heal(fault_id)),
            Fault::Degrade(fault_id, _) => later_faults().any(|end| end.planned.fault == Fault::Mend(fault_id)),
            Fault::Pause(_) => ends_on_all_nodes(|end| matches!(end, Fault::Resume(_) | Fault::Crash(..) | Fault::Leave(_))),
            // A crash does not end a slowdown. Leaving or joining replaces the disk, so it ends a slow disk but not a slow host.
            Fault::Slow(_, factor) if factor > NORMAL_SPEED_PERMILLE => {
                ends_on_all_nodes(|end| matches!(end, Fault::Slow(_, ..=NORMAL_SPEED_PERMILLE)))
            }
            Fault::SlowDisk(_, factor) if factor > NORMAL_SPEED_PERMILLE => ends_on_all_nodes(|end| {
                matches!(end, Fault::SlowDisk(_, ..=NORMAL_SPEED_PERMILLE) | Fault::Leave(_) | Fault::Join(_))
            }),
            _ => true,
        }
    };
    (0..faults_by_time.len()).all(has_ended).then(|| faults_by_time.last().map_or(Time::ZERO, |(time, _)| *time))
}
