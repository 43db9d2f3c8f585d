//! Tests that the output of `quorate schema` accepts every scenario, and rejects every key that the parser rejects.

#[path = "common/json_schema.rs"]
mod json_schema;

use crate::common::{self, effort, parse_scenario, sample};
use quorate_scenario::text::{Files, Source};
use serde_json::Value;
use std::path::Path;
use std::sync::LazyLock;

/// The small size reads the file, which `golden::schema_files_are_up_to_date` compares with the output of the command.
static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    if common::covers_all_golden_files() {
        common::json(&["schema"])
    } else {
        serde_json::from_slice(&std::fs::read(common::scenario("scenario.schema.json")).unwrap()).unwrap()
    }
});

/// Lists the scenarios in `scenarios/` and in the test data of `quorate-lab-core`.
fn scenario_files() -> Vec<String> {
    let test_files = std::fs::read_dir(common::root().join("crates/lab-core/tests/data")).unwrap();
    let test_files =
        test_files.map(|entry| entry.unwrap().path().to_str().unwrap().to_string()).filter(|path| path.ends_with(".toml"));
    common::scenarios().iter().map(|name| common::scenario(name)).chain(test_files).collect()
}

/// Parses a file as plain TOML, without validating it.
fn read_toml(file: &str) -> Value {
    toml::from_str(&std::fs::read_to_string(file).unwrap()).unwrap_or_else(|error| panic!("{file}: {error}"))
}

#[test]
fn every_scenario_is_valid() {
    let schema = &*SCHEMA;
    for file in sample(8, scenario_files()) {
        json_schema::check(schema, schema, &read_toml(&file), "").unwrap_or_else(|error| panic!("{file}{error}"));
    }
}

/// Inserts an unknown key into each table of each scenario.
#[test]
fn the_schema_rejects_unknown_keys() {
    let schema = &*SCHEMA;
    let mut rejected_count = 0;
    for file in sample(3, scenario_files()) {
        let scenario = read_toml(&file);
        // The schema cannot list the kinds of message, because a program may have any. Nor can it follow the paths in `among`.
        // The names in `initial` depend on the protocol.
        let is_described = |pointer: &String| {
            !pointer.ends_with("-by-kind") && !pointer.starts_with("/draw/among") && !pointer.starts_with("/initial")
        };
        for pointer in table_pointers(&scenario, "").into_iter().filter(is_described) {
            let mut changed = scenario.clone();
            changed.pointer_mut(&pointer).unwrap()["no-such-key"] = "1s".into();
            if parser_accepts(&changed, "no-such-key") {
                continue;
            }
            let result = json_schema::check(schema, schema, &changed, "");
            assert!(result.is_err(), "{file}: the schema accepts an unknown key in {pointer:?}, but the parser does not");
            rejected_count += 1;
        }
    }
    assert!(rejected_count > effort(10, 100), "only {rejected_count} tables were tried");
}

/// Whether the parser accepts `key`. Errors that do not mention the key are ignored.
fn parser_accepts(scenario: &Value, key: &str) -> bool {
    let text = toml::to_string(scenario).unwrap();
    match parse_scenario(&Source { name: "x".to_string(), bytes: text.as_bytes() }, &[], &Files::default()) {
        Ok(_) => true,
        Err(errors) => !errors.problems.iter().any(|problem| problem.message.contains(key)),
    }
}

