//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Atomic commitment: two-phase commit, three-phase commit and Paxos Commit.
pub static FAMILY: Family = Family::new("commit", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::paxos_commit::options::Mistake::EXEMPTIONS,
        crate::three_phase::options::Mistake::EXEMPTIONS,
        crate::two_phase::options::Mistake::EXEMPTIONS,
    ])
    .with_footprint(|_| Footprint::per_node(800));

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::two_phase::PROTOCOL, crate::three_phase::PROTOCOL, crate::paxos_commit::PROTOCOL];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
