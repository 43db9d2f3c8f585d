//! Finds the values at given ranks of a sample in bounded memory: a small sample is sorted, and a large one is read in passes.

use super::select::{RankSelection, sort_key};

/// Samples of up to this many values are sorted, which is faster than selection.
const SORTED_MAX: u64 = 1 << 16;

pub(crate) enum OrderStatistics {
    Sorted(Vec<f64>),
    Selected(RankSelection),
    /// A pass ended early, because the storage of the values failed. The owner of the storage reports the error.
    Incomplete,
}

impl OrderStatistics {
    /// Finds the 1-based `ranks` among `count` values. Each clone of `values` is one pass over the sample.
    pub(crate) fn of(
        values: impl Iterator<Item = f64> + Clone,
        count: u64,
        ranks: impl IntoIterator<Item = u64>,
    ) -> OrderStatistics {
        if count <= SORTED_MAX {
            let mut sorted: Vec<f64> = values.collect();
            sorted.sort_unstable_by(f64::total_cmp);
            let is_complete = count > 0 && sorted.len() as u64 == count;
            return if is_complete { OrderStatistics::Sorted(sorted) } else { OrderStatistics::Incomplete };
        }
        let widen = |(low, high, seen): (u64, u64, u64), key: u64| (low.min(key), high.max(key), seen + 1);
        let (low, high, seen) = values.clone().map(sort_key).fold((u64::MAX, 0, 0), widen);
        if seen != count {
            return OrderStatistics::Incomplete;
        }
        let mut selection = RankSelection::new(low, high, count, ranks);
        while selection.needs_pass() {
            let add = |seen: u64, value: f64| {
                selection.add(value);
                seen + 1
            };
            if values.clone().fold(0, add) != count {
                return OrderStatistics::Incomplete;
            }
            selection.end_pass();
        }
        OrderStatistics::Selected(selection)
    }

    /// Returns the value at one of the requested ranks.
    pub(crate) fn at(&self, rank: u64) -> f64 {
        match self {
            OrderStatistics::Sorted(sorted) => sorted[rank as usize - 1],
            OrderStatistics::Selected(selection) => selection.value_at(rank),
            OrderStatistics::Incomplete => f64::NAN,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistics::sorted;
    use quorate_engine::random::mix;
    use std::cell::Cell;

    fn sample(count: u64) -> impl Iterator<Item = f64> + Clone {
        (0..count).map(|index| if index % 50 == 0 { f64::INFINITY } else { (mix(index, 1) % 20_000) as f64 / 7.0 - 100.0 })
    }

    #[test]
    fn sorting_and_selection_find_the_same_values() {
        for count in [SORTED_MAX, SORTED_MAX + 1] {
            let ranks = [1, count / 2, count * 9 / 10, count * 99 / 100, count];
            let (found, expected) = (OrderStatistics::of(sample(count), count, ranks), sorted(&Vec::from_iter(sample(count))));
            assert_eq!(ranks.map(|rank| found.at(rank)), ranks.map(|rank| expected[rank as usize - 1]), "{count} values");
        }
    }

    #[test]
    fn a_pass_that_ends_early_gives_no_values() {
        let large = SORTED_MAX + 1;
        for (count, readable) in [(10, 5), (large, 0), (large, large + 5), (large, 2 * large + 5)] {
            let reads = Cell::new(0);
            let values = sample(count).take_while(|_| reads.replace(reads.get() + 1) < readable);
            assert!(OrderStatistics::of(values, count, [count / 2]).at(count / 2).is_nan(), "{readable} of {count}");
        }
    }
}
