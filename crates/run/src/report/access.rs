//! Counts a run's operations by outcome, and separates reads from writes, because a service may serve one while the other fails.

use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::outcome::Outcome;
use quorate_engine::workload::Access;
use quorate_scenario::metrics::analysis::operations::{latencies_s, with_access};
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::{Summary, Support};

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct OperationCounts {
    pub total: u64,
    pub ok: u64,
    pub refused: u64,
    /// The client never received a response.
    pub unknown: u64,
    /// The run ended before the client sent a request.
    pub unsent: u64,
}

impl OperationCounts {
    pub fn of<'a>(operations: impl IntoIterator<Item = &'a OperationOutcome>) -> OperationCounts {
        let mut counts = OperationCounts::default();
        operations.into_iter().for_each(|operation| counts.add(operation.status));
        counts
    }

    pub(super) fn add(&mut self, status: OperationStatus) {
        self.total += 1;
        *match status {
            OperationStatus::Ok => &mut self.ok,
            OperationStatus::Refused => &mut self.refused,
            OperationStatus::Unknown => &mut self.unknown,
            OperationStatus::Unsent => &mut self.unsent,
        } += 1;
    }
}

/// Either the reads or the writes of a run.
pub fn operations<'a>(plan: &'a Plan, outcome: &'a Outcome, access: Access) -> impl Iterator<Item = &'a OperationOutcome> {
    with_access(&plan.workload, outcome, Some(access)).map(|(_, operation)| operation)
}

/// Summarises the latencies of the answered operations, in seconds.
pub(crate) fn summarise_latencies(outcome: &Outcome) -> Option<Summary> {
    Summary::of(&Vec::from_iter(latencies_s(outcome)), Support::NonNegative)
}
