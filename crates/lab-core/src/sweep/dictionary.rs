//! Numbers the distinct values of a column that has few of them, for histograms. A merge looks up each varying metric of
//! each run, so this is a small hash table with linear probing rather than a general map.

const DISTINCT_MAX: usize = 256;
/// The table is at most a quarter full, so most look-ups need a single probe.
const SLOTS: usize = 4 * DISTINCT_MAX;
const VACANT: u16 = u16::MAX;

#[derive(Clone, Debug)]
pub struct Dictionary {
    /// Indices into `keys`, or [`VACANT`].
    slots: Box<[u16; SLOTS]>,
    keys: Vec<u64>,
}

impl Default for Dictionary {
    fn default() -> Dictionary {
        Dictionary { slots: Box::new([VACANT; SLOTS]), keys: Vec::new() }
    }
}

impl Dictionary {
    /// Returns the index of a key, and adds the key if it is new. `None` if it is new and all 256 indices are taken.
    #[inline]
    pub fn intern(&mut self, key: u64) -> Option<u8> {
        // Fibonacci hashing. Small integers differ only in the high bits of a float, so these are first folded into the low bits.
        let mut slot = ((key ^ key >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - SLOTS.ilog2())) as usize;
        while let Some(known_key) = self.keys.get(usize::from(self.slots[slot])) {
            if *known_key == key {
                return Some(self.slots[slot] as u8);
            }
            slot = (slot + 1) % SLOTS;
        }
        self.insert(slot, key)
    }

    #[cold]
    fn insert(&mut self, slot: usize, key: u64) -> Option<u8> {
        let index = u8::try_from(self.keys.len()).ok()?;
        self.slots[slot] = u16::from(index);
        self.keys.push(key);
        Some(index)
    }

    /// The keys by index, which is the order of their first occurrence.
    pub fn keys(&self) -> &[u64] {
        &self.keys
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::mix;

    #[test]
    fn indices_equal_those_of_a_linear_search_until_the_dictionary_is_full() {
        for seed in 0..20 {
            let (mut dictionary, mut keys) = (Dictionary::default(), Vec::new());
            for step in 0..2_000 {
                let key = mix(mix(seed, step) % 300, seed);
                if !keys.contains(&key) && keys.len() < DISTINCT_MAX {
                    keys.push(key);
                }
                let expected = keys.iter().position(|known| *known == key);
                assert_eq!(dictionary.intern(key).map(usize::from), expected, "seed {seed}, step {step}");
            }
            assert_eq!((dictionary.keys(), keys.len()), (&keys[..], DISTINCT_MAX));
        }
    }
}