/// The members of an object or the items of an array, each with its segment of a JSON pointer.
fn children(value: &Value) -> Vec<(String, &Value)> {
    match value {
        Value::Object(table) => table.iter().map(|(key, value)| (key.replace('~', "~0").replace('/', "~1"), value)).collect(),
        Value::Array(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
        _ => Vec::new(),
    }
}

/// Returns the JSON pointer of every table in `value`, including `value` itself, which is located at `pointer`.
fn table_pointers(value: &Value, pointer: &str) -> Vec<String> {
    let nested = children(value).into_iter().flat_map(|(key, child)| table_pointers(child, &format!("{pointer}/{key}")));
    value.is_object().then(|| pointer.to_string()).into_iter().chain(nested).collect()
}

/// Editors that support only older JSON Schema drafts ignore every sibling of `$ref`, including descriptions.
#[test]
fn references_have_no_siblings() {
    fn assert_no_siblings(schema: &Value, path: &str) {
        let children = children(schema);
        assert!(schema.get("$ref").is_none() || children.len() == 1, "{path}: {schema}");
        children.into_iter().for_each(|(key, child)| assert_no_siblings(child, &format!("{path}/{key}")));
    }
    for kind in sample(1, ["table", "scenario"]) {
        assert_no_siblings(&common::json(&["schema", kind]), kind);
    }
    let scenario = &*SCHEMA;
    assert_no_siblings(scenario, "scenario");
    let duration = &scenario["properties"]["duration"];
    assert_eq!(duration["allOf"], serde_json::json!([{ "$ref": "#/$defs/duration" }]), "{duration}");
    assert!(duration["description"].is_string(), "{duration}");
}

#[test]
fn the_schema_rejects_invalid_values() {
    let schema = &*SCHEMA;
    let scenario = read_toml(&common::scenario("gossip/push-pull-100.toml"));
    for (pointer, value) in [
        ("/nodes", "5 of them".into()),
        ("/duration", 30.into()),
        ("/duration", "30".into()),
        ("/duration", "-30s".into()),
        ("/variant", "wrong".into()),
        ("/network/loss", 1.5.into()),
        ("/network/latency", "5".into()),
        ("/network/latency/lognormal/p99", Value::Null),
        ("/protocol/gossip/fanout", 0.into()),
        ("/protocol/gossip/mode", "pushpull".into()),
        ("/protocol/gossip/interval", 1.into()),
        ("/faults/0/partition/groups/0", "0 to 60".into()),
        ("/workload/updates/from", (-1).into()),
        ("/ci/seeds", true.into()),
    ] {
        let mut changed = scenario.clone();
        let (table, key) = pointer.rsplit_once('/').unwrap();
        match changed.pointer_mut(table).unwrap() {
            Value::Array(items) => items[key.parse::<usize>().unwrap()] = value,
            table => table[key] = value,
        }
        assert!(json_schema::check(schema, schema, &changed, "").is_err(), "{pointer}: {}", changed.pointer(pointer).unwrap());
    }
    for (table, key) in [("", "name"), ("", "protocol"), ("/faults/0", "at"), ("/faults/0", "partition")] {
        let mut changed = scenario.clone();
        changed.pointer_mut(table).unwrap().as_object_mut().unwrap().remove(key).unwrap();
        assert!(json_schema::check(schema, schema, &changed, "").is_err(), "{table} without {key}");
    }
}

#[test]
fn the_schema_accepts_every_table_and_rejects_unknown_keys() {
    let schema = common::json(&["schema", "table"]);
    for name in sample(10, common::tables()) {
        let file = common::scenario(&name);
        let table = read_toml(&file);
        json_schema::check(&schema, &schema, &table, "").unwrap_or_else(|error| panic!("{file}{error}"));
        let pointers = ["", "/bugs/0", "/columns/0", "/rows/0", "/quantities/0", "/claims/0", "/mechanisms/0"];
        for pointer in pointers.into_iter().filter(|pointer| table.pointer(pointer).is_some()) {
            let mut changed = table.clone();
            changed.pointer_mut(pointer).unwrap()["no-such-key"] = "1s".into();
            assert!(json_schema::check(&schema, &schema, &changed, "").is_err(), "{file}: {pointer}");
        }
        let first_line = std::fs::read_to_string(&file).unwrap().lines().next().unwrap_or_default().to_string();
        assert_eq!(first_line, "#:schema table.schema.json", "{name}");
    }
}

#[test]
fn every_scenario_links_the_schema() {
    for name in common::scenarios() {
        let path_to_root = "../".repeat(Path::new(&name).components().count() - 1);
        let text = std::fs::read_to_string(common::scenario(&name)).unwrap();
        assert_eq!(text.lines().next(), Some(format!("#:schema {path_to_root}scenario.schema.json").as_str()), "{name}");
    }
}
