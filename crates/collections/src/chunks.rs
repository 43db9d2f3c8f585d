//! A sequence that is stored in chunks, so that an insertion or a removal moves only a short part of it. No code here is generic.

use crate::chunk::{Chunk, ItemType};
use std::{mem, slice};

/// Moving this many bytes takes about as long as a search.
const CHUNK_BYTES: usize = 2048;
const CHUNK_LEN_MIN: usize = 16;

/// As large as a vector. Most maps are small, and never have a second chunk.
pub(crate) enum Chunks {
    One(Chunk),
    Many(Box<Many>),
}

pub(crate) struct Many {
    /// Invariant: there are at least two chunks, and none is empty.
    pub(crate) chunks: Vec<Chunk>,
    len: usize,
}

/// The place of an item. As a place to insert or to cut, `index` may also be the length of the chunk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) chunk: usize,
    pub(crate) index: usize,
}

impl Position {
    pub(crate) const START: Position = Position { chunk: 0, index: 0 };
}

impl Chunks {
    /// Drops the chunks that are empty. There must be at least one chunk.
    fn of(mut chunks: Vec<Chunk>) -> Chunks {
        let empty = Chunk::new(chunks[0].item_type);
        chunks.retain(|chunk| chunk.len() > 0);
        let len = chunks.iter().map(Chunk::len).sum();
        if chunks.len() > 1 { Chunks::Many(Box::new(Many { chunks, len })) } else { Chunks::One(chunks.pop().unwrap_or(empty)) }
    }

    #[inline]
    pub(crate) fn len(&self) -> usize {
        match self {
            Chunks::One(chunk) => chunk.len(),
            Chunks::Many(many) => many.len,
        }
    }

    /// There is always a first chunk.
    #[inline]
    pub(crate) fn all(&self) -> &[Chunk] {
        match self {
            Chunks::One(chunk) => slice::from_ref(chunk),
            Chunks::Many(many) => &many.chunks,
        }
    }

    /// A caller that changes the lengths must then call [`Chunks::recount`].
    #[inline]
    pub(crate) fn all_mut(&mut self) -> &mut [Chunk] {
        match self {
            Chunks::One(chunk) => slice::from_mut(chunk),
            Chunks::Many(many) => &mut many.chunks,
        }
    }

    #[inline]
    pub(crate) fn recount(&mut self) {
        if let Chunks::Many(many) = self {
            *self = Chunks::of(mem::take(&mut many.chunks));
        }
    }

    /// Panics unless there is such an item.
    #[inline]
    pub(crate) fn address(&self, at: Position, item_bytes: usize) -> *mut u8 {
        self.all()[at.chunk].item(at.index, item_bytes)
    }

    /// The position after the last item.
    #[inline]
    pub(crate) fn end(&self) -> Position {
        let chunks = self.all();
        Position { chunk: chunks.len() - 1, index: chunks[chunks.len() - 1].len() }
    }

    /// # Safety
    /// Like [`Chunk::open_gap`].
    pub(crate) unsafe fn open_gap(&mut self, mut at: Position, item_type: &'static ItemType) -> *mut u8 {
        let chunks = self.all();
        let item_bytes = chunks[at.chunk].item_bytes();
        if is_full(chunks[at.chunk].len(), item_bytes, chunks.len()) {
            at = self.split_chunk(at);
        }
        let chunk = match self {
            Chunks::One(chunk) => chunk,
            Chunks::Many(many) => {
                many.len += 1;
                &mut many.chunks[at.chunk]
            }
        };
        chunk.item_type = item_type;
        // SAFETY: as the caller promises.
        unsafe { chunk.open_gap(at.index) }
    }

    /// Makes room for an insertion at `at`, and returns its new position. The caller must insert there: the chunk may be empty.
    #[cold]
    fn split_chunk(&mut self, at: Position) -> Position {
        // Ascending keys leave full chunks behind.
        let cut = if at == self.end() { at.index } else { self.all()[at.chunk].len() / 2 };
        let tail = self.all_mut()[at.chunk].split_off(cut);
        match self {
            Chunks::One(head) => {
                let len = head.len() + tail.len();
                *self = Chunks::Many(Box::new(Many { chunks: vec![mem::replace(head, Chunk::new(tail.item_type)), tail], len }));
            }
            Chunks::Many(many) => many.chunks.insert(at.chunk + 1, tail),
        }
        if at.index < cut { at } else { Position { chunk: at.chunk + 1, index: at.index - cut } }
    }

    /// Removes an item without dropping it.
    pub(crate) fn forget(&mut self, at: Position) {
        self.all_mut()[at.chunk].forget(at.index, at.index + 1);
        if let Chunks::Many(many) = self {
            many.len -= 1;
            if many.chunks[at.chunk].len() == 0 {
                many.chunks.remove(at.chunk);
                if many.chunks.len() == 1 {
                    self.recount();
                }
            }
        }
    }

    pub(crate) fn clear(&mut self) {
        match self {
            Chunks::One(chunk) => chunk.clear(),
            Chunks::Many(many) => *self = Chunks::One(Chunk::new(many.chunks[0].item_type)),
        }
    }

    /// Removes and returns the items from `at` on.
    pub(crate) fn split_off(&mut self, at: Position) -> Chunks {
        let rest_of_chunk = self.all_mut()[at.chunk].split_off(at.index);
        let Chunks::Many(many) = self else { return Chunks::One(rest_of_chunk) };
        let mut tail = many.chunks.split_off(at.chunk + 1);
        tail.insert(0, rest_of_chunk);
        self.recount();
        Chunks::of(tail)
    }
}

impl Many {
    pub(crate) fn map(&self, convert: fn(&Chunk) -> Chunk) -> Chunks {
        Chunks::of(self.chunks.iter().map(convert).collect())
    }
}

/// An insertion moves a part of its chunk, and a split moves a part of the list of chunks. Chunks grow with the square root of their
/// number, which balances the two: each insertion among n items then moves O(∛n) bytes, a few kilobytes among millions.
#[inline]
fn is_full(len: usize, item_bytes: usize, chunk_count: usize) -> bool {
    len >= CHUNK_LEN_MIN && len * item_bytes >= CHUNK_BYTES && (len * item_bytes).saturating_mul(len) >= 64 * chunk_count
}
