//! A small map backed by a sorted vector. Many replicated states are built on this map. Lookups, clones, comparisons and merges
//! are fast, but inserting or removing a key takes linear time.

use quorate_engine::{Sink, Wire};
use std::cmp::Ordering;

const STEPS_MAX: usize = 8;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SortedMap<K, V> {
    /// Invariant: the keys are strictly ascending.
    entries: Vec<(K, V)>,
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> SortedMap<K, V> {
        SortedMap::EMPTY
    }
}

impl<K, V> SortedMap<K, V> {
    pub const EMPTY: SortedMap<K, V> = SortedMap { entries: Vec::new() };
}

/// The result of merging our state with theirs. If one input already equals the result, no copy is made.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Merged<S> {
    /// The result equals our state, which already includes theirs.
    Ours,
    /// The result equals their state, which includes ours.
    Theirs,
    /// The result differs from both inputs.
    New(S),
}

impl<K: Ord + Copy, V: PartialEq + Clone> SortedMap<K, V> {
    pub fn get(&self, key: K) -> Option<&V> {
        self.index_of(key).ok().map(|index| &self.entries[index].1)
    }

    pub fn get_or_default(&self, key: K) -> V
    where
        V: Default,
    {
        self.get(key).cloned().unwrap_or_default()
    }

    pub fn get_mut(&mut self, key: K) -> Option<&mut V> {
        self.index_of(key).ok().map(|index| &mut self.entries[index].1)
    }

    pub fn insert(&mut self, key: K, value: V) {
        match self.index_of(key) {
            Ok(index) => self.entries[index].1 = value,
            Err(index) => self.entries.insert(index, (key, value)),
        }
    }

    pub fn remove(&mut self, key: K) -> Option<V> {
        self.index_of(key).ok().map(|index| self.entries.remove(index).1)
    }

    pub fn keys(&self) -> impl Iterator<Item = K> {
        self.entries.iter().map(|(key, _)| *key)
    }

    /// `Ok` with the index of the key, or `Err` with the index at which to insert the key.
    fn index_of(&self, key: K) -> Result<usize, usize> {
        self.entries.binary_search_by(|(entry_key, _)| entry_key.cmp(&key))
    }

    /// Returns a copy of the map in which `key` maps to `value`.
    #[must_use]
    pub fn with(&self, key: K, value: V) -> SortedMap<K, V> {
        let mut map = self.clone();
        map.insert(key, value);
        map
    }

    pub fn iter(&self) -> impl Iterator<Item = (K, &V)> {
        self.entries.iter().map(|(key, value)| (*key, value))
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// A full outer join: yields `(key, our value, their value)` for every key of either map, in ascending order.
    pub fn join<'a>(&'a self, theirs: &'a SortedMap<K, V>) -> impl Iterator<Item = (K, Option<&'a V>, Option<&'a V>)> {
        let (mut ours, mut theirs) = (&self.entries[..], &theirs.entries[..]);
        std::iter::from_fn(move || {
            let ordering = match (ours.first(), theirs.first()) {
                (Some(our_entry), Some(their_entry)) => our_entry.0.cmp(&their_entry.0),
                (Some(_), None) => Ordering::Less,
                (None, _) => Ordering::Greater,
            };
            let our_entry = if ordering.is_le() { ours.split_off_first() } else { None };
            let their_entry = if ordering.is_ge() { theirs.split_off_first() } else { None };
            let key = our_entry.or(their_entry)?.0;
            Some((key, our_entry.map(|entry| &entry.1), their_entry.map(|entry| &entry.1)))
        })
    }

    /// A left join: yields `(key, our value, their value)` for each of our keys, in ascending order. It takes one step for each key
    /// if both maps have the same keys, and at most a binary search otherwise.
    pub fn paired_with<'a>(&'a self, theirs: &'a SortedMap<K, V>) -> impl Iterator<Item = (K, &'a V, Option<&'a V>)> {
        let mut rest = &theirs.entries[..];
        self.entries.iter().map(move |(key, value)| {
            if rest.first().is_some_and(|(first, _)| first < key) {
                rest = &rest[rest.partition_point(|(other, _)| other < key)..];
            }
            let is_shared = rest.first().is_some_and(|(first, _)| first == key);
            (*key, value, if is_shared { rest.split_off_first().map(|(_, value)| value) } else { None })
        })
    }

    /// The union of two maps, using `combine` for keys that are in both. Allocates only if the result differs from both inputs.
    pub fn merge(&self, theirs: &SortedMap<K, V>, combine: impl Fn(&V, &V) -> V) -> Merged<SortedMap<K, V>> {
        let (mut result_equals_ours, mut result_equals_theirs) = (true, true);
        // First find out, without allocating, whether the result equals one of the inputs.
        for (_, our_value, their_value) in self.join(theirs) {
            match (our_value, their_value) {
                (Some(our_value), Some(their_value)) => {
                    let value = combine(our_value, their_value);
                    result_equals_ours &= value == *our_value;
                    result_equals_theirs &= value == *their_value;
                }
                // The key is in only one of the maps.
                (our_value, _) => {
                    result_equals_ours &= our_value.is_some();
                    result_equals_theirs &= our_value.is_none();
                }
            }
        }
        if result_equals_ours {
            return Merged::Ours;
        }
        if result_equals_theirs {
            return Merged::Theirs;
        }
        let entries = self.join(theirs).map(|entry| match entry {
            (key, Some(our_value), Some(their_value)) => (key, combine(our_value, their_value)),
            (key, ours, theirs) => (key, ours.or(theirs).expect("a joined key is in at least one map").clone()),
        });
        Merged::New(SortedMap { entries: entries.collect() })
    }

    /// Replaces this map with the result of [`SortedMap::merge`]. Returns whether the map changed.
    pub fn merge_in_place(&mut self, theirs: &SortedMap<K, V>, combine: impl Fn(&V, &V) -> V) -> bool {
        let (mut has_changed, mut new_entries) = (false, Vec::new());
        let mut rest = &mut self.entries[..];
        for (key, value) in &theirs.entries {
            // The key is usually near, and a search would be slower than a few steps.
            let is_far = rest.get(STEPS_MAX).is_some_and(|(other, _)| other < key);
            let is_lower = |(other, _): &(K, V)| other < key;
            let skipped =
                if is_far { rest.partition_point(is_lower) } else { rest.iter().take_while(|entry| is_lower(entry)).count() };
            rest = &mut rest[skipped..];
            match rest.first_mut() {
                Some((other, ours)) if other == key => {
                    let merged = combine(ours, value);
                    has_changed |= merged != *ours;
                    *ours = merged;
                }
                _ => new_entries.push((*key, value.clone())),
            }
        }
        if new_entries.is_empty() {
            return has_changed;
        }
        let mut ours = std::mem::take(&mut self.entries).into_iter().peekable();
        self.entries.reserve_exact(ours.len() + new_entries.len());
        for entry in new_entries {
            self.entries.extend(std::iter::from_fn(|| ours.next_if(|(key, _)| *key < entry.0)));
            self.entries.push(entry);
        }
        self.entries.extend(ours);
        true
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    /// Panics unless the keys are strictly ascending.
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> SortedMap<K, V> {
        let entries: Vec<(K, V)> = entries.into_iter().collect();
        assert!(entries.windows(2).all(|pair| pair[0].0 < pair[1].0), "keys must be strictly ascending");
        SortedMap { entries }
    }
}

