//! Tests that every topology syntax parses to the expected topology and round-trips.

use crate::common::{TYPICAL, assert_round_trips, parse_scenario, parse_valid};
use quorate_engine::id::NodeId;
use quorate_engine::random::Probability;
use quorate_engine::topology::{EdgeDensity, GroupLinks, RandomGraphModel, Topology};

/// Returns the example scenario with its topology replaced.
fn example_with(topology: &str) -> String {
    TYPICAL.replace("topology = \"mesh\"", &format!("topology = {topology}"))
}

/// Asserts that the TOML value `text` parses to `expected` and is serialised as `expected_json`.
fn check(text: &str, expected: &Topology, expected_json: &str) {
    let plan = parse_valid(example_with(text));
    assert_eq!(&plan.network.topology, expected, "{text}");
    assert_eq!(plan.to_json()["network"]["topology"].to_string(), expected_json, "{text}");
    assert_round_trips(&plan);
}

fn random_graph(model: RandomGraphModel, connected: bool, seed: Option<u64>) -> Topology {
    Topology::Random { model, connected, seed }
}

#[test]
fn deterministic_topologies_parse_and_round_trip() {
    check("\"mesh\"", &Topology::Mesh, r#""mesh""#);
    check("{ mesh = {} }", &Topology::Mesh, r#""mesh""#);
    check("\"line\"", &Topology::Line, r#""line""#);
    check("\"star\"", &Topology::Star { hub: NodeId(0) }, r#"{"star":{"hub":0}}"#);
    check("{ star = { hub = 99 } }", &Topology::Star { hub: NodeId(99) }, r#"{"star":{"hub":99}}"#);
    check("\"tree\"", &Topology::Tree { branching: 2 }, r#"{"tree":{"branching":2}}"#);
    check("{ tree = { branching = 9 } }", &Topology::Tree { branching: 9 }, r#"{"tree":{"branching":9}}"#);
    check("\"ring\"", &Topology::Ring { reach: 1 }, r#"{"ring":{"reach":1}}"#);
    check("{ ring = { reach = 50 } }", &Topology::Ring { reach: 50 }, r#"{"ring":{"reach":50}}"#);
    check("\"grid\"", &Topology::Grid { columns: None, wraps: false }, r#"{"grid":{"wraps":false}}"#);
    let torus = Topology::Grid { columns: Some(20), wraps: true };
    check("{ grid = { columns = 20, wraps = true } }", &torus, r#"{"grid":{"columns":20,"wraps":true}}"#);
    check(
        "{ two-level = { groups = 5 } }",
        &Topology::TwoLevel { groups: 5, gateways: 1, inside: GroupLinks::Mesh },
        r#"{"two-level":{"groups":5,"gateways":1,"inside":"mesh"}}"#,
    );
    check(
        "{ two-level = { groups = 5, gateways = 2, inside = \"star\" } }",
        &Topology::TwoLevel { groups: 5, gateways: 2, inside: GroupLinks::Star },
        r#"{"two-level":{"groups":5,"gateways":2,"inside":"star"}}"#,
    );
    let edges = Topology::Edges([(0, 1), (99, 2)].into());
    check("{ edge-list = { edges = [[0, 1], [99, 2]] } }", &edges, r#"{"edge-list":{"edges":[[0,1],[99,2]]}}"#);
}

#[test]
fn random_topologies_parse_and_round_trip() {
    check(
        "{ random-regular = { degree = 4 } }",
        &random_graph(RandomGraphModel::Regular { degree: 4 }, true, None),
        r#"{"random-regular":{"degree":4,"connected":true}}"#,
    );
    check(
        "{ random-regular = { degree = 1, connected = false, seed = 7 } }",
        &random_graph(RandomGraphModel::Regular { degree: 1 }, false, Some(7)),
        r#"{"random-regular":{"degree":1,"connected":false,"seed":7}}"#,
    );
    let probability = Probability::from_f64(0.1).unwrap();
    check(
        "{ erdos-renyi = { probability = 0.1 } }",
        &random_graph(RandomGraphModel::ErdosRenyi(EdgeDensity::Probability(probability)), false, None),
        r#"{"erdos-renyi":{"probability":0.1,"connected":false}}"#,
    );
    check(
        "{ erdos-renyi = { mean-degree = 5, connected = true } }",
        &random_graph(RandomGraphModel::ErdosRenyi(EdgeDensity::MeanDegree(5.0)), true, None),
        r#"{"erdos-renyi":{"mean-degree":5.0,"connected":true}}"#,
    );
    check(
        "{ small-world = { degree = 6, rewire = 0.1 } }",
        &random_graph(RandomGraphModel::SmallWorld { degree: 6, rewire: probability }, true, None),
        r#"{"small-world":{"degree":6,"rewire":0.1,"connected":true}}"#,
    );
    check(
        "{ scale-free = { edges = 3, seed = 1 } }",
        &random_graph(RandomGraphModel::ScaleFree { edges: 3 }, true, Some(1)),
        r#"{"scale-free":{"edges":3,"seed":1}}"#,
    );
}

#[test]
fn a_topology_can_have_its_own_section() {
    let text = example_with("3").replace("topology = 3", "") + "[network.topology.small-world]\ndegree = 6\nrewire = 0.1\n";
    let small_world = example_with("{ small-world = { degree = 6, rewire = 0.1 } }");
    assert_eq!(parse_valid(text).network.topology, parse_valid(small_world).network.topology);
    let plan = parse_scenario(TYPICAL, &["network.topology=ring"]).unwrap();
    assert_eq!(plan.network.topology, Topology::Ring { reach: 1 });
}
