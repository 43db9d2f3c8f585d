//! Compares the consumers' logs with the database's.

use super::message::{Record, Write};
use super::options::Settings;
use quorate::prelude::*;

#[derive(Default)]
pub(super) struct Audit {
    /// The position of each write in the order of commits.
    pub positions: ChunkMap<Write, usize>,
    /// The value that each key's consumer has processed last.
    pub last_values: ChunkMap<u32, u64>,
    pub has_lost_disk: bool,
    pub uncommitted: Option<Write>,
    pub committed_twice: Option<Write>,
    pub duplicates: Vec<Write>,
    /// Writes that were first processed after a later write of their key, each with that later write.
    pub reordered: Vec<(Write, Write)>,
    processed: ChunkSet<Write>,
    newest_processed: ChunkMap<u32, (usize, Write)>,
}

impl Audit {
    pub(super) fn new(options: &Settings, records: &[(NodeId, Record)]) -> Audit {
        let mut audit = Audit::default();
        for (position, (_, record)) in records.iter().enumerate() {
            if let Record::Committed(row) = record
                && audit.positions.insert(row.write, position).is_some()
            {
                audit.committed_twice.get_or_insert(row.write);
            }
        }
        for (node, record) in records {
            match record {
                Record::Processed(write) if options.consumer_of(write.key) == *node => audit.add_processed(*write),
                Record::Reset => audit.forget(|key| options.consumer_of(key) == *node),
                _ => {}
            }
        }
        audit
    }

    pub(super) fn undelivered(&self) -> impl Iterator<Item = &Write> {
        self.positions.keys().filter(|write| !self.processed.contains(write))
    }

    fn add_processed(&mut self, write: Write) {
        self.last_values.insert(write.key, write.value);
        if !self.processed.insert(write) {
            return self.duplicates.push(write);
        }
        match (self.positions.get(&write), self.newest_processed.get(&write.key)) {
            (None, _) => _ = self.uncommitted.get_or_insert(write),
            (Some(position), Some((newest_position, newest))) if position < newest_position => {
                self.reordered.push((write, *newest))
            }
            (Some(position), _) => _ = self.newest_processed.insert(write.key, (*position, write)),
        }
    }

    fn forget(&mut self, is_lost: impl Fn(u32) -> bool) {
        self.has_lost_disk = true;
        self.processed.retain(|write| !is_lost(write.key));
        self.newest_processed.retain(|key, _| !is_lost(*key));
        self.last_values.retain(|key, _| !is_lost(*key));
    }
}
