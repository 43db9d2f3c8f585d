//! A map keyed by log index. Indices are mostly consecutive, so a vector stores the values.

use super::log::Index;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct ByIndex<T> {
    /// The log index of `values[0]`.
    first: Index,
    // Invariant: the first and last slots are filled, and `first` is 0 if the map is empty. The derived `Eq` and `Hash` rely on
    // this canonical form.
    values: Vec<Option<T>>,
}

impl<T> Default for ByIndex<T> {
    fn default() -> ByIndex<T> {
        ByIndex { first: 0, values: Vec::new() }
    }
}

impl<T> ByIndex<T> {
    pub(super) fn get(&self, index: Index) -> Option<&T> {
        let offset = index.checked_sub(self.first)?;
        self.values.get(offset as usize)?.as_ref()
    }

    /// Returns the value at `index`, inserting `value` first if there is none.
    pub(super) fn get_or_insert(&mut self, index: Index, value: T) -> &T {
        self.slot(index).get_or_insert(value)
    }

    pub(super) fn insert(&mut self, index: Index, value: T) {
        *self.slot(index) = Some(value);
    }

    /// Removes and returns the values at `from` and above.
    pub(super) fn split_off(&mut self, from: Index) -> ByIndex<T> {
        let offset = self.clamped_offset(from);
        if offset == self.values.len() {
            return ByIndex::default();
        }
        let mut removed = ByIndex { first: self.first + offset as u64, values: self.values.split_off(offset) };
        self.trim_gaps();
        removed.trim_gaps();
        removed
    }

    /// Removes the values up to and including `upto`.
    pub(super) fn remove_upto(&mut self, upto: Index) {
        let offset = self.clamped_offset(upto + 1);
        self.values.drain(..offset);
        self.first += offset as u64;
        self.trim_gaps();
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (Index, &T)> {
        let slots = self.values.iter().enumerate();
        slots.filter_map(|(offset, value)| value.as_ref().map(|value| (self.first + offset as u64, value)))
    }

    /// The position of an index in `values`, clamped to its bounds.
    fn clamped_offset(&self, index: Index) -> usize {
        index.saturating_sub(self.first).min(self.values.len() as u64) as usize
    }

    /// Returns the slot for `index`, growing the vector as needed. The caller must fill the slot to keep the invariant.
    fn slot(&mut self, index: Index) -> &mut Option<T> {
        if self.values.is_empty() {
            self.first = index;
        }
        if index < self.first {
            self.values.splice(..0, (index..self.first).map(|_| None));
            self.first = index;
        }
        let offset = (index - self.first) as usize;
        while offset >= self.values.len() {
            self.values.push(None);
        }
        &mut self.values[offset]
    }

    /// Restores the invariant: removes gaps at both ends.
    fn trim_gaps(&mut self) {
        while self.values.pop_if(|value| value.is_none()).is_some() {}
        let gap = self.values.iter().take_while(|value| value.is_none()).count();
        self.values.drain(..gap);
        self.first = if self.values.is_empty() { 0 } else { self.first + gap as u64 };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// Compares `ByIndex` with a `BTreeMap` under random operations, and checks that equality depends only on the contents.
    #[test]
    fn behaves_like_a_map() {
        let mut rng_state = 1u64;
        let mut random_below = |bound: u64| {
            // Knuth's linear congruential generator (MMIX).
            rng_state = rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (rng_state >> 33) % bound
        };
        for _ in 0..300 {
            let (mut by_index, mut oracle) = (ByIndex::default(), BTreeMap::new());
            for step in 0..30 {
                let index = random_below(12);
                match random_below(5) {
                    0 => {
                        let (removed, expected) = (by_index.split_off(index), oracle.split_off(&index));
                        assert!(removed.iter().eq(expected.iter().map(|(index, value)| (*index, value))));
                    }
                    1 => {
                        by_index.remove_upto(index);
                        oracle = oracle.split_off(&(index + 1));
                    }
                    2 => assert_eq!(by_index.get_or_insert(index, step), oracle.entry(index).or_insert(step)),
                    _ => {
                        by_index.insert(index, step);
                        oracle.insert(index, step);
                    }
                }
                assert!((0..13).all(|index| by_index.get(index) == oracle.get(&index)));
                assert!(by_index.iter().rev().eq(oracle.iter().rev().map(|(index, value)| (*index, value))));
                let mut rebuilt = ByIndex::default();
                oracle.iter().rev().for_each(|(index, value)| rebuilt.insert(*index, *value));
                assert_eq!(by_index, rebuilt);
            }
        }
    }
}
