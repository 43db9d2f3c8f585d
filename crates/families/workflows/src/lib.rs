//! Sagas, durable workflows, outboxes and conflicts.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

#![cfg_attr(test, allow(dead_code, reason = "the unit tests have an empty list of protocols"))]

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod assumptions;
mod backoff;
mod clock_time;
mod conflict_resolution;
mod family;
mod log_audit;
mod obligations;
pub mod outbox;
pub mod saga;
mod service;
mod speculation;
mod step_rule;
pub mod workflow;

pub use family::FAMILY;
