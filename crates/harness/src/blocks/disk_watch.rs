//! Detects a hung disk. A server with a hung disk still sends heartbeats, so its peers keep following it although it cannot
//! persist anything.

use crate::blocks::journal::Journal;

/// A disk is considered hung after this many failure-detection timeouts without a completed write. The factor is high because
/// failover interrupts the service, which is not worth it for a disk that is merely slow, even by a factor of 100.
const TIMEOUTS_UNTIL_HUNG: u32 = 10;

/// Tracks whether the local disk makes progress. It counts checks rather than elapsed time, so that a process pause is not
/// mistaken for a disk stall.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct DiskWatch {
    /// Number of durable records at the last check.
    durable: u64,
    /// Number of consecutive checks that found a write in flight and no progress since the previous check.
    stalled_checks: u32,
}

impl DiskWatch {
    /// Checks the disk. Must be called at regular intervals.
    pub fn check(&mut self, journal: &Journal) {
        let is_stalled = !journal.is_idle() && journal.durable_count() == self.durable;
        self.stalled_checks = if is_stalled { self.stalled_checks.saturating_add(1) } else { 0 };
        self.durable = journal.durable_count();
    }

    /// Whether the disk is hung. `checks_per_timeout` is the failure-detection timeout, expressed as a number of checks.
    pub fn is_hung(&self, checks_per_timeout: u32) -> bool {
        self.stalled_checks / TIMEOUTS_UNTIL_HUNG >= checks_per_timeout
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_hangs_when_no_write_finishes_for_ten_timeouts() {
        let mut disk = DiskWatch::default();
        let mut is_hung = |durable: u64, appended: u64, checks: u32| {
            (0..checks).for_each(|_| disk.check(&Journal::writing(durable, appended)));
            disk.is_hung(1)
        };
        assert!(!is_hung(1, 2, 10), "the first check only records the number of durable records");
        assert!(is_hung(1, 2, 1));
        assert!(!is_hung(2, 3, 10), "a write has completed, so the disk is merely slow");
        assert!(!is_hung(3, 3, 20), "there is nothing to write");
        assert!(!is_hung(3, 4, 9));
        assert!(is_hung(3, 4, 1));
    }
}
