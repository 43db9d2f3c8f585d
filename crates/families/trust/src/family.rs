//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Secure channels, transparency logs, reputation, and coordination with proofs.
pub static FAMILY: Family = Family::new("trust", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        crate::channel::Mistake::EXEMPTIONS,
        crate::transparency::Mistake::EXEMPTIONS,
        crate::sharing::Mistake::EXEMPTIONS,
        crate::reputation::Mistake::EXEMPTIONS,
        crate::coordinator::Mistake::EXEMPTIONS,
        crate::chsh::Mistake::EXEMPTIONS,
    ])
    .with_footprint(|protocol| match protocol.name {
        "reputation" => Footprint::SMALL.and_per_peer(32),
        _ => Footprint::SMALL,
    });

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[
    crate::SECURE_CHANNEL,
    crate::TRANSPARENCY_LOG,
    crate::SECRET_SHARING,
    crate::REPUTATION,
    crate::GLOBAL_COORDINATOR,
    crate::CHSH,
];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
