//! Replicated key-value stores, which differ in what a write costs and what an acknowledged write guarantees. The protocols share
//! a state machine (`machine`), a write-ahead log (`journal`), detectors of hung and lost disks, and history checks (`judge`).
//!
//! The check `durable-promises` covers answers to writes, a backup's acknowledgements, and the messages that announce, join and
//! activate a view. `leader-actions` fails if a node sends heartbeats or answers clients without being the active primary. In
//! synchronous mode, it also fails if a primary answers an operation that began after its successor became active.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod family;
pub mod primary_backup;
pub mod register;

pub use family::FAMILY;
pub use quorate_harness::{disk_watch, journal, judge, lost_disk, machine};
