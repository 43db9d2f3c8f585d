//! Validates the structure of a file against the schema. Reports unknown keys, missing keys and values of the wrong shape, such
//! as a number where a table is expected.

use super::error::{Problem, Problems};
use super::other_protocol::{ignored_options, is_chosen_by_flag};
use super::protocol::{CHOICE_KEY, chosen_name, parse_option, protocol_name};
use super::schema::{self, Key, ValueShape};
use super::spanned_value::SpannedValue;
use super::tree::{Content, Position};
use super::unknown_keys::KnownKeys;
use crate::suggest::nearest;
use crate::units::{parse_duration, quoted};
use quorate_harness::hosted::PYTHON;
use quorate_harness::options::{Field, fields_of_table, table_keys};
use quorate_harness::registry::Protocol;

/// Like [`check_keys`], for a whole scenario. The messages also consider the options of its protocol.
pub(super) fn check_scenario(root: &SpannedValue<'_>, problems: &mut Problems) {
    let protocol = root.get("protocol").and_then(|section| root.context.registry.find(protocol_name(&section)?));
    check_table(root, schema::SCENARIO, protocol, problems);
    if let Some(until) = root.get("until").filter(|until| until.text().is_ok_and(|text| parse_duration(text).is_ok())) {
        problems.add(until.problem(format!("this key takes a condition; for a time, write duration = {}", until.describe())));
    }
    protocol.iter().for_each(|protocol| point_to_hidden_options(root, protocol, problems));
}

/// Recursively validates a table against `keys`.
pub fn check_keys(value: &SpannedValue<'_>, keys: &[Key], problems: &mut Problems) {
    check_table(value, keys, None, problems);
}

fn check_table(value: &SpannedValue<'_>, keys: &[Key], protocol: Option<&Protocol>, problems: &mut Problems) {
    let names: Vec<&str> = keys.iter().map(|key| key.name).collect();
    let misspelled_keys = KnownKeys { names: &names, declared: keys, protocol }.report_others(value, problems);
    for key in keys {
        match value.get(key.name) {
            Some(child) if lacks_inline_table(&child, key) => {
                problems.add(child.problem(format!("expected a table, found {}; write {}", child.describe(), key.takes.text)));
            }
            Some(child) => check_shape(&child, &key.shape, protocol, problems),
            // Do not report a misspelled key as missing too: the unknown-key error already suggests it.
            None if key.required && !misspelled_keys.contains(&key.name) => problems.add(missing_key_problem(value, key)),
            None => {}
        }
    }
}

/// Whether the key takes a table of which its type is an example, and has another value.
fn lacks_inline_table(value: &SpannedValue<'_>, key: &Key) -> bool {
    let is_other_value = match key.shape {
        ValueShape::Table(_) => !value.is_table(),
        ValueShape::TableOrTables(_) => !value.is_table() && value.list().is_none(),
        _ => false,
    };
    is_other_value && key.takes.text.starts_with('{')
}

/// In an override, a key of the top level hides the option of the same name, such as `window`.
fn point_to_hidden_options(root: &SpannedValue<'_>, protocol: &Protocol, problems: &mut Problems) {
    for field in protocol.options {
        let is_meant = |value: &SpannedValue<'_>| {
            matches!(value.node.position, Position::Override(_)) && !value.is_table() && parse_option(value, field).is_ok()
        };
        let Some(value) = root.get(field.name).filter(is_meant) else { continue };
        let advice = format!("for the option of {0}, write protocol.{0}.{1}", protocol.name, field.name);
        match problems.list.iter_mut().find(|problem| problem.path == value.path) {
            Some(problem) => problem.help = Some(advice),
            None => value.warn(&format!("this sets the scenario's own key; {advice}")),
        }
    }
}

