//! Hints to the processor which nodes the next events will touch. This affects only speed.

/// The place in memory of a slice that is indexed by the destinations of entries. The slice is never read, so it may move or be
/// freed; the hints are then merely useless.
#[derive(Clone, Copy, Debug)]
pub(super) struct DestinationTable {
    address: usize,
    element_bytes: usize,
}

const CACHE_LINE_BYTES: usize = 64;

impl DestinationTable {
    pub(super) fn new<T>(table: &[T]) -> Self {
        Self { address: table.as_ptr().addr(), element_bytes: size_of::<T>() }
    }

    /// Prefetches the first and the last cache line of an element.
    #[inline]
    pub(super) fn prefetch(self, destination: u32) {
        let start = self.address.wrapping_add((destination as usize).wrapping_mul(self.element_bytes));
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
