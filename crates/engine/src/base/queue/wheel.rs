//! A hierarchical timing wheel. It reads each key as 8-bit digits, with one level of slots per digit. The *cursor* is a key that
//! separates the sorted entries from the unsorted ones.
//!
//! Entries after the cursor are unsorted in the slots of [`Levels`], at the level of the highest digit in which their key differs
//! from the cursor. They are first *staged* in a short list, and placed in their slots together. Entries up to the cursor are
//! sorted in the open [`Bucket`], or in a heap of *late* entries, which were pushed into the middle of a large open bucket.
//!
//! When the bucket and the heap are empty, the first occupied slot of the lowest level becomes the open bucket, and the slot's
//! last key becomes the cursor. A slot that is too large to sort, or that spans more than one [`Tick`] (the current bucket width),
//! first cascades to a lower level.
//!
//! A new queue has its cursor at the greatest key, so it is just a sorted bucket. It needs slots only once that bucket is full.
//! There is no decrease-key and no removal: see [`super`].

use super::bucket::Bucket;
use super::chunks::Bag;
use super::entry::EarliestFirst;
use super::levels::Levels;
use super::prefetch::{PREFETCH_DISTANCE, Prefetcher};
use super::tick::Tick;
use super::{Entry, Key, Payload, Tag};
use crate::base::hint::cold_path;
use std::collections::BinaryHeap;
use std::fmt;

