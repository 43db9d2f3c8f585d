//! Memoizes the states that the linearizability search has visited. A state consists of the operations ordered so far and the
//! object's state, and is stored as a 128-bit hash in an open-addressing table. A collision would skip a state; with a billion
//! states its probability is 2^-69.

/// A set of hashes.
#[derive(Default)]
pub(super) struct Memo {
    /// 0 marks an empty slot. Invariant: the length is 0 or a power of two, and at least half of the slots are empty.
    slots: Vec<u128>,
    count: usize,
}

/// The table starts small, because each key of a history has its own table, and most searches never backtrack.
const INITIAL_SLOTS: usize = 1 << 4;

impl Memo {
    /// Adds a hash. Returns `false` if it was there already.
    pub(super) fn insert(&mut self, hash: u128) -> bool {
        if self.needs_growth() {
            self.grow();
        }
        // 0 marks an empty slot, so the hash 0 is stored as 1.
        let is_new = insert_into(&mut self.slots, hash | u128::from(hash == 0));
        self.count += usize::from(is_new);
        is_new
    }

    /// Whether the table must grow before the next insertion.
    pub(super) fn needs_growth(&self) -> bool {
        2 * (self.count + 1) > self.slots.len()
    }

    pub(super) fn bytes(&self) -> u64 {
        size_of_val::<[u128]>(&self.slots) as u64
    }

    fn grow(&mut self) {
        let length = (2 * self.slots.len()).max(INITIAL_SLOTS);
        let old_slots = std::mem::replace(&mut self.slots, vec![0; length]);
        for hash in old_slots.into_iter().filter(|hash| *hash != 0) {
            insert_into(&mut self.slots, hash);
        }
    }
}

/// Inserts a hash by linear probing; the table must have a free slot. Returns `false` if the hash was already present.
fn insert_into(slots: &mut [u128], hash: u128) -> bool {
    let mask = slots.len() - 1;
    let mut slot = hash as usize & mask;
    while slots[slot] != 0 {
        if slots[slot] == hash {
            return false;
        }
        slot = (slot + 1) & mask;
    }
    slots[slot] = hash;
    true
}

#[cfg(test)]
mod tests {
    use super::super::fingerprint::mix;
    use super::*;
    use quorate_collections::ChunkSet;

    #[test]
    fn a_memo_behaves_like_a_set() {
        let (mut memo, mut oracle) = (Memo::default(), ChunkSet::new());
        for step in 0..100_000u64 {
            // Every hash occurs several times, and many share their low bits.
            let hash = u128::from(mix(step % 20_011)) << 64 | u128::from((step % 20_011) << 9);
            assert_eq!(memo.insert(hash), oracle.insert(hash), "{step}");
        }
        assert!(Memo::default().insert(0));
    }
}
