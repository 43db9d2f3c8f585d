//! The family's entry in the registry.

use quorate::registry::{Family, Protocol};

/// Secure channels, transparency logs, reputation, and coordination with proofs.
pub static FAMILY: Family =
    Family::new("trust", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS).with_planted_runs(include_str!("../planted.tsv"));

const PROTOCOLS: &[Protocol] = &[];
