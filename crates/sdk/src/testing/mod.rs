//! Scenarios in the `cargo test` tests of other crates.

pub(crate) mod scenario_run;
pub(crate) mod scenario_test;
