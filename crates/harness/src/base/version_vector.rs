//! Version vectors (Parker et al., "Detection of mutual inconsistency in distributed systems", 1983), which also serve as vector
//! clocks.

use crate::base::sorted_map::SortedMap;
use quorate_engine::{NodeId, Sink, Wire};
use std::cmp::Ordering;
use std::fmt;

/// For each writer `K`, the number of its events that a state includes. Vectors are partially ordered: `a < b` if `a` happened
/// before `b`, and neither is less if they are concurrent. Writers without events take no space.
///
/// ```
/// # use quorate_harness::prelude::*;
/// let mut original = VersionVector::default();
/// original.increment(NodeId(0));
/// let (mut left, mut right) = (original.clone(), original.clone());
/// left.increment(NodeId(1));
/// right.increment(NodeId(2));
/// assert!(original < left && left.is_concurrent_with(&right));
/// left.merge(&right);
/// assert!(right < left);
/// ```
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct VersionVector<K = NodeId> {
    /// Invariant: no count is 0.
    counts: SortedMap<K, u32>,
}

impl<K> Default for VersionVector<K> {
    fn default() -> VersionVector<K> {
        VersionVector { counts: SortedMap::EMPTY }
    }
}

impl<K: Ord + Copy> VersionVector<K> {
    /// The number of events of `writer`.
    pub fn count(&self, writer: K) -> u32 {
        self.counts.get_or_default(writer)
    }

    /// Counts a new event of `writer`, and returns its number, which starts at 1.
    pub fn increment(&mut self, writer: K) -> u32 {
        let number = self.count(writer).checked_add(1).expect("a writer has fewer than 2^32 events");
        self.counts.insert(writer, number);
        number
    }

    /// Includes the events of `writer` up to this number.
    pub fn raise(&mut self, writer: K, count: u32) {
        match self.counts.get_mut(writer) {
            Some(known) => *known = count.max(*known),
            None if count > 0 => self.counts.insert(writer, count),
            None => {}
        }
    }

    /// Includes the events of `other`: takes the maximum of each writer's count.
    pub fn merge(&mut self, other: &VersionVector<K>) {
        self.counts.merge_in_place(&other.counts, |ours, theirs| *ours.max(theirs));
    }

    /// Whether this vector includes all events of `other`.
    pub fn covers(&self, other: &VersionVector<K>) -> bool {
        other.ahead_of(self).next().is_none()
    }

    /// The events that `other` lacks: for each writer that has any, the first and the last of their numbers.
    pub fn ahead_of<'a>(&'a self, other: &'a VersionVector<K>) -> impl Iterator<Item = (K, u32, u32)> {
        self.counts.paired_with(&other.counts).filter_map(|(writer, &ours, theirs)| {
            let theirs = theirs.copied().unwrap_or(0);
            (theirs < ours).then(|| (writer, theirs + 1, ours))
        })
    }

    /// Whether each vector has an event that the other lacks.
    pub fn is_concurrent_with(&self, other: &VersionVector<K>) -> bool {
        self.partial_cmp(other).is_none()
    }

    /// Each writer with its count, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (K, u32)> {
        self.counts.iter().map(|(writer, count)| (writer, *count))
    }

    /// The number of writers.
    pub fn len(&self) -> usize {
        self.counts.len()
    }

    /// Whether the vector has no events.
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }
}

impl<K: Ord + Copy> PartialOrd for VersionVector<K> {
    fn partial_cmp(&self, other: &VersionVector<K>) -> Option<Ordering> {
        match (self.covers(other), other.covers(self)) {
            (true, true) => Some(Ordering::Equal),
            (true, false) => Some(Ordering::Greater),
            (false, true) => Some(Ordering::Less),
            (false, false) => None,
        }
    }
}

/// Shows only the counts, since diagrams take the contents of messages from this text.
impl<K: fmt::Debug> fmt::Debug for VersionVector<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.counts.fmt(f)
    }
}

impl<K: Wire> Wire for VersionVector<K> {
    fn encode(&self, sink: &mut impl Sink) {
        self.counts.encode(sink);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The oracle is the set of events, with one bit for each of the 2 events of 3 writers.
    #[test]
    fn order_and_merge_match_sets_of_events() {
        let all = (0..27u32).map(|code| {
            let (mut vector, mut events) = (VersionVector::default(), 0u8);
            for (writer, count) in [(0, code % 3), (1, code / 3 % 3), (2, code / 9)] {
                (0..count).for_each(|_| events |= 1 << (2 * writer + vector.increment(writer) - 1));
            }
            (vector, events)
        });
        let all: Vec<(VersionVector<u32>, u8)> = all.collect();
        for (left, left_events) in &all {
            for (right, right_events) in &all {
                let union = left_events | right_events;
                assert_eq!(left <= right, union == *right_events, "{left:?} {right:?}");
                assert_eq!(left.is_concurrent_with(right), union != *left_events && union != *right_events);
                let mut merged = left.clone();
                merged.merge(right);
                assert!(all.contains(&(merged, union)), "{left:?} {right:?}");
            }
        }
    }
}
