//! A map for the parts of a machine that grow with every command. A simulated disk keeps every snapshot, so plain copies of these
//! parts would take time and memory in proportion to the square of a run's length.

use super::page_table::PageTable;
use quorate_engine::Wire;
use quorate_engine::wire::Sink;
use std::collections::VecDeque;
use std::fmt::{Debug, Formatter};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

/// The number of consecutive keys that a page covers.
const PAGE_KEYS: u32 = u128::BITS;

/// A map whose clones share their pages until they change them (copy-on-write).
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct PagedMap<V> {
    /// Keyed by `key / PAGE_KEYS`. No page is empty.
    pages: PageTable<Arc<Page<V>>>,
    len: u32,
}

struct Page<V> {
    /// Sorted by key.
    entries: VecDeque<(u32, V)>,
    /// Has the bit `key % PAGE_KEYS` of each entry.
    key_bits: u128,
    /// Caches the length, the digest and the value count of the encoding.
    encoding: OnceLock<(u64, u64, u64)>,
}

impl<V: Clone> PagedMap<V> {
    pub(super) fn len(&self) -> u32 {
        self.len
    }

    #[inline]
    pub(super) fn get(&self, key: u32) -> Option<&V> {
        let page = self.pages.get(key / PAGE_KEYS)?;
        page.contains(key).then(|| &page.entries[page.index_of(key)].1)
    }

    /// Returns the value that the key had.
    #[inline]
    pub(super) fn insert(&mut self, key: u32, value: V) -> Option<V> {
        let Some(page) = self.pages.get_mut(key / PAGE_KEYS) else {
            let page = Page { entries: VecDeque::from([(key, value)]), key_bits: key_bit(key), encoding: OnceLock::new() };
            self.pages.add(key / PAGE_KEYS, Arc::new(page));
            self.len += 1;
            return None;
        };
        let page = Page::make_mut(page);
        if page.contains(key) {
            let index = page.index_of(key);
            return Some(std::mem::replace(&mut page.entries[index].1, value));
        }
        // Most keys arrive in ascending order.
        if key_bit(key) > page.key_bits {
            page.entries.push_back((key, value));
        } else {
            page.entries.insert(page.index_of(key), (key, value));
        }
        page.key_bits |= key_bit(key);
        self.len += 1;
        None
    }

    /// Inserts `value` under the key that follows the highest one.
    pub(super) fn push(&mut self, value: V) {
        let last_entry = self.pages.values().next_back().and_then(|page| page.entries.back());
        self.insert(last_entry.map_or(0, |(key, _)| key + 1), value);
    }

    pub(super) fn remove(&mut self, key: u32) -> Option<V> {
        let page = self.pages.get_mut(key / PAGE_KEYS).filter(|page| page.contains(key))?;
        let page = Page::make_mut(page);
        let (_, value) = page.entries.remove(page.index_of(key))?;
        page.key_bits &= !key_bit(key);
        if page.entries.is_empty() {
            self.pages.remove(key / PAGE_KEYS);
        }
        self.len -= 1;
        Some(value)
    }

    pub(super) fn pop_first(&mut self) -> Option<V> {
        let (key, _) = self.iter().next()?;
        self.remove(*key)
    }
}

impl<V> PagedMap<V> {
    /// The entries in ascending order of keys.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(u32, V)> {
        self.pages.values().flat_map(|page| &page.entries)
    }
}

impl<V> Default for PagedMap<V> {
    fn default() -> PagedMap<V> {
        PagedMap { pages: PageTable::new(), len: 0 }
    }
}

impl<V: Debug> Debug for PagedMap<V> {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.debug_map().entries(self.iter().map(|(key, value)| (key, value))).finish()
    }
}

