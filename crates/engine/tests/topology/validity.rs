//! Enumerates small parameters: every valid topology must give a graph, and every invalid one an error that explains the problem.

use super::{degrees_of, mean_degree};
use quorate_engine::NodeId;
use quorate_engine::random::Probability;
use quorate_engine::topology::{EDGES_MAX, EdgeDensity, GroupLinks, InvalidTopology, RandomGraphModel, TRIES_MAX, Topology};

/// Every kind of topology, with every parameter value from 0 to `nodes + 1`.
fn all_topologies(nodes: u32) -> Vec<Topology> {
    let mut topologies = vec![Topology::Mesh, Topology::Line, Topology::Edges([].into())];
    let half = Probability::from_f64(0.5).unwrap();
    for columns in (0..=nodes + 1).map(Some).chain([None]) {
        topologies.extend([false, true].map(|wraps| Topology::Grid { columns, wraps }));
    }
    for parameter in 0..=nodes + 1 {
        topologies.push(Topology::Star { hub: NodeId(parameter) });
        topologies.push(Topology::Tree { branching: parameter });
        topologies.push(Topology::Ring { reach: parameter });
        for gateways in 0..=nodes + 1 {
            let two_level = |inside| Topology::TwoLevel { groups: parameter, gateways, inside };
            topologies.extend([GroupLinks::Mesh, GroupLinks::Star].map(two_level));
        }
        let rewires = [Probability::never(), half, Probability::always()];
        let models = [RandomGraphModel::Regular { degree: parameter }, RandomGraphModel::ScaleFree { edges: parameter }];
        let small_worlds = rewires.map(|rewire| RandomGraphModel::SmallWorld { degree: parameter, rewire });
        let densities =
            [EdgeDensity::Probability(rewires[parameter as usize % 3]), EdgeDensity::MeanDegree(f64::from(parameter))];
        for model in models.into_iter().chain(small_worlds).chain(densities.map(RandomGraphModel::ErdosRenyi)) {
            topologies.extend([false, true].map(|connected| Topology::Random { model, connected, seed: None }));
        }
    }
    topologies
}

#[test]
fn exactly_the_valid_topologies_give_a_graph() {
    let mut graph_counts = [0; 11];
    for nodes in 1..=10 {
        for topology in all_topologies(nodes) {
            let validity = topology.validate(nodes);
            match topology.graph(nodes, 3) {
                Ok(None) => assert_eq!(topology, Topology::Mesh),
                Ok(Some(graph)) => {
                    assert_eq!((validity, graph.len()), (Ok(()), nodes), "{topology:?} of {nodes}");
                    graph_counts[nodes as usize] += 1;
                    if !matches!(topology, Topology::Random { connected: false, .. }) {
                        assert!(graph.is_connected(), "{topology:?} of {nodes}");
                    }
                    if let Topology::Random { model: RandomGraphModel::Regular { degree }, .. } = topology {
                        assert_eq!(degrees_of(&graph), vec![degree; nodes as usize], "{topology:?}");
                    }
                }
                Err(unconnected @ InvalidTopology::Unconnected { tries }) => {
                    assert_eq!((validity, tries), (Ok(()), TRIES_MAX), "{topology:?} of {nodes}: {unconnected}");
                }
                Err(invalid) => assert_eq!(validity, Err(invalid), "{topology:?} of {nodes}"),
            }
        }
    }
    // Even a single node has many valid topologies: a star, trees, a ring, a line, grids, groups and random graphs.
    assert!(graph_counts[1] >= 12 && graph_counts[2] > graph_counts[1] && graph_counts[10] > 100, "{graph_counts:?}");
}

#[test]
fn invalid_topologies_are_explained() {
    let random = |model| Topology::Random { model, connected: true, seed: None };
    let with_mean_degree = |mean| random(mean_degree(mean));
    let edge_list = |edges: &[(u32, u32)]| Topology::Edges(edges.into());
    let cases = [
        (Topology::Star { hub: NodeId(9) }, "the hub, node 9, does not exist; the nodes are 0 to 8"),
        (Topology::Tree { branching: 0 }, "the branching factor of a tree must be at least 1"),
        (Topology::Ring { reach: 0 }, "the reach of a ring of 9 nodes must be 1 to 4, not 0"),
        (Topology::Ring { reach: 5 }, "not 5"),
        (Topology::Grid { columns: Some(0), wraps: false }, "a grid of 9 nodes must have 1 to 9 columns, not 0"),
        (Topology::TwoLevel { groups: 0, gateways: 1, inside: GroupLinks::Mesh }, "groups must be 1 to 9"),
        (Topology::TwoLevel { groups: 2, gateways: 5, inside: GroupLinks::Mesh }, "gateways per group must be 1 to 4"),
        (random(RandomGraphModel::Regular { degree: 0 }), "the degree must be at least 1"),
        (random(RandomGraphModel::Regular { degree: 9 }), "must be below 9 (the node count)"),
        (random(RandomGraphModel::Regular { degree: 3 }), "the sum of degrees, 27, is odd"),
        (random(RandomGraphModel::SmallWorld { degree: 3, rewire: Probability::never() }), "write 2 or 4"),
        (with_mean_degree(8.5), "the mean degree must be 0 to 8 (the node count minus 1), not 8.5"),
        (with_mean_degree(-0.5), "not -0.5"),
        (with_mean_degree(f64::NAN), "not NaN"),
        (random(RandomGraphModel::ScaleFree { edges: 0 }), "(the node count), not 0"),
        (random(RandomGraphModel::ScaleFree { edges: 9 }), "below 9 (the node count), not 9"),
        (edge_list(&[]), "the edge list is empty"),
        (edge_list(&[(0, 1), (8, 9)]), "node 9 does not exist; the nodes are 0 to 8"),
        (edge_list(&[(0, 1), (8, 8)]), "an edge links node 8 to itself"),
        (edge_list(&[(0, 1), (1, 2), (1, 0)]), "nodes 1 and 0 are already linked by edge 0 of the list"),
    ];
    for (topology, expected) in cases {
        let message = topology.validate(9).expect_err(expected).to_string();
        assert!(message.contains(expected), "{topology:?}: {message}");
    }
    let linked_in_pairs = random(RandomGraphModel::Regular { degree: 1 }).validate(10).unwrap_err().to_string();
    assert!(linked_in_pairs.contains("10 nodes of degree 1 form disconnected pairs"), "{linked_in_pairs}");
}

