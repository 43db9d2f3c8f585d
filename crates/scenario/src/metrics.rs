//! Declares the metrics that all protocols share; `quorate-run` measures them. Each protocol declares its own additional
//! metrics.

mod common;
pub mod headlines;
mod horizon;
pub mod naming;
mod traits;

pub use common::{COMMON, LEADERS};
pub use horizon::{Horizon, REST_TIME};
pub use traits::Trait;

use crate::statistics::{LatencyScope, Support};
use crate::units::quoted;
use quorate_harness::metric_info::{MetricInfo, Nature};
use quorate_harness::registry::Protocol;

/// The unit in which a metric is measured and reported.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// Seconds of simulated time.
    Seconds,
    Bytes,
    /// A fraction between 0 and 1.
    Ratio,
    /// A plain number.
    Count,
}

impl Unit {
    /// The unit that follows from the metric's nature.
    pub fn of_metric(metric: &MetricInfo) -> Unit {
        match metric.nature {
            Nature::Count | Nature::Number => Unit::Count,
            Nature::Share => Unit::Ratio,
            Nature::Size => Unit::Bytes,
            Nature::Duration | Nature::Latency => Unit::Seconds,
        }
    }
}

impl From<Unit> for quorate_figure::Unit {
    fn from(unit: Unit) -> quorate_figure::Unit {
        match unit {
            Unit::Seconds => quorate_figure::Unit::Seconds,
            Unit::Bytes => quorate_figure::Unit::Bytes,
            Unit::Ratio => quorate_figure::Unit::Share,
            Unit::Count => quorate_figure::Unit::Count,
        }
    }
}

/// The statistics of the values that a real program reports under one name, as in `program.max(queue_length)`.
pub const PROGRAM: [MetricInfo; 5] = [
    MetricInfo::count("program.max", "The largest value that any node has reported"),
    MetricInfo::count("program.min", "The smallest value that any node has reported"),
    MetricInfo::count("program.mean", "The mean of all reported values"),
    MetricInfo::count("program.sum", "The sum of all reported values"),
    MetricInfo::count("program.count", "The number of reported values"),
];

/// For one of the metrics [`PROGRAM`], the name under which the program reports its values.
pub(crate) fn program_part(name: &str) -> Option<&str> {
    let (metric, part) = name.strip_suffix(')')?.split_once('(')?;
    PROGRAM.iter().any(|known| known.name == metric).then_some(part)
}

/// Returns [`LEADERS`] if the protocol reports leaders, otherwise an empty list.
pub fn leader_metrics(protocol: &Protocol) -> &'static [MetricInfo] {
    if protocol.facts.iter().any(|fact| fact.leads) { LEADERS } else { &[] }
}

/// Whether the metric covers only reads or only writes.
pub fn covers_reads_or_writes_only(name: &str) -> bool {
    Trait::OneAccess.is_of(name)
}

/// Which direction of change is an improvement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    LowerIsBetter,
    HigherIsBetter,
    /// Neither direction is known to be better.
    Neutral,
}

/// Returns which direction is an improvement. Protocol-specific metrics are always [`Direction::Neutral`].
pub fn direction(name: &str) -> Direction {
    match traits::traits_of(name) {
        Some(traits) if traits.contains(&Trait::HigherIsBetter) => Direction::HigherIsBetter,
        Some(traits) if !traits.contains(&Trait::Neutral) => Direction::LowerIsBetter,
        _ => Direction::Neutral,
    }
}

/// Looks up the unit of a common metric, or of a metric of one of `protocols`.
pub fn unit_of(protocols: impl IntoIterator<Item = &'static Protocol>, name: &str) -> Option<Unit> {
    let protocol_metrics = protocols.into_iter().flat_map(|protocol| protocol.metrics);
    let unfiltered = name.strip_suffix(')').and_then(|name| name.split_once('(')).map_or(name, |(metric, _)| metric);
    let metric = COMMON
        .iter()
        .chain(LEADERS)
        .chain(&PROGRAM)
        .chain(protocol_metrics)
        .chain(headlines::HEADLINES)
        .find(|metric| metric.name == unfiltered)
        .map(Unit::of_metric);
    let filtered_count_unit = || match name.split_once('(')?.0 {
        "messages" => Some(Unit::Count),
        "bytes" => Some(Unit::Bytes),
        _ => None,
    };
    metric.or_else(filtered_count_unit).or_else(|| alert_unit(name)?.ok())
}

/// The declared nature of a common metric or of one of the protocol's, also for one of its named tables: `service.goodput(api)`.
pub fn nature_of(protocol: &Protocol, name: &str) -> Option<Nature> {
    let unfiltered = name.split_once('(').map_or(name, |(metric, _)| metric);
    for_protocol(protocol).find(|metric| metric.name == unfiltered).map(|metric| metric.nature)
}

/// Whether a missing value means that the measured event did not happen before the run ended, so that the true value is larger
/// than any observed one. For other metrics, a missing value means that the run has nothing to measure.
pub fn is_censored(name: &str) -> bool {
    Trait::Censored.is_of(name)
}

