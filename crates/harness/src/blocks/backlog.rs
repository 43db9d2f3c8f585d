//! The requests that wait at a node which cannot serve them yet, such as a server that knows no leader.

use quorate_engine::OpId;
use quorate_engine::collections::ChunkSet;

/// New requests may stay apart until they are this many times fewer than the others.
const SETTLED_PER_RECENT: usize = 8;

/// Requests in the order of their arrival. A retry replaces the earlier attempts of its operation, and so moves to the back.
/// Each request takes logarithmic time on average, however long the backlog is.
///
/// ```
/// # use quorate_engine::OpId;
/// # use quorate_harness::backlog::Backlog;
/// let mut backlog = Backlog::default();
/// backlog.push(OpId(1), "first");
/// backlog.push(OpId(2), "other");
/// backlog.push(OpId(1), "retry");
/// assert_eq!(backlog.take(), [(OpId(2), "other"), (OpId(1), "retry")]);
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Backlog<R> {
    settled: Vec<(OpId, R)>,
    /// Later requests, which have not yet removed their earlier attempts. Empty while the backlog is short, so that a search over
    /// states finds equal backlogs equal.
    recent: Vec<(OpId, R)>,
}

impl<R> Default for Backlog<R> {
    fn default() -> Backlog<R> {
        Backlog { settled: Vec::new(), recent: Vec::new() }
    }
}

impl<R> Backlog<R> {
    /// May count the earlier attempts of an operation too.
    pub fn len(&self) -> usize {
        self.settled.len() + self.recent.len()
    }

    pub fn is_empty(&self) -> bool {
        self.settled.is_empty() && self.recent.is_empty()
    }

    /// Adds a request in place of the earlier attempts of its operation.
    pub fn push(&mut self, operation: OpId, request: R) {
        self.recent.push((operation, request));
        if self.recent.len() * SETTLED_PER_RECENT > self.settled.len() {
            self.settle();
        }
    }

    /// Adds requests that the node had begun to serve. They replace none.
    pub fn extend(&mut self, requests: impl IntoIterator<Item = (OpId, R)>) {
        self.settle();
        self.settled.extend(requests);
    }

    /// Removes all requests, and returns them, oldest first.
    pub fn take(&mut self) -> Vec<(OpId, R)> {
        self.settle();
        std::mem::take(&mut self.settled)
    }

    fn settle(&mut self) {
        if self.recent.is_empty() {
            return;
        }
        let mut operations = ChunkSet::new();
        let newest_first = Vec::from_iter(self.recent.drain(..).rev().filter(|(operation, _)| operations.insert(*operation)));
        self.settled.retain(|(operation, _)| !operations.contains(operation));
        self.settled.extend(newest_first.into_iter().rev());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_equals_a_list_that_removes_each_earlier_attempt() {
        let (mut backlog, mut list) = (Backlog::default(), Vec::new());
        let mut visited = 0;
        for attempt in 0..3_000u32 {
            let operation = OpId(attempt * attempt % 1_009);
            if attempt % 700 == 0 {
                backlog.extend([(operation, attempt)]);
            } else {
                let length = backlog.settled.len();
                backlog.push(operation, attempt);
                visited += if backlog.recent.is_empty() { length } else { 0 };
                list.retain(|(other, _)| *other != operation);
            }
            list.push((operation, attempt));
        }
        assert_eq!(backlog.take(), list);
        assert!(backlog.is_empty());
        assert!(visited <= 3_000 * SETTLED_PER_RECENT, "{visited} requests were visited");
    }
}
