//! Parses scenarios into validated [`plan::Plan`]s, runs them and checks the results against the scenario's expectations. This
//! crate opens no files and uses no threads or clocks: callers pass in bytes, and storage for large results.

pub mod arithmetic;
#[doc(hidden)]
pub mod bundle;
pub mod compare;
pub mod describe;
mod document;
pub mod draw;
pub mod expect;
pub mod explore;
pub mod figures;
pub mod guide;
pub mod metrics;
mod monitoring;
pub mod plan;
mod released;
pub mod report;
mod resolved;
pub mod run;
pub mod schedule;
pub mod search;
pub mod shrink;
pub mod statistics;
mod suggest;
pub mod sweep;
pub mod table;
pub mod text;
pub mod units;
pub mod why;
