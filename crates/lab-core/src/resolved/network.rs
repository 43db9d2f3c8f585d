//! Serializes `[network]` as JSON.

use super::latency::{latency_json, random_duration_json};
use super::topology::topology_json;
use super::{JsonTable, items_and_nodes_json, nodes_json};
use crate::plan::{ChangeEntry, ChangeKind, LinkEntry, LinkSelection, Matrix, NetworkPlan, NodeSelection};
use crate::text::schema::words::{ROUTINGS, keyword_for};
use quorate_engine::fault::{BurstLoss, Corruption};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Bandwidth, Packets, Reordering, Settings};
use quorate_engine::time::format_duration;
use serde_json::{Value, json};

pub(super) fn network_json(network: &NetworkPlan, settings: &Settings) -> JsonTable {
    let NetworkPlan { topology, routing, link, client_latency, matrix, links, changes } = network;
    JsonTable::default()
        .with("topology", topology_json(topology))
        .with("routing", keyword_for(ROUTINGS, *routing))
        .with("latency", latency_json(&link.latency))
        .with("loss", link.loss.to_f64())
        .with("duplication", link.duplication.to_f64())
        .with_some("reordering", link.reordering.as_ref().map(reordering_json))
        .with_some("bursts", link.bursts.as_ref().map(bursts_json))
        .with_some("corruption", link.corruption.as_ref().map(corruption_json))
        .with_some("bandwidth", link.bandwidth.as_ref().map(bandwidth_json))
        .with_some("packets", link.packets.as_ref().map(packets_json))
        .with_some("ordered", settings.ordered_links.then_some(true))
        .with_entries("delay-by-kind", settings.delays_by_kind.iter().map(|(kind, delay)| (kind, random_duration_json(delay))))
        .with_some("client-latency", client_latency.as_ref().map(random_duration_json))
        .with_some("matrix", matrix.as_ref().map(matrix_json))
        .with_items("links", links.iter().map(|entry| link_entry_json(entry, settings)))
        .with_items("changes", changes.iter().map(change_json))
}

pub(super) fn reordering_json(reordering: &Reordering) -> JsonTable {
    JsonTable::default()
        .with("probability", reordering.probability.to_f64())
        .with("extra", random_duration_json(&reordering.extra))
}

pub(super) fn bursts_json(bursts: &BurstLoss) -> JsonTable {
    JsonTable::default()
        .with("begin", bursts.good_to_bad.to_f64())
        .with("end", bursts.bad_to_good.to_f64())
        .with("loss-good", bursts.loss_good.to_f64())
        .with("loss-bad", bursts.loss_bad.to_f64())
}

pub(super) fn corruption_json(corruption: &Corruption) -> JsonTable {
    JsonTable::default().with("probability", corruption.probability.to_f64()).with("undetected", corruption.undetected.to_f64())
}

pub(super) fn bandwidth_json(bandwidth: &Bandwidth) -> Value {
    let rate = format!("{}B/s", bandwidth.bytes_per_second);
    match bandwidth.queue_bytes {
        None => rate.into(),
        Some(queue) => json!({ "rate": rate, "queue": format!("{queue}B") }),
    }
}

fn packets_json(packets: &Packets) -> Value {
    json!({ "payload": format!("{}B", packets.payload_bytes), "header": format!("{}B", packets.header_bytes) })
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
    let options = &entry.options;
    table
        .with_some("latency", options.latency.as_ref().map(latency_json))
        .with_some("loss", options.loss.map(|loss| loss.to_f64()))
        .with_some("duplication", options.duplication.map(|duplication| duplication.to_f64()))
        .with_some("reordering", options.reordering.as_ref().map(reordering_json))
        .with_some("bursts", options.bursts.as_ref().map(bursts_json))
        .with_some("corruption", options.corruption.as_ref().map(corruption_json))
        .with_some("bandwidth", options.bandwidth.as_ref().map(bandwidth_json))
        .with_some("packets", options.packets.as_ref().map(packets_json))
        .with_some("ordered", settings.ordered_classes.get(&entry.name).copied())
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
