//! The checks, metrics and evidence of a run of `cache`.

use super::actor::CacheNode;
use super::options::{DATABASE, Invalidation, WritePolicy};
use crate::caching::audit::{Access, Audit, COHERENT, INVALIDATED, WRITES_KEPT, describe_lost_write};
use crate::caching::{Event, Tier, metrics};
use quorate::judge::READS_WERE_WRITTEN;
use quorate::judge::unless_held;
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate_engine::time::{MILLISECOND, format_duration, seconds};

const BOUNDED_STALENESS: CheckInfo = CheckInfo::new(
    "bounded-staleness",
    "no read returns a value that had been overwritten for longer than max-staleness when the read began, in true time",
);
const ONE_FETCH: CheckInfo =
    CheckInfo::new("one-fetch", "with coalescing, a server has at most one unanswered fetch of a key at the database");
const FETCHES_END: CheckInfo = CheckInfo::new("fetches-end", "no key is left waiting for a fetch that has failed");

pub(super) const CHECKS: &[CheckInfo] =
    &[BOUNDED_STALENESS, INVALIDATED, COHERENT, ONE_FETCH, FETCHES_END, WRITES_KEPT, READS_WERE_WRITTEN];

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Fetches from the database that one expiry of an unchanged value causes in the last level of caches.
    #[metric("cache.stampede")]
    Stampede,
    /// Time by which the fetch that renewed such a value began before the expiry.
    #[metric("cache.refresh_lead", duration)]
    RefreshLead,
    /// Age of the value of a hit in level 1, as the cache computes it.
    #[metric("cache.hit_age", duration)]
    HitAge,
}

type Run<'a> = RunView<'a, CacheNode>;

pub(super) fn report(run: &Run<'_>, report: &mut Report) {
    let options = run.options;
    let audit = Audit::new(run, report, &run.monitor.observer);
    let stalest = find_stalest_read(run, &audit);
    let lost_writes = find_lost_writes(run, report, &audit);

    let writes_back = (options.writes == WritePolicy::WriteBack).then_some("write-back acknowledges writes from memory");
    let lacks_leases = (!options.leases).then_some("leases are off");
    let is_unreliable = (options.invalidation != Invalidation::Reliable).then_some("invalidation is not reliable");
    let database_is_down = run.replicas[DATABASE.index()].is_none().then_some("the database is down at the end");
    let lacks_coalescing = (!options.coalescing).then_some("coalescing is off");
    let writes_verdict = match writes_back {
        Some(_) => lost_writes.first().copied().map(describe_lost_write).into_finding(),
        None => audit.judge_writes(),
    };
    let invalidations_verdict = is_unreliable.map_or_else(|| audit.judge_invalidations(), Finding::not_judged);
    report.judge_all([
        (BOUNDED_STALENESS, unless_held(judge_bound(options.max_staleness, stalest), writes_back)),
        (INVALIDATED, unless_held(invalidations_verdict, is_unreliable.or(lacks_leases).or(writes_back))),
        (
            COHERENT,
            unless_held(
                judge_caches(run, &audit),
                is_unreliable.or(lacks_leases).or(database_is_down).or(quorate::judge::byzantine_node(&report.outcome)),
            ),
        ),
        (ONE_FETCH, unless_held(judge_duplicate_fetch(run), lacks_coalescing)),
        (FETCHES_END, judge_fetches(run)),
        (WRITES_KEPT, unless_held(writes_verdict, writes_back)),
    ]);
    report.judge(READS_WERE_WRITTEN, audit.judge_reads());
    report.add_metrics(measure(run, &audit, stalest, &lost_writes, report));
    report.evidence = run.details_if_requested(|| evidence(run, report, stalest));
}

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, audit: &Audit<'_>, stalest: Option<(&Access, Nanos)>, lost: &[&Access], report: &Report) -> MetricSet {
    group!(metrics::METRICS, metrics::measure(run, audit, report));
    /// Longest time for which a read's value had been overwritten, by the database's log; max-staleness bounds it
    seconds!("cache.staleness_max", stalest.map(|(_, staleness)| seconds(staleness)));
    /// Acknowledged writes that neither the database nor a server has at the end, unless a later write to the key survives
    #[harm]
    count!("cache.lost_writes", lost.len());
}

