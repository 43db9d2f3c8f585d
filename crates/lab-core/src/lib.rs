//! Experiments over many runs: tables, sweeps, searches, comparisons and figures. This crate
//! opens no files and uses no threads or clocks: callers pass in bytes, and storage for large results.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and form no circle; scripts/check-layers tests that.

// Layer: experiments
pub mod bundle;
pub mod compare;
pub mod corrections;
pub mod explore;
pub mod figures;
pub mod guide;

pub mod outcomes;
pub mod search;
pub mod shrink;
pub mod steering;
pub mod sweep;
pub mod table;
pub mod why;
