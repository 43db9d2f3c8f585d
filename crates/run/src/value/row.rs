//! The compact result of one run, from which every summary of many runs is made.

use super::notes::RunNotes;
use quorate_engine::outcome::Digest;
use quorate_harness::job::Findings;
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::metrics::Value;
use quorate_scenario::statistics::Latencies;
use std::borrow::Cow;
use std::sync::Arc;

/// A row may have only the metrics that its reader needs.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct RunRow {
    pub seed: u64,
    pub digest: Digest,
    /// The verdict on the checks, and on those expectations that a single run can decide.
    pub verdict: VerdictStatus,
    pub checks: Findings,
    /// In the order of the protocol's metrics.
    pub metrics: Vec<(&'static str, Option<f64>)>,
    /// In the order of the plan's slices. The metrics of the run's parts may follow.
    pub slices: Vec<(Arc<str>, Option<f64>)>,
    /// The latencies of the answered operations.
    pub latencies: Latencies,
    /// What the values of the run leave out, and what it has not tested.
    pub notes: RunNotes,
}

impl RunRow {
    /// The values of `metrics`, then those of `slices`.
    pub fn values(&self) -> impl Iterator<Item = Option<f64>> {
        self.metrics.iter().map(|(_, value)| *value).chain(self.slices.iter().map(|(_, value)| *value))
    }
}

impl RunResults for RunRow {
    fn metric(&self, name: &str) -> Option<f64> {
        find_metric(&self.metrics, &self.slices, name)
    }

    fn findings(&self) -> &Findings {
        &self.checks
    }

    fn inexact_value(&self, name: &str) -> Option<Value> {
        self.notes.value(name)
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        Cow::Borrowed(&self.latencies)
    }
}

/// The value of a metric, whether every run measures it or only those that are asked to.
pub(crate) fn find_metric(
    metrics: &[(&'static str, Option<f64>)],
    slices: &[(Arc<str>, Option<f64>)],
    name: &str,
) -> Option<f64> {
    let metric = metrics.iter().find(|(metric, _)| *metric == name).map(|(_, value)| *value);
    metric.or_else(|| slices.iter().find(|(slice, _)| **slice == *name).map(|(_, value)| *value)).flatten()
}
