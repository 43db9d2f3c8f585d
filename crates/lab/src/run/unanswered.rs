//! Latencies cover only the answered operations, so a protocol that answers almost none can look fastest. Whatever shows a latency
//! uses this module to show the unanswered operations with it.

use crate::expect::{Claim, Comparison, ExpectationVerdict, RunResults, Subject};
use crate::report::text::numbers::{count_with_noun, format_count, format_number};
use crate::sweep::{Manifest, PointSummary};
use std::fmt;

/// A smaller share is not reported. The end of a run usually cuts off a few operations.
const LARGE_SHARE: f64 = 0.05;

const PHRASE_END: &str = "), which got no answer";

/// A large share of operations, 5 % or more, whose clients never learned the result.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Unanswered {
    count: u64,
    requested: u64,
}

impl Unanswered {
    /// The metrics from which the share is computed.
    pub const METRICS: [&'static str; 3] = ["ops.unknown", "ops.ok", "ops.refused"];

    /// Takes the totals of [`Unanswered::METRICS`] over one or more runs. Returns `None` if the share is small.
    pub fn from_totals(totals: [f64; 3]) -> Option<Unanswered> {
        let [count, ok, refused] = totals.map(|total| libm::round(total) as u64);
        Unanswered::from_counts(count, ok + refused)
    }

    pub(crate) fn from_counts(count: u64, answered: u64) -> Option<Unanswered> {
        Some(Unanswered { count, requested: count + answered }).filter(|unanswered| unanswered.share() >= LARGE_SHARE)
    }

    /// The indices of [`Unanswered::METRICS`] among the columns of a sweep.
    pub(crate) fn columns(manifest: &Manifest) -> Option<[usize; 3]> {
        let [unknown, ok, refused] =
            Unanswered::METRICS.map(|name| manifest.columns.iter().position(|column| column.name == name));
        Some([unknown?, ok?, refused?])
    }

    /// Pools the operations of one point of a sweep. Returns `None` if the share is small.
    pub(crate) fn of_point(manifest: &Manifest, point: &PointSummary) -> Option<Unanswered> {
        let total = |column: usize| point.metrics[column].as_ref().map_or(0.0, |summary| summary.mean * summary.values as f64);
        Unanswered::from_totals(Unanswered::columns(manifest)?.map(total))
    }

    /// Pools the operations of the runs. Returns `None` if the share is small.
    pub fn of_runs(runs: &[impl RunResults]) -> Option<Unanswered> {
        Unanswered::from_totals(Unanswered::METRICS.map(|name| runs.iter().filter_map(|run| run.metric(name)).sum()))
    }

    /// Whether a metric times only the operations that were completed.
    pub fn affects(metric: &str) -> bool {
        metric.contains("latency") || ["op.delays", "mutex.wait", "lock.acquire_time", "work.time"].contains(&metric)
    }

    /// The share of the requested operations, between 0 and 1.
    pub fn share(self) -> f64 {
        self.count as f64 / self.requested as f64
    }

    /// The share as a percentage, rounded down so that `100 %` means all.
    pub fn percentage(self) -> String {
        format!("{} %", format_number((u128::from(self.count) * 1_000 / u128::from(self.requested)) as f64 / 10.0))
    }

    /// Finds the percentage in a text that [`fmt::Display`] wrote. The cells of a table keep only such notes.
    pub(crate) fn percentage_in(note: &str) -> Option<&str> {
        Some(note.strip_suffix(PHRASE_END)?.rsplit_once('(')?.1)
    }

    /// Adds the share to the verdict on an expectation, if the expectation bounds a latency.
    pub(crate) fn add_remark(self, claim: &Claim, verdict: &mut ExpectationVerdict) {
        if is_about_latency(claim) {
            verdict.observed += &format!("; {self}");
            verdict.remarks.push(self.to_string());
        }
    }
}

fn is_about_latency(claim: &Claim) -> bool {
    match claim {
        Claim::Compare(Comparison { subject: Subject::Operations(_), .. }) => true,
        Claim::Compare(Comparison { subject: Subject::Rate(condition), .. }) => is_about_latency(condition),
        _ => claim.metric().is_some_and(|metric| Unanswered::affects(&metric.name)),
    }
}

/// A phrase that follows a latency: `excludes 90 of 100 operations (90 %), which got no answer`.
impl fmt::Display for Unanswered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, requested) = (format_count(self.count), count_with_noun(self.requested, "operation"));
        write!(f, "excludes {count} of {requested} ({}{PHRASE_END}", self.percentage())
    }
}
