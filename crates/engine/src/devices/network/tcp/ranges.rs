//! A set of offsets in a byte stream.

use std::collections::VecDeque;
use std::ops::Range;

/// Ranges that ascend, and neither are empty nor touch. Most changes are at one of the ends.
#[derive(Clone, Default, Debug)]
pub(super) struct ByteRanges {
    ranges: VecDeque<Range<u64>>,
    /// Of all ranges together.
    size: u64,
}

impl ByteRanges {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    #[inline]
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// The parts of `within` that are not in the set, ascending.
    pub(super) fn gaps(&self, within: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let first = self.ranges.partition_point(|other| other.end <= within.start);
        let inside = self.ranges.range(first..).take_while(move |other| other.start < within.end);
        let starts = std::iter::once(within.start).chain(inside.clone().map(|other| other.end));
        let ends = inside.map(|other| other.start).chain([within.end]);
        starts.zip(ends).map(|(start, end)| start..end).filter(|gap| !gap.is_empty())
    }

    pub(super) fn first(&self) -> Option<Range<u64>> {
        self.ranges.front().cloned()
    }

    pub(super) fn insert(&mut self, range: Range<u64>) {
        assert!(!range.is_empty(), "the range {range:?} is empty");
        let first = self.ranges.partition_point(|other| other.end < range.start);
        let last = self.ranges.partition_point(|other| other.start <= range.end);
        let merged = self.ranges.range(first..last).fold(range, |all, other| all.start.min(other.start)..all.end.max(other.end));
        self.replace(first..last, [merged]);
    }

    #[inline]
    pub(super) fn remove(&mut self, range: Range<u64>) {
        if !self.is_empty() {
            self.cut_out(range);
        }
    }

    fn cut_out(&mut self, range: Range<u64>) {
        let first = self.ranges.partition_point(|other| other.end <= range.start);
        let last = self.ranges.partition_point(|other| other.start < range.end);
        if first == last {
            return;
        }
        let before = self.ranges[first].start..range.start;
        let after = range.end..self.ranges[last - 1].end;
        self.replace(first..last, [before, after]);
    }

    fn replace<const N: usize>(&mut self, indices: Range<usize>, ascending: [Range<u64>; N]) {
        self.size -= self.ranges.drain(indices.clone()).map(|range| range.end - range.start).sum::<u64>();
        for range in ascending.into_iter().rev().filter(|range| !range.is_empty()) {
            self.size += range.end - range.start;
            self.ranges.insert(indices.start, range);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn ranges_agree_with_a_bit_for_each_byte(changes in prop::collection::vec((any::<bool>(), 0..50u64, 1..14u64), 1..30)) {
            let mut ranges = ByteRanges::default();
            let mut expected = 0u64;
            let bits = |range: &Range<u64>| (1 << range.end) - (1 << range.start);
            for (is_insertion, start, length) in changes {
                let range = start..start + length;
                expected = if is_insertion { expected | bits(&range) } else { expected & !bits(&range) };
                if is_insertion { ranges.insert(range) } else { ranges.remove(range) }
                prop_assert_eq!(ranges.ranges.iter().map(bits).sum::<u64>(), expected);
                prop_assert_eq!(ranges.size(), u64::from(expected.count_ones()));
                prop_assert_eq!(ranges.gaps(20..40).map(|gap| bits(&gap)).sum::<u64>(), bits(&(20..40)) & !expected);
                prop_assert!(ranges.ranges.iter().zip(ranges.ranges.iter().skip(1)).all(|(one, next)| one.end < next.start));
            }
        }
    }
}
