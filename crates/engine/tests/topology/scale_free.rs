//! Tests of scale-free graphs: exact numbers of edges, and the distribution of degrees.

use super::{assert_chi_square_fit, degree_histogram, degrees_of, pool_tail, random_graph};
use quorate_effort::sample;
use quorate_engine::NodeId;
use quorate_engine::topology::RandomGraphModel;

#[test]
fn nodes_join_with_the_configured_number_of_edges() {
    for (nodes, edges) in [(2, 1), (5, 4), (10, 1), (100, 3), (1_000, 7)] {
        let graph = random_graph(RandomGraphModel::ScaleFree { edges }, nodes, 1);
        assert_eq!(graph.edge_count(), edges * (edges + 1) / 2 + edges * (nodes - edges - 1));
        assert!(graph.is_connected() && degrees_of(&graph).iter().all(|&degree| degree >= edges));
        // New nodes only link to existing ones.
        let count_older_neighbours = |node: u32| graph.neighbours(NodeId(node)).iter().filter(|other| other.0 < node).count();
        assert!((edges + 1..nodes).all(|node| count_older_neighbours(node) == edges as usize));
        assert!((0..=edges).all(|node| count_older_neighbours(node) == node as usize), "the first nodes are all linked");
    }
}

/// If each node joins with m edges, degree k has probability `2m(m + 1) / (k(k + 1)(k + 2))`, and a degree of at least k has
/// probability `m(m + 1) / (k(k + 1))` (Dorogovtsev, Mendes and Samukhin, Physical Review Letters 85, 2000; Bollobás, Riordan,
/// Spencer and Tusnády 2001).
#[test]
fn degrees_follow_a_power_law() {
    const NODES: u32 = 200_000;
    for edges in sample(1, [1_u32, 3]) {
        let counts = degree_histogram(&random_graph(RandomGraphModel::ScaleFree { edges }, NODES, 1));
        let scale = f64::from(NODES) * f64::from(edges * (edges + 1));
        let expected_count = |k: f64| 2.0 * scale / (k * (k + 1.0) * (k + 2.0));
        let tail_degree = 40;
        let (degree_min, tail_denominator) = (edges as usize, f64::from(tail_degree) * f64::from(tail_degree + 1));
        let mut expected_counts: Vec<f64> = (edges..tail_degree).map(|k| expected_count(f64::from(k))).collect();
        expected_counts.push(scale / tail_denominator);
        assert_eq!(counts[..degree_min].iter().sum::<u64>(), 0);
        let (counts_pooled, expected_pooled) = pool_tail(&counts[degree_min..], &expected_counts, expected_counts.len() - 1);
        assert_chi_square_fit(&format!("degrees at m {edges}"), &counts_pooled, &expected_pooled, 0);
        // Estimates the exponent by maximum likelihood (Clauset, Shalizi and Newman 2009, equation 3.7), for degrees at which the
        // distribution is nearly a power law.
        let fitted_degree_min = 20 * degree_min;
        let fitted_counts = counts.iter().enumerate().skip(fitted_degree_min);
        let (count, log_sum) = fitted_counts.fold((0.0, 0.0), |(count, sum), (k, &nodes)| {
            (count + nodes as f64, sum + nodes as f64 * libm::log(k as f64 / (fitted_degree_min as f64 - 0.5)))
        });
        let exponent = 1.0 + count / log_sum;
        println!("m {edges}: exponent {exponent:.3}");
        assert!((2.8..3.2).contains(&exponent), "m {edges}: exponent {exponent}");
    }
}

/// The first nodes become hubs. The maximum degree grows with the square root of the number of nodes.
#[test]
fn early_nodes_have_higher_degrees() {
    let degrees = degrees_of(&random_graph(RandomGraphModel::ScaleFree { edges: 3 }, 100_000, 2));
    let early_mean_degree = degrees[..100].iter().sum::<u32>() / 100;
    let late_mean_degree = degrees[90_000..].iter().sum::<u32>() / 10_000;
    assert!(early_mean_degree > 50 && late_mean_degree == 3, "{early_mean_degree}, {late_mean_degree}");
}
