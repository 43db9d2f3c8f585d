//! Says what sets the two sides of a comparison apart, so that a wrong base does not go unnoticed.

use crate::loading::written_keys::parse_keys;
use crate::sweeps::comparisons::PairedRuns;
use crate::sweeps::stored_result::{StoredResult, read_report};
use quorate_harness::hosted::FOLDER;
use serde_json::Value;

/// These keys change no run. The folder of a program or a class is relative to its file.
const IGNORED_KEYS: [&str; 9] = ["name", "summary", "teaches", "seed", "expect", "measures", "ci", "figures", FOLDER];
const LISTED_KEYS_MAX: usize = 5;
const VALUE_CHARS_MAX: usize = 24;

/// Runs that differ in one of these keys do not measure the same.
const KEYS_OF_EXPERIMENT: [&str; 7] = ["duration", "until", "workload", "window", "faults", "nemesis", "steps"];

/// A key whose value differs from that of the base.
pub(super) struct Change {
    path: String,
    before: String,
    after: String,
}

/// `None` if the settings of the base cannot be read. A base whose code is gone has them only as they were stored.
pub(super) fn changes(paired: &PairedRuns<'_>) -> Option<Vec<Change>> {
    let [before, after] = match (paired.plans(), paired.results()) {
        ([Some(before), Some(after)], _) => [before.to_json(), after.to_json()],
        ([None, Some(after)], [StoredResult::Runs { report, .. }, _]) => {
            let mut document = read_report(report)?;
            [Some(document["scenario"].take()).filter(Value::is_object)?, after.to_json()]
        }
        (_, [before, after]) => [written_settings(before)?, written_settings(after)?],
    };
    let mut changes = Vec::new();
    collect_changes("", &before, &after, &mut changes);
    Some(changes)
}

/// The keys of a sweep's file, and its `--set` flags.
fn written_settings(result: &StoredResult) -> Option<Value> {
    let StoredResult::Sweep(results) = result else { return None };
    let mut keys = parse_keys(results.path(), &results.scenario_text()?).ok()?;
    let sets = results.manifest.set.iter().filter_map(|set| set.split_once('='));
    keys.extend(sets.map(|(key, value)| (key.to_string(), value.into())));
    serde_json::to_value(keys).ok()
}

/// The sections among the changes that decide what the runs measure. A user who names a base may mean to compare numbers of nodes.
pub(super) fn changed_experiment(changes: &[Change], counts_nodes: bool) -> Vec<&'static str> {
    let is_changed = |key: &&str| changes.iter().any(|change| change.path.split(['.', '[']).next() == Some(key));
    KEYS_OF_EXPERIMENT.into_iter().chain(counts_nodes.then_some("nodes")).filter(is_changed).collect()
}

pub(super) fn describe_difference(changes: Option<&[Change]>, paired: &PairedRuns<'_>, does_not_repeat: bool) -> String {
    if paired.are_identical() {
        return "Every run is identical to that of the base.".to_string();
    }
    let Some(changes) = changes else { return "The settings of the base cannot be loaded.".to_string() };
    let mut changes: Vec<String> =
        changes.iter().map(|Change { path, before, after }| format!("{path} {before} -> {after}")).collect();
    if changes.len() > LISTED_KEYS_MAX {
        let rest = format!("and {} more", changes.len() - LISTED_KEYS_MAX);
        changes.splice(LISTED_KEYS_MAX.., [rest]);
    }
    match changes.is_empty() {
        true if does_not_repeat => {
            "The settings are those of the base. Runs do not repeat, so they differ even with the same code.".to_string()
        }
        true => "The settings are those of the base, so the code has changed.".to_string(),
        false => format!("Changed from the base: {}.", changes.join(", ")),
    }
}

fn file_name(path: &str) -> Option<&std::ffi::OsStr> {
    std::path::Path::new(path).file_name()
}

fn collect_changes(path: &str, before: &Value, after: &Value, changes: &mut Vec<Change>) {
    let brief = |value: &Value| {
        let text =
            value.as_str().map_or_else(|| if value.is_null() { "unset".to_string() } else { value.to_string() }, str::to_string);
        if text.chars().count() > VALUE_CHARS_MAX { "…".to_string() } else { text }
    };
    match (before, after) {
        _ if before == after => {}
        // The way to a trace depends on where the scenario lies.
        (Value::String(old), Value::String(new)) if path.ends_with("trace.file") && file_name(old) == file_name(new) => {}
        (Value::Object(old), Value::Object(new)) => {
            let keys = old.keys().chain(new.keys().filter(|key| !old.contains_key(*key)));
            for key in keys.filter(|key| !IGNORED_KEYS.contains(&key.as_str()) || !path.is_empty() && *key != FOLDER) {
                collect_changes(format!("{path}.{key}").trim_start_matches('.'), &before[key], &after[key], changes);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            (0..old.len()).for_each(|index| collect_changes(&format!("{path}[{index}]"), &old[index], &new[index], changes));
        }
        _ => changes.push(Change { path: path.to_string(), before: brief(before), after: brief(after) }),
    }
}
