//! The keys of a scenario as they are written, for work that must not load its protocol.

use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_scenario::text::axes::CASE;
use std::path::Path;
use toml::{Table, Value};

/// These say what is under test; the schema sets the defaults of its options. All other keys are the experiment.
const KEYS_OF_PROTOCOL: [&str; 3] = ["protocol", "variant", "schema"];

pub(crate) fn written_keys(file: &Path) -> Result<Table, CliError> {
    parse_keys(file, &String::from_utf8_lossy(&SourceTexts::read(file)?.bytes))
}

/// The text is TOML or JSON.
pub(crate) fn parse_keys(file: &Path, text: &str) -> Result<Table, CliError> {
    let text = text.trim_start_matches('\u{feff}');
    let keys = match text.trim_start().starts_with('{') {
        true => serde_json::from_str(text).map_err(|error| error.to_string()),
        false => text.parse().map_err(|error: toml::de::Error| error.message().to_string()),
    };
    keys.map_err(|reason| CliError::Input(format!("{}: {reason}", file.to_text())))
}

/// Gives a scenario the protocol of another, also in its cases, and the parameters that its options name. It also gets what only the
/// other one covers, so that a check against its result sees what is gone.
pub(crate) fn with_protocol_of(mut scenario: Table, other: &Table) -> Table {
    let mut used = String::new();
    take_protocol(&mut scenario, other, &mut used);
    let counterparts = Vec::from_iter(axis_keys(&scenario).iter().flat_map(|axis| counterparts(&scenario, other, axis)));
    remove_unknown_protocols(&mut scenario, &counterparts);
    for pair in &counterparts {
        pair.own_case(&mut scenario).into_iter().for_each(|case| take_protocol(case, pair.other_case, &mut used));
    }
    // A parameter can use only those above it.
    for (name, value) in entries(other, "parameters").rev() {
        if has_word(&used, name) {
            used += &format!(" {value}");
        }
    }
    take_parameters(&mut scenario, other, &used);
    for pair in &counterparts {
        if let Some(case) = pair.own_case(&mut scenario) {
            take_parameters(case, pair.other_case, &used);
            take_removed_expectations(case, pair.other_case);
        }
    }
    take_removed_expectations(&mut scenario, other);
    take_removed_cases(&mut scenario, other, &counterparts);
    if let Some(varied) = other.get("experiment").and_then(|experiment| experiment.get("vary")) {
        add_missing(&mut scenario, "experiment", "vary", &Table::new().into());
        scenario["experiment"].get_mut("vary").into_iter().for_each(|own| take_removed_values(own, varied));
    }
    if !entries(other, "ci").any(|(key, value)| key == "skip" && value.as_bool() == Some(true)) {
        scenario.get_mut("ci").and_then(Value::as_table_mut).into_iter().for_each(|ci| drop(ci.remove("skip")));
    }
    scenario
}

fn entries<'t>(table: &'t Table, section: &str) -> impl DoubleEndedIterator<Item = (&'t String, &'t Value)> + use<'t> {
    table.get(section).and_then(Value::as_table).into_iter().flatten()
}

fn add_missing(table: &mut Table, section: &str, name: &str, value: &Value) {
    if let Value::Table(own) = table.entry(section).or_insert_with(|| Table::new().into()) {
        own.entry(name).or_insert_with(|| value.clone());
    }
}

/// Joins two grids, key by key. A range stays as it is.
fn take_removed_values(own: &mut Value, other: &Value) {
    match (own, other) {
        (Value::Array(own), Value::Array(other)) => {
            let removed = Vec::from_iter(other.iter().filter(|value| !own.contains(value)).cloned());
            own.extend(removed);
        }
        (Value::Table(own), Value::Table(other)) => {
            for (key, values) in other {
                take_removed_values(own.entry(key).or_insert_with(|| values.clone()), values);
            }
        }
        _ => {}
    }
}

/// Such an expectation may need a parameter or a measure that is gone with it.
fn take_removed_expectations(table: &mut Table, other: &Table) {
    if entries(other, "expect").any(|(name, _)| entries(table, "expect").all(|(own, _)| own != name)) {
        for section in ["parameters", "measures", "expect"] {
            entries(other, section).for_each(|(name, value)| add_missing(table, section, name, value));
        }
    }
}

/// A case of a scenario, and the case of the other scenario that it stands for.
struct Counterpart<'o> {
    axis: String,
    name: String,
    other_case: &'o Table,
}

impl Counterpart<'_> {
    fn own_case<'s>(&self, scenario: &'s mut Table) -> Option<&'s mut Table> {
        cases_mut(scenario, &self.axis)?.get_mut(&self.name)?.as_table_mut()
    }
}

