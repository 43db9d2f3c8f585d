//! Declares and computes the metrics of one run.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: what a metric and a value are
mod meaning;
mod statistic;
mod unit;
mod value;

// Layer: what several metrics share of a run
pub mod analysis;
mod metric;

// Layer: the metrics
mod catalogue;
mod conventions;
pub mod general;
pub mod stored;

pub use catalogue::{find, for_protocol, general_metrics, is_headline, leader_metrics, own_metrics, shared};
pub use conventions::declare;
pub use general::headlines;
pub use meaning::{Direction, Horizon, Kind, LatencyScope, Meaning, Period};
pub use metric::{MeasuredRun, Measurement, Metric, Prominence, RunFacts, Twin};
pub use statistic::{Quantile, Statistic, gcd, mean};
pub use unit::{Unit, parse_unit, unit_name};
pub use value::{Range, Unanswered, Value};

/// Runs with fewer operations have no meaningful throughput, percentiles or costs for each operation.
pub const LOAD_OPERATIONS_MIN: f64 = 10.0;
