//! The payload of a queue entry: a message that is stored inline if it fits into eight bytes, and otherwise in a slab.
//!
//! Entries are copied bitwise, both between slots and when the queue is cloned. A message is therefore stored inline only if it
//! is small *and* has no destructor. Stale slab handles are not detected, because a payload carries no generation counter.

use std::fmt;
use std::mem::{ManuallyDrop, MaybeUninit, needs_drop};

/// Eight raw bytes: a small message, or the index of a larger message in the [`Store`] that created the payload.
///
/// A larger message stays in the store until it is taken out or the store is dropped.
#[derive(Clone, Copy)]
pub struct Payload(MaybeUninit<u64>);

impl Payload {
    /// The payload of an event without a message. It must never be passed to `Store::take`.
    pub const EMPTY: Self = Self(MaybeUninit::new(0));
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The bytes may be uninitialised padding, which must not be read.
        f.write_str("Payload")
    }
}

/// Converts messages to payloads and back.
///
/// Whether a message type is stored inline is decided at compile time, see [`Store::INLINE`].
#[derive(Clone, Debug)]
pub struct Store<M> {
    slab: Vec<Option<M>>,
    // Invariant: contains the index of every `None` in `slab`, exactly once.
    free_indices: Vec<u32>,
}

impl<M> Default for Store<M> {
    fn default() -> Self {
        Self::new()
    }
}

impl<M> Store<M> {
    /// Whether messages of this type are stored in the payload itself: at most 8 bytes, aligned to at most 8, no destructor.
    pub const INLINE: bool = size_of::<M>() <= 8 && align_of::<M>() <= align_of::<u64>() && !needs_drop::<M>();

    pub const fn new() -> Self {
        Self { slab: Vec::new(), free_indices: Vec::new() }
    }

    /// Stores a message. It stays until its payload is taken or the store is dropped.
    ///
    /// # Panics
    /// If the slab would exceed 2^32 messages.
    #[inline]
    pub fn put(&mut self, message: M) -> Payload {
        if Self::INLINE {
            let mut raw = MaybeUninit::<u64>::uninit();
            // SAFETY: `INLINE` guarantees that `M` fits the size and alignment of a `u64`, and `raw` is a local variable.
            unsafe { raw.as_mut_ptr().cast::<M>().write(message) };
            return Payload(raw);
        }
        // `ManuallyDrop` and `forget` remove the code for drops, which would make the compiler copy the message twice.
        // The slot holds `None`, so nothing leaks.
        let message = ManuallyDrop::new(message);
        let index = self.free_indices.pop().unwrap_or_else(|| self.add_slot());
        std::mem::forget(self.slab[index as usize].replace(ManuallyDrop::into_inner(message)));
        Payload(MaybeUninit::new(u64::from(index)))
    }

    /// Removes and returns a payload's message. The caller must ensure that this store (or the store it was cloned from) created
    /// `payload`, and that `payload` has not been taken before. The method is crate-private because types cannot enforce this.
    ///
    /// # Panics
    /// If the payload was taken before and its slab slot has not been reused.
    #[inline]
    pub(crate) fn take(&mut self, payload: Payload) -> M {
        if Self::INLINE {
            // SAFETY: by the contract, `put` wrote an `M` at the start of the payload, and `INLINE` guarantees its size and
            // alignment. `M` has no destructor, so reading it more than once cannot cause a double free.
            return unsafe { payload.0.as_ptr().cast::<M>().read() };
        }
        let index = Self::slab_index(&payload);
        self.free_indices.push(index);
        self.slab[index as usize].take().expect("a payload may be taken only once")
    }

    /// Borrows a payload's message. The contract of [`Store::take`] applies.
    #[inline]
    pub(crate) fn get<'a>(&'a self, payload: &'a Payload) -> &'a M {
        if Self::INLINE {
            // SAFETY: by the contract, `put` wrote an `M` at the start of the payload, and `INLINE` guarantees its size and
            // alignment.
            return unsafe { &*payload.0.as_ptr().cast::<M>() };
        }
        self.slab[Self::slab_index(payload) as usize].as_ref().expect("the payload has not been taken")
    }

