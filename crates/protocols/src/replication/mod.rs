//! Replicated key-value stores, which differ in what a write costs and what an acknowledged write guarantees. The protocols share
//! the state machine, the write-ahead log, the detection of hung and lost disks, and the history checks.

#[cfg(test)]
mod judge_tests;
pub mod primary_backup;
pub mod register;

pub use quorate_harness::{disk_watch, journal, judge, lost_disk, machine};
