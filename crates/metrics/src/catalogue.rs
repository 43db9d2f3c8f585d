//! Lists the metrics of a protocol.

use crate::conventions::declare;
use crate::general::{COMMON, headlines::HEADLINES, leaders, on_request};
use crate::metric::Metric;
use quorate_engine::collections::ChunkMap;
use quorate_harness::registry::Protocol;
use std::sync::{Mutex, PoisonError};

/// The metrics that all protocols share, in display order, without the headline measures.
pub fn general_metrics() -> impl Iterator<Item = &'static Metric> + Clone {
    COMMON.into_iter().flatten()
}

/// The metrics of leaders, if the protocol reports any.
pub fn leader_metrics(protocol: &Protocol) -> &'static [Metric] {
    if protocol.facts.iter().any(|fact| fact.leads) { leaders::METRICS } else { &[] }
}

/// The general metrics, those of leaders, the protocol's own, and the headline measures that have no namesake among those.
pub fn for_protocol(protocol: &Protocol) -> std::slice::Iter<'static, Metric> {
    // A list of declarations is never freed or changed, so its address identifies it.
    static LISTS: Mutex<ChunkMap<[usize; 3], &[Metric]>> = Mutex::new(ChunkMap::new());
    let (own, of_leaders) = (protocol.metrics, leader_metrics(protocol));
    let mut lists = LISTS.lock().unwrap_or_else(PoisonError::into_inner);
    let list = lists.entry([own.as_ptr().addr(), own.len(), of_leaders.len()]).or_insert_with(|| {
        let headlines = HEADLINES.iter().filter(|headline| own.iter().all(|metric| metric.name != headline.name));
        let shared = general_metrics().chain(of_leaders).copied();
        Vec::from_iter(shared.chain(own.iter().map(declare)).chain(headlines.copied())).leak()
    });
    list.iter()
}

/// Looks up a metric of the protocol, also with one of its parts, as in `service.wait(db)`.
pub fn find(protocol: &Protocol, name: &str) -> Option<&'static Metric> {
    let name = name.split_once('(').map_or(name, |(metric, _)| metric);
    for_protocol(protocol).find(|metric| metric.name == name)
}

/// The metrics that the protocol declares itself.
pub fn own_metrics(protocol: &Protocol) -> &'static [Metric] {
    let first = general_metrics().count() + leader_metrics(protocol).len();
    &for_protocol(protocol).as_slice()[first..][..protocol.metrics.len()]
}

/// Looks up a metric that is no protocol's own.
pub fn shared(name: &str) -> Option<&'static Metric> {
    general_metrics().chain(leaders::METRICS).chain(HEADLINES).chain(on_request::all()).find(|metric| metric.name == name)
}

/// Whether the name is that of a headline measure, and not of a namesake of the protocol's own.
pub fn is_headline(protocol: &Protocol, name: &str) -> bool {
    for_protocol(protocol).rev().take(HEADLINES.len()).any(|metric| metric.name == name && metric.is_headline())
}
