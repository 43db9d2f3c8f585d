//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Protocol};

/// Secure channels, transparency logs, reputation, and coordination with proofs.
pub static FAMILY: Family = Family::new("trust", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[crate::coordinator::Mistake::EXEMPTIONS, crate::chsh::Mistake::EXEMPTIONS]);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::GLOBAL_COORDINATOR, crate::CHSH];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
