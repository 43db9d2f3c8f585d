//! A hierarchical timing wheel. It reads each key as 8-bit digits, with one level of slots per digit. The *cursor* is a key that
//! separates the sorted entries from the unsorted ones.
//!
//! Entries after the cursor are unsorted in the slots of [`Levels`], at the level of the highest digit in which their key differs
//! from the cursor. Entries up to the cursor are sorted in the open [`Bucket`], or in a heap of *late* entries, which were pushed
//! while a large bucket was open. When the bucket and the heap are empty, the first occupied slot of the lowest level becomes the
//! open bucket, and the slot's last key becomes the cursor. A slot that is too large to sort, or that spans more than one
//! [`Tick`] (the current bucket width), first cascades to a lower level.
//!
//! A new queue has its cursor at the greatest key, so it is just a sorted bucket. It needs slots only once that bucket is full.
//! There is no decrease-key and no removal: see [`super`].

use super::bucket::Bucket;
use super::chunks::Bag;
use super::entry::EarliestFirst;
use super::levels::Levels;
use super::prefetch::Prefetcher;
use super::tick::Tick;
use super::{Entry, Key, Payload, Tag};
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::fmt;

/// A slot that spans at most one tick is sorted if it has at most this many entries. For larger slots, cascading is faster.
const SORT_MAX: usize = 512;
/// A slot with at most this many entries is always sorted.
const SORT_ANY_WIDTH_MAX: usize = 4;
/// While the open bucket has fewer entries than this, late entries are inserted into it, which is faster than the heap.
const INSERT_MAX: usize = 32;
/// After this many pushes into the middle of the open bucket, the bucket is spilled back into the wheel's slots.
const MID_BUCKET_PUSHES_MAX: usize = 64;

/// A priority queue of [`Entry`]s, ordered by [`Key`]. The cost of an operation is nearly independent of the queue's length.
///
/// Any key may be pushed at any time, even one below the last popped key. Entries with equal keys are all returned, in an order
/// that is deterministic but not specified.
///
/// Memory grows with the maximum number of entries (32 bytes each, and at most one partly filled chunk of 64 for each slot in
/// use). It is kept for reuse until the queue is dropped.
#[derive(Clone)]
pub struct Wheel {
    /// The earliest entries, sorted.
    // Invariant: entries in `open_bucket` and `late_entries` have keys <= cursor, entries in `levels` have keys > cursor.
    open_bucket: Bucket,
    /// Entries at or before the cursor that were not inserted into the open bucket, because the bucket was too large.
    late_entries: BinaryHeap<EarliestFirst>,
    /// The last key of the open bucket. Entries with greater keys are in `levels`.
    cursor: u128,
    len: usize,
    levels: Levels,
    tick: Tick,
    /// The number of late entries that sorted after the open bucket's first entry, since the bucket was opened.
    mid_bucket_pushes: usize,
    prefetcher: Prefetcher,
    /// Whether the prefetcher was given the destinations of the slot after the open bucket.
    is_next_slot_prefetched: bool,
    /// Whether the queue has ever outgrown a single bucket.
    uses_slots: bool,
}

impl Default for Wheel {
    fn default() -> Self {
        Self::new()
    }
}

impl Wheel {
    /// Creates an empty queue, without allocating.
    pub fn new() -> Self {
        let tick = Tick::new();
        Self {
            open_bucket: Bucket::new(),
            late_entries: BinaryHeap::new(),
            cursor: u128::MAX,
            len: 0,
            levels: Levels::new(tick.bit() % 8),
            tick,
            mid_bucket_pushes: 0,
            prefetcher: Prefetcher::default(),
            is_next_slot_prefetched: false,
            uses_slots: false,
        }
    }

    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds an entry, at any key.
    ///
    /// # Panics
    /// If close to 2^32 entries share a slot of the wheel, or more than 2^38 are pending.
    #[inline(always)]
    pub fn push(&mut self, entry: Entry) {
        self.len += 1;
        if !self.levels.try_push_by_time(Key(self.cursor).time(), entry) {
            self.push_slow_path(entry.key, entry.destination, entry.tag, entry.payload);
        }
    }

