//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Failure detection, membership, discovery, distributed hash tables and aggregation.
pub static FAMILY: Family = Family::new("membership", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::heartbeat::Mistake::EXEMPTIONS,
        crate::swim::Mistake::EXEMPTIONS,
        crate::config_sync::Mistake::EXEMPTIONS,
        crate::discovery::Mistake::EXEMPTIONS,
        crate::chord::Mistake::EXEMPTIONS,
        crate::kademlia::Mistake::EXEMPTIONS,
        crate::aggregation::Mistake::EXEMPTIONS,
    ])
    .with_footprint(|protocol| match protocol.name {
        "heartbeat-detector" => Footprint::per_node(500).and_per_peer(230),
        "swim" | "swim-wan" => Footprint::per_node(2_000),
        "service-discovery" => Footprint::per_node(800).and_per_peer(80),
        "kademlia" => Footprint::per_node(3_000),
        _ => Footprint::per_node(800),
    });

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[
    crate::HEARTBEAT_DETECTOR,
    crate::SWIM,
    crate::SWIM_WAN,
    crate::CONFIG_SYNC,
    crate::SERVICE_DISCOVERY,
    crate::CHORD,
    crate::KADEMLIA,
    crate::AGGREGATION,
];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
