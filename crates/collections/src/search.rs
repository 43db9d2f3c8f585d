//! Finds a key in sorted [`Chunks`]. Maps with the same type of keys share this code.

use crate::chunk::Chunk;
use crate::chunks::{Chunks, Position};
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::hint::select_unpredictable;
use std::ptr::NonNull;

/// Most maps have an entry for each node of a small cluster, or none. Up to this length, a scan is faster than a binary search.
const SCANNED_LEN_MAX: usize = 10;

/// The last entries of a chunk, which a search for a small key tries first.
const RECENT_LEN: usize = 8;

/// The position of the key, or the position at which to insert it, and the address of the key's item if there is one.
pub(crate) type Found = (Position, Option<NonNull<u8>>);

/// # Safety
/// Each item must begin with a `K`, and have `item_bytes`.
#[inline]
pub(crate) unsafe fn search<K: Borrow<Q>, Q: Ord + ?Sized>(chunks: &Chunks, item_bytes: usize, key: &Q) -> Found {
    let chunk = match chunks {
        Chunks::One(chunk) if chunk.len() <= SCANNED_LEN_MAX => chunk,
        // SAFETY: as the caller promises.
        _ => return unsafe { binary_search::<K, Q>(chunks.all(), item_bytes, key) },
    };
    let mut index = 0;
    while index < chunk.len() {
        let item = chunk.address(index, item_bytes);
        // SAFETY: the index is that of an item.
        match unsafe { &*(item as *const K) }.borrow().cmp(key) {
            Ordering::Less => index += 1,
            Ordering::Equal => return (Position { chunk: 0, index }, NonNull::new(item)),
            Ordering::Greater => break,
        }
    }
    (Position { chunk: 0, index }, None)
}

/// Keys are often times or sequence numbers, and one of the newest is wanted. So the search begins at the end.
///
/// # Safety
/// Like [`search`].
#[inline(never)]
unsafe fn binary_search<K: Borrow<Q>, Q: Ord + ?Sized>(chunks: &[Chunk], item_bytes: usize, key: &Q) -> Found {
    // SAFETY: each index below is less than the length of its chunk.
    let compare = |chunk: &Chunk, index| unsafe { &*(chunk.address(index, item_bytes) as *const K) }.borrow().cmp(key);
    let (mut low, mut high, mut probe) = (0, chunks.len(), chunks.len() - 1);
    while probe > low {
        assert!(chunks[probe].len() > 0);
        if compare(&chunks[probe], 0).is_le() {
            low = probe
        } else {
            high = probe
        }
        probe = (low + high) / 2;
    }
    let chunk = &chunks[low];
    let found = |index| (Position { chunk: low, index }, NonNull::new(chunk.address(index, item_bytes)));
    let (mut start, mut end) = (0, chunk.len());
    if const { size_of::<K>() <= size_of::<u64>() } && end > RECENT_LEN {
        // Comparing such keys costs less than a mispredicted branch. This leaves the last key that is not greater, or the first.
        let recent = end - RECENT_LEN;
        let mut len = RECENT_LEN;
        if compare(chunk, recent).is_gt() {
            len = recent;
        } else {
            start = recent;
        }
        while len > 1 {
            let middle = start + len / 2;
            start = select_unpredictable(compare(chunk, middle).is_gt(), start, middle);
            len -= len / 2;
        }
        end = start + 1;
    }
    let mut probe = end.wrapping_sub(1);
    while start < end {
        match compare(chunk, probe) {
            Ordering::Less => start = probe + 1,
            Ordering::Equal => return found(probe),
            Ordering::Greater => end = probe,
        }
        probe = (start + end) / 2;
    }
    (Position { chunk: low, index: start }, None)
}