    /// Removes the entry with the smallest key.
    #[inline(always)]
    pub fn pop(&mut self) -> Option<Entry> {
        if (!self.late_entries.is_empty() || self.open_bucket.len() == 0) && !self.move_earliest_to_bucket() {
            return None;
        }
        self.len -= 1;
        Some(self.open_bucket.pop())
    }

    /// The smallest pending key. Needs `&mut self`, because it may have to open the next bucket.
    #[inline]
    pub fn peek(&mut self) -> Option<Key> {
        if self.open_bucket.len() == 0 && self.late_entries.is_empty() && !self.open_next_bucket() {
            return None;
        }
        let first_open = self.open_bucket.nth_next(0).map(|entry| entry.key);
        let first_late = self.late_entries.peek().map(|EarliestFirst(entry)| entry.key);
        first_open.into_iter().chain(first_late).min()
    }

    /// From now on, loads `table[entry.destination]` into the processor's cache shortly before an entry is popped.
    pub fn prefetch_from<T>(&mut self, table: &[T]) {
        self.prefetcher = Prefetcher::new(table);
    }

    /// Issues the next few prefetches for [`Wheel::prefetch_from`]. Call this once for each pop.
    #[inline(always)]
    pub fn prefetch_next(&mut self) {
        self.prefetcher.advance();
    }