/// A value counts as overwritten once any later version was committed, acknowledged or read.
fn find_stalest_read<'a>(run: &Run<'_>, audit: &'a Audit<'_>) -> Option<(&'a Access, Nanos)> {
    // By key and version.
    let mut overwritten_at: ChunkMap<u32, Vec<Time>> =
        audit.rows.iter().map(|(key, row)| (*key, vec![Time::NEVER; row.version as usize])).collect();
    let commits = run.facts.iter().filter_map(|(at, _, fact)| match *fact {
        Event::Committed { key, value, .. } => Some((key, *audit.versions.get(&(key, value))?, *at)),
        _ => None,
    });
    let answers =
        audit.writes.iter().chain(&audit.reads).filter_map(|access| Some((access.key, access.version?, access.completed)));
    for (key, version, at) in commits.chain(answers) {
        if let Some(time) = overwritten_at.get_mut(&key).and_then(|times| times[..version as usize].last_mut()) {
            *time = at.min(*time);
        }
    }
    for times in overwritten_at.values_mut() {
        (1..times.len()).rev().for_each(|version| times[version - 1] = times[version - 1].min(times[version]));
    }
    let staleness = |read: &Access| Some(read.invoked.since(*overwritten_at.get(&read.key)?.get(read.version? as usize)?));
    audit.reads.iter().map(|read| (read, staleness(read).unwrap_or(0))).max_by_key(|(_, staleness)| *staleness)
}

fn judge_duplicate_fetch(run: &Run<'_>) -> Finding {
    run.monitor.duplicate_fetch.clone().map(|(at, node, evidence)| Finding::violated(evidence).on(node).at(at)).into_finding()
}

fn judge_bound(bound: Nanos, stalest: Option<(&Access, Nanos)>) -> Finding {
    if bound == 0 {
        return Finding::not_judged("max-staleness is 0s, which sets no bound");
    }
    stalest
        .filter(|(_, staleness)| *staleness > bound)
        .map(|(read, staleness)| {
            let (staleness, bound) = (format_duration(staleness), format_duration(bound));
            read.violation(&format!(", which had been overwritten for {staleness}; the bound is {bound}"))
        })
        .into_finding()
}

fn find_lost_writes<'a>(run: &Run<'_>, report: &Report, audit: &'a Audit<'_>) -> Vec<&'a Access> {
    let dirty_values: ChunkSet<u64> =
        run.live().flat_map(|(_, node)| node.dirty.values().map(|dirty| dirty.write.value)).collect();
    // By key: the last response to a write that survives.
    let mut covered_until: ChunkMap<u32, Time> = ChunkMap::new();
    for ((request, _), outcome) in run.client_calls.iter().zip(&report.outcome.operations) {
        if let Request::Write(key, value) = *request
            && (audit.versions.contains_key(&(key, value)) || dirty_values.contains(&value))
        {
            let until = covered_until.entry(key).or_default();
            *until = outcome.completed().unwrap_or(Time::NEVER).max(*until);
        }
    }
    audit.writes.iter().filter(|write| covered_until.get(&write.key).is_none_or(|until| *until < write.invoked)).collect()
}

fn judge_caches(run: &Run<'_>, audit: &Audit<'_>) -> Finding {
    let copies = run.live().flat_map(|(id, node)| node.front.rows().chain(node.shared.level.rows()).map(move |copy| (id, copy)));
    audit.judge_copies(copies, &run.live().flat_map(|(_, node)| node.feed.pending_keys()).collect())
}

fn judge_fetches(run: &Run<'_>) -> Finding {
    run.live()
        .find_map(|(id, node)| {
            let (key, _) = node.fetches.iter().find(|(_, task)| !node.tasks.contains_key(task))?;
            Some(format!("n{id} lets every miss of key {key} wait for a fetch that it has given up"))
        })
        .into_finding()
}

fn evidence(run: &Run<'_>, report: &Report, stalest: Option<(&Access, Nanos)>) -> serde_json::Value {
    let milliseconds = |nanos: f64| nanos.round() / MILLISECOND as f64;
    let metric_ns = |name| report.metrics.iter().find(|(metric, _)| *metric == name).map(|(_, value)| value * 1e9);
    let saved = metric_ns("cache.miss_latency").zip(metric_ns("cache.hit_latency")).map(|(miss, hit)| miss - hit);
    let hit_ages = report.outcome.observations.get(Measure::HitAge.name());
    let bound = Some(run.options.max_staleness).filter(|bound| *bound > 0);
    json!({
        "stalest_read": stalest.map(|(read, _)| json!({
            "key": read.key,
            "cache_hit": read.source != Some(Tier::Database),
            "source": match read.source {
                Some(Tier::Front) => "local_cache",
                Some(Tier::Shared) => "shared_cache",
                _ => "database",
            },
        })),
        "staleness_guarantee": {
            "bound_ms": bound.map(|bound| milliseconds(bound as f64)),
            "value_age_ms_max": hit_ages.and_then(|ages| ages.quantile(1_000)).map(milliseconds),
            "actual_staleness_ms": stalest.map(|(_, staleness)| milliseconds(staleness as f64)),
            "guarantee_satisfied": bound.zip(stalest).map(|(bound, (_, staleness))| staleness <= bound),
        },
        "coordination_avoided": {
            "local_hits": hit_ages.map_or(0, |ages| ages.count()),
            "latency_saved_ms": saved.map(milliseconds),
        },
    })
}
