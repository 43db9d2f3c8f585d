//! A set of offsets in a byte stream.

use std::collections::VecDeque;
use std::ops::Range;

/// Ranges that ascend, and neither are empty nor touch. Most changes are at one of the ends.
#[derive(Clone, Default, Debug)]
pub(super) struct ByteRanges(VecDeque<Range<u64>>);

impl ByteRanges {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn first(&self) -> Option<Range<u64>> {
        self.0.front().cloned()
    }

    pub(super) fn insert(&mut self, range: Range<u64>) {
        assert!(!range.is_empty(), "the range {range:?} is empty");
        let first = self.0.partition_point(|other| other.end < range.start);
        let last = self.0.partition_point(|other| other.start <= range.end);
        let merged = self.0.drain(first..last).fold(range, |all, other| all.start.min(other.start)..all.end.max(other.end));
        self.0.insert(first, merged);
    }

    #[inline]
    pub(super) fn remove(&mut self, range: Range<u64>) {
        if !self.is_empty() {
            self.cut_out(range);
        }
    }

    fn cut_out(&mut self, range: Range<u64>) {
        let first = self.0.partition_point(|other| other.end <= range.start);
        let last = self.0.partition_point(|other| other.start < range.end);
        if first == last {
            return;
        }
        let before = self.0[first].start..range.start;
        let after = range.end..self.0[last - 1].end;
        self.0.drain(first..last);
        for rest in [after, before].into_iter().filter(|rest| !rest.is_empty()) {
            self.0.insert(first, rest);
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
                prop_assert_eq!(ranges.0.iter().map(bits).sum::<u64>(), expected);
                prop_assert!(ranges.0.iter().zip(ranges.0.iter().skip(1)).all(|(one, next)| one.end < next.start));
            }
        }
    }
}
