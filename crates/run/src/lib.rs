//! Runs plans, and reports on the runs. Any item of this crate may change.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: the values, findings and notes of one run
pub mod value;

// Layer: how results store them
pub mod stored;

// Layer: the statistics of many runs
pub mod estimate;

// Layer: the verdicts on many runs
pub mod judge;

// Layer: running a plan
pub mod run;
pub mod schedule;

// Layer: reports and help
pub mod describe;
pub mod event_tables;
pub mod report;
