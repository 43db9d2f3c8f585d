//! An exact histogram of a column with few distinct values. Merging a sweep updates it once per run and varying metric, so it is
//! a small hash table with linear probing rather than a tree.

use std::collections::BTreeMap;

const DISTINCT_MAX: usize = 256;
/// The table is at most a quarter full, so most look-ups need a single probe.
const SLOTS: usize = 4 * DISTINCT_MAX;
const VACANT: u16 = u16::MAX;

#[derive(Clone, Debug)]
pub(super) struct ValueCounts {
    /// Indices into `entries`, or [`VACANT`].
    slots: Box<[u16; SLOTS]>,
    /// `(key, count)` in the order of first occurrence.
    entries: Vec<(u64, u64)>,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Added {
    Known,
    New,
    /// The key is new and was not counted, because the histogram is full.
    Overflow,
}

impl Default for ValueCounts {
    fn default() -> ValueCounts {
        ValueCounts { slots: Box::new([VACANT; SLOTS]), entries: Vec::new() }
    }
}

impl ValueCounts {
    #[inline]
    pub(super) fn add(&mut self, key: u64, count: u64) -> Added {
        // Fibonacci hashing. Small integers differ only in the high bits of a float, so these are first folded into the low bits.
        let mut slot = ((key ^ key >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - SLOTS.ilog2())) as usize;
        while let Some((known_key, known_count)) = self.entries.get_mut(usize::from(self.slots[slot])) {
            if *known_key == key {
                *known_count += count;
                return Added::Known;
            }
            slot = (slot + 1) % SLOTS;
        }
        if self.entries.len() == DISTINCT_MAX {
            return Added::Overflow;
        }
        self.slots[slot] = self.entries.len() as u16;
        self.entries.push((key, count));
        Added::New
    }

    pub(super) fn sorted(&self) -> BTreeMap<u64, u64> {
        self.entries.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;

    #[test]
    fn counts_equal_those_of_a_tree_until_the_histogram_is_full() {
        for seed in 0..20 {
            let (mut counts, mut expected) = (ValueCounts::default(), BTreeMap::new());
            for step in 0..2_000 {
                let (key, count) = (mix(mix(seed, step) % 300, seed), step % 3 + 1);
                let outcome = match (expected.contains_key(&key), expected.len()) {
                    (true, _) => Added::Known,
                    (false, DISTINCT_MAX) => Added::Overflow,
                    (false, _) => Added::New,
                };
                if outcome != Added::Overflow {
                    *expected.entry(key).or_insert(0) += count;
                }
                assert_eq!(counts.add(key, count), outcome, "seed {seed}, step {step}");
            }
            assert_eq!((counts.sorted(), expected.len()), (expected.clone(), DISTINCT_MAX));
        }
    }
}