/// A slot that spans at most one tick is sorted if it has at most this many entries. A larger slot would not fit the processor's
/// cache, so it cascades first.
const SORT_MAX: usize = 8_192;
/// A slot with at most this many entries is always sorted.
const SORT_ANY_WIDTH_MAX: usize = 4;
/// The number of entries that are collected before they are placed in their slots.
const STAGED_MAX: usize = 128;
/// A late entry is inserted into the open bucket if fewer than this many entries precede it. Otherwise the heap is faster.
const SHIFTS_MAX: usize = 12;
/// A queue that has never had more entries than this needs no slots.
const FIRST_BUCKET_MAX: usize = 32;
/// The open bucket is spilled back into the wheel's slots after this many pushes to the heap, plus a quarter of its length.
const HEAP_PUSHES_MAX: usize = 64;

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
    // Invariant: entries in `open_bucket` and `late_entries` have keys <= cursor, entries in `staged` and `levels`
    // have keys > cursor.
    open_bucket: Bucket,
    /// Entries at or before the cursor that were not inserted into the open bucket, because they belong far from its front.
    late_entries: BinaryHeap<EarliestFirst>,
    /// The number of entries in the open bucket that sort after the earliest late entry; 0 if there is no late entry.
    entries_after_late: usize,
    /// The last key of the open bucket. Entries with greater keys are in `staged` or `levels`.
    cursor: u128,
    len: usize,
    /// Entries after the cursor that are not in `levels` yet. Placing them in batches lets the processor overlap the loads of
    /// their slots, and keeps the inlined part of a push short.
    staged: Vec<Entry>,
    levels: Levels,
    tick: Tick,
    /// The number of pushes to `late_entries` since the bucket was opened.
    heap_pushes: usize,
    prefetcher: Prefetcher,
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
            entries_after_late: 0,
            cursor: u128::MAX,
            len: 0,
            staged: Vec::new(),
            levels: Levels::new(tick.bit() % 8),
            tick,
            heap_pushes: 0,
            prefetcher: Prefetcher::default(),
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
        if entry.key.time() > Key(self.cursor).time() && self.staged.len() < self.staged.capacity() {
            self.staged.push(entry);
        } else {
            cold_path();
            self.push_slow_path(entry.key, entry.destination, entry.tag, entry.payload);
        }
    }

    /// Removes the entry with the smallest key.
    #[inline(always)]
    pub fn pop(&mut self) -> Option<Entry> {
        if self.open_bucket.len() <= self.entries_after_late {
            cold_path();
            if !self.move_earliest_to_bucket() {
                return None;
            }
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

    /// Issues the next prefetch for [`Wheel::prefetch_from`]. Call this once for each pop.
    #[inline(always)]
    pub fn prefetch_next(&mut self) {
        if self.prefetcher.is_enabled()
            && let Some(entry) = self.open_bucket.nth_next(PREFETCH_DISTANCE)
        {
            self.prefetcher.prefetch_destination(entry);
        }
    }

    /// All pending entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &Entry> {
        let late_entries = self.late_entries.iter().map(|EarliestFirst(entry)| entry);
        self.open_bucket.entries().iter().chain(late_entries).chain(&self.staged).chain(self.levels.iter())
    }

    /// The memory allocated, in use or kept for reuse, in bytes.
    pub fn footprint_bytes(&self) -> usize {
        let loose_bytes = (self.late_entries.capacity() + self.staged.capacity()) * size_of::<Entry>();
        size_of::<Self>() + self.levels.footprint_bytes() + self.open_bucket.footprint_bytes() + loose_bytes
    }

    /// Takes the entry's fields separately, so that they are passed in registers. An `Entry` would be written to the stack field
    /// by field and read back in two wide loads, which stalls the processor, and the writes would slow the fast path too.
    #[inline(never)]
    fn push_slow_path(&mut self, key: Key, destination: u32, tag: Tag, payload: Payload) {
        if key.0 <= self.cursor {
            return self.push_late(Entry { key, destination, tag, payload });
        }
        self.stage(key, destination, tag, payload);
    }

    /// Takes the fields separately for the same reason as [`Wheel::push_slow_path`].
    #[inline(never)]
    fn stage(&mut self, key: Key, destination: u32, tag: Tag, payload: Payload) {
        if self.staged.len() == self.staged.capacity() {
            self.place_staged();
            self.staged.reserve_exact(STAGED_MAX);
        }
        self.staged.push(Entry { key, destination, tag, payload });
    }

    fn place_staged(&mut self) {
        self.levels.place_all(&self.staged, self.cursor);
        self.staged.clear();
    }

    /// Adds an entry that belongs at or before the cursor, to the open bucket or to the heap.
    #[inline(always)]
    fn push_late(&mut self, entry: Entry) {
        let is_near_front = self.open_bucket.nth_next(SHIFTS_MAX).is_none_or(|other| entry.key < other.key);
        if is_near_front || !self.uses_slots && self.open_bucket.len() < FIRST_BUCKET_MAX {
            self.open_bucket.insert(entry);
            let follows_heap = self.late_entries.peek().is_some_and(|EarliestFirst(first)| first.key < entry.key);
            self.entries_after_late += usize::from(follows_heap);
        } else {
            self.push_to_heap(entry.key, entry.destination, entry.tag, entry.payload);
        }
    }

    #[inline(never)]
    fn push_to_heap(&mut self, key: Key, destination: u32, tag: Tag, payload: Payload) {
        let entry = Entry { key, destination, tag, payload };
        let is_earliest = self.late_entries.peek().is_none_or(|EarliestFirst(first)| entry.key < first.key);
        self.late_entries.push(EarliestFirst(entry));
        if is_earliest {
            self.locate_earliest_late_entry();
        }
        if !std::mem::replace(&mut self.uses_slots, true) {
            return self.leave_first_bucket();
        }
        self.tick.record_late_entry();
        self.heap_pushes += 1;
        if self.heap_pushes >= HEAP_PUSHES_MAX + self.open_bucket.len() / 4 && self.heap_pushes * 2 > self.late_entries.len() {
            self.spill_open_bucket();
        }
    }

    fn locate_earliest_late_entry(&mut self) {
        let first_late = self.late_entries.peek();
        self.entries_after_late = first_late.map_or(0, |EarliestFirst(first)| self.open_bucket.count_after(first.key));
    }

    /// Refills the open bucket, which must be empty or start after a late entry. Returns `false` if the queue is empty.
    #[inline(never)]
    fn move_earliest_to_bucket(&mut self) -> bool {
        let Some(EarliestFirst(first_late)) = self.late_entries.pop() else { return self.open_next_bucket() };
        self.locate_earliest_late_entry();
        self.open_bucket.insert(first_late);
        true
    }

    /// Opens the next bucket; the current bucket and the heap must be empty. Returns `false` if the queue is empty.
    #[inline(never)]
    fn open_next_bucket(&mut self) -> bool {
        self.place_staged();
        if self.tick.has_enough_samples(self.len) && self.tick.adapt() {
            self.rebuild();
        }
        let tick_level = self.tick.bit() / 8;
        while let Some((level, bag)) = self.levels.take_first() {
            let count = bag.count();
            // A slot below the tick's level is only part of a bucket, and its entries have been recorded before.
            let is_whole_bucket = level >= tick_level;
            let sort_max = if level <= tick_level { SORT_MAX } else { SORT_ANY_WIDTH_MAX };
            if count <= sort_max || level == 0 {
                self.open_slot(bag, level, is_whole_bucket);
                return true;
            }
            let difference = self.levels.key_difference(bag, level);
            let lower_level = self.levels.level_of(difference);
            let within_tick = lower_level < tick_level;
            if difference == 0 || within_tick && count <= SORT_MAX {
                self.open_slot(bag, lower_level + 1, is_whole_bucket);
                return true;
            }
            if within_tick && is_whole_bucket {
                let has_single_time = difference >> 64 == 0;
                if has_single_time { self.tick.record_bucket(count) } else { self.tick.record_oversized_bucket(count) }
            }
            // Cascade directly to the digit in which the keys differ. Otherwise, a tight cluster of far-future entries would be
            // moved once per level in between.
            self.levels.drain(bag, |levels, entries| levels.push_all(lower_level, entries));
        }
        false
    }

    /// Makes a slot of `level` the open bucket. Only the size of a whole bucket enters the statistics of the tick.
    fn open_slot(&mut self, bag: Bag, level: u32, is_whole_bucket: bool) {
        let varying_bits = self.levels.bits_below(level);
        self.cursor = self.open_bucket.fill(&mut self.levels.chunks, bag, varying_bits).0;
        self.heap_pushes = 0;
        if is_whole_bucket {
            self.tick.record_bucket(bag.count());
        }
        if self.prefetcher.is_enabled() {
            let next_entries = self.open_bucket.entries().iter().rev().take(PREFETCH_DISTANCE + 1);
            next_entries.for_each(|entry| self.prefetcher.prefetch_destination(entry));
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
        self.heap_pushes = 0;
        let Some(first) = self.open_bucket.nth_next(0).map(|entry| entry.key.0) else { return };
        let changed_level = self.levels.level_of(first ^ self.cursor);
        self.cursor = first;
        let bags = self.levels.take_below(changed_level);
        self.place_bags(bags);
        let late_entries = std::mem::take(&mut self.late_entries).into_vec();
        let late = late_entries.into_iter().map(|EarliestFirst(entry)| entry);
        for entry in self.open_bucket.take_all_but_earliest().into_iter().chain(late) {
            if entry.key.0 > self.cursor {
                self.levels.place_all(&[entry], self.cursor);
            } else {
                // An entry before the whole bucket, or with the same key as its first entry.
                self.late_entries.push(EarliestFirst(entry));
            }
        }
        self.locate_earliest_late_entry();
    }

    /// Moves the entries into slots when the first bucket overflows. The earlier half of that bucket suggests the first tick.
    #[cold]
    fn leave_first_bucket(&mut self) {
        let time_of = |distance| self.open_bucket.nth_next(distance).map_or(0, |entry| entry.key.time());
        self.tick = Tick::spanning(time_of(FIRST_BUCKET_MAX / 2).saturating_sub(time_of(0)));
        self.rebuild();
        self.spill_open_bucket();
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
            self.levels.drain(bag, |levels, entries| levels.place_all(entries, cursor));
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
    use quorate_effort::sample;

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
    fn the_tick_settles_at_about_one_late_entry_per_bucket() {
        for pending in sample(1, [100, 1_000, 20_000]) {
            for range in [1_000_000, 1_000_000_000, 1 << 45] {
                let mut wheel = filled_wheel(pending, |number| scramble(number, range));
                count_tick_changes(&mut wheel, 5 * pending.max(2_000), |number| 1 + scramble(number, range));
                let changes = count_tick_changes(&mut wheel, 20 * pending.max(2_000), |number| 1 + scramble(number, range));
                // The queue may try a wider tick once more, and undo that.
                assert!(changes <= 2, "{pending} pending in {range} ns: {changes} changes");
                // A bucket holds twice this share of the pending entries, and half this share of those are late.
                let share = (1_u64 << (wheel.tick.bit() - 64)) as f64 / range as f64;
                let (entries, late_entries) = (2.0 * share * f64::from(pending), share * share * f64::from(pending));
                assert!(entries >= 8.0 && late_entries <= 8.0, "{entries} entries per bucket, {late_entries} late");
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
        assert!(wheel.late_entries.len() <= 2 * HEAP_PUSHES_MAX + wheel.open_bucket.len(), "{wheel:?}");
    }
}
