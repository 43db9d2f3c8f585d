//! A mutable node set, stored as disjoint ranges. An operation visits only the ranges that it overlaps, so validating a
//! long fault timeline takes linear time.

use quorate_engine::collections::ChunkMap;
use quorate_engine::id::NodeSet;

/// Maps the start of each range to its exclusive end. Invariant: the ranges are non-empty and disjoint.
#[derive(Default)]
pub(crate) struct Intervals {
    end_by_start: ChunkMap<u32, u32>,
}

impl Intervals {
    /// Splits `set` into `(inside, outside)`: the nodes that these intervals contain, and the remaining nodes.
    pub(crate) fn split(&self, set: &NodeSet) -> (NodeSet, NodeSet) {
        let (mut inside, mut outside) = (Vec::new(), Vec::new());
        for &(low, high) in set.ranges() {
            let mut uncovered_start = low;
            for (stored_low, stored_high) in self.overlapping(low, high) {
                let (start, end) = (stored_low.max(low), stored_high.min(high));
                outside.push((uncovered_start, start));
                inside.push((start, end));
                uncovered_start = end;
            }
            outside.push((uncovered_start, high));
        }
        (NodeSet::from_ranges(inside), NodeSet::from_ranges(outside))
    }

    pub(crate) fn insert(&mut self, set: &NodeSet) {
        for &(low, high) in set.ranges() {
            let overlapping: Vec<_> = self.overlapping(low, high).collect();
            let merged = overlapping.iter().fold((low, high), |(low, high), stored| (low.min(stored.0), high.max(stored.1)));
            for (stored_low, _) in overlapping {
                self.end_by_start.remove(&stored_low);
            }
            self.end_by_start.insert(merged.0, merged.1);
        }
    }

    pub(crate) fn remove(&mut self, set: &NodeSet) {
        for &(low, high) in set.ranges() {
            let overlapping: Vec<_> = self.overlapping(low, high).collect();
            for (stored_low, stored_high) in overlapping {
                self.end_by_start.remove(&stored_low);
                // Keep the parts of the stored range on either side of the removed range.
                for (rest_low, rest_high) in [(stored_low, low), (high, stored_high)] {
                    if rest_low < rest_high {
                        self.end_by_start.insert(rest_low, rest_high);
                    }
                }
            }
        }
    }

    /// Returns the stored ranges that overlap `low..high`, in ascending order.
    fn overlapping(&self, low: u32, high: u32) -> impl Iterator<Item = (u32, u32)> + '_ {
        let straddling_low = self.end_by_start.range(..low).next_back().filter(|&(_, &stored_high)| stored_high > low);
        straddling_low
            .into_iter()
            .chain(self.end_by_start.range(low..high))
            .map(|(&stored_low, &stored_high)| (stored_low, stored_high))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::id::NodeId;

    #[test]
    fn random_operations_agree_with_a_boolean_array() {
        let mut intervals = Intervals::default();
        let mut members = [false; 24];
        let mut state = 1u32;
        for step in 0..3_000 {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let (start, length, second_start) = (state >> 27 & 15, state >> 22 & 7, state >> 17 & 15);
            let set = NodeSet::from_ranges([(start, start + length), (second_start, second_start + 3)]);
            let (inside, outside) = intervals.split(&set);
            for node in 0..24 {
                let id = NodeId(node);
                assert_eq!(inside.contains(id), set.contains(id) && members[node as usize], "{step}");
                assert_eq!(outside.contains(id), set.contains(id) && !members[node as usize], "{step}");
            }
            let is_insertion = state >> 31 == 0;
            if is_insertion {
                intervals.insert(&set)
            } else {
                intervals.remove(&set)
            }
            set.iter().for_each(|node| members[node.index()] = is_insertion);
        }
    }
}
