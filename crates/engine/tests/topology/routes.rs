//! Compares routes with the shortest paths of `petgraph`, and tests broadcast trees.

use super::{make_graph, mean_degree, random_graph};
use petgraph::graph::{NodeIndex, UnGraph};
use quorate_effort::effort;
use quorate_engine::NodeId;
use quorate_engine::random::{Permutation, Purpose, RandomStreams};
use quorate_engine::topology::{Graph, RandomGraphModel, Routes, Topology};
use std::collections::{BTreeMap, VecDeque};

/// Graphs of different kinds, some of them unconnected.
fn graphs() -> Vec<Graph> {
    let sparse_and_dense = |seed| [1.5, 4.0].map(|degree| random_graph(mean_degree(degree), 60, seed));
    let mut graphs: Vec<Graph> = (0..effort(1, 20)).flat_map(sparse_and_dense).collect();
    graphs.push(make_graph(&Topology::Grid { columns: Some(7), wraps: true }, 60, 0));
    graphs.push(make_graph(&Topology::Tree { branching: 3 }, 60, 0));
    graphs.push(make_graph(&Topology::Ring { reach: 2 }, 61, 0));
    graphs.push(make_graph(&Topology::Star { hub: NodeId(3) }, 9, 0));
    graphs.push(random_graph(RandomGraphModel::ScaleFree { edges: 2 }, 60, 1));
    graphs.push(Graph::new(1, &[]));
    graphs
}

/// The distances from a node according to `petgraph`. Unreachable nodes are missing.
fn distances(graph: &Graph, from: NodeId) -> BTreeMap<u32, u32> {
    let mut reference = UnGraph::<(), ()>::default();
    for _ in 0..graph.len() {
        reference.add_node(());
    }
    reference.extend_with_edges(graph.edges());
    let hops_by_node = petgraph::algo::dijkstra(&reference, NodeIndex::new(from.index()), None, |_| 1);
    hops_by_node.into_iter().map(|(node, hops)| (node.index() as u32, hops)).collect()
}

#[test]
fn routes_are_shortest_paths_and_prefer_the_lowest_numbered_neighbour() {
    for graph in graphs() {
        let mut routes = Routes::new();
        for to in (0..graph.len()).map(NodeId) {
            let distances = distances(&graph, to);
            for from in (0..graph.len()).map(NodeId) {
                let distance = distances.get(&from.0).copied();
                assert_eq!(routes.hops(&graph, from, to), distance, "{from} to {to}");
                let is_closer = |next: &&NodeId| distances.get(&next.0).is_some_and(|hops| Some(hops + 1) == distance);
                let expected = if from == to { Some(to) } else { graph.neighbours(from).iter().find(is_closer).copied() };
                assert_eq!(routes.next_hop(&graph, from, to), expected, "{from} to {to}");
            }
        }
    }
}

#[test]
fn broadcast_trees_reach_all_nodes_once_by_the_shortest_path() {
    for graph in graphs() {
        let mut routes = Routes::new();
        for source in (0..graph.len()).map(NodeId) {
            let mut hop_counts: BTreeMap<u32, u32> = [(source.0, 0)].into();
            let mut queue = VecDeque::from([source]);
            let mut message_count = 0;
            while let Some(node) = queue.pop_front() {
                let children = routes.tree(&graph, source).children(node).to_vec();
                assert!(children.is_sorted());
                for child in children {
                    message_count += 1;
                    let earlier_hops = hop_counts.insert(child.0, hop_counts[&node.0] + 1);
                    assert_eq!(earlier_hops, None, "{child} receives two copies from {source}");
                    queue.push_back(child);
                }
            }
            assert_eq!(hop_counts, distances(&graph, source), "from {source}");
            assert_eq!(message_count + 1, hop_counts.len(), "one message per receiver");
            if graph.is_connected() {
                assert_eq!(hop_counts.len(), graph.len() as usize);
            }
        }
    }
}

#[test]
fn distances_do_not_depend_on_node_numbers() {
    let graph = random_graph(mean_degree(2.0), 80, 5);
    let key = RandomStreams::from_seed(1).stream(Purpose::Order);
    let mut new_numbers: Vec<u32> = (0..80).collect();
    new_numbers.sort_unstable_by_key(|&node| Permutation::new(key).rank(node));
    let renumbered: Vec<_> = graph.edges().map(|(a, b)| (new_numbers[a as usize], new_numbers[b as usize])).collect();
    let renumbered = Graph::new(80, &renumbered);
    let (mut routes, mut renumbered_routes) = (Routes::new(), Routes::new());
    for (from, &new_from) in new_numbers.iter().enumerate() {
        assert_eq!(graph.degree(NodeId(from as u32)), renumbered.degree(NodeId(new_from)));
        for (to, &new_to) in new_numbers.iter().enumerate() {
            let hops = routes.hops(&graph, NodeId(from as u32), NodeId(to as u32));
            assert_eq!(renumbered_routes.hops(&renumbered, NodeId(new_from), NodeId(new_to)), hops);
        }
    }
}

#[test]
fn routes_follow_the_new_graph_after_clearing() {
    let ring = make_graph(&Topology::Ring { reach: 1 }, 6, 0);
    let mut routes = Routes::new();
    let (source, target) = (NodeId(0), NodeId(2));
    assert_eq!((routes.next_hop(&ring, source, target), routes.hops(&ring, source, target)), (Some(NodeId(1)), Some(2)));
    let cut_ring = ring.with_changes(&[], &[(2, 1)]);
    routes.clear();
    assert_eq!((routes.next_hop(&cut_ring, source, target), routes.hops(&cut_ring, source, target)), (Some(NodeId(5)), Some(4)));
    let unconnected = cut_ring.with_changes(&[], &[(3, 4)]);
    routes.clear();
    assert_eq!((routes.next_hop(&unconnected, source, target), routes.hops(&unconnected, source, target)), (None, None));
    assert_eq!(routes.tree(&unconnected, source).children(target).len(), 0);
}
