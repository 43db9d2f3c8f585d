//! Property tests that compare `Graph` with a plain set of edges, and its connectivity with that of `petgraph`.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_engine::NodeId;
use quorate_engine::topology::Graph;
use std::collections::BTreeSet;

const NODES: u32 = 12;

fn any_edges() -> impl Strategy<Value = Vec<(u32, u32)>> {
    prop::collection::vec((0..NODES, 0..NODES), 0..40)
}

/// The distinct edges, without self-loops.
fn distinct_edges(edges: &[(u32, u32)]) -> BTreeSet<(u32, u32)> {
    edges.iter().filter(|(a, b)| a != b).map(|&(a, b)| (a.min(b), a.max(b))).collect()
}

/// Checks that a graph of [`NODES`] nodes has exactly the expected edges.
fn check_graph(graph: &Graph, expected: &BTreeSet<(u32, u32)>) {
    assert_eq!(graph.edges().collect::<Vec<_>>(), expected.iter().copied().collect::<Vec<_>>());
    assert_eq!(graph.edge_count() as usize, expected.len());
    for a in 0..NODES {
        let is_linked = |b: &u32| expected.contains(&(a.min(*b), a.max(*b)));
        let neighbours: Vec<NodeId> = (0..NODES).filter(is_linked).map(NodeId).collect();
        assert_eq!(graph.neighbours(NodeId(a)), neighbours);
        assert_eq!(graph.degree(NodeId(a)) as usize, neighbours.len());
        (0..NODES).for_each(|b| assert_eq!(graph.has_edge(NodeId(a), NodeId(b)), is_linked(&b)));
    }
    let reference = petgraph::graph::UnGraph::<(), ()>::from_edges(expected);
    let isolated = NODES as usize - reference.node_count();
    assert_eq!(graph.is_connected(), petgraph::algo::kosaraju_scc(&reference).len() + isolated == 1);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn graphs_contain_exactly_their_edges(edges in any_edges()) {
        check_graph(&Graph::new(NODES, &edges), &distinct_edges(&edges));
    }

    #[test]
    fn changes_first_remove_and_then_add_edges(edges in any_edges(), add in any_edges(), remove in any_edges()) {
        let changed = Graph::new(NODES, &edges).with_changes(&add, &remove);
        let expected: BTreeSet<_> = (&distinct_edges(&edges) - &distinct_edges(&remove)).union(&distinct_edges(&add)).copied().collect();
        check_graph(&changed, &expected);
        prop_assert_eq!(&changed.with_changes(&[], &[]), &changed);
    }
}

#[test]
fn connectivity_of_very_small_graphs() {
    assert!(Graph::new(0, &[]).is_connected() && Graph::new(0, &[]).is_empty());
    assert!(Graph::new(1, &[]).is_connected());
    assert!(!Graph::new(2, &[]).is_connected());
    assert!(Graph::new(2, &[(1, 0)]).is_connected());
}

#[test]
#[should_panic(expected = "an edge links 1 and 2, but there are only 2 nodes")]
fn edges_to_missing_nodes_panic() {
    Graph::new(2, &[(0, 1), (1, 2)]);
}
