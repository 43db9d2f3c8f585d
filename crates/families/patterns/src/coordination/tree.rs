//! The tree along which updates travel. Node 0 is the root, and each node has up to `branching` children. If `branching` is at
//! least the number of other nodes, the tree is a star with node 0 at its centre (the master pattern).

use super::node_bit_set::NodeBitSet;
use quorate_engine::NodeId;
use std::ops::Range;

/// A tree over the nodes `0..node_count`. The children of node k are `branching * k + 1` to `branching * k + branching`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Tree {
    pub node_count: u32,
    /// Maximum number of children per node, at least 1.
    pub branching: u32,
}

impl Tree {
    /// The parent of a node. `None` for the root.
    fn parent(self, node: NodeId) -> Option<NodeId> {
        node.0.checked_sub(1).map(|offset| NodeId(offset / self.branching))
    }

    /// Returns all children of the nodes in `parents`. Consecutive nodes have consecutive children, so the result is a range.
    fn children(self, parents: Range<u32>) -> Range<u32> {
        let first_child = |node: u32| u64::from(self.branching) * u64::from(node) + 1;
        let clamp_to_tree = |node: u64| node.min(u64::from(self.node_count)) as u32;
        clamp_to_tree(first_child(parents.start))..clamp_to_tree(first_child(parents.end))
    }

    /// The parent and the children of a node.
    pub fn neighbours(self, node: NodeId) -> impl Iterator<Item = NodeId> {
        self.parent(node).into_iter().chain(self.children(node.0..node.0 + 1).map(NodeId))
    }

    /// `node` and all its descendants.
    pub fn subtree(self, node: NodeId) -> NodeBitSet {
        let mut subtree = NodeBitSet::default();
        let mut level = node.0..node.0 + 1;
        while !level.is_empty() {
            subtree.insert_all(&NodeBitSet::range(level.start, level.end));
            level = self.children(level);
        }
        subtree
    }

    /// All nodes that `node` reaches through `neighbour`, including `neighbour` itself.
    pub fn reachable_via(self, node: NodeId, neighbour: NodeId) -> NodeBitSet {
        if self.parent(neighbour) == Some(node) {
            return self.subtree(neighbour);
        }
        let own_subtree = self.subtree(node);
        (0..self.node_count).map(NodeId).filter(|other| !own_subtree.contains(*other)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_other_node_is_reachable_via_exactly_one_neighbour() {
        for (node_count, branching) in (1..20).flat_map(|node_count| (1..20).map(move |branching| (node_count, branching))) {
            let tree = Tree { node_count, branching };
            for node in (0..node_count).map(NodeId) {
                let mut covered = NodeBitSet::singleton(node);
                for neighbour in tree.neighbours(node) {
                    let reachable = tree.reachable_via(node, neighbour);
                    assert!(reachable.contains(neighbour) && tree.neighbours(neighbour).any(|other| other == node));
                    let count = covered.count() + reachable.count();
                    covered.insert_all(&reachable);
                    assert_eq!(covered.count(), count, "the branch of {node} via {neighbour} overlaps another in {tree:?}");
                }
                assert_eq!(covered, NodeBitSet::range(0, node_count), "{node} does not reach all nodes of {tree:?}");
            }
        }
    }

    #[test]
    fn all_other_nodes_are_children_of_a_master() {
        let star = Tree { node_count: 100, branching: 99 };
        assert_eq!(star.neighbours(NodeId(0)).count(), 99);
        assert_eq!(star.neighbours(NodeId(7)).collect::<Vec<_>>(), [NodeId(0)]);
    }
}
