//! Decides whether a run with a fault could have refuted a guarantee. A history in which clients get no answers satisfies
//! every model of consistency, so silence must not count as a pass.

use super::probe::{FAULT_MS, Probe, scaled};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::workload::Access;
use quorate_harness::job::ClientOperation;
use quorate_run::run::RunReport;

/// The metric that is 1 if the history of a run is evidence, and 0 otherwise.
pub(super) const EVIDENCE: &str = "guarantee.evidence";

/// The word for a guarantee that the runs could not have refuted.
pub(super) const UNTESTED: &str = "untested";

/// A mechanism may stop answering during the fault, as two-phase commit does. But most writes must succeed before it, or the
/// timeout is too short to tell waiting from slowness. And a read must succeed after it has begun, to reveal what is left.
pub(super) fn is_evidence(report: &RunReport<'_>, probe: Probe) -> bool {
    let fault_start = scaled(report.plan, FAULT_MS.start);
    // The operations that begin before or after the start of the fault: how many there are, and how many succeed.
    let count = |access: Access, is_before_fault: bool| {
        let operations = report.plan.workload.iter().zip(&report.whole().operations).filter(|(planned, _)| {
            let is_from_client = !matches!(planned.ask, ClientOperation::Administer(_));
            is_from_client && planned.ask.access() == access && (planned.at.0 < fault_start) == is_before_fault
        });
        let statuses: Vec<OperationStatus> = operations.map(|(_, operation)| operation.status).collect();
        (statuses.len(), statuses.iter().filter(|status| **status == OperationStatus::Ok).count())
    };
    let (early_writes, early_successes) = count(Access::Write, true);
    let has_writes = match probe {
        // The liar is there from the start.
        Probe::Byzantine => early_successes + count(Access::Write, false).1 > 0,
        _ => 2 * early_successes > early_writes,
    };
    let (reads, successful_reads) = count(Access::Read, false);
    has_writes && (reads == 0 || successful_reads > 0)
}
