//! Tests that every example in the scenario documentation runs, and that every schema key occurs in some tested scenario. A code
//! block that holds only a fragment is merged into the first block of `docs/scenarios.md`.

use crate::common::{parse, scenario_paths, scenarios_folder};
use quorate_effort::sample;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::schema::{Key, SCENARIO, ValueShape};
use quorate_scenario::text::{Files, Source, required_files};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

fn repository_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The pages whose code blocks are scenarios. The first block of the first page is the base into which fragments are merged.
const PAGES: [&str; 14] = [
    "docs/scenarios.md",
    "docs/network.md",
    "docs/clocks-and-disks.md",
    "docs/workloads.md",
    "docs/faults.md",
    "docs/random-faults.md",
    "docs/drawn-scenarios.md",
    "docs/expectations.md",
    "docs/measures.md",
    "docs/reports.md",
    "docs/monitoring.md",
    "docs/state.md",
    "crates/lab-core/tests/data/examples.md",
    "crates/cli/tests/data/outcomes.md",
];

/// Returns `(location, language, text)` for each TOML or JSON code block in [`PAGES`].
fn code_blocks() -> Vec<(String, String, String)> {
    let mut blocks = Vec::new();
    for page in PAGES {
        let text = std::fs::read_to_string(repository_root().join(page)).unwrap();
        let mut open_block: Option<(String, String, String)> = None;
        for (line_number, line) in (1..).zip(text.lines()) {
            match (line.strip_prefix("```"), &mut open_block) {
                (Some(language), None) => {
                    open_block = Some((format!("{page}:{line_number}"), language.to_string(), String::new()))
                }
                (Some(_), Some(_)) => {
                    blocks.extend(open_block.take().filter(|(_, language, _)| ["toml", "json"].contains(&&**language)))
                }
                (None, Some((_, _, block))) => *block += &format!("{line}\n"),
                (None, None) => {}
            }
        }
        assert!(open_block.is_none(), "{page}: a block is not closed");
    }
    blocks
}

/// Merges a fragment into the `base` scenario. A block with a `name` is already complete.
fn complete_scenario(base: &str, language: &str, block: &str) -> Table {
    let table: Table = match language {
        "json" => serde_json::from_str(block).unwrap(),
        _ => toml::from_str(block).unwrap(),
    };
    if table.contains_key("name") {
        return table;
    }
    let mut scenario: Table = toml::from_str(base).unwrap();
    scenario.extend(table);
    scenario
}

/// Parses a scenario as if it were in a subfolder of `scenarios/`.
fn parse_example(bytes: &[u8], name: &str) -> Plan {
    let source = Source { name: name.to_string(), bytes };
    let mut files = Files::default();
    for file in required_files(&source, &[]).unwrap() {
        let path = repository_root().join("scenarios/any").join(&file.path);
        // `scenarios/any` does not exist, so the operating system cannot resolve `any/..`.
        let path =
            repository_root().join("scenarios").join(path.strip_prefix(repository_root().join("scenarios/any/..")).unwrap());
        files.add(file, path.display().to_string(), std::fs::read(&path).map_err(|error| error.to_string()));
    }
    parse(&source, &[], &files)
        .unwrap_or_else(|errors| panic!("{name}:\n{}\n{}", errors.plain(&source, &files), String::from_utf8_lossy(bytes)))
}

#[test]
fn every_documented_example_runs() {
    let blocks = code_blocks();
    assert!(blocks.len() > 30, "{} blocks", blocks.len());
    let first_block = blocks[0].2.clone();
    let mut plans = Vec::new();
    for (location, language, block) in &blocks {
        // Complete scenarios are parsed unchanged, including JSON.
        let text = if complete_scenario("", language, block).contains_key("name") {
            block.clone()
        } else {
            toml::to_string(&complete_scenario(&first_block, language, block)).unwrap()
        };
        // A plan describes one case.
        let scenario = complete_scenario(&first_block, language, block);
        let text = match scenario.get("cases").and_then(|cases| cases.as_table()?.keys().next()) {
            Some(case) => format!("case = {case:?}\n{text}"),
            None => text,
        };
        plans.push((location, parse_example(text.as_bytes(), location)));
    }
    for (location, plan) in sample(3, plans) {
        let report = run_seed(&plan, plan.seed, Verify::Always);
        assert!(report.is_ok(), "{location} does not run: {:?}", report.err().map(|error| error.to_string()));
    }
}

