//! Sorts a slot of the timing wheel in linear time and almost without branches.
//!
//! Keys have 128 bits, but the highest few bits in which they differ nearly always decide their order. The entries are therefore
//! first sorted by such a [`ShortKey`]. Each run of entries with equal short keys is then sorted again, by the following bits.

use super::Entry;
use std::cmp::Reverse;

/// Up to this many entries, insertion sort is fastest.
const INSERTION_SORT_MAX: usize = 4;
/// Up to this many entries, rank sort beats radix sort.
const RANK_SORT_MAX: usize = 32;
/// Radix sort packs the two digits of a short key and the entry's index into 32 bits.
const DIGIT_BITS_MAX: u32 = 9;
const INDEX_BITS: u32 = 32 - 2 * DIGIT_BITS_MAX;

/// Writes `entries` to `sorted` by descending key. Only the lowest `varying_bits` of the keys may differ. Overwrites `entries`,
/// and uses `buffer` as scratch space.
///
/// # Panics
/// If the slices differ in length.
#[inline]
pub(super) fn sort_into(sorted: &mut [Entry], entries: &mut [Entry], varying_bits: u32, buffer: &mut Vec<u32>) {
    if entries.len() <= INSERTION_SORT_MAX {
        insertion_sort(sorted, entries)
    } else {
        sort_by_short_keys(sorted, entries, varying_bits, buffer)
    }
}

#[inline]
fn insertion_sort(sorted: &mut [Entry], entries: &[Entry]) {
    for (index, entry) in entries.iter().enumerate() {
        let mut position = index;
        while position > 0 && sorted[position - 1].key < entry.key {
            sorted[position] = sorted[position - 1];
            position -= 1;
        }
        sorted[position] = *entry;
    }
}

fn sort_by_short_keys(sorted: &mut [Entry], entries: &mut [Entry], varying_bits: u32, buffer: &mut Vec<u32>) {
    let count = entries.len();
    if count >= 1 << INDEX_BITS {
        // The wheel splits large slots first, unless their keys are equal or nearly so.
        sorted.copy_from_slice(entries);
        return sorted.sort_unstable_by_key(|entry| Reverse(entry.key));
    }
    assert_eq!(sorted.len(), count, "the slices must have the same length");
    let varying_bits = count_varying_bits(entries, varying_bits);
    let short_key = match count {
        ..=RANK_SORT_MAX => rank_sort(sorted, entries, varying_bits),
        _ => radix_sort(sorted, entries, varying_bits, buffer),
    };
    let mut checked = 0;
    while let Some(offset) = sorted[checked..].windows(2).position(|pair| pair[0].key < pair[1].key) {
        let misplaced = checked + offset;
        let is_tied = |entry: &&Entry| short_key.of(entry) == short_key.of(&sorted[misplaced]);
        let start = misplaced - sorted[..misplaced].iter().rev().take_while(is_tied).count();
        let end = misplaced + sorted[misplaced..].iter().take_while(is_tied).count();
        if end - start == 2 {
            sorted.swap(start, start + 1);
        } else {
            entries[start..end].copy_from_slice(&sorted[start..end]);
            sort_into(&mut sorted[start..end], &mut entries[start..end], short_key.shift, buffer);
        }
        checked = end;
    }
}

/// The number of low bits in which the keys differ, which is at most `upper_bound`. A few entries usually reach that bound.
fn count_varying_bits(entries: &[Entry], upper_bound: u32) -> u32 {
    let highest_bit = 1 << upper_bound.saturating_sub(1);
    let mut difference = 0;
    for group in entries.chunks(8) {
        difference = group.iter().fold(difference, |difference, entry| difference | (entry.key.0 ^ entries[0].key.0));
        if difference >= highest_bit {
            break;
        }
    }
    u128::BITS - difference.leading_zeros()
}

/// Extracts the highest bits in which the keys of some entries differ.
#[derive(Clone, Copy)]
struct ShortKey {
    shift: u32,
    mask: u32,
}

impl ShortKey {
    #[inline]
    fn new(varying_bits: u32, bits: u32) -> ShortKey {
        ShortKey { shift: varying_bits.saturating_sub(bits), mask: (1 << bits) - 1 }
    }

    #[inline]
    fn of(self, entry: &Entry) -> u32 {
        // Usually the time alone decides, which spares a shift of 128 bits.
        let shifted = match self.shift.checked_sub(u64::BITS) {
            Some(time_shift) => (entry.key.time() >> time_shift) as u32,
            None => (entry.key.0 >> self.shift) as u32,
        };
        shifted & self.mask
    }
}

