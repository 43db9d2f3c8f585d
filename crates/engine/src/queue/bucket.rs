//! The timing wheel's open bucket: the entries that will be popped next, kept sorted so that a pop is a single load.
//!
//! The bucket is filled from one wheel slot at a time. A slot's entries come as a [`Bag`], an unordered list of 64-entry chunks.
//! Entries pushed afterwards are inserted directly while the bucket is small; otherwise the wheel keeps them in a separate heap.

use super::chunks::{Bag, CHUNK_ENTRIES, Chunks};
use super::{Entry, Key};
use std::cmp::Reverse;

#[derive(Clone, Debug)]
pub(super) struct Bucket {
    // Invariant: entries[..remaining] is sorted by descending key. The rest is unused and will be overwritten.
    entries: Vec<Entry>,
    /// Scratch space for the radix pass over a large bucket.
    scratch: Vec<Entry>,
    remaining: usize,
}

impl Bucket {
    pub(super) const fn new() -> Self {
        Self { entries: Vec::new(), scratch: Vec::new(), remaining: 0 }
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

    /// Inserts an entry at its sorted position. Shifts all earlier entries, so use it only on small buckets.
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

    /// Moves `bag` into the empty bucket and returns the greatest key. Only the lowest `varying_bits` of the keys may differ.
    #[inline]
    pub(super) fn fill(&mut self, chunks: &mut Chunks, bag: Bag, varying_bits: u32) -> Key {
        let count = bag.count();
        if self.entries.len() < count {
            self.entries.resize(count.next_power_of_two().max(CHUNK_ENTRIES), Entry::FILLER);
        }
        if count <= CHUNK_ENTRIES {
            if let Some((entries, _)) = chunks.newest_chunk(bag) {
                sort_into(&mut self.entries[..count], entries, varying_bits);
            }
            chunks.release(bag);
        } else {
            self.fill_large(chunks, bag, varying_bits);
        }
        self.remaining = count;
        self.entries[0].key
    }

    /// Fills the bucket from a bag of several chunks. One MSD radix pass splits the entries into parts by their highest varying
    /// bits, and each part is then sorted like a small bucket. Only parts larger than a chunk need a comparison sort.
    #[cold]
    #[inline(never)]
    fn fill_large(&mut self, chunks: &mut Chunks, mut bag: Bag, varying_bits: u32) {
        let count = bag.count();
        let radix_bits = (count / 8).next_power_of_two().ilog2().min(8).min(varying_bits);
        let part_of = |entry: &Entry| (entry.key.0 >> (varying_bits - radix_bits)) as usize & ((1 << radix_bits) - 1);
        // Count the entries of each part, then turn the counts into start offsets, with the latest part first.
        let mut next_positions = [0_usize; 256];
        let mut rest = bag;
        while let Some((entries, older)) = chunks.newest_chunk(rest) {
            entries.iter().for_each(|entry| next_positions[part_of(entry)] += 1);
            rest = older;
        }
        let mut begin = 0;
        for position in next_positions[..1 << radix_bits].iter_mut().rev() {
            begin += std::mem::replace(position, begin);
        }
        if self.scratch.len() < count {
            self.scratch.resize(count.next_power_of_two(), Entry::FILLER);
        }
        while let Some((entries, older)) = chunks.newest_chunk(bag) {
            for entry in entries {
                let position = &mut next_positions[part_of(entry)];
                self.scratch[*position] = *entry;
                *position += 1;
            }
            chunks.release(bag);
            bag = older;
        }
        // After the scatter, each part's next position is its end offset.
        let mut begin = 0;
        for &end in next_positions[..1 << radix_bits].iter().rev() {
            let (sorted, entries) = (&mut self.entries[begin..end], &self.scratch[begin..end]);
            if entries.len() <= CHUNK_ENTRIES {
                sort_into(sorted, entries, varying_bits - radix_bits);
            } else {
                sorted.copy_from_slice(entries);
                sorted.sort_unstable_by_key(|entry| Reverse(entry.key));
            }
            begin = end;
        }
    }

    pub(super) fn distinct_times(&self) -> usize {
        self.entries().chunk_by(|a, b| a.key.time() == b.key.time()).count()
    }

    pub(super) fn footprint_bytes(&self) -> usize {
        (self.entries.capacity() + self.scratch.capacity()) * size_of::<Entry>()
    }
}

/// Up to this many entries, insertion sort beats rank sort.
const INSERTION_SORT_MAX: usize = 4;

/// Sorts at most one chunk of `entries` into `sorted`, by descending key. Only the lowest `varying_bits` of the keys may differ.
///
/// This is a rank sort: an entry's position is the number of entries with greater keys. The ranks come from comparing all pairs
/// of 31-bit short keys, each made of the top 25 varying key bits and the entry's index as a tie-breaker. The loop compiles to
/// branch-free vector code, and for 8 to 64 entries it beat every comparison sort that we measured. A final insertion sort
/// orders the rare keys whose top 25 varying bits are equal.
#[inline]
fn sort_into(sorted: &mut [Entry], entries: &[Entry], varying_bits: u32) {
    if entries.len() <= INSERTION_SORT_MAX {
        for (index, entry) in entries.iter().enumerate() {
            let mut position = index;
            while position > 0 && sorted[position - 1].key < entry.key {
                sorted[position] = sorted[position - 1];
                position -= 1;
            }
            sorted[position] = *entry;
        }
        return;
    }
    let shift = varying_bits.saturating_sub(25);
    let mut short_keys = [0_i32; CHUNK_ENTRIES];
    for (index, (short_key, entry)) in short_keys.iter_mut().zip(entries).enumerate() {
        *short_key = ((entry.key.0 >> shift) as i32 & 0x1ff_ffff) << 6 | index as i32;
    }
    let mut ranks = [0_i32; CHUNK_ENTRIES];
    // Computes the ranks of 16 entries at a time, which the compiler turns into vector instructions.
    const BLOCK: usize = 16;
    for start in (0..entries.len()).step_by(BLOCK) {
        let block_keys: &[i32; BLOCK] = short_keys[start..start + BLOCK].try_into().expect("the slice has BLOCK elements");
        let mut counts = [0_i32; BLOCK];
        for &short_key in &short_keys[..entries.len()] {
            for (count, &own_key) in counts.iter_mut().zip(block_keys) {
                *count += i32::from(short_key > own_key);
            }
        }
        ranks[start..start + BLOCK].copy_from_slice(&counts);
    }
    for (entry, &rank) in entries.iter().zip(&ranks) {
        sorted[rank as usize] = *entry;
    }
    for index in 1..sorted.len() {
        if sorted[index - 1].key < sorted[index].key {
            move_into_order(sorted, index);
        }
    }
}

/// Moves the entry at `index` to its position among the sorted entries before it.
#[cold]
#[inline(never)]
fn move_into_order(sorted: &mut [Entry], index: usize) {
    let position = sorted[..index].partition_point(|entry| entry.key >= sorted[index].key);
    sorted[position..=index].rotate_right(1);
}
