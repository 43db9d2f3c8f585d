//! Conflict-free replicated data types (Shapiro et al. 2011). Every replica serves its clients without coordination, and replicas
//! converge by exchanging states, deltas or operations, regardless of the order in which messages arrive.
//!
//! - [`types`]: the data types as plain values;
//! - [`data`]: one enum over all data types;
//! - [`replica`]: the actor that replicates that enum;
//! - [`monitor`]: the checks during a run;
//! - `judge`: the checks after a run;
//! - `law_tests`: tests of the algebraic laws, such as commutativity, that make coordination unnecessary;
//! - `declarations`: one registry entry per data type.
//!
//! Three protocols have their own actors: [`hybrid`], a counter with a local fast path and a consensus slow path; [`payments`], a
//! ledger that deduplicates by payment id; and [`riak`], counters on a consistent-hashing ring.

pub mod data;
mod declarations;
pub mod hybrid;
mod judge;
mod law_tests;
mod measures;
mod metrics;
pub mod mistakes;
pub mod monitor;
mod object;
pub mod payments;
pub mod replica;
mod report;
pub mod riak;
pub mod types;

pub use declarations::*;
