//! Coordination patterns and anti-patterns. Each protocol performs one task in several ways, so that their message counts can be
//! compared.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod chatty;
pub mod coordination;
mod family;
pub mod sums;
pub mod sync;

pub use family::FAMILY;