const CHOSEN_CASE: &str = r#"
schema = 2
name = "chosen"
duration = "1s"
protocol = "gossip"
case = "large"
judge-histories = false
cases = { small.nodes = 3, large.nodes = 9 }
axes.length = { use = "short", short = {}, long.duration = "2s" }
"#;

#[test]
fn a_file_can_choose_one_of_its_cases() {
    assert_eq!(parse_example(CHOSEN_CASE.as_bytes(), "chosen.toml").nodes, 9);
}

/// Identifies a schema key by the address of its table and by its name.
type KeyId = (usize, &'static str);

/// Walks the schema from `table`, whose dotted path is `path`. Adds each key to `ids`, and the key's dotted path to `paths`.
fn collect_keys(table: &'static [Key], ids: &mut BTreeSet<KeyId>, paths: &mut Vec<(KeyId, String)>, path: &str) {
    for key in table {
        let id = (table.as_ptr() as usize, key.name);
        if ids.insert(id) {
            let path = format!("{path}.{}", key.name);
            paths.push((id, path.clone()));
            child_keys(key).into_iter().for_each(|table| collect_keys(table, ids, paths, &path));
        }
    }
}

fn child_keys(key: &Key) -> Option<&'static [Key]> {
    match key.shape {
        ValueShape::Table(keys)
        | ValueShape::Tables(keys)
        | ValueShape::TableOrTables(keys)
        | ValueShape::ValueOrTable(keys)
        | ValueShape::Rows(keys) => Some(keys),
        _ => None,
    }
}

/// Walks `value` along the schema `table`, and removes every key that occurs in the value from `unused`.
fn remove_used(value: &Value, table: &'static [Key], unused: &mut BTreeSet<KeyId>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| remove_used(item, table, unused)),
        Value::Table(entries) => {
            for key in table {
                let Some(value) = entries.get(key.name) else { continue };
                unused.remove(&(table.as_ptr() as usize, key.name));
                child_keys(key).into_iter().for_each(|table| remove_used(value, table, unused));
            }
        }
        // A table without options can be written as a plain name.
        Value::String(name) => {
            unused.retain(|(address, key)| *address != table.as_ptr() as usize || key != name);
        }
        _ => {}
    }
}

#[test]
fn every_key_occurs_in_a_tested_scenario() {
    let (mut unused, mut paths) = (BTreeSet::new(), Vec::new());
    collect_keys(SCENARIO, &mut unused, &mut paths, "");
    assert!(unused.len() > 120, "{} keys", unused.len());
    let blocks = code_blocks();
    let page_scenarios = blocks.iter().map(|(_, language, block)| complete_scenario(&blocks[0].2, language, block));
    let test_scenarios = [
        include_str!("data/everything.toml"),
        include_str!("data/faults.toml"),
        include_str!("data/disk-faults.toml"),
        include_str!("data/schedule.toml"),
        CHOSEN_CASE,
    ];
    // The command's tests run these.
    let examples = [
        "programs/jobs.toml",
        "comparisons/total-order.toml",
        "museum/sqlite-wal-normal/small.toml",
        "exercises/paxos/ladder/1-calm.toml",
    ]
    .map(|path| repository_root().join("examples").join(path));
    let scenarios =
        scenario_paths(&scenarios_folder()).into_iter().chain(examples).map(|path| std::fs::read_to_string(path).unwrap());
    let scenarios = scenarios.chain(test_scenarios.map(str::to_string)).map(|text| toml::from_str::<Table>(&text).unwrap());
    for table in page_scenarios.chain(scenarios) {
        remove_used(&Value::Table(table), SCENARIO, &mut unused);
    }
    let missing: Vec<&String> = paths.iter().filter(|(id, _)| unused.contains(id)).map(|(_, path)| path).collect();
    assert!(missing.is_empty(), "no tested scenario uses the keys {missing:?}");
}
