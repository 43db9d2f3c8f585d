//! An ordered map: sorted chunks of entries, and a binary search for the chunk and within it.

use crate::chunks::Position;
use crate::entries::Entries;
use crate::entry::{Entry, OccupiedEntry, VacantEntry};
use crate::iter::{IntoIter, IntoKeys, IntoValues, Iter, IterMut, Keys, Values, ValuesMut};
use crate::walk::{Drain, Walk};
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::mem;
use std::ops::{Bound, Index, RangeBounds};

/// A map in the order of its keys. See `BTreeMap` for the methods.
#[derive(Clone)]
pub struct ChunkMap<K, V> {
    /// Invariant: the keys are strictly ascending.
    entries: Entries<K, V>,
}

impl<K, V> ChunkMap<K, V> {
    pub const fn new() -> ChunkMap<K, V> {
        ChunkMap { entries: Entries::EMPTY }
    }

    pub fn len(&self) -> usize {
        self.entries.chunks().len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.chunks().len() == 0
    }

    pub fn clear(&mut self) {
        self.entries.clear();
    }

    pub fn retain(&mut self, keep: impl FnMut(&K, &mut V) -> bool) {
        self.entries.retain(keep);
    }

    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter(Walk::over(self.entries.chunks()), PhantomData)
    }

    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut(self.entries.walk_mut(Position::START, self.entries.chunks().end()), PhantomData)
    }

    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(Walk::over(self.entries.chunks()), PhantomData)
    }

    pub fn values(&self) -> Values<'_, K, V> {
        Values(Walk::over(self.entries.chunks()), PhantomData)
    }

    pub fn values_mut(&mut self) -> ValuesMut<'_, K, V> {
        ValuesMut(self.iter_mut().0, PhantomData)
    }

    pub fn into_keys(self) -> IntoKeys<K, V> {
        IntoKeys(Drain::of(self.entries.into_chunks()), PhantomData)
    }

    pub fn into_values(self) -> IntoValues<K, V> {
        IntoValues(Drain::of(self.entries.into_chunks()), PhantomData)
    }

    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        if self.is_empty() { None } else { Some(OccupiedEntry { entries: &mut self.entries, at: Position::START }) }
    }

    pub fn last_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        let end = self.entries.chunks().end();
        Some(OccupiedEntry { at: Position { index: end.index.checked_sub(1)?, ..end }, entries: &mut self.entries })
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        Some(self.first_entry()?.remove_entry())
    }

    pub fn pop_last(&mut self) -> Option<(K, V)> {
        Some(self.last_entry()?.remove_entry())
    }
}

