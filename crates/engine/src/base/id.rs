//! Identifiers in a run: nodes, sets of nodes, operations, updates.

#![warn(missing_docs)]

use std::cmp::Ordering;
use std::fmt;

/// Identifies a node. Replicas have the ids `0..nodes`, and clients have the ids after those.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NodeId(pub u32);

impl NodeId {
    /// The index of this node in tables with an entry per node.
    #[inline]
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

/// Identifies a client's operation. Operations that the workload lists in advance are numbered first, in the order of that list.
/// Operations that client populations generate during the run follow in order of invocation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct OpId(pub u32);

impl OpId {
    /// The index of this operation in the history.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Identifies an update of the replicated state: the `number`-th update that the replica `origin` created for a client. As in a
/// version vector, a single number `k` can then stand for the first `k` updates of an origin.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct UpdateId {
    /// The replica that created the update.
    pub origin: NodeId,
    /// The sequence number at the origin, from 1.
    pub number: u32,
}

/// By origin, then number. One comparison of words needs no branch, which speeds up the many maps with these keys.
impl Ord for UpdateId {
    #[inline]
    fn cmp(&self, other: &UpdateId) -> Ordering {
        let key = |id: &UpdateId| u64::from(id.origin.0) << 32 | u64::from(id.number);
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for UpdateId {
    #[inline]
    fn partial_cmp(&self, other: &UpdateId) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Traces turn this output into prose, where "update" reads better than the type's name.
impl fmt::Debug for UpdateId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Update").field("origin", &self.origin).field("number", &self.number).finish()
    }
}

impl fmt::Display for UpdateId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.origin, self.number)
    }
}

/// A set of nodes, stored as sorted, disjoint, non-empty half-open ranges. A million consecutive nodes need only one range.
///
/// ```
/// # use quorate_engine::{NodeId, NodeSet};
/// let followers = NodeSet::range(0, 5).without(&NodeSet::one(NodeId(2)));
/// assert_eq!(followers.len(), 4);
/// assert_eq!(followers.ranges(), [(0, 2), (3, 5)]);
/// assert_eq!(followers.nth(2), Some(NodeId(3)));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct NodeSet {
    ranges: Vec<(u32, u32)>,
}

impl NodeSet {
    /// The nodes `low..high`; empty if `low >= high`.
    pub fn range(low: u32, high: u32) -> NodeSet {
        NodeSet::from_ranges([(low, high)])
    }

    /// A set of one node.
    pub fn one(node: NodeId) -> NodeSet {
        NodeSet::from_iter([node])
    }

    /// The union of half-open ranges, which may overlap and be in any order.
    pub fn from_ranges(ranges: impl IntoIterator<Item = (u32, u32)>) -> NodeSet {
        NodeSet::merge_ranges(ranges.into_iter().collect())
    }

    fn merge_ranges(mut ranges: Vec<(u32, u32)>) -> NodeSet {
        ranges.retain(|(low, high)| low < high);
        ranges.sort_unstable();
        ranges.dedup_by(|(low, high), (_, earlier_high)| {
            let touches = low <= earlier_high;
            if touches {
                *earlier_high = *high.max(earlier_high);
            }
            touches
        });
        // A set of a million consecutive nodes must not keep the memory of as many ranges.
        if ranges.capacity() > 2 * ranges.len() + 16 {
            ranges.shrink_to_fit();
        }
        NodeSet { ranges }
    }

    /// The ranges, sorted and disjoint.
    pub fn ranges(&self) -> &[(u32, u32)] {
        &self.ranges
    }

