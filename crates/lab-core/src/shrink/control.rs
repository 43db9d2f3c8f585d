//! A *control* is a change under which the original run holds, such as undoing a `--set`. A smaller run has the same
//! cause only if it holds under the control too. Controls apply to the scenario as it will be written, just as `--set` would.

use quorate_engine::fault::Trigger;
use quorate_harness::hosted::FOLDER;
use quorate_run::report::fault_text::describe_fault;
use quorate_run::schedule::{parse_for_protocol, rebuild};
use quorate_scenario::document::{self, Step};
use quorate_scenario::plan::{FaultAction, FaultEntry, Plan, ProtocolRef};
use quorate_scenario::text::{Override, RIGHT_VARIANT};
use serde_json::Value;
use std::mem::discriminant;

/// Overrides of these keys say what to test rather than what happens in a run.
const NO_CAUSES: [&str; 8] = ["measures", "expect", "ci", "seed", "branches", "name", "summary", "teaches"];

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Control {
    Settings(Vec<Change>),
    /// Settings that choose this protocol, and give it its table.
    Protocol(ProtocolRef, Vec<Change>),
    /// Removes a fault, which a smaller run must therefore have, with the same start.
    WithoutFault(Box<FaultEntry>),
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Change {
    path: Vec<Step>,
    /// `None` removes the key.
    value: Option<Value>,
}

impl Control {
    pub(super) fn of(key: &str, value: Option<Value>) -> Control {
        Control::Settings(vec![Change { path: document::parse_path(key), value }])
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
        Control::Settings(overrides.into_iter().map(change).collect())
    }

    /// Also changes to the protocol of `other`, with the options that `scenario` has for it.
    pub(super) fn with_protocol_of(self, other: &Plan, scenario: &Value) -> Control {
        let name = other.protocol.name;
        let mut options = scenario["protocol"][name].as_object().cloned().unwrap_or_default();
        if other.protocol.has_outside_code {
            let folder = Some(other.options.text(FOLDER)).filter(|folder| folder != ".");
            options.extend(folder.map(|folder| (FOLDER.to_string(), folder.into())));
        }
        let change =
            |key: &str, value: Value| Change { path: document::parse_path(&format!("protocol.{key}")), value: Some(value) };
        let table = options.into_iter().map(|(option, value)| change(&format!("{name}.{option}"), value));
        let rest = self.changes().iter().filter(|change| change.path[0] != Step::Key("protocol".to_string())).cloned();
        Control::Protocol(other.protocol.clone(), table.chain([change("use", name.into())]).chain(rest).collect())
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

    fn changes(&self) -> &[Change] {
        match self {
            Control::Settings(changes) | Control::Protocol(_, changes) => changes,
            Control::WithoutFault(_) => &[],
        }
    }

    /// Whether the control changes settings, and only those of this section.
    pub(super) fn changes_only(&self, section: &str) -> bool {
        let is_inside = |change: &Change| matches!(change.path.first(), Some(Step::Key(key)) if key == section);
        matches!(self, Control::Settings(changes) if changes.iter().all(is_inside))
    }

    /// False if the plan lacks the fault that the control removes.
    pub(super) fn fits(&self, plan: &Plan) -> bool {
        let Control::WithoutFault(fault) = self else { return true };
        plan.faults.iter().any(|entry| is_same_fault(entry, fault))
    }

    /// Applies the changes to `scenario`, the JSON form of `plan`. Returns `None` if the result is invalid.
    pub(super) fn apply(&self, plan: &Plan, scenario: &Value) -> Option<Plan> {
        if let Control::WithoutFault(fault) = self {
            let faults = plan.faults.iter().filter(|entry| !is_same_fault(entry, fault)).cloned().collect();
            return rebuild(&Plan { faults, ..plan.clone() }).ok();
        }
        let (mut scenario, mut protocol) = (scenario.clone(), plan.protocol.0);
        if let Control::Protocol(other, _) = self {
            (scenario["protocol"], protocol) = (serde_json::json!({}), other.0);
        }
        for Change { path, value } in self.changes() {
            let path = document::adapt_path(&scenario, path);
            match value {
                Some(value) => *document::entry(&mut scenario, &path)? = value.clone(),
                None => document::remove(&mut scenario, &path),
            }
        }
        parse_for_protocol(protocol, plan, &scenario).ok()
    }

    /// Replaces each removal by the default that takes effect in `changed`, because `--set` cannot remove a key.
    pub(super) fn with_defaults(mut self, changed: &Plan) -> Control {
        let Control::Settings(changes) = &mut self else { return self };
        let scenario = changed.to_json();
        for change in changes.iter_mut().filter(|change| change.value.is_none()) {
            change.value = document::get(&scenario, &document::adapt_path(&scenario, &change.path)).cloned();
        }
        self
    }

    /// The values of the `--set` flags that apply the control to `scenario`. Returns `None` if it removes a key or a fault.
    pub(super) fn to_overrides(&self, scenario: &Value) -> Option<Vec<String>> {
        let (Control::Settings(changes) | Control::Protocol(_, changes)) = self else { return None };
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
        changes.iter().filter(|change| !is_unused_parameter(change)).map(format).collect()
    }

    /// Describes the control in the terms of the small run: `network.loss=0`, `without clocks` or `without crash 2 at 1s`.
    pub(super) fn describe(&self, plan: &Plan, scenario: &Value) -> String {
        if let Control::WithoutFault(fault) = self {
            let entry = plan.faults.iter().find(|entry| is_same_fault(entry, fault)).unwrap_or(fault);
            let start = if entry.trigger.is_some() { String::new() } else { format!(" at {}", entry.at) };
            return format!("without {}{start}", describe_fault(entry, plan.protocol.facts));
        }
        let describe = |change: &Change| {
            let overrides = Control::Settings(vec![change.clone()]).to_overrides(scenario);
            overrides.unwrap_or_else(|| vec![format!("without {}", document::format_path(&change.path))])
        };
        self.changes().iter().flat_map(describe).collect::<Vec<_>>().join(" and ")
    }
}

/// Whether two entries are the same kind of fault with the same start. Shrinking may change their nodes and durations.
fn is_same_fault(one: &FaultEntry, other: &FaultEntry) -> bool {
    let identity = |entry: &FaultEntry| {
        let kind = if let FaultAction::Single(fault) = &entry.action { Some(discriminant(fault)) } else { None };
        (discriminant(&entry.action), kind, entry.at, entry.trigger.clone().map(|trigger| Trigger { nodes: None, ..trigger }))
    };
    identity(one) == identity(other)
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