impl<K: Ord, V> ChunkMap<K, V> {
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        matches!(self.entries.search(key), (_, Some(_)))
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (_, Some(pair)) = self.entries.search(key) else { return None };
        Some(&pair.1)
    }

    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (_, Some(pair)) = self.entries.search(key) else { return None };
        Some((&pair.0, &pair.1))
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (at, Some(_)) = self.entries.search(key) else { return None };
        Some(&mut self.entries.get_mut(at).1)
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.entries.search(&key) {
            (at, Some(_)) => Entry::Occupied(OccupiedEntry { entries: &mut self.entries, at }),
            (at, None) => Entry::Vacant(VacantEntry { entries: &mut self.entries, at, key }),
        }
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.entries.search(&key) {
            (at, Some(_)) => Some(mem::replace(&mut self.entries.get_mut(at).1, value)),
            (at, None) => {
                self.entries.insert(at, key, value);
                None
            }
        }
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (at, Some(_)) = self.entries.search(key) else { return None };
        Some(self.entries.remove(at).1)
    }

    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let (at, Some(_)) = self.entries.search(key) else { return None };
        Some(self.entries.remove(at))
    }

    /// Removes and returns the entries from `key` on.
    pub fn split_off(&mut self, key: &K) -> ChunkMap<K, V> {
        ChunkMap { entries: self.entries.split_off(self.entries.search(key).0) }
    }

    /// A range that ends before it starts is empty.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        if self.is_empty() {
            return self.iter();
        }
        let (start, end) = self.positions(range.start_bound(), range.end_bound());
        Iter(Walk::between(self.entries.chunks(), start, end), PhantomData)
    }

    pub fn range_mut(&mut self, range: impl RangeBounds<K>) -> IterMut<'_, K, V> {
        let (start, end) = self.positions(range.start_bound(), range.end_bound());
        IterMut(self.entries.walk_mut(start, end), PhantomData)
    }

    #[inline]
    fn positions<Q: Ord + ?Sized>(&self, start: Bound<&Q>, end: Bound<&Q>) -> (Position, Position)
    where
        K: Borrow<Q>,
    {
        let after = |key| {
            let (at, entry) = self.entries.search(key);
            Position { index: at.index + usize::from(entry.is_some()), ..at }
        };
        let start = match start {
            Bound::Included(key) => self.entries.search(key).0,
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => Position::START,
        };
        let end = match end {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => self.entries.search(key).0,
            Bound::Unbounded => self.entries.chunks().end(),
        };
        (start, end.max(start))
    }

    /// Like [`ChunkMap::insert`], without a search if the key is the greatest.
    pub(crate) fn insert_likely_last(&mut self, key: K, value: V) {
        if self.last_key_value().is_none_or(|(last, _)| *last < key) {
            self.entries.insert(self.entries.chunks().end(), key, value);
        } else {
            self.insert(key, value);
        }
    }
}

impl<K, V> Default for ChunkMap<K, V> {
    fn default() -> ChunkMap<K, V> {
        ChunkMap::new()
    }
}

impl<K: Debug, V: Debug> Debug for ChunkMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

// Equal maps may be cut into chunks differently, so comparisons and hashes look only at the entries.
impl<K: PartialEq, V: PartialEq> PartialEq for ChunkMap<K, V> {
    fn eq(&self, other: &ChunkMap<K, V>) -> bool {
        if self.len() != other.len() {
            return false;
        }
        let mut others = other.iter();
        for entry in self {
            if others.next() != Some(entry) {
                return false;
            }
        }
        true
    }
}

impl<K: Eq, V: Eq> Eq for ChunkMap<K, V> {}

impl<K: PartialOrd, V: PartialOrd> PartialOrd for ChunkMap<K, V> {
    fn partial_cmp(&self, other: &ChunkMap<K, V>) -> Option<Ordering> {
        self.iter().partial_cmp(other)
    }
}

impl<K: Ord, V: Ord> Ord for ChunkMap<K, V> {
    fn cmp(&self, other: &ChunkMap<K, V>) -> Ordering {
        self.iter().cmp(other)
    }
}

impl<K: Hash, V: Hash> Hash for ChunkMap<K, V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        for entry in self {
            entry.hash(state);
        }
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for ChunkMap<K, V> {
    type Output = V;

    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map must have the key")
    }
}

impl<K: Ord, V> Extend<(K, V)> for ChunkMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert_likely_last(key, value);
        }
    }
}

impl<'a, K: Ord + Copy, V: Copy> Extend<(&'a K, &'a V)> for ChunkMap<K, V> {
    fn extend<I: IntoIterator<Item = (&'a K, &'a V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert_likely_last(*key, *value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for ChunkMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> ChunkMap<K, V> {
        let mut map = ChunkMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for ChunkMap<K, V> {
    fn from(entries: [(K, V); N]) -> ChunkMap<K, V> {
        ChunkMap::from_iter(entries)
    }
}

impl<K, V> IntoIterator for ChunkMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    fn into_iter(self) -> IntoIter<K, V> {
        IntoIter(Drain::of(self.entries.into_chunks()), PhantomData)
    }
}

impl<'a, K, V> IntoIterator for &'a ChunkMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut ChunkMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> IterMut<'a, K, V> {
        self.iter_mut()
    }
}
