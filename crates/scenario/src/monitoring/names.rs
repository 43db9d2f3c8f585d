//! Lists the metrics over time that a protocol has.

use super::signal::{Signal, Source};
use super::total::Aggregate;
use crate::expect::MessageFilter;
use crate::metrics::Unit;
use quorate_engine::monitoring::Sample;
use quorate_harness::metric_info::MetricInfo;
use quorate_harness::registry::Protocol;

/// The suffixes of an observed metric, in the order of their declaration.
const STATISTICS: [(&str, Aggregate); 8] = [
    ("", Aggregate::Mean),
    ("_p50", Aggregate::Quantile(500)),
    ("_p90", Aggregate::Quantile(900)),
    ("_p99", Aggregate::Quantile(990)),
    ("_p999", Aggregate::Quantile(999)),
    ("_max", Aggregate::Max),
    ("_count", Aggregate::Count),
    ("_sum", Aggregate::Sum),
];

const ALL_MESSAGES: MessageFilter = MessageFilter { kind: None, role: None, bytes: false, per_op: false };

pub(super) fn signals(protocol: &Protocol) -> Vec<(&'static str, Signal)> {
    [of_operations(), of_system(), observed(protocol)].concat()
}

pub(super) fn count(source: Source) -> Signal {
    Signal::new(source, Aggregate::Sum, Unit::Count)
}

fn counter(field: fn(&Sample) -> u64) -> Signal {
    count(Source::Field(field))
}

fn gauge(source: Source) -> Signal {
    Signal::new(source, Aggregate::Max, Unit::Count)
}

fn per(amount: Signal, count: Signal) -> Signal {
    amount.divided_by(count).expect("dividing by a count keeps the unit")
}

pub(super) fn traffic(filter: MessageFilter) -> Signal {
    let MessageFilter { bytes, per_op, .. } = filter;
    let amount = match bytes {
        true => Signal::new(Source::Traffic(filter), Aggregate::Sum, Unit::Bytes),
        false => count(Source::Traffic(filter)),
    };
    if per_op { per(amount, counter(|sample| sample.latencies.count() + sample.refused)) } else { amount }
}

fn of_operations() -> Vec<(&'static str, Signal)> {
    let started = || counter(|sample| sample.started);
    let succeeded = || counter(|sample| sample.latencies.count());
    let ended = || counter(|sample| sample.latencies.count() + sample.refused + sample.unknown);
    let retries = || counter(|sample| sample.retries);
    let rate = |count: Signal| count.rate().expect("a count has a rate");
    let latency = |aggregate| Signal::new(Source::Latencies, aggregate, Unit::Seconds);
    vec![
        ("ops.started", started()),
        ("ops.ok", succeeded()),
        ("ops.refused", counter(|sample| sample.refused)),
        ("ops.unknown", counter(|sample| sample.unknown)),
        ("ops.retries", retries()),
        ("ops.pending", gauge(Source::Field(|sample| sample.open_operations.into()))),
        ("ops.offered", rate(started())),
        ("ops.goodput", rate(succeeded())),
        ("ops.failure_rate", counter(|sample| sample.refused + sample.unknown).share_of(ended())),
        ("ops.retry_rate", retries().share_of(counter(|sample| sample.started + sample.retries))),
        ("availability", succeeded().share_of(ended())),
        ("op.latency", latency(Aggregate::Mean)),
        ("op.latency_p50", latency(Aggregate::Quantile(500))),
        ("op.latency_p90", latency(Aggregate::Quantile(900))),
        ("op.latency_p99", latency(Aggregate::Quantile(990))),
        ("op.latency_max", latency(Aggregate::Max)),
    ]
}

fn of_system() -> Vec<(&'static str, Signal)> {
    vec![
        ("messages.total", traffic(ALL_MESSAGES)),
        ("messages.per_op", traffic(MessageFilter { per_op: true, ..ALL_MESSAGES })),
        ("messages.dropped", count(Source::DroppedMessages)),
        ("bytes.total", traffic(MessageFilter { bytes: true, ..ALL_MESSAGES })),
        ("disk.forced_writes", counter(|sample| sample.forced_writes)),
        ("hosts.inbox_max", gauge(Source::Field(|sample| sample.inbox_len_max.into()))),
        ("nodes.down", gauge(Source::NodesDown)),
        ("replication.lag", Signal::new(Source::ReplicationLag, Aggregate::Max, Unit::Seconds)),
        ("violations", count(Source::Violations)),
    ]
}

/// The registry does not mark observed metrics, but only they come with all of the [`STATISTICS`].
fn observed(protocol: &Protocol) -> Vec<(&'static str, Signal)> {
    let is_observed = |group: &&[MetricInfo]| {
        group.iter().zip(STATISTICS).all(|(metric, (suffix, _))| metric.name.strip_suffix(suffix) == Some(group[0].name))
    };
    let mut signals = Vec::new();
    for group in protocol.metrics.windows(STATISTICS.len()).filter(is_observed) {
        for (metric, (_, aggregate)) in group.iter().zip(STATISTICS) {
            let source = Source::Observed { name: group[0].name, role: None };
            signals.push((metric.name, Signal::new(source, aggregate, Unit::of_metric(metric))));
        }
    }
    signals
}
