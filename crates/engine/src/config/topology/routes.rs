//! Shortest paths through a graph, computed on first use and cached.
//!
//! Routes depend on the graph only, so a network that avoids faults gives them one without the failed links.
//! After a change of the graph, call [`Routes::clear`].

use super::Graph;
use crate::base::collections::HashMap;
use crate::base::id::NodeId;
use std::collections::VecDeque;
use std::sync::Arc;

/// The cache's size limit in bytes. Eviction affects only speed, not results.
const MEMORY_MAX: u64 = 4 << 30;

/// The sentinel next hop or distance of an unreachable node.
const NO_PATH: u32 = u32::MAX;

/// Shortest paths by hop count. Ties go to the next hop with the lowest id, so all messages from one node to another take the
/// same path. The reverse path may differ.
///
/// Each destination costs a breadth-first search and 4 bytes per node, up to 4 GiB in total.
#[derive(Clone, Debug, Default)]
pub struct Routes {
    /// For each destination, the next hop of every node; empty if not cached.
    next_hops: Vec<Box<[u32]>>,
    /// The cached destinations, oldest first.
    cached_destinations: VecDeque<NodeId>,
    /// Broadcast trees by source. Never iterated, so hash order cannot affect a run.
    trees: HashMap<NodeId, Arc<BroadcastTree>>,
    breadth_first_search: BreadthFirstSearch,
}

impl Routes {
    pub fn new() -> Routes {
        Routes::default()
    }

    /// Empties the cache. Must be called whenever the graph changes.
    pub fn clear(&mut self) {
        self.next_hops.clear();
        self.cached_destinations.clear();
        self.trees.clear();
    }

    /// The neighbour of `from` that is next on the path to `to`, or `to` itself if `from == to`. `None` if no path exists.
    #[inline]
    pub fn next_hop(&mut self, graph: &Graph, from: NodeId, to: NodeId) -> Option<NodeId> {
        let next_hop = self.next_hops_to(graph, to)[from.index()];
        (next_hop != NO_PATH).then_some(NodeId(next_hop))
    }

    /// The number of hops on the shortest path; `None` if no path exists.
    pub fn hops(&mut self, graph: &Graph, from: NodeId, to: NodeId) -> Option<u32> {
        let next_hops = self.next_hops_to(graph, to);
        let mut node = from.0;
        let mut hops = 0;
        while node != to.0 {
            node = next_hops[node as usize];
            if node == NO_PATH {
                return None;
            }
            hops += 1;
        }
        Some(hops)
    }

    /// The tree of shortest paths from every node to `source`, along which broadcasts of `source` are forwarded.
    pub fn tree(&mut self, graph: &Graph, source: NodeId) -> Arc<BroadcastTree> {
        if !self.trees.contains_key(&source) {
            let tree = Arc::new(BroadcastTree::new(source, self.next_hops_to(graph, source)));
            // A tree takes 12 bytes per node.
            if (self.trees.len() as u64 + 1).saturating_mul(u64::from(graph.len()) * 12) > MEMORY_MAX {
                self.trees.clear();
            }
            self.trees.insert(source, tree);
        }
        self.trees[&source].clone()
    }

    #[inline]
    fn next_hops_to(&mut self, graph: &Graph, to: NodeId) -> &[u32] {
        if self.next_hops.get(to.index()).is_none_or(|row| row.is_empty()) {
            self.compute_next_hops(graph, to);
        }
        &self.next_hops[to.index()]
    }

    /// Computes every node's next hop towards `to` and caches the result, evicting the oldest destination if necessary.
    #[cold]
    fn compute_next_hops(&mut self, graph: &Graph, to: NodeId) {
        self.next_hops.resize_with(graph.len() as usize, Box::default);
        if (self.cached_destinations.len() as u64 + 1).saturating_mul(u64::from(graph.len()) * 4) > MEMORY_MAX
            && let Some(oldest) = self.cached_destinations.pop_front()
        {
            self.next_hops[oldest.index()] = Box::default();
        }
        self.next_hops[to.index()] = self.breadth_first_search.next_hops(graph, to);
        self.cached_destinations.push_back(to);
    }
}

