//! A map keyed by log index. Indices are mostly consecutive, so the map is a vector with one optional slot per index.

use super::log::Index;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct ByIndex<T> {
    /// The log index of `slots[0]`.
    first_index: Index,
    // Invariant: the first and last slots are filled, and `first_index` is 0 if the map is empty. The derived `Eq` and `Hash`
    // rely on this canonical form.
    slots: Vec<Option<T>>,
}

impl<T> Default for ByIndex<T> {
    fn default() -> ByIndex<T> {
        ByIndex { first_index: 0, slots: Vec::new() }
    }
}

impl<T> ByIndex<T> {
    pub(super) fn get(&self, index: Index) -> Option<&T> {
        let offset = index.checked_sub(self.first_index)?;
        self.slots.get(offset as usize)?.as_ref()
    }

    /// Returns the value at `index`, inserting `value` first if there is none.
    pub(super) fn get_or_insert(&mut self, index: Index, value: T) -> &T {
        self.slot_mut(index).get_or_insert(value)
    }

    #[inline]
    pub(super) fn insert(&mut self, index: Index, value: T) {
        *self.slot_mut(index) = Some(value);
    }

    /// Removes the values at `from` and above.
    #[inline]
    pub(super) fn truncate_from(&mut self, from: Index) {
        if from < self.end_index() {
            self.split_off(from);
        }
    }

    /// Removes and returns the values at `from` and above.
    pub(super) fn split_off(&mut self, from: Index) -> ByIndex<T> {
        let offset = self.clamped_offset(from);
        if offset == self.slots.len() {
            return ByIndex::default();
        }
        let mut removed = ByIndex { first_index: self.first_index + offset as u64, slots: self.slots.split_off(offset) };
        self.trim_empty_slots();
        removed.trim_empty_slots();
        removed
    }

    /// Removes the values up to and including `upto`.
    pub(super) fn remove_upto(&mut self, upto: Index) {
        let offset = self.clamped_offset(upto + 1);
        self.slots.drain(..offset);
        self.first_index += offset as u64;
        self.trim_empty_slots();
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (Index, &T)> {
        let numbered_slots = self.slots.iter().enumerate();
        numbered_slots.filter_map(|(offset, value)| value.as_ref().map(|value| (self.first_index + offset as u64, value)))
    }

    /// The index after the last value.
    pub(super) fn end_index(&self) -> Index {
        self.first_index + self.slots.len() as u64
    }

    /// The offset of `index` in `slots`, clamped to `0..=slots.len()`.
    fn clamped_offset(&self, index: Index) -> usize {
        index.saturating_sub(self.first_index).min(self.slots.len() as u64) as usize
    }

    /// Returns the slot for `index`, growing the vector as needed. The caller must fill the slot to keep the invariant.
    #[inline]
    fn slot_mut(&mut self, index: Index) -> &mut Option<T> {
        if index == self.end_index() {
            self.slots.push(None);
        } else if !(self.first_index..self.end_index()).contains(&index) {
            self.extend_to(index);
        }
        &mut self.slots[(index - self.first_index) as usize]
    }

    #[cold]
    fn extend_to(&mut self, index: Index) {
        if self.slots.is_empty() {
            self.first_index = index;
        }
        if index < self.first_index {
            self.slots.splice(..0, (index..self.first_index).map(|_| None));
            self.first_index = index;
        }
        while index >= self.end_index() {
            self.slots.push(None);
        }
    }

    /// Restores the invariant: removes the empty slots at both ends.
    fn trim_empty_slots(&mut self) {
        while self.slots.pop_if(|value| value.is_none()).is_some() {}
        let leading_empty_count = self.slots.iter().take_while(|value| value.is_none()).count();
        self.slots.drain(..leading_empty_count);
        self.first_index = if self.slots.is_empty() { 0 } else { self.first_index + leading_empty_count as u64 };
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
