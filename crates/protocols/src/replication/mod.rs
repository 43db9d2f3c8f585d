//! Replicated key-value stores, which differ in the cost of a write and in the guarantees of its acknowledgement. The protocols
//! share the state machine ([`machine`]), the write-ahead log ([`journal`]), hung-disk detection, and the history checks.

#[cfg(test)]
mod judge_tests;
pub mod primary_backup;
pub mod register;

pub use quorate_harness::{disk_watch, journal, judge, lost_disk, machine};
