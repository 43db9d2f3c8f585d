//! Tests the exact links of deterministic topologies.

use super::{degrees_of, edges_of, make_graph};
use quorate_effort::effort;
use quorate_engine::NodeId;
use quorate_engine::topology::{GroupLinks, Topology};

#[test]
fn a_mesh_needs_no_graph() {
    assert_eq!(Topology::default(), Topology::Mesh);
    assert_eq!(Topology::Mesh.graph(1_000_000_000, 1), Ok(None));
}

#[test]
fn stars_link_all_nodes_to_the_hub() {
    let star = make_graph(&Topology::Star { hub: NodeId(2) }, 5, 0);
    assert_eq!(edges_of(&star), [(0, 2), (1, 2), (2, 3), (2, 4)]);
    assert_eq!(degrees_of(&star), [1, 1, 4, 1, 1]);
}

#[test]
fn trees_are_filled_level_by_level() {
    let tree = make_graph(&Topology::Tree { branching: 3 }, 9, 0);
    assert_eq!(edges_of(&tree), [(0, 1), (0, 2), (0, 3), (1, 4), (1, 5), (1, 6), (2, 7), (2, 8)]);
    assert_eq!(degrees_of(&tree), [3, 4, 3, 1, 1, 1, 1, 1, 1]);
    let path = make_graph(&Topology::Tree { branching: 1 }, 7, 0);
    assert_eq!(edges_of(&path), edges_of(&make_graph(&Topology::Line, 7, 0)));
}

#[test]
fn rings_link_nodes_within_their_reach() {
    for (nodes, reach) in [(7, 1), (7, 2), (7, 3), (100, 10), (8, 3)] {
        let ring = make_graph(&Topology::Ring { reach }, nodes, 0);
        assert_eq!(degrees_of(&ring), vec![2 * reach; nodes as usize], "{nodes} with reach {reach}");
        for left in 0..nodes {
            for right in 0..nodes {
                let distance = left.abs_diff(right).min(nodes - left.abs_diff(right));
                let is_linked = ring.has_edge(NodeId(left), NodeId(right));
                assert_eq!(is_linked, (1..=reach).contains(&distance), "{left}, {right} of {nodes}");
            }
        }
    }
    // Half way round the ring, both directions lead to the same node.
    assert_eq!(degrees_of(&make_graph(&Topology::Ring { reach: 4 }, 8, 0)), [7; 8]);
}

#[test]
fn lines_have_two_ends() {
    assert_eq!(degrees_of(&make_graph(&Topology::Line, 6, 0)), [1, 2, 2, 2, 2, 1]);
}

#[test]
fn grids_have_corners_but_tori_have_none() {
    let grid = make_graph(&Topology::Grid { columns: Some(4), wraps: false }, 12, 0);
    #[rustfmt::skip]
    assert_eq!(degrees_of(&grid), [
        2, 3, 3, 2,
        3, 4, 4, 3,
        2, 3, 3, 2,
    ]);
    let torus = make_graph(&Topology::Grid { columns: Some(4), wraps: true }, 12, 0);
    assert_eq!(degrees_of(&torus), [4; 12]);
    assert!(torus.has_edge(NodeId(0), NodeId(3)) && torus.has_edge(NodeId(1), NodeId(9)));
}

#[test]
fn the_last_row_of_a_grid_can_be_shorter() {
    let grid = make_graph(&Topology::Grid { columns: Some(3), wraps: false }, 8, 0);
    #[rustfmt::skip]
    assert_eq!(degrees_of(&grid), [
        2, 3, 2,
        3, 4, 2,
        2, 2,
    ]);
    // Each column wraps at its own end. The two nodes of the last row are linked only once.
    let torus = make_graph(&Topology::Grid { columns: Some(3), wraps: true }, 8, 0);
    #[rustfmt::skip]
    assert_eq!(degrees_of(&torus), [
        4, 4, 3,
        4, 4, 3,
        3, 3,
    ]);
}

#[test]
fn grids_are_nearly_square_by_default() {
    for (nodes, columns) in
        [(1, 1), (2, 2), (3, 2), (4, 2), (5, 3), (9, 3), (10, 4), (12, 4), effort((10_000, 100), (1_000_000, 1_000))]
    {
        let square = make_graph(&Topology::Grid { columns: None, wraps: false }, nodes, 0);
        assert_eq!(square, make_graph(&Topology::Grid { columns: Some(columns), wraps: false }, nodes, 0), "{nodes}");
    }
}

#[test]
fn groups_are_linked_by_their_gateways() {
    let two_level = |gateways, inside| make_graph(&Topology::TwoLevel { groups: 3, gateways, inside }, 10, 0);
    // The groups are 0..3, 3..6 and 6..10.
    let one_gateway = two_level(1, GroupLinks::Mesh);
    assert_eq!(degrees_of(&one_gateway), [4, 2, 2, 4, 2, 2, 5, 3, 3, 3]);
    assert_eq!([(0, 3), (3, 6), (2, 3)].map(|(a, b)| one_gateway.has_edge(NodeId(a), NodeId(b))), [true, true, false]);
    let two_gateways = two_level(2, GroupLinks::Mesh);
    assert_eq!(degrees_of(&two_gateways), [6, 6, 2, 6, 6, 2, 7, 7, 3, 3]);
    let star_groups = two_level(2, GroupLinks::Star);
    assert_eq!(degrees_of(&star_groups), [6, 6, 2, 6, 6, 2, 7, 7, 2, 2]);
    assert!(!star_groups.has_edge(NodeId(8), NodeId(9)) && two_gateways.has_edge(NodeId(8), NodeId(9)));
    let single_group = make_graph(&Topology::TwoLevel { groups: 1, gateways: 1, inside: GroupLinks::Mesh }, 5, 0);
    assert_eq!(degrees_of(&single_group), [4; 5]);
    let groups_of_one = make_graph(&Topology::TwoLevel { groups: 5, gateways: 1, inside: GroupLinks::Star }, 5, 0);
    assert_eq!(degrees_of(&groups_of_one), [4; 5]);
}

#[test]
fn edge_lists_give_exactly_their_edges() {
    let list = make_graph(&Topology::Edges([(3, 1), (0, 3), (1, 2)].into()), 5, 0);
    assert_eq!(edges_of(&list), [(0, 3), (1, 2), (1, 3)]);
    assert!(!list.is_connected());
}
