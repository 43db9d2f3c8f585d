//! Hit rates, latencies and the load on the database.

use super::audit::{Access, Audit};
use super::{CachingActor, Tier};
use crate::staleness;
use quorate::liveness::count_unanswered;
use quorate::measurements::limits::after_last_fault;
use quorate::measurements::{mean, ratio};
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::time::seconds;

#[metrics(pub(crate) METRICS)]
pub(crate) fn measure<A: CachingActor>(run: &RunView<'_, A>, audit: &Audit<'_>, report: &Report) -> MetricSet {
    let settings = &run.job.setup.settings;
    let is_in_window = |at: Time| {
        settings.window.is_none() || settings.metered_periods.iter().any(|period| (period.from..=period.until).contains(&at))
    };
    let reads = || audit.reads.iter().filter(|access| is_in_window(access.invoked));
    let (hits, misses): (Vec<&Access>, Vec<&Access>) = reads().partition(|read| read.source == Some(Tier::Front));
    let is_refused_read = |((request, _), outcome): &(&(Request, _), &OperationOutcome)| {
        let is_refused = outcome.status == OperationStatus::Refused;
        matches!(request, Request::Read(_)) && is_refused && outcome.invoked().is_some_and(is_in_window)
    };
    let miss_count =
        (misses.len() + run.client_calls.iter().zip(&report.outcome.operations).filter(is_refused_read).count()) as u64;
    let shared_hit_count = misses.iter().filter(|read| read.source == Some(Tier::Shared)).count();
    let unanswered_count =
        count_unanswered(run, report, |request, outcome| matches!(request, Request::Read(_)) && !outcome.ended_by_refusal());
    /// Share of the answered or refused reads that the contacted node served from its cache; like the latencies, only within
    /// [window] if there is one
    share!("cache.hit_rate", ratio(hits.len() as u64, hits.len() as u64 + miss_count));
    /// Share of the other answered or refused reads that the second level of caches served
    share!("cache.l2_hit_rate", ratio(shared_hit_count as u64, miss_count));
    /// Mean latency of the reads that hit at the contacted node
    latency!("cache.hit_latency", mean_latency(hits));
    /// Mean latency of the other reads
    latency!("cache.miss_latency", mean_latency(misses));
    /// Mean latency of the answered reads
    latency!("cache.read_latency", mean_latency(reads()));
    /// Mean latency of the acknowledged writes
    latency!("cache.write_latency", mean_latency(audit.writes.iter().filter(|access| is_in_window(access.invoked))));
    /// Keys requested from a database, including retries
    count!("cache.database_reads", audit.observer.database_read_count);
    /// Writes that the database committed
    count!("cache.database_writes", audit.observer.log.len());
    /// Reads that began after the last fault, and got neither a value nor a refusal
    count!("cache.unanswered_reads", after_last_fault(unanswered_count, &report.outcome));
    group!(staleness::METRICS, staleness::measure(run.job, &staleness::read_ages(&audit.history), report));
}

fn mean_latency<'a>(accesses: impl IntoIterator<Item = &'a Access>) -> Option<f64> {
    mean(accesses.into_iter().map(|access| (access.completed - access.invoked) as f64)).map(|nanos| seconds(nanos as Nanos))
}
