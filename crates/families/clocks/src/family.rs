//! The family's entry in the registry.

use crate::{commit_wait, logical, sync};
use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Logical clocks, clock synchronisation and commit wait.
pub static FAMILY: Family = Family::new("clocks", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[logical::Mistake::EXEMPTIONS, sync::Mistake::EXEMPTIONS, commit_wait::Mistake::EXEMPTIONS])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[logical::PROTOCOL, sync::PROTOCOL, commit_wait::PROTOCOL];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

/// Most of the memory holds the clock readings of a short run.
fn footprint(protocol: &Protocol) -> Footprint {
    Footprint::per_node(match protocol.name {
        "clock-sync" => 16_000,
        "commit-wait" => 8_000,
        _ => 800,
    })
}
