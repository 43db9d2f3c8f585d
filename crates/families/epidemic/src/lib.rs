//! Epidemic protocols: replicas contact random peers or all their neighbours, and updates spread like an infection. There is no
//! leader and no replica waits for another. With random peers, convergence is probabilistic.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod costs;
mod entry_log;
mod family;
pub mod flooding;
pub mod gossip;
pub mod newest;
pub mod plumtree;
pub mod rumor;
pub mod scuttlebutt;
mod state;

pub use family::FAMILY;
