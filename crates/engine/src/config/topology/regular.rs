//! Random regular graphs by the algorithm of Steger and Wormald ("Generating random regular graphs quickly", Combinatorics,
//! Probability and Computing 8, 1999). Each node starts with `degree` *points* (half-edges). The algorithm repeatedly joins two
//! points, chosen uniformly among the pairs that form a new edge, until no points are left. If the remaining points cannot form a
//! new edge, the algorithm restarts.
//!
//! For any degree below n^(1/3), the distribution tends to uniform as the number of nodes n grows (Kim and Vu, "Generating random
//! regular graphs", STOC 2003). For six nodes of degree 2 or 3, each graph is at most 3.1 % more likely than under the uniform
//! distribution. A graph of degree n/2 or more is generated as the complement of a sparser graph, which limits restarts: fewer
//! than three attempts in four restarted in the worst measured case (200 nodes of degree 99), and one in a hundred with 1000
//! nodes of degree 10.

use super::{Edge, TopologyRng};
use rand_chacha::rand_core::Rng;

/// After this many consecutive rejections, rejection sampling gives way to enumerating all valid pairs.
const REJECTIONS_MAX: u32 = 1_000;

/// Generates the edges of a random graph in which every node has `degree` neighbours.
pub(super) fn regular(nodes: u32, degree: u32, rng: &mut TopologyRng<impl Rng>) -> Vec<Edge> {
    let complement_degree = nodes - 1 - degree;
    let pairing = loop {
        if let Some(pairing) = Pairing::try_generate(nodes, degree.min(complement_degree), rng) {
            break pairing;
        }
    };
    if degree <= complement_degree { pairing.edges } else { complement(nodes, &pairing) }
}

fn complement(nodes: u32, pairing: &Pairing) -> Vec<Edge> {
    let mut edges = Vec::new();
    // `last_neighbour_of[a] == b` marks `a` as a neighbour of the current `b`, so the marks never need clearing.
    let mut last_neighbour_of = vec![nodes; nodes as usize];
    for b in 0..nodes {
        pairing.neighbours(b).iter().for_each(|&a| last_neighbour_of[a as usize] = b);
        edges.extend((0..b).filter(|&a| last_neighbour_of[a as usize] != b).map(|a| (a, b)));
    }
    edges
}

/// A regular graph under construction.
struct Pairing {
    degree: usize,
    /// The node of each unpaired point (half-edge).
    points: Vec<u32>,
    /// The neighbour lists of all nodes, with `degree` slots per node.
    adjacency: Vec<u32>,
    /// The number of neighbours that each node has so far.
    degrees: Vec<u32>,
    edges: Vec<Edge>,
}

impl Pairing {
    /// Makes one attempt to generate a graph. Returns `None` if the remaining points cannot be paired.
    fn try_generate(nodes: u32, degree: u32, rng: &mut TopologyRng<impl Rng>) -> Option<Pairing> {
        let points: Vec<u32> = (0..nodes).flat_map(|node| (0..degree).map(move |_| node)).collect();
        let mut pairing = Pairing {
            degree: degree as usize,
            adjacency: vec![0; points.len()],
            degrees: vec![0; nodes as usize],
            edges: Vec::with_capacity(points.len() / 2),
            points,
        };
        while !pairing.points.is_empty() {
            let (first_point, second_point) = pairing.draw_new_edge(rng)?;
            pairing.link(first_point, second_point);
        }
        Some(pairing)
    }

    /// Returns the indices of two random points whose nodes can be linked, or `None` if no such pair exists.
    fn draw_new_edge(&self, rng: &mut TopologyRng<impl Rng>) -> Option<(usize, usize)> {
        for _ in 0..REJECTIONS_MAX {
            let (first_point, second_point) = (rng.below(self.points.len()), rng.below(self.points.len()));
            if self.can_link(first_point, second_point) {
                return Some((first_point, second_point));
            }
        }
        // Valid pairs are this rare only when few points remain, so enumerating them is cheap.
        let point_count = self.points.len();
        let pairs = (0..point_count).flat_map(|one| (one + 1..point_count).map(move |other| (one, other)));
        let valid_pairs: Vec<_> = pairs.filter(|&(one, other)| self.can_link(one, other)).collect();
        if valid_pairs.is_empty() { None } else { Some(valid_pairs[rng.below(valid_pairs.len())]) }
    }

    /// Whether an edge between the nodes of two points would be new.
    fn can_link(&self, first_point: usize, second_point: usize) -> bool {
        let (u, v) = (self.points[first_point], self.points[second_point]);
        u != v && !self.neighbours(u).contains(&v)
    }

    fn neighbours(&self, node: u32) -> &[u32] {
        &self.adjacency[node as usize * self.degree..][..self.degrees[node as usize] as usize]
    }

    fn link(&mut self, first_point: usize, second_point: usize) {
        // Remove the higher index first, because `swap_remove` moves the last point.
        let u = self.points.swap_remove(first_point.max(second_point));
        let v = self.points.swap_remove(first_point.min(second_point));
        self.add_neighbour(u, v);
        self.add_neighbour(v, u);
        self.edges.push((u, v));
    }

    fn add_neighbour(&mut self, node: u32, neighbour: u32) {
        let count = &mut self.degrees[node as usize];
        self.adjacency[node as usize * self.degree + *count as usize] = neighbour;
        *count += 1;
    }
}
