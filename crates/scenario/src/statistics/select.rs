//! Exact multi-pass selection of order statistics from more values than fit in memory. Each pass builds a histogram of a few
//! thousand buckets over every range that contains a wanted rank, and the next pass narrows the search to the buckets that
//! contain those ranks. Once a range holds few values, they are buffered and sorted.
//!
//! Values are compared by their [`sort_key`].

use quorate_engine::collections::ChunkMap;

/// A range is divided into 2^BUCKET_BITS buckets.
const BUCKET_BITS: u32 = 12;
/// Ranges with at most this many values are buffered and sorted.
const BUFFERED_MAX: u64 = 2_048;

/// A search for the values at given ranks. While [`RankSelection::needs_pass`] is true, the caller must `add` every value once,
/// in any order, and then call `end_pass`.
#[derive(Clone, Debug)]
pub struct RankSelection {
    ranges: Vec<KeyRange>,
    /// `(rank, sort key)` of each rank resolved so far.
    found: Vec<(u64, u64)>,
}

/// A range of sort keys that contains at least one wanted rank.
#[derive(Clone, Debug)]
struct KeyRange {
    /// `low` and `high` are both inclusive.
    low: u64,
    high: u64,
    /// Number of values below the range.
    count_below: u64,
    /// The wanted ranks in ascending order. A rank is the 1-based position among all values, not just those in this range.
    ranks: Vec<u64>,
    /// Number of values in each bucket. Empty if the values are buffered instead.
    counts: Vec<u64>,
    buffered: Vec<u64>,
}

/// Maps a value to an integer with the same order as `total_cmp`.
pub fn sort_key(value: f64) -> u64 {
    let bits = value.to_bits();
    // Invert negative floats entirely, and set the sign bit of the others.
    bits ^ if bits >> 63 == 1 { u64::MAX } else { 1 << 63 }
}

/// The inverse of [`sort_key`].
pub fn from_sort_key(key: u64) -> f64 {
    f64::from_bits(key ^ if key >> 63 == 1 { 1 << 63 } else { u64::MAX })
}

impl RankSelection {
    /// Starts a search among `count` values between two sort keys.
    pub fn new(low: u64, high: u64, count: u64, ranks: impl IntoIterator<Item = u64>) -> RankSelection {
        let mut ranks: Vec<u64> = ranks.into_iter().collect();
        ranks.sort_unstable();
        ranks.dedup();
        let mut selection = RankSelection { ranges: Vec::new(), found: Vec::new() };
        selection.queue_range(low, high, 0, count, ranks);
        selection
    }

    /// Resolves the ranks directly from a complete histogram of sort keys, so that no further pass is needed.
    pub fn from_counts(counts: &ChunkMap<u64, u64>, ranks: impl IntoIterator<Item = u64>) -> RankSelection {
        // Accumulate the counts to get the highest rank of each distinct value.
        let add_counts = |count_up_to: &mut u64, (key, count): (&u64, &u64)| {
            *count_up_to += count;
            Some((*count_up_to, *key))
        };
        let last_ranks: Vec<(u64, u64)> = counts.iter().scan(0, add_counts).collect();
        let key_at = |rank: u64| last_ranks[last_ranks.partition_point(|(count_up_to, _)| *count_up_to < rank)].1;
        RankSelection { ranges: Vec::new(), found: ranks.into_iter().map(|rank| (rank, key_at(rank))).collect() }
    }

    pub fn needs_pass(&self) -> bool {
        !self.ranges.is_empty()
    }

    /// Adds a value during a pass. Values outside the ranges that are still searched are ignored.
    pub fn add(&mut self, value: f64) {
        let key = sort_key(value);
        for range in &mut self.ranges {
            if key < range.low {
                break;
            }
            if key <= range.high {
                match range.counts.as_mut_slice() {
                    [] => range.buffered.push(key),
                    counts => counts[((key - range.low) >> bucket_shift(range.low, range.high)) as usize] += 1,
                }
                break;
            }
        }
    }

    pub fn end_pass(&mut self) {
        for mut range in std::mem::take(&mut self.ranges) {
            if range.counts.is_empty() {
                range.buffered.sort_unstable();
                self.found
                    .extend(range.ranks.iter().map(|rank| (*rank, range.buffered[(rank - range.count_below - 1) as usize])));
                continue;
            }
            let shift = bucket_shift(range.low, range.high);
            let (mut count_below, mut ranks) = (range.count_below, range.ranks.as_slice());
            for (bucket, count) in (0u64..).zip(&range.counts) {
                let ranks_in_bucket = ranks.partition_point(|rank| *rank <= count_below + count);
                if ranks_in_bucket > 0 {
                    let low = range.low + (bucket << shift);
                    let high = range.high.min(low + ((1 << shift) - 1));
                    self.queue_range(low, high, count_below, *count, ranks[..ranks_in_bucket].to_vec());
                    ranks = &ranks[ranks_in_bucket..];
                }
                count_below += count;
            }
        }
    }

