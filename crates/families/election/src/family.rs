//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Leader election: bully, ring, lease and consensus.
pub static FAMILY: Family = Family::new("election", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::bully::Mistake::EXEMPTIONS,
        crate::consensus::Mistake::EXEMPTIONS,
        crate::lease::Mistake::EXEMPTIONS,
        crate::ring::options::Mistake::EXEMPTIONS,
    ])
    .with_footprint(|_| Footprint::per_node(500));

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::BULLY, crate::RING, crate::LEASE, crate::CONSENSUS];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
