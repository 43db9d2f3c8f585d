//! Adapts the timing wheel's *tick* (the time span of a bucket, a power of two in ns) to the sizes of recently sorted buckets.
//!
//! The tick affects only speed, never order. Changing it rebuilds the wheel. To amortise the rebuild, the tick changes only after
//! at least as many entries have been observed as are currently pending.

use std::cmp::Ordering;

/// If buckets have fewer entries than this on average, they are too narrow.
const ENTRIES_PER_BUCKET_MIN: u64 = 8;
/// If buckets have more distinct times than this on average, they are too wide.
const TIMES_PER_BUCKET_MAX: u64 = 64;
/// The base-2 logarithm of the target number of entries per bucket.
const TARGET_ENTRIES_LOG2: u32 = 4;
/// The minimum number of entries to observe before the tick may change.
const SAMPLE_ENTRIES_MIN: u64 = 512;
/// A tick of 1 ns. A tick is stored as the position of the lowest key bit that distinguishes buckets; time starts at bit 64.
const BIT_MIN: u32 = 64;
/// A tick of 2^56 ns, which is over two years.
const BIT_MAX: u32 = 64 + 56;
/// The initial tick: 2^10 ns.
const INITIAL_BIT: u32 = 64 + 10;

/// The current tick, and statistics of the buckets opened since the last decision.
#[derive(Clone, Debug)]
pub(super) struct Tick {
    bit: u32,
    buckets: u64,
    entries: u64,
    /// The number of distinct times among `entries`. Narrowing a bucket cannot separate entries with equal times.
    times: u64,
    /// Multiplies the sample size required for a change. Doubles whenever a change reverses the previous change, so that the tick
    /// stops oscillating even if no width suits the event times.
    sample_size_factor: u64,
    /// The direction of the last decision: wider, narrower or unchanged.
    last_direction: Ordering,
}

impl Tick {
    pub(super) const fn new() -> Self {
        Self { bit: INITIAL_BIT, buckets: 0, entries: 0, times: 0, sample_size_factor: 1, last_direction: Ordering::Equal }
    }

    /// The lowest bit of the key that differs between two buckets.
    #[inline]
    pub(super) fn bit(&self) -> u32 {
        self.bit
    }

    /// Records that a bucket with this many entries and distinct times was opened.
    #[inline]
    pub(super) fn record_bucket(&mut self, entries: usize, times: usize) {
        self.buckets += 1;
        self.entries += entries as u64;
        self.times += times as u64;
    }

    /// Records a push into the middle of the open bucket, which is evidence that buckets are too wide.
    #[inline]
    pub(super) fn record_late_entry(&mut self) {
        self.times += 1;
    }

    /// The number of entries and buckets observed since the last decision.
    #[cfg(test)]
    pub(super) fn counts(&self) -> (u64, u64) {
        (self.entries, self.buckets)
    }

    /// Whether there is enough data for a decision, given the number of pending entries.
    #[inline]
    pub(super) fn has_enough_samples(&self, pending: usize) -> bool {
        self.entries >= self.sample_size_factor * (pending as u64).max(SAMPLE_ENTRIES_MIN)
    }

    /// Decides on the tick and resets the statistics. Returns whether the tick changed.
    #[cold]
    #[inline(never)]
    pub(super) fn adapt(&mut self) -> bool {
        let (entries, times) = (self.entries / self.buckets, self.times / self.buckets);
        let bit = if times > TIMES_PER_BUCKET_MAX {
            self.bit.saturating_sub(times.ilog2() - TARGET_ENTRIES_LOG2).max(BIT_MIN)
        } else if self.entries * 4 < self.buckets * 5 {
            // Nearly all buckets hold a single entry, so the spacing of entries is unknown. Widen by one level (a factor of 256).
            (self.bit + 8).min(BIT_MAX)
        } else if entries < ENTRIES_PER_BUCKET_MIN {
            (self.bit + TARGET_ENTRIES_LOG2 - entries.max(1).ilog2()).min(BIT_MAX)
        } else {
            self.bit
        };
        let direction = bit.cmp(&self.bit);
        self.sample_size_factor = match direction {
            Ordering::Equal => 1,
            _ if direction == self.last_direction.reverse() => (self.sample_size_factor * 2).min(1 << 20),
            _ => self.sample_size_factor,
        };
        (self.bit, self.buckets, self.entries, self.times, self.last_direction) = (bit, 0, 0, 0, direction);
        direction.is_ne()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks by how many bits the tick changes after a run of buckets with `entries` entries at `times` distinct times.
    fn check(entries: usize, times: usize, expected_change: i32) {
        let mut tick = Tick::new();
        while !tick.has_enough_samples(1_000) {
            tick.record_bucket(entries, times);
        }
        let changed = tick.adapt();
        assert_eq!(tick.bit() as i32 - INITIAL_BIT as i32, expected_change, "{entries} entries, {times} times per bucket");
        assert_eq!(changed, expected_change != 0);
        assert!(!tick.has_enough_samples(1), "a decision resets the statistics");
    }

    #[test]
    fn narrow_buckets_are_widened_and_wide_ones_narrowed() {
        check(1, 1, 8);
        check(2, 2, 3);
        check(4, 4, 2);
        check(7, 7, 2);
        check(8, 8, 0);
        check(64, 64, 0);
        check(65, 65, -2);
        check(1_024, 1_024, -6);
        check(1_000_000, 1_000_000, -10);
        check(1_000_000, 1, 0);
    }

    #[test]
    fn changes_that_reverse_each_other_become_rarer() {
        let mut tick = Tick::new();
        let mut entries_per_change = Vec::new();
        for round in 0..6 {
            let bit_before = tick.bit();
            let mut entries = 0;
            while !tick.has_enough_samples(1_000) {
                let size = if round % 2 == 0 { 1 } else { 500 };
                tick.record_bucket(size, size);
                entries += size;
            }
            tick.adapt();
            entries_per_change.push(entries / 1_000);
            assert_ne!(tick.bit(), bit_before);
        }
        assert_eq!(entries_per_change, [1, 1, 2, 4, 8, 16]);
    }
}
