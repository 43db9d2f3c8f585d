//! Loads the state of the nodes that upcoming events are addressed to into the processor's cache. This affects only speed.

use super::Entry;

const CACHE_LINE_BYTES: usize = 64;

/// A node is prefetched this many pops before its event. More would not help, because a processor may drop prefetches when too
/// many loads are outstanding.
pub(super) const PREFETCH_DISTANCE: usize = 12;

/// Prefetches elements of a table that is indexed by destination node. The table is never dereferenced, so it may safely move or
/// be freed; prefetching then only loses its benefit.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Prefetcher {
    address: usize,
    /// 0 if there is no table, which disables prefetching.
    element_bytes: usize,
}

impl Prefetcher {
    pub(super) fn new<T>(table: &[T]) -> Self {
        Self { address: table.as_ptr().addr(), element_bytes: size_of::<T>() }
    }

    #[inline]
    pub(super) fn is_enabled(&self) -> bool {
        self.element_bytes > 0
    }

    /// Prefetches the first and the last cache line of the entry's destination.
    #[inline(always)]
    pub(super) fn prefetch_destination(&self, entry: &Entry) {
        let start = self.address.wrapping_add((entry.destination as usize).wrapping_mul(self.element_bytes));
        prefetch(start);
        if self.element_bytes > CACHE_LINE_BYTES {
            prefetch(start.wrapping_add(self.element_bytes - 1));
        }
    }
}

#[inline]
fn prefetch(address: usize) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: a prefetch neither reads nor writes, and it ignores invalid addresses.
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(std::ptr::without_provenance(address));
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = address;
}
