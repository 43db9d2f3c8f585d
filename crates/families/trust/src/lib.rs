//! Trust among nodes that may attack each other.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod family;

pub use family::FAMILY;
