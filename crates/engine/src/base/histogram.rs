//! Log-linear histograms of durations: 16 buckets per power of two, at most 8 KiB. Values are accurate to 6.25 %.

use crate::base::time::Nanos;
use std::ops::Range;

/// A histogram grows by this many buckets at a time.
const GROWTH_STEP_BUCKETS: usize = 64;

/// A histogram of durations in ns.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Histogram {
    // Invariant: the length is the smallest multiple of `GROWTH_STEP_BUCKETS` that covers the highest bucket in use. An empty
    // histogram therefore allocates nothing, and histograms with equal counts have equal vectors, as the derived `Eq` requires.
    buckets: Vec<u64>,
    longest: Nanos,
    /// The number of values that are in [`EXACT_AS_FLOAT`] and at most `longest`. One comparison then selects the fast path.
    fast_values: u64,
}

impl Histogram {
    pub fn new() -> Histogram {
        Histogram { buckets: Vec::new(), longest: 0, fast_values: 0 }
    }

    #[inline(always)]
    pub fn record(&mut self, value: Nanos) {
        if value.wrapping_sub(EXACT_AS_FLOAT.start) >= self.fast_values {
            return self.record_slow_path(value);
        }
        self.buckets[bucket_via_float(value)] += 1;
    }

    #[cold]
    #[inline(never)]
    fn record_slow_path(&mut self, value: Nanos) {
        self.raise_longest(value);
        let bucket = bucket_of(value);
        if bucket >= self.buckets.len() {
            self.buckets.resize((bucket + 1).next_multiple_of(GROWTH_STEP_BUCKETS), 0);
        }
        self.buckets[bucket] += 1;
    }

    /// Merges the values of `other` into this histogram.
    pub fn add(&mut self, other: &Histogram) {
        self.buckets.resize(self.buckets.len().max(other.buckets.len()), 0);
        self.buckets.iter_mut().zip(&other.buckets).for_each(|(total, count)| *total += count);
        self.raise_longest(other.longest);
    }

    fn raise_longest(&mut self, value: Nanos) {
        self.longest = self.longest.max(value);
        self.fast_values = self.longest.saturating_add(1).min(EXACT_AS_FLOAT.end).saturating_sub(EXACT_AS_FLOAT.start);
    }

    pub fn count(&self) -> u64 {
        self.buckets.iter().sum()
    }

    /// The quantile `q`, as the upper bound of its bucket: at most 6.25 % above the exact value, and exact for `q` = 1. `None` if
    /// the histogram is empty.
    pub fn quantile(&self, q: f64) -> Option<Nanos> {
        let count = self.count();
        let rank = ((q * count as f64).ceil() as u64).clamp(1, count.max(1));
        let count_above = count.checked_sub(rank)?;
        let mut count_from_top = 0;
        // Most of the low buckets are empty, so the search begins at the top.
        let quantile_bucket = self.buckets.iter().rposition(|bucket| {
            count_from_top += bucket;
            count_from_top > count_above
        });
        quantile_bucket.map(|bucket| upper_bound(bucket).min(self.longest))
    }
}

/// Statistics of queueing times. An item that did not wait is recorded as 0.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct WaitTimes {
    /// The histogram of the waits, in ns.
    pub spread: Histogram,
    /// The longest wait, in ns.
    pub longest: Nanos,
    /// The sum of all waits, in ns.
    pub total: u128,
}

impl WaitTimes {
    /// The mean wait in seconds; `None` if nothing was recorded.
    pub fn mean_s(&self) -> Option<f64> {
        let count = self.spread.count();
        (count > 0).then(|| self.total as f64 / 1e9 / count as f64)
    }

    #[inline]
    pub fn record(&mut self, wait: Nanos) {
        // Most items do not wait.
        if let (0, Some(count)) = (wait, self.spread.buckets.first_mut()) {
            return *count += 1;
        }
        self.spread.record(wait);
        self.longest = self.longest.max(wait);
        self.total += u128::from(wait);
    }
}

/// The values for which [`bucket_via_float`] is valid.
const EXACT_AS_FLOAT: Range<Nanos> = 16..1 << f64::MANTISSA_DIGITS;

/// Returns the same index as [`bucket_of`], but is faster on x86-64, where `ilog2` is slow.
#[inline]
fn bucket_via_float(value: Nanos) -> usize {
    // The top 16 bits of the float are the exponent, biased by 1023, and the first four bits of the fraction.
    ((value as i64 as f64).to_bits() >> 48) as usize - (1023 + 3) * 16
}

/// The index of a value's bucket. Each value below 16 has its own bucket.
#[inline]
fn bucket_of(value: Nanos) -> usize {
    if value < 16 {
        return value as usize;
    }
    let exponent = value.ilog2() as usize;
    (exponent - 3) * 16 + (value >> (exponent - 4) & 15) as usize
}

/// The largest value that falls into a bucket.
fn upper_bound(bucket: usize) -> Nanos {
    if bucket < 16 {
        return bucket as u64;
    }
    let (exponent, sub_bucket) = (bucket / 16 + 3, (bucket % 16) as u64);
    ((16 + sub_bucket) << (exponent - 4)) + ((1u64 << (exponent - 4)) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_upper_bound_of_a_bucket_is_within_a_sixteenth_of_its_values() {
        let values = (0..64).flat_map(|bit| [1u64 << bit, (1u64 << bit) - 1, (1u64 << bit) | 5]).chain([u64::MAX]);
        for value in values {
            assert!(!EXACT_AS_FLOAT.contains(&value) || bucket_via_float(value) == bucket_of(value), "{value}");
            let end = upper_bound(bucket_of(value));
            assert!(end >= value && end - value <= value / 16, "{value} falls into a bucket that ends at {end}");
        }
    }

    #[test]
    fn histograms_of_the_same_values_are_equal() {
        let histogram_of = |values: &[Nanos]| {
            let mut histogram = Histogram::new();
            values.iter().for_each(|value| histogram.record(*value));
            histogram
        };
        let mut sum = histogram_of(&[0, 900]);
        sum.add(&histogram_of(&[u64::MAX, 5]));
        sum.add(&Histogram::new());
        assert_eq!(sum, histogram_of(&[u64::MAX, 900, 5, 0]));
        assert_eq!((sum.count(), Histogram::new().quantile(0.5)), (4, None));
    }

    #[test]
    fn quantiles_are_within_a_sixteenth_of_the_exact_ones() {
        let mut histogram = Histogram::new();
        (1..=1_000).for_each(|value| histogram.record(value));
        for (q, exact) in [(0.0, 1), (0.5, 500), (0.99, 990), (1.0, 1_000)] {
            let quantile = histogram.quantile(q).unwrap();
            assert!(quantile >= exact && quantile - exact <= exact / 16, "q{q}: got {quantile}, exact value {exact}");
        }
    }
}