    /// Bytes allocated by the store itself, not counting what its messages own.
    pub fn footprint_bytes(&self) -> usize {
        self.slab.capacity() * size_of::<Option<M>>() + self.free_indices.capacity() * size_of::<u32>()
    }

    #[cold]
    fn add_slot(&mut self) -> u32 {
        let index = u32::try_from(self.slab.len()).expect("at most 2^32 messages in flight");
        self.slab.push(None);
        index
    }

    #[inline]
    fn slab_index(payload: &Payload) -> u32 {
        // SAFETY: by the contract, `put` created this payload, and for a non-inline message `put` initialises all eight bytes.
        unsafe { payload.0.assume_init() as u32 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::rc::Rc;

    /// Checks that `messages` survive a round trip, and whether their type is stored inline.
    fn check<M: Clone + PartialEq + fmt::Debug>(inline: bool, messages: &[M]) {
        assert_eq!(Store::<M>::INLINE, inline);
        let mut store = Store::new();
        let payloads: Vec<_> = messages.iter().map(|message| store.put(message.clone())).collect();
        // Store one more message, then take the messages in reverse order.
        let extra = store.put(messages[0].clone());
        for (&payload, message) in payloads.iter().zip(messages).rev() {
            assert_eq!(&store.take(payload), message);
        }
        assert_eq!(store.take(extra), messages[0]);
    }

    #[derive(Clone, Copy, PartialEq, Debug)]
    enum Small {
        Nothing,
        Byte(u8),
        Word(u32),
    }

    #[test]
    fn small_messages_are_inline_and_others_are_not() {
        check(true, &[()]);
        check(true, &[1_u8, 2, 255]);
        check(true, &[u64::MAX, 0, 7]);
        check(true, &[Small::Nothing, Small::Byte(9), Small::Word(u32::MAX), Small::Byte(0)]);
        check(true, &[Some([1_u8; 3]), None]);
        check(false, &[[1_u64, 2], [3, 4], [5, 6]]);
        check(false, &[u128::MAX, 1]);
        check(false, &[Box::new(1_u8), Box::new(2)]);
        check(false, &["one".to_string(), String::new(), "three".to_string()]);
    }

    #[test]
    fn slab_entries_are_reused() {
        let mut store = Store::new();
        for round in 0..1_000_u64 {
            let payloads = [0, 1, 2].map(|index| store.put([round, index]));
            for (index, payload) in payloads.into_iter().enumerate() {
                assert_eq!(store.take(payload), [round, index as u64]);
            }
        }
        assert!(store.footprint_bytes() < 300, "{} bytes", store.footprint_bytes());
        assert_eq!(Store::<u64>::new().footprint_bytes(), 0);
    }

    #[derive(Clone)]
    struct DropCounter(Rc<Cell<u32>>);

    impl Drop for DropCounter {
        fn drop(&mut self) {
            self.0.set(self.0.get() + 1);
        }
    }

    #[test]
    fn each_message_is_dropped_once() {
        let drops = Rc::new(Cell::new(0));
        const { assert!(!Store::<DropCounter>::INLINE, "small, but it has a destructor") };
        let mut store = Store::new();
        let payloads: Vec<_> = (0..10).map(|_| store.put(DropCounter(drops.clone()))).collect();
        for (dropped, &payload) in payloads[..6].iter().enumerate() {
            assert_eq!(drops.get(), dropped as u32);
            drop(store.take(payload));
        }
        let mut copy = store.clone();
        drop(copy.take(payloads[9]));
        assert_eq!(drops.get(), 7, "only the clone's message is dropped");
        drop(copy);
        assert_eq!(drops.get(), 10);
        // The four messages that were never taken are dropped with the store.
        drop(store);
        assert_eq!(drops.get(), 14);
    }

    #[test]
    #[should_panic(expected = "taken only once")]
    fn taking_twice_from_the_slab_panics() {
        let mut store = Store::new();
        let payload = store.put([1_u64, 2]);
        store.take(payload);
        store.take(payload);
    }
}
