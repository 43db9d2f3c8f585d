//! Golden graphs: digests of the edges for fixed seeds. If a test fails, all published results with such a topology change;
//! update the digests only with a documented reason.

use super::{make_graph, mean_degree, random_graph};
use quorate_engine::NodeId;
use quorate_engine::random::{Hasher64, Probability};
use quorate_engine::topology::{EdgeDensity, Graph, GroupLinks, RandomGraphModel, Topology};

fn edge_digest(graph: &Graph) -> u64 {
    let mut hasher = Hasher64::default();
    graph.edges().for_each(|(a, b)| hasher.write_u64(u64::from(a) << 32 | u64::from(b)));
    hasher.finish64()
}

/// Compares digests. If they differ, prints the new ones.
fn check_digests(actual: &[u64], expected: &[u64]) {
    let formatted: Vec<String> = actual.iter().map(|digest| format!("{digest:#018x}")).collect();
    assert_eq!(actual, expected, "the digests are now {}", formatted.join(", "));
}

#[test]
fn random_graphs_match_golden_values() {
    let rewire = Probability::from_f64(0.1).unwrap();
    let graphs = [
        random_graph(RandomGraphModel::Regular { degree: 3 }, 1_000, 42),
        random_graph(RandomGraphModel::Regular { degree: 40 }, 64, 42),
        random_graph(RandomGraphModel::Regular { degree: 30 }, 64, 7),
        random_graph(RandomGraphModel::ErdosRenyi(EdgeDensity::Probability(rewire)), 300, 42),
        random_graph(mean_degree(5.0), 10_000, 7),
        random_graph(RandomGraphModel::SmallWorld { degree: 6, rewire }, 1_000, 42),
        random_graph(RandomGraphModel::SmallWorld { degree: 4, rewire: Probability::always() }, 1_000, 7),
        random_graph(RandomGraphModel::ScaleFree { edges: 1 }, 1_000, 42),
        random_graph(RandomGraphModel::ScaleFree { edges: 4 }, 1_000, 7),
    ];
    check_digests(&graphs.map(|graph| edge_digest(&graph)), &RANDOM_DIGESTS);
}

const RANDOM_DIGESTS: [u64; 9] = [
    0x00b3_a259_c630_2544,
    0x8cdd_8adf_eb65_db61,
    0xda47_78a9_072d_ac01,
    0x7d13_4b43_470f_656e,
    0x29aa_aff2_18dc_30f8,
    0x6711_a2b0_2c55_db36,
    0x21e4_3d99_cea9_dbe7,
    0x74de_d134_4937_316f,
    0x799c_ad27_0049_da50,
];

#[test]
fn fixed_graphs_match_golden_values() {
    let topologies = [
        Topology::Star { hub: NodeId(7) },
        Topology::Tree { branching: 3 },
        Topology::Ring { reach: 3 },
        Topology::Line,
        Topology::Grid { columns: None, wraps: true },
        Topology::TwoLevel { groups: 7, gateways: 2, inside: GroupLinks::Mesh },
    ];
    check_digests(&topologies.map(|topology| edge_digest(&make_graph(&topology, 100, 0))), &FIXED_DIGESTS);
}

const FIXED_DIGESTS: [u64; 6] = [
    0x1d5e_2cde_e624_0a37,
    0xf00f_81f6_ec79_55ae,
    0x3b71_8958_d212_b47e,
    0xcbcb_301d_9e7e_c7f0,
    0x0aee_1615_b5aa_1d87,
    0xf6fe_3949_9568_e629,
];
