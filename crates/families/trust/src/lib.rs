//! Trust among nodes that may attack each other.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod chsh;
mod coordinator;
mod family;
mod streams;

pub use chsh::CHSH;
pub use coordinator::GLOBAL_COORDINATOR;
pub use family::FAMILY;
