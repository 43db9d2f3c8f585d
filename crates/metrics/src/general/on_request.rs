//! The general metrics that a run lists only if its scenario names them.

use super::operations::{LATENCY, WINDOW_LATENCY, latency};
use crate::meaning::{Kind, Meaning};
use crate::metric::{MeasuredRun, Measurement, Metric};
use crate::statistic::{Quantile, Statistic};
use crate::value::Value;
use quorate_engine::notes::NoteKind;
use quorate_harness::metric_info::{MetricInfo, Nature};

pub const SIMULATED_TIME: &str = "time.simulated";

/// Those that need nothing but the outcome.
pub const PLAIN: &[Metric] = &[
    Metric::of_value(MetricInfo::latency("op.latency_min", ""), LATENCY.statistic(Statistic::Min), latency),
    Metric::of_value(MetricInfo::latency("window.latency_min", ""), WINDOW_LATENCY.statistic(Statistic::Min), latency),
    Metric::of_value(MetricInfo::latency("window.latency_max", ""), WINDOW_LATENCY.statistic(Statistic::Max), latency),
    Metric::of_number(MetricInfo::seconds(SIMULATED_TIME, ""), Meaning::PLAIN, |run| Some(run.outcome.end().seconds())),
];

const OPERATIONS: Meaning = Meaning { kind: Kind::Operations, ..Meaning::PLAIN };
const MAXIMUM: Meaning = Meaning::PLAIN.statistic(Statistic::Max);

/// The metrics over time that are not also metrics of every run. They come from the samples of a monitored run.
pub const SAMPLED: &[Metric] = &[
    sampled(MetricInfo::count("ops.started", ""), OPERATIONS),
    sampled(MetricInfo::count("ops.pending", ""), OPERATIONS.statistic(Statistic::Max)),
    sampled(MetricInfo::ratio("ops.failure_rate", ""), OPERATIONS),
    sampled(MetricInfo::ratio("ops.retry_rate", ""), OPERATIONS),
    sampled(MetricInfo::latency("op.latency_p90", ""), Meaning::of(Kind::Latency).statistic(Statistic::Quantile(Quantile::P90))),
    sampled(MetricInfo::count("hosts.inbox_max", ""), MAXIMUM),
    sampled(MetricInfo::count("nodes.down", ""), MAXIMUM),
    sampled(MetricInfo::seconds("replication.lag", ""), MAXIMUM),
    sampled(MetricInfo::count("violations", ""), Meaning::PLAIN),
];

const SIGNED: Meaning = Meaning { is_signed: true, ..Meaning::PLAIN };

/// The statistics of the values that a real program reports under one name, as in `program.max(queue_length)`.
pub const PROGRAM: [Metric; 5] = [
    Metric::of_value(
        MetricInfo::count("program.max", "The largest value that any node has reported"),
        SIGNED,
        super::own::measure,
    ),
    Metric::of_value(
        MetricInfo::count("program.min", "The smallest value that any node has reported"),
        SIGNED,
        super::own::measure,
    ),
    Metric::of_value(MetricInfo::count("program.mean", "The mean of all reported values"), SIGNED, super::own::measure),
    Metric::of_value(MetricInfo::count("program.sum", "The sum of all reported values"), SIGNED, super::own::measure),
    Metric::of_value(MetricInfo::count("program.count", "The number of reported values"), SIGNED, super::own::measure),
];

pub(crate) fn all() -> impl Iterator<Item = &'static Metric> {
    PLAIN.iter().chain(SAMPLED).chain(&PROGRAM)
}

const fn sampled(info: MetricInfo, meaning: Meaning) -> Metric {
    Metric::of_value(info, meaning, from_samples)
}

fn from_samples(run: &MeasuredRun<'_>, metric: &Metric) -> Measurement {
    let number = run.facts.reported.iter().find(|(name, _)| *name == metric.name).map(|(_, number)| *number);
    let value = match run.operation_times(&metric.meaning).filter(|_| metric.nature == Nature::Latency) {
        Some(times) => times.value(number, metric.meaning.statistic),
        None => number.map(Value::point),
    };
    Measurement { value, ..Measurement::default() }
        .noting(|_| NoteKind::LargestSample.when(metric.meaning.statistic == Statistic::Max))
}
