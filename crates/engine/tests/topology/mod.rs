//! Tests of topologies: exact degrees and edges for deterministic graphs, statistical tests for random graphs, routes compared
//! with `petgraph`, and golden digests.
//!
//! Statistical tests use fixed seeds and a significance level of 1e-6.

mod erdos_renyi;
mod fixed;
mod golden;
mod graphs;
mod regular;
mod routes;
mod scale_free;
mod small_world;
mod validity;

use quorate_engine::NodeId;
use quorate_engine::topology::{EdgeDensity, Graph, RandomGraphModel, Topology};

fn make_graph(topology: &Topology, nodes: u32, seed: u64) -> Graph {
    let graph = topology.graph(nodes, seed).unwrap_or_else(|invalid| panic!("{topology:?} of {nodes}: {invalid}"));
    let graph = graph.unwrap_or_else(|| panic!("{topology:?} has no graph"));
    assert_eq!(graph.len(), nodes, "{topology:?}");
    graph
}

fn random_graph(model: RandomGraphModel, nodes: u32, seed: u64) -> Graph {
    make_graph(&Topology::Random { model, connected: false, seed: None }, nodes, seed)
}

/// The Erdős-Rényi model with this mean degree.
fn mean_degree(degree: f64) -> RandomGraphModel {
    RandomGraphModel::ErdosRenyi(EdgeDensity::MeanDegree(degree))
}

fn degrees_of(graph: &Graph) -> Vec<u32> {
    (0..graph.len()).map(|node| graph.degree(NodeId(node))).collect()
}

fn edges_of(graph: &Graph) -> Vec<(u32, u32)> {
    graph.edges().collect()
}

/// The number of nodes of each degree, indexed by degree.
fn degree_histogram(graph: &Graph) -> Vec<u64> {
    let degrees = degrees_of(graph);
    let mut counts = vec![0; *degrees.iter().max().unwrap() as usize + 1];
    degrees.iter().for_each(|&degree| counts[degree as usize] += 1);
    counts
}

/// The two-sided critical z value at significance level 1e-6.
const Z_CRITICAL: f64 = 4.892;

/// Pearson's chi-square goodness-of-fit test. All expected counts must be at least 5. Correlated counts inflate the statistic:
/// each of the `extra_terms` raises the limit by the critical value for one degree of freedom.
fn assert_chi_square_fit(subject: &str, counts: &[u64], expected: &[f64], extra_terms: usize) {
    assert_eq!(counts.len(), expected.len());
    assert!(expected.iter().all(|&expected| expected >= 5.0), "{subject}: {expected:?}");
    let total: u64 = counts.iter().sum();
    let expected_total: f64 = expected.iter().sum();
    assert!((total as f64 / expected_total - 1.0).abs() < 1e-6, "{subject}: the counts sum to {total}, not {expected_total}");
    let terms = counts.iter().zip(expected).map(|(&count, &expected)| {
        let difference = count as f64 - expected;
        difference * difference / expected
    });
    let statistic: f64 = terms.sum();
    let df = counts.len() - 1;
    let limit = chi_square_critical_value(df) + extra_terms as f64 * chi_square_critical_value(1);
    println!("{subject}: chi-square {statistic:.1} with {df} degrees of freedom, at most {limit:.1}");
    assert!(statistic < limit, "{subject}: chi-square {statistic} exceeds the critical value {limit}");
}

/// The critical value of chi-square with `df` degrees of freedom at significance level 1e-6. Uses the approximation of Wilson and
/// Hilferty (1931): the cube root of chi-square is nearly normal. 4.753 is the one-sided critical z value.
fn chi_square_critical_value(df: usize) -> f64 {
    let df = df as f64;
    let variance = 2.0 / (9.0 * df);
    let cube_root = 1.0 - variance + 4.753 * variance.sqrt();
    df * cube_root * cube_root * cube_root
}

/// Pools all bins from index `tail_start` on into one, so that the last bin has a large enough expected count.
fn pool_tail(counts: &[u64], expected: &[f64], tail_start: usize) -> (Vec<u64>, Vec<f64>) {
    let mut counts = counts.to_vec();
    counts.resize(expected.len().max(counts.len()), 0);
    let (head, tail) = counts.split_at(tail_start);
    let (expected_head, expected_tail) = expected.split_at(tail_start);
    ([head, &[tail.iter().sum()]].concat(), [expected_head, &[expected_tail.iter().sum()]].concat())
}
