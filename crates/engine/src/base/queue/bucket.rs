//! The timing wheel's open bucket: the entries that will be popped next, kept sorted so that a pop is a single load.
//!
//! The bucket is filled from one wheel slot at a time. A slot's entries come as a [`Bag`], an unordered list of 64-entry chunks.
//! Entries pushed afterwards are inserted directly if they belong near the front; the wheel keeps the others in a heap.

use super::chunks::{Bag, CHUNK_ENTRIES, Chunks};
use super::sort::sort_into;
use super::{Entry, Key};

#[derive(Clone, Debug)]
pub(super) struct Bucket {
    // Invariant: entries[..remaining] is sorted by descending key. The rest is unused and will be overwritten.
    entries: Vec<Entry>,
    remaining: usize,
    /// Scratch space: the entries of a bag of several chunks, before they are sorted.
    unsorted: Vec<Entry>,
    sort_buffer: Vec<u32>,
}

impl Bucket {
    pub(super) const fn new() -> Self {
        Self { entries: Vec::new(), remaining: 0, unsorted: Vec::new(), sort_buffer: Vec::new() }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.remaining
    }

    /// # Panics
    /// If the bucket is empty.
    #[inline]
    pub(super) fn pop(&mut self) -> Entry {
        self.remaining -= 1;
        self.entries[self.remaining]
    }

    /// Inserts an entry at its sorted position. This shifts all earlier entries, so there should be few.
    #[inline(always)]
    pub(super) fn insert(&mut self, entry: Entry) {
        if self.remaining == self.entries.len() {
            self.grow();
        }
        let entries = &mut self.entries[..=self.remaining];
        let mut index = self.remaining;
        while index > 0 && entries[index - 1].key < entry.key {
            entries[index] = entries[index - 1];
            index -= 1;
        }
        entries[index] = entry;
        self.remaining += 1;
    }

    #[cold]
    fn grow(&mut self) {
        self.entries.resize((2 * self.entries.len()).max(16), Entry::FILLER);
    }

    /// The entry that will be popped `distance` pops from now; 0 is the next entry.
    #[inline]
    pub(super) fn nth_next(&self, distance: usize) -> Option<&Entry> {
        self.entries[..self.remaining].iter().nth_back(distance)
    }

    /// The remaining entries, latest first.
    #[inline]
    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries[..self.remaining]
    }

    /// Removes and returns all entries except the earliest.
    pub(super) fn take_all_but_earliest(&mut self) -> Vec<Entry> {
        let Some(last) = self.remaining.checked_sub(1) else { return Vec::new() };
        let others = self.entries[..last].to_vec();
        self.entries[0] = self.entries[last];
        self.remaining = 1;
        others
    }

    /// The number of remaining entries with a greater key than `key`.
    pub(super) fn count_after(&self, key: Key) -> usize {
        self.entries().partition_point(|entry| entry.key > key)
    }

    /// Moves `bag` into the empty bucket and returns the greatest key. Only the lowest `varying_bits` of the keys may differ.
    #[inline]
    pub(super) fn fill(&mut self, chunks: &mut Chunks, mut bag: Bag, varying_bits: u32) -> Key {
        let count = bag.count();
        if self.entries.len() < count {
            self.entries.resize(count.next_power_of_two().max(CHUNK_ENTRIES), Entry::FILLER);
        }
        let sorted = &mut self.entries[..count];
        if count <= CHUNK_ENTRIES {
            sort_into(sorted, chunks.only_chunk_mut(bag), varying_bits, &mut self.sort_buffer);
            chunks.release(bag);
        } else {
            self.unsorted.clear();
            while let Some((entries, older)) = chunks.newest_chunk(bag) {
                self.unsorted.extend_from_slice(entries);
                chunks.release(bag);
                bag = older;
            }
            sort_into(sorted, &mut self.unsorted, varying_bits, &mut self.sort_buffer);
        }
        self.remaining = count;
        self.entries[0].key
    }

    pub(super) fn footprint_bytes(&self) -> usize {
        (self.entries.capacity() + self.unsorted.capacity()) * size_of::<Entry>() + self.sort_buffer.capacity() * size_of::<u32>()
    }
}
