//! Logical clocks, clock synchronisation and commit wait.
//!
//! | protocol | question |
//! |---|---|
//! | `logical-clocks` | Do timestamps put events in their causal order, and in their true order? |
//! | `clock-sync` | How close can messages bring a clock to a reference? |
//! | `commit-wait` | What does a bound on clock error buy a store, and what happens if the bound is false? |
//!
//! Nodes see only their own clocks. The engine records each fact with its true time, and the checks compare the two.
//!
//! The error bound of an NTP client holds even if a minority of all `servers` is wrong. A client that reaches fewer than half of
//! the servers therefore cannot compute a new bound. It keeps its last bound, and widens it at the rate `drift-ppm`.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

#![cfg_attr(test, allow(dead_code, reason = "the unit tests have an empty list of protocols"))]

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod assumptions;
mod commit_wait;
mod estimate;
mod family;
mod logical;
mod marzullo;
mod ns;
mod object;
mod pending;
mod sync;

pub use family::FAMILY;
