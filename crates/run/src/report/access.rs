//! Counts a run's operations by outcome, and separates reads from writes, because a service may serve one while the other fails.

pub use crate::run::measure::operations;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;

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
