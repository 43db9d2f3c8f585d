//! A graph in compressed sparse row (CSR) format: one array holds the neighbours of all nodes, and another holds the offset of
//! each node's first neighbour. The graph takes 8 bytes per edge and 4 bytes per node. A node's neighbours are contiguous,
//! because every send reads them.
//!
//! Graphs are immutable. A change of links builds a new graph ([`Graph::with_changes`]).

use super::{EDGES_MAX, Edge};
use crate::base::id::NodeId;

/// An undirected simple graph.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Graph {
    /// The offset of each node's first neighbour in `adjacency`, followed by the total length.
    row_starts: Box<[u32]>,
    /// The concatenated neighbour lists. Invariant: each list is sorted, there are no self-loops, and the relation is symmetric.
    adjacency: Box<[NodeId]>,
}

impl Graph {
    /// Builds a graph, ignoring self-loops and duplicate edges in either direction.
    ///
    /// # Panics
    /// If an edge has an end that is not a node, or there are more than [`EDGES_MAX`] edges.
    pub fn new(nodes: u32, edges: &[(u32, u32)]) -> Graph {
        assert!(edges.len() as u64 <= EDGES_MAX, "a graph can have at most {EDGES_MAX} edges, not {}", edges.len());
        let mut row_starts = vec![0; nodes as usize + 1];
        let non_loop_edges = || edges.iter().filter(|(a, b)| a != b);
        for &(a, b) in non_loop_edges() {
            assert!(a < nodes && b < nodes, "an edge links {a} and {b}, but there are only {nodes} nodes");
            row_starts[a as usize + 1] += 1;
            row_starts[b as usize + 1] += 1;
        }
        for node in 0..nodes as usize {
            row_starts[node + 1] += row_starts[node];
        }
        let mut adjacency = vec![NodeId(0); row_starts[nodes as usize] as usize];
        let mut next_positions = row_starts.clone();
        let mut add_neighbour = |from: u32, to: u32| {
            let position = &mut next_positions[from as usize];
            adjacency[*position as usize] = NodeId(to);
            *position += 1;
        };
        for &(a, b) in non_loop_edges() {
            add_neighbour(a, b);
            add_neighbour(b, a);
        }
        sort_and_deduplicate_rows(&mut row_starts, &mut adjacency);
        Graph { row_starts: row_starts.into(), adjacency: adjacency.into() }
    }

    /// The number of nodes.
    pub fn len(&self) -> u32 {
        self.row_starts.len() as u32 - 1
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The neighbours of a node, in ascending order.
    #[inline]
    pub fn neighbours(&self, node: NodeId) -> &[NodeId] {
        &self.adjacency[self.row_starts[node.index()] as usize..self.row_starts[node.index() + 1] as usize]
    }

    #[inline]
    pub fn degree(&self, node: NodeId) -> u32 {
        self.row_starts[node.index() + 1] - self.row_starts[node.index()]
    }

    /// Whether two nodes are linked. Searches the shorter neighbour list, because one of the nodes may be a hub.
    #[inline]
    pub fn has_edge(&self, a: NodeId, b: NodeId) -> bool {
        let (node, other) = if self.degree(a) <= self.degree(b) { (a, b) } else { (b, a) };
        self.neighbours(node).binary_search(&other).is_ok()
    }

    pub fn edge_count(&self) -> u32 {
        (self.adjacency.len() / 2) as u32
    }

    /// All edges, each once, in ascending order. The lower node comes first.
    pub fn edges(&self) -> impl Iterator<Item = (u32, u32)> + '_ {
        (0..self.len()).flat_map(|a| {
            let neighbours = self.neighbours(NodeId(a));
            let first_above = neighbours.partition_point(|b| b.0 < a);
            neighbours[first_above..].iter().map(move |b| (a, b.0))
        })
    }

    /// Returns a copy with the edges of `remove` deleted and then the edges of `add` inserted. Deleting a missing edge or
    /// inserting an existing edge has no effect.
    ///
    /// # Panics
    /// As [`Graph::new`], for the edges of `add`.
    pub fn with_changes(&self, add: &[(u32, u32)], remove: &[(u32, u32)]) -> Graph {
        let mut removed: Vec<Edge> = remove.iter().map(|&(a, b)| (a.min(b), a.max(b))).collect();
        removed.sort_unstable();
        let remaining_edges = self.edges().filter(|edge| removed.binary_search(edge).is_err());
        let edges: Vec<Edge> = remaining_edges.chain(add.iter().copied()).collect();
        Graph::new(self.len(), &edges)
    }

    /// Whether every node can reach every other. True if there is at most one node.
    pub fn is_connected(&self) -> bool {
        let mut is_reached = vec![false; self.len() as usize];
        let mut pending = if self.is_empty() { Vec::new() } else { vec![NodeId(0)] };
        while let Some(node) = pending.pop() {
            for &neighbour in self.neighbours(node) {
                if !std::mem::replace(&mut is_reached[neighbour.0 as usize], true) {
                    pending.push(neighbour);
                }
            }
        }
        self.len() <= 1 || !is_reached.contains(&false)
    }
}

/// Sorts the neighbours of each node and removes duplicates.
fn sort_and_deduplicate_rows(row_starts: &mut [u32], adjacency: &mut Vec<NodeId>) {
    let mut kept_count = 0;
    for node in 0..row_starts.len() - 1 {
        let row = row_starts[node] as usize..row_starts[node + 1] as usize;
        adjacency[row.clone()].sort_unstable();
        row_starts[node] = kept_count as u32;
        for position in row {
            if kept_count == row_starts[node] as usize || adjacency[kept_count - 1] != adjacency[position] {
                adjacency[kept_count] = adjacency[position];
                kept_count += 1;
            }
        }
    }
    *row_starts.last_mut().expect("row_starts ends with a sentinel") = kept_count as u32;
    adjacency.truncate(kept_count);
}
