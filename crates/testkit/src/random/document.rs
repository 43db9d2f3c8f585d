//! A scenario as a JSON value, which the generator edits.

use super::dice::time;
use quorate_engine::time::{Nanos, format_duration};
use quorate_harness::registry::Registry;
use quorate_run::run::check_with_protocol;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{parse_with, parse_with_warnings};
use quorate_scenario::text::{Files, Source};
use quorate_scenario::units::parse_duration;
use serde_json::Value;

/// The most operations of one client, and of one entry of planned operations.
const OPERATIONS_MAX: u64 = 60;

pub(super) fn to_toml(document: &Value) -> String {
    let line = |(key, value): (&String, &Value)| match value {
        Value::Array(items) => {
            format!("{key} = [\n{}]\n", String::from_iter(items.iter().map(|item| format!("  {},\n", inline(item)))))
        }
        Value::Object(table) if !table.is_empty() => {
            table.iter().map(|(inner, value)| format!("{key}.{} = {}\n", toml_key(inner), inline(value))).collect()
        }
        _ => format!("{key} = {}\n", inline(value)),
    };
    document.as_object().into_iter().flatten().map(line).collect()
}

fn inline(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(inline)).join(", ")),
        Value::Object(table) => {
            let entries = table.iter().map(|(key, value)| format!("{} = {}", toml_key(key), inline(value)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        _ => value.to_string(),
    }
}

fn toml_key(key: &str) -> String {
    let is_bare = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_bare { key.to_string() } else { Value::from(key).to_string() }
}

pub(super) fn source(text: &str) -> Source<'_> {
    Source { name: "random".to_string(), bytes: text.as_bytes() }
}

/// Parses TOML or JSON.
pub(super) fn parse(registry: &Registry, text: &str) -> Result<Plan, String> {
    let (source, files) = (source(text), Files::default());
    parse_with(registry, &source, &[], &files).map_err(|errors| errors.plain(&source, &files))
}

pub(super) fn parser_warns(registry: &Registry, text: &str) -> bool {
    parse_with_warnings(registry, &source(text), &[], &Files::default()).is_ok_and(|(_, warnings)| !warnings.is_empty())
}

/// Like [`parse`], but the protocol has to accept the scenario too. A panic does not refuse it, so that its run reports the panic.
pub(super) fn validate(registry: &Registry, text: &str) -> Result<Plan, String> {
    let plan = parse(registry, text)?;
    match check_with_protocol(&plan) {
        Err(failure) if !failure.is_panic => Err(failure.to_string()),
        _ => Ok(plan),
    }
}

pub(super) fn remove(table: &mut Value, keys: &[&str]) {
    if let Some(table) = table.as_object_mut() {
        table.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

/// The items of a list, or a single table.
pub(super) fn entries(value: Option<&mut Value>) -> &mut [Value] {
    match value {
        Some(Value::Array(items)) => items,
        Some(table @ Value::Object(_)) => std::slice::from_mut(table),
        _ => &mut [],
    }
}

/// The first duration in a value, which for a distribution tells its scale.
pub(super) fn first_duration(value: &Value) -> Option<Nanos> {
    match value {
        Value::String(text) => parse_duration(text).ok(),
        Value::Array(items) => items.iter().rev().find_map(first_duration),
        Value::Object(table) => table.values().find_map(first_duration),
        _ => None,
    }
}

/// Sets the duration, and compresses the times of the workload so that it ends by `active`. Clients keep their pace.
pub(super) fn shorten(document: &mut Value, duration: Nanos, active: Nanos) {
    let written = first_duration(&document["duration"]).expect("a scenario has a duration");
    document["duration"] = time(duration);
    let compress = |entry: &mut Value, key: &str| {
        if let Some(nanos) = entry.get(key).and_then(first_duration) {
            entry[key] = format_duration((u128::from(nanos) * u128::from(active) / u128::from(written)) as Nanos).into();
        }
    };
    let limit = |entry: &mut Value, key: &str| entry[key] = entry[key].as_u64().unwrap_or(u64::MAX).min(OPERATIONS_MAX).into();
    for (kind, list) in document["workload"].as_object_mut().into_iter().flatten() {
        for entry in entries(Some(list)).iter_mut().filter(|entry| entry.is_object()) {
            compress(entry, "at");
            if kind != "clients" {
                compress(entry, "every");
                limit(entry, "count");
            } else if entry.get("sends").is_some() {
                entries(entry.get_mut("sends")).iter_mut().for_each(|send| compress(send, "at"));
            } else {
                if entry.get("until").is_none() {
                    entry["until"] = time(written);
                }
                compress(entry, "until");
                limit(entry, "operations");
            }
        }
    }
}
