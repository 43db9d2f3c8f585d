//! Preferential attachment (Barabási and Albert, "Emergence of scaling in random networks", Science 286, 1999). The paper does
//! not define the initial graph. Here, the first m + 1 nodes are all linked, so that every node has at least m neighbours and the
//! graph is connected. Each further node links to m different existing nodes, each drawn with a probability proportional to its
//! degree before the new node joined.
//!
//! Choosing a random end of a random edge samples a node in proportion to its degree (Batagelj and Brandes, "Efficient generation
//! of large random networks", Physical Review E 71, 036113, 2005, algorithm 5).

use super::{Edge, TopologyRng};
use rand_chacha::rand_core::Rng;

pub(super) fn scale_free(nodes: u32, edges_per_node: u32, rng: &mut TopologyRng<impl Rng>) -> Vec<Edge> {
    let mut edges: Vec<Edge> = (0..=edges_per_node).flat_map(|b| (0..b).map(move |a| (a, b))).collect();
    let mut chosen_nodes = Vec::with_capacity(edges_per_node as usize);
    for node in edges_per_node + 1..nodes {
        chosen_nodes.clear();
        while chosen_nodes.len() < edges_per_node as usize {
            let end = rng.below(2 * edges.len());
            let (a, b) = edges[end / 2];
            let chosen = if end & 1 == 0 { a } else { b };
            if !chosen_nodes.contains(&chosen) {
                chosen_nodes.push(chosen);
            }
        }
        edges.extend(chosen_nodes.iter().map(|&other| (other, node)));
    }
    edges
}
