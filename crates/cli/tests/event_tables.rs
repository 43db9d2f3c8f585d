//! Tests `quorate trace --to parquet` and `--to csv`.

use crate::common::{self, TestFolder, check, file_names, sample, words};
use parquet::file::reader::SerializedFileReader;
use parquet::record::Field;
use serde_json::{Value, json};
use std::fs::File;

fn export(run: &str) -> TestFolder {
    let folder = TestFolder::new();
    folder.run(&words(&format!("trace {run} --to parquet --out ."))).success();
    folder
}

fn rows(folder: &TestFolder, table: &str) -> Vec<Value> {
    let value = |field| match field {
        Field::Null => Value::Null,
        Field::Bool(flag) => flag.into(),
        Field::Long(number) => number.into(),
        Field::ULong(number) => number.into(),
        Field::Str(text) => text.into(),
        other => panic!("{table} has {other:?}"),
    };
    let file = SerializedFileReader::new(File::open(folder.path(&format!("{table}.parquet"))).unwrap()).unwrap();
    file.into_iter()
        .map(|row| row.unwrap().into_columns().into_iter().map(|(name, field)| (name, value(field))).collect())
        .collect()
}

/// The values of a column in the rows that have all values of `filter`.
fn select(rows: &[Value], filter: &Value, column: &str) -> Vec<Value> {
    let matches = |row: &&Value| filter.as_object().unwrap().iter().all(|(name, value)| row.get(name) == Some(value));
    rows.iter().filter(matches).map(|row| row[column].clone()).collect()
}

#[test]
fn the_tables_add_up_to_the_metrics() {
    let runs = [
        "commit/coordinator-crash --set network.loss=0.1 --set network.duplication=0.3",
        "world/relay",
        "raft/minority-partition",
    ];
    for run in sample(1, runs) {
        let (folder, report) = (export(run), common::json(&words(&format!("run {run} --format json"))));
        let [messages, operations, syncs] = ["messages", "operations", "syncs"].map(|table| rows(&folder, table));
        assert_eq!(rows(&folder, "run")[0]["digest"], report["digest"]);
        let sent = json!({ "link": "replicas", "copy_of": null });
        let bytes: f64 = select(&messages, &sent, "bytes").iter().filter_map(Value::as_f64).sum();
        assert_eq!(report["metrics"]["bytes.total"], bytes, "{run}");
        for (metric, table, filter) in [
            ("messages.total", &messages, sent),
            ("messages.delivered", &messages, json!({ "link": "replicas", "fate": "delivered" })),
            ("messages.dropped", &messages, json!({ "link": "replicas", "fate": "dropped" })),
            ("messages.relayed", &messages, json!({ "relayed": true, "copy_of": null })),
            ("messages.client", &messages, json!({ "link": "client" })),
            ("ops.ok", &operations, json!({ "status": "ok" })),
            ("disk.forced_writes", &syncs, json!({})),
        ] {
            assert_eq!(report["metrics"][metric], select(table, &filter, "seq").len() as f64, "{metric} of {run}");
        }
    }
}

const FAULTY_RAFT: &str = r#"schema = 1
name = "faulty"
duration = "3s"
nodes = 3
faults = [
  { at = "1500ms", crash = 1 },
  { at = "1600ms", restart = 1 },
  { at = "2900ms", partition.groups = [[0], [1, 2]] },
]
workload.updates = [{ at = "1s", from = 0 }]
[protocol.raft]
"#;

#[test]
fn faults_updates_and_fields_have_their_values() {
    let folder = TestFolder::with("raft.toml", FAULTY_RAFT);
    folder.run(&words("trace raft.toml --to parquet --out .")).success();
    for (table, filter, column, expected) in [
        ("faults", json!({}), "kind", json!(["crash", "restart", "partition"])),
        ("faults", json!({ "changed": true }), "node", json!([1, 1, null])),
        ("faults", json!({ "at_ns": 2_900_000_000_u64 }), "sides", json!(["[[0],[1,2]]"])),
        ("updates", json!({ "event": "lose" }), "at_ns", json!([1_500_000_000])),
        ("updates", json!({ "event": "gain", "node": 1 }), "operation", json!([0, 0])),
        ("facts", json!({ "leadership": "begins", "term": 1 }), "field.value", json!([1])),
    ] {
        assert_eq!(json!(select(&rows(&folder, table), &filter, column)), expected, "{table} with {filter}");
    }
    let votes = select(&rows(&folder, "messages"), &json!({ "field.is_granted": true }), "field.term");
    assert_eq!(votes.first(), Some(&json!(1)));
}

const AS_CSV: &str = "trace commit/coordinator-crash --to csv --no-fields --out .";

#[test]
fn the_manual_defines_every_column() {
    let (folder, manual) = (TestFolder::new(), include_str!("../../../docs/event-tables.md"));
    folder.run(&words(AS_CSV)).success();
    for file in file_names(&folder.path(".")).iter().filter(|file| !file.starts_with('.')) {
        for column in folder.read(file).lines().next().unwrap().split(',') {
            assert!(manual.contains(&format!("`{column}`")), "{column} of {file}");
        }
    }
}

#[test]
fn only_unchanged_tables_are_replaced() {
    let folder = export("commit/coordinator-crash");
    folder.write("facts.parquet", "mine");
    folder.run(&words(AS_CSV)).success();
    assert!(!folder.path("run.parquet").exists() && folder.read("facts.parquet") == "mine");
    let replay = format!("{AS_CSV} --set workload.trace=operations.csv").replace("commit/coordinator-crash", "raft.toml");
    folder.write("raft.toml", FAULTY_RAFT);
    check(&folder.run(&words(&replay)), 2, &["would overwrite"]);
    let edited = folder.read("syncs.csv") + "mine\n";
    folder.write("syncs.csv", &edited);
    check(&folder.run(&words(AS_CSV)), 2, &["syncs.csv is in the way"]);
    assert!(folder.path("run.csv").exists() && folder.read("syncs.csv") == edited);
}

#[test]
fn flags_without_effect_are_refused() {
    for (flags, message) in [
        ("--to csv", "name their folder"),
        ("--to csv --out events --until 1s", "always have all events"),
        ("--no-fields", "applies only to"),
    ] {
        check(&TestFolder::new().run(&words(&format!("trace commit/partition {flags}"))), 2, &[message]);
    }
}
