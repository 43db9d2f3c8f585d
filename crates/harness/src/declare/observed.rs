//! Turns the values that a protocol observes into metrics: their mean, percentiles, maximum, number and sum.

use crate::declare::declaration::Declaration;
use crate::jobs::job::Report;
use crate::jobs::metric_info::{MetricInfo, ObservedMetrics};
use crate::judging::measurements::measured::add_notes;
use quorate_engine::notes::Note;
use quorate_engine::observations::Summary;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, SECOND};

/// Adds the statistics of the `declared` quantities to the report.
pub fn add_metrics(report: &mut Report, declared: &[&[ObservedMetrics]]) {
    let empty = Summary::default();
    for metrics in declared.iter().copied().flatten() {
        let summary = report.outcome.observations.get(metrics[0].name).unwrap_or(&empty);
        let [p50, p90, p99, p999, max] = [500, 900, 990, 999, 1_000].map(|permille| summary.quantile(permille));
        // A bound on the maximum must not hold while an older wait is under way.
        let max = max.into_iter().chain(oldest_wait(&report.outcome, metrics[0].name).map(|age| age as f64)).reduce(f64::max);
        let values = [summary.mean(), p50, p90, p99, p999, max, Some(summary.count() as f64), Some(summary.sum())];
        let note = unfinished_waits(&report.outcome, metrics[0].name, summary);
        for (metric, value) in metrics.iter().zip(values) {
            add_notes(report, metric.name, note);
            // Protocols observe durations in ns.
            let scale = if metric.unit() == "s" { SECOND as f64 } else { 1.0 };
            report.metrics.extend(value.map(|value| (metric.name, value / scale)));
        }
    }
}

fn oldest_wait(outcome: &Outcome, name: &'static str) -> Option<Nanos> {
    outcome.observations.unfinished_waits(name).min().map(|start| outcome.end().since(start))
}

fn unfinished_waits(outcome: &Outcome, name: &'static str, finished: &Summary) -> Option<Note> {
    let oldest = oldest_wait(outcome, name)?;
    let count = outcome.observations.unfinished_waits(name).count() as u64;
    let longest_finished = finished.quantile(1_000).unwrap_or(0.0) as Nanos;
    Note::of_waits(count, count + finished.count(), oldest, longest_finished)
}

/// Concatenates a protocol's metrics at compile time: those of its report, then the observed ones.
pub(crate) struct MetricList<D>(D);

impl<D: Declaration> MetricList<D> {
    pub(crate) const ALL: &'static [MetricInfo] =
        if D::OBSERVED.is_empty() { D::METRICS } else { Self::PADDED.0.split_at(Self::PADDED.1).0 };

    /// The metrics and their number. The rest of the array is padding, as its length cannot depend on `D`.
    const PADDED: &'static ([MetricInfo; METRICS_MAX], usize) = &{
        let mut joined = ([MetricInfo::count("", ""); METRICS_MAX], 0);
        if !D::OBSERVED.is_empty() {
            append(&mut joined, D::METRICS);
        }
        let mut index = 0;
        while index < D::OBSERVED.len() {
            append(&mut joined, D::OBSERVED[index].as_flattened());
            index += 1;
        }
        joined
    };
}

const METRICS_MAX: usize = 512;

const fn append((joined, count): &mut ([MetricInfo; METRICS_MAX], usize), metrics: &[MetricInfo]) {
    assert!(*count + metrics.len() <= METRICS_MAX, "a protocol has at most 512 metrics, and each observed one counts as 8");
    joined.split_at_mut(*count).1.split_at_mut(metrics.len()).0.copy_from_slice(metrics);
    *count += metrics.len();
}
