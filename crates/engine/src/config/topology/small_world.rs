//! The small-world model of Watts and Strogatz ("Collective dynamics of 'small-world' networks", Nature 393, 1998, figure 1). The
//! model starts with a ring in which each node is linked to its k nearest neighbours. Then, for each distance from 1 to k/2, each
//! node's edge at that distance is rewired with probability β to a random node that is not yet a neighbour. Even at β = 1 the
//! result differs from G(n, p), because each node keeps at least k/2 edges.

use super::{Edge, TopologyRng, fixed};
use crate::base::random::Probability;
use rand_chacha::rand_core::Rng;

/// Generates the edges of a random graph. `degree` is the paper's k, and `rewire` its β.
pub(super) fn small_world(nodes: u32, degree: u32, rewire: Probability, rng: &mut TopologyRng<impl Rng>) -> Vec<Edge> {
    let mut graph = SmallWorld::ring(nodes, degree / 2);
    for edge in 0..graph.edges_per_node {
        for node in 0..nodes {
            if rewire.happens(rng.draw()) {
                graph.rewire_edge(node, edge, rng);
            }
        }
    }
    graph.edges().collect()
}

/// Each node owns `edges_per_node` edges and stores only their far ends. Edges are undirected, regardless of the owner.
struct SmallWorld {
    nodes: u32,
    edges_per_node: usize,
    far_ends: Vec<u32>,
    degrees: Vec<u32>,
}

impl SmallWorld {
    fn ring(nodes: u32, edges_per_node: u32) -> SmallWorld {
        let far_ends = fixed::ring(nodes, edges_per_node).into_iter().map(|(_, far_end)| far_end).collect();
        SmallWorld { nodes, edges_per_node: edges_per_node as usize, far_ends, degrees: vec![2 * edges_per_node; nodes as usize] }
    }

    fn far_ends_of(&self, node: u32) -> &[u32] {
        &self.far_ends[node as usize * self.edges_per_node..][..self.edges_per_node]
    }

    fn are_linked(&self, a: u32, b: u32) -> bool {
        self.far_ends_of(a).contains(&b) || self.far_ends_of(b).contains(&a)
    }

    /// Rewires the edge with index `edge` among those that `node` owns to a random non-neighbour.
    fn rewire_edge(&mut self, node: u32, edge: usize, rng: &mut TopologyRng<impl Rng>) {
        // A node that is linked to all others keeps its edges.
        if self.degrees[node as usize] == self.nodes - 1 {
            return;
        }
        let new_end = loop {
            let candidate = rng.below(self.nodes as usize) as u32;
            if candidate != node && !self.are_linked(node, candidate) {
                break candidate;
            }
        };
        let old_end = std::mem::replace(&mut self.far_ends[node as usize * self.edges_per_node + edge], new_end);
        self.degrees[old_end as usize] -= 1;
        self.degrees[new_end as usize] += 1;
    }

    fn edges(&self) -> impl Iterator<Item = Edge> + '_ {
        (0..self.nodes).flat_map(|node| self.far_ends_of(node).iter().map(move |&far| (node, far)))
    }
}
