//! An entry of the event queue: a unique key that determines the order, the destination node, a packed tag, and a payload.

use super::Payload;
use std::cmp::Ordering;

/// The total order of events: by time, then by the source node's rank (a permuted node id), then by its sequence number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Key(pub(super) u128);

impl Key {
    /// A key from the time in nanoseconds since the start, the source's rank, and the source's sequence number.
    #[inline]
    pub const fn new(time: u64, rank: u32, sequence: u32) -> Self {
        Self((time as u128) << 64 | (rank as u128) << 32 | sequence as u128)
    }

    /// Nanoseconds since the start.
    #[inline]
    pub const fn time(self) -> u64 {
        (self.0 >> 64) as u64
    }

    /// The rank of the source node, which breaks ties between events at the same time.
    #[inline]
    pub const fn rank(self) -> u32 {
        (self.0 >> 32) as u32
    }

    /// The source's sequence number.
    #[inline]
    pub const fn sequence(self) -> u32 {
        self.0 as u32
    }

    /// The rank and the sequence number, which identify an entry even if it is postponed.
    #[inline]
    pub(crate) const fn identity(self) -> (u32, u32) {
        (self.rank(), self.sequence())
    }

    /// The key of the same entry at another time.
    #[inline]
    pub(crate) const fn at(self, time: u64) -> Self {
        Self::new(time, self.rank(), self.sequence())
    }
}

/// Metadata of an event, packed into 32 bits: class (2 bits), timer (6), incarnation (8) and causal depth (16).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Tag(u32);

impl Tag {
    pub const CLASS_MAX: u32 = (1 << 2) - 1;
    pub const TIMER_MAX: u32 = (1 << 6) - 1;

    /// Packs the four fields.
    ///
    /// # Panics
    /// In debug builds, if `class` or `timer` exceeds its maximum. Release builds truncate them instead.
    #[inline]
    pub const fn new(class: u32, timer: u32, incarnation: u8, depth: u16) -> Self {
        debug_assert!(class <= Self::CLASS_MAX, "an event class must fit into 2 bits");
        debug_assert!(timer <= Self::TIMER_MAX, "a timer index must fit into 6 bits");
        let (class, timer) = (class & Self::CLASS_MAX, timer & Self::TIMER_MAX);
        Self(class << 30 | timer << 24 | (incarnation as u32) << 16 | depth as u32)
    }

    /// Like [`Tag::new`], with the incarnation and the depth in one word.
    #[inline(always)]
    pub(crate) const fn with_low_fields(class: u32, timer: u32, low_fields: u32) -> Self {
        debug_assert!(low_fields >> 24 == 0, "the incarnation and the depth must fit into 24 bits");
        Self(Self::new(class, timer, 0, 0).0 | low_fields)
    }

    #[inline(always)]
    pub(crate) const fn low_fields(self) -> u32 {
        self.0 & 0x00ff_ffff
    }

    /// The class of the event, such as message or timer: 0 to [`Tag::CLASS_MAX`].
    #[inline]
    pub const fn class(self) -> u32 {
        self.0 >> 30
    }

    /// The timer's index: 0 to [`Tag::TIMER_MAX`].
    #[inline]
    pub const fn timer(self) -> u32 {
        self.0 >> 24 & Self::TIMER_MAX
    }

    /// A byte for the destination's incarnation (its crash count modulo 256). The engine stores other small numbers here.
    #[inline]
    pub const fn incarnation(self) -> u8 {
        (self.0 >> 16) as u8
    }

    /// The causal depth: the number of messages in the chain that led to the event.
    #[inline]
    pub const fn depth(self) -> u16 {
        self.0 as u16
    }
}

/// A pending event: 32 bytes, half a cache line.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The only field that affects the order.
    pub key: Key,
    /// The node at which the event happens.
    pub destination: u32,
    /// Opaque to the queue; interpreted by its owner.
    pub tag: Tag,
    /// The message. Only the [`Store`](super::Store) that created the payload can decode it.
    pub payload: Payload,
}

const _: () = assert!(size_of::<Entry>() == 32);

impl Entry {
    /// A placeholder for unused positions in chunks and buckets. The queue never returns it.
    pub(super) const FILLER: Self = Self { key: Key(0), destination: 0, tag: Tag(0), payload: Payload::EMPTY };
}

/// An entry with reversed order, so that std's max-heap returns the earliest key first.
#[derive(Clone, Copy)]
pub(super) struct EarliestFirst(pub(super) Entry);

impl Ord for EarliestFirst {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        other.0.key.cmp(&self.0.key)
    }
}

impl PartialOrd for EarliestFirst {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for EarliestFirst {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.0.key == other.0.key
    }
}

impl Eq for EarliestFirst {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_orders_by_time_then_rank_then_sequence() {
        let keys = [(0, 0, 0), (0, 0, 1), (0, 1, 0), (0, u32::MAX, 0), (1, 0, 0), (u64::MAX, u32::MAX, u32::MAX)];
        let keys = keys.map(|(time, rank, sequence)| {
            let key = Key::new(time, rank, sequence);
            assert_eq!((key.time(), key.rank(), key.sequence()), (time, rank, sequence));
            key
        });
        assert!(keys.is_sorted_by(|a, b| a < b));
    }

    #[test]
    fn a_tag_returns_its_fields() {
        for (class, timer, incarnation, depth) in [(0, 0, 0, 0), (3, 63, 255, u16::MAX), (1, 40, 7, 513), (2, 1, 128, 1)] {
            let tag = Tag::new(class, timer, incarnation, depth);
            assert_eq!((tag.class(), tag.timer(), tag.incarnation(), tag.depth()), (class, timer, incarnation, depth));
        }
    }
}
