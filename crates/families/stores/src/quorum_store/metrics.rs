//! The quorum store's own metrics.

use super::actor::Node;
use super::checks::may_hide_writes;
use super::key_history::{Access, KeyHistory, NEVER};
use super::message::Fact;
use super::object::Request;
use crate::staleness;
use quorate::measurements::{defined_metrics, mean, mean_of};
use quorate::prelude::*;
use quorate_check::history::History;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::seconds;

/// The mean and two percentiles of a duration.
macro_rules! duration_metrics {
    ($nature:ident, $name:literal, $summary:literal) => {
        [
            MetricInfo::$nature($name, concat!("Mean ", $summary)),
            MetricInfo::$nature(concat!($name, "_p99"), concat!("99th percentile of ", $name)),
            MetricInfo::$nature(concat!($name, "_p999"), concat!("99.9th percentile of ", $name)),
        ]
    };
}

const READ_LATENCY: [MetricInfo; 3] = duration_metrics!(latency, "quorum.read_latency", "latency of the successful reads");
const WRITE_LATENCY: [MetricInfo; 3] =
    duration_metrics!(latency, "quorum.write_latency", "latency of the successful writes and removals");
const CAS_LATENCY: [MetricInfo; 3] =
    duration_metrics!(latency, "quorum.cas_latency", "latency of the compare-and-sets that were decided");
const VISIBILITY: [MetricInfo; 3] = duration_metrics!(
    seconds,
    "quorum.visibility",
    "time after the latest write's acknowledgement from which a read, with the delays that it had, would have met the write at one \
     of its R replicas (t-visibility). Repairs do not count, and an infinite time gives no value"
);

const INFINITE: Nanos = Nanos::MAX;

#[metrics(pub(super) METRICS)]
pub(super) fn measure(run: &RunView<'_, Node>, keys: &[KeyHistory<'_>], history: &History, report: &Report) -> MetricSet {
    let latencies = |is_meant: fn(Request) -> bool| {
        let operations = run.client_calls.iter().zip(&report.outcome.operations);
        let successes = operations.filter(|((request, _), result)| is_meant(*request) && result.status == OperationStatus::Ok);
        successes.filter_map(|(_, result)| Some(result.completed()?.since(result.invoked()?))).collect()
    };
    let visibilities = keys.iter().flat_map(|key| key.reads.iter().filter_map(move |read| visibility(run, key, read)));
    let keys_with_siblings = if run.options.versioning.has_siblings() { keys } else { &[] };
    let sibling_counts = || keys_with_siblings.iter().flat_map(|key| &key.reads).map(|read| read.values().len());
    group!(staleness::METRICS, staleness::measure(run.job, &staleness::read_ages(history), report));
    /// Acknowledged plain writes that lost to a concurrent or earlier one; with version vectors, those that were replaced unread
    #[harm]
    count!("quorum.lost_versions", keys.iter().map(|key| count_lost_versions(run, key)).sum::<Option<usize>>());
    /// Mean number of versions that a read returned; only with version vectors
    number!("quorum.siblings", mean_of(sibling_counts()));
    /// Largest number of versions that a read returned; only with version vectors
    number!("quorum.siblings_max", sibling_counts().max());
    /// Of the reads that are the first of their key after an acknowledged write, the share that return this write or a concurrent
    /// or later one
    share!("quorum.first_reads_fresh", mean_of(keys.iter().flat_map(freshness_of_first_reads)));
    /// Hints that nodes stored for silent replicas
    fact_count!("quorum.hints", &report.outcome, "hinted");
    /// Ballots of Paxos that lost to a higher one
    count!("quorum.preemptions", run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Preempted { .. })).count());
    group!(&READ_LATENCY, summarise(READ_LATENCY, latencies(Request::is_read)));
    group!(&WRITE_LATENCY, summarise(WRITE_LATENCY, latencies(|request| matches!(request, Request::Write(..)))));
    group!(&CAS_LATENCY, summarise(CAS_LATENCY, latencies(|request| matches!(request, Request::Cas { .. }))));
    group!(&VISIBILITY, summarise(VISIBILITY, visibilities.collect()));
}

fn summarise([average, p99, p999]: [MetricInfo; 3], mut durations: Vec<Nanos>) -> Measurements {
    durations.compact_sort();
    let quantile = |permille: usize| {
        let duration = durations[(durations.len() * permille).div_ceil(1_000).checked_sub(1)?];
        (duration != INFINITE).then(|| seconds(duration))
    };
    let finite_mean = quantile(1_000).and(mean(durations.iter().copied().map(seconds)));
    defined_metrics([(average.name, finite_mean), (p99.name, quantile(990)), (p999.name, quantile(999))])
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
