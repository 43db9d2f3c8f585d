//! A node's log, and the rows in it. A record takes effect when it is durable, so a crash never undoes a value that was read.

use super::{CachingActor, Event, Receipt, Row, Write};
use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(crate) enum Record {
    /// A write at the database that owns the key. The order of these records gives the versions.
    Write(Write),
    /// A row that a replica database received from the owner.
    Replicated { key: u32, row: Row },
    /// A client of this node wrote this version, so later reads must not return an older one.
    Marker { key: u32, version: u32 },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Unsynced<T> {
    Record(Record),
    Action(T),
}

/// A consequence of a forced write.
pub(crate) enum Synced<T> {
    Changed { key: u32, version: u32 },
    Action(T),
}

/// `T` describes an action that waits for the log, such as an acknowledgement.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Database<T> {
    journal: Journal,
    unsynced: SyncQueue<Unsynced<T>>,
    rows: ChunkMap<u32, Row>,
    logged_operations: ChunkSet<OpId>,
}

impl<T> Default for Database<T> {
    fn default() -> Database<T> {
        Database::recovered(&[])
    }
}

impl<T> Database<T> {
    pub(crate) fn recovered(records: &[Record]) -> Database<T> {
        let mut database = Database {
            journal: Journal::recovered(records.len()),
            unsynced: SyncQueue::default(),
            rows: ChunkMap::new(),
            logged_operations: ChunkSet::new(),
        };
        for record in records {
            database.apply(*record);
            if let Record::Write(write) = record {
                database.logged_operations.insert(write.operation);
            }
        }
        database
    }

    pub(crate) fn row(&self, key: u32) -> Row {
        self.rows.get(&key).copied().unwrap_or_default()
    }

    /// Each written key with its version.
    pub(crate) fn versions(&self) -> ChunkMap<u32, u32> {
        self.rows.iter().map(|(key, row)| (*key, row.version)).collect()
    }

    pub(crate) fn receipt(&self, write: Write) -> Receipt {
        let row = self.row(write.key);
        Receipt { version: row.version, is_current: row.value == Some(write.value) }
    }

    /// Appends a record, unless it repeats a write.
    pub(crate) fn append<A: CachingActor>(&mut self, ctx: &mut Context<'_, A>, record: Record) {
        if let Record::Write(write) = record
            && !self.logged_operations.insert(write.operation)
        {
            return;
        }
        self.journal.append(ctx, record);
        self.unsynced.push(&self.journal, Unsynced::Record(record));
    }

    /// Lets `action` wait for all records so far.
    pub(crate) fn defer(&mut self, action: T) {
        self.unsynced.push(&self.journal, Unsynced::Action(action));
    }

    pub(crate) fn synced(&mut self, upto: u64) {
        self.journal.synced(upto);
    }

    /// Starts a forced write if one is needed, and applies durable records up to the next one with a consequence.
    pub(crate) fn advance<A: CachingActor>(&mut self, ctx: &mut Context<'_, A>) -> Option<Synced<T>> {
        self.journal.sync_if_idle(ctx);
        loop {
            let record = match self.unsynced.pop_durable(&self.journal)? {
                Unsynced::Action(action) => return Some(Synced::Action(action)),
                Unsynced::Record(record) => record,
            };
            let Some((key, version)) = self.apply(record) else { continue };
            if let Record::Write(Write { value, .. }) = record {
                ctx.fact(Event::Committed { key, value, version });
            }
            return Some(Synced::Changed { key, version });
        }
    }

    /// Returns the changed key and its new version.
    fn apply(&mut self, record: Record) -> Option<(u32, u32)> {
        let (key, row) = match record {
            Record::Write(Write { key, value, .. }) => (key, Row { value: Some(value), version: self.row(key).version + 1 }),
            Record::Replicated { key, row } => (key, row),
            Record::Marker { .. } => return None,
        };
        self.rows.insert(key, row);
        Some((key, row.version))
    }
}

/// Raises the version of `key` to at least `version`. Returns whether it was lower.
pub(crate) fn raise_version(versions: &mut ChunkMap<u32, u32>, key: u32, version: u32) -> bool {
    let known = versions.entry(key).or_default();
    let was_lower = *known < version;
    *known = version.max(*known);
    was_lower
}
