//! Prefetches the state of the nodes that upcoming events are addressed to. This affects only speed.
//!
//! While one bucket of the timing wheel is being popped, the destination nodes of the next bucket are prefetched a few at a time.
//! Prefetching all at once would not work, because a processor may drop prefetches when too many loads are outstanding.

const CACHE_LINE_BYTES: usize = 64;

/// Prefetches elements of a table that is indexed by destination node. The table is never dereferenced, so it may safely move or
/// be freed; prefetching then only loses its benefit.
#[derive(Clone, Default, Debug)]
pub(super) struct Prefetcher {
    address: usize,
    /// 0 if there is no table, which disables prefetching.
    element_bytes: usize,
    /// The destinations that are yet to be prefetched.
    pub(super) upcoming: Vec<u32>,
}

impl Prefetcher {
    pub(super) fn new<T>(table: &[T]) -> Self {
        Self { address: table.as_ptr().addr(), element_bytes: size_of::<T>(), upcoming: Vec::new() }
    }

    #[inline]
    pub(super) fn is_enabled(&self) -> bool {
        self.element_bytes > 0
    }

    /// Prefetches two destinations per call, which keeps up even if the next bucket is twice as large as the current one.
    #[inline(always)]
    pub(super) fn advance(&mut self) {
        for _ in 0..2 {
            let Some(destination) = self.upcoming.pop() else { return };
            self.prefetch_element(destination);
        }
    }

    /// Prefetches all remaining destinations.
    pub(super) fn finish(&mut self) {
        while let Some(destination) = self.upcoming.pop() {
            self.prefetch_element(destination);
        }
    }

    /// Prefetches the first and the last cache line of an element.
    #[inline(always)]
    fn prefetch_element(&self, destination: u32) {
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