fn missing_key_problem(value: &SpannedValue<'_>, key: &Key) -> Box<Problem> {
    let message = format!("missing key \"{}\"; expected value: {}", key.name, key.takes.text);
    let position = &value.node.position;
    let mut problem = position.problem(&value.child_path(key.name), message).with_help(key.doc).with_label("missing here");
    // The top-level table has no location to point at.
    if value.path.is_empty() {
        problem.span = None;
    }
    problem
}

/// Checks that a value has the required shape, and recurses into its tables.
fn check_shape(value: &SpannedValue<'_>, shape: &ValueShape, protocol: Option<&Protocol>, problems: &mut Problems) {
    match (shape, &value.node.content) {
        (ValueShape::Value, _) | (ValueShape::File, Content::Text(_)) => {}
        (ValueShape::Table(keys) | ValueShape::ValueOrTable(keys) | ValueShape::TableOrTables(keys), Content::Table(_)) => {
            check_table(value, keys, protocol, problems)
        }
        (ValueShape::Tables(keys) | ValueShape::TableOrTables(keys), Content::List(_)) => {
            for item in value.list().unwrap_or_default() {
                check_shape(&item, &ValueShape::Table(keys), protocol, problems);
            }
        }
        (ValueShape::Rows(keys), Content::List(_)) => {
            for cell in value.list().unwrap_or_default().iter().flat_map(|row| row.list().unwrap_or_default()) {
                check_shape(&cell, &ValueShape::ValueOrTable(keys), protocol, problems);
            }
        }
        // The section parsers validate these values and give more specific messages.
        (ValueShape::Rows(_) | ValueShape::ValueOrTable(_), _) | (ValueShape::Names, Content::Table(_)) => {}
        (ValueShape::Names, Content::List(_)) if value.path == "regions" => {}
        (ValueShape::Protocol, Content::Table(_)) => check_protocol(value, protocol, problems),
        (ValueShape::Protocol, Content::Text(_)) => {
            problems.record(value.one_of(value.context.registry.names()));
        }
        (ValueShape::Tables(_), Content::Table(_)) if matches!(value.node.position, Position::Override(_)) => {
            problems
                .add(value.problem(format!("expected a list of tables; write the whole list: --set '{}=[{{ … }}]'", value.path)));
        }
        (ValueShape::Tables(_), _) => {
            problems.add(value.problem(format!("expected a list of tables, [[{}]], found {}", value.path, value.describe())));
        }
        (ValueShape::Table(_), Content::Text(text)) if value.path == "network.matrix" => {
            if !text.contains(['.', '/']) && problems.record(super::BuiltInMatrix::parse(value)).is_none() {
                return;
            }
            let message = match text.contains(['.', '/']) {
                true => format!("expected a table; write network.matrix.file = {}", quoted(text)),
                false => {
                    format!("expected a table; write network.matrix.name = {}, or network.matrix.file for a file", quoted(text))
                }
            };
            problems.add(value.problem(message));
        }
        (ValueShape::Names, Content::Text(text)) if value.path == "regions" => {
            let names: Vec<String> = text.split(',').map(|name| quoted(name.trim())).collect();
            problems.add(value.problem(format!("expected a list or a table, found text; write regions=[{}]", names.join(", "))));
        }
        (ValueShape::Names, Content::Integer(_)) if value.path == "regions" => {
            problems.add(value.problem(format!("expected names, found {}; write regions = [\"eu\", \"us\"]", value.describe())));
        }
        (ValueShape::Table(_), Content::Text(_) | Content::Boolean(true)) if value.path == "nemesis" => {
            problems
                .add(value.problem(format!("expected a table, found {}; write nemesis.preset = \"harsh\"", value.describe())));
        }
        (ValueShape::File, _) => {
            let message = format!("expected the path of a file, such as \"latency.csv\", found {}", value.describe());
            problems.add(value.problem(message));
        }
        (ValueShape::Table(_) | ValueShape::TableOrTables(_) | ValueShape::Protocol | ValueShape::Names, _) => {
            problems.add(value.problem(format!("expected a table, [{}], found {}", value.path, value.describe())));
        }
    }
}

