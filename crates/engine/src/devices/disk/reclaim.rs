//! Finds the records that snapshots free. They stay in the log, so that faults of the disk hit the same records whether or not
//! a run withholds them from recovery.

use super::{Disk, frame_bytes};
use crate::base::wire::Wire;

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
    /// Like `UntilSnapshot`, but of the ranked records that a snapshot includes, one stays: the latest with the highest rank. It
    /// may hold something that the snapshot lacks, such as the highest ballot.
    Ranked {
        /// As in `UntilSnapshot`.
        position: u64,
        /// Any order of the protocol's choice.
        rank: u128,
    },
}

/// The records that a snapshot may yet replace, in the order of the log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Replaceable(Vec<ReplaceableRecord>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct ReplaceableRecord {
    index: usize,
    position: u64,
    rank: Option<u128>,
}

impl Replaceable {
    /// Adds the record with this index. If it is a snapshot, calls `free` with the index of each record that it replaces.
    fn add(&mut self, index: usize, retention: Retention, free: impl FnMut(usize)) {
        let (position, rank) = match retention {
            Retention::Forever => return,
            Retention::UntilSnapshot(position) => (position, None),
            Retention::Ranked { position, rank } => (position, Some(rank)),
            Retention::Snapshot(last) => {
                self.replace_upto(last, free);
                (last, None)
            }
        };
        self.0.push(ReplaceableRecord { index, position, rank });
    }

    fn replace_upto(&mut self, last: u64, free: impl FnMut(usize)) {
        let ranked = self.0.iter().filter(|record| record.position <= last && record.rank.is_some());
        let kept = ranked.max_by_key(|record| (record.rank, record.index)).copied();
        let replaced = self.0.extract_if(.., |record| record.position <= last && Some(*record) != kept);
        replaced.map(|record| record.index).for_each(free);
    }
}

/// What the snapshots among the records `first..end` have freed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Reclaimed {
    first: usize,
    end: usize,
    replaceable: Replaceable,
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
        let Reclaimed { end, replaceable, bytes, .. } = &mut **self.reclaimed.get_or_insert_default();
        while *end < self.durable_count as usize {
            let free = |index: usize| *bytes += frame_bytes(&self.records[index], self.value_size);
            replaceable.add(*end, retention_of(&self.records[*end]), free);
            *end += 1;
        }
    }
}

/// The records that the snapshots among them have not freed. `None` if they have freed none.
pub fn without_freed<R: Clone>(records: &[R], retention_of: impl Fn(&R) -> Retention) -> Option<Vec<R>> {
    let mut replaceable = Replaceable::default();
    let mut is_freed = Vec::new();
    for (index, record) in records.iter().enumerate() {
        replaceable.add(index, retention_of(record), |freed| {
            is_freed.resize(records.len(), false);
            is_freed[freed] = true;
        });
    }
    let kept = records.iter().zip(&is_freed).filter(|(_, is_freed)| !**is_freed);
    (!is_freed.is_empty()).then(|| kept.map(|(record, _)| record.clone()).collect())
}
