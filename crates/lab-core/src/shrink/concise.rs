//! Writes a scenario as minimal TOML, omitting every key whose removal leaves its meaning unchanged.

use quorate_run::schedule::parse_json_scenario;
use quorate_scenario::document::{self, Step};
use quorate_scenario::plan::Plan;
use quorate_scenario::resolved::layout::format_scenario;
use serde_json::Value;

/// In a longer scenario, the entries of lists keep all their keys, because each attempt to remove one parses the whole scenario.
const BYTES_MAX: usize = 8_000;

/// The plan as TOML, without the keys that have their default value.
pub fn concise_toml(plan: &Plan) -> String {
    to_toml(&mut plan.to_json(), |scenario| parse_json_scenario(plan, scenario).ok())
}

/// Removes the keys that do not change the result of `meaning`, and formats the rest.
pub(super) fn to_toml<T: PartialEq>(scenario: &mut Value, meaning: impl Fn(&Value) -> T) -> String {
    let expected = meaning(scenario);
    remove_defaults(scenario, &mut Vec::new(), &|candidate| meaning(candidate) == expected);
    format_scenario(scenario.as_object().expect("a scenario is a table"))
}

/// Tries to remove each key below `path`.
fn remove_defaults(scenario: &mut Value, path: &mut Vec<Step>, is_equivalent: &dyn Fn(&Value) -> bool) {
    let steps: Vec<Step> = match document::get(scenario, path) {
        // A stored scenario states its schema.
        Some(Value::Object(table)) => {
            table.keys().filter(|key| !path.is_empty() || *key != "schema").cloned().map(Step::Key).collect()
        }
        Some(Value::Array(items)) if scenario.to_string().len() <= BYTES_MAX => (0..items.len()).map(Step::Index).collect(),
        _ => return,
    };
    for step in steps {
        path.push(step);
        let mut candidate = scenario.clone();
        document::remove(&mut candidate, path);
        if candidate != *scenario && is_equivalent(&candidate) {
            *scenario = candidate;
        } else {
            remove_defaults(scenario, path, is_equivalent);
        }
        path.pop();
    }
}
