//! The family's entry in the registry.

use quorate::options::Variants;
use quorate::registry::{Family, Protocol};

/// Coordination patterns and anti-patterns.
pub static FAMILY: Family = Family::new("patterns", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[crate::coordination::options::Mistake::EXEMPTIONS, crate::sync::options::Mistake::EXEMPTIONS]);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[crate::coordination::PROTOCOL, crate::chatty::PROTOCOL, crate::sync::PROTOCOL];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];
