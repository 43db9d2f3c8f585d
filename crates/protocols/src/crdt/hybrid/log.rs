//! The write-ahead log that the counter shares with the embedded Raft server. Each of the two writers counts only its own
//! records, so this module translates a synced position in the shared log into a position for each writer.

use super::message::Record;
use super::node::Ctx;
use crate::replication::journal::Journal;
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct SharedLog {
    /// Tracks which of the counter's own records are appended and durable.
    pub(super) counter_journal: Journal,
    pub(super) durable_raft_records: u64,
    /// The writer of each record that is not durable yet, in order.
    pending_writers: VecDeque<Writer>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Writer {
    Counter,
    Raft,
}

impl SharedLog {
    /// The state after a restart, given how many records of each writer were recovered. All of them are durable.
    pub(super) fn recovered(counter_records: usize, raft_records: usize) -> SharedLog {
        SharedLog {
            counter_journal: Journal::recovered(counter_records),
            durable_raft_records: raft_records as u64,
            pending_writers: VecDeque::new(),
        }
    }

    pub(super) fn append_counter_record(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.counter_journal.append(ctx, record);
        self.pending_writers.push_back(Writer::Counter);
    }

    pub(super) fn record_raft_appends(&mut self, count: u64) {
        self.pending_writers.extend((0..count).map(|_| Writer::Raft));
    }

    /// Handles a completed sync: the first `durable_count` records of the shared log are durable.
    pub(super) fn synced(&mut self, durable_count: u64) {
        let mut durable_counter_records = self.counter_journal.durable();
        let newly_durable = durable_count.saturating_sub(durable_counter_records + self.durable_raft_records) as usize;
        for writer in self.pending_writers.drain(..newly_durable.min(self.pending_writers.len())) {
            match writer {
                Writer::Counter => durable_counter_records += 1,
                Writer::Raft => self.durable_raft_records += 1,
            }
        }
        self.counter_journal.synced(durable_counter_records);
    }
}
