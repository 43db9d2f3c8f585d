//! Writes a plan (a parsed scenario) as readable TOML: plain keys first, then the sections in schema order, lists of tables as
//! `[[faults]]`, and short tables inline. A block is a value that gets its own `[header]`.

use super::option_json;
use crate::escape;
use crate::plan::Plan;
use quorate_figure::wrap;
use quorate_harness::options::OptionValue;
use serde_json::{Map, Value};

/// Preferred maximum line length: 80 columns minus the indentation of `quorate describe`. Longer lists are wrapped, and longer
/// inline tables become sections.
pub const LINE_WIDTH: usize = 78;

/// Formats the plan as a scenario file with all defaults filled in. The text parses back to the same plan.
pub fn plan_to_toml(plan: &Plan) -> String {
    match plan.to_json() {
        Value::Object(scenario) => format_scenario(&scenario),
        _ => unreachable!("a scenario is a table"),
    }
}

/// Formats a whole scenario or a fragment as TOML.
pub fn format_scenario(scenario: &Map<String, Value>) -> String {
    let mut text = String::new();
    write_section(&mut text, &[], scenario);
    text
}

/// Formats each of the named tables below `path` under a header of its own.
pub fn format_tables(path: &[&str], tables: &Map<String, Value>) -> String {
    let mut text = String::new();
    for (name, table) in tables.iter().filter_map(|(name, table)| Some((name, table.as_object()?))) {
        write_block(&mut text, &[path, &[name]].concat(), ["[", "]"], table);
    }
    text
}

/// Writes the entries of a table. Plain values must precede subtables, because TOML assigns every key to the most recent header.
fn write_section(text: &mut String, path: &[&str], table: &Map<String, Value>) {
    let is_block = |key: &str, value: &Value| has_named_tables(path, table) || is_block(path, key, value);
    let blocks: Vec<(&String, &Value)> = table.iter().filter(|(key, value)| is_block(key, value)).collect();
    for (key, value) in table.iter().filter(|(key, value)| !is_block(key, value)) {
        if !is_empty_block(path, key, value) {
            *text += &format_pair(key, value);
        }
    }
    for (key, value) in blocks {
        let path: Vec<&str> = path.iter().copied().chain([key.as_str()]).collect();
        match value {
            Value::Object(table) => write_block(text, &path, ["[", "]"], table),
            Value::Array(entries) => {
                for table in entries.iter().filter_map(Value::as_object) {
                    write_block(text, &path, ["[[", "]]"], table);
                }
            }
            _ => {}
        }
    }
}

/// Writes a table below a header in single or double brackets.
fn write_block(text: &mut String, path: &[&str], [open, close]: [&str; 2], table: &Map<String, Value>) {
    let is_written_elsewhere = |key: &str, value: &Value| is_block(path, key, value) || is_empty_block(path, key, value);
    let has_only_blocks = !table.is_empty() && table.iter().all(|(key, value)| is_written_elsewhere(key, value));
    // TOML creates parent tables implicitly, so a table with only subtables needs no header. An array element always needs one.
    if open == "[[" || !(has_only_blocks || has_named_tables(path, table)) {
        if !text.is_empty() {
            text.push('\n');
        }
        let keys: Vec<String> = path.iter().map(|key| format_key(key)).collect();
        *text += &format!("{open}{}{close}\n", keys.join("."));
    }
    write_section(text, path, table);
}

/// Whether the entries may be a protocol's named tables. Their order matters, so all get a header: inline, a short one would move
/// ahead of a long one.
fn has_named_tables(path: &[&str], table: &Map<String, Value>) -> bool {
    matches!(path, ["protocol", _, _, ..]) && table.len() > 1 && table.values().all(Value::is_object)
}

/// Whether the value is written under its own header instead of inline. This applies to top-level sections, arrays of tables in a
/// section, and tables too long for one line.
fn is_block(path: &[&str], key: &str, value: &Value) -> bool {
    match value {
        Value::Object(_) if path.is_empty() || path == ["protocol"] => true,
        Value::Object(table) => !table.is_empty() && !fits_on_line(key, value),
        Value::Array(items) => {
            !items.is_empty() && items.iter().all(Value::is_object) && (path.len() < 2 || !fits_on_line(key, value))
        }
        _ => false,
    }
}

/// Whether the value is an empty array of tables, which is equivalent to an absent key. Only the top level and `workload` have
/// such arrays.
fn is_empty_block(path: &[&str], key: &str, value: &Value) -> bool {
    let is_optional = path.is_empty() || path == ["workload"];
    is_optional && key != "protocol" && value.as_array().is_some_and(Vec::is_empty)
}

fn fits_on_line(key: &str, value: &Value) -> bool {
    format_key(key).chars().count() + " = ".len() + format_inline(value).chars().count() <= LINE_WIDTH
}

