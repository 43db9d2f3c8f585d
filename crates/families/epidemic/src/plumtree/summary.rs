//! Lets two neighbours compare what they have delivered with a few bytes, although broadcasts are on their way all the time.
//!
//! Each entry has a Lamport time. A summary covers the entries up to the highest time that its sender knew one heartbeat earlier.
//! Those have usually reached both neighbours, so their summaries differ only after a loss.

use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Summary {
    upto: u32,
    digest: u64,
}

/// The digests of the delivered entries, summed by their Lamport times.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Digests {
    by_time: ChunkMap<u32, u64>,
    total: u64,
    /// The highest time at the previous heartbeat.
    settled: u32,
}

impl Digests {
    pub(super) fn add(&mut self, time: u32, digest: u64) {
        let sum = self.by_time.entry(time).or_default();
        *sum = sum.wrapping_add(digest);
        self.total = self.total.wrapping_add(digest);
    }

    pub(super) fn total(&self) -> u64 {
        self.total
    }

    pub(super) fn highest_time(&self) -> u32 {
        self.by_time.last_key_value().map_or(0, |(time, _)| *time)
    }

    fn summary(&self, upto: u32) -> Summary {
        let later = self.by_time.range(upto..).filter(|(time, _)| **time > upto);
        Summary { upto, digest: later.fold(self.total, |sum, (_, digest)| sum.wrapping_sub(*digest)) }
    }

    /// Call this once in each interval of heartbeats.
    pub(super) fn next_summary(&mut self) -> Summary {
        let summary = self.summary(self.settled);
        self.settled = self.highest_time();
        summary
    }

    pub(super) fn matches(&self, summary: Summary) -> bool {
        self.summary(summary.upto) == summary
    }
}
