//! The answer to a query.

use crate::base::id::{NodeId, OpId};
use crate::base::time::Time;
use crate::config::state::log::Snapshot;
use crate::protocol::observations::Summary;

/// A distribution of sizes or times, in bounded memory.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct EventValues {
    summary: Summary,
    pub min: Option<u64>,
    /// The number of waits that outlasted the run. They have no value.
    pub unfinished_count: u64,
    /// The start of the earliest such wait.
    pub first_unfinished: Option<Time>,
    /// How long those had lasted that might have ended in a longer run. Only [`Query::Waits`](crate::event_queries::Query::Waits)
    /// and [`Query::Arrivals`](crate::event_queries::Query::Arrivals) tell.
    pub open_waits: Summary,
    /// The finished waits, if the run keeps a wait graph.
    pub waits: Option<Vec<MeasuredWait>>,
    /// If the selection includes the operations without an answer: for latencies all that it selects, and for a count the open ones.
    pub operations: Vec<OpId>,
    /// The answer to [`Query::States`](crate::event_queries::Query::States).
    pub states: Snapshot,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MeasuredWait {
    pub from: Time,
    pub until: Time,
    pub end: WaitEnd,
}

/// The event that ends a wait.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum WaitEnd {
    /// The start or the end of an operation.
    Operation(OpId),
    /// The sending or the arrival of a message.
    Message {
        kind: usize,
        from: NodeId,
        to: NodeId,
    },
    /// The request or the completion of a forced write.
    ForcedWrite(NodeId),
    Fact(NodeId, usize),
    /// Enough replicas hold the update with this index in the order of acceptance, or with `None` all that they need.
    Replicated(Option<usize>),
    Fault,
}

impl EventValues {
    pub(crate) fn add(&mut self, value: u64) {
        self.summary.record(value as f64);
        self.min = Some(self.min.map_or(value, |min| min.min(value)));
    }

    pub fn add_wait(&mut self, start: Time, end: Option<Time>) {
        if let Some(end) = end {
            return self.add(end.since(start));
        }
        self.unfinished_count += 1;
        self.first_unfinished = Some(self.first_unfinished.map_or(start, |first| first.min(start)));
    }

    pub(crate) fn add_open_waits(&mut self, start: Time, end_of_run: Time, count: u64) {
        if count > 0 {
            self.add_wait(start, None);
            self.unfinished_count += count - 1;
            self.open_waits.record_many(end_of_run.since(start) as f64, count);
        }
    }

    pub(crate) fn add_finished_of(&mut self, other: &EventValues) {
        self.summary.add(&other.summary);
        self.min = self.min.into_iter().chain(other.min).min();
    }

    /// The values, without the unfinished waits.
    pub fn finished(&self) -> &Summary {
        &self.summary
    }

    /// Like [`EventValues::add_wait`], and keeps the wait if it has finished.
    pub(crate) fn add_ended_by(&mut self, from: Time, until: Option<Time>, end: WaitEnd) {
        self.add_wait(from, until);
        if let (Some(waits), Some(until)) = (&mut self.waits, until) {
            waits.push(MeasuredWait { from, until, end });
        }
    }

    /// Includes the unfinished waits.
    pub fn count(&self) -> u64 {
        self.summary.count() + self.unfinished_count
    }

    /// `None` if a wait is unfinished.
    pub fn sum(&self) -> Option<f64> {
        (self.unfinished_count == 0).then(|| self.summary.sum())
    }

    /// The value of this rank, counted from 1, with the precision of [`Summary::quantile`]. Unfinished waits rank last.
    pub fn at_rank(&self, rank: u64) -> Option<f64> {
        self.summary.at_rank(rank.into())
    }
}
