//! Liveness metrics. Every operation that starts after the last fault should get a response.

use crate::judge::ServesObject;
use crate::machine::Request;
use crate::registry::{MetricInfo, Report};
use crate::run::RunView;
use quorate_engine::outcome::{OperationOutcome, OperationStatus};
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
