//! A stable sort whose work is compiled once. The standard library's is some kilobytes of code for each type and closure.

use std::cmp::Ordering;

/// Gives the same order as `sort`, `sort_by` and `sort_by_key`. It compares through a pointer, so the standard library's sorts
/// remain the choice where a profile shows sorting.
pub trait CompactSort<T> {
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        // Insertion is the fastest way for items that are few or nearly sorted. It is stable even if it stops halfway.
        let len = self.len();
        let mut swaps_left = len + 100;
        for next in 1..len {
            let mut index = next;
            while index > 0 && compare(&self[index], &self[index - 1]).is_lt() {
                if swaps_left == 0 {
                    let swaps = sorting_swaps(len, &mut |one, other| compare(&self[one], &self[other]));
                    return swaps.iter().enumerate().for_each(|(one, other)| self.swap(one, *other));
                }
                self.swap(index, index - 1);
                (index, swaps_left) = (index - 1, swaps_left - 1);
            }
        }
    }
}

/// Swapping item i with item `result[i]`, for ascending i, sorts the items.
fn sorting_swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    for target in 0..len {
        // An earlier swap may have moved the item away from its place. The swap's entry says where to.
        let mut source = sources[target];
        while source < target {
            source = sources[source];
        }
        sources[target] = source;
    }
    sources
}
