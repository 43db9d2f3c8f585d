//! Finds the addresses of the items of [`Chunks`], in their order and from both ends. No code here is generic. All calls for one
//! walk must pass the size of its items as `item_bytes`.

use crate::chunk::{Chunk, ItemType};
use crate::chunks::{Chunks, Position};
use std::ops::Range;
use std::ptr::NonNull;
use std::slice;

/// Neighbouring items of one chunk.
#[derive(Clone, Copy)]
struct Span {
    start: *mut u8,
    end: *mut u8,
}

// SAFETY: users get a span only within a type whose `PhantomData` demands the same of the items.
unsafe impl Send for Span {}
// SAFETY: likewise.
unsafe impl Sync for Span {}

impl Span {
    const EMPTY: Span = Span { start: std::ptr::null_mut(), end: std::ptr::null_mut() };

    #[inline]
    fn of(chunk: &Chunk, start: usize, end: usize) -> Span {
        assert!(start <= end && end <= chunk.len());
        Span { start: chunk.address(start, chunk.item_bytes()), end: chunk.address(end, chunk.item_bytes()) }
    }

    #[inline]
    fn len(&self, item_bytes: usize) -> usize {
        (self.end as usize - self.start as usize) / item_bytes
    }

    #[inline]
    fn next(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.start == self.end {
            return None;
        }
        let item = self.start;
        // SAFETY: the span has an item.
        unsafe {
            self.start = item.add(item_bytes);
            Some(NonNull::new_unchecked(item))
        }
    }

    #[inline]
    fn next_back(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.start == self.end {
            return None;
        }
        // SAFETY: the span has an item.
        unsafe {
            self.end = self.end.sub(item_bytes);
            Some(NonNull::new_unchecked(self.end))
        }
    }
}

/// Walks over a part of one chunk, whole chunks, and a part of another.
#[derive(Clone)]
pub(crate) struct Walk<'a> {
    front: Span,
    middle: slice::Iter<'a, Chunk>,
    back: Span,
}

impl<'a> Walk<'a> {
    #[inline]
    pub(crate) fn over(chunks: &'a Chunks) -> Walk<'a> {
        match chunks {
            Chunks::One(chunk) => Walk { front: Span::of(chunk, 0, chunk.len()), middle: [].iter(), back: Span::EMPTY },
            Chunks::Many(many) => Walk { front: Span::EMPTY, middle: many.chunks.iter(), back: Span::EMPTY },
        }
    }

    /// The items from `start` up to, but not including, `end`. `start` must not be after `end`.
    #[inline]
    pub(crate) fn between(chunks: &'a Chunks, start: Position, end: Position) -> Walk<'a> {
        match chunks {
            Chunks::One(chunk) => Walk { front: Span::of(chunk, start.index, end.index), middle: [].iter(), back: Span::EMPTY },
            Chunks::Many(many) => Walk::across(&many.chunks[start.chunk..=end.chunk], start.index, end.index),
        }
    }

    /// Like [`Walk::between`], for a caller that may write items of `item_type`.
    #[inline]
    pub(crate) fn for_writing(chunks: &'a mut Chunks, start: Position, end: Position, item_type: &'static ItemType) -> Walk<'a> {
        match chunks {
            Chunks::One(chunk) => chunk.item_type = item_type,
            Chunks::Many(many) => many.chunks[start.chunk..=end.chunk].iter_mut().for_each(|chunk| chunk.item_type = item_type),
        }
        Walk::between(chunks, start, end)
    }

    fn across(chunks: &'a [Chunk], start: usize, end: usize) -> Walk<'a> {
        match chunks {
            [first, middle @ .., last] => {
                Walk { front: Span::of(first, start, first.len()), middle: middle.iter(), back: Span::of(last, 0, end) }
            }
            only => Walk { front: Span::of(&only[0], start, end), middle: [].iter(), back: Span::EMPTY },
        }
    }

    #[inline]
    pub(crate) fn next(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.front.start == self.front.end {
            match self.middle.next() {
                Some(chunk) => self.front = Span::of(chunk, 0, chunk.len()),
                None => return self.back.next(item_bytes),
            }
        }
        self.front.next(item_bytes)
    }

    #[inline]
    pub(crate) fn next_back(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.back.start == self.back.end {
            match self.middle.next_back() {
                Some(chunk) => self.back = Span::of(chunk, 0, chunk.len()),
                None => return self.front.next_back(item_bytes),
            }
        }
        self.back.next_back(item_bytes)
    }

    /// Exact for a map of one chunk.
    #[inline]
    pub(crate) fn size_hint(&self, item_bytes: usize) -> (usize, Option<usize>) {
        let at_ends = self.front.len(item_bytes) + self.back.len(item_bytes);
        (at_ends, if self.middle.len() == 0 { Some(at_ends) } else { None })
    }
}

/// Like [`Walk`], but the caller owns each item whose address it gets.
pub(crate) struct Drain {
    /// Invariant: only the chunks of `middle` still own their items. `front` lies in the chunk before them, and `back` in that after.
    chunks: Chunks,
    front: Span,
    middle: Range<usize>,
    back: Span,
}

impl Drain {
    #[inline]
    pub(crate) fn of(chunks: Chunks) -> Drain {
        let mut drain = Drain { front: Span::EMPTY, middle: 1..chunks.all().len(), back: Span::EMPTY, chunks };
        drain.front = drain.take(0);
        drain
    }

    #[inline]
    fn take(&mut self, index: usize) -> Span {
        let chunk = &mut self.chunks.all_mut()[index];
        let items = Span::of(chunk, 0, chunk.len());
        chunk.forget(0, chunk.len());
        items
    }

    #[inline]
    pub(crate) fn next(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.front.start == self.front.end {
            match self.middle.next() {
                Some(index) => self.front = self.take(index),
                None => return self.back.next(item_bytes),
            }
        }
        self.front.next(item_bytes)
    }

    #[inline]
    pub(crate) fn next_back(&mut self, item_bytes: usize) -> Option<NonNull<u8>> {
        if self.back.start == self.back.end {
            match self.middle.next_back() {
                Some(index) => self.back = self.take(index),
                None => return self.front.next_back(item_bytes),
            }
        }
        self.back.next_back(item_bytes)
    }

    #[inline]
    pub(crate) fn size_hint(&self, item_bytes: usize) -> (usize, Option<usize>) {
        let at_ends = self.front.len(item_bytes) + self.back.len(item_bytes);
        (at_ends, if self.middle.is_empty() { Some(at_ends) } else { None })
    }
}

impl Drop for Drain {
    fn drop(&mut self) {
        for (rest, index) in [(self.front, self.middle.start - 1), (self.back, self.middle.end)] {
            if rest.start != rest.end {
                let chunk = &self.chunks.all()[index];
                // SAFETY: the chunk has forgotten these items, and nobody has taken them.
                unsafe { chunk.drop_items(rest.start, rest.len(chunk.item_bytes())) }
            }
        }
    }
}
