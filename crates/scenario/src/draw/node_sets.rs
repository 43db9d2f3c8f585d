//! Makes the sets of nodes in a scenario's JSON follow a new number of nodes.

use crate::resolved::{as_list, nodes_json};
use crate::text::schema::types::ValueType;
use crate::text::schema::{Key, SCENARIO, ValueShape};
use quorate_engine::Roles;
use quorate_engine::id::NodeSet;
use serde_json::Value;

/// Keeps the parser from taking groups of single nodes for sizes, if they add up to the new number of nodes.
pub(super) fn spell_as_lists(document: &mut Value) {
    let wrap = |set: &mut Value| *set = as_list(set.take());
    for section in ["regions", "roles"] {
        document.get_mut(section).and_then(Value::as_object_mut).into_iter().flat_map(|table| table.values_mut()).for_each(wrap);
    }
    for fault in document.get_mut("faults").and_then(Value::as_array_mut).into_iter().flatten() {
        fault.pointer_mut("/partition/groups").and_then(Value::as_array_mut).into_iter().flatten().for_each(wrap);
    }
}

/// A range that ends with the last node keeps doing so.
pub(super) fn follow_size(document: &mut Value, old_count: u32, new_count: u64) {
    let old_end = format!("..{old_count}");
    let mut resize = |set: &mut Value| {
        if let Some(start) = set.as_str().and_then(|range| range.strip_suffix(&old_end)) {
            *set = format!("{start}..{new_count}").into();
        }
    };
    for section in ["regions", "roles"] {
        let sets = document.get_mut(section).and_then(Value::as_object_mut).into_iter().flat_map(|table| table.values_mut());
        sets.for_each(|set| visit_items(set, &mut resize));
    }
    visit_sets(document, SCENARIO, &mut resize);
    document.get_mut("nemesis").into_iter().for_each(|nemesis| resize_counts(nemesis, old_count.into(), new_count));
}

/// A nemesis that spares a majority still does, and a pattern that strikes all nodes too.
fn resize_counts(nemesis: &mut Value, old_count: u64, new_count: u64) {
    if let Some(spare) = nemesis["spare"].as_u64().filter(|spare| 2 * spare < old_count) {
        nemesis["spare"] = spare.min(new_count.saturating_sub(1) / 2).into();
    }
    for patterns in nemesis.as_object_mut().into_iter().flat_map(|table| table.values_mut()) {
        visit_items(patterns, &mut |pattern| {
            pattern.get_mut("count").filter(|count| **count == old_count).into_iter().for_each(|count| *count = new_count.into());
        });
    }
}

/// Leaves the nodes to the protocol's options, and names the sets that are all nodes or those of a role.
pub(super) fn follow_roles(document: &mut Value, roles: &Roles, node_count: u32) {
    let of_roles = roles.iter().map(|(role, nodes)| (nodes_json(nodes), format!("role:{role}")));
    let names: Vec<(Value, String)> =
        [(nodes_json(&NodeSet::range(0, node_count)), "all".to_string())].into_iter().chain(of_roles).collect();
    visit_sets(document, SCENARIO, &mut |set| {
        if let Some((_, name)) = names.iter().find(|(nodes, _)| nodes == set) {
            *set = name.as_str().into();
        }
    });
    document["nodes"] = "auto".into();
    document.as_object_mut().and_then(|table| table.shift_remove("roles"));
}

/// Visits each number and range in the values that the schema declares as sets of nodes.
fn visit_sets(value: &mut Value, keys: &[Key], visit: &mut dyn FnMut(&mut Value)) {
    if let Value::Array(tables) = value {
        return tables.iter_mut().for_each(|table| visit_sets(table, keys, visit));
    }
    for key in keys {
        let Some(child) = value.get_mut(key.name) else { continue };
        if !child.is_object() && takes_sets(key.takes.values) {
            visit_items(child, visit);
        } else if let ValueShape::Table(inner)
        | ValueShape::Tables(inner)
        | ValueShape::TableOrTables(inner)
        | ValueShape::ValueOrTable(inner) = key.shape
        {
            visit_sets(child, inner, visit);
        }
    }
}

fn visit_items(set: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    match set {
        Value::Array(items) => items.iter_mut().for_each(|item| visit_items(item, visit)),
        _ => visit(set),
    }
}

fn takes_sets(values: ValueType) -> bool {
    match values {
        ValueType::Set | ValueType::Nodes => true,
        ValueType::Pair(item) | ValueType::List(item) => takes_sets(*item),
        ValueType::OneOf(alternatives) => alternatives.iter().any(|alternative| takes_sets(alternative.values)),
        _ => false,
    }
}
