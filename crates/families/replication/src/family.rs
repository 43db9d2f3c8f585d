//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// A single copy, and primary-backup replication.
pub static FAMILY: Family = Family::new("replication", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[crate::primary_backup::options::Mistake::EXEMPTIONS])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::register::PROTOCOL, crate::primary_backup::PROTOCOL];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

fn footprint(protocol: &Protocol) -> Footprint {
    Footprint::per_node(if protocol.name == "register" { 500 } else { 800 })
}
