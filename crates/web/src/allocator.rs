//! The allocator of the WebAssembly module. Protocols allocate many small blocks, and the shared engine boxes every message.
//! A free list for each small size serves them faster than the standard allocator, dlmalloc, which still gets the large blocks.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::ptr;

/// The sizes of small blocks are multiples of this number, which is also their alignment.
const STEP_BYTES: usize = 16;
const SMALL_BYTES_MAX: usize = 1024;
/// An empty free list is refilled with a slab of this size. Slabs are never returned, but the page replaces a large instance.
const SLAB_BYTES: usize = 16 * 1024;

#[global_allocator]
static ALLOCATOR: FreeLists = FreeLists { heads: [const { Cell::new(ptr::null_mut()) }; SMALL_BYTES_MAX / STEP_BYTES + 1] };

/// `heads[class]` is a free block of `class * STEP_BYTES` bytes, or null. A free block begins with the address of the next one.
struct FreeLists {
    heads: [Cell<*mut u8>; SMALL_BYTES_MAX / STEP_BYTES + 1],
}

// SAFETY: Without atomics, a WebAssembly instance has only one thread.
#[cfg(not(target_feature = "atomics"))]
unsafe impl Sync for FreeLists {}

/// The index of the free list for `layout`, or `None` if the standard allocator serves it.
#[inline(always)]
fn size_class(layout: Layout) -> Option<usize> {
    (layout.size() <= SMALL_BYTES_MAX && layout.align() <= STEP_BYTES).then_some(layout.size().div_ceil(STEP_BYTES))
}

impl FreeLists {
    /// # Safety
    /// `block` must be an unused block of this class.
    #[inline(always)]
    unsafe fn push(&self, class: usize, block: *mut u8) {
        // SAFETY: Every block is large enough, and aligned, for an address.
        unsafe { block.cast::<*mut u8>().write(self.heads[class].replace(block)) }
    }

    /// Cuts a new slab into blocks, and returns one that is not on the free list. Returns null if memory is exhausted.
    #[cold]
    #[inline(never)]
    fn refill(&self, class: usize) -> *mut u8 {
        let block_bytes = class * STEP_BYTES;
        // SAFETY: The layout is valid and not empty. The blocks lie within the new slab and do not overlap.
        unsafe {
            let slab = System.alloc(Layout::from_size_align_unchecked(SLAB_BYTES, STEP_BYTES));
            if !slab.is_null() {
                (1..SLAB_BYTES / block_bytes).rev().for_each(|index| self.push(class, slab.add(index * block_bytes)));
            }
            slab
        }
    }
}

// SAFETY: A block is on a free list or has one owner, never both. Callers free a block with the layout that they allocated it
// with, so it returns to where it came from.
unsafe impl GlobalAlloc for FreeLists {
    #[inline(always)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: The caller's guarantees are passed on.
        let Some(class) = size_class(layout) else { return unsafe { System.alloc(layout) } };
        let block = self.heads[class].get();
        if block.is_null() {
            return self.refill(class);
        }
        // SAFETY: `push` wrote an address to the free block.
        self.heads[class].set(unsafe { block.cast::<*mut u8>().read() });
        block
    }

    #[inline(always)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: The caller gives up a block of this layout.
        unsafe {
            match size_class(layout) {
                Some(class) => self.push(class, block),
                None => System.dealloc(block, layout),
            }
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        // SAFETY: The caller owns a block of `layout`, and guarantees that `new_size` is valid with its alignment.
        unsafe {
            let new_layout = Layout::from_size_align_unchecked(new_size, layout.align());
            match (size_class(layout), size_class(new_layout)) {
                (None, None) => System.realloc(block, layout, new_size),
                (old, new) if old == new => block,
                _ => {
                    let new_block = self.alloc(new_layout);
                    if !new_block.is_null() {
                        ptr::copy_nonoverlapping(block, new_block, layout.size().min(new_size));
                        self.dealloc(block, layout);
                    }
                    new_block
                }
            }
        }
    }
}