/// As long as the encoding of a `BTreeMap` with the same entries.
impl<V: Wire> Wire for PagedMap<V> {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.len);
        let mut pages = self.pages.values();
        // The last page changes too often for a cache.
        let last_page = pages.next_back();
        for page in pages {
            let (length, digest, value_count) =
                *page.encoding.get_or_init(|| (page.wire_len(), page.wire_digest(), page.value_count()));
            sink.add_size_and_digest(length, digest);
            sink.count_values(value_count);
        }
        last_page.into_iter().for_each(|page| page.encode(sink));
    }
}

#[inline]
fn key_bit(key: u32) -> u128 {
    1 << (key % PAGE_KEYS)
}

impl<V: Clone> Page<V> {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.key_bits & key_bit(key) != 0
    }

    /// The index of a key, or the index at which to insert it.
    fn index_of(&self, key: u32) -> usize {
        // In a page without gaps, the key gives the index.
        let offset = (key % PAGE_KEYS) as usize;
        if self.entries.get(offset).is_some_and(|(other, _)| *other == key) {
            return offset;
        }
        (self.key_bits & (key_bit(key) - 1)).count_ones() as usize
    }

    /// Copies the page if it is shared, and clears its cache.
    #[inline]
    fn make_mut(page: &mut Arc<Page<V>>) -> &mut Page<V> {
        let page = Arc::make_mut(page);
        page.encoding.take();
        page
    }
}

/// A page is copied only to be changed. So the copy has room for one more entry, and no cache.
impl<V: Clone> Clone for Page<V> {
    fn clone(&self) -> Page<V> {
        let (mut entries, (front, back)) = (Vec::with_capacity(self.entries.len() + 1), self.entries.as_slices());
        entries.extend_from_slice(front);
        entries.extend_from_slice(back);
        Page { entries: entries.into(), key_bits: self.key_bits, encoding: OnceLock::new() }
    }
}

impl<V: Wire> Wire for Page<V> {
    fn encode(&self, sink: &mut impl Sink) {
        self.entries.iter().for_each(|entry| entry.encode(sink));
    }
}

impl<V: PartialEq> PartialEq for Page<V> {
    fn eq(&self, other: &Page<V>) -> bool {
        self.entries == other.entries
    }
}

impl<V: Eq> Eq for Page<V> {}

impl<V: Hash> Hash for Page<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.entries.hash(state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::random::StreamKey;
    use std::collections::BTreeMap;

    #[test]
    fn behaves_like_a_btree_map_and_leaves_its_clones_unchanged() {
        let random = StreamKey::new(1, 0);
        let (mut map, mut oracle, mut clones) = (PagedMap::default(), BTreeMap::new(), Vec::new());
        for step in 0..3_000 {
            let key = random.below(0, step, u64::from(5 * PAGE_KEYS)) as u32;
            assert_eq!(map.get(key), oracle.get(&key));
            match random.below(1, step, 5) {
                0 => assert_eq!(map.remove(key), oracle.remove(&key)),
                1 => assert_eq!(map.pop_first(), oracle.pop_first().map(|(_, value)| value)),
                _ => assert_eq!(map.insert(key, step), oracle.insert(key, step)),
            }
            assert_eq!(map.wire_len(), oracle.wire_len());
            clones.extend((step % 50 == 0).then(|| (map.clone(), oracle.clone())));
        }
        for (clone, oracle) in clones {
            let mut rebuilt = PagedMap::default();
            oracle.into_iter().for_each(|(key, value)| _ = rebuilt.insert(key, value));
            assert_eq!((clone.wire_digest(), clone), (rebuilt.wire_digest(), rebuilt));
        }
    }

    #[test]
    fn a_change_copies_one_page() {
        let mut map = PagedMap::default();
        (0..10 * PAGE_KEYS).for_each(|value| map.push(value));
        let clone = map.clone();
        map.insert(PAGE_KEYS, 0);
        assert_eq!(map.pages.values().zip(clone.pages.values()).filter(|(ours, theirs)| Arc::ptr_eq(ours, theirs)).count(), 9);
    }
}