/// Checks that `[protocol]` chooses one registered protocol, and that each `[protocol.NAME]` sets only options of its protocol.
fn check_protocol(value: &SpannedValue<'_>, running: Option<&Protocol>, problems: &mut Problems) {
    let idle = super::python::idle_python_tables(value);
    let names: Vec<&str> = value.context.registry.names().map(|name| name as &str).chain(idle.iter().copied()).collect();
    let chosen = chosen_name(value);
    let known_keys: Vec<&str> = names.iter().copied().chain(chosen.is_some().then_some(CHOICE_KEY)).collect();
    let names_class = |key: &str, value: &SpannedValue<'_>| {
        nearest(key, [PYTHON]).is_some() || value.text().is_ok_and(|text| text.contains(".py:"))
    };
    for (_, table) in value.entries().filter(|(name, _)| !known_keys.contains(name)) {
        if let Some((key, class)) = table.entries().find(|(key, value)| names_class(key, value)) {
            let remedy = if key == PYTHON { "only the command can import a class" } else { "write python = \"FILE.py:CLASS\"" };
            return problems.add(class.problem(format!("{} does not name a protocol here; {remedy}", quoted(key))));
        }
    }
    KnownKeys { names: &known_keys, declared: &[], protocol: running }.report_others(value, problems);
    match (chosen, value.node.entries()) {
        // The path stays `protocol`, as in `--set protocol=NAME`.
        (Some(chosen), _) => drop(problems.record(SpannedValue { path: value.path.clone(), ..chosen }.one_of(names))),
        // The unknown keys have been reported.
        (None, entries @ [_, _, ..]) if entries.iter().filter(|entry| names.contains(&entry.key.as_str())).count() < 2 => {}
        (None, [first, second, ..]) => problems.add(value.problem(format!(
            "there are options for both {0} and {1}; choose one with {CHOICE_KEY} = {0} under [protocol], or with --set protocol=NAME",
            quoted(&first.key),
            quoted(&second.key)
        ))),
        (None, _) => {
            let single_entry = value.require_single_entry("a scenario's protocol");
            problems.record(single_entry.map_err(|problem| problem.with_names("available protocols", &names)));
        }
    }
    for (name, options) in value.entries().filter(|(name, _)| !idle.contains(name)) {
        let Some(protocol) = value.context.registry.find(name) else { continue };
        let ignored = if is_chosen_by_flag(value) { ignored_options(&options, protocol) } else { Vec::new() };
        check_options(&options, protocol.options, &ignored, running, problems);
    }
}

/// Checks the keys of a table of options, and of the named tables in it.
fn check_options(
    options: &SpannedValue<'_>,
    fields: &[Field],
    ignored: &[&str],
    running: Option<&Protocol>,
    problems: &mut Problems,
) {
    if !options.is_table() {
        return problems.add(options.problem(format!("expected a table, [{}], found {}", options.path, options.describe())));
    }
    let own_names = fields.iter().filter(|field| field.table_key().is_none()).map(|field| field.name);
    let names: Vec<&str> = own_names.chain(table_keys(fields)).chain(ignored.iter().copied()).collect();
    KnownKeys { names: &names, declared: &[], protocol: running }.report_others(options, problems);
    for key in table_keys(fields) {
        let Some(tables) = options.get(key) else { continue };
        if !tables.is_table() {
            problems.add(tables.problem(format!("expected named tables, [{}.NAME], found {}", tables.path, tables.describe())));
        }
        for (name, table) in tables.entries() {
            if !super::is_plain_name(name) || !name.starts_with(char::is_alphabetic) {
                problems.add(
                    table.problem(format!("invalid name {}; start with a letter and use only a-z, 0-9 and -", quoted(name))),
                );
            }
            check_options(&table, &fields_of_table(fields, key), &[], running, problems);
        }
    }
}