#[test]
fn topologies_with_too_many_edges_are_rejected() {
    let million = 1_000_000;
    let random = |model| Topology::Random { model, connected: false, seed: None };
    for topology in [
        Topology::Ring { reach: 300 },
        Topology::TwoLevel { groups: 10, gateways: 1, inside: GroupLinks::Mesh },
        Topology::TwoLevel { groups: 50_000, gateways: 1, inside: GroupLinks::Mesh },
        random(RandomGraphModel::Regular { degree: 600 }),
        random(RandomGraphModel::SmallWorld { degree: 600, rewire: Probability::never() }),
        random(RandomGraphModel::ScaleFree { edges: 300 }),
        random(mean_degree(600.0)),
        random(RandomGraphModel::ErdosRenyi(EdgeDensity::Probability(Probability::always()))),
    ] {
        let invalid = topology.validate(million).unwrap_err();
        assert!(matches!(invalid, InvalidTopology::TooManyEdges { edges } if edges > EDGES_MAX), "{topology:?}: {invalid}");
    }
    for topology in [
        Topology::Line,
        Topology::Star { hub: NodeId(7) },
        Topology::Tree { branching: 3 },
        Topology::Grid { columns: None, wraps: true },
    ] {
        let invalid = topology.validate(u32::MAX).unwrap_err();
        assert!(matches!(invalid, InvalidTopology::TooManyEdges { .. }), "{topology:?}: {invalid}");
        assert_eq!(topology.validate(100 * million), Ok(()), "{topology:?}");
    }
    for topology in [
        Topology::Grid { columns: None, wraps: true },
        Topology::TwoLevel { groups: 10_000, gateways: 1, inside: GroupLinks::Mesh },
        Topology::TwoLevel { groups: 10, gateways: 3, inside: GroupLinks::Star },
        random(RandomGraphModel::Regular { degree: 10 }),
        random(mean_degree(10.0)),
    ] {
        assert_eq!(topology.validate(million), Ok(()), "{topology:?}");
    }
}

#[test]
fn a_separate_seed_gives_all_runs_the_same_graph() {
    let model = RandomGraphModel::Regular { degree: 4 };
    let with_seed = Topology::Random { model, connected: true, seed: Some(7) };
    let without_seed = Topology::Random { model, connected: true, seed: None };
    assert_eq!(with_seed.graph(50, 1), with_seed.graph(50, 2));
    assert_eq!(with_seed.graph(50, 1), without_seed.graph(50, 7));
    assert_ne!(without_seed.graph(50, 1), without_seed.graph(50, 2));
}

/// With `connected`, the result is the first connected graph in the sequence of random graphs.
#[test]
fn connected_graphs_are_found_by_repeated_draws() {
    let model = mean_degree(3.0);
    let draw = |connected, seed| Topology::Random { model, connected, seed: None }.graph(20, seed).unwrap().unwrap();
    let (mut unchanged_count, mut redrawn_count) = (0, 0);
    for seed in 0..50 {
        let (first_draw, connected) = (draw(false, seed), draw(true, seed));
        assert!(connected.is_connected());
        assert!(!first_draw.is_connected() || connected == first_draw);
        redrawn_count += u32::from(!first_draw.is_connected());
        unchanged_count += u32::from(connected == first_draw);
    }
    assert!(unchanged_count > 5 && redrawn_count > 5, "{unchanged_count} kept, {redrawn_count} redrawn");
    assert_eq!(unchanged_count + redrawn_count, 50);
    let too_sparse = Topology::Random { model: mean_degree(0.5), connected: true, seed: None };
    assert_eq!(too_sparse.graph(20, 1), Err(InvalidTopology::Unconnected { tries: TRIES_MAX }));
}
