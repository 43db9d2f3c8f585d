//! A *control* is a change of settings under which the original run holds, such as undoing a `--set`. A smaller run has the same
//! cause only if it holds under the control too. Controls apply to the scenario as it will be written, just as `--set` would.

use super::document::{self, Step};
use crate::plan::Plan;
use crate::schedule::parse_json_scenario;
use crate::text::{Override, RIGHT_VARIANT};
use serde_json::{Value, json};

/// Overrides of these keys say what to test rather than what happens in a run.
const NO_CAUSES: [&str; 7] = ["expect", "ci", "seed", "branches", "name", "summary", "teaches"];

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Control(Vec<Change>);

#[derive(Clone, PartialEq, Debug)]
struct Change {
    path: Vec<Step>,
    /// `None` removes the key.
    value: Option<Value>,
}

impl Control {
    fn of(key: &str, value: Option<Value>) -> Control {
        Control(vec![Change { path: document::parse_path(key), value }])
    }

    pub(super) fn right_variant() -> Control {
        Control::of("variant", Some(RIGHT_VARIANT.into()))
    }

    /// Gives the keys of `overrides` the values that they have in `scenario`.
    pub(super) fn restoring<'a>(overrides: impl IntoIterator<Item = &'a Override>, scenario: &Value) -> Control {
        let change = |set: &Override| {
            let path = document::parse_path(&set.key);
            Change { value: document::get(scenario, &path).cloned(), path }
        };
        Control(overrides.into_iter().map(change).collect())
    }

    /// The controls that undo each override, all but one, and all, in this order. `file` is the scenario without overrides.
    pub(super) fn undoing(overrides: &[Override], file: &Value) -> Vec<Control> {
        let is_cause = |set: &&Override| !NO_CAUSES.contains(&set.key.trim().split('.').next().unwrap_or_default());
        let causes: Vec<&Override> = overrides.iter().filter(is_cause).collect();
        let mut subsets: Vec<Vec<&Override>> = causes.iter().map(|set| vec![*set]).collect();
        if causes.len() > 2 {
            subsets.extend(causes.iter().map(|kept| causes.iter().copied().filter(|set| set != kept).collect()));
        }
        if causes.len() > 1 {
            subsets.push(causes);
        }
        subsets.into_iter().map(|subset| Control::restoring(subset, file)).collect()
    }

    /// Changes that might make a bound hold if its cause is unknown. Each inner list has the alternatives for one setting.
    pub(super) fn guesses(plan: &Plan) -> Vec<Vec<Control>> {
        let scenario = plan.to_json();
        let scaled = |key: &str| {
            let value = document::get(&scenario, &document::parse_path(key));
            value.into_iter().flat_map(half_and_double).map(|value| Control::of(key, Some(value))).collect::<Vec<_>>()
        };
        let mut guesses: Vec<Vec<Control>> =
            plan.parameters.iter().map(|(name, _)| scaled(&format!("parameters.{name}"))).collect();
        let fields = plan.protocol.options.iter();
        let changed = fields.filter(|field| plan.options.get(field.name).is_some_and(|value| value != field.default_value()));
        let in_tables = plan.options.iter_all().map(|(path, _)| path).filter(|path| plan.options.is_in_table(path));
        for name in changed.map(|field| field.name).chain(in_tables) {
            let key = format!("protocol.{}.{name}", plan.protocol.name);
            guesses.push([vec![Control::of(&key, None)], scaled(&key)].concat());
        }
        let network = ["loss", "duplication", "latency", "bandwidth"].map(|key| format!("network.{key}"));
        for key in network.iter().map(String::as_str).chain(["hosts", "disks", "clocks", "faults"]) {
            let is_set = |value: &Value| *value != json!(0.0) && *value != json!([]);
            if document::get(&scenario, &document::parse_path(key)).is_some_and(is_set) {
                guesses.push([scaled(key), vec![Control::of(key, None)]].concat());
            }
        }
        guesses
    }

    /// Whether the control changes only the network, which a shrunk run may replace by scripted messages.
    pub(super) fn changes_only_network(&self) -> bool {
        self.0.iter().all(|change| change.path.first() == Some(&Step::Key("network".to_string())))
    }

    /// Applies the changes to `scenario`, the JSON form of `plan`. Returns `None` if the result is invalid.
    pub(super) fn apply(&self, plan: &Plan, scenario: &Value) -> Option<Plan> {
        let mut scenario = scenario.clone();
        for Change { path, value } in &self.0 {
            let path = document::adapt_path(&scenario, path);
            match value {
                Some(value) => *document::entry(&mut scenario, &path)? = value.clone(),
                None => document::remove(&mut scenario, &path),
            }
        }
        parse_json_scenario(plan, &scenario).ok()
    }

    /// Replaces each removal by the default that takes effect in `changed`, because `--set` cannot remove a key.
    pub(super) fn with_defaults(mut self, changed: &Plan) -> Control {
        let scenario = changed.to_json();
        for change in self.0.iter_mut().filter(|change| change.value.is_none()) {
            change.value = document::get(&scenario, &document::adapt_path(&scenario, &change.path)).cloned();
        }
        self
    }

    /// The values of the `--set` flags that apply the control to `scenario`. Returns `None` if it removes a key.
    pub(super) fn to_overrides(&self, scenario: &Value) -> Option<Vec<String>> {
        let is_unused_parameter = |change: &&Change| {
            change.path[0] == Step::Key("parameters".to_string()) && document::get(scenario, &change.path).is_none()
        };
        let format = |Change { path, value }: &Change| {
            let value = match value.as_ref()? {
                Value::String(text) if is_plain_text(text) => text.clone(),
                value => format_value(value),
            };
            Some(format!("{}={value}", document::format_path(&document::adapt_path(scenario, path))))
        };
        self.0.iter().filter(|change| !is_unused_parameter(change)).map(format).collect()
    }
}

fn half_and_double(value: &Value) -> Vec<Value> {
    match (value, value.as_u64(), value.as_f64()) {
        (_, Some(0), _) => vec![json!(1)],
        (_, Some(number), _) => vec![json!(number / 2), json!(number.saturating_mul(2))],
        (_, _, Some(number)) => vec![json!(number / 2.0), json!(number * 2.0)],
        (Value::String(text), ..) => vec![json!(format!("{text}/2")), json!(format!("2*{text}"))],
        _ => Vec::new(),
    }
}

/// Whether `--set` reads the text as a string even without quotes.
fn is_plain_text(text: &str) -> bool {
    text.starts_with(char::is_alphanumeric) && text.parse::<f64>().is_err() && text.parse::<bool>().is_err()
}

/// Formats a value as inline TOML.
fn format_value(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", items.iter().map(format_value).collect::<Vec<_>>().join(",")),
        Value::Object(table) => {
            let pairs = table.iter().map(|(key, value)| format!("{}={}", Value::from(key.as_str()), format_value(value)));
            format!("{{{}}}", pairs.collect::<Vec<_>>().join(","))
        }
        _ => value.to_string(),
    }
}
