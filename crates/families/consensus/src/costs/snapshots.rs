//! When a server may take, store and send a snapshot (Ongaro's thesis, §5.1).

use super::Judge;
use quorate::costs::Cost;

/// All fields are positions in the log.
#[derive(Clone, Copy, Default)]
pub(crate) struct Snapshots {
    /// The end of the latest snapshot since the server started.
    stored: u64,
    /// The end of the longest snapshot that it has ever had.
    longest: u64,
    /// The server must still have all later entries.
    compacted: u64,
}

impl Snapshots {
    /// A restart loses the tail of the log, and perhaps the latest snapshot.
    pub(crate) fn after_restart(self) -> Snapshots {
        Snapshots { stored: 0, compacted: self.longest, ..self }
    }

    pub(crate) fn take(&mut self, last: u64, interval: Option<u64>, tail: u64, judge: &mut Judge<'_>) {
        let count = last.saturating_sub(self.stored);
        let is_due = interval.is_some_and(|interval| count >= interval);
        judge.require(Cost::Syncs, is_due, format_args!("no snapshot is due after {count} entries"));
        self.compacted = self.compacted.max(last.saturating_sub(tail));
    }

    pub(crate) fn install(&mut self, last: u64) {
        self.compacted = self.compacted.max(last);
    }

    pub(crate) fn store(&mut self, last: u64, judge: &mut Judge<'_>) {
        judge.require(Cost::Syncs, last > self.stored, "it has stored that snapshot already");
        (self.stored, self.longest) = (last, self.longest.max(last));
    }

    /// The recipient is known to have the log up to `held`.
    pub(crate) fn send(self, held: u64, judge: &mut Judge<'_>) {
        judge.require(Cost::Bytes, held < self.compacted, format_args!("the entries after {held} would do"));
    }
}
