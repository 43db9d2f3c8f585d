//! The quorum store's own metrics.

use super::actor::Node;
use super::checks::may_hide_writes;
use super::key_history::{Access, KeyHistory, NEVER};
use super::message::Fact;
use super::object::Request;
use quorate::measurements::{defined_metrics, mean};
use quorate::prelude::*;
use quorate::registry::concat_arrays;
use quorate_engine::outcome::{OperationStatus, Outcome};
use quorate_engine::time::seconds;

/// The mean and two percentiles of a duration.
macro_rules! duration_metrics {
    ($name:literal, $summary:literal) => {
        [
            MetricInfo::seconds($name, concat!("Mean ", $summary)),
            MetricInfo::seconds(concat!($name, "_p99"), concat!("99th percentile of ", $name)),
            MetricInfo::seconds(concat!($name, "_p999"), concat!("99.9th percentile of ", $name)),
        ]
    };
}

const READ_LATENCY: [MetricInfo; 3] = duration_metrics!("quorum.read_latency", "latency of the successful reads");
const WRITE_LATENCY: [MetricInfo; 3] = duration_metrics!("quorum.write_latency", "latency of the successful writes and removals");
const CAS_LATENCY: [MetricInfo; 3] = duration_metrics!("quorum.cas_latency", "latency of the compare-and-sets that were decided");
const VISIBILITY: [MetricInfo; 3] = duration_metrics!(
    "quorum.visibility",
    "time after the latest write's acknowledgement from which a read, with the delays that it had, would have met the write at one \
     of its R replicas (t-visibility). Repairs do not count, and an infinite time gives no value"
);
const FIRST_READS_FRESH: MetricInfo = MetricInfo::ratio(
    "quorum.first_reads_fresh",
    "Of the reads that are the first of their key after an acknowledged write, the share that return this write or a concurrent or later one",
);
const LOST_VERSIONS: MetricInfo = MetricInfo::count(
    "quorum.lost_versions",
    "Acknowledged plain writes that lost to a concurrent or earlier one; with version vectors, those that were replaced unread",
);
const SIBLINGS: MetricInfo =
    MetricInfo::count("quorum.siblings", "Mean number of versions that a read returned; only with version vectors");
const SIBLINGS_MAX: MetricInfo =
    MetricInfo::count("quorum.siblings_max", "Largest number of versions that a read returned; only with version vectors");
const HINTS: MetricInfo = MetricInfo::count("quorum.hints", "Hints that nodes stored for silent replicas");
const PREEMPTIONS: MetricInfo = MetricInfo::count("quorum.preemptions", "Ballots of Paxos that lost to a higher one");

pub(super) const METRICS: [MetricInfo; 18 + crate::staleness::METRICS.len()] = {
    let plain: [MetricInfo; 6] = concat_arrays(READ_LATENCY, WRITE_LATENCY);
    let other: [MetricInfo; 6] = concat_arrays(CAS_LATENCY, VISIBILITY);
    let durations: [MetricInfo; 12] = concat_arrays(plain, other);
    let own: [MetricInfo; 18] =
        concat_arrays([LOST_VERSIONS, SIBLINGS, SIBLINGS_MAX, FIRST_READS_FRESH, HINTS, PREEMPTIONS], durations);
    concat_arrays(crate::staleness::METRICS, own)
};

const INFINITE: Nanos = Nanos::MAX;

