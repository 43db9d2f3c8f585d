//! Finds the shortest cycle of each [`CycleClass`] in a dependency graph, to show as evidence. The classes differ in their mix of
//! write-write (ww), write-read (wr) and read-write (rw) edges. Auxiliary nodes only bundle edges and belong to no transaction.

use super::CycleClass;
use crate::budget::Budget;
use crate::isolation::edges::{Certainty, Edge, EdgeKind, Edges};
use crate::isolation::graph::Graph;
use crate::isolation::read::NONE;
use std::collections::VecDeque;

/// An edge of a cycle, between two transactions.
#[derive(Clone, Copy, Debug)]
pub(super) struct CycleEdge {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) kind: EdgeKind,
    pub(super) key: u32,
    pub(super) certainty: Certainty,
}

/// The nodes and edges of a dependency graph that lie on cycles, with the nodes renumbered densely.
pub(super) struct CyclicSubgraph {
    graph: Graph,
    edges: Vec<Edge>,
    /// The number of each node in the original graph.
    original_nodes: Vec<u32>,
    transaction_count: u32,
}

/// The maximum number of edges that one search visits. At the limit, the search returns the shortest cycle found so far.
const EDGES_VISITED_MAX: u64 = 4_000_000;

/// A search state is `node * FLAG_COMBINATIONS + flags`. `LAST_IS_RW` is set if the last edge of the path is rw. `HAS_RW_PATTERN`
/// is set once the path has what the class requires: a second rw edge for G-nonadjacent, two adjacent rw edges for G2.
const FLAG_COMBINATIONS: usize = 4;
const LAST_IS_RW: usize = 1;
const HAS_RW_PATTERN: usize = 2;

/// The kinds of ordering edges that a cycle may use besides dependencies.
const DEPENDENCIES_ONLY: &[EdgeKind] = &[];
const WITH_PROCESS_ORDER: &[EdgeKind] = &[EdgeKind::Process];
const WITH_ALL_ORDERS: &[EdgeKind] = &[EdgeKind::Process, EdgeKind::RealTime];

impl CyclicSubgraph {
    pub(super) fn new(edges: &Edges, transaction_count: u32) -> CyclicSubgraph {
        let components = Graph::new(edges.node_count, &edges.list).components();
        let (mut original_nodes, mut new_numbers) = (Vec::new(), vec![NONE; edges.node_count as usize]);
        for node in 0..edges.node_count {
            if components[node as usize] != NONE {
                new_numbers[node as usize] = original_nodes.len() as u32;
                original_nodes.push(node);
            }
        }
        let is_on_cycle = |edge: &&Edge| {
            let component = components[edge.from as usize];
            component != NONE && component == components[edge.to as usize]
        };
        let renumber = |edge: &Edge| Edge { from: new_numbers[edge.from as usize], to: new_numbers[edge.to as usize], ..*edge };
        let list: Vec<Edge> = edges.list.iter().filter(is_on_cycle).map(renumber).collect();
        CyclicSubgraph { graph: Graph::new(original_nodes.len() as u32, &list), edges: list, original_nodes, transaction_count }
    }

    /// Finds the shortest cycle of a class, preferring cycles without process or real-time edges. If the budget runs out, the
    /// result may be a longer cycle or `None`.
    pub(super) fn shortest_cycle(&self, class: CycleClass, budget: &mut Budget<'_>) -> Option<Vec<CycleEdge>> {
        [DEPENDENCIES_ONLY, WITH_PROCESS_ORDER, WITH_ALL_ORDERS]
            .iter()
            .find_map(|allowed_ordering_edges| CycleSearch::new(self, class, allowed_ordering_edges).shortest(budget))
    }
}

/// A breadth-first search for cycles of a class.
struct CycleSearch<'c> {
    subgraph: &'c CyclicSubgraph,
    class: CycleClass,
    allowed_ordering_edges: &'static [EdgeKind],
    /// For each state, the length of the shortest known path to it, or [`NONE`].
    distance: Vec<u32>,
    /// For each state, (previous state, index of the edge from that state).
    reached_by: Vec<(u32, u32)>,
    /// The states whose `distance` must be reset before the next path search.
    visited: Vec<u32>,
    edges_visited: u64,
}

