//! Tests of Erdős-Rényi graphs: the exact probability of each four-node graph, and the edge counts and degrees of large graphs.

use super::{Z_CRITICAL, assert_chi_square_fit, degree_histogram, edges_of, mean_degree, pool_tail, random_graph};
use quorate_effort::{effort, sample};
use quorate_engine::random::Probability;
use quorate_engine::topology::{EdgeDensity, RandomGraphModel};

fn erdos_renyi(p: f64) -> RandomGraphModel {
    RandomGraphModel::ErdosRenyi(EdgeDensity::Probability(Probability::from_f64(p).unwrap()))
}

#[test]
fn probabilities_zero_and_one_are_exact() {
    for nodes in [1, 2, 3, 50] {
        assert_eq!(random_graph(erdos_renyi(0.0), nodes, 1).edge_count(), 0);
        assert_eq!(random_graph(erdos_renyi(1.0), nodes, 1).edge_count(), nodes * (nodes - 1) / 2);
        assert_eq!(random_graph(mean_degree(f64::from(nodes - 1)), nodes, 1).edge_count(), nodes * (nodes - 1) / 2);
        assert_eq!(random_graph(mean_degree(0.0), nodes, 1).edge_count(), 0);
    }
    // The probability is too low for any edge, and no calculation overflows.
    assert_eq!(random_graph(erdos_renyi(1e-19), 100_000, 1).edge_count(), 0);
}

#[test]
fn graphs_of_four_nodes_have_the_exact_probabilities() {
    let seeds: u64 = effort(7_000, 60_000);
    let pairs = [(0, 1), (0, 2), (1, 2), (0, 3), (1, 3), (2, 3)];
    for p in [0.5, 0.3] {
        let mut counts = [0_u64; 64];
        for seed in 0..seeds {
            let edges = edges_of(&random_graph(erdos_renyi(p), 4, seed));
            // Index the graph by its edge bitmask, which has one bit per pair of nodes.
            counts[edges.iter().map(|edge| 1 << pairs.iter().position(|pair| pair == edge).unwrap()).sum::<usize>()] += 1;
        }
        let probability_of = |edge_mask: u32| {
            let edge_count = edge_mask.count_ones();
            (0..edge_count).map(|_| p).product::<f64>() * (edge_count..6).map(|_| 1.0 - p).product::<f64>()
        };
        let expected: Vec<f64> = (0..64).map(|edge_mask| seeds as f64 * probability_of(edge_mask)).collect();
        assert_chi_square_fit(&format!("graphs of p {p}"), &counts, &expected, 0);
    }
}

#[test]
fn edge_counts_are_binomial() {
    for (nodes, p) in sample(1, [(1_000, 0.01), (1_000, 0.5), (1_000, 0.97), (100_000, 5e-5), (30_000, 1e-8)]) {
        let pairs = f64::from(nodes) * f64::from(nodes - 1) / 2.0;
        let (mean, standard_deviation) = (pairs * p, (pairs * p * (1.0 - p)).sqrt());
        let mut z_score_sum = 0.0;
        for seed in 0..10 {
            let edges = f64::from(random_graph(erdos_renyi(p), nodes, seed).edge_count());
            // With few expected edges, the distribution is close to Poisson, with a longer upper tail.
            let tolerance = Z_CRITICAL * standard_deviation + 10.0;
            assert!((edges - mean).abs() < tolerance, "{nodes} nodes, p {p}: {edges} edges, expected {mean}");
            z_score_sum += (edges - mean) / standard_deviation;
        }
        let combined_z_score = z_score_sum / f64::sqrt(10.0);
        println!("{nodes} nodes, p {p}: z = {combined_z_score:.2} over 10 seeds");
        assert!(combined_z_score.abs() < Z_CRITICAL + 1.0, "{nodes} nodes, p {p}: z = {combined_z_score} over 10 seeds");
    }
}

#[test]
fn degrees_are_binomial() {
    const NODES: u32 = 100_000;
    let mean = 6.0;
    let counts = degree_histogram(&random_graph(mean_degree(mean), NODES, 1));
    let (trials, p) = (f64::from(NODES - 1), mean / f64::from(NODES - 1));
    // The binomial probability of each degree follows from that of the previous degree.
    let mut probabilities = vec![libm::exp(trials * libm::log1p(-p))];
    for degree in 1..60 {
        let previous = probabilities[degree - 1];
        probabilities.push(previous * (trials - degree as f64 + 1.0) / degree as f64 * p / (1.0 - p));
    }
    let expected: Vec<f64> = probabilities.iter().map(|probability| f64::from(NODES) * probability).collect();
    let (counts, expected) = pool_tail(&counts, &expected, 18);
    // Each edge contributes to the degrees of two nodes. This doubles the variance of the sum of degrees, hence one extra term.
    assert_chi_square_fit("degrees", &counts, &expected, 1);
}
