//! A directed graph in compressed sparse row form, with topological sorting and strongly connected components.

use super::edges::Edge;
use super::groups::Groups;
use super::read::NONE;
use crate::traces::graph::{self, Components};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Stores the edges grouped by source node.
pub(super) struct Graph {
    /// For each node, the indices of its outgoing edges in the edge list passed to [`Graph::new`].
    edges: Groups,
    /// The target node of each edge, parallel to `edges.items`.
    targets: Vec<u32>,
}

impl Graph {
    pub(super) fn new(node_count: u32, edge_list: &[Edge]) -> Graph {
        let edges = Groups::new(node_count as usize, edge_list.iter().zip(0..).map(|(edge, index)| (edge.from, index)));
        let targets = edges.items.iter().map(|index| edge_list[*index as usize].to).collect();
        Graph { edges, targets }
    }

    pub(super) fn node_count(&self) -> u32 {
        self.edges.count()
    }

    pub(super) fn targets(&self, node: u32) -> &[u32] {
        &self.targets[self.edges.range(node)]
    }

    /// The outgoing edges of a node, as indices into the original edge list.
    pub(super) fn edges(&self, node: u32) -> &[u32] {
        self.edges.group(node)
    }

    /// The number of incoming edges of each node.
    pub(super) fn in_degrees(&self) -> Vec<u32> {
        let mut degrees = vec![0; self.node_count() as usize];
        for target in &self.targets {
            degrees[*target as usize] += 1;
        }
        degrees
    }

    /// Returns a topological order, or `None` if there is a cycle (Kahn 1962).
    pub(super) fn topological_order(&self) -> Option<Vec<u32>> {
        let mut in_degrees = self.in_degrees();
        let mut order: Vec<u32> = (0..self.node_count()).filter(|node| in_degrees[*node as usize] == 0).collect();
        let mut visited_count = 0;
        while visited_count < order.len() {
            for target in self.targets(order[visited_count]) {
                in_degrees[*target as usize] -= 1;
                if in_degrees[*target as usize] == 0 {
                    order.push(*target);
                }
            }
            visited_count += 1;
        }
        (order.len() == self.node_count() as usize).then_some(order)
    }

    /// Like [`Graph::topological_order`], but always takes the ready node with the smallest `time` next.
    pub(super) fn topological_order_by(&self, time: impl Fn(u32) -> i64) -> Option<Vec<u32>> {
        let mut in_degrees = self.in_degrees();
        let ready = (0..self.node_count()).filter(|node| in_degrees[*node as usize] == 0);
        let mut heap: BinaryHeap<Reverse<(i64, u32)>> = ready.map(|node| Reverse((time(node), node))).collect();
        let mut order = Vec::with_capacity(self.node_count() as usize);
        while let Some(Reverse((_, node))) = heap.pop() {
            order.push(node);
            for target in self.targets(node) {
                in_degrees[*target as usize] -= 1;
                if in_degrees[*target as usize] == 0 {
                    heap.push(Reverse((time(*target), *target)));
                }
            }
        }
        (order.len() == self.node_count() as usize).then_some(order)
    }

    /// Returns the strongly connected component of each node, or [`NONE`] if the node is on no cycle. A component of one node is
    /// not a cycle, because the graph has no self-loops.
    pub(super) fn components(&self) -> Vec<u32> {
        let mut component_of = vec![NONE; self.node_count() as usize];
        for nodes in Components::new(self).iter().filter(|nodes| nodes.len() > 1) {
            nodes.iter().for_each(|node| component_of[*node as usize] = nodes[0]);
        }
        component_of
    }
}

impl graph::Graph for Graph {
    fn node_count(&self) -> usize {
        self.edges.count() as usize
    }

    fn successors(&self, node: usize) -> &[u32] {
        self.targets(node as u32)
    }
}