    /// All pending entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &Entry> {
        let late_entries = self.late_entries.iter().map(|EarliestFirst(entry)| entry);
        self.open_bucket.entries().iter().chain(late_entries).chain(self.levels.iter())
    }

    /// The memory allocated, in use or kept for reuse, in bytes.
    pub fn footprint_bytes(&self) -> usize {
        let late_bytes = self.late_entries.capacity() * size_of::<EarliestFirst>();
        size_of::<Self>() + self.levels.footprint_bytes() + self.open_bucket.footprint_bytes() + late_bytes
    }

    #[inline(always)]
    fn place_after_cursor(&mut self, entry: Entry) {
        let level = self.levels.level_of(entry.key.0 ^ self.cursor);
        self.levels.push(level, entry);
    }

    /// Takes the entry's fields separately, so that they are passed in registers. An `Entry` would be written to the stack field
    /// by field and read back in two wide loads, which stalls the processor, and the writes would slow the fast path too.
    #[inline(never)]
    fn push_slow_path(&mut self, key: Key, destination: u32, tag: Tag, payload: Payload) {
        let entry = Entry { key, destination, tag, payload };
        if key.0 > self.cursor { self.place_after_cursor(entry) } else { self.push_late(entry) }
    }

    /// Adds an entry that belongs at or before the cursor, to the open bucket or to the heap.
    #[inline(always)]
    fn push_late(&mut self, entry: Entry) {
        if self.late_entries.is_empty() && self.open_bucket.len() < INSERT_MAX {
            if self.open_bucket.nth_next(0).is_some_and(|first| first.key < entry.key) {
                self.tick.record_late_entry();
            }
            return self.open_bucket.insert(entry);
        }
        self.late_entries.push(EarliestFirst(entry));
        if !std::mem::replace(&mut self.uses_slots, true) {
            // The queue has outgrown its first bucket. Discard the statistics so far, which do not reflect any bucket width.
            self.tick = Tick::new();
            return self.spill_open_bucket();
        }
        // Do not count an entry that precedes the whole bucket, such as a zero-delay event: narrower buckets would not help it.
        if self.open_bucket.nth_next(0).is_some_and(|first| first.key < entry.key) {
            self.tick.record_late_entry();
            self.mid_bucket_pushes += 1;
            if self.mid_bucket_pushes >= MID_BUCKET_PUSHES_MAX && self.mid_bucket_pushes * 2 > self.late_entries.len() {
                self.spill_open_bucket();
            }
        }
    }

    /// Makes the earliest entry the first of the open bucket. Returns `false` if the queue is empty.
    #[inline(never)]
    fn move_earliest_to_bucket(&mut self) -> bool {
        let Some(first_late) = self.late_entries.peek_mut() else { return self.open_next_bucket() };
        if self.open_bucket.nth_next(0).is_none_or(|first| first_late.0.key <= first.key) {
            self.open_bucket.insert(PeekMut::pop(first_late).0);
        }
        true
    }

    /// Opens the next bucket; the current bucket and the heap must be empty. Returns `false` if the queue is empty.
    #[inline(never)]
    fn open_next_bucket(&mut self) -> bool {
        if self.tick.has_enough_samples(self.len) && self.tick.adapt() {
            self.rebuild();
        }
        let tick_level = self.tick.bit() / 8;
        while let Some((level, bag)) = self.levels.take_first() {
            let count = bag.count();
            let sort_max = if level <= tick_level { SORT_MAX } else { SORT_ANY_WIDTH_MAX };
            if count <= sort_max || level == 0 {
                self.open_slot(bag, level, level >= tick_level);
                return true;
            }
            let difference = self.levels.key_difference(bag, level);
            let lower_level = self.levels.level_of(difference);
            let within_tick = lower_level < tick_level;
            if difference == 0 || within_tick && count <= SORT_MAX {
                self.open_slot(bag, lower_level + 1, level >= tick_level);
                return true;
            }
            if within_tick && level >= tick_level {
                let has_single_time = difference >> 64 == 0;
                self.tick.record_bucket(count, if has_single_time { 1 } else { count });
            }
            // Cascade directly to the digit in which the keys differ. Otherwise, a tight cluster of far-future entries would be
            // moved once per level in between.
            self.levels.drain(bag, |levels, entry| levels.push(lower_level, entry));
        }
        false
    }

    /// Makes a slot of `level` the open bucket. `counts_for_tick` says whether the slot's size enters the tick statistics, and
    /// must be false for a slot that is only part of a tick.
    fn open_slot(&mut self, bag: Bag, level: u32, counts_for_tick: bool) {
        let count = bag.count();
        let bits = self.levels.bits_below(level);
        if self.prefetcher.is_enabled() {
            self.plan_prefetches(bag);
        }
        self.cursor = self.open_bucket.fill(&mut self.levels.chunks, bag, bits).0;
        self.mid_bucket_pushes = 0;
        if counts_for_tick {
            // A small bucket cannot be too wide, so its distinct times need not be counted.
            let times = if count <= 64 { count } else { self.open_bucket.distinct_times() };
            self.tick.record_bucket(count, times);
        }
    }

    /// Completes the prefetches for the slot that is being opened, and gives the prefetcher the destinations of the next slot.
    #[inline(never)]
    fn plan_prefetches(&mut self, opened: Bag) {
        let next = self.levels.first().filter(|next| next.count() <= SORT_MAX);
        let add_destinations = |prefetcher: &mut Prefetcher, mut bag: Bag| {
            while let Some((entries, older)) = self.levels.chunks.newest_chunk(bag) {
                prefetcher.upcoming.extend(entries.iter().map(|entry| entry.destination));
                bag = older;
            }
        };
        if !std::mem::replace(&mut self.is_next_slot_prefetched, next.is_some()) {
            add_destinations(&mut self.prefetcher, opened);
        }
        self.prefetcher.finish();
        if let Some(next) = next {
            add_destinations(&mut self.prefetcher, next);
        }
    }

    /// Moves the late entries and all but the first entry of the open bucket back into the wheel's slots.
    ///
    /// A bucket opened in a quiet period may be wide. If its first events then schedule many more, all the new entries would go
    /// through the heap. To avoid that, the cursor moves back to the bucket's first key. Only entries pushed since the bucket was
    /// opened can be at levels below the cursor's highest changed digit, and each such entry moves at most once.
    #[cold]
    #[inline(never)]
    fn spill_open_bucket(&mut self) {
        self.mid_bucket_pushes = 0;
        let Some(first) = self.open_bucket.nth_next(0).map(|entry| entry.key.0) else { return };
        let changed_level = self.levels.level_of(first ^ self.cursor);
        self.cursor = first;
        let bags = self.levels.take_below(changed_level);
        self.place_bags(bags);
        let late_entries = std::mem::take(&mut self.late_entries).into_vec();
        let late = late_entries.into_iter().map(|EarliestFirst(entry)| entry);
        for entry in self.open_bucket.take_all_but_earliest().into_iter().chain(late) {
            if entry.key.0 > self.cursor {
                self.place_after_cursor(entry);
            } else {
                // An entry before the whole bucket, or with the same key as its first entry.
                self.late_entries.push(EarliestFirst(entry));
            }
        }
    }

    /// Aligns the digits with the new tick and reinserts all entries.
    #[cold]
    #[inline(never)]
    fn rebuild(&mut self) {
        let bags = self.levels.realign(self.tick.bit() % 8);
        self.place_bags(bags);
    }

    /// Reinserts the entries of removed slots. All their keys must be after the cursor.
    fn place_bags(&mut self, bags: Vec<Bag>) {
        let cursor = self.cursor;
        for bag in bags {
            self.levels.drain(bag, |levels, entry| {
                let level = levels.level_of(entry.key.0 ^ cursor);
                levels.push(level, entry);
            });
        }
    }
}

