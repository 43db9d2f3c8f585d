//! Conflict-free replicated data types (Shapiro et al. 2011). Every replica serves its clients without coordination, and replicas
//! converge by exchanging states, deltas or operations, regardless of the order in which messages arrive.
//!
//! - [`types`]: the data types themselves, without networking or storage;
//! - [`data`]: an enum that wraps any of the data types;
//! - [`replica`]: the actor that replicates a value of that enum;
//! - [`monitor`]: the checks that run during a simulation;
//! - `judge`: the checks that run after a simulation;
//! - `law_tests`: tests of the algebraic laws, such as commutativity, that make coordination unnecessary;
//! - `declarations`: one entry in the protocol registry per data type.
//!
//! Three protocols have their own actors: [`hybrid`], a counter with a local fast path and a consensus slow path; [`payments`], a
//! ledger that deduplicates by payment id; and [`riak`], counters on a consistent-hashing ring.
//!
//! Those three always group their forced writes. In the data types, writes that share a forced write also share a message if
//! `spread = "direct"`.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod data;
mod declarations;
mod family;
mod generations;
pub mod hybrid;
mod judge;
mod law_tests;
pub mod mistakes;
pub mod monitor;
mod object;
pub mod payments;
pub mod replica;
mod report;
pub mod riak;
pub mod types;

pub use declarations::*;
pub use family::FAMILY;