    /// The nodes in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.ranges.iter().flat_map(|&(low, high)| (low..high).map(NodeId))
    }

    /// The node at this position in ascending order, counted from 0.
    pub fn nth(&self, mut position: u64) -> Option<NodeId> {
        for &(low, high) in &self.ranges {
            match position.checked_sub(u64::from(high - low)) {
                Some(rest) => position = rest,
                None => return Some(NodeId(low + position as u32)),
            }
        }
        None
    }

    /// The number of members below `node`. For a member, this is its position.
    pub fn count_below(&self, node: NodeId) -> u64 {
        self.ranges.iter().map(|&(low, high)| u64::from(node.0.clamp(low, high) - low)).sum()
    }

    /// Whether the node belongs to the set.
    #[inline]
    pub fn contains(&self, node: NodeId) -> bool {
        if let [(low, high)] = self.ranges[..] {
            return (low..high).contains(&node.0);
        }
        let next_range = self.ranges.partition_point(|&(low, _)| low <= node.0);
        next_range > 0 && node.0 < self.ranges[next_range - 1].1
    }

    /// The nodes of this set that are not in `other`.
    pub fn without(&self, other: &NodeSet) -> NodeSet {
        let mut remaining = Vec::new();
        for &(low, high) in &self.ranges {
            let mut start = low;
            let removed_ranges = &other.ranges[other.ranges.partition_point(|range| range.1 <= low)..];
            for &(other_low, other_high) in removed_ranges.iter().take_while(|range| range.0 < high) {
                remaining.push((start, other_low.max(low)));
                start = other_high.min(high);
            }
            remaining.push((start, high));
        }
        NodeSet::from_ranges(remaining)
    }

    /// The number of nodes.
    pub fn len(&self) -> u64 {
        self.ranges.iter().map(|&(low, high)| u64::from(high - low)).sum()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// The nodes that are in either set.
    pub fn union(&self, other: &NodeSet) -> NodeSet {
        NodeSet::from_ranges(self.ranges().iter().chain(other.ranges()).copied())
    }

    /// Adds or removes the nodes of `other`. Unlike [`NodeSet::union`], this need not look at all ranges for a single node.
    pub fn assign(&mut self, other: &NodeSet, is_member: bool) {
        let &[(low, high)] = other.ranges() else {
            *self = if is_member { self.union(other) } else { self.without(other) };
            return;
        };
        let nearby = self.ranges.partition_point(|range| range.1 < low)..self.ranges.partition_point(|range| range.0 <= high);
        let part = NodeSet { ranges: self.ranges[nearby.clone()].to_vec() };
        self.ranges.splice(nearby, if is_member { part.union(other) } else { part.without(other) }.ranges);
    }

    /// The highest node; `None` if the set is empty.
    pub fn last(&self) -> Option<NodeId> {
        self.ranges.last().map(|&(_, high)| NodeId(high - 1))
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> NodeSet {
        NodeSet::from_ranges(nodes.into_iter().map(|node| (node.0, node.0 + 1)))
    }
}

/// Builds the union of many sets. Merges the ranges only when their number has doubled, so that adding a set stays cheap.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeSetUnion {
    ranges: Vec<(u32, u32)>,
    len_after_merge: usize,
}

impl NodeSetUnion {
    /// Adds the nodes of a set.
    pub fn add(&mut self, set: &NodeSet) {
        self.ranges.extend_from_slice(set.ranges());
        if self.ranges.len() > 2 * self.len_after_merge + 64 {
            self.ranges = self.nodes().ranges;
            self.len_after_merge = self.ranges.len();
        }
    }

    /// All nodes that were added.
    pub fn nodes(&self) -> NodeSet {
        NodeSet::from_ranges(self.ranges.iter().copied())
    }
}

impl fmt::Display for NodeSet {
    /// Writes `3, 5..9`, as scenario files do. With `{:#}`, writes `3, 5-8`, as reports do.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, &(low, high)) in self.ranges.iter().enumerate() {
            let comma = if index > 0 { ", " } else { "" };
            match high - low {
                1 => write!(f, "{comma}{low}")?,
                _ if f.alternate() => write!(f, "{comma}{low}-{}", high - 1)?,
                _ => write!(f, "{comma}{low}..{high}")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assign_equals_union_or_without_for_all_small_sets() {
        let sets =
            || (0..64).map(|bits| NodeSet::from_ranges((0..6).filter(|node| bits >> node & 1 == 1).map(|node| (node, node + 1))));
        for (set, other) in sets().flat_map(|set| sets().map(move |other| (set.clone(), other))) {
            for (is_member, expected) in [(true, set.union(&other)), (false, set.without(&other))] {
                let mut assigned = set.clone();
                assigned.assign(&other, is_member);
                assert_eq!(assigned, expected);
            }
        }
    }

    #[test]
    fn ranges_are_merged_and_searched() {
        let set = NodeSet::from_ranges([(5, 9), (0, 2), (2, 4), (7, 7)]);
        assert_eq!(set.ranges(), [(0, 4), (5, 9)]);
        assert_eq!(set.len(), 8);
        assert_eq!(set.to_string(), "0..4, 5..9");
        assert_eq!(format!("{:#}", NodeSet::from_ranges([(0, 60), (61, 62), (63, 65)])), "0-59, 61, 63-64");
        let members: Vec<u32> = set.iter().map(|node| node.0).collect();
        for node in 0..12 {
            assert_eq!(set.contains(NodeId(node)), members.contains(&node), "{node}");
        }
        assert_eq!(NodeSet::range(0, 12).without(&set).to_string(), "4, 9..12");
        assert_eq!(set.without(&NodeSet::from_ranges([(1, 2), (3, 6)])).to_string(), "0, 2, 6..9");
    }

    #[test]
    fn a_union_of_many_sets_equals_repeated_unions() {
        let sets = (0..1_000u32).map(|step| NodeSet::range(step * 37 % 500, step * 37 % 500 + step % 3));
        let mut union = NodeSetUnion::default();
        let mut expected = NodeSet::default();
        for set in sets {
            union.add(&set);
            expected = expected.union(&set);
            assert_eq!(union.nodes(), expected);
        }
        assert!(union.ranges.len() < 1_000);
    }
}
