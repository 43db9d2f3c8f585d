//! The nodes that were kept waiting in a run, as data for the sentences of reports.

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::measure::outcome::Outcome;

/// A wait is long if it takes one part in so many of the run.
const LONG_WAIT_DIVISOR: u64 = 10;

/// A live replica that lacks updates at the end. Updates that were overwritten elsewhere do not count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lag {
    pub node: NodeId,
    pub update_count: u32,
    /// When the oldest of these updates was accepted.
    pub since: Time,
}

/// The time from a participant's yes vote until it applied the decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Doubt {
    pub node: NodeId,
    pub since: Time,
    /// `None` if the run ended first.
    pub until: Option<Time>,
    /// Whether the transaction has locks at this node at the end of the run.
    pub holds_locks: bool,
}

pub fn is_long_wait(outcome: &Outcome, since: Time, until: Time) -> bool {
    until.since(since) > outcome.end().0 / LONG_WAIT_DIVISOR
}
