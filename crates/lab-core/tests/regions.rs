//! Tests that regions, `[[network.links]]` and moves between regions assign the expected link to each pair of nodes.

use crate::common::{parse_valid, parse_with_files, single_file};
use quorate_effort::sample;
use quorate_engine::id::NodeId;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Network, NetworkChange};
use quorate_engine::time::{MILLISECOND, SECOND};

const HEADER: &str = "schema = 1\nname = \"places\"\nduration = \"30s\"\n";

/// Parses [`HEADER`] followed by `text`, and returns the engine's network.
fn parse_network(text: &str) -> Network {
    parse_valid(format!("{HEADER}{text}\n[protocol.gossip]\n")).links
}

/// Returns `(latency in ms, class)` of the link between two nodes, before any move.
fn link(network: &Network, from: u32, to: u32) -> (u64, &str) {
    let site = |node| network.sites.members.iter().position(|members| members.contains(NodeId(node))).unwrap();
    let index = network.sites.between[site(from) * network.sites.members.len() + site(to)];
    let link = &network.links[index as usize];
    let Distribution::Constant { ns } = link.latency else { panic!("{link:?}") };
    (ns / MILLISECOND, &network.classes[usize::from(link.class)])
}

#[test]
fn links_are_assigned_and_shared_among_hundreds_of_regions() {
    let regions: String = (0..250).map(|node| format!("r{node} = {node}\n")).collect();
    let slow = "[[network.links]]\nname = \"slow\"\nbetween = [0, 1]\nlatency = \"3s\"\n";
    let network = parse_network(&format!("nodes = 250\n[regions]\n{regions}{slow}"));
    assert!(network.links.len() <= 4, "equal links must be shared: {}", network.links.len());
    for from in sample(5, 0..250) {
        for to in (0..250).filter(|to| *to != from) {
            // The sum is 1 only for the link between nodes 0 and 1.
            let expected = if from + to == 1 { (3_000, "slow") } else { (1, "between-regions") };
            assert_eq!(link(&network, from, to), expected, "{from} to {to}");
        }
    }
}

#[test]
fn a_matrix_value_for_a_region_applies_to_its_zones() {
    let network = parse_network(
        "nodes = 4\n[regions]\n\"eu/a\" = [0, 1]\n\"eu/b\" = 2\nus = 3\n[network]\nlatency = \"9ms\"\n[network.matrix]\n\
         regions = [\"eu\", \"eu/a\", \"us\"]\n\
         one-way = [[\"5ms\", \"-\", \"80ms\"], [\"-\", \"1ms\", \"-\"], [\"70ms\", \"60ms\", \"-\"]]\n",
    );
    assert_eq!(link(&network, 0, 1), (1, "in-zone"));
    assert_eq!(link(&network, 0, 2), (5, "in-region"), "both zones are in eu");
    // The matrix has no value from eu/a to us, so the opposite direction applies. Zone eu/b inherits the values of eu.
    assert_eq!((link(&network, 0, 3), link(&network, 3, 0)), ((60, "between-regions"), (60, "between-regions")));
    assert_eq!((link(&network, 2, 3), link(&network, 3, 2)), ((80, "between-regions"), (70, "between-regions")));
}

#[test]
fn the_first_matching_link_entry_wins() {
    let network = parse_network(
        "nodes = 6\n[regions]\neu = \"0..3\"\nus = \"3..6\"\n[network]\nlatency = \"2ms\"\nloss = 0.5\n\
         [[network.links]]\nname = \"one\"\nfrom = 0\nto = \"region:us\"\nlatency = \"7ms\"\n\
         [[network.links]]\nname = \"two\"\nbetween = [\"region:eu\", 3]\nloss = 0.25\n",
    );
    assert_eq!((link(&network, 0, 3), link(&network, 3, 0)), ((7, "one"), (2, "two")));
    assert_eq!((link(&network, 1, 3), link(&network, 1, 4)), ((2, "two"), (2, "between-regions")));
    let losses: Vec<f64> = network.links.iter().map(|link| link.loss.to_f64()).collect();
    assert!(losses.contains(&0.25) && losses.contains(&0.5));
}

#[test]
fn the_latest_active_move_applies() {
    let network = parse_network(
        "nodes = 4\n[regions]\neu = 0\nus = 1\nasia = [2, 3]\n\
         [[network.changes]]\nat = \"2s\"\nfor = \"4s\"\nmove = { nodes = 0, to = \"us\" }\n\
         [[network.changes]]\nat = \"4s\"\nfor = \"10s\"\nmove = { nodes = 0, to = \"asia\" }\n",
    );
    let site_of = |node| network.sites.members.iter().position(|members| members.contains(NodeId(node))).unwrap() as u16;
    let moves = network.changes.iter().map(|change| match &change.change {
        NetworkChange::Move(_, Some(site)) => (change.at.0 / SECOND, *site),
        other => panic!("{other:?}"),
    });
    let (eu, us, asia) = (site_of(0), site_of(1), site_of(2));
    assert_eq!(moves.collect::<Vec<(u64, u16)>>(), [(2, us), (4, asia), (6, asia), (14, eu)]);
}

#[test]
fn a_matrix_can_have_a_byte_order_mark_quotes_and_capitals() {
    let text =
        format!("{HEADER}nodes = 2\n[protocol.gossip]\n[regions]\neu = 0\nus = 1\n[network]\nmatrix = {{ file = \"m.csv\" }}\n");
    let matrix = "\u{feff}\"RTT ms\",\"eu\",\"us\"\r\n\"eu\",\"\",\"80.5\"\r\nus,,\r\n";
    let plan = parse_with_files(text, &[], &single_file("m.csv", matrix)).unwrap();
    assert_eq!(plan.network.matrix.unwrap().one_way[1][0], Some(Distribution::Constant { ns: 40_250_000 }));
}
