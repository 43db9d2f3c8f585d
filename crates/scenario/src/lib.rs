//! Parses scenarios into validated plans. Any item of this crate may change.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and form no circle; scripts/check-layers tests that.

pub use quorate_metrics as metrics;

// Layer: units and numbers
pub mod arithmetic;
pub mod escape;
pub mod numbers;
pub mod statistics;
pub mod suggest;
pub mod units;

// Layer: a scenario as data
pub mod events;
pub mod expect;
pub mod launch;
pub mod monitoring;
pub mod plan;
mod stored_formulas;

// Layer: a scenario as text
pub mod document;
pub mod draw;
pub mod resolved;
pub mod scenario;
pub mod text;
