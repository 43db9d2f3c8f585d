//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Delivery, broadcast, total order, mutual exclusion and unique ids.
pub static FAMILY: Family = Family::new("order", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::broadcast::options::Mistake::EXEMPTIONS,
        crate::ids::options::Mistake::EXEMPTIONS,
        crate::isis::options::Mistake::EXEMPTIONS,
        crate::mutex::options::Mistake::EXEMPTIONS,
        crate::ring::options::Mistake::EXEMPTIONS,
        crate::sequencer::options::Mistake::EXEMPTIONS,
        crate::via_consensus::options::Mistake::EXEMPTIONS,
    ])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[
    crate::point_to_point::PROTOCOL,
    crate::broadcast::BEST_EFFORT,
    crate::broadcast::RELIABLE,
    crate::broadcast::UNIFORM,
    crate::broadcast::FIFO,
    crate::broadcast::CAUSAL,
    crate::broadcast::LAMPORT,
    crate::isis::PROTOCOL,
    crate::via_consensus::PROTOCOL,
    crate::sequencer::FIXED,
    crate::sequencer::PER_CHANNEL,
    crate::ring::TOKEN_RING,
    crate::ring::MOVING_SEQUENCER,
    crate::mutex::LAMPORT,
    crate::mutex::RICART_AGRAWALA,
    crate::mutex::SUZUKI_KASAMI,
    crate::mutex::MAEKAWA,
    crate::ids::PROTOCOL,
];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

fn footprint(protocol: &Protocol) -> Footprint {
    let peer_bytes = match protocol.name {
        "delivery" | "ricart-agrawala" | "maekawa" | "unique-ids" => return Footprint::per_node(500),
        "lamport-mutex" => 24,
        "consensus-broadcast" => 16,
        "suzuki-kasami" => 8,
        "fixed-sequencer" | "sequencer-per-channel" => 4,
        _ => 0,
    };
    Footprint::per_node(800).and_per_peer(peer_bytes)
}
