//! Gives [`Chunks`] the types of a map. The compiler generates these functions for each map, so they only cast addresses.

use crate::chunk::{Chunk, ItemType};
use crate::chunks::{Chunks, Position};
use crate::search::search;
use crate::walk::Walk;
use std::borrow::Borrow;
use std::marker::PhantomData;
use std::ptr;

/// The key comes first, where a search expects it.
#[repr(C)]
pub(crate) struct Pair<K, V>(pub(crate) K, pub(crate) V);

/// Invariant: the items of `chunks` are `Pair<K, V>`. A map may be converted to a supertype, so each write tells its chunks the
/// present type: they must not drop a new value as one of the earlier type.
pub(crate) struct Entries<K, V> {
    chunks: Chunks,
    pairs: PhantomData<Pair<K, V>>,
}

impl<K, V> Entries<K, V> {
    pub(crate) const PAIR_BYTES: usize = Self::ITEM_TYPE.bytes;
    const ITEM_TYPE: &'static ItemType = &ItemType::of::<Pair<K, V>>();
    pub(crate) const EMPTY: Entries<K, V> = Entries { chunks: Chunks::One(Chunk::new(Self::ITEM_TYPE)), pairs: PhantomData };

    pub(crate) fn chunks(&self) -> &Chunks {
        &self.chunks
    }

    /// For a caller that may change the values from `start` up to, but not including, `end`.
    pub(crate) fn walk_mut(&mut self, start: Position, end: Position) -> Walk<'_> {
        Walk::for_writing(&mut self.chunks, start, end, Self::ITEM_TYPE)
    }

    pub(crate) fn into_chunks(self) -> Chunks {
        self.chunks
    }

    /// The position of the key, or the position at which to insert it, and the key's entry if there is one. The keys must ascend.
    #[inline]
    pub(crate) fn search<Q: Ord + ?Sized>(&self, key: &Q) -> (Position, Option<&Pair<K, V>>)
    where
        K: Borrow<Q>,
    {
        // SAFETY: the items are pairs, which begin with their key.
        match unsafe { search::<K, Q>(&self.chunks, Self::PAIR_BYTES, key) } {
            // SAFETY: likewise.
            (at, Some(pair)) => (at, Some(unsafe { &*(pair.as_ptr() as *const Pair<K, V>) })),
            (at, None) => (at, None),
        }
    }

    pub(crate) fn get(&self, at: Position) -> &Pair<K, V> {
        // SAFETY: the address is that of an item.
        unsafe { &*(self.chunks.address(at, Self::PAIR_BYTES) as *const Pair<K, V>) }
    }

    pub(crate) fn get_mut(&mut self, at: Position) -> &mut Pair<K, V> {
        let chunk = &mut self.chunks.all_mut()[at.chunk];
        chunk.item_type = Self::ITEM_TYPE;
        // SAFETY: the address is that of an item, and `self` is borrowed exclusively.
        unsafe { &mut *(chunk.item(at.index, Self::PAIR_BYTES) as *mut Pair<K, V>) }
    }

    pub(crate) fn insert(&mut self, at: Position, key: K, value: V) -> &mut V {
        // SAFETY: the gap is filled at once.
        unsafe {
            let gap = self.chunks.open_gap(at, Self::ITEM_TYPE) as *mut Pair<K, V>;
            ptr::write(gap, Pair(key, value));
            &mut (*gap).1
        }
    }

    pub(crate) fn remove(&mut self, at: Position) -> (K, V) {
        // SAFETY: the chunks then forget the item.
        let Pair(key, value) = unsafe { ptr::read(self.chunks.address(at, Self::PAIR_BYTES) as *const Pair<K, V>) };
        self.chunks.forget(at);
        (key, value)
    }

    pub(crate) fn clear(&mut self) {
        self.chunks.clear();
    }

    pub(crate) fn split_off(&mut self, at: Position) -> Entries<K, V> {
        Entries { chunks: self.chunks.split_off(at), pairs: PhantomData }
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let chunks = Recounted(&mut self.chunks);
        for chunk in chunks.0.all_mut() {
            chunk.item_type = Self::ITEM_TYPE;
            let (first, len) = (chunk.address(0, Self::PAIR_BYTES) as *mut Pair<K, V>, chunk.len());
            let mut gap = Gap { chunk, start: 0, end: 0 };
            while gap.end < len {
                // SAFETY: the pairs outside the gap are valid, whenever `keep` or a drop can panic.
                unsafe {
                    let pair = first.add(gap.end);
                    let is_kept = keep(&(*pair).0, &mut (*pair).1);
                    gap.end += 1;
                    if is_kept {
                        if gap.start + 1 < gap.end {
                            ptr::write(first.add(gap.start), ptr::read(pair));
                        }
                        gap.start += 1;
                    } else {
                        ptr::drop_in_place(pair);
                    }
                }
            }
        }
    }
}

impl<K: Clone, V: Clone> Entries<K, V> {
    #[inline]
    fn clone_chunk(chunk: &Chunk) -> Chunk {
        let mut copy = Chunk::with_capacity(Self::ITEM_TYPE, chunk.len());
        let from = chunk.address(0, Self::PAIR_BYTES) as *const Pair<K, V>;
        let to = copy.address(0, Self::PAIR_BYTES) as *mut Pair<K, V>;
        for index in 0..chunk.len() {
            // SAFETY: both chunks have room for `chunk.len()` pairs.
            unsafe {
                let Pair(key, value) = &*from.add(index);
                ptr::write(to.add(index), Pair(key.clone(), value.clone()));
                copy.set_len(index + 1);
            }
        }
        copy
    }
}

impl<K: Clone, V: Clone> Clone for Entries<K, V> {
    fn clone(&self) -> Entries<K, V> {
        let chunks = match &self.chunks {
            Chunks::One(chunk) => Chunks::One(Self::clone_chunk(chunk)),
            Chunks::Many(many) => many.map(Self::clone_chunk),
        };
        Entries { chunks, pairs: PhantomData }
    }
}

/// Items that have been moved or dropped. The chunk forgets them in the end, also after a panic.
struct Gap<'a> {
    chunk: &'a mut Chunk,
    start: usize,
    end: usize,
}

impl Drop for Gap<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.start < self.end {
            self.chunk.forget(self.start, self.end);
        }
    }
}

struct Recounted<'a>(&'a mut Chunks);

impl Drop for Recounted<'_> {
    #[inline]
    fn drop(&mut self) {
        self.0.recount();
    }
}