impl fmt::Debug for Wheel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wheel")
            .field("len", &self.len)
            .field("open", &self.open_bucket.len())
            .field("late", &self.late_entries.len())
            .field("tick", &self.tick)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the hold model with these delays. Returns how often the tick changed.
    fn count_tick_changes(wheel: &mut Wheel, operations: u32, mut delay: impl FnMut(u32) -> u64) -> u32 {
        let (mut changes, mut bit) = (0, wheel.tick.bit());
        for number in 0..operations {
            let Some(mut entry) = wheel.pop() else { break };
            entry.key = Key::new(entry.key.time() + delay(number), entry.destination, number);
            wheel.push(entry);
            changes += u32::from(wheel.tick.bit() != bit);
            bit = wheel.tick.bit();
        }
        changes
    }

    fn filled_wheel(pending: u32, mut time: impl FnMut(u32) -> u64) -> Wheel {
        let mut wheel = Wheel::new();
        for number in 0..pending {
            let key = Key::new(time(number), number, number);
            wheel.push(Entry { key, destination: number, tag: Tag::default(), payload: Payload::EMPTY });
        }
        wheel
    }

    /// Maps `number` to a pseudo-random value below `range`.
    fn scramble(number: u32, range: u64) -> u64 {
        ((u128::from(number.wrapping_mul(0x9e37_79b9)) * u128::from(range)) >> 32) as u64
    }

    #[test]
    fn the_tick_settles_at_8_to_64_entries_per_bucket() {
        for pending in [100, 1_000, 20_000] {
            for range in [1_000_000, 1_000_000_000, 1 << 45] {
                let mut wheel = filled_wheel(pending, |number| scramble(number, range));
                count_tick_changes(&mut wheel, 5 * pending.max(2_000), |number| 1 + scramble(number, range));
                let changes = count_tick_changes(&mut wheel, 20 * pending.max(2_000), |number| 1 + scramble(number, range));
                let (entries, buckets) = wheel.tick.counts();
                assert!(changes == 0, "{pending} pending in {range} ns: {changes} changes");
                assert!((8 * buckets..=64 * buckets).contains(&entries), "{entries} entries in {buckets} buckets");
            }
        }
    }

    #[test]
    fn the_tick_settles_if_no_width_suits_the_entries() {
        // First, all entries are at one instant. Then half of them are, and the others are far apart.
        let mut wheel = filled_wheel(20_000, |_| 1_000_000);
        assert!(count_tick_changes(&mut wheel, 200_000, |_| 1_000_000) <= 2);
        let mut wheel = filled_wheel(20_000, |_| 1_000_000);
        let delay = |number: u32| {
            if number.is_multiple_of(2) { 1_000_000_000 } else { 1 + scramble(number, 1 << 40) }
        };
        assert!(count_tick_changes(&mut wheel, 400_000, delay) <= 8);
    }

    #[test]
    fn many_late_entries_of_a_wide_bucket_return_to_the_wheel() {
        let mut wheel = filled_wheel(10, |number| u64::from(number) << 40);
        for entry in filled_wheel(10_000, |number| 1 + scramble(number, 1 << 39)).iter() {
            wheel.push(*entry);
        }
        assert!(wheel.pop().is_some());
        for entry in filled_wheel(10_000, |number| 1 + scramble(number, 1 << 39)).iter() {
            wheel.push(*entry);
        }
        assert!(wheel.late_entries.len() <= 2 * MID_BUCKET_PUSHES_MAX + wheel.open_bucket.len(), "{wheel:?}");
    }
}
