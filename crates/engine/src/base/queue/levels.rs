//! The slots of the hierarchical timing wheel. The 128-bit key is read as 8-bit digits. Each digit has a level with 256 slots and
//! an occupancy bitmap, and each slot holds an unordered [`Bag`] of entries. The wheel chooses the level of each entry.
//!
//! The lowest digit starts at bit `align` (0 to 7) of the key. Lower bits matter only when a slot is sorted.

use super::chunks::{Bag, Chunks};
use super::{Entry, Key};

const LEVELS: usize = 16;
const SLOTS_PER_LEVEL: usize = 256;
/// The lowest level whose digit lies entirely within the key's timestamp, the upper 64 bits.
const FIRST_TIME_LEVEL: u32 = 8;

#[derive(Clone, Debug)]
pub(super) struct Levels {
    /// Empty until the first push.
    slots: Vec<Bag>,
    // Occupancy bitmaps. Invariant: a slot's bit is set iff the slot is non-empty, and a level's bit iff it has such a slot.
    occupied_slots: [[u64; SLOTS_PER_LEVEL / 64]; LEVELS],
    occupied_levels: u32,
    /// The position in the key at which the lowest digit starts.
    align: u32,
    /// A buffer for the entries of one chunk, see [`Levels::drain`].
    chunk_copy: Vec<Entry>,
    pub(super) chunks: Chunks,
}

impl Levels {
    pub(super) fn new(align: u32) -> Self {
        Self {
            slots: Vec::new(),
            occupied_slots: [[0; SLOTS_PER_LEVEL / 64]; LEVELS],
            occupied_levels: 0,
            align,
            chunk_copy: Vec::new(),
            chunks: Chunks::new(),
        }
    }

    /// The level of the highest digit in which two keys differ, given their XOR. 0 if they differ only below the lowest digit.
    #[inline]
    pub(super) fn level_of(&self, difference: u128) -> u32 {
        (127 - (difference | 1).leading_zeros()).saturating_sub(self.align) / 8
    }

    /// The number of key bits below the digit of `level`.
    #[inline]
    pub(super) fn bits_below(&self, level: u32) -> u32 {
        self.align + 8 * level
    }

    /// Adds each entry at the level of the highest digit in which its key differs from `cursor`. All keys must be greater.
    pub(super) fn place_all(&mut self, entries: &[Entry], cursor: u128) {
        let align = self.align % 8;
        let cursor_digits = Key(cursor).time() >> align;
        for entry in entries {
            // Usually the times decide, which needs only 64-bit arithmetic.
            let digits = entry.key.time() >> align;
            if let Some(highest_bit) = (digits ^ cursor_digits).checked_ilog2() {
                self.push(FIRST_TIME_LEVEL + highest_bit / 8, (digits >> (highest_bit & !7)) as u8, entry);
            } else {
                self.push_all(self.level_of(entry.key.0 ^ cursor), std::slice::from_ref(entry));
            }
        }
    }

    /// Adds all entries at `level`.
    #[inline(never)]
    pub(super) fn push_all(&mut self, level: u32, entries: &[Entry]) {
        let shift = self.bits_below(level);
        entries.iter().for_each(|entry| self.push(level, (entry.key.0 >> shift) as u8, entry));
    }

    #[inline(always)]
    fn push(&mut self, level: u32, digit: u8, entry: &Entry) {
        match self.slots.get_mut(Self::index(level, digit)) {
            Some(bag) if !bag.needs_chunk() => self.chunks.push(bag, *entry),
            _ => self.push_into_new_chunk(level, digit, entry),
        }
    }

    /// The slow path of `push`, for a slot that needs a new chunk.
    #[cold]
    #[inline(never)]
    fn push_into_new_chunk(&mut self, level: u32, digit: u8, entry: &Entry) {
        if self.slots.is_empty() {
            self.slots = vec![Bag::EMPTY; LEVELS * SLOTS_PER_LEVEL];
        }
        self.occupied_levels |= 1 << level;
        self.occupied_slots[level as usize][usize::from(digit) / 64] |= 1 << (digit % 64);
        let bag = &mut self.slots[Self::index(level, digit)];
        self.chunks.grow(bag);
        self.chunks.push(bag, *entry);
    }