/// The shortest-path tree of one source. A broadcast forwarded along the tree reaches every connected node exactly once. The tree
/// is valid only for the graph from which it was built.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BroadcastTree {
    source: NodeId,
    /// The next node on the path to the source.
    parents: Box<[u32]>,
    /// The offset of each node's first child in `children`, followed by the total length.
    child_offsets: Box<[u32]>,
    /// The children of all nodes, ordered by parent.
    children: Box<[NodeId]>,
}

impl BroadcastTree {
    fn new(source: NodeId, next_hops: &[u32]) -> BroadcastTree {
        let mut child_offsets = vec![0u32; next_hops.len() + 1];
        let edges = || (0..).zip(next_hops).filter(|&(node, &parent)| parent != NO_PATH && NodeId(node) != source);
        edges().for_each(|(_, &parent)| child_offsets[parent as usize + 1] += 1);
        for node in 0..next_hops.len() {
            child_offsets[node + 1] += child_offsets[node];
        }
        let mut next_positions = child_offsets.clone();
        let mut children = vec![NodeId(0); child_offsets[next_hops.len()] as usize];
        for (node, &parent) in edges() {
            let position = &mut next_positions[parent as usize];
            children[*position as usize] = NodeId(node);
            *position += 1;
        }
        BroadcastTree { source, parents: next_hops.into(), child_offsets: child_offsets.into(), children: children.into() }
    }

    /// The nodes to which `node` forwards a broadcast, in ascending order.
    pub fn children(&self, node: NodeId) -> &[NodeId] {
        &self.children[self.child_offsets[node.index()] as usize..self.child_offsets[node.index() + 1] as usize]
    }

    /// The node that forwards broadcasts to `node`; `None` for the source and for nodes that cannot be reached.
    pub fn parent(&self, node: NodeId) -> Option<NodeId> {
        let parent = self.parents[node.index()];
        (parent != NO_PATH && node != self.source).then_some(NodeId(parent))
    }

    /// Returns `root` and all its descendants, in breadth-first order.
    pub fn with_descendants(&self, root: NodeId) -> Vec<NodeId> {
        let mut nodes = vec![root];
        let mut position = 0;
        while let Some(&node) = nodes.get(position) {
            position += 1;
            nodes.extend_from_slice(self.children(node));
        }
        nodes
    }
}

/// Scratch buffers for breadth-first searches, kept to avoid allocations.
#[derive(Clone, Debug, Default)]
struct BreadthFirstSearch {
    distance: Vec<u32>,
    queue: Vec<NodeId>,
}

impl BreadthFirstSearch {
    /// Returns every node's next hop towards `to`. The search starts at `to`, and a node is a candidate next hop for each
    /// neighbour that is one hop farther from `to`.
    fn next_hops(&mut self, graph: &Graph, to: NodeId) -> Box<[u32]> {
        let mut next_hops = vec![NO_PATH; graph.len() as usize].into_boxed_slice();
        self.distance.clear();
        self.distance.resize(graph.len() as usize, NO_PATH);
        self.queue.clear();
        self.queue.push(to);
        self.distance[to.index()] = 0;
        next_hops[to.index()] = to.0;
        let mut head = 0;
        while let Some(&node) = self.queue.get(head) {
            head += 1;
            let next_distance = self.distance[node.index()] + 1;
            for &neighbour in graph.neighbours(node) {
                let distance = &mut self.distance[neighbour.index()];
                if *distance == NO_PATH {
                    *distance = next_distance;
                    self.queue.push(neighbour);
                }
                if *distance == next_distance {
                    // `NO_PATH` is higher than any node number.
                    let next_hop = &mut next_hops[neighbour.index()];
                    *next_hop = node.0.min(*next_hop);
                }
            }
        }
        next_hops
    }
}
