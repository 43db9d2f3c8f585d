//! Tracks which records of a node's write-ahead log are durable (Gray, "Notes on data base operating systems", 1978), and batches
//! forced writes (fsyncs). With group commit (DeWitt et al., "Implementation techniques for main memory database systems", SIGMOD
//! 1984), only one forced write is in flight at a time, and the next one covers all records appended in the meantime.

use quorate_engine::{Actor, Context};
use std::collections::VecDeque;

/// Tracks how much of a node's log is durable. All counts are absolute: they include every record ever appended.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Journal {
    /// Number of appended records. Invariant: `durable <= forcing <= appended`.
    appended: u64,
    /// Number of records that will be durable when the forced write in flight completes. Equals `durable` if none is in flight.
    forcing: u64,
    /// Number of durable records.
    durable: u64,
}

impl Journal {
    /// Creates the journal after a restart. `records` is the number of records recovered from disk.
    pub fn recovered(records: usize) -> Journal {
        let records = records as u64;
        Journal { appended: records, forcing: records, durable: records }
    }

    /// A journal with a forced write in progress that covers all records.
    #[cfg(test)]
    pub fn writing(durable: u64, appended: u64) -> Journal {
        Journal { appended, forcing: appended, durable }
    }

    /// Appends a record and returns its 1-based number.
    pub fn append<A: Actor>(&mut self, ctx: &mut Context<'_, A>, record: A::Record) -> u64 {
        ctx.append(record);
        self.appended += 1;
        self.appended
    }

    /// Starts a forced write, unless one is in flight or all records are durable. Returns whether a write was started.
    pub fn sync_if_idle<A: Actor>(&mut self, ctx: &mut Context<'_, A>) -> bool {
        let must_start = self.is_idle() && self.durable < self.appended;
        if must_start {
            self.sync_now(ctx);
        }
        must_start
    }

    /// Calls [`Journal::sync_if_idle`] if `group_commit` is set, and [`Journal::sync_now`] otherwise.
    pub fn request_sync<A: Actor>(&mut self, ctx: &mut Context<'_, A>, group_commit: bool) {
        if group_commit {
            self.sync_if_idle(ctx);
        } else {
            self.sync_now(ctx);
        }
    }

    /// Starts a forced write even if another is in flight, bypassing group commit.
    pub fn sync_now<A: Actor>(&mut self, ctx: &mut Context<'_, A>) {
        ctx.sync();
        self.forcing = self.appended;
    }

    /// Records that the first `upto` records have become durable.
    pub fn synced(&mut self, upto: u64) {
        self.durable = self.durable.max(upto);
        self.forcing = self.forcing.max(self.durable);
    }

    /// Whether no forced write is in progress.
    pub fn is_idle(&self) -> bool {
        self.forcing == self.durable
    }

    pub fn appended_count(&self) -> u64 {
        self.appended
    }

    /// Whether all records are durable.
    pub fn is_durable(&self) -> bool {
        self.durable == self.appended
    }

    pub fn durable_count(&self) -> u64 {
        self.durable
    }
}

/// A FIFO queue of actions that are deferred until the records appended before them are durable.
///
/// ```
/// # use quorate_harness::journal::{Journal, SyncQueue};
/// let journal = Journal::recovered(1);
/// let mut waiting = SyncQueue::default();
/// waiting.push_after(1, "acknowledge entry 1");
/// waiting.push_after(2, "acknowledge entry 2");
///
/// // Only the recovered record is on disk.
/// assert_eq!(waiting.pop_durable(&journal), Some("acknowledge entry 1"));
/// assert_eq!(waiting.pop_durable(&journal), None);
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SyncQueue<T> {
    /// Entries are (number of the awaited record, action). Invariant: record numbers never decrease.
    queue: VecDeque<(u64, T)>,
}

impl<T> Default for SyncQueue<T> {
    fn default() -> SyncQueue<T> {
        SyncQueue { queue: VecDeque::new() }
    }
}

impl<T> SyncQueue<T> {
    /// Adds an action that waits for all records appended so far.
    pub fn push(&mut self, journal: &Journal, action: T) {
        self.queue.push_back((journal.appended_count(), action));
    }

    /// Adds an action that waits for record number `record`, which must not be lower than the record of the previous action.
    pub fn push_after(&mut self, record: u64, action: T) {
        debug_assert!(self.queue.back().is_none_or(|(last, _)| *last <= record), "record {record} is queued out of order");
        self.queue.push_back((record, action));
    }

    /// Removes the next action whose record is durable.
    pub fn pop_durable(&mut self, journal: &Journal) -> Option<T> {
        let (record, _) = self.queue.front()?;
        if *record > journal.durable_count() {
            return None;
        }
        self.queue.pop_front().map(|(_, action)| action)
    }

    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }
}
