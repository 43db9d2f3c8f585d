//! Counts the ranges that cover each position, in a segment tree over the differences between neighbouring counts.

use std::ops::Range;

pub(super) struct Coverage {
    /// The root is at index 1, and the second half holds the leaves.
    nodes: Vec<Node>,
}

#[derive(Clone, Copy, Default)]
struct Node {
    sum: i32,
    /// The least sum of a non-empty prefix of the node's leaves.
    prefix_min: i32,
}

impl Coverage {
    /// Every range must end before `position_count`.
    pub(super) fn new(position_count: usize, ranges: impl Iterator<Item = Range<u32>>) -> Coverage {
        let leaf_count = position_count.next_power_of_two();
        let mut coverage = Coverage { nodes: vec![Node::default(); 2 * leaf_count] };
        for range in ranges {
            coverage.add_to_leaf(range.start, 1);
            coverage.add_to_leaf(range.end, -1);
        }
        (1..leaf_count).rev().for_each(|node| coverage.combine_children(node));
        coverage
    }

    pub(super) fn remove(&mut self, range: Range<u32>) {
        for (position, difference) in [(range.start, -1), (range.end, 1)] {
            let mut node = self.add_to_leaf(position, difference);
            while node > 1 {
                node /= 2;
                self.combine_children(node);
            }
        }
    }

    /// No range may begin before `start`.
    pub(super) fn first_uncovered_from(&self, start: u32) -> u32 {
        let leaf_count = self.nodes.len() / 2;
        let mut node = leaf_count + start as usize;
        // The count at the position before the node's first leaf.
        let mut count = 0;
        while count + self.nodes[node].prefix_min > 0 {
            count += self.nodes[node].sum;
            node += 1;
            node >>= node.trailing_zeros();
            assert!(node > 1, "the last position is never covered");
        }
        while node < leaf_count {
            node *= 2;
            if count + self.nodes[node].prefix_min > 0 {
                count += self.nodes[node].sum;
                node += 1;
            }
        }
        (node - leaf_count) as u32
    }

    /// Returns the index of the leaf. Its ancestors are not updated.
    fn add_to_leaf(&mut self, position: u32, difference: i32) -> usize {
        let leaf = self.nodes.len() / 2 + position as usize;
        let sum = self.nodes[leaf].sum + difference;
        self.nodes[leaf] = Node { sum, prefix_min: sum };
        leaf
    }

    fn combine_children(&mut self, node: usize) {
        let left = self.nodes[2 * node];
        let right = self.nodes[2 * node + 1];
        self.nodes[node] = Node { sum: left.sum + right.sum, prefix_min: left.prefix_min.min(left.sum + right.prefix_min) };
    }
}
