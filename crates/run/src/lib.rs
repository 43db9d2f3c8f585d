//! Runs plans, and reports on the runs. `quorate-lab` offers the released items of this crate, and all others may change.

use quorate_scenario::internal::{
    arithmetic, draw, escape, events, expect, launch, metrics, monitoring, numbers, omissions, plan, reading, resolved, scenario,
    statistics, text, units,
};

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: one run and many runs
mod measure;
mod run;
mod schedule;

// Layer: reports and help
mod describe;
mod event_tables;
mod report;

// Layer: the boundary
mod compat;
#[doc(hidden)]
pub mod internal;
mod methods;
