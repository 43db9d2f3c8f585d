//! The compact result of one run, from which every summary of many runs is made.

use super::notes::RunNotes;
use quorate_check::Verdict;
use quorate_engine::outcome::Digest;
use quorate_harness::judge::{Finding, Status};
use quorate_scenario::expect::checks::{finding_in, is_assertion};
use quorate_scenario::expect::{Censoring, MetricRef, RunResults, VerdictStatus};
use quorate_scenario::reading::Reading;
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
    pub checks: Vec<(&'static str, Verdict)>,
    /// May leave out the checks that held.
    pub findings: Vec<Finding>,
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
    pub fn reading(&self, metric: &MetricRef) -> Reading {
        if let Some(reading) = self.notes.reading(&metric.name) {
            return reading;
        }
        if let Some(number) = self.metric(&metric.name) {
            return Reading::Number(number);
        }
        match metric.check() {
            Some(check) => self.reading_of_check(check),
            None if self.notes.are_unknown && metric.is_wait() => Reading::Never(None),
            None => metric.reading_if_missing(),
        }
    }

    /// Like [`RunRow::reading`], with the value that a bound judges.
    pub(crate) fn bounded_reading(&self, metric: &MetricRef) -> Reading {
        match self.censoring(&metric.name).map(|censoring| censoring.certain) {
            None => self.reading(metric),
            Some(f64::INFINITY) => Reading::Never(None),
            Some(value) if value.is_finite() => Reading::Number(value),
            Some(_) => Reading::Undefined,
        }
    }

    /// 1 if the check holds, and 0 if it is violated.
    pub(crate) fn reading_of_check(&self, check: &'static str) -> Reading {
        match self.check(check) {
            Some(Verdict::Ok) => Reading::Number(1.0),
            Some(Verdict::Violation(_)) => Reading::Number(0.0),
            _ => reading_of_open_check(self, check),
        }
    }

    /// The values of `metrics`, then those of `slices`.
    pub fn values(&self) -> impl Iterator<Item = Option<f64>> {
        self.metrics.iter().map(|(_, value)| *value).chain(self.slices.iter().map(|(_, value)| *value))
    }
}

/// The reading of a check that neither held nor was violated. A run that does not reach an assertion counts against its rate.
pub(crate) fn reading_of_open_check(run: &impl RunResults, check: &'static str) -> Reading {
    let saw_nothing = finding_in(run, check).is_some_and(|finding| finding.status == Status::NothingSeen);
    if saw_nothing && !is_assertion(check) { Reading::Undefined } else { Reading::Never(None) }
}

impl RunResults for RunRow {
    fn metric(&self, name: &str) -> Option<f64> {
        find_metric(&self.metrics, &self.slices, name)
    }

    fn check(&self, name: &str) -> Option<&Verdict> {
        self.checks.iter().find(|(check, _)| *check == name).map(|(_, verdict)| verdict)
    }

    fn known_findings(&self) -> &[Finding] {
        &self.findings
    }

    fn censoring(&self, metric: &str) -> Option<Censoring> {
        find_censoring(&self.notes.censored, metric)
    }

    fn latencies(&self) -> Cow<'_, Latencies> {
        Cow::Borrowed(&self.latencies)
    }
}

pub(crate) fn find_censoring(censored: &[(Arc<str>, Censoring)], name: &str) -> Option<Censoring> {
    censored.iter().find(|(metric, _)| **metric == *name).map(|(_, censoring)| *censoring)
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