    /// Removes the first occupied slot of the lowest occupied level. Returns the level and the entries.
    #[inline]
    pub(super) fn take_first(&mut self) -> Option<(u32, Bag)> {
        if self.occupied_levels == 0 {
            return None;
        }
        let level = self.occupied_levels.trailing_zeros();
        Some((level, self.take_first_of(level)))
    }

    /// Passes the entries of a removed bag to `handle_entries`, and frees its memory.
    ///
    /// Each chunk is copied first, because the copy reads memory sequentially, whereas handling entries in place would stall on
    /// each cache line. Copying also frees the chunk for reuse by `handle_entries`.
    #[inline]
    pub(super) fn drain(&mut self, mut bag: Bag, mut handle_entries: impl FnMut(&mut Self, &[Entry])) {
        let mut copy = std::mem::take(&mut self.chunk_copy);
        while let Some((entries, rest)) = self.chunks.newest_chunk(bag) {
            copy.clear();
            copy.extend_from_slice(entries);
            self.chunks.release(bag);
            bag = rest;
            handle_entries(self, &copy);
        }
        self.chunk_copy = copy;
    }

    /// A mask of the bits in which the keys of a slot at `level` differ. The scan stops at the first difference in the next lower
    /// digit, usually after a few entries, because the mask's [`Levels::level_of`] cannot change after that.
    #[inline]
    pub(super) fn key_difference(&self, bag: Bag, level: u32) -> u128 {
        let next_digit_bit = 1 << self.bits_below(level - 1);
        let mut keys = self.chunks.iter(bag).map(|entry| entry.key.0);
        let first = keys.next().unwrap_or(0);
        let mut difference = 0;
        for key in keys {
            difference |= key ^ first;
            if difference >= next_digit_bit {
                break;
            }
        }
        difference
    }

    /// Removes all slots of the levels below `end`.
    pub(super) fn take_below(&mut self, end: u32) -> Vec<Bag> {
        let mut bags = Vec::new();
        while self.occupied_levels.trailing_zeros() < end {
            bags.extend(self.take_first().map(|(_, bag)| bag));
        }
        bags
    }

    /// Removes and returns all entries, and makes the lowest digit start at bit `align`.
    pub(super) fn realign(&mut self, align: u32) -> Vec<Bag> {
        let bags = self.take_below(LEVELS as u32);
        self.align = align;
        bags
    }

    /// All entries, in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Entry> {
        self.slots.iter().flat_map(|&bag| self.chunks.iter(bag))
    }

    pub(super) fn footprint_bytes(&self) -> usize {
        let copy = self.chunk_copy.capacity() * size_of::<Entry>();
        size_of_val(&*self.slots) + copy + self.chunks.footprint_bytes()
    }

    #[inline]
    fn take_first_of(&mut self, level: u32) -> Bag {
        let digit = self.first_digit(level);
        let words = &mut self.occupied_slots[level as usize];
        words[usize::from(digit) / 64] &= !(1 << (digit % 64));
        if *words == [0; SLOTS_PER_LEVEL / 64] {
            self.occupied_levels &= !(1 << level);
        }
        std::mem::replace(&mut self.slots[Self::index(level, digit)], Bag::EMPTY)
    }

    #[inline]
    fn first_digit(&self, level: u32) -> u8 {
        let words = &self.occupied_slots[level as usize];
        let word = words.iter().position(|&word| word != 0).expect("an occupied level has an occupied slot");
        (word as u32 * 64 + words[word].trailing_zeros()) as u8
    }

    #[inline]
    fn index(level: u32, digit: u8) -> usize {
        level as usize * SLOTS_PER_LEVEL + usize::from(digit)
    }
}
