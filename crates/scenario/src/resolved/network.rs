//! Serializes `[network]` as JSON.

use super::topology::topology_json;
use super::{JsonTable, items_and_nodes_json, nodes_json};
use crate::plan::{ChangeEntry, ChangeKind, LinkEntry, LinkSelection, Matrix, NetworkPlan, NodeSelection, Plan};
use crate::text::latency::{latency_json, random_duration_json};
use crate::text::network::bandwidth_json;
use crate::text::schema::network::{LINKS, NETWORK_SECTION};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Settings;
use quorate_engine::time::format_duration;
use serde_json::{Value, json};

pub(super) fn network_json(plan: &Plan) -> JsonTable {
    let (network, settings, shared) = (&plan.network, &plan.settings, &plan.shared_bandwidths);
    let entry_json = |entry: &LinkEntry| {
        link_entry_json(entry, settings).with_some("shared-bandwidth", shared.by_name.get(&entry.name).map(bandwidth_json))
    };
    let NetworkPlan { topology, matrix, links, changes, .. } = network;
    JsonTable::default()
        .with("topology", topology_json(topology))
        // Shrinking may have removed the packets, the regions or the links with TCP.
        .with_items("priorities", settings.priorities.iter().copied().filter(|_| network.has_tcp()))
        .with_some("loss-per", (plan.links.loses_packets && network.has_packets()).then_some("packet"))
        .with_some("region-bandwidth", shared.between_regions.as_ref().filter(|_| !plan.regions.is_empty()).map(bandwidth_json))
        .with_entries("delay-by-kind", settings.delays_by_kind.iter().map(|(kind, delay)| (kind, random_duration_json(delay))))
        .with_some("matrix", matrix.as_ref().map(matrix_json))
        .with_items("links", links.iter().map(entry_json))
        .with_items("changes", changes.iter().map(change_json))
        .with_section(&NETWORK_SECTION, network)
        .with_section(&NETWORK_SECTION.settings(), settings)
}

fn matrix_json(matrix: &Matrix) -> JsonTable {
    let cell_json = |cell: &Option<Distribution>| cell.as_ref().map_or("-".into(), latency_json);
    let row_json = |row: &Vec<_>| -> Value { row.iter().map(cell_json).collect() };
    JsonTable::default()
        .with("regions", matrix.regions.clone())
        .with("one-way", matrix.one_way.iter().map(row_json).collect::<Vec<_>>())
}

fn link_entry_json(entry: &LinkEntry, settings: &Settings) -> JsonTable {
    let table = JsonTable::default().with("name", entry.name.as_str());
    let table = match &entry.ends {
        LinkSelection::OneWay(first, second) => table.with("from", selection_json(first)).with("to", selection_json(second)),
        LinkSelection::Between(first, second) => table.with("between", json!([selection_json(first), selection_json(second)])),
        LinkSelection::Within(selection) => table.with("within", selection_json(selection)),
    };
    table.with_section(&LINKS, &entry.options).with_some("ordered", settings.ordered_classes.get(&entry.name).copied())
}

/// Serializes the selected regions and node numbers as a list, or as a bare item if there is only one.
fn selection_json(selection: &NodeSelection) -> Value {
    let regions = selection.regions.iter().map(|name| format!("region:{name}").into());
    items_and_nodes_json(regions.collect(), &selection.nodes)
}

fn change_json(entry: &ChangeEntry) -> JsonTable {
    let table =
        JsonTable::default().with("at", format_duration(entry.at.0)).with_some("for", entry.duration.map(format_duration));
    let pairs_json = |pairs: &[(u32, u32)]| pairs.iter().map(|&(a, b)| json!([a, b])).collect::<Vec<_>>();
    match &entry.change {
        ChangeKind::Add(links) => table.with("add", pairs_json(links)),
        ChangeKind::Remove(links) => table.with("remove", pairs_json(links)),
        ChangeKind::Attach(set, to) => table.with("attach", json!({ "nodes": nodes_json(set), "to": nodes_json(to) })),
        ChangeKind::Move(set, to) => table.with("move", json!({ "nodes": nodes_json(set), "to": to })),
    }
}
