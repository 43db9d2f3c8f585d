//! A sequence that is stored in chunks, so that an insertion or a removal moves only a short part of it.

use crate::iter::Walk;
use std::{mem, slice, vec};

/// Moving this many bytes takes about as long as a search.
const CHUNK_BYTES: usize = 2048;
const CHUNK_LEN_MIN: usize = 16;

/// As large as a vector. Most maps are small, and never have a second chunk.
#[derive(Clone)]
pub(crate) enum Chunks<T> {
    One(Vec<T>),
    Many(Box<Many<T>>),
}

#[derive(Clone)]
pub(crate) struct Many<T> {
    /// Invariant: there are at least two chunks, and none is empty.
    chunks: Vec<Vec<T>>,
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

impl<T> Chunks<T> {
    pub(crate) const fn new() -> Chunks<T> {
        Chunks::One(Vec::new())
    }

    /// Drops the chunks that are empty.
    fn of(chunks: Vec<Vec<T>>) -> Chunks<T> {
        let mut many = Many { chunks: Vec::with_capacity(chunks.len()), len: 0 };
        for chunk in chunks {
            if !chunk.is_empty() {
                many.len += chunk.len();
                many.chunks.push(chunk);
            }
        }
        if many.chunks.len() > 1 { Chunks::Many(Box::new(many)) } else { Chunks::One(many.chunks.pop().unwrap_or_default()) }
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Chunks::One(chunk) => chunk.len(),
            Chunks::Many(many) => many.len,
        }
    }

    /// There is always a first chunk.
    fn all(&self) -> &[Vec<T>] {
        match self {
            Chunks::One(chunk) => slice::from_ref(chunk),
            Chunks::Many(many) => &many.chunks,
        }
    }

    fn all_mut(&mut self) -> &mut [Vec<T>] {
        match self {
            Chunks::One(chunk) => slice::from_mut(chunk),
            Chunks::Many(many) => &mut many.chunks,
        }
    }

    pub(crate) fn get(&self, at: Position) -> &T {
        &self.all()[at.chunk][at.index]
    }

    pub(crate) fn get_mut(&mut self, at: Position) -> &mut T {
        &mut self.all_mut()[at.chunk][at.index]
    }

    /// The last chunk whose first item passes the test, or else the first chunk, with its index. Items that pass must precede all
    /// others.
    #[inline]
    pub(crate) fn last_chunk_where(&self, passes: impl Fn(&T) -> bool) -> (usize, &[T]) {
        let chunks = match self {
            Chunks::One(chunk) => return (0, chunk),
            Chunks::Many(many) => &many.chunks,
        };
        let (mut low, mut high, mut probe) = (0, chunks.len(), chunks.len() - 1);
        while probe > low {
            if passes(&chunks[probe][0]) {
                low = probe
            } else {
                high = probe
            }
            probe = (low + high) / 2;
        }
        (low, &chunks[low])
    }

    /// The position after the last item.
    pub(crate) fn end(&self) -> Position {
        let chunks = self.all();
        Position { chunk: chunks.len() - 1, index: chunks[chunks.len() - 1].len() }
    }

