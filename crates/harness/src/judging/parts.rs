//! The parts of a system that are measured separately, such as its services, shards or tenants. Reports have a row for each.

#![warn(missing_docs)]

use crate::jobs::job::Report;
use crate::jobs::options::metric_of_table;
use crate::judging::measurements::{Measurements, percentile, ratio};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::{Nanos, seconds};

/// A table of reports, with a row for each part of one kind.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PartTable {
    /// The metrics in the table. The first decides which part is the worst, and each further one breaks ties.
    pub columns: &'static [PartColumn],
    /// Whether a metric without the name of a part describes the last part, rather than all of them.
    pub defaults_to_last: bool,
}

impl PartTable {
    /// The columns are declared metrics whose names begin with the kind of part, such as `shard.errors`. If the scenario has a
    /// `[window]`, and the parts have a metric such as `shard.window_errors`, the table shows that one instead.
    ///
    /// # Panics
    /// If there is no column.
    pub const fn new(columns: &'static [PartColumn]) -> PartTable {
        assert!(!columns.is_empty(), "a table of parts needs a column");
        PartTable { columns, defaults_to_last: false }
    }

    /// Sets [`PartTable::defaults_to_last`], so that reports name the part.
    #[must_use]
    pub const fn defaulting_to_last(self) -> PartTable {
        PartTable { defaults_to_last: true, ..self }
    }
}

/// A metric in a [`PartTable`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PartColumn {
    /// The name of the metric.
    pub metric: &'static str,
    /// Whether a higher value is worse.
    pub is_high_worse: bool,
}

impl PartColumn {
    /// A metric of which more is worse, such as a latency.
    pub const fn high_is_worse(metric: &'static str) -> PartColumn {
        PartColumn { metric, is_high_worse: true }
    }

    /// A metric of which less is worse, such as a goodput.
    pub const fn low_is_worse(metric: &'static str) -> PartColumn {
        PartColumn { metric, is_high_worse: false }
    }
}

impl Report {
    /// Adds the metrics of one part, under names such as `shard.errors(n2)`.
    pub fn add_part(&mut self, name: &str, measured: Measurements) {
        self.metrics.extend(measured.into_iter().map(|(metric, value)| (metric_of_table(metric, name), value)));
    }
}

/// Collects the client operations that belong to one part.
#[derive(Clone, Default, Debug)]
pub struct PartOperations {
    count: u64,
    success_count: u64,
    latencies: Vec<Nanos>,
}

impl PartOperations {
    /// Ignores an operation that was never sent.
    pub fn add(&mut self, operation: &OperationOutcome) {
        let Some(invoked) = operation.invoked() else { return };
        self.count += 1;
        self.success_count += u64::from(operation.status == OperationStatus::Ok);
        self.latencies.extend(operation.completed().map(|completed| completed.since(invoked)));
    }

    /// The number of operations.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The share of the operations that were refused or got no answer.
    pub fn error_share(&self) -> Option<f64> {
        ratio(self.count - self.success_count, self.count)
    }

    /// A percentile, from 1 to 100, of the latencies of the answered operations, in seconds.
    pub fn latency(&self, percent: usize) -> Option<f64> {
        percentile(&self.latencies, percent).map(seconds)
    }
}
