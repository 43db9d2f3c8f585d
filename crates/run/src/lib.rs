//! Runs plans, and reports on the runs. Any item of this crate may change.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: one run and many runs
pub mod measure;
pub mod run;
pub mod schedule;

// Layer: reports and help
pub mod describe;
pub mod event_tables;
pub mod report;
