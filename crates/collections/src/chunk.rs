//! A vector whose type of items is known only at run time, so that its code exists once.

use std::alloc::{self, Layout};
use std::ptr::{self, NonNull};

/// What a [`Chunk`] must know about the type of its items.
pub(crate) struct ItemType {
    /// Never zero, so that each item has an address of its own.
    pub(crate) bytes: usize,
    align: usize,
    drop: Option<unsafe fn(*mut u8, usize)>,
}

impl ItemType {
    pub(crate) const fn of<T>() -> ItemType {
        ItemType {
            bytes: if size_of::<T>() == 0 { align_of::<T>() } else { size_of::<T>() },
            align: align_of::<T>(),
            drop: if std::mem::needs_drop::<T>() { Some(drop_items::<T>) } else { None },
        }
    }

    #[inline]
    fn layout(&self, capacity: usize) -> Layout {
        let bytes = self.bytes.saturating_mul(capacity);
        assert!(capacity <= u32::MAX as usize && bytes <= isize::MAX as usize, "a chunk must fit into memory");
        // SAFETY: the size is a multiple of the alignment, and not too large.
        unsafe { Layout::from_size_align_unchecked(bytes, self.align) }
    }
}

/// # Safety
/// There must be `len` items of the type `T` at `first`, which nothing uses afterwards.
unsafe fn drop_items<T>(first: *mut u8, len: usize) {
    // SAFETY: as the caller promises.
    unsafe { ptr::drop_in_place(ptr::slice_from_raw_parts_mut(first as *mut T, len)) }
}

/// Invariant: `items` is aligned, and has room for `capacity` items. The chunk owns the first `len`.
pub(crate) struct Chunk {
    items: NonNull<u8>,
    len: u32,
    capacity: u32,
    /// It may be replaced by that of a supertype.
    pub(crate) item_type: &'static ItemType,
}

// SAFETY: users get a chunk only within a type whose `PhantomData` demands the same of the items.
unsafe impl Send for Chunk {}
// SAFETY: likewise.
unsafe impl Sync for Chunk {}

impl Chunk {
    #[inline]
    pub(crate) const fn new(item_type: &'static ItemType) -> Chunk {
        Chunk { items: NonNull::new(ptr::without_provenance_mut(item_type.align)).unwrap(), len: 0, capacity: 0, item_type }
    }

    #[inline]
    pub(crate) fn with_capacity(item_type: &'static ItemType, capacity: usize) -> Chunk {
        if capacity == 0 {
            return Chunk::new(item_type);
        }
        let layout = item_type.layout(capacity);
        // SAFETY: the size is not zero.
        let items = NonNull::new(unsafe { alloc::alloc(layout) }).unwrap_or_else(|| alloc::handle_alloc_error(layout));
        Chunk { items, len: 0, capacity: capacity as u32, item_type }
    }

    #[inline]
    pub(crate) const fn len(&self) -> usize {
        self.len as usize
    }

    #[inline]
    pub(crate) const fn item_bytes(&self) -> usize {
        self.item_type.bytes
    }

    /// The address of an item, or the one after the last. Callers pass `item_bytes` again, because they have it as a constant.
    #[inline]
    pub(crate) fn address(&self, index: usize, item_bytes: usize) -> *mut u8 {
        debug_assert!(index <= self.len() && item_bytes == self.item_bytes());
        self.items.as_ptr().wrapping_add(index * item_bytes)
    }

    /// Like [`Chunk::address`], but panics unless there is such an item.
    #[inline]
    pub(crate) fn item(&self, index: usize, item_bytes: usize) -> *mut u8 {
        assert!(index < self.len());
        self.address(index, item_bytes)
    }

    /// Moves the items from `index` on up by one, and returns the address of the gap.
    ///
    /// # Safety
    /// The caller must write an item there, before anything can panic.
    #[inline]
    pub(crate) unsafe fn open_gap(&mut self, index: usize) -> *mut u8 {
        assert!(index <= self.len());
        let item_bytes = self.item_bytes();
        if self.len == self.capacity {
            self.grow();
        }
        let gap = self.address(index, item_bytes);
        if index < self.len() {
            // SAFETY: there is room for one more item.
            unsafe { ptr::copy(gap, gap.add(item_bytes), (self.len() - index) * item_bytes) };
        }
        self.len += 1;
        gap
    }

    /// Removes the items from `start` to `end` without dropping them.
    #[inline]
    pub(crate) fn forget(&mut self, start: usize, end: usize) {
        assert!(start <= end && end <= self.len());
        let item_bytes = self.item_bytes();
        if end < self.len() {
            // SAFETY: both ranges lie within the items.
            unsafe { ptr::copy(self.address(end, item_bytes), self.address(start, item_bytes), (self.len() - end) * item_bytes) };
        }
        self.len -= (end - start) as u32;
    }

    /// # Safety
    /// The first `len` items must be valid, and have no other owner.
    #[inline]
    pub(crate) unsafe fn set_len(&mut self, len: usize) {
        debug_assert!(len <= self.capacity as usize);
        self.len = len as u32;
    }

    /// Removes and returns the items from `index` on.
    pub(crate) fn split_off(&mut self, index: usize) -> Chunk {
        assert!(index <= self.len());
        let mut tail = Chunk::with_capacity(self.item_type, self.len() - index);
        tail.len = tail.capacity;
        // SAFETY: `tail` has room for the items, and becomes their only owner.
        unsafe {
            ptr::copy_nonoverlapping(self.address(index, self.item_bytes()), tail.items.as_ptr(), tail.len() * self.item_bytes())
        };
        self.len -= tail.len;
        tail
    }

    #[inline]
    pub(crate) fn clear(&mut self) {
        let len = self.len();
        self.len = 0;
        // SAFETY: the chunk has owned these items until now.
        unsafe { self.drop_items(self.items.as_ptr(), len) }
    }

    /// # Safety
    /// There must be `count` items of this chunk at `first`, which it has forgotten, and which nothing uses afterwards.
    #[inline]
    pub(crate) unsafe fn drop_items(&self, first: *mut u8, count: usize) {
        if let Some(drop) = self.item_type.drop {
            // SAFETY: as the caller promises.
            unsafe { drop(first, count) }
        }
    }

    #[inline]
    fn layout(&self) -> Layout {
        // SAFETY: this layout was checked when `items` was allocated.
        unsafe { Layout::from_size_align_unchecked(self.capacity as usize * self.item_type.bytes, self.item_type.align) }
    }

    fn grow(&mut self) {
        if self.capacity == 0 {
            *self = Chunk::with_capacity(self.item_type, 4);
            return;
        }
        let layout = self.item_type.layout((self.capacity as usize).saturating_mul(2).max(4));
        // SAFETY: `items` is an allocation with the present layout.
        let items = unsafe { alloc::realloc(self.items.as_ptr(), self.layout(), layout.size()) };
        self.items = NonNull::new(items).unwrap_or_else(|| alloc::handle_alloc_error(layout));
        self.capacity = (2 * self.capacity).max(4);
    }

    fn release(&mut self) {
        self.clear();
        // SAFETY: `items` is an allocation with this layout.
        unsafe { alloc::dealloc(self.items.as_ptr(), self.layout()) }
    }
}

impl Drop for Chunk {
    #[inline]
    fn drop(&mut self) {
        if self.capacity > 0 {
            self.release();
        }
    }
}