/// Formats `key = value`, wrapping a long list.
pub fn format_pair(key: &str, value: &Value) -> String {
    match value {
        Value::Array(items) if !fits_on_line(key, value) => format!("{} = {}\n", format_key(key), format_list(items, 0)),
        _ => format!("{} = {}\n", format_key(key), format_inline(value)),
    }
}

/// Formats a list over several lines, and recursively wraps nested lists that are too long.
fn format_list(items: &[Value], indent: usize) -> String {
    let indentation = " ".repeat(indent + 4);
    let width = LINE_WIDTH.saturating_sub(indentation.len());
    let format_item = |item: &Value| match (item, format_inline(item)) {
        (Value::Array(items), inline) if inline.chars().count() >= width => format!("{},", format_list(items, indent + 4)),
        (_, inline) => format!("{inline},"),
    };
    let lines = wrap::lines(items.iter().map(format_item), &[width]);
    let body: String = lines.iter().filter(|line| !line.is_empty()).map(|line| format!("\n{indentation}{line}")).collect();
    format!("[{body}\n{:indent$}]", "")
}

/// Formats a value on a single line.
pub fn format_inline(value: &Value) -> String {
    match value {
        Value::String(text) => format_text(text),
        Value::Array(items) => format!("[{}]", items.iter().map(format_inline).collect::<Vec<_>>().join(", ")),
        Value::Object(table) if table.is_empty() => "{}".to_string(),
        Value::Object(table) => {
            let pairs: Vec<String> =
                table.iter().map(|(key, value)| format!("{} = {}", format_key(key), format_inline(value))).collect();
            format!("{{ {} }}", pairs.join(", "))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Quotes the key only if TOML requires it.
fn format_key(key: &str) -> String {
    let is_bare = !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if is_bare { key.to_string() } else { format_text(key) }
}

/// Formats a TOML string literal. JSON's escapes are also valid in TOML.
pub fn format_text(text: &str) -> String {
    escape::json(&Value::from(text).to_string()).into_owned()
}

/// Formats a value as `--set` takes it: like a TOML value, but without quotes around a duration or a choice.
pub fn option_text(value: &OptionValue) -> String {
    match option_json(value) {
        serde_json::Value::String(text) => text,
        other => format_inline(&other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[track_caller]
    fn check(scenario: Value, expected: &str) {
        let text = format_scenario(scenario.as_object().unwrap());
        assert_eq!(text, expected);
        let parsed: toml::Table = toml::from_str(&text).unwrap();
        let mut scenario = scenario;
        scenario.as_object_mut().unwrap().retain(|_, value| value != &json!([]));
        assert_eq!(serde_json::to_value(parsed).unwrap(), scenario);
    }

    #[test]
    fn plain_keys_come_first_and_short_tables_stay_inline() {
        check(
            json!({
                "schema": 1,
                "protocol": { "local": {} },
                "network": { "latency": { "uniform": ["1ms", "10ms"] }, "loss": 0.0 },
                "faults": [{ "at": "5s", "partition": { "groups": ["0..3", [3, 4]] } }, { "at": "6s", "heal": "all" }],
                "workload": { "updates": [{ "at": "1s", "from": 0 }] },
                "ties": "source",
                "expect": { "a b": "x \"y\" \u{7f}\n" },
            }),
            "schema = 1\nties = \"source\"\n\n[protocol.local]\n\n[network]\nlatency = { uniform = [\"1ms\", \"10ms\"] }\n\
             loss = 0.0\n\n[[faults]]\nat = \"5s\"\npartition = { groups = [\"0..3\", [3, 4]] }\n\n[[faults]]\nat = \"6s\"\n\
             heal = \"all\"\n\n[[workload.updates]]\nat = \"1s\"\nfrom = 0\n\n[expect]\n\"a b\" = \"x \\\"y\\\" \\u007F\\n\"\n",
        );
    }

    #[test]
    fn long_lists_and_tables_take_several_lines() {
        let nodes: Vec<u32> = (100..130).collect();
        let long_name = "x".repeat(70);
        check(
            json!({ "faults": [], "network": { "loss": 0.5, "links": { "crash": nodes, "name": long_name } } }),
            &format!(
                "[network]\nloss = 0.5\n\n[network.links]\ncrash = [\n    {}\n    {}\n]\nname = \"{long_name}\"\n",
                "100, 101, 102, 103, 104, 105, 106, 107, 108, 109, 110, 111, 112, 113, 114,",
                "115, 116, 117, 118, 119, 120, 121, 122, 123, 124, 125, 126, 127, 128, 129,",
            ),
        );
        let wide_text = "x".repeat(40);
        check(
            json!({ "rows": [[1, 2], [wide_text, wide_text], [3, 4], [5, 6]] }),
            &format!(
                "rows = [\n    [1, 2],\n    [\n        \"{wide_text}\",\n        \"{wide_text}\",\n    ],\n    [3, 4], [5, 6],\n]\n"
            ),
        );
    }
}
