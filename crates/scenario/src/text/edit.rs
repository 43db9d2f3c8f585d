//! Replaces single values of a valid plan, with the readers and limits of their keys. The result equals that of parsing the changed
//! scenario, provided that no expression reads the keys, and that the protocol is compiled in and replays no trace.

use super::clients::{client_rtt, edit_population, estimate_operations};
use super::json::tree_of;
use super::protocol::parse_option;
use super::schema::network::NETWORK_SECTION;
use super::spanned_value::SpannedValue;
use super::topology::parse_topology;
use super::with_empty_context;
use super::workload::check_operation_count;
use crate::document::Step;
use crate::plan::{Plan, engine_network};
use quorate_engine::setup::Network;
use quorate_harness::options::Field;
use serde_json::{Value, json};

/// A key whose value no other key depends on.
#[derive(Clone, Copy)]
pub(crate) enum EditableKey {
    /// With its path below the protocol's table.
    Option(&'static str, &'static Field),
    Network(&'static str),
    /// With the index of the group.
    Clients(usize, &'static str),
}

impl EditableKey {
    /// Recognises the keys of the network and of clients.
    pub(crate) fn at(path: &[Step]) -> Option<EditableKey> {
        let find = |key: &str, names: &[&'static str]| names.iter().copied().find(|name| *name == key);
        match path {
            [Step::Key(section), Step::Key(key)] if section == "network" => {
                find(key, &["topology", "latency", "loss", "duplication", "ordered"]).map(EditableKey::Network)
            }
            [Step::Key(section), Step::Key(list), Step::Index(index), Step::Key(key)]
                if section == "workload" && list == "clients" =>
            {
                find(key, &["count", "think", "every", "rate", "mix", "keys"]).map(|key| EditableKey::Clients(*index, key))
            }
            _ => None,
        }
    }
}

/// Returns `None` if a value is invalid, or if it needs the rest of the scenario, as a parameter does.
pub(crate) fn edit_plan(mut plan: Plan, edits: &[(EditableKey, &Value)]) -> Option<Plan> {
    for &(key, value) in edits {
        match key {
            EditableKey::Option(path, field) => {
                plan.options.set_value(path, read(value.clone(), |value| parse_option(value, field).ok())?);
            }
            EditableKey::Network(key) => read(json!({ key: value }), |table| edit_network(&mut plan, key, table))?,
            EditableKey::Clients(index, key) => read(json!({ key: value }), |table| edit_clients(&mut plan, index, key, table))?,
        }
    }
    if edits.iter().any(|(key, _)| matches!(key, EditableKey::Network(name) if *name != "ordered")) {
        let links = engine_network(&plan.network, &plan.regions, plan.nodes, &plan.shared_bandwidths).ok()?;
        plan.links = Network { loses_packets: plan.links.loses_packets, ..links };
    }
    let rtt = client_rtt(&plan.network);
    let estimates = plan.populations.iter().map(|entry| estimate_operations(&entry.population, None, rtt));
    check_operation_count(estimates.fold(plan.workload.len() as u64, u64::saturating_add), plan.nodes).ok()?;
    Some(plan)
}

fn read<T>(value: Value, reader: impl FnOnce(&SpannedValue<'_>) -> Option<T>) -> Option<T> {
    with_empty_context(&tree_of(value, &mut 0).ok()?, reader)
}

fn edit_network(plan: &mut Plan, key: &str, table: &SpannedValue<'_>) -> Option<()> {
    match key {
        // Changes of links are validated against the topology.
        "topology" if !plan.network.changes.is_empty() => return None,
        "topology" => plan.network.topology = parse_topology(&table.get(key)?, plan.nodes).ok()?.0,
        "ordered" => NETWORK_SECTION.settings().read_key(key, table, &mut plan.settings).ok()?,
        _ => NETWORK_SECTION.read_key(key, table, &mut plan.network).ok()?,
    }
    Some(())
}

fn edit_clients(plan: &mut Plan, index: usize, key: &str, table: &SpannedValue<'_>) -> Option<()> {
    let population = &mut plan.populations.get_mut(index)?.population;
    if key == "keys" && (population.first_key > 0 || population.has_fresh_keys) {
        return None;
    }
    edit_population(population, key, table, plan.nodes, plan.duration)
}
