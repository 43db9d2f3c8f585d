//! Metrics over time. A monitored run is divided into equal intervals, and the engine keeps one [`Sample`] of each. Sampling never
//! changes the run.

#![warn(missing_docs)]

use crate::base::time::{Nanos, Time};
use crate::measure::retries::RetryCounts;
use crate::protocol::observations::{ObservedValues, Summary};

/// The events of one interval, and the state at its end.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Sample {
    /// The start of the interval.
    pub from: Time,
    /// The end of the interval. Events at this instant belong to the next one.
    pub until: Time,
    /// The traffic of each of the protocol's kinds of message, in the order of [`crate::ledger::Ledger::kinds`].
    pub traffic: Vec<Traffic>,
    /// The retries among those messages.
    pub retried: RetryCounts,
    /// The number of facts of each kind. Missing entries are 0.
    pub facts: Vec<u64>,
    /// The number of forced writes.
    pub forced_writes: u64,
    /// The number of violations that monitors found.
    pub violations: u64,
    /// The number of operations that began.
    pub started: u64,
    /// The latencies of the operations that were answered, in ns.
    pub latencies: Summary,
    /// The number of operations that ended with a refusal.
    pub refused: u64,
    /// The number of operations that their clients gave up without knowing the result.
    pub unknown: u64,
    /// The number of attempts that clients began, other than the first of an operation.
    pub retries: u64,
    /// The values that nodes observed.
    pub observed: Vec<ObservedValues>,
    /// The number of operations in progress at the end.
    pub open_operations: u32,
    /// The number of nodes that are neither down nor paused at the end.
    pub running_nodes: u32,
    /// The length of the longest inbox at the end.
    pub inbox_len_max: u32,
    /// At the end, the time since the acknowledgement of the oldest update that has yet to reach all live replicas; else 0.
    pub replication_lag: Nanos,
}

/// Counts of the messages of one kind.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Traffic {
    /// Messages sent, including lost ones.
    pub sent: u64,
    /// Their size.
    pub bytes: u64,
    /// Messages dropped for any cause.
    pub lost: u64,
}
