//! The terms and configurations of the entries on one disk. Its size depends on their changes, and not on the entries.

use crate::raft::config::Configuration;
use crate::raft::log::{Entry, Index, Payload, Position, Term};
use crate::raft::message::Snapshot;

#[derive(Default)]
pub(super) struct StoredLog {
    /// The first known entry of each term, in ascending order.
    term_starts: Vec<Position>,
    last: Position,
    snapshot_index: Index,
    /// In ascending order.
    configurations: Vec<(Index, Configuration)>,
}

impl StoredLog {
    /// Replaces all entries from `index` on.
    #[inline]
    pub(super) fn append(&mut self, index: Index, entry: &Entry) {
        if index <= self.last.index {
            self.term_starts.retain(|start| start.index < index);
            self.configurations.retain(|(stored_at, _)| *stored_at < index);
        }
        self.last = Position { term: entry.term, index };
        if self.term_starts.last().is_none_or(|start| start.term != entry.term) {
            self.term_starts.push(self.last);
        }
        if let Payload::Configuration(configuration) = &entry.payload {
            self.configurations.push((index, configuration.clone()));
        }
    }

    /// A snapshot replaces the whole log, unless the log has its last entry.
    pub(super) fn install(&mut self, snapshot: &Snapshot) {
        if self.term_at(snapshot.last.index) != Some(snapshot.last.term) {
            self.last = snapshot.last;
            self.term_starts = vec![snapshot.last];
            self.configurations = vec![(snapshot.configuration_index, snapshot.configuration.clone())];
        }
        self.snapshot_index = snapshot.last.index;
    }

    pub(super) fn last(&self) -> Position {
        self.last
    }

    pub(super) fn is_in_snapshot(&self, index: Index) -> bool {
        index <= self.snapshot_index
    }

    #[inline]
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        let start = self.term_starts.iter().rfind(|start| start.index <= index)?;
        (index <= self.last.index).then_some(start.term)
    }

    /// The latest configuration, with the index of its entry.
    pub(super) fn configuration(&self) -> Option<(Index, &Configuration)> {
        self.configurations.last().map(|(index, configuration)| (*index, configuration))
    }
}
