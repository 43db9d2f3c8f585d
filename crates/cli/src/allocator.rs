//! Running many seeds allocates and frees a lot of memory, which mimalloc reuses without system calls.
//!
//! The `mimalloc` crate passes an alignment with every request. For most small blocks, mimalloc then takes a slow path that
//! over-allocates, although all its blocks are aligned to a word. This allocator passes only larger alignments.
//!
//! Each thread also keeps the small blocks that it has freed last, and hands them out first. They are still in the processor's cache.

use libmimalloc_sys::{mi_free, mi_malloc, mi_malloc_aligned, mi_realloc, mi_realloc_aligned, mi_zalloc, mi_zalloc_aligned};
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ffi::c_void;
use std::io::Write;
use std::ptr::null_mut;

pub(crate) struct Mimalloc;

const WORD: usize = size_of::<usize>();
/// Blocks of up to so many words are small. The blocks of one number of words form a class.
const CLASS_COUNT: usize = 64;
/// With so many blocks in each class, a thread keeps half a megabyte. They are not freed when it ends.
const KEPT_MAX: usize = 32;

/// The kept blocks of a class. The first word of each points to the next.
struct Kept {
    first: Cell<*mut u8>,
    count: Cell<usize>,
}

thread_local! {
    // It has no destructor, so using it allocates nothing and works until the thread's very end.
    static KEPT: [Kept; CLASS_COUNT] = const { [const { Kept { first: Cell::new(null_mut()), count: Cell::new(0) } }; CLASS_COUNT] };
}

#[inline]
fn is_word_aligned(layout: Layout) -> bool {
    layout.align() <= WORD
}

/// `None` unless the block is small.
#[inline]
fn class_of(layout: Layout) -> Option<usize> {
    Some(layout.size().wrapping_sub(1) / WORD).filter(|class| *class < CLASS_COUNT && is_word_aligned(layout))
}

/// All blocks have whole words, so that any block of a class suits any request of that class.
#[inline]
fn rounded(size: usize) -> usize {
    (size + WORD - 1) & !(WORD - 1)
}

#[inline(never)]
fn allocate_new(layout: Layout) -> *mut u8 {
    let size = rounded(layout.size());
    // SAFETY: any size is allowed, and a layout's alignment is a power of two.
    or_exit(unsafe { if is_word_aligned(layout) { mi_malloc(size) } else { mi_malloc_aligned(size, layout.align()) } })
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
// that was passed. `mi_free` and `mi_realloc` accept the blocks of all these functions, from any thread. A kept block has no other owner.
unsafe impl GlobalAlloc for Mimalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let Some(class) = class_of(layout) else { return allocate_new(layout) };
        KEPT.with(|kept| {
            let (Kept { first, count }, block) = (&kept[class], kept[class].first.get());
            if block.is_null() {
                return allocate_new(layout);
            }
            // SAFETY: `dealloc` has written a pointer to the first word of each kept block.
            first.set(unsafe { block.cast::<*mut u8>().read() });
            count.set(count.get() - 1);
            block
        })
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let size = rounded(layout.size());
        // SAFETY: as in `allocate_new`.
        or_exit(unsafe { if is_word_aligned(layout) { mi_zalloc(size) } else { mi_zalloc_aligned(size, layout.align()) } })
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        KEPT.with(|kept| match class_of(layout).map(|class| &kept[class]) {
            Some(Kept { first, count }) if count.get() < KEPT_MAX => {
                // SAFETY: the caller gives up a live block, which has at least one aligned word.
                unsafe { block.cast::<*mut u8>().write(first.replace(block)) };
                count.set(count.get() + 1);
            }
            // SAFETY: the caller passes a live block of this allocator.
            _ => unsafe { mi_free(block.cast()) },
        });
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller passes a live block of this allocator with its layout, and a size that is valid for its alignment.
        unsafe {
            let new_layout = Layout::from_size_align_unchecked(size, layout.align());
            if class_of(new_layout).is_some() {
                let new = self.alloc(new_layout);
                new.copy_from_nonoverlapping(block, size.min(layout.size()));
                self.dealloc(block, layout);
                return new;
            }
            let (block, size) = (block.cast(), rounded(size));
            or_exit(if is_word_aligned(layout) {
                mi_realloc(block, size)
            } else {
                mi_realloc_aligned(block, size, layout.align())
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_freed_block_is_used_again_but_only_once() {
        let [small, whole] = [17, 24].map(|size| Layout::from_size_align(size, 1).unwrap());
        // SAFETY: each access is within its block, and each block is freed once, with its layout.
        unsafe {
            let freed = [(); 2 * KEPT_MAX].map(|()| Mimalloc.alloc(small));
            freed.iter().for_each(|block| Mimalloc.dealloc(*block, small));
            let blocks = [(); 2 * KEPT_MAX].map(|()| Mimalloc.alloc(whole));
            assert_eq!(blocks[0], freed[KEPT_MAX - 1]);
            (0..).zip(blocks).for_each(|(number, block)| block.write_bytes(number, whole.size()));
            for (number, block) in (0..).zip(blocks) {
                assert_eq!(block.cast::<[u8; 24]>().read(), [number; 24]);
                Mimalloc.dealloc(block, whole);
            }
        }
    }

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
