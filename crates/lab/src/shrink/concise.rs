//! Writes a plan as minimal TOML, omitting every key whose removal leaves the parsed plan unchanged.

use crate::describe::format_scenario;
use crate::plan::Plan;
use crate::schedule::parse_json_scenario;
use serde_json::{Map, Value};

pub(super) fn to_toml(plan: &Plan) -> String {
    let Value::Object(mut scenario) = plan.to_json() else { unreachable!("a scenario is a table") };
    let mut path = Vec::new();
    remove_defaults(plan, &mut scenario, &mut path);
    format_scenario(&scenario)
}

/// Tries to remove each key below `path`, and keeps the removal if the scenario still parses to `plan`.
fn remove_defaults(plan: &Plan, scenario: &mut Map<String, Value>, path: &mut Vec<PathSegment>) {
    let segments: Vec<PathSegment> = match value_at(scenario, path) {
        Some(Value::Object(table)) => table.keys().map(|key| PathSegment::Key(key.clone())).collect(),
        Some(Value::Array(items)) => (0..items.len()).map(PathSegment::Index).collect(),
        None => scenario.keys().map(|key| PathSegment::Key(key.clone())).collect(),
        _ => return,
    };
    for segment in segments {
        if let PathSegment::Key(key) = &segment {
            let mut candidate = scenario.clone();
            let table = match path.is_empty() {
                true => Some(&mut candidate),
                false => value_at(&mut candidate, path).and_then(Value::as_object_mut),
            };
            table.expect("the path leads to a table").shift_remove(key);
            if parse_json_scenario(plan, &Value::Object(candidate.clone())).as_ref() == Ok(plan) {
                *scenario = candidate;
                continue;
            }
        }
        path.push(segment);
        remove_defaults(plan, scenario, path);
        path.pop();
    }
}

#[derive(Clone)]
enum PathSegment {
    Key(String),
    Index(usize),
}

/// Returns the value at `path`, or `None` if the path is empty or does not exist.
fn value_at<'a>(scenario: &'a mut Map<String, Value>, path: &[PathSegment]) -> Option<&'a mut Value> {
    let (PathSegment::Key(first), rest) = path.split_first()? else { return None };
    rest.iter().try_fold(scenario.get_mut(first)?, |value, segment| match segment {
        PathSegment::Key(key) => value.get_mut(key.as_str()),
        PathSegment::Index(index) => value.get_mut(*index),
    })
}