/// An entry's position is the number of entries with greater short keys. Comparing all pairs compiles to vector code without
/// branches. The entry's index breaks ties, so that all positions differ.
fn rank_sort(sorted: &mut [Entry], entries: &[Entry], varying_bits: u32) -> ShortKey {
    const TIE_BITS: u32 = RANK_SORT_MAX.ilog2();
    const BLOCK: usize = 16;
    // One bit stays unused, because x86-64 compares vectors only as signed integers.
    let short_key = ShortKey::new(varying_bits, 31 - TIE_BITS);
    let mut keys = [0_i32; RANK_SORT_MAX];
    for (index, (key, entry)) in keys.iter_mut().zip(entries).enumerate() {
        *key = (short_key.of(entry) << TIE_BITS) as i32 | index as i32;
    }
    for (block_keys, block) in keys.as_chunks::<BLOCK>().0.iter().zip(entries.chunks(BLOCK)) {
        let mut positions = [0_i32; BLOCK];
        for &other_key in &keys[..entries.len()] {
            for (position, &key) in positions.iter_mut().zip(block_keys) {
                *position += i32::from(other_key > key);
            }
        }
        for (entry, position) in block.iter().zip(positions) {
            sorted[position as usize] = *entry;
        }
    }
    short_key
}

/// A radix sort of two digits, the lower one first. Only the second pass moves entries; the first moves their indices.
fn radix_sort(sorted: &mut [Entry], entries: &[Entry], varying_bits: u32, buffer: &mut Vec<u32>) -> ShortKey {
    const DIGITS_MAX: usize = 1 << DIGIT_BITS_MAX;
    let count = entries.len();
    // With at least 32 short keys per entry, ties are rare.
    let digit_bits = ((count.ilog2() + 7) / 2).min(DIGIT_BITS_MAX);
    let short_key = ShortKey::new(varying_bits, 2 * digit_bits);
    let digit_mask = ((1 << digit_bits) - 1) % DIGITS_MAX;
    let low_digit = |item: u32| (item >> INDEX_BITS) as usize & digit_mask;
    let high_digit = |item: u32| (item >> (INDEX_BITS + digit_bits)) as usize % DIGITS_MAX;
    if buffer.len() < 2 * count {
        buffer.resize(2 * count, 0);
    }
    let (items, by_low_digit) = buffer.split_at_mut(count);
    let (mut low_positions, mut high_positions) = ([0_u16; DIGITS_MAX], [0_u16; DIGITS_MAX]);
    for (index, (item, entry)) in items.iter_mut().zip(entries).enumerate() {
        *item = short_key.of(entry) << INDEX_BITS | index as u32;
        low_positions[low_digit(*item)] += 1;
        high_positions[high_digit(*item)] += 1;
    }
    // Turn the count of each digit into the position of its first entry, with the greatest digit first.
    let (mut low_start, mut high_start) = (0, 0);
    for (low, high) in low_positions[..=digit_mask].iter_mut().zip(&mut high_positions[..=digit_mask]).rev() {
        low_start += std::mem::replace(low, low_start);
        high_start += std::mem::replace(high, high_start);
    }
    for &item in &*items {
        let position = &mut low_positions[low_digit(item)];
        by_low_digit[usize::from(*position)] = item;
        *position += 1;
    }
    for &item in &by_low_digit[..count] {
        let position = &mut high_positions[high_digit(item)];
        sorted[usize::from(*position)] = entries[item as usize % (1 << INDEX_BITS)];
        *position += 1;
    }
    short_key
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::queue::Key;
    use crate::base::random::mix;
    use quorate_effort::sample;

    /// Sorts `count` entries whose keys are random within `mask`, and compares the result with that of std's sort.
    fn check(count: usize, mask: u128) {
        let entry = |index: u64| {
            let key = Key((u128::from(mix(index, 1)) << 64 | u128::from(mix(index, 2))) & mask);
            Entry { key, destination: index as u32, ..Entry::FILLER }
        };
        let mut entries: Vec<Entry> = (0..count as u64).map(entry).collect();
        let pairs = |entries: &[Entry]| entries.iter().map(|entry| (entry.key, entry.destination)).collect::<Vec<_>>();
        let mut expected = pairs(&entries);
        let mut sorted = vec![Entry::FILLER; count];
        sort_into(&mut sorted, &mut entries, u128::BITS, &mut Vec::new());
        assert!(sorted.is_sorted_by(|a, b| a.key >= b.key), "{count} entries within {mask:#x}");
        let mut actual = pairs(&sorted);
        actual.sort_unstable();
        expected.sort_unstable();
        assert_eq!(actual, expected, "{count} entries within {mask:#x}");
    }

    #[test]
    fn entries_are_sorted_however_many_short_keys_are_equal() {
        let sparse_bits = 1 << 127 | 3 << 90 | 1 << 64 | 7 << 30 | 1;
        for mask in [u128::MAX, 0, 1, u64::MAX.into(), 0xf_ffff << 64, 3 << 100 | 0xffff_ffff, 0xff << 60, sparse_bits] {
            (0..70).chain(sample(2, [255, 256, 1_000, 4_096, 16_383, 16_384])).for_each(|count| check(count, mask));
        }
    }
}
