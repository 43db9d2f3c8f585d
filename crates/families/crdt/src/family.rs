//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Conflict-free replicated data types, and systems that are built on them.
pub static FAMILY: Family = Family::new("crdt", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::hybrid::options::Mistake::EXEMPTIONS,
        crate::mistakes::Mistake::EXEMPTIONS,
        crate::riak::options::Mistake::EXEMPTIONS,
    ])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[
    crate::G_COUNTER,
    crate::PN_COUNTER,
    crate::BOUNDED_COUNTER,
    crate::RESETTABLE_COUNTER,
    crate::EVENT_LOG,
    crate::READ_ADD_WRITE,
    crate::LWW_REGISTER,
    crate::MV_REGISTER,
    crate::G_SET,
    crate::TWO_PHASE_SET,
    crate::OR_SET,
    crate::REMOVE_WINS_SET,
    crate::OR_MAP,
    crate::SHOPPING_CART,
    crate::TEXT,
    crate::REPLICATED_TREE,
    crate::hybrid::PROTOCOL,
    crate::payments::PROTOCOL,
    crate::riak::PROTOCOL,
];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

fn footprint(protocol: &Protocol) -> Footprint {
    match protocol.name {
        "payments" | "riak-counter" => Footprint::per_node(500),
        "hybrid-counter" => Footprint::per_node(1_200).and_per_peer(16),
        _ => Footprint::per_node(1_200),
    }
}
