//! An acyclic graph whose topological order is updated as edges are added (Pearce and Kelly, "A dynamic topological sort
//! algorithm", JEA 2006). The SAT search labels each edge that it adds with a literal, so that a cycle yields a conflict clause.

use super::guess::positions_of;
use super::search::Literal;
use crate::isolation::edges::Edges;
use crate::isolation::graph::Graph;
use crate::isolation::read::NONE;

pub(super) struct AcyclicGraph {
    /// The outgoing edges of each node, as (target, literal that added the edge). Known edges have the literal [`NONE`].
    successors: Vec<Vec<(u32, Literal)>>,
    predecessors: Vec<Vec<u32>>,
    /// The position of each node in the topological order.
    position: Vec<u32>,
    /// An undo stack of the (from, to) edges that literals added.
    added: Vec<(u32, u32)>,
    /// For each node that the forward search reached: (previous node, literal of the edge from that node).
    reached_by: Vec<(u32, Literal)>,
    /// Marks nodes during a search. Invariant: all `false` between searches.
    is_reached: Vec<bool>,
    /// The number of edges visited since the last [`AcyclicGraph::take_steps`].
    steps: u64,
}

impl AcyclicGraph {
    pub(super) fn new(edges: &Edges) -> AcyclicGraph {
        let node_count = edges.node_count as usize;
        let order = Graph::new(edges.node_count, &edges.list).topological_order().expect("the known edges have no cycle");
        let (mut successors, mut predecessors) = (vec![Vec::new(); node_count], vec![Vec::new(); node_count]);
        for edge in &edges.list {
            successors[edge.from as usize].push((edge.to, NONE));
            predecessors[edge.to as usize].push(edge.from);
        }
        let position = positions_of(order);
        let (reached_by, is_reached) = (vec![(NONE, NONE); node_count], vec![false; node_count]);
        AcyclicGraph { successors, predecessors, position, added: Vec::new(), reached_by, is_reached, steps: 0 }
    }

    /// The number of edges added by literals.
    pub(super) fn added_count(&self) -> usize {
        self.added.len()
    }

    pub(super) fn take_steps(&mut self) -> u64 {
        std::mem::take(&mut self.steps)
    }

    /// Adds an edge, unless it would close a cycle. In that case, returns the literals of the cycle's edges.
    pub(super) fn add_edge(&mut self, from: u32, to: u32, literal: Literal) -> Option<Vec<Literal>> {
        self.steps += 1;
        if self.position[from as usize] >= self.position[to as usize] {
            let forward = match self.reach_forward(from, to) {
                Ok(forward) => forward,
                Err(mut cycle) => {
                    cycle.push(literal);
                    cycle.sort_unstable();
                    cycle.dedup();
                    return Some(cycle);
                }
            };
            let backward = self.reach_backward(from, to);
            self.reorder(forward, backward);
        }
        self.successors[from as usize].push((to, literal));
        self.predecessors[to as usize].push(from);
        self.added.push((from, to));
        None
    }

    /// The nodes reachable from `to` that are positioned before `from`. If `from` itself is reachable, returns the literals of
    /// the path as `Err`.
    fn reach_forward(&mut self, from: u32, to: u32) -> Result<Vec<u32>, Vec<Literal>> {
        let last_position = self.position[from as usize];
        let (mut reached, mut visited_count) = (vec![to], 0);
        self.is_reached[to as usize] = true;
        self.reached_by[to as usize] = (NONE, NONE);
        let mut is_cycle = from == to;
        while visited_count < reached.len() && !is_cycle {
            let node = reached[visited_count];
            visited_count += 1;
            self.steps += self.successors[node as usize].len() as u64;
            for (target, literal) in &self.successors[node as usize] {
                if self.position[*target as usize] <= last_position && !self.is_reached[*target as usize] {
                    self.is_reached[*target as usize] = true;
                    self.reached_by[*target as usize] = (node, *literal);
                    reached.push(*target);
                    is_cycle |= *target == from;
                }
            }
        }
        for node in &reached {
            self.is_reached[*node as usize] = false;
        }
        if !is_cycle {
            return Ok(reached);
        }
        let (mut path, mut node) = (Vec::new(), from);
        while node != to {
            let (previous_node, literal) = self.reached_by[node as usize];
            if literal != NONE {
                path.push(literal);
            }
            node = previous_node;
        }
        Err(path)
    }

    /// The nodes that reach `from` and are positioned after `to`.
    fn reach_backward(&mut self, from: u32, to: u32) -> Vec<u32> {
        let first_position = self.position[to as usize];
        let (mut reached, mut visited_count) = (vec![from], 0);
        self.is_reached[from as usize] = true;
        while visited_count < reached.len() {
            let node = reached[visited_count];
            visited_count += 1;
            self.steps += self.predecessors[node as usize].len() as u64;
            for source in &self.predecessors[node as usize] {
                if self.position[*source as usize] > first_position && !self.is_reached[*source as usize] {
                    self.is_reached[*source as usize] = true;
                    reached.push(*source);
                }
            }
        }
        for node in &reached {
            self.is_reached[*node as usize] = false;
        }
        reached
    }

    /// Reassigns the positions of these nodes among themselves, so that all of `backward` precede all of `forward`.
    fn reorder(&mut self, mut forward: Vec<u32>, mut backward: Vec<u32>) {
        forward.sort_unstable_by_key(|node| self.position[*node as usize]);
        backward.sort_unstable_by_key(|node| self.position[*node as usize]);
        backward.extend(forward);
        let mut positions: Vec<u32> = backward.iter().map(|node| self.position[*node as usize]).collect();
        positions.sort_unstable();
        for (node, index) in backward.into_iter().zip(positions) {
            self.position[node as usize] = index;
        }
    }

    /// Keeps only the first `count` edges that literals added. Removing edges never invalidates the topological order.
    pub(super) fn truncate(&mut self, count: usize) {
        for (from, to) in self.added.drain(count..).rev() {
            self.successors[from as usize].pop();
            self.predecessors[to as usize].pop();
        }
    }
}