impl<K: Wire, V: Wire> Wire for SortedMap<K, V> {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.entries.len() as u32);
        self.entries.iter().for_each(|entry| entry.encode(sink));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// Enumerates all 64 maps with keys and values in `0..=2`. Base-4 digit `key` of `code` is the value plus 1, or 0 if absent.
    fn all_small_maps() -> impl Iterator<Item = SortedMap<u32, u32>> {
        (0..64u32).map(|code| {
            let digits = (0..3).map(move |key| (key, code >> (2 * key) & 3));
            digits.filter(|(_, digit)| *digit > 0).map(|(key, digit)| (key, digit - 1)).collect()
        })
    }

    #[test]
    fn merge_matches_a_btree_map_for_all_small_maps() {
        for ours in all_small_maps() {
            for theirs in all_small_maps() {
                let mut expected: BTreeMap<u32, u32> = ours.iter().map(|(key, value)| (key, *value)).collect();
                for (key, value) in theirs.iter() {
                    expected.entry(key).and_modify(|our_value| *our_value = (*our_value).max(*value)).or_insert(*value);
                }
                let expected: SortedMap<u32, u32> = expected.into_iter().collect();
                let mut in_place = ours.clone();
                assert_eq!(in_place.merge_in_place(&theirs, |ours, theirs| *ours.max(theirs)), ours != expected);
                assert_eq!(in_place, expected);
                assert!(ours.paired_with(&theirs).eq(ours.iter().map(|(key, value)| (key, value, theirs.get(key)))));
                let merged = ours.merge(&theirs, |our_value, their_value| *our_value.max(their_value));
                match merged {
                    Merged::Ours => assert_eq!(ours, expected),
                    Merged::Theirs => assert_eq!(theirs, expected),
                    Merged::New(new) => {
                        assert_eq!(new, expected);
                        assert!(new != ours && new != theirs, "{new:?} was copied unnecessarily");
                    }
                }
            }
        }
    }

    #[test]
    fn merging_in_place_finds_distant_keys() {
        let mut ours: SortedMap<u32, u32> = (0..100).map(|key| (2 * key, 1)).collect();
        let theirs: SortedMap<u32, u32> = [(50, 2), (121, 2), (198, 2), (300, 2)].into_iter().collect();
        assert!(ours.merge_in_place(&theirs, |ours, theirs| ours + theirs));
        assert_eq!(Vec::from_iter(ours.iter().filter(|(_, value)| **value > 1)), [(50, &3), (121, &2), (198, &3), (300, &2)]);
        assert_eq!(ours.len(), 102);
    }

    #[test]
    fn with_inserts_or_replaces_one_value() {
        let map = SortedMap::default().with(5, "five").with(1, "one").with(5, "cinq");
        assert_eq!(map.iter().collect::<Vec<_>>(), [(1, &"one"), (5, &"cinq")]);
        assert_eq!((map.get(5), map.get(2), map.len()), (Some(&"cinq"), None, 2));
    }

    #[test]
    fn insert_and_remove_keep_the_keys_in_order() {
        let mut map: SortedMap<u32, u32> = [(1, 10), (5, 50)].into_iter().collect();
        map.insert(3, 30);
        map.insert(5, 51);
        *map.get_mut(1).expect("the map contains the key 1") += 1;
        assert_eq!(map.keys().collect::<Vec<_>>(), [1, 3, 5]);
        assert_eq!((map.remove(3), map.remove(3), map.get_mut(3)), (Some(30), None, None));
        assert_eq!(map, [(1, 11), (5, 51)].into_iter().collect());
    }
}
