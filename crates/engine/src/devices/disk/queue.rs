//! A disk's queue of pending forced writes (`fsync`). The disk completes one write at a time, in FIFO order.

use crate::base::chain::Chain;
use crate::base::service::Server;
use crate::base::time::{Nanos, Time};
use crate::devices::disk::DiskLoad;
use std::collections::VecDeque;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PendingSync {
    /// The number of records that the write covers, counted from the node's last start.
    pub(crate) upto: u32,
    /// The chain of the event that requested the write.
    pub(crate) chain: Chain,
    /// The node's sequence number for the request, which becomes part of the completion event's ordering key.
    pub(crate) sequence: u32,
    pub(crate) requested_at: Time,
    /// The duration of the write at the disk's normal speed.
    pub(crate) duration: Nanos,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SyncQueue {
    /// The front write is in progress; the others are waiting.
    writes: VecDeque<PendingSync>,
    /// Tracks the remaining duration of the write in progress, and the disk's slowdown.
    server: Server,
    /// When the write in progress completes.
    current_done_at: Time,
    pub(crate) load: DiskLoad,
}

impl SyncQueue {
    pub(super) fn new() -> SyncQueue {
        SyncQueue { writes: VecDeque::new(), server: Server::new(), current_done_at: Time::ZERO, load: DiskLoad::default() }
    }

    /// Enqueues a write. Returns `true` if the disk was idle, in which case the caller must start the write.
    #[inline]
    pub(crate) fn push(&mut self, write: PendingSync) -> bool {
        self.writes.push_back(write);
        self.writes.len() == 1
    }

    /// Starts the front write and returns its queueing delay.
    #[inline]
    pub(crate) fn start_first(&mut self, now: Time) -> Option<Nanos> {
        let first_write = self.writes.front()?;
        self.current_done_at = self.server.start_job(now, first_write.duration);
        let wait = now.since(first_write.requested_at);
        self.load.writes += 1;
        self.load.busy = self.load.busy.saturating_add(self.current_done_at.since(now));
        self.load.longest = self.load.longest.max(self.current_done_at.since(now));
        self.load.waited = self.load.waited.saturating_add(wait);
        Some(wait)
    }

    /// Returns the write in progress and its completion time.
    #[inline]
    pub(crate) fn current(&self) -> Option<(PendingSync, Time)> {
        self.writes.front().map(|first| (*first, self.current_done_at))
    }

    /// Dequeues the write in progress if it completes at `now`. Returns `None` for a stale completion event.
    #[inline]
    pub(crate) fn finish(&mut self, now: Time) -> Option<PendingSync> {
        if self.current_done_at != now {
            return None;
        }
        self.server.end_job();
        self.writes.pop_front()
    }

    /// How long each write that has not started yet has been waiting.
    pub(crate) fn wait_times(&self, now: Time) -> impl Iterator<Item = Nanos> + '_ {
        self.writes.iter().skip(1).map(move |write| now.since(write.requested_at))
    }

    /// Scales the duration of writes to `permille` thousandths of normal, including the remainder of the write in progress.
    /// Returns whether the slowdown changed.
    pub(crate) fn set_slowdown(&mut self, now: Time, permille: u32) -> bool {
        self.server.pause(now);
        let changed = self.server.set_slowdown(permille);
        if !self.writes.is_empty() {
            self.current_done_at = self.server.resume(now);
        }
        changed
    }

    /// Removes all writes but keeps the current slowdown.
    pub(super) fn clear(&mut self) {
        self.writes.clear();
        self.server.end_job();
    }
}
