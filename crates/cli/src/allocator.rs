//! Running many seeds allocates and frees a lot of memory, which mimalloc reuses without system calls.
//!
//! The `mimalloc` crate passes an alignment with every request. For most small blocks, mimalloc then takes a slow path that
//! over-allocates, although all its blocks are aligned to a word. This allocator passes only larger alignments.

use libmimalloc_sys::{mi_free, mi_malloc, mi_malloc_aligned, mi_realloc, mi_realloc_aligned, mi_zalloc, mi_zalloc_aligned};
use std::alloc::{GlobalAlloc, Layout};
use std::ffi::c_void;
use std::io::Write;

pub(crate) struct Mimalloc;

#[inline]
fn is_word_aligned(layout: Layout) -> bool {
    layout.align() <= size_of::<usize>()
}

/// Rust aborts when an allocation fails, as it does under `ulimit -v`. The command ends with a message and its exit status for a
/// failure of the machine instead.
#[inline]
fn or_exit(block: *mut c_void) -> *mut u8 {
    #[cold]
    fn exit() -> ! {
        // Standard error has no buffer, so this allocates nothing.
        let _ = std::io::stderr().write_all(
            b"error: out of memory: the system refused to provide more; use fewer nodes, operations or --threads, or raise ulimit -v\n",
        );
        std::process::exit(4)
    }
    if block.is_null() { exit() } else { block.cast() }
}

// SAFETY: mimalloc returns null or a block of at least the requested size. The block is aligned to a word, or to the alignment
// that was passed. `mi_free` and `mi_realloc` accept the blocks of all these functions, from any thread.
unsafe impl GlobalAlloc for Mimalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let size = layout.size();
        // SAFETY: any size is allowed, and a layout's alignment is a power of two.
        or_exit(unsafe { if is_word_aligned(layout) { mi_malloc(size) } else { mi_malloc_aligned(size, layout.align()) } })
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let size = layout.size();
        // SAFETY: as in `alloc`.
        or_exit(unsafe { if is_word_aligned(layout) { mi_zalloc(size) } else { mi_zalloc_aligned(size, layout.align()) } })
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, _: Layout) {
        // SAFETY: the caller passes a live block of this allocator.
        unsafe { mi_free(block.cast()) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let block = block.cast();
        // SAFETY: the caller passes a live block of this allocator, with its layout.
        or_exit(unsafe {
            if is_word_aligned(layout) { mi_realloc(block, size) } else { mi_realloc_aligned(block, size, layout.align()) }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_aligned_zeroed_and_keep_their_content() {
        for align in (0..8).map(|bits| 1 << bits) {
            for size in (1..200).chain([5_000, 300_000]) {
                let layout = Layout::from_size_align(size, align).unwrap();
                // SAFETY: the size is not 0, each access is within its block, and each block is freed once, with its layout.
                unsafe {
                    let (plain, zeroed) = (Mimalloc.alloc(layout), Mimalloc.alloc_zeroed(layout));
                    plain.write_bytes(7, size);
                    let grown = Mimalloc.realloc(plain, layout, 3 * size);
                    assert!([plain, zeroed, grown].iter().all(|block| block.addr() % align == 0), "{layout:?}");
                    assert_eq!((*zeroed.add(size - 1), *grown.add(size - 1)), (0, 7), "{layout:?}");
                    Mimalloc.dealloc(zeroed, layout);
                    Mimalloc.dealloc(grown, Layout::from_size_align(3 * size, align).unwrap());
                }
            }
        }
    }
}