    pub(crate) fn insert(&mut self, mut at: Position, item: T) -> &mut T {
        let chunks = self.all();
        if is_full(chunks[at.chunk].len(), size_of::<T>(), chunks.len()) {
            at = self.split_chunk(at);
        }
        let chunk = match self {
            Chunks::One(chunk) => chunk,
            Chunks::Many(many) => {
                many.len += 1;
                &mut many.chunks[at.chunk]
            }
        };
        chunk.insert(at.index, item);
        &mut chunk[at.index]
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
                *self = Chunks::Many(Box::new(Many { chunks: vec![mem::take(head), tail], len }));
            }
            Chunks::Many(many) => many.chunks.insert(at.chunk + 1, tail),
        }
        if at.index < cut { at } else { Position { chunk: at.chunk + 1, index: at.index - cut } }
    }

    pub(crate) fn remove(&mut self, at: Position) -> T {
        let item = self.all_mut()[at.chunk].remove(at.index);
        if let Chunks::Many(many) = self {
            many.len -= 1;
            if many.chunks[at.chunk].is_empty() {
                many.chunks.remove(at.chunk);
                if let [only] = &mut many.chunks[..] {
                    *self = Chunks::One(mem::take(only));
                }
            }
        }
        item
    }

    pub(crate) fn clear(&mut self) {
        match self {
            Chunks::One(chunk) => chunk.clear(),
            Chunks::Many(_) => *self = Chunks::new(),
        }
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&mut T) -> bool) {
        for chunk in self.all_mut() {
            chunk.retain_mut(&mut keep);
        }
        if let Chunks::Many(many) = self {
            *self = Chunks::of(mem::take(&mut many.chunks));
        }
    }

    /// Removes and returns the items from `at` on.
    pub(crate) fn split_off(&mut self, at: Position) -> Chunks<T> {
        let rest_of_chunk = self.all_mut()[at.chunk].split_off(at.index);
        let Chunks::Many(many) = self else { return Chunks::One(rest_of_chunk) };
        let mut tail = many.chunks.split_off(at.chunk + 1);
        tail.insert(0, rest_of_chunk);
        *self = Chunks::of(mem::take(&mut many.chunks));
        Chunks::of(tail)
    }

    pub(crate) fn walk(&self) -> Borrowed<'_, T> {
        match self {
            Chunks::One(chunk) => Walk { front: chunk.iter(), middle: [].iter(), back: [].iter() },
            Chunks::Many(many) => Walk { front: [].iter(), middle: many.chunks.iter(), back: [].iter() },
        }
    }

    pub(crate) fn walk_mut(&mut self) -> Mutable<'_, T> {
        Walk { front: [].iter_mut(), middle: self.all_mut().iter_mut(), back: [].iter_mut() }
    }

    pub(crate) fn into_walk(self) -> Owned<T> {
        let (front, middle) = match self {
            Chunks::One(chunk) => (chunk, Vec::new()),
            Chunks::Many(many) => (Vec::new(), many.chunks),
        };
        Walk { front: front.into_iter(), middle: middle.into_iter(), back: Vec::new().into_iter() }
    }

    /// The items from `start` up to, but not including, `end`. `start` must not be after `end`.
    #[inline]
    pub(crate) fn walk_between(&self, start: Position, end: Position) -> Borrowed<'_, T> {
        match self {
            Chunks::One(chunk) => Walk { front: chunk[start.index..end.index].iter(), middle: [].iter(), back: [].iter() },
            Chunks::Many(_) => self.walk_across_chunks(start, end),
        }
    }

    fn walk_across_chunks(&self, start: Position, end: Position) -> Borrowed<'_, T> {
        match &self.all()[start.chunk..=end.chunk] {
            [first, middle @ .., last] => {
                Walk { front: first[start.index..].iter(), middle: middle.iter(), back: last[..end.index].iter() }
            }
            only => Walk { front: only[0][start.index..end.index].iter(), middle: [].iter(), back: [].iter() },
        }
    }

    pub(crate) fn walk_between_mut(&mut self, start: Position, end: Position) -> Mutable<'_, T> {
        match &mut self.all_mut()[start.chunk..=end.chunk] {
            [first, middle @ .., last] => {
                Walk { front: first[start.index..].iter_mut(), middle: middle.iter_mut(), back: last[..end.index].iter_mut() }
            }
            only => Walk { front: only[0][start.index..end.index].iter_mut(), middle: [].iter_mut(), back: [].iter_mut() },
        }
    }
}

pub(crate) type Borrowed<'a, T> = Walk<slice::Iter<'a, T>, slice::Iter<'a, Vec<T>>>;
pub(crate) type Mutable<'a, T> = Walk<slice::IterMut<'a, T>, slice::IterMut<'a, Vec<T>>>;
pub(crate) type Owned<T> = Walk<vec::IntoIter<T>, vec::IntoIter<Vec<T>>>;

/// An insertion moves a part of its chunk, and a split moves a part of the list of chunks. Chunks grow with the square root of their
/// number, which balances the two: each insertion among n items then moves O(∛n) bytes, a few kilobytes among millions.
#[inline]
fn is_full(len: usize, item_bytes: usize, chunk_count: usize) -> bool {
    len >= CHUNK_LEN_MIN && len * item_bytes >= CHUNK_BYTES && (len * item_bytes).saturating_mul(len) >= 64 * chunk_count
}
