//! Counts the space that snapshots free. The replaced records stay in the log, so record numbers and recovery do not change.

use super::{Disk, frame_bytes};
use crate::wire::Wire;

/// The added option with which a released protocol keeps its snapshots from freeing space.
pub const RECLAIM_SPACE_OPTION: &str = "reclaim-space";

/// How long a record takes up space on a disk. Positions are those of the protocol's log, such as Raft's indices.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Retention {
    /// No snapshot replaces the record.
    Forever,
    /// Until a later snapshot that includes this position is durable.
    UntilSnapshot(u64),
    /// The record is a snapshot. It replaces the earlier records and snapshots up to this position.
    Snapshot(u64),
}

/// What the snapshots among the records `first..end` have freed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Reclaimed {
    first: usize,
    end: usize,
    /// The position and the size of each record that a snapshot may yet replace.
    replaceable: Vec<(u64, u64)>,
    pub(super) bytes: u64,
}

impl Reclaimed {
    pub(super) fn starting_at(first: usize) -> Reclaimed {
        Reclaimed { first, end: first, ..Reclaimed::default() }
    }

    /// Starts again if the log, which now has `count` records, has lost one that was counted.
    pub(super) fn truncate_to(&mut self, count: usize) {
        if count < self.end {
            *self = Reclaimed::starting_at(self.first.min(count));
        }
    }
}

impl<R: Wire> Disk<R> {
    /// Frees the space of the records that durable snapshots replace.
    pub(crate) fn reclaim(&mut self, retention_of: impl Fn(&R) -> Retention) {
        let reclaimed = self.reclaimed.get_or_insert_default();
        for record in self.records.get(reclaimed.end..self.durable_count as usize).unwrap_or_default() {
            reclaimed.end += 1;
            let position = match retention_of(record) {
                Retention::Forever => continue,
                Retention::UntilSnapshot(position) => position,
                Retention::Snapshot(last) => {
                    let replaced = reclaimed.replaceable.extract_if(.., |(position, _)| *position <= last);
                    reclaimed.bytes += replaced.map(|(_, bytes)| bytes).sum::<u64>();
                    last
                }
            };
            reclaimed.replaceable.push((position, frame_bytes(record, self.value_size)));
        }
    }
}
