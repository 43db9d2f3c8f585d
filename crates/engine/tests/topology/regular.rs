//! Tests of random regular graphs: exact degrees, the probabilities of all small graphs, and triangles of large ones.

use super::{assert_chi_square_fit, degrees_of, edges_of, pool_tail, random_graph};
use quorate_effort::effort;
use quorate_engine::NodeId;
use quorate_engine::topology::{Graph, RandomGraphModel};
use std::collections::BTreeMap;

#[test]
fn all_nodes_have_the_configured_degree() {
    for (nodes, degree) in
        [(2, 1), (10, 3), (11, 10), (50, 25), (51, 24), (1_000, 3), (1_000, 10), (200, 99), (200, 150), (10_000, 4)]
    {
        for seed in 0..effort(1, 3) {
            let graph = random_graph(RandomGraphModel::Regular { degree }, nodes, seed);
            assert_eq!(degrees_of(&graph), vec![degree; nodes as usize], "{nodes} nodes");
            assert_eq!(graph.edge_count(), nodes * degree / 2);
        }
    }
}

#[test]
fn graphs_of_degree_three_or_more_are_nearly_always_connected() {
    let count_unconnected = |degree, nodes| {
        (0..effort(100, 1_000))
            .filter(|&seed| !random_graph(RandomGraphModel::Regular { degree }, nodes, seed).is_connected())
            .count()
    };
    // Unconnected graphs are rare from degree 3 on (Wormald 1981), but common for degree 2, where the components are cycles.
    assert!(count_unconnected(3, 100) <= 3 && count_unconnected(4, 100) == 0);
    assert!(count_unconnected(2, 100) > effort(50, 500));
}

const NODES: usize = 6;

/// The exact probability with which the generator draws each 2-regular graph on six nodes, keyed by the graph's edge bitmask (one
/// bit per pair of nodes). Computed by extending every partial graph one edge at a time.
fn exact_probabilities() -> BTreeMap<u32, f64> {
    let pairs: Vec<(usize, usize)> = (0..NODES).flat_map(|b| (0..b).map(move |a| (a, b))).collect();
    let mut probabilities: BTreeMap<u32, f64> = [(0, 1.0)].into();
    for _ in 0..NODES {
        let mut extended_sets = BTreeMap::new();
        for (edge_set, weight) in probabilities {
            // The number of edges that each node still needs.
            let mut free_stubs = [2; NODES];
            for (_, &(a, b)) in pairs.iter().enumerate().filter(|(index, _)| edge_set & 1 << index != 0) {
                free_stubs[a] -= 1;
                free_stubs[b] -= 1;
            }
            let stub_pairings_of = |(index, &(a, b)): (usize, &(usize, usize))| {
                if edge_set & 1 << index == 0 { free_stubs[a] * free_stubs[b] } else { 0 }
            };
            let stub_pairings: Vec<u32> = pairs.iter().enumerate().map(stub_pairings_of).collect();
            // A partial graph that cannot be extended is discarded, because the generator restarts in that case.
            let total: u32 = stub_pairings.iter().sum();
            for (index, stub_pairings) in stub_pairings.into_iter().enumerate().filter(|&(_, stub_pairings)| stub_pairings > 0) {
                *extended_sets.entry(edge_set | 1 << index).or_insert(0.0) +=
                    weight * f64::from(stub_pairings) / f64::from(total);
            }
        }
        probabilities = extended_sets;
    }
    let total: f64 = probabilities.values().sum();
    probabilities.values_mut().for_each(|weight| *weight /= total);
    probabilities
}

/// The smallest case with two isomorphism classes: 60 prisms and 10 complete bipartite graphs. The generator draws their
/// complements, which are hexagons and pairs of triangles. The frequencies must match the exact probabilities, which are already
/// close to uniform at this size.
#[test]
fn cubic_graphs_of_six_nodes_have_the_exact_probabilities() {
    let seeds: u64 = effort(700, 140_000);
    let probabilities = exact_probabilities();
    assert_eq!(probabilities.len(), 70);
    for (graph, weight) in &probabilities {
        assert!((weight * 70.0 - 1.0).abs() < 0.031, "graph {graph:#x} has {} of the uniform probability", weight * 70.0);
    }
    let mut counts: BTreeMap<u32, u64> = probabilities.keys().map(|&graph| (graph, 0)).collect();
    let pairs: Vec<(u32, u32)> = (0..NODES as u32).flat_map(|b| (0..b).map(move |a| (a, b))).collect();
    for seed in 0..seeds {
        let linked_pairs = edges_of(&random_graph(RandomGraphModel::Regular { degree: 3 }, NODES as u32, seed));
        let complement = (0..pairs.len()).filter(|&index| !linked_pairs.contains(&pairs[index])).map(|index| 1 << index).sum();
        *counts.get_mut(&complement).expect("the graph must be cubic") += 1;
    }
    let (counts, expected): (Vec<u64>, Vec<f64>) =
        counts.iter().map(|(graph, &count)| (count, probabilities[graph] * seeds as f64)).unzip();
    assert_chi_square_fit("cubic graphs", &counts, &expected, 0);
}

/// Counts each triangle once, by the edge between its two lowest nodes.
fn count_triangles(graph: &Graph) -> usize {
    let count_on_edge =
        |a: u32, b: u32| graph.neighbours(NodeId(a)).iter().filter(|c| c.0 > b && graph.has_edge(NodeId(b), **c)).count();
    graph.edges().map(|(a, b)| count_on_edge(a, b)).sum()
}

/// For uniformly distributed graphs, the number of triangles is nearly Poisson with the mean (d - 1)^3 / 6 (Bollobás 1980,
/// Wormald 1981).
#[test]
#[ignore = "slow: the formula needs large graphs, and the rarest count needs thousands of them"]
fn triangles_are_as_frequent_as_in_uniform_graphs() {
    const SEEDS: u64 = 4_000;
    for degree in [3_u32, 4] {
        let mean = f64::from((degree - 1) * (degree - 1) * (degree - 1)) / 6.0;
        let mut counts = vec![0_u64; 60];
        (0..SEEDS)
            .for_each(|seed| counts[count_triangles(&random_graph(RandomGraphModel::Regular { degree }, 1_000, seed))] += 1);
        let mut probabilities = vec![libm::exp(-mean)];
        (1..60).for_each(|count| probabilities.push(probabilities[count - 1] * mean / count as f64));
        let expected: Vec<f64> = probabilities.iter().map(|probability| SEEDS as f64 * probability).collect();
        let (counts, expected) = pool_tail(&counts, &expected, if degree == 3 { 6 } else { 11 });
        assert_chi_square_fit(&format!("triangles at degree {degree}"), &counts, &expected, 0);
    }
}
