//! The write-ahead log that the counter shares with the embedded Raft server. Each of the two writers counts only its own
//! records, so this module translates a synced position in the shared log into a position for each writer.

use super::message::Record;
use super::node::Ctx;
use quorate::journal::Journal;
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct SharedLog {
    /// Tracks which of the counter's own records are appended and durable.
    pub(super) counter_journal: Journal,
    pub(super) durable_raft_count: u64,
    /// The writer of each record that is not durable yet, in order.
    pending_writers: VecDeque<Writer>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Writer {
    Counter,
    Raft,
}

impl SharedLog {
    /// Creates the log after a restart from the number of records recovered for each writer. All of these records are durable.
    pub(super) fn recovered(counter_record_count: usize, raft_record_count: usize) -> SharedLog {
        SharedLog {
            counter_journal: Journal::recovered(counter_record_count),
            durable_raft_count: raft_record_count as u64,
            pending_writers: VecDeque::new(),
        }
    }

    pub(super) fn append_counter_record(&mut self, ctx: &mut Ctx<'_>, record: Record) {
        self.counter_journal.append(ctx, record);
        self.pending_writers.push_back(Writer::Counter);
    }

    pub(super) fn note_raft_appends(&mut self, count: u64) {
        self.pending_writers.extend((0..count).map(|_| Writer::Raft));
    }

    /// Handles a completed sync: the first `durable_count` records of the shared log are durable.
    pub(super) fn handle_synced(&mut self, durable_count: u64) {
        let mut durable_counter_count = self.counter_journal.durable_count();
        let newly_durable_count = durable_count.saturating_sub(durable_counter_count + self.durable_raft_count) as usize;
        for writer in self.pending_writers.drain(..newly_durable_count.min(self.pending_writers.len())) {
            match writer {
                Writer::Counter => durable_counter_count += 1,
                Writer::Raft => self.durable_raft_count += 1,
            }
        }
        self.counter_journal.synced(durable_counter_count);
    }
}
