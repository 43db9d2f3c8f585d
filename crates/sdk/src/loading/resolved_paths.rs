//! The paths that remain in a resolved scenario: those of long traces, and of the user's code. It has all other files inline.

use quorate_harness::hosted::{FOLDER, INVARIANTS, PYTHON};
use serde_json::Value;

/// Replaces the path of each long trace.
pub(crate) fn move_traces(scenario: &mut Value, new_path: impl Fn(&str) -> Option<String>) {
    let clients = scenario.pointer_mut("/workload/clients").and_then(Value::as_array_mut).into_iter().flatten();
    // Only a trace whose rows are not listed has a digest.
    let traces = clients.filter_map(|entry| entry.get_mut("trace")).filter(|trace| trace.get("digest").is_some());
    for file in traces.filter_map(|trace| trace.get_mut("file")) {
        if let Some(path) = file.as_str().and_then(&new_path) {
            *file = path.into();
        }
    }
}

/// Removes all that differs between a scenario and its copy in a result folder.
pub(crate) fn forget_places(scenario: &mut Value) {
    move_traces(scenario, |_| Some(String::new()));
    let protocols =
        scenario.get_mut("protocol").and_then(Value::as_object_mut).into_iter().flat_map(|section| section.values_mut());
    for options in protocols.filter_map(Value::as_object_mut) {
        options.retain(|key, _| ![FOLDER, PYTHON, INVARIANTS].contains(&key.as_str()));
    }
}