fn axis_keys(scenario: &Table) -> Vec<String> {
    entries(scenario, "axes").map(|(key, _)| key.clone()).chain([CASE.to_string()]).collect()
}

fn cases<'s>(scenario: &'s Table, axis: &str) -> Vec<(&'s String, &'s Table)> {
    let table = if axis == CASE { scenario.get("cases") } else { scenario.get("axes").and_then(|axes| axes.get(axis)) };
    table.and_then(Value::as_table).into_iter().flatten().filter_map(|(name, case)| Some((name, case.as_table()?))).collect()
}

fn cases_mut<'s>(scenario: &'s mut Table, axis: &str) -> Option<&'s mut Table> {
    let table = if axis == CASE { scenario.get_mut("cases") } else { scenario.get_mut("axes")?.get_mut(axis) };
    table?.as_table_mut()
}

/// Pairs the cases of one axis with those of the other scenario. If as many have gone as have come, they were renamed.
fn counterparts<'o>(scenario: &Table, other: &'o Table, axis: &str) -> Vec<Counterpart<'o>> {
    let own = Vec::from_iter(cases(scenario, axis).into_iter().map(|(name, _)| name));
    let (mut pairs, gone): (Vec<_>, Vec<_>) = cases(other, axis).into_iter().partition(|(name, _)| own.contains(name));
    let added = Vec::from_iter(own.into_iter().filter(|name| pairs.iter().all(|(known, _)| known != name)));
    if added.len() == gone.len() {
        pairs.extend(added.into_iter().zip(gone.into_iter().map(|(_, case)| case)));
    }
    pairs.into_iter().map(|(name, other_case)| Counterpart { axis: axis.to_string(), name: name.clone(), other_case }).collect()
}

/// Removes the cases without a counterpart that set a protocol, of which the other scenario knows nothing.
fn remove_unknown_protocols(scenario: &mut Table, counterparts: &[Counterpart<'_>]) {
    for axis in axis_keys(scenario) {
        let is_unknown = |name: &str, case: &Value| {
            !counterparts.iter().any(|pair| pair.axis == axis && pair.name == name)
                && case.as_table().is_some_and(|case| case.keys().any(|key| is_of_protocol(key)))
        };
        cases_mut(scenario, &axis).into_iter().for_each(|cases| cases.retain(|name, case| !is_unknown(name, case)));
    }
    // An axis must have a case.
    if let Some(Value::Table(axes)) = scenario.get_mut("axes") {
        axes.retain(|_, axis| axis.as_table().is_none_or(|cases| cases.values().any(Value::is_table)));
    }
}

fn take_removed_cases(scenario: &mut Table, other: &Table, counterparts: &[Counterpart<'_>]) {
    let is_paired = |case: &Table| counterparts.iter().any(|pair| std::ptr::eq(case, pair.other_case));
    for axis in axis_keys(other) {
        for (name, case) in cases(other, &axis).into_iter().filter(|(_, case)| !is_paired(case)) {
            let case = Value::from(case.clone());
            if axis == CASE {
                add_missing(scenario, "cases", name, &case);
            } else if let Value::Table(axes) = scenario.entry("axes").or_insert_with(|| Table::new().into()) {
                add_missing(axes, &axis, name, &case);
            }
        }
    }
}

/// In a case, a key may be a whole path.
fn is_of_protocol(key: &str) -> bool {
    KEYS_OF_PROTOCOL.contains(&key.split('.').next().unwrap_or(key))
}

/// Adds the texts among the values that it takes to `used`.
fn take_protocol(table: &mut Table, other: &Table, used: &mut String) {
    table.retain(|key, _| !is_of_protocol(key));
    for (key, value) in other.iter().filter(|(key, _)| is_of_protocol(key)) {
        add_texts(value, used);
        table.insert(key.clone(), value.clone());
    }
}

fn add_texts(value: &Value, texts: &mut String) {
    match value {
        Value::String(text) => *texts += &format!(" {text}"),
        Value::Array(items) => items.iter().for_each(|item| add_texts(item, texts)),
        Value::Table(table) => table.values().for_each(|item| add_texts(item, texts)),
        _ => {}
    }
}

fn take_parameters(table: &mut Table, other: &Table, used: &str) {
    for (name, value) in entries(other, "parameters").filter(|(name, _)| has_word(used, name)) {
        let own = table.entry("parameters").or_insert_with(|| Table::new().into());
        own.as_table_mut().into_iter().for_each(|own| drop(own.insert(name.clone(), value.clone())));
    }
}

fn has_word(text: &str, word: &str) -> bool {
    text.split(|character: char| !character.is_ascii_alphanumeric() && character != '_').any(|other| other == word)
}
