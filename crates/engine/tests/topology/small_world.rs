//! Tests of small-world graphs: a ring without rewiring, and otherwise the published clustering and path lengths.

use super::{make_graph, random_graph};
use quorate_effort::{effort, sample};
use quorate_engine::NodeId;
use quorate_engine::random::Probability;
use quorate_engine::topology::{Graph, RandomGraphModel, Routes, Topology};

fn small_world(nodes: u32, degree: u32, rewire: f64, seed: u64) -> Graph {
    random_graph(RandomGraphModel::SmallWorld { degree, rewire: Probability::from_f64(rewire).unwrap() }, nodes, seed)
}

#[test]
fn without_rewiring_the_graph_is_a_ring() {
    for (nodes, degree) in [(3, 2), (5, 4), (10, 4), (1_000, 10)] {
        assert_eq!(small_world(nodes, degree, 0.0, 1), make_graph(&Topology::Ring { reach: degree / 2 }, nodes, 0));
    }
}

#[test]
fn rewiring_preserves_the_edge_count_and_one_end_of_each_edge() {
    for rewire in [0.01, 0.3, 1.0] {
        let rewired_graph = small_world(500, 6, rewire, 2);
        assert_eq!(rewired_graph.edge_count(), 1_500);
        assert!((0..500).all(|node| rewired_graph.degree(NodeId(node)) >= 3), "each node keeps half its edges");
    }
    // The graph is complete, so no edge can be rewired.
    assert_eq!(small_world(5, 4, 1.0, 1).edge_count(), 10);
    // On a ring of four nodes, the edge of the first node can only move to the opposite node.
    assert!((0..20).all(|seed| small_world(4, 2, 1.0, seed).has_edge(NodeId(0), NodeId(2))));
}

/// Each edge is rewired with the configured probability. The count misses the few edges that land on another link of the ring.
#[test]
fn the_expected_number_of_edges_is_rewired() {
    let (nodes, degree, rewire) = (20_000, 10, 0.3);
    let ring = make_graph(&Topology::Ring { reach: degree / 2 }, nodes, 0);
    let rewired_count =
        small_world(nodes, degree, rewire, 3).edges().filter(|&(a, b)| !ring.has_edge(NodeId(a), NodeId(b))).count();
    let edges = f64::from(nodes * degree / 2);
    let deviation = (edges * rewire * (1.0 - rewire)).sqrt();
    assert!((rewired_count as f64 - edges * rewire).abs() < super::Z_CRITICAL * deviation + 50.0, "{rewired_count} of {edges}");
}

/// The clustering coefficient: the share of linked pairs among the neighbours of a node, averaged over all nodes.
fn clustering(graph: &Graph) -> f64 {
    let coefficient = |node| {
        let neighbours = graph.neighbours(NodeId(node));
        let count_links_to_later =
            |(index, &a): (usize, &NodeId)| neighbours[index + 1..].iter().filter(|&&b| graph.has_edge(a, b)).count();
        let linked_pairs = neighbours.iter().enumerate().map(count_links_to_later);
        let pairs = neighbours.len() * neighbours.len().saturating_sub(1) / 2;
        if pairs == 0 { 0.0 } else { linked_pairs.sum::<usize>() as f64 / pairs as f64 }
    };
    (0..graph.len()).map(coefficient).sum::<f64>() / f64::from(graph.len())
}

/// Barrat and Weigt, "On the properties of small-world network models", European Physical Journal B 13, 2000: a triangle of the
/// ring survives rewiring with probability (1 - β)^3, and new triangles are negligible. Unequal degrees lower the mean slightly.
#[test]
fn clustering_decreases_with_the_cube_of_kept_edges() {
    let (nodes, degree) = (effort(1_000, 20_000), 10);
    let ring_clustering = 3.0 * f64::from(degree - 2) / (4.0 * f64::from(degree - 1));
    assert!((clustering(&small_world(nodes, degree, 0.0, 1)) - ring_clustering).abs() < 1e-12);
    for rewire in sample(2, [0.01, 0.05, 0.1, 0.2, 0.5]) {
        let expected = ring_clustering * (1.0 - rewire) * (1.0 - rewire) * (1.0 - rewire);
        let measured = clustering(&small_world(nodes, degree, rewire, 1));
        println!("β {rewire}: clustering {measured:.4}, expected {expected:.4}");
        assert!((measured / expected - 1.0).abs() < 0.03 + 0.1 * rewire, "β {rewire}: {measured}, expected {expected}");
    }
    assert!(clustering(&small_world(nodes, degree, 1.0, 1)) < effort(0.04, 0.002));
}

/// The mean number of hops over all pairs, or at the small size over a sample of them.
fn mean_path_length(graph: &Graph) -> f64 {
    let mut routes = Routes::new();
    let nodes = || (0..graph.len()).map(NodeId);
    let total_hops_to = |target| {
        nodes().map(|source| u64::from(routes.hops(graph, source, target).expect("the graph is connected"))).sum::<u64>()
    };
    let targets = sample(20, nodes());
    let total: u64 = targets.iter().copied().map(total_hops_to).sum();
    total as f64 / (targets.len() as f64 * f64::from(graph.len() - 1))
}

/// Watts and Strogatz 1998, figure 2 (1000 nodes of degree 10): when one edge in a hundred has moved, paths are already short,
/// but clustering has hardly changed.
#[test]
fn rewiring_a_few_edges_shortens_paths() {
    let (nodes, degree) = (1_000, 10);
    let path_length_at = |rewire| mean_path_length(&small_world(nodes, degree, rewire, 4));
    let ring_length = path_length_at(0.0);
    // On the ring, one hop spans up to five positions. Sum the hops to the nodes at distances 1 to 499 in both directions, plus
    // 100 hops to the opposite node.
    let exact_ring_length = (2 * (1..500_u32).map(|distance| distance.div_ceil(5)).sum::<u32>() + 100) as f64 / 999.0;
    assert!((ring_length - exact_ring_length).abs() < 1e-12, "{ring_length}, expected {exact_ring_length}");
    assert!((ring_length - f64::from(nodes) / f64::from(2 * degree)).abs() < 1.0, "{ring_length}");
    let lengths = [0.001, 0.01, 0.1, 1.0].map(path_length_at);
    println!("path lengths {lengths:?} of {ring_length} in the ring");
    assert!(lengths.windows(2).all(|pair| pair[0] > pair[1]) && lengths[0] < ring_length, "{lengths:?}");
    assert!((0.1..0.4).contains(&(lengths[1] / ring_length)), "{lengths:?} of {ring_length}");
    let random_length = libm::log(f64::from(nodes)) / libm::log(f64::from(degree));
    assert!((0.9..1.2).contains(&(lengths[3] / random_length)), "{}, expected {random_length}", lengths[3]);
    let relative_clustering = clustering(&small_world(nodes, degree, 0.01, 4)) / clustering(&small_world(nodes, degree, 0.0, 4));
    assert!(relative_clustering > 0.94, "{relative_clustering}");
}
