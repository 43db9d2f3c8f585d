//! Serializes the entries of `[[workload.clients]]` (client populations) as JSON, with all defaults filled in.

use super::request_trace::trace_json;
use super::{JsonTable, nodes_json};
use crate::plan::PopulationEntry;
use crate::text::latency::random_duration_json;
use crate::text::schema::workload::{ASK, CLIENTS, MIX};
use crate::units::{Rate, format_rate};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Settings;
use quorate_engine::time::format_duration;
use quorate_engine::workload::{AdminCommand, ClientOperation, KeyDistribution, ListedOperation, LoadModel, Population};
use serde_json::{Value, json};

pub(super) fn population_json(entry: &PopulationEntry, settings: &Settings, bodies: &[Value]) -> Value {
    let population = &entry.population;
    let table = JsonTable::default()
        .with_some("name", entry.name.as_deref())
        .with_some("odds", (!entry.odds.is_always()).then(|| entry.odds.to_f64()))
        .with("count", population.clients)
        .with("homes", nodes_json(&population.homes));
    let table = match &population.load_model {
        LoadModel::Listed { operations } => {
            table.with("sends", operations.iter().map(|listed| listed_operation_json(listed, bodies)).collect::<Vec<_>>())
        }
        load_model => with_generator_keys(table, population, load_model, settings)
            .with_some("one-at-a-time", population.is_one_at_a_time.then_some(true)),
    };
    table.with_section(&CLIENTS, population).into()
}

/// Adds the keys that apply only to clients that generate operations, as opposed to sending a fixed list.
fn with_generator_keys(table: JsonTable, population: &Population, load_model: &LoadModel, settings: &Settings) -> JsonTable {
    let trace = settings.request_trace(population);
    let table = table
        .with("at", format_duration(population.from.0))
        .with("until", format_duration(population.until.0))
        .with_some("operations", population.operations);
    let table = match load_model {
        _ if trace.is_some_and(|trace| !trace.times.is_empty()) => table,
        LoadModel::Open { interval } => match interval.distribution() {
            Distribution::Exponential { mean_ns } => table.with("rate", format_rate(Rate { count: 1, period: *mean_ns })),
            _ => table.with("every", random_duration_json(interval)),
        },
        LoadModel::Closed { think_time } => table.with("think", random_duration_json(think_time)),
        LoadModel::Listed { .. } => table,
    };
    let keys = if population.has_fresh_keys { "fresh".into() } else { keys_json(&population.keys, population.first_key) };
    table
        .with_some("trace", trace.map(|trace| trace_json(trace)))
        .with_some("mix", trace.is_none_or(|trace| trace.operations.is_empty()).then(|| (MIX.write)(&population.mix)))
        .with_some("keys", trace.is_none_or(|trace| trace.keys.is_empty()).then_some(keys))
        .with_key(&ASK, &population.replica_choice)
}

fn listed_operation_json(listed: &ListedOperation, bodies: &[Value]) -> Value {
    let table =
        JsonTable::default().with("at", format_duration(listed.at.0)).with("client", listed.client).with("to", listed.to.0);
    let first_node = |nodes: &NodeSet| nodes.iter().next().map(|node| node.0);
    let table = match &listed.operation {
        ClientOperation::Read { key } => table.with("read", *key),
        ClientOperation::Update { key, .. } => table.with("update", *key),
        ClientOperation::Body { index, is_read } => {
            table.with(if *is_read { "read" } else { "update" }, bodies[*index as usize].clone())
        }
        ClientOperation::Remove { key, .. } => table.with("remove", *key),
        ClientOperation::CompareAndSet { key, .. } => table.with("cas", *key),
        ClientOperation::Acquire { key, .. } => table.with("lock", *key),
        ClientOperation::Transaction(parts) => {
            let access_json = |part: &ClientOperation| match part {
                ClientOperation::Read { key } => json!({ "read": key }),
                ClientOperation::Update { key, .. } => json!({ "update": key }),
                other => unreachable!("a listed transaction cannot contain {}", other.name()),
            };
            table.with("transaction", parts.iter().map(access_json).collect::<Vec<_>>())
        }
        ClientOperation::Administer(AdminCommand::AddMembers(nodes)) => table.with("join", first_node(nodes)),
        ClientOperation::Administer(AdminCommand::RemoveMembers(nodes)) => table.with("leave", first_node(nodes)),
        ClientOperation::Administer(AdminCommand::TransferLeadership(node)) => table.with("lead", node.0),
        other => unreachable!("a list of operations cannot contain {}", other.name()),
    };
    table.into()
}

pub(crate) fn keys_json(keys: &KeyDistribution, first_key: u32) -> Value {
    let (count, skew) = match keys {
        KeyDistribution::Uniform { keys } if first_key == 0 => return (*keys).into(),
        KeyDistribution::Uniform { keys } => (*keys, None),
        KeyDistribution::Zipf(zipf) => (zipf.keys(), Some(zipf.skew())),
    };
    JsonTable::default()
        .with("count", count)
        .with_some("first", (first_key > 0).then_some(first_key))
        .with_some("zipf", skew)
        .into()
}
