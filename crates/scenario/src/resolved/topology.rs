//! Serializes a topology as JSON: a string if the topology has no options, otherwise an object.

use super::JsonTable;
use crate::text::schema::types::GROUP_LINKS;
use quorate_engine::topology::{EdgeDensity, RandomGraphModel, Topology};
use serde_json::{Value, json};

pub(crate) fn topology_json(topology: &Topology) -> Value {
    let options = match *topology {
        Topology::Mesh | Topology::Line => return topology.name().into(),
        Topology::Star { hub } => JsonTable::default().with("hub", hub.0),
        Topology::Tree { branching } => JsonTable::default().with("branching", branching),
        Topology::Ring { reach: neighbours_per_side } => JsonTable::default().with("reach", neighbours_per_side),
        Topology::Grid { columns, wraps } => JsonTable::default().with_some("columns", columns).with("wraps", wraps),
        Topology::TwoLevel { groups, gateways, inside: intra_group_links } => {
            let table = JsonTable::default().with("groups", groups).with("gateways", gateways);
            table.with("inside", (GROUP_LINKS.write)(&intra_group_links))
        }
        Topology::Random { model, connected, seed } => {
            // Scale-free graphs are always connected, so they have no `connected` option.
            let has_connected_option = !matches!(model, RandomGraphModel::ScaleFree { .. });
            random_graph_json(model).with_some("connected", has_connected_option.then_some(connected)).with_some("seed", seed)
        }
        Topology::Edges(ref edges) => {
            JsonTable::default().with("edges", edges.iter().map(|&(a, b)| json!([a, b])).collect::<Vec<_>>())
        }
    };
    JsonTable::default().with(topology.name(), options).into()
}

fn random_graph_json(model: RandomGraphModel) -> JsonTable {
    match model {
        RandomGraphModel::Regular { degree } => JsonTable::default().with("degree", degree),
        RandomGraphModel::ErdosRenyi(EdgeDensity::Probability(probability)) => {
            JsonTable::default().with("probability", probability.to_f64())
        }
        RandomGraphModel::ErdosRenyi(EdgeDensity::MeanDegree(mean)) => JsonTable::default().with("mean-degree", mean),
        RandomGraphModel::SmallWorld { degree, rewire } => {
            JsonTable::default().with("degree", degree).with("rewire", rewire.to_f64())
        }
        RandomGraphModel::ScaleFree { edges: edges_per_new_node } => JsonTable::default().with("edges", edges_per_new_node),
    }
}
