//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Locks as leases, fencing tokens and Redlock.
pub static FAMILY: Family = Family::new("locks", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[crate::options::Mistake::EXEMPTIONS])
    .with_footprint(|_| Footprint::per_node(500));

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::LEASE_LOCK, crate::REPLICATED_LOCK, crate::RAFT_LOCK, crate::REDLOCK];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
