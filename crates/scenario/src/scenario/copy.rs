//! Writes a copy of a scenario that behaves like the original, also under overrides. [`Plan::to_json`] cannot do that, because it
//! has a value wherever the original has an expression, a set such as `"all"`, or a default that follows another key.

use super::paths::{PathEdit, with_edits};
use crate::expect::{Proviso, Unchanged};
use crate::plan::Plan;
use crate::resolved::layout::format_scenario;
use crate::text::axes::{AXES, CASE, CASES, all_cases};
use crate::text::cells::source::{holds_rows, is_inline};
use crate::text::changes::is_neutral;
use crate::text::error::Errors;
use crate::text::protocol::{CHOICE_KEY, following_intervals};
use crate::text::proviso::split_proviso;
use crate::text::request_trace::is_trace_key;
use crate::text::schema::help::{child_keys, meaning_and_default};
use crate::text::schema::{Key, LATENCY, SCENARIO, ValueShape};
use crate::text::short_keys::with_full_keys;
use crate::text::tree::{self, Content, Position, SyntaxNode};
use crate::text::{Override, Source, parse_tree};
use serde_json::{Map, Value};

/// Formats the scenario as TOML, with its values as written, its constant defaults filled in, and the content of the files that it
/// includes. `plan` must be the result of parsing `source` with `overrides`.
///
/// # Errors
/// Fails if the syntax or an override is invalid.
pub fn with_defaults(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Result<String, Errors> {
    Ok(format_scenario(&copy_scenario(plan, &parse_tree(source, overrides)?)))
}

/// Like [`with_defaults`], for a cell whose table does not judge the file's expectations. If the cell changes the file, they do
/// not apply, except for the checks that `plan` still expects.
pub fn copy_for_cell(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Result<String, Errors> {
    let root = parse_tree(source, overrides)?;
    let mut scenario = copy_scenario(plan, &root);
    let keys = with_full_keys(&root, overrides).into_iter().map(|change| change.key);
    let changed: Vec<String> = keys.filter(|key| !is_neutral(key) || key == "variant").collect();
    let entries = root.get("expect").filter(|_| !changed.is_empty()).map_or(&[][..], SyntaxNode::entries);
    let proviso = Proviso { conditions: Vec::new(), unchanged: Some(Unchanged { except: Vec::new(), changed }) };
    for entry in entries {
        let is_judged = plan.expectations.iter().any(|kept| kept.name == entry.key && kept.claim.check().is_some());
        if let (Position::File(_), Content::Text(text), false) = (&entry.node.position, &entry.node.content, is_judged) {
            scenario["expect"][&entry.key] = proviso.after(split_proviso(text).map_or(text, |(claim, _)| claim)).into();
        }
    }
    Ok(format_scenario(&scenario))
}

fn copy_scenario(plan: &Plan, root: &SyntaxNode) -> Map<String, Value> {
    let mut resolved = plan.to_json();
    // The resolved scenario has an entry of clients in place of the requests under `workload.trace`.
    if plan.trace.is_none() && root.get("workload").is_some_and(|workload| workload.get("trace").is_some()) {
        let entry = resolved["workload"]["clients"].as_array_mut().and_then(Vec::pop);
        resolved["workload"]["trace"] = entry.map_or(Value::Null, |mut entry| entry["trace"].take());
    }
    // The resolved scenario lists the recorded outages after the faults that are written.
    let written_count =
        root.get("faults").map_or(0, |faults| if let Content::List(items) = &faults.content { items.len() } else { 1 });
    let faults = resolved["faults"].as_array_mut().filter(|faults| root.get("outages").is_some() && faults.len() > written_count);
    let outages = faults.map(|faults| faults.split_off(written_count));
    let mut scenario = copy_table(root, &resolved, SCENARIO);
    scenario.shift_remove("outages");
    // An interval that follows the round trip must do so in the copy too.
    for field in following_intervals(root, &plan.protocol) {
        scenario["protocol"][plan.protocol.name].as_object_mut().and_then(|options| options.shift_remove(field.name));
    }
    if let Some(outages) = outages {
        let faults = scenario.entry("faults").or_insert(Value::Null);
        *faults = faults.as_array().into_iter().flatten().cloned().chain(outages).collect();
    }
    // Only the resolved text says which keys have changed.
    for entry in &plan.set_aside {
        scenario["expect"][&entry.listed.name] = resolved["expect"][&entry.listed.name].clone();
    }
    // The copy has no axis, so it must name one by its full key.
    for (name, _) in plan.provisos.iter().filter(|(_, proviso)| proviso.unchanged.iter().any(Unchanged::excepts_axis)) {
        scenario["expect"][name] = resolved["expect"][name].clone();
    }
    // The copy is the chosen case alone.
    scenario.retain(|key, _| ![CASE, CASES, AXES].contains(&key.as_str()));
    if let Some(Value::Object(expect)) = scenario.get_mut("expect") {
        expect.retain(|name, _| !plan.comparisons_of_cases.contains(name));
    }
    // The copy writes every option and every override, which would change what `draw = true` stands for.
    if let Some(draws) = resolved.get("draw") {
        scenario.insert("draw".to_string(), draws.clone());
    }
    let written_matrix = root.get("network").and_then(|network| network.get("matrix"));
    // The rows of a matrix file can define the regions. A built-in matrix does so in the copy too, for any number of nodes.
    if let Some(regions) = resolved.get("regions").filter(|_| written_matrix.is_none_or(|matrix| matrix.get("name").is_none())) {
        scenario.entry("regions").or_insert_with(|| regions.clone());
    }
    // The edges of a graph file can add entries to those that are written.
    let written_links = root.get("network").and_then(|network| network.get("links"));
    if let Some(all_links) = resolved["network"]["links"].as_array().filter(|links| !links.is_empty()) {
        let mut links = match (written_links, scenario["network"]["links"].take()) {
            (None, _) => Vec::new(),
            (_, Value::Array(copied)) => copied,
            (_, copied) => vec![copied],
        };
        links.extend(all_links.iter().skip(links.len()).cloned());
        scenario["network"]["links"] = links.into();
    }
    if let Some(tail) = written_matrix.filter(|matrix| matrix.get("file").is_some()).and_then(|matrix| matrix.get("tail")) {
        restore_tail(&mut scenario["network"]["matrix"], copy(tail, &Value::Null, &[]));
    }
    scenario
}

/// Returns the text of the scenario, with each path of an included file replaced by the result of `relocate`.
///
/// # Errors
/// Fails if the syntax is invalid.
pub fn with_paths(source: &Source<'_>, relocate: impl Fn(&str) -> String) -> Result<String, Errors> {
    let root = parse_tree(source, &[])?;
    let mut replacements = Vec::new();
    let cases = all_cases(&root).map(|case| &case.node);
    for node in cases.chain([&root]).flat_map(|table| included_paths(table, SCENARIO)) {
        if let (Position::File(span), Content::Text(path)) = (&node.position, &node.content) {
            replacements.push((span.clone(), PathEdit::Replace(relocate(path))));
        }
    }
    Ok(with_edits(source, replacements))
}

/// Copies a written value. `resolved` is the same value in [`Plan::to_json`], or null if it has another form there.
fn copy(written: &SyntaxNode, resolved: &Value, keys: &[Key]) -> Value {
    match &written.content {
        Content::Text(text) | Content::Date(text) => text.as_str().into(),
        Content::Boolean(flag) => (*flag).into(),
        Content::Float(number) => (*number).into(),
        Content::Integer(number) => number.and_then(serde_json::Number::from_i128).map_or_else(|| resolved.clone(), Value::from),
        Content::List(items) => {
            // A list of one table and that table are equivalent.
            let counterparts = resolved.as_array().map_or(std::slice::from_ref(resolved), Vec::as_slice);
            if counterparts.len() == items.len() {
                items.iter().zip(counterparts).map(|(item, resolved)| copy(item, resolved, keys)).collect()
            } else if resolved.is_null() || included_paths(written, keys).is_empty() {
                items.iter().map(|item| copy(item, &Value::Null, keys)).collect()
            } else {
                resolved.clone()
            }
        }
        Content::Table(entries) => {
            let resolved = match resolved.as_array().map(Vec::as_slice) {
                Some([only]) => only,
                _ => resolved,
            };
            // The content of a file has other keys than its path, so the resolved table replaces the written one.
            let mut unmatched = entries.iter().filter(|entry| resolved.get(&entry.key).is_none());
            if !resolved.is_null() && unmatched.any(|entry| !paths_below(&entry.key, &entry.node, keys).is_empty()) {
                return resolved.clone();
            }
            copy_table(written, resolved, keys).into()
        }
    }
}

fn copy_table(written: &SyntaxNode, resolved: &Value, keys: &[Key]) -> Map<String, Value> {
    // Known keys follow the order of the resolved scenario. The order of the user's own names matters, so it stays as written.
    let resolved_names = resolved.as_object().filter(|_| !keys.is_empty()).into_iter().flat_map(Map::keys);
    let mut table = Map::new();
    for name in resolved_names.chain(written.entries().iter().map(|entry| &entry.key)) {
        if table.contains_key(name) {
            continue;
        }
        let resolved = &resolved[name];
        // Without a resolved value, a file of samples cannot be embedded, and its path stays.
        let key = find_key(keys, name).filter(|_| !keys.is_empty() || !resolved.is_null());
        let value = match (written.get(name), key) {
            (Some(node), Some(key)) if is_trace_key(key) => Some(copy_trace(node, resolved)),
            (Some(_), Some(Key { shape: ValueShape::File, .. })) => Some(resolved.clone()),
            (Some(node), Some(Key { shape: ValueShape::Protocol, .. })) => Some(copy_protocol(node, resolved)),
            (Some(node), key) => Some(copy(node, resolved, key.map_or(&[], child_keys))),
            (None, key) => key.and_then(|key| constant_default(key, resolved)),
        };
        table.extend(value.map(|value| (name.clone(), value)));
    }
    table
}

/// The resolved rows need none of the keys that describe a file. The speed may be an expression.
fn copy_trace(written: &SyntaxNode, resolved: &Value) -> Value {
    let mut trace = resolved.clone();
    if let Some(speed) = written.get("speed") {
        trace["speed"] = copy(speed, &Value::Null, &[]);
    }
    trace
}

/// The default of an absent key, or `None` if writing it down would change what an override of another key does.
fn constant_default(key: &Key, resolved: &Value) -> Option<Value> {
    let default = meaning_and_default(key).1.unwrap_or_default();
    let is_literal = default.starts_with(|first: char| first.is_ascii_digit() || matches!(first, '"' | '['));
    match key.shape {
        // A default that is a table, such as that of `mix`, is not the sum of the defaults of its keys.
        ValueShape::Table(_) if default.starts_with('{') => None,
        ValueShape::Table(keys) => {
            let defaults =
                keys.iter().filter_map(|key| Some((key.name.to_string(), constant_default(key, resolved.get(key.name)?)?)));
            Some(defaults.collect::<Map<String, Value>>()).filter(|table| !table.is_empty()).map(Value::from)
        }
        // The resolved value would be the nodes of this scenario, or their number.
        // Contacts that the scenario does not write follow from the protocol's options.
        _ if key.name == "contacts" && !resolved.is_null() => None,
        _ if default.trim_matches('"') == "all" => Some("all".into()),
        _ if resolved.is_object() => Some(copy(&tree::parse_value(default, "").ok()?.ok()?, &Value::Null, &[])),
        // A flag without a default, such as `sync` of a triggered pattern, follows from the keys beside it.
        _ => (is_literal || resolved.is_boolean() && !default.is_empty()).then(|| resolved.clone()),
    }
}

/// Fills in the options of the protocol that runs, and keeps those of other protocols as written.
fn copy_protocol(written: &SyntaxNode, resolved: &Value) -> Value {
    let (chosen, defaults) = resolved.as_object().and_then(|section| section.iter().next()).expect("a plan has one protocol");
    let mut section = Map::new();
    for entry in written.entries().iter().filter(|entry| matches!(entry.node.content, Content::Table(_))) {
        section.insert(entry.key.clone(), copy(&entry.node, &resolved[&entry.key], &[]));
    }
    let mut options = defaults.as_object().cloned().unwrap_or_default();
    options.extend(section.get(chosen).and_then(Value::as_object).cloned().unwrap_or_default());
    section.insert(chosen.clone(), options.into());
    if section.len() > 1 {
        section.insert(CHOICE_KEY.to_string(), chosen.as_str().into());
    }
    section.into()
}

/// Turns the lognormal latencies of a resolved matrix back into medians and a `tail`.
fn restore_tail(matrix: &mut Value, tail: Value) {
    for cell in matrix["one-way"].as_array_mut().into_iter().flatten().filter_map(Value::as_array_mut).flatten() {
        if let Some(median) = cell.pointer("/lognormal/median") {
            *cell = median.clone();
        }
    }
    matrix["tail"] = tail;
}

/// The values within `node` that are paths of included files.
fn included_paths<'n>(node: &'n SyntaxNode, keys: &[Key]) -> Vec<&'n SyntaxNode> {
    match &node.content {
        Content::List(items) => items.iter().flat_map(|item| included_paths(item, keys)).collect(),
        _ => node.entries().iter().flat_map(|entry| paths_below(&entry.key, &entry.node, keys)).collect(),
    }
}

fn paths_below<'n>(name: &str, node: &'n SyntaxNode, keys: &[Key]) -> Vec<&'n SyntaxNode> {
    let is_inline_json = matches!(&node.content, Content::Text(text) if text.trim_start().starts_with('{'));
    match find_key(keys, name) {
        Some(key) if holds_rows(key) && node.entries().is_empty() => {
            Vec::from_iter(matches!(&node.content, Content::Text(text) if !is_inline(text)).then_some(node))
        }
        Some(Key { shape: ValueShape::File, .. }) if !is_inline_json => vec![node],
        key => included_paths(node, key.map_or(&[], child_keys)),
    }
}

/// Looks up a key. A table without known keys, such as the options of a protocol, may be an empirical distribution.
fn find_key<'k>(keys: &'k [Key], name: &str) -> Option<&'k Key> {
    let keys = if keys.is_empty() && name == "empirical" { LATENCY } else { keys };
    keys.iter().find(|key| key.name == name)
}
