//! Declares the metrics that all protocols share; `quorate-run` measures them. Each protocol declares its own additional
//! metrics.

pub mod headlines;

use crate::statistics::Support;
use crate::units::quoted;
use quorate_harness::registry::{MetricInfo, Nature, Protocol};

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
    /// Parses the unit with which a metric was declared.
    ///
    /// # Panics
    /// If the unit is unknown, which is a bug in the metric's declaration.
    pub fn of_metric(metric: &MetricInfo) -> Unit {
        match metric.unit {
            "s" => Unit::Seconds,
            "bytes" => Unit::Bytes,
            "ratio" => Unit::Ratio,
            "" => Unit::Count,
            other => panic!("metric {} has the unknown unit {other}", metric.name),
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

type Metric = MetricInfo;

/// The metrics that all protocols share, in display order.
#[rustfmt::skip]
pub const COMMON: &[MetricInfo] = &[
    Metric::seconds("convergence.time",
        "Time from the last update, or from the start if there is none, until all live, correct replicas agree permanently and have every acknowledged update that the protocol promises to keep. A later restart extends it, because a replica starts empty"),
    Metric::seconds("convergence.after_heal",
        "Time from the last heal, restart or resume until all live, correct replicas agree, as for convergence.time"),
    Metric::number("convergence.rounds", "Rounds from the last update until convergence"),
    Metric::ratio("convergence.coverage",
        "Share of live replicas that have an update at the end of the run, averaged over the updates that all should have"),
    Metric::count("messages.total",
        "Messages sent between replicas, including those lost or dropped by full queues, but not copies made by the network"),
    Metric::count("messages.delivered", "Messages delivered between replicas, including copies made by the network"),
    Metric::count("messages.dropped", "Messages between replicas that were never delivered, for any reason"),
    Metric::count("messages.duplicated", "Copies of messages made by the network"),
    Metric::count("messages.relayed", "Messages that a replica forwarded for another replica; messages.total includes them"),
    Metric::count("messages.client", "Messages between clients and replicas"),
    Metric::count("messages.own", "Messages between replicas that are neither idle traffic nor retries"),
    Metric::count("messages.idle", "Messages that replicas send even without work, such as heartbeats"),
    Metric::count("messages.after_loss", "Retries that a lost message or a faulty node accounts for"),
    Metric::count("messages.needless", "Retries that no lost message accounts for: repeats, requests for them, and their answers"),
    Metric::number("messages.vs_formula", "Messages other than idle traffic, as a multiple of the protocol's closed form, if it has one"),
    Metric::number("messages.per_op", "Messages between replicas per answered operation"),
    Metric::count("messages.to_convergence", "Messages sent between replicas until convergence"),
    Metric::number("messages.per_node_max", "Messages sent and received by the busiest replica"),
    Metric::bytes("bytes.total",
        "Size of all messages between replicas, including packet headers on links that split messages into packets"),
    Metric::bytes("bytes.per_op", "Size of the messages between replicas per answered operation"),
    Metric::seconds("links.wait_mean",
        "Mean total time that a message was queued at rate-limited network interfaces and links"),
    Metric::seconds("links.wait_max", "Longest time that a message was queued at one rate-limited network interface or link"),
    Metric::ratio("links.utilisation",
        "Share of the measurement window during which the busiest rate-limited link or network interface was sending"),
    Metric::seconds("hosts.wait_mean", "Mean time that a message or request waited in the inbox of a host with a processing time"),
    Metric::seconds("hosts.wait_max", "Longest time that a message or request waited in the inbox of a host with a processing time"),
    Metric::harm(Nature::Count, "hosts.overrun", "Number of times that a host crashed because its inbox was full"),
    Metric::ratio("hosts.busy_max", "Share of the run during which the busiest host was processing"),
    Metric::ratio("hosts.utilisation",
        "Share of the measurement window during which the busiest host was processing messages or, if that took longer, signatures"),
    Metric::count("disk.forced_writes", "Forced writes (fsync) to disk"),
    Metric::seconds("disk.wait_mean", "Mean time that a forced write queued behind earlier writes, on disks with a write time"),
    Metric::seconds("disk.wait_max", "Longest time that a forced write queued behind earlier writes, on a disk with a write time"),
    Metric::count("disk.records", "Records appended to disks"),
    Metric::bytes("disk.bytes", "Size of the records appended to disks, including a header of 12 bytes each"),
    Metric::count("disk.refused", "Records rejected because the disk was full"),
    Metric::count("disk.records_lost", "Records lost to crashes, corruption and wiped disks. For real servers: unsynced changes to files that power failures lost"),
    Metric::count("disk.torn_found", "Records that recovery could not read because a crash had truncated them"),
    Metric::count("disk.corrupt_found", "Records that recovery could not read because of flipped bits"),
    Metric::latency("op.latency", "Mean time from request to response, over the answered operations"),
    Metric::latency("op.latency_p50", "Median time from request to response, over the answered operations of the run"),
    Metric::latency("op.latency_p99",
        "99th percentile of the time from request to response, over the answered operations of the run"),
    Metric::latency("op.latency_max", "Longest time from request to response, over the answered operations of the run"),
    Metric::number("op.delays", "Mean message delays per operation: the longest chain of messages from request to response"),
    Metric::count("ops.ok", "Operations that succeeded"),
    Metric::count("ops.refused", "Operations that were refused and had no effect"),
    Metric::count("ops.unknown", "Operations whose client never learned the result"),
    Metric::count("ops.retries", "Retries, over all operations"),
    Metric::count("ops.redirects", "Redirects that clients followed, over all operations"),
    Metric::number("ops.throughput", "Successful operations per second of the run"),
    Metric::number("ops.goodput",
        "Successful operations per second of the measurement window: the time in which clients are active, without warm-up and cool-down"),
    Metric::number("ops.offered", "Requested operations per second of the measurement window, not counting retries"),
    Metric::ratio("ops.unanswered", "Share of the operations requested in the measurement window whose client never learned the result"),
    Metric::ratio("ops.overloaded",
        "1 if work arrives faster than it is served when the measurement window ends, so that a backlog grows or is shed; otherwise 0"),
    Metric::count("window.answered", "Operations requested in the measurement window that succeeded or were refused"),
    Metric::count("window.unknown", "Operations requested in the measurement window whose client never learned the result"),
    Metric::latency("window.latency", "Mean time from request to response, over the answered operations of the measurement window"),
    Metric::latency("window.latency_p50", "Median time from request to response, over the answered operations of the measurement window"),
    Metric::latency("window.latency_p90",
        "90th percentile of the time from request to response, over the answered operations of the measurement window"),
    Metric::latency("window.latency_p99",
        "99th percentile of the time from request to response, over the answered operations of the measurement window"),
    Metric::ratio("availability", "Share of the requested operations that succeeded"),
    Metric::seconds("availability.longest_gap", "Longest time during which clients waited and no operation succeeded"),
    Metric::seconds("availability.recovery",
        "Longest time from a fault that interrupted the service to the next successful response; 0 if no fault interrupted it"),
    Metric::seconds("availability.after_heal",
        "Time from the last heal, restart or resume to the first success of an operation requested after it, even if clients are idle meanwhile"),
    Metric::ratio("availability.majority",
        "Share of operations that succeeded at nodes connected to a majority, while any node was cut off or down. Also written availability(majority)"),
    Metric::ratio("availability.minority",
        "Share of operations that succeeded at nodes that were down or not connected to a majority, without waiting for that to end. Also written availability(minority)"),
    Metric::ratio("reads.availability", "Share of the requested reads that succeeded. Also written availability(reads)"),
    Metric::seconds("reads.longest_gap",
        "Like availability.longest_gap, for reads only. Also written availability.longest_gap(reads)"),
    Metric::seconds("reads.recovery", "Like availability.recovery, for reads only. Also written availability.recovery(reads)"),
    Metric::ratio("writes.availability",
        "Share of the requested writes that succeeded; any operation that may change the state or takes a lock counts as a write. Also written availability(writes)"),
    Metric::seconds("writes.longest_gap",
        "Like availability.longest_gap, for writes only. Also written availability.longest_gap(writes)"),
    Metric::seconds("writes.recovery", "Like availability.recovery, for writes only. Also written availability.recovery(writes)"),
    Metric::count("events.total", "Number of message deliveries and timer expirations"),
    Metric::harm(Nature::Count, "updates.lost",
        "Acknowledged updates that some live replica lacks at the end; successive writes to one key count once. An update whose only copies were lost counts if the protocol promises to keep it. For a program's counter: the fewest that explain its value"),
];

/// Metrics of protocols whose replicas report who the leader is.
#[rustfmt::skip]
pub const LEADERS: &[MetricInfo] = &[
    Metric::seconds("leader.longest_gap", "Longest time without a leader, including the time before the first one"),
    Metric::seconds("leader.total_gap", "Total time without a leader, including the time before the first one"),
    Metric::seconds("leader.recovery",
        "Time from the last loss of a leader (by a crash, pause, partition or resignation) until there was a leader again; 0 if no leader was lost. leader.longest_gap also covers earlier losses"),
];

/// The statistics of the values that a real program reports under one name, as in `program.max(queue_length)`.
pub const PROGRAM: [MetricInfo; 5] = [
    Metric::count("program.max", "The largest value that any node has reported"),
    Metric::count("program.min", "The smallest value that any node has reported"),
    Metric::count("program.mean", "The mean of all reported values"),
    Metric::count("program.sum", "The sum of all reported values"),
    Metric::count("program.count", "The number of reported values"),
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
    name.starts_with("reads.") || name.starts_with("writes.")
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
    let higher_is_better = [
        "convergence.coverage",
        "ops.ok",
        "ops.throughput",
        "ops.goodput",
        "window.answered",
        "availability",
        "availability.majority",
        "availability.minority",
        "reads.availability",
        "writes.availability",
    ];
    let neutral = ["messages.delivered", "events.total", "ops.offered"];
    if higher_is_better.contains(&name) {
        return Direction::HigherIsBetter;
    }
    if neutral.contains(&name) || !is_common(name) { Direction::Neutral } else { Direction::LowerIsBetter }
}

/// Whether the metric is common to all protocols. This includes filtered message counts, such as `messages(kind = append)`.
fn is_common(name: &str) -> bool {
    COMMON.iter().chain(LEADERS).chain(headlines::HEADLINES).any(|metric| metric.name == name)
        || name.starts_with("messages(")
        || name.starts_with("bytes(")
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
    for_protocol(protocol).find(|metric| metric.name == unfiltered).map(MetricInfo::nature)
}

/// Whether a missing value means that the measured event did not happen before the run ended, so that the true value is larger
/// than any observed one. For other metrics, a missing value means that the run has nothing to measure.
pub fn is_censored(name: &str) -> bool {
    let convergence_metrics = ["convergence.time", "convergence.rounds", "messages.to_convergence"];
    let recovery_metrics = ["availability.recovery", "reads.recovery", "writes.recovery", "leader.recovery"];
    convergence_metrics.contains(&name) || recovery_metrics.contains(&name)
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
    let prefixes = ["messages.", "messages(", "bytes.", "bytes(", "links.", "hosts.", "disk.", "ops.", "events.", "updates."];
    let sometimes_missing = ["messages.to_convergence", "ops.throughput", "ops.goodput", "ops.offered", "ops.unanswered"];
    is_common(name)
        && prefixes.iter().any(|prefix| name.starts_with(prefix))
        && !sometimes_missing.contains(&name)
        && !name.contains("per_op")
        && !name.ends_with(".utilisation")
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

/// Those of [`SAMPLED`] whose value is the largest sample.
pub const SAMPLED_MAXIMA: [&str; 4] = ["ops.pending", "hosts.inbox_max", "nodes.down", "replication.lag"];

/// Whether a count or a size is per second, which [`Unit`] cannot express.
pub fn is_per_second(name: &str) -> bool {
    ["throughput", "goodput", "offered", "per_sec", "per_second"].iter().any(|end| name.ends_with(end))
        || matches!(name, headlines::IDLE_MESSAGES | headlines::IDLE_BYTES)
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
pub(crate) fn split_alert_metric(name: &str) -> Option<(&str, &str)> {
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
        assert!(names.iter().all(|name| is_common(name) && unit_of(protocols(), name).is_some()));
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
