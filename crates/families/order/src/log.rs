//! A write-ahead log that defers actions until their records are durable. To *force* the log is to fsync it.

use quorate::journal::{Journal, SyncQueue};
pub(super) use quorate::lost_disk::{detect_lost_disk, is_disk_lost};
use quorate_engine::{Actor, Context};

/// One node's log, with a queue of actions that wait for the disk. A typical action sends a message, which must not leave the
/// node until the state change that the message reveals is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Log<Action> {
    journal: Journal,
    deferred_actions: SyncQueue<Action>,
    /// The 1-based position of the last record that must be forced, or 0 if there is no such record.
    position_to_force: u64,
}

impl<Action> Default for Log<Action> {
    fn default() -> Log<Action> {
        Log::recovered(0)
    }
}

impl<Action> Log<Action> {
    /// Creates the log after a restart that read `record_count` records from disk.
    pub(super) fn recovered(record_count: usize) -> Log<Action> {
        Log { journal: Journal::recovered(record_count), deferred_actions: SyncQueue::default(), position_to_force: 0 }
    }

    /// Appends a record, which the next [`Log::force_if_needed`] makes durable.
    pub(super) fn append<A: Actor>(&mut self, ctx: &mut Context<'_, A>, record: A::Record) {
        self.position_to_force = self.journal.append(ctx, record);
    }

    /// Appends a record and defers `action`. [`Log::pop_ready_action`] returns the action once the record is durable.
    pub(super) fn append_and_defer<A: Actor>(&mut self, ctx: &mut Context<'_, A>, record: A::Record, action: Action) {
        self.append(ctx, record);
        self.defer_until_durable(action);
    }

    /// Appends a record without requesting a forced write, for records that a crash may safely lose.
    pub(super) fn append_unforced<A: Actor>(&mut self, ctx: &mut Context<'_, A>, record: A::Record) {
        self.journal.append(ctx, record);
    }

    /// Defers `action` until all records appended so far, except unforced ones, are durable.
    pub(super) fn defer_until_durable(&mut self, action: Action) {
        self.deferred_actions.push_after(self.position_to_force, action);
    }

    /// Removes and returns the oldest deferred action, if the records that it waits for are durable.
    pub(super) fn pop_ready_action(&mut self) -> Option<Action> {
        self.deferred_actions.pop_durable(&self.journal)
    }

    /// Starts a forced write if one is needed and none is in progress.
    pub(super) fn force_if_needed<A: Actor>(&mut self, ctx: &mut Context<'_, A>) {
        if self.position_to_force > self.journal.durable_count() {
            self.journal.sync_if_idle(ctx);
        }
    }

    /// Handles a completed forced write: the first `upto` records are now durable.
    pub(super) fn handle_synced(&mut self, upto: u64) {
        self.journal.synced(upto);
    }
}
