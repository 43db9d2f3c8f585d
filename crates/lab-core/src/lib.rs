//! Parses scenarios into validated [`plan::Plan`]s, runs them and checks the results against the scenario's expectations. This
//! crate opens no files and uses no threads or clocks: callers pass in bytes, and storage for large results.

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: units and numbers
pub mod arithmetic;
mod escape;
pub mod metrics;
mod numbers;
mod reading;
pub mod statistics;
mod suggest;
pub mod units;

// Layer: a scenario as data
mod events;
pub mod expect;
mod launch;
mod monitoring;
pub mod plan;

// Layer: a scenario as text
mod document;
pub mod draw;
mod resolved;
mod scenario;
pub mod text;

// Layer: one run and many runs
#[allow(missing_docs, reason = "shared only through `internal`")]
mod measure;
pub mod run;
pub mod schedule;

// Layer: reports and help
pub mod describe;
#[allow(missing_docs, reason = "shared only through `internal`")]
mod event_tables;
pub mod report;

// Layer: experiments
#[doc(hidden)]
pub mod bundle;
pub mod compare;
pub mod explore;
pub mod figures;
pub mod guide;

mod outcomes;
pub mod search;
pub mod shrink;
mod steering;
pub mod sweep;
pub mod table;
pub mod why;

// Layer: the boundary
mod compat;
#[doc(hidden)]
pub mod internal;
