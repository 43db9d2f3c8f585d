//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Byzantine agreement: PBFT and HotStuff.
pub static FAMILY: Family = Family::new("byzantine", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[crate::options::Mistake::EXEMPTIONS])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::PBFT, crate::HOTSTUFF, crate::CHAINED_HOTSTUFF];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

fn footprint(protocol: &Protocol) -> Footprint {
    // The replicas of PBFT keep little for a peer, but each sends to all others.
    Footprint::per_node(1_200).and_per_peer(if protocol.name == "pbft" { 36 } else { 8 })
}
