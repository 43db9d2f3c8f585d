//! Storage for the timing wheel's slots: a pool of 64-entry chunks. Each slot is a [`Bag`], a linked list of such chunks.
//!
//! The pool consists of fixed-size segments. Unlike a doubling vector, it grows without copying, so peak memory stays close to 32
//! bytes per entry. Freed chunks are reused in LIFO order, and their memory is released only when the pool is dropped.

use super::Entry;

pub(super) const CHUNK_ENTRIES: usize = 64;
/// The number of chunks per segment, which makes a segment slightly larger than 2 MiB.
const SEGMENT_CHUNKS: usize = 1024;

/// The null chunk index, which ends a linked list.
const NO_CHUNK: u32 = u32::MAX;

/// An unordered collection of entries: a linked list of chunks, all full except possibly the newest.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bag {
    /// The newest chunk. Meaningless if the bag is empty.
    newest: u32,
    count: u32,
}

impl Bag {
    pub(super) const EMPTY: Self = Self { newest: NO_CHUNK, count: 0 };

    #[inline]
    pub(super) fn count(self) -> usize {
        self.count as usize
    }

    /// Whether the next push needs a new chunk, because the newest chunk is full or the bag has none.
    #[inline]
    pub(super) fn needs_chunk(self) -> bool {
        (self.count as usize).is_multiple_of(CHUNK_ENTRIES)
    }
}

// The alignment pads a chunk to 65 * 32 bytes. If chunks were exactly 2,048 bytes apart, their first cache lines would all
// compete for two sets of the L1 cache.
#[derive(Clone, Debug)]
#[repr(align(32))]
struct Chunk {
    /// The next older chunk of the same bag, or the next free chunk.
    older: u32,
    entries: [Entry; CHUNK_ENTRIES],
}

#[derive(Clone, Debug)]
pub(super) struct Chunks {
    // Invariant: every segment but the last holds exactly `SEGMENT_CHUNKS` chunks.
    segments: Vec<Vec<Chunk>>,
    first_free_chunk: u32,
}

impl Chunks {
    pub(super) const fn new() -> Self {
        Self { segments: Vec::new(), first_free_chunk: NO_CHUNK }
    }

    /// Appends an entry. If [`Bag::needs_chunk`], the caller must call [`Chunks::grow`] first.
    #[inline(always)]
    pub(super) fn push(&mut self, bag: &mut Bag, entry: Entry) {
        let position = bag.count as usize % CHUNK_ENTRIES;
        self.chunk_mut(bag.newest).entries[position] = entry;
        bag.count += 1;
    }

    /// Adds an empty chunk to a bag that needs one.
    ///
    /// # Panics
    /// If the bag could then hold more than 2^32 - 1 entries.
    pub(super) fn grow(&mut self, bag: &mut Bag) {
        assert!(bag.count <= u32::MAX - CHUNK_ENTRIES as u32, "a bag of {} entries is full", bag.count);
        let new_chunk = if self.first_free_chunk == NO_CHUNK {
            self.allocate()
        } else {
            let free_chunk = self.first_free_chunk;
            self.first_free_chunk = self.chunk(free_chunk).older;
            free_chunk
        };
        self.chunk_mut(new_chunk).older = if bag.count == 0 { NO_CHUNK } else { bag.newest };
        bag.newest = new_chunk;
    }

    /// Splits a bag into the entries of its newest chunk and a bag of the older chunks. Returns `None` if the bag is empty.
    #[inline]
    pub(super) fn newest_chunk(&self, bag: Bag) -> Option<(&[Entry], Bag)> {
        if bag.count == 0 {
            return None;
        }
        let chunk = self.chunk(bag.newest);
        let entry_count = (bag.count as usize - 1) % CHUNK_ENTRIES + 1;
        Some((&chunk.entries[..entry_count], Bag { newest: chunk.older, count: bag.count - entry_count as u32 }))
    }

    /// The entries of a bag that has exactly one chunk.
    #[inline]
    pub(super) fn only_chunk_mut(&mut self, bag: Bag) -> &mut [Entry] {
        &mut self.chunk_mut(bag.newest).entries[..bag.count()]
    }

    /// Returns a bag's newest chunk to the free list. The caller must have read the chunk's entries already.
    #[inline]
    pub(super) fn release(&mut self, bag: Bag) {
        self.chunk_mut(bag.newest).older = self.first_free_chunk;
        self.first_free_chunk = bag.newest;
    }

    pub(super) fn iter(&self, mut bag: Bag) -> impl Iterator<Item = &Entry> {
        std::iter::from_fn(move || {
            let (entries, rest) = self.newest_chunk(bag)?;
            bag = rest;
            Some(entries)
        })
        .flatten()
    }

    pub(super) fn footprint_bytes(&self) -> usize {
        let chunks: usize = self.segments.iter().map(Vec::capacity).sum();
        chunks * size_of::<Chunk>() + self.segments.capacity() * size_of::<Vec<Chunk>>()
    }

    #[cold]
    fn allocate(&mut self) -> u32 {
        if self.segments.last().is_none_or(|last| last.len() == SEGMENT_CHUNKS) {
            // The first segment grows gradually, so that small simulations use little memory.
            let capacity = if self.segments.is_empty() { 0 } else { SEGMENT_CHUNKS };
            self.segments.push(Vec::with_capacity(capacity));
        }
        if self.segments.len() == 1 {
            // Double at first, because a short run would spend a tenth of its time on copies. Then grow by a quarter, to save memory.
            let first = &mut self.segments[0];
            if first.len() == first.capacity() {
                first.reserve_exact((first.len() / 4).max(first.len().clamp(32, 128)).min(SEGMENT_CHUNKS - first.len()));
            }
        }
        let chunks_before = (self.segments.len() - 1) * SEGMENT_CHUNKS;
        let last = self.segments.last_mut().expect("the pool has at least one segment");
        let index = u32::try_from(chunks_before + last.len()).expect("the pool holds at most 2^32 chunks");
        last.push(Chunk { older: NO_CHUNK, entries: [Entry::FILLER; CHUNK_ENTRIES] });
        index
    }

    #[inline(always)]
    fn chunk(&self, index: u32) -> &Chunk {
        &self.segments[index as usize / SEGMENT_CHUNKS][index as usize % SEGMENT_CHUNKS]
    }

    #[inline(always)]
    fn chunk_mut(&mut self, index: u32) -> &mut Chunk {
        &mut self.segments[index as usize / SEGMENT_CHUNKS][index as usize % SEGMENT_CHUNKS]
    }
}
