//! Coordination patterns and anti-patterns. Each protocol performs one task in several ways, so that their message counts can be
//! compared.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod chatty;
pub mod coordination;
mod family;
pub mod sums;
pub mod sync;

pub use family::FAMILY;