    /// Queues a range for the next pass, or resolves its ranks at once if it spans a single sort key.
    fn queue_range(&mut self, low: u64, high: u64, count_below: u64, count: u64, ranks: Vec<u64>) {
        if low == high {
            self.found.extend(ranks.into_iter().map(|rank| (rank, low)));
            return;
        }
        let counts = if count <= BUFFERED_MAX { Vec::new() } else { vec![0; 1 << BUCKET_BITS] };
        self.ranges.push(KeyRange { low, high, count_below, ranks, counts, buffered: Vec::new() });
    }

    /// Returns the value at `rank`. Call this only when no more passes are needed.
    pub fn value_at(&self, rank: u64) -> f64 {
        let found = self.found.iter().find(|(known, _)| *known == rank);
        from_sort_key(found.expect("the search must be finished and must include this rank").1)
    }
}

/// Returns the right shift that maps `key - low` to a bucket index.
fn bucket_shift(low: u64, high: u64) -> u32 {
    (u64::BITS - (high - low).leading_zeros()).saturating_sub(BUCKET_BITS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;

    fn select_ranks(values: &[f64], ranks: &[u64]) -> Vec<f64> {
        let keys = || values.iter().map(|value| sort_key(*value));
        let (low, high) = (keys().min().unwrap(), keys().max().unwrap());
        let mut selection = RankSelection::new(low, high, values.len() as u64, ranks.iter().copied());
        let mut passes = 0;
        while selection.needs_pass() {
            values.iter().for_each(|value| selection.add(*value));
            selection.end_pass();
            passes += 1;
            assert!(passes <= 6, "{passes} passes");
        }
        let mut counts = ChunkMap::new();
        keys().for_each(|key| *counts.entry(key).or_insert(0) += 1);
        let selection_from_counts = RankSelection::from_counts(&counts, ranks.iter().copied());
        assert!(!selection_from_counts.needs_pass());
        let same = |rank: &u64| selection_from_counts.value_at(*rank).to_bits() == selection.value_at(*rank).to_bits();
        assert!(ranks.iter().all(same), "{} values", values.len());
        ranks.iter().map(|rank| selection.value_at(*rank)).collect()
    }

    #[test]
    fn sort_keys_have_the_order_of_values() {
        let values = [f64::NEG_INFINITY, -1e300, -1.0, -5e-324, -0.0, 0.0, 5e-324, 1.0, 1.0 + f64::EPSILON, f64::INFINITY];
        assert!(values.windows(2).all(|pair| sort_key(pair[0]) < sort_key(pair[1])));
        assert!(values.iter().all(|value| from_sort_key(sort_key(*value)).to_bits() == value.to_bits()));
    }

    #[test]
    fn ranks_match_those_of_sorted_values() {
        let uniform = |count: u64| (0..count).map(|index| mix(index, 1) as f64 / 1e19).collect::<Vec<_>>();
        let mut spread: Vec<f64> =
            (0..30_000).map(|index| f64::from_bits(mix(index, 2))).filter(|value| !value.is_nan()).collect();
        spread.extend([f64::INFINITY; 3_000]);
        // These inputs are all equal, nearly all equal, and different only in their last bits.
        let tied = vec![0.25; 10_000];
        let mostly_tied: Vec<f64> = (0..20_000u64).map(|index| if index % 7 == 0 { mix(index, 3) as f64 } else { 4.0 }).collect();
        let close: Vec<f64> = (0..10_000u64).map(|index| f64::from_bits(1.0f64.to_bits() + mix(index, 4) % 9_000)).collect();
        for values in [
            uniform(1),
            uniform(2),
            uniform(100),
            uniform(2_048),
            uniform(2_049),
            uniform(100_000),
            spread,
            tied,
            mostly_tied,
            close,
        ] {
            let mut sorted = values.clone();
            sorted.sort_by(f64::total_cmp);
            let count = values.len() as u64;
            let ranks: Vec<u64> = [1, 2, 50, 90, 99, 100].iter().map(|percent| (count * percent).div_ceil(100).max(1)).collect();
            let expected: Vec<u64> = ranks.iter().map(|rank| sorted[*rank as usize - 1].to_bits()).collect();
            let found: Vec<u64> = select_ranks(&values, &ranks).into_iter().map(f64::to_bits).collect();
            assert_eq!(found, expected, "{count} values");
        }
    }
}
