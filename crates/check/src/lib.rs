//! Checkers for distributed systems. Each checker takes a history or plain observations and returns a verdict with evidence. This
//! crate depends on neither the engine nor any protocol, so a bug there cannot hide a violation.
//!
//! | input | checkers |
//! |---|---|
//! | histories of client operations, from runs or files ([`history`]); selected by name ([`checks`]) and, for files, judged by [`recorded`] | [`linearizable`], [`isolation`], [`sessions`], [`causal`], [`membership`], [`counter_bounds`], [`exclusion`], [`unique`], [`echo`], [`queues`], [`final_reads`], [`bank`], [`log`], [`snapshots`], [`monotonic`]; with a bound: [`staleness`] |
//! | observations of replicas: deliveries, votes and decisions, terms and leases, critical sections and fencing tokens, states after every step, values of data types and lists | [`order`], [`commit`], [`leader`], [`exclusion`], [`strong_eventual`], [`visibility`], [`list`] |
//! | final states of a run: replicas, registers, counters and logs | [`eventual`], [`register`], [`counter`], [`durable`] |
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Layer: basics
pub mod budget;
pub mod decode;
mod test_random;
pub mod visible;
pub mod wording;

// Layer: histories and verdicts
pub mod describe;
pub mod history;
mod keys;
pub mod loads;
#[cfg(test)]
mod testing;
mod verdict;

// Layer: checkers
mod add_wins;
pub mod bank;
pub mod causal;
pub mod commit;
mod convergence;
pub mod counter;
pub mod counter_bounds;
pub mod durable;
pub mod echo;
pub mod eventual;
pub mod exclusion;
pub mod final_reads;
pub mod isolation;
pub mod leader;
pub mod linearizable;
pub mod list;
pub mod log;
pub mod membership;
pub mod monotonic;
pub mod order;
pub mod queues;
pub mod register;
pub mod sessions;
pub mod snapshots;
pub mod staleness;
pub mod strong_eventual;
mod traces;
pub mod unique;
pub mod visibility;

// Layer: registry
pub mod checks;
pub mod recorded;

pub use verdict::Verdict;
