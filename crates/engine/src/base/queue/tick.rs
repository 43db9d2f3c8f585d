//! Adapts the timing wheel's *tick*: the time span of a bucket, a power of two in ns.
//!
//! Wide buckets are cheap to sort, and spare their entries a cascade. But a *late* entry, one that is pushed into the middle of
//! the open bucket, must go through a heap. So buckets grow until they are large or get about one late entry each.
//!
//! The tick affects only speed, never order. Changing it rebuilds the wheel, so a change requires a sample of entries that is
//! proportional to the number of pending ones.

/// Buckets with fewer entries than this on average are widened, even if that causes late entries.
const MEAN_ENTRIES_MIN: u64 = 8;
/// Buckets with at most this many entries on average, late ones included, are not narrowed to avoid late entries.
const SMALL_ENTRIES_MAX: u64 = 24;
/// Larger buckets are narrowed if they get more late entries than this on average. One costs about as much as opening a bucket.
const MEAN_LATE_ENTRIES_MAX: u64 = 3;
/// Without late entries, buckets are widened to this mean size, unless the largest would exceed [`LARGEST_ENTRIES_TARGET`].
const MEAN_ENTRIES_TARGET: u64 = 128;
const LARGEST_ENTRIES_TARGET: u64 = 2_048;
/// The minimum number of entries to observe before the tick may change.
const SAMPLE_ENTRIES_MIN: u64 = 512;
/// A tick of 1 ns. A tick is stored as the position of the lowest key bit that distinguishes buckets; time starts at bit 64.
const BIT_MIN: u32 = 64;
/// A tick of 2^56 ns, which is over two years.
const BIT_MAX: u32 = 64 + 56;
/// The initial tick: 2^10 ns.
const INITIAL_BIT: u32 = 64 + 10;

/// The current tick, and the data for the next decision.
#[derive(Clone, Debug)]
pub(super) struct Tick {
    bit: u32,
    sample: Sample,
    /// Whether the last change widened the buckets.
    has_widened: bool,
    /// Multiplies the sample size after the buckets were narrowed. It grows whenever a widening has to be undone, so that the
    /// tick stops oscillating even if no width suits the event times.
    backoff_factor: u64,
}

/// Statistics of the buckets that were opened since the last decision.
#[derive(Clone, Default, Debug)]
struct Sample {
    buckets: u64,
    entries: u64,
    late_entries: u64,
    /// The size of the largest bucket. With bursts, the mean says little about the buckets that most entries are in.
    entries_max: u64,
    /// The buckets that were too large to sort, and their entries. `buckets` and `entries` include them.
    oversized_buckets: u64,
    oversized_entries: u64,
}

impl Tick {
    pub(super) fn new() -> Self {
        Self { bit: INITIAL_BIT, sample: Sample::default(), has_widened: false, backoff_factor: 1 }
    }

    /// The widest tick that is at most `span_ns` long, but not narrower than the initial one.
    pub(super) fn spanning(span_ns: u64) -> Self {
        Self { bit: (BIT_MIN + span_ns.max(1).ilog2()).clamp(INITIAL_BIT, BIT_MAX), ..Self::new() }
    }

    /// The lowest bit of the key that differs between two buckets.
    #[inline]
    pub(super) fn bit(&self) -> u32 {
        self.bit
    }

    /// Records that a bucket with this many entries was opened.
    #[inline]
    pub(super) fn record_bucket(&mut self, entries: usize) {
        self.sample.buckets += 1;
        self.sample.entries += entries as u64;
        self.sample.entries_max = self.sample.entries_max.max(entries as u64);
    }

    /// Records a bucket that is too large to sort, and that a narrower tick would split.
    pub(super) fn record_oversized_bucket(&mut self, entries: usize) {
        self.record_bucket(entries);
        self.sample.oversized_buckets += 1;
        self.sample.oversized_entries += entries as u64;
    }

    /// Records a push into the middle of the open bucket, which is evidence that buckets are too wide.
    #[inline]
    pub(super) fn record_late_entry(&mut self) {
        self.sample.late_entries += 1;
    }

    /// Whether there is enough data for a decision, given the number of pending entries.
    #[inline]
    pub(super) fn has_enough_samples(&self, pending: usize) -> bool {
        let factor = if self.has_widened { 1 } else { self.backoff_factor };
        self.sample.entries + self.sample.late_entries >= factor * (pending as u64 / 8).max(SAMPLE_ENTRIES_MIN)
    }