impl<'c> CycleSearch<'c> {
    fn new(subgraph: &'c CyclicSubgraph, class: CycleClass, allowed_ordering_edges: &'static [EdgeKind]) -> CycleSearch<'c> {
        let state_count = subgraph.original_nodes.len() * FLAG_COMBINATIONS;
        let (distance, reached_by) = (vec![NONE; state_count], vec![(NONE, NONE); state_count]);
        CycleSearch { subgraph, class, allowed_ordering_edges, distance, reached_by, visited: Vec::new(), edges_visited: 0 }
    }

    fn shortest(mut self, budget: &mut Budget<'_>) -> Option<Vec<CycleEdge>> {
        // Every cycle of the class has an edge of this kind, so try each such edge as the first edge of the cycle.
        let first_kind = match self.class {
            CycleClass::G0 => EdgeKind::Ww,
            CycleClass::G1c => EdgeKind::Wr,
            _ => EdgeKind::Rw,
        };
        let mut shortest: Option<Vec<CycleEdge>> = None;
        for (first_edge, index) in self.subgraph.edges.iter().zip(0..) {
            if first_edge.kind != first_kind || self.edges_visited > EDGES_VISITED_MAX {
                continue;
            }
            let visited_before = self.edges_visited;
            let length_max = shortest.as_ref().map_or(NONE, |best| best.len() as u32);
            // No cycle has fewer than two edges.
            if length_max == 2 {
                break;
            }
            if let Some(path) = self.find_path(first_edge, length_max)
                && let cycle = self.contract_cycle(index, &path)
                && is_simple(&cycle)
                && cycle.len() < length_max as usize
            {
                shortest = Some(cycle);
            }
            if budget.spend(1 + self.edges_visited - visited_before).is_err() {
                break;
            }
        }
        shortest
    }

    /// Finds a path of edge indices from the target of `first_edge` back to its source, if one is shorter than `length_max`.
    fn find_path(&mut self, first_edge: &Edge, length_max: u32) -> Option<Vec<u32>> {
        for state in self.visited.drain(..) {
            self.distance[state as usize] = NONE;
        }
        let last_is_rw = if self.depends_on_rw_adjacency() { LAST_IS_RW } else { 0 };
        let start = (first_edge.to as usize * FLAG_COMBINATIONS + last_is_rw) as u32;
        self.distance[start as usize] = 1;
        self.visited.push(start);
        // This is a 0-1 BFS: edges from auxiliary nodes cost 0, and all others cost 1.
        let mut queue = VecDeque::from([(start, 1)]);
        while let Some((state, distance)) = queue.pop_front() {
            let (node, flags) = (state as usize / FLAG_COMBINATIONS, state as usize % FLAG_COMBINATIONS);
            if distance > self.distance[state as usize] {
                continue;
            }
            if node as u32 == first_edge.from {
                if self.accepts(flags) {
                    return Some(self.path_to(start, state));
                }
                continue;
            }
            self.edges_visited += self.subgraph.graph.edges(node as u32).len() as u64;
            for index in self.subgraph.graph.edges(node as u32) {
                let edge = &self.subgraph.edges[*index as usize];
                let Some(next_flags) = self.next_flags(flags, edge.kind) else { continue };
                let next_state = (edge.to as usize * FLAG_COMBINATIONS + next_flags) as u32;
                let cost = u32::from(edge.kind != EdgeKind::Link);
                if distance + cost < self.distance[next_state as usize].min(length_max) {
                    if self.distance[next_state as usize] == NONE {
                        self.visited.push(next_state);
                    }
                    self.distance[next_state as usize] = distance + cost;
                    self.reached_by[next_state as usize] = (state, *index);
                    if cost == 0 {
                        queue.push_front((next_state, distance))
                    } else {
                        queue.push_back((next_state, distance + cost))
                    }
                }
            }
        }
        None
    }

    fn depends_on_rw_adjacency(&self) -> bool {
        matches!(self.class, CycleClass::GNonadjacent | CycleClass::G2)
    }

    /// Returns the flags after following an edge of this kind, or `None` if the class does not allow the edge.
    fn next_flags(&self, flags: usize, kind: EdgeKind) -> Option<usize> {
        let pattern_flag = flags & HAS_RW_PATTERN;
        match kind {
            EdgeKind::Link => Some(flags),
            EdgeKind::Ww => Some(pattern_flag),
            EdgeKind::Wr => (self.class != CycleClass::G0).then_some(pattern_flag),
            EdgeKind::Rw => match self.class {
                CycleClass::GNonadjacent if flags & LAST_IS_RW == 0 => Some(HAS_RW_PATTERN | LAST_IS_RW),
                CycleClass::G2 if flags & LAST_IS_RW != 0 => Some(HAS_RW_PATTERN | LAST_IS_RW),
                CycleClass::G2 => Some(pattern_flag | LAST_IS_RW),
                _ => None,
            },
            ordering => self.allowed_ordering_edges.contains(&ordering).then_some(pattern_flag),
        }
    }

    /// Whether a path with these flags closes a cycle of the class.
    fn accepts(&self, flags: usize) -> bool {
        match self.class {
            CycleClass::GNonadjacent => flags == HAS_RW_PATTERN,
            // The first edge is rw, so a path that ends in an rw edge also gives two adjacent rw edges.
            CycleClass::G2 => flags != 0,
            _ => true,
        }
    }

    /// The edges by which the search reached `end`.
    fn path_to(&self, start: u32, end: u32) -> Vec<u32> {
        let (mut path, mut state) = (Vec::new(), end);
        while state != start {
            let (previous_state, edge) = self.reached_by[state as usize];
            path.push(edge);
            state = previous_state;
        }
        path.reverse();
        path
    }

    /// Builds the cycle from its edges, and contracts each path through auxiliary nodes into one edge between two transactions.
    fn contract_cycle(&self, first_edge: u32, path: &[u32]) -> Vec<CycleEdge> {
        let mut cycle: Vec<CycleEdge> = Vec::new();
        for index in std::iter::once(&first_edge).chain(path) {
            let edge = &self.subgraph.edges[*index as usize];
            let (from, to) = (self.subgraph.original_nodes[edge.from as usize], self.subgraph.original_nodes[edge.to as usize]);
            match cycle.last_mut() {
                Some(last) if edge.kind == EdgeKind::Link => last.to = to,
                _ => cycle.push(CycleEdge { from, to, kind: edge.kind, key: edge.key, certainty: edge.certainty }),
            }
        }
        debug_assert!(cycle.iter().all(|cycle_edge| cycle_edge.from < self.subgraph.transaction_count));
        cycle
    }
}

/// Whether no transaction occurs twice. A cycle that repeats a transaction consists of two shorter cycles, which are found
/// separately.
fn is_simple(cycle: &[CycleEdge]) -> bool {
    let mut sources: Vec<u32> = cycle.iter().map(|cycle_edge| cycle_edge.from).collect();
    sources.sort_unstable();
    sources.windows(2).all(|pair| pair[0] != pair[1])
}