pub(super) fn measure(run: &RunView<'_, Node>, outcome: &Outcome, keys: &[KeyHistory<'_>]) -> Vec<(&'static str, f64)> {
    let latencies = |is_meant: fn(Request) -> bool| {
        let operations = run.client_calls.iter().zip(&outcome.operations);
        let successes = operations.filter(|((request, _), result)| is_meant(*request) && result.status == OperationStatus::Ok);
        successes.filter_map(|(_, result)| Some(result.completed()?.since(result.invoked()?))).collect()
    };
    let visibilities = keys.iter().flat_map(|key| key.reads.iter().filter_map(move |read| visibility(run, key, read)));
    let keys_with_siblings = if run.options.versioning.has_siblings() { keys } else { &[] };
    let sibling_counts = || keys_with_siblings.iter().flat_map(|key| &key.reads).map(|read| read.values().len() as f64);
    let count_facts = |is_meant: fn(&Fact) -> bool| Some(run.facts.iter().filter(|(_, _, fact)| is_meant(fact)).count() as f64);
    let lost_count: Option<usize> = keys.iter().map(|key| count_lost_versions(run, key)).sum();
    let counts = [
        (LOST_VERSIONS.name, lost_count.map(|count| count as f64)),
        (SIBLINGS.name, mean(sibling_counts())),
        (SIBLINGS_MAX.name, sibling_counts().reduce(f64::max)),
        (FIRST_READS_FRESH.name, mean(keys.iter().flat_map(freshness_of_first_reads).map(f64::from))),
        (HINTS.name, count_facts(|fact| matches!(fact, Fact::Hinted { .. }))),
        (PREEMPTIONS.name, count_facts(|fact| matches!(fact, Fact::Preempted { .. }))),
    ];
    let durations = [
        summarise(READ_LATENCY, latencies(Request::is_read)),
        summarise(WRITE_LATENCY, latencies(|request| matches!(request, Request::Write(..)))),
        summarise(CAS_LATENCY, latencies(|request| matches!(request, Request::Cas { .. }))),
        summarise(VISIBILITY, visibilities.collect()),
    ];
    defined_metrics(counts.into_iter().chain(durations.into_iter().flatten()))
}

fn summarise([average, p99, p999]: [MetricInfo; 3], mut durations: Vec<Nanos>) -> [(&'static str, Option<f64>); 3] {
    durations.compact_sort();
    let quantile = |permille: usize| {
        let duration = durations[(durations.len() * permille).div_ceil(1_000).checked_sub(1)?];
        (duration != INFINITE).then(|| seconds(duration))
    };
    let finite_mean = quantile(1_000).and(mean(durations.iter().copied().map(seconds)));
    [(average.name, finite_mean), (p99.name, quantile(990)), (p999.name, quantile(999))]
}

/// The t of Bailis et al. for one read, from the times at which the replicas answered the write and the read.
fn visibility(run: &RunView<'_, Node>, key: &KeyHistory<'_>, read: &Access<'_>) -> Option<Nanos> {
    let write = key.latest_write(read.begin)?;
    let acks = &run.monitor.of(write.operation)?.acks;
    let answers = run.monitor.of(read.operation)?.reads.iter().filter(|answer| answer.is_counted);
    let waits = answers.map(|answer| match acks.iter().find(|(replica, _)| *replica == answer.replica) {
        Some((_, stored)) => stored.0.saturating_sub(write.completed.0 + answer.at.since(read.invoked)),
        None => INFINITE,
    });
    waits.min()
}

fn freshness_of_first_reads(key: &KeyHistory<'_>) -> Vec<bool> {
    let mut pairs: Vec<_> = key.reads.iter().filter_map(|read| Some((key.latest_write(read.begin)?, read))).collect();
    pairs.dedup_by_key(|(write, _)| write.operation);
    pairs.into_iter().map(|(write, read)| !key.is_newer(write, read.values(), read.end)).collect()
}

/// `None` if the count depends on nodes that are down.
fn count_lost_versions(run: &RunView<'_, Node>, key: &KeyHistory<'_>) -> Option<usize> {
    if run.options.versioning.has_siblings() {
        return Some(key.lost_siblings(run).len()).filter(|count| *count == 0 || !may_hide_writes(run, key));
    }
    let stamped = key.acknowledged_writes().filter_map(|write| Some((run.monitor.of(write.operation)?.timestamp?, write)));
    let mut writes: Vec<(i64, &Access<'_>)> = stamped.collect();
    writes.compact_sort_by_key(|(timestamp, write)| (*timestamp, write.operation));
    let (mut lost_count, mut first_winner_begin) = (0, NEVER);
    for (_, write) in writes.into_iter().rev() {
        lost_count += usize::from(first_winner_begin < write.end);
        first_winner_begin = first_winner_begin.min(write.begin);
    }
    Some(lost_count)
}
