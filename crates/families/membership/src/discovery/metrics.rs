//! The metrics of service discovery, as clients see it. Their resolution is the time between two lookups.

use super::report::Listing;
use super::{DiscoveryNode, Options};
use crate::conditions::Conditions;
use quorate::measurements::{mean, mean_of};
use quorate::prelude::*;
use quorate_engine::time::seconds;

const ENDPOINTS_SHOWN_MAX: usize = 10;

#[metrics(pub(super) METRICS)]
pub(super) fn measure(options: &Options, conditions: &Conditions, listings: &[Listing], report: &Report) -> MetricSet {
    // By instance and time of its crash.
    let mut last_listed: ChunkMap<(NodeId, Time), Time> = ChunkMap::new();
    // By node and time of its start.
    let mut first_complete: ChunkMap<(NodeId, Time), Option<Time>> = ChunkMap::new();
    for Listing { node, period, dead, missing, .. } in listings {
        last_listed.extend(dead.iter().map(|crash| (*crash, period.from)));
        if let Some(outage) = conditions.faults.last_outage(*node, period.from).filter(|outage| outage.until <= period.until) {
            let answered = first_complete.entry((*node, outage.until)).or_default();
            *answered = answered.or(missing.is_empty().then_some(period.until));
        }
    }
    let detection_times =
        conditions.faults.outages().filter(|(_, outage)| outage.from > Time::ZERO).filter_map(|(node, outage)| {
            let (service, last) = (options.service_of(node)?, *last_listed.get(&(node, outage.from)).unwrap_or(&outage.from));
            let later = &listings[listings.partition_point(|listing| listing.period.from <= last)..];
            match later.iter().find(|listing| listing.service == service) {
                Some(next) => (next.period.until < outage.until).then_some((outage.from, Some(last))),
                None => (last > outage.from && outage.until == Time::NEVER).then_some((outage.from, None)),
            }
        });
    let staleness_max = last_listed.iter().map(|((_, crashed), at)| at.since(*crashed)).max().unwrap_or(0);
    let with_instances = listings.iter().filter(|listing| listing.live_count > 0);
    /// Mean time from a crash to the last lookup that lists the instance, over the crashes that a later lookup shows as noticed
    seconds!("discovery.detection_time", Waits::of(&report.outcome, detection_times).mean());
    /// Mean time from a node's join or restart to its first answer that lists all live instances
    seconds!(
        "discovery.newcomer_wait",
        Waits::of(&report.outcome, first_complete.iter().map(|((_, started), answered)| (*started, *answered))).mean()
    );
    /// Share of the answers that list a dead instance
    #[harm]
    share!("discovery.stale", mean_of(listings.iter().map(|listing| !listing.dead.is_empty())));
    /// Mean share of the live instances that an answer lacks
    #[harm]
    share!("discovery.missing", mean(with_instances.map(|listing| listing.missing.len() as f64 / listing.live_count as f64)));
    /// Longest time for which a listed instance had been down
    seconds!("discovery.staleness_max", (!listings.is_empty()).then(|| seconds(staleness_max)));
}

/// The start of the fullest cache at the end. Times are on that node's clock, and `healthy` is the simulator's knowledge.
pub(super) fn evidence(run: &RunView<'_, DiscoveryNode>, report: &Report) -> serde_json::Value {
    let (ended, ttl) = (report.outcome.ended, run.options.ttl);
    let holder = run.live().max_by_key(|(_, node)| node.cache.entries.len());
    let entries = holder.iter().flat_map(|(_, node)| &node.cache.entries).filter(|(_, entry)| entry.expires_at > ended.0 as i64);
    let endpoints = entries.take(ENDPOINTS_SHOWN_MAX).map(|((service, instance), entry)| {
        let expires_at = Time(entry.expires_at as u64);
        json!({
            "service": service,
            "node": instance.to_string(),
            "announced_at_sec": seconds(expires_at.0.saturating_sub(ttl)),
            "expires_at_sec": expires_at.seconds(),
            "ttl_remaining_sec": seconds(expires_at.since(ended)),
            "healthy": run.replicas[instance.index()].is_some(),
        })
    });
    json!({
        "discovery_mechanism": format!("{:?}", run.options.mechanism).to_lowercase(),
        "coordination_required": report.outcome.ledger.by_kind().any(|(kind, counts)| kind.name == "query" && counts.sent > 0),
        "cache_of": holder.map(|(node, _)| NodeId(node).to_string()),
        "discovered_endpoints": endpoints.collect::<Vec<_>>(),
    })
}