impl LatencyScope {
    pub fn of_metric(name: &str) -> LatencyScope {
        if Trait::InWindow.is_of(name) { LatencyScope::Window } else { LatencyScope::Run }
    }
}

/// Runs with fewer operations have no meaningful throughput, percentiles or costs for each operation.
pub const LOAD_OPERATIONS_MIN: f64 = 10.0;

/// The only metrics that can be negative, apart from those of programs.
const SIGNED_METRICS: [&str; 2] = ["crdt.missing", "crdt.least_sum"];

/// Returns the range of values that a metric can take.
pub fn support(name: &str, unit: Unit) -> Support {
    match unit {
        Unit::Ratio => Support::Share,
        _ if SIGNED_METRICS.contains(&name) || program_part(name).is_some() => Support::Real,
        Unit::Seconds | Unit::Bytes | Unit::Count => Support::NonNegative,
    }
}

/// Whether every run has a value for this metric.
pub fn is_in_every_run(name: &str) -> bool {
    Trait::InEveryRun.is_of(name)
}

/// Lists a protocol's metrics: the common metrics, the leader metrics if it reports leaders, its own, and the headline measures.
pub fn for_protocol(protocol: &Protocol) -> impl Iterator<Item = &'static MetricInfo> + use<> {
    COMMON.iter().chain(leader_metrics(protocol)).chain(protocol.metrics).chain(headlines::of_protocol(protocol))
}

/// Returns the unit's name in JSON reports and in the metric registry.
pub fn unit_name(unit: Unit) -> &'static str {
    match unit {
        Unit::Seconds => "s",
        Unit::Bytes => "bytes",
        Unit::Ratio => "ratio",
        Unit::Count => "",
    }
}

pub fn parse_unit(name: &str) -> Option<Unit> {
    [Unit::Seconds, Unit::Bytes, Unit::Ratio, Unit::Count].into_iter().find(|unit| unit_name(*unit) == name)
}

/// The metrics over time that are not also metrics of every run. A measure takes their value over the whole run.
pub(crate) const SAMPLED: [(&str, Unit); 9] = [
    ("ops.started", Unit::Count),
    ("ops.pending", Unit::Count),
    ("ops.failure_rate", Unit::Ratio),
    ("ops.retry_rate", Unit::Ratio),
    ("op.latency_p90", Unit::Seconds),
    ("hosts.inbox_max", Unit::Count),
    ("nodes.down", Unit::Count),
    ("replication.lag", Unit::Seconds),
    ("violations", Unit::Count),
];

/// Runs measure these only on request, such as that of `max(window.latency)`.
pub const EXTREME_LATENCIES: [&str; 3] = ["op.latency_min", "window.latency_min", "window.latency_max"];

/// Those of `SAMPLED` whose value is the largest sample.
pub const SAMPLED_MAXIMA: [&str; 4] = ["ops.pending", "hosts.inbox_max", "nodes.down", "replication.lag"];

/// Whether a count or a size is per second, which [`Unit`] cannot express.
pub fn is_per_second(name: &str) -> bool {
    Trait::PerSecond.is_of(name)
}

/// Each alert has the metrics `alerts.NAME.MEASURE`.
pub(crate) const ALERT_MEASURES: [(&str, Unit); 5] = [
    ("fired", Unit::Count),
    ("false_alarms", Unit::Count),
    ("missed", Unit::Count),
    ("time_to_fire", Unit::Seconds),
    ("firing_time", Unit::Seconds),
];

/// Splits a metric's name into those of the alert and of the measure.
pub fn split_alert_metric(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix("alerts.").map(|rest| rest.split_once('.').unwrap_or((rest, "")))
}

/// The unit of a metric whose name begins with `alerts.`. The alert need not exist.
pub(crate) fn alert_unit(name: &str) -> Option<Result<Unit, String>> {
    let (alert, wanted) = split_alert_metric(name)?;
    let found = ALERT_MEASURES.iter().find(|(measure, _)| *measure == wanted);
    Some(found.map(|(_, unit)| *unit).ok_or_else(|| {
        format!(
            "{} is not a metric; write alerts.{alert}.{}",
            quoted(name),
            ALERT_MEASURES.map(|(measure, _)| measure).join(", .")
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_protocols::registry::protocols;

    #[test]
    fn metrics_have_unique_names_and_a_unit() {
        let mut names: Vec<_> = COMMON.iter().chain(LEADERS).map(|metric| metric.name).collect();
        assert!(names.iter().all(|name| traits::traits_of(name).is_some() && unit_of(protocols(), name).is_some()));
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), COMMON.len() + LEADERS.len());
        assert!(SIGNED_METRICS.iter().all(|name| unit_of(protocols(), name).is_some()));
        for protocol in protocols() {
            for metric in for_protocol(protocol) {
                Unit::of_metric(metric);
                assert!(!metric.summary.is_empty(), "{}", metric.name);
            }
            assert!(protocol.metrics.iter().all(|own| !names.contains(&own.name)), "{} redefines a metric", protocol.name);
        }
    }
}
