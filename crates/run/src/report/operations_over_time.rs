//! Divides a run into equal time slices and counts the operations that began in each slice.

use super::access::OperationCounts;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::Nanos;
use quorate_scenario::numbers::round_slice_length;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationsOverTime {
    /// The length of a slice.
    pub slice: Nanos,
    /// The operations that began in each slice, by their final status.
    pub counts: Vec<OperationCounts>,
}

/// Text reports draw one column per slice, and more than this would not fit on a line.
const SLICES_MAX: u64 = 60;

impl OperationsOverTime {
    /// Returns `None` if no operation was invoked.
    pub fn of(outcome: &Outcome) -> Option<OperationsOverTime> {
        let last_invocation = outcome.operations.iter().filter_map(|operation| operation.invoked()).max()?;
        // An operation may begin at the instant at which the run ends.
        let run_length = outcome.ended.0.max(last_invocation.0.saturating_add(1));
        let slice = slice_length(run_length);
        let mut counts = vec![OperationCounts::default(); run_length.div_ceil(slice) as usize];
        for operation in &outcome.operations {
            if let Some(invoked) = operation.invoked() {
                counts[(invoked.0 / slice) as usize].add(operation.status);
            }
        }
        Some(OperationsOverTime { slice, counts })
    }

    /// Extracts one field of the counts as a time series.
    pub fn series(&self, count: fn(&OperationCounts) -> u64) -> Vec<u64> {
        self.counts.iter().map(count).collect()
    }
}

fn slice_length(run_length: Nanos) -> Nanos {
    round_slice_length(run_length, SLICES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::time::{MILLISECOND, SECOND};

    #[test]
    fn slice_lengths_are_round_and_respect_the_limit() {
        for (run, slice) in [
            (0, 1),
            (60, 1),
            (61, 2),
            (SECOND, 20 * MILLISECOND),
            (60 * SECOND, SECOND),
            (61 * SECOND, 2 * SECOND),
            (3_600 * SECOND, 100 * SECOND),
            (u64::MAX, 500_000_000 * SECOND),
        ] {
            assert_eq!(slice_length(run), slice, "{run}");
            assert!(run.div_ceil(slice_length(run)) <= SLICES_MAX);
        }
    }
}