    /// Decides on the tick and starts a new sample. Returns whether the tick changed.
    #[cold]
    #[inline(never)]
    pub(super) fn adapt(&mut self) -> bool {
        let doublings = std::mem::take(&mut self.sample).doublings();
        let bit = self.bit.saturating_add_signed(doublings).clamp(BIT_MIN, BIT_MAX);
        if bit == self.bit {
            return false;
        }
        if self.has_widened && doublings < 0 {
            self.backoff_factor = (16 * self.backoff_factor).min(1 << 12);
        }
        (self.bit, self.has_widened) = (bit, doublings > 0);
        true
    }
}

impl Sample {
    /// How often the width of buckets should be doubled; negative if it should be halved.
    fn doublings(&self) -> i32 {
        let log2_of_ratio = |a: u64, b: u64| a.max(1).ilog2() as i32 - b.max(1).ilog2() as i32;
        let mean_entries = self.entries / self.buckets.max(1);
        let is_small = (self.entries + self.late_entries) / self.buckets.max(1) <= SMALL_ENTRIES_MAX;
        // A doubling gives a bucket twice as many entries, and twice the share of late ones.
        let to_one_late_entry = (self.late_entries > 0).then(|| log2_of_ratio(self.buckets, self.late_entries) / 2);
        if self.oversized_entries * 2 > self.entries {
            log2_of_ratio(LARGEST_ENTRIES_TARGET, self.oversized_entries / self.oversized_buckets)
        } else if self.late_entries > MEAN_LATE_ENTRIES_MAX * self.buckets && !is_small {
            to_one_late_entry.unwrap_or(0).min(-1)
        } else if self.entries * 4 < self.buckets * 5 {
            // Nearly all buckets hold a single entry, so the spacing of entries is unknown. Widen by one level.
            8
        } else if mean_entries < MEAN_ENTRIES_MIN {
            log2_of_ratio(2 * MEAN_ENTRIES_MIN, mean_entries)
        } else {
            let to_mean_target = log2_of_ratio(MEAN_ENTRIES_TARGET, mean_entries);
            let to_largest_target = log2_of_ratio(LARGEST_ENTRIES_TARGET, self.entries_max);
            to_mean_target.min(to_largest_target).min(to_one_late_entry.unwrap_or(i32::MAX)).max(0)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records equal buckets until the tick can decide. Returns their total size, and by how many bits the tick changed.
    fn decide(tick: &mut Tick, entries: usize, late_entries: usize) -> (usize, i32) {
        let (bit_before, mut total) = (tick.bit(), 0);
        while !tick.has_enough_samples(1_000) {
            if entries > 10_000 {
                tick.record_oversized_bucket(entries)
            } else {
                tick.record_bucket(entries)
            }
            (0..late_entries).for_each(|_| tick.record_late_entry());
            total += entries;
        }
        assert_eq!(tick.adapt(), tick.bit() != bit_before);
        assert!(!tick.has_enough_samples(1), "a decision starts a new sample");
        (total, tick.bit() as i32 - bit_before as i32)
    }

    #[test]
    fn buckets_grow_until_they_are_large_or_get_late_entries() {
        let cases = [(1, 0, 8), (2, 0, 3), (7, 7, 2), (8, 0, 4), (8, 1, 0), (12, 12, 0), (64, 0, 1), (128, 0, 0), (4_000, 3, 0)];
        let too_wide = [(64, 4, -1), (4_000, 64, -3), (16_384, 0, -3), (1_000_000, 0, -8)];
        for (entries, late_entries, change) in cases.into_iter().chain(too_wide) {
            assert_eq!(decide(&mut Tick::new(), entries, late_entries).1, change, "{entries} entries, {late_entries} late");
        }
    }

    #[test]
    fn a_widening_that_had_to_be_undone_is_tried_ever_more_rarely() {
        let mut tick = Tick::new();
        for expected_entries in [512, 16 * 512, 256 * 512] {
            assert_eq!(decide(&mut tick, 64, 0), (expected_entries, 1));
            assert_eq!(decide(&mut tick, 128, 4), (512, -1));
        }
    }
}
