//! An ordered set: a map without values.

use crate::iter::{IntoKeys, Keys};
use crate::map::ChunkMap;
use std::borrow::Borrow;
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::ops::RangeBounds;

/// A set in the order of its items. See `BTreeSet` for the methods.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ChunkSet<T>(ChunkMap<T, ()>);

impl<T> ChunkSet<T> {
    pub const fn new() -> ChunkSet<T> {
        ChunkSet(ChunkMap::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|item, ()| keep(item));
    }

    pub fn iter(&self) -> Keys<'_, T, ()> {
        self.0.keys()
    }

    pub fn first(&self) -> Option<&T> {
        self.iter().next()
    }

    pub fn last(&self) -> Option<&T> {
        self.iter().next_back()
    }

    pub fn pop_last(&mut self) -> Option<T> {
        Some(self.0.pop_last()?.0)
    }

    pub fn pop_first(&mut self) -> Option<T> {
        Some(self.0.pop_first()?.0)
    }
}

impl<T: Ord> ChunkSet<T> {
    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.contains_key(item)
    }

    pub fn get<Q: Ord + ?Sized>(&self, item: &Q) -> Option<&T>
    where
        T: Borrow<Q>,
    {
        Some(self.0.get_key_value(item)?.0)
    }

    /// Returns whether the item is new.
    pub fn insert(&mut self, item: T) -> bool {
        self.0.insert(item, ()).is_none()
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.remove(item).is_some()
    }

    pub fn take(&mut self, item: &T) -> Option<T> {
        Some(self.0.remove_entry(item)?.0)
    }

    /// Removes and returns the items from `item` on.
    pub fn split_off(&mut self, item: &T) -> ChunkSet<T> {
        ChunkSet(self.0.split_off(item))
    }

    /// A range that ends before it starts is empty.
    pub fn range(&self, range: impl RangeBounds<T>) -> Keys<'_, T, ()> {
        Keys(self.0.range(range).0, PhantomData)
    }

    pub fn difference<'a>(&'a self, other: &'a ChunkSet<T>) -> impl Iterator<Item = &'a T> + Clone {
        self.iter().filter(|item| !other.contains(item))
    }

    pub fn intersection<'a>(&'a self, other: &'a ChunkSet<T>) -> impl Iterator<Item = &'a T> + Clone {
        let (smaller, larger) = if self.len() <= other.len() { (self, other) } else { (other, self) };
        smaller.iter().filter(|item| larger.contains(item))
    }

    pub fn is_disjoint(&self, other: &ChunkSet<T>) -> bool {
        self.intersection(other).next().is_none()
    }

    pub fn is_subset(&self, other: &ChunkSet<T>) -> bool {
        self.len() <= other.len() && self.difference(other).next().is_none()
    }
}

impl<T> Default for ChunkSet<T> {
    fn default() -> ChunkSet<T> {
        ChunkSet::new()
    }
}

impl<T: Debug> Debug for ChunkSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self).finish()
    }
}

impl<T: Ord> Extend<T> for ChunkSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.0.insert_likely_last(item, ());
        }
    }
}

impl<'a, T: Ord + Copy> Extend<&'a T> for ChunkSet<T> {
    fn extend<I: IntoIterator<Item = &'a T>>(&mut self, items: I) {
        for item in items {
            self.0.insert_likely_last(*item, ());
        }
    }
}

impl<T: Ord> FromIterator<T> for ChunkSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> ChunkSet<T> {
        let mut set = ChunkSet::new();
        set.extend(items);
        set
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for ChunkSet<T> {
    fn from(items: [T; N]) -> ChunkSet<T> {
        ChunkSet::from_iter(items)
    }
}

impl<T> IntoIterator for ChunkSet<T> {
    type Item = T;
    type IntoIter = IntoKeys<T, ()>;

    fn into_iter(self) -> IntoKeys<T, ()> {
        self.0.into_keys()
    }
}

impl<'a, T> IntoIterator for &'a ChunkSet<T> {
    type Item = &'a T;
    type IntoIter = Keys<'a, T, ()>;

    fn into_iter(self) -> Keys<'a, T, ()> {
        self.iter()
    }
}
