//! A map for keys that count up, such as slots and the ids of messages. It finds them in a table, without a search. Other keys
//! work too, and memory is linear in the number of entries. Entries cannot be removed.

use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::{OpId, UpdateId};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::Index;

/// The ids of this many origins take turns in the table. It is also the most cells that the table spends on an entry.
const STRIDE: u64 = 16;
const VACANT: u32 = u32::MAX;

pub trait DenseKey: Copy + Ord {
    /// Distinct keys have distinct codes, and the usual keys have small ones.
    fn code(self) -> u64;
}

impl DenseKey for u64 {
    #[inline]
    fn code(self) -> u64 {
        self
    }
}

impl DenseKey for OpId {
    #[inline]
    fn code(self) -> u64 {
        self.0.into()
    }
}

impl DenseKey for UpdateId {
    #[inline]
    fn code(self) -> u64 {
        let origin = u64::from(self.origin.0);
        let row = (origin / STRIDE) << 32 | u64::from(self.number.wrapping_sub(1));
        row * STRIDE + origin % STRIDE
    }
}

/// The position of each entry, by the code of its key. This part is compiled only once.
#[derive(Clone, Default)]
struct Positions {
    table: Vec<u32>,
    /// Invariant: no code is an index of `table`.
    beyond_table: ChunkMap<u64, u32>,
}

impl Positions {
    fn get(&self, code: u64) -> Option<usize> {
        let position = if code < self.table.len() as u64 { self.table[code as usize] } else { *self.beyond_table.get(&code)? };
        (position != VACANT).then_some(position as usize)
    }

    /// `position` is the number of earlier entries.
    fn add(&mut self, code: u64, position: usize) {
        assert!(position < VACANT as usize, "a map has {position} entries");
        if code >= STRIDE * (position as u64 + 1) {
            self.beyond_table.insert(code, position as u32);
            return;
        }
        if code >= self.table.len() as u64 {
            self.table.resize(code as usize + 1, VACANT);
            while let Some(covered) = self.beyond_table.first_entry().filter(|entry| *entry.key() < code) {
                let (covered_code, covered_position) = covered.remove_entry();
                self.table[covered_code as usize] = covered_position;
            }
        }
        self.table[code as usize] = position as u32;
    }

    /// In ascending order of codes.
    fn iter(&self) -> impl Iterator<Item = &u32> {
        self.table.iter().filter(|position| **position != VACANT).chain(self.beyond_table.values())
    }
}

/// Equality, the hash and the `Debug` text do not depend on the order of insertions.
#[derive(Clone)]
pub struct DenseMap<K, V> {
    /// In the order of insertion.
    entries: Vec<(K, V)>,
    positions: Positions,
}

impl<K: DenseKey, V> DenseMap<K, V> {
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn contains_key(&self, key: &K) -> bool {
        self.positions.get(key.code()).is_some()
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.positions.get(key.code()).map(|position| &self.entries[position].1)
    }

    pub fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let position = self.positions.get(key.code()).unwrap_or_else(|| self.push(key, make()));
        &mut self.entries[position].1
    }

    pub fn get_or_insert_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, V::default)
    }

    /// Returns the value that the key had.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        if let Some(position) = self.positions.get(key.code()) {
            return Some(std::mem::replace(&mut self.entries[position].1, value));
        }
        self.push(key, value);
        None
    }

    fn push(&mut self, key: K, value: V) -> usize {
        let position = self.entries.len();
        self.positions.add(key.code(), position);
        self.entries.push((key, value));
        position
    }

    /// The entries in the order of their codes, which need not be that of their keys.
    pub fn unsorted(&self) -> impl Iterator<Item = &(K, V)> {
        self.positions.iter().map(|position| &self.entries[*position as usize])
    }

    pub fn sorted(&self) -> impl Iterator<Item = (&K, &V)> {
        let mut entries: Vec<_> = self.entries.iter().map(|(key, value)| (key, value)).collect();
        entries.compact_sort_by_key(|(key, _)| **key);
        entries.into_iter()
    }

    pub fn into_sorted(mut self) -> Vec<(K, V)> {
        self.entries.compact_sort_by_key(|(key, _)| *key);
        self.entries
    }
}

impl<V> DenseMap<UpdateId, V> {
    /// The values of `first` and of its origin's later ids, in ascending order.
    pub fn values_from(&self, first: UpdateId) -> impl Iterator<Item = &V> {
        assert!(first.number > 0, "the numbers of ids start at 1");
        let Positions { table, beyond_table } = &self.positions;
        let start = first.code().min(table.len() as u64) as usize;
        let in_table = table[start..].iter().step_by(STRIDE as usize).filter(|position| **position != VACANT);
        let last = UpdateId { number: u32::MAX, ..first };
        let beyond = beyond_table.range(first.code()..=last.code()).map(|(_, position)| position);
        let entries = in_table.chain(beyond).map(|position| &self.entries[*position as usize]);
        entries.filter(move |(id, _)| id.origin == first.origin).map(|(_, value)| value)
    }
}

impl<K, V> Default for DenseMap<K, V> {
    fn default() -> DenseMap<K, V> {
        DenseMap { entries: Vec::new(), positions: Positions::default() }
    }
}

impl<K: DenseKey, V> Index<&K> for DenseMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K: DenseKey + Debug, V: Debug> Debug for DenseMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.sorted()).finish()
    }
}

impl<K: DenseKey, V: PartialEq> PartialEq for DenseMap<K, V> {
    fn eq(&self, other: &DenseMap<K, V>) -> bool {
        self.len() == other.len() && self.entries.iter().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: DenseKey, V: Eq> Eq for DenseMap<K, V> {}

impl<K: DenseKey + Hash, V: Hash> Hash for DenseMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        for entry in self.unsorted() {
            entry.hash(state);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::NodeId;
    use quorate_engine::random::StreamKey;
    use std::collections::BTreeMap;

    #[test]
    fn behaves_like_a_btree_map_in_linear_memory() {
        let random = StreamKey::new(1, 0);
        let (mut map, mut oracle) = (DenseMap::default(), BTreeMap::new());
        for step in 0..300 {
            let origin = NodeId([0, 1, 15, 16, 17, u32::MAX][random.below(0, step, 6) as usize]);
            let id = UpdateId { origin, number: (random.below(1, step, 40) as u32).wrapping_sub(2) };
            assert_eq!(map.insert(id, step), oracle.insert(id, step));
            assert!(map.positions.table.len() <= STRIDE as usize * map.len());
            let first = UpdateId { origin, number: id.number.max(1) };
            let expected = oracle.range(first..=UpdateId { origin, number: u32::MAX });
            assert!(map.values_from(first).eq(expected.map(|(_, value)| value)));
        }
        assert_eq!(format!("{map:?}"), format!("{oracle:?}"));
        let mut rebuilt = DenseMap::default();
        for (id, value) in oracle {
            rebuilt.get_or_insert_with(id, || value);
        }
        assert_eq!(rebuilt, map);
        assert!(rebuilt.unsorted().eq(map.unsorted()));
    }
}
