//! Tests what workloads write, and the line that says so.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, items, words};
use serde_json::Value;

fn folder(protocol: &str, workload: &str) -> TestFolder {
    let head = "schema = 2\nname = \"writes\"\nduration = \"20s\"\nnodes = 3";
    TestFolder::with("s.toml", format!("{head}\nprotocol = \"{protocol}\"\n[workload]\n{workload}"))
}

/// The requests and the answers of a run.
fn operations(folder: &TestFolder) -> Vec<String> {
    let trace = folder.run(&words("trace s.toml --to jsonl")).success();
    let head: Value = serde_json::from_str(trace.lines().next().unwrap()).unwrap();
    let describe = |call: &Value| {
        format!(
            "{}: {}",
            call["request"].as_str().unwrap(),
            call["answer"].as_str().filter(|answer| !answer.is_empty()).unwrap_or(call["outcome"].as_str().unwrap())
        )
    };
    items(&head["operations"]).iter().map(describe).collect()
}

const ADDITIONS: &str = r#"updates = { at = "1s", from = "all", count = 5, every = "1s" }"#;

#[test]
fn additions_are_fresh_by_default() {
    let folder = folder("g-set", ADDITIONS);
    for (flags, elements) in [("", 15), ("--set schema=1", 15), ("--set workload.fresh-elements=false", 1)] {
        let output = folder.run(&words(&format!("run s.toml --format json {flags}")));
        assert_eq!(output.json()["metrics"]["crdt.state_bytes"].as_f64(), Some(f64::from(4 + 4 * elements)), "{flags}");
        assert_eq!(output.json()["workload"]["keys"], elements);
    }
}

#[test]
fn removals_take_the_oldest_element_and_reads_the_latest() {
    let workload = r#"
updates = [{ at = "0s", from = 0, count = 2, every = "1ms", key = [7, 3] }, { at = "1s", from = 0, count = 3, every = "1s" }]
removes = { at = "4s", from = 0, count = 2, every = "1s" }
reads = { at = "6s", from = 0 }
"#;
    let expected = "add 7: ok, add 3: ok, add 8: ok, add 9: ok, add 10: ok, remove 8: ok, remove 9: ok, has 10: yes";
    assert_eq!(operations(&folder("or-set", workload)).join(", "), expected);
}

#[test]
fn clients_never_add_an_element_twice_and_a_recording_keeps_them() {
    let clients =
        r#"clients = [{ count = 2, until = "3s", rate = "10/s" }, { until = "3s", think = "200ms", mix = { updates = 1 } }]"#;
    let folder = folder("or-set", &format!("{ADDITIONS}\n{clients}"));
    let operations = operations(&folder);
    let mut added: Vec<usize> =
        operations.iter().filter_map(|text| text.strip_prefix("add ")?.split(':').next()?.parse().ok()).collect();
    added.sort_unstable();
    assert!(added.len() > 30 && added.iter().copied().eq(0..added.len()), "{added:?}");
    assert_eq!(folder.json(&words("run s.toml --record r.toml"))["digest"], folder.json(&words("run r.toml"))["digest"]);
}

#[test]
fn given_values_are_written_and_others_stay_unique() {
    let workload = r#"
updates = [{ at = "1s", from = 0 }, { at = "2s", from = 0, count = 2, every = "1s", value = [1, 42] }]
reads = { at = "15s", from = 2 }
"#;
    for protocol in ["raft", "gossip", "lww-register"] {
        let folder = folder(protocol, workload);
        folder.write("s.toml", folder.run(&words("show s.toml")).success());
        assert_eq!(operations(&folder), ["write 43: ok", "write 1: ok", "write 42: ok", "read: 42"], "{protocol}");
    }
}

#[test]
fn a_delete_removes_the_key_from_the_cache() {
    let folder = folder("cache", r#"trace = "time,op,key\n1,set,a\n2,get,a\n3,delete,a\n4,get,a\n""#);
    assert_eq!(operations(&folder), ["write 1: ok", "read: 1", "write nothing: ok", "read: nothing"]);
    let report = folder.json(&words("run s.toml --set protocol.cache.writes=write-through"));
    assert_eq!(report["metrics"]["cache.database_reads"], 1, "only the read after the delete misses");
}

#[test]
fn validate_and_run_describe_the_workload() {
    for (protocol, workload, line) in [
        ("g-set", ADDITIONS, "15 updates, 1s to 5s, 3/s; 15 elements"),
        ("gossip", r#"updates = { at = "1s", from = 0 }"#, "1 update at 1s; 1 key"),
        (
            "or-set",
            r#"clients = [{ until = "2s", think = "1s" }]"#,
            "1 client (50 % reads, 50 % updates), 0s to 2s, closed loop; fresh elements",
        ),
        (
            "gossip",
            r#"clients = [
                { until = "2s", rate = "30/s", mix = { reads = 1 }, keys = 10 },
                { count = 2, operations = 10, rate = "10/s", mix = { updates = 1 }, keys = { count = 10, first = 5 } },
            ]"#,
            "3 clients (75 % reads, 25 % updates), 0s to 2s, 40/s; 15 keys",
        ),
    ] {
        for command in ["validate s.toml", "run s.toml --full"] {
            assert_contains(&collapse_whitespace(&folder(protocol, workload).run(&words(command)).stdout), &[line]);
        }
    }
}

#[test]
fn what_cannot_be_written_is_refused() {
    for (protocol, workload, message) in [
        ("raft", r#"updates = { at = "1s", from = [0, 1], value = [5, 5] }"#, "5 is written twice"),
        ("raft", r#"updates = { at = "1s", from = [0, 1], value = 5 }"#, "1 value for 2 operations"),
        ("g-counter", r#"updates = { at = "1s", from = 0, value = 5 }"#, "write amount for a counter"),
        ("or-set", r#"updates = { at = "1s", from = 0, value = 5 }"#, "key for the element of a set"),
        ("raft", r#"reads = { at = "1s", from = 0, key = "added" }"#, "no planned update adds a key"),
        ("raft", r#"clients = [{ think = "1s", keys = "fresh", mix = { cas = 1 } }]"#, "cas and locks need keys"),
    ] {
        let output = folder(protocol, workload).run(&words("validate s.toml"));
        check(&output, 2, &[]);
        assert_contains(&collapse_whitespace(&output.stderr), &[message]);
    }
}

#[test]
#[ignore = "slow: a livelock takes eight million events"]
fn a_closed_loop_without_delay_is_blamed() {
    let output = folder("gossip", r#"clients = [{ think = "0s" }]"#).run(&words("run s.toml"));
    check(&output, 2, &["workload.clients[0].think", "network.client-latency"]);
}

#[test]
fn the_workload_line_names_a_rotation_over_the_nodes() {
    for (keys, rotates) in [
        ("count = 2, rate = '10/s'", true),
        ("count = 2, rate = '10/s', ask = 'any'", false),
        ("count = 1, rate = '10/s'", false),
        ("count = 2, think = '1s'", false),
    ] {
        let output = folder("gossip", &format!("clients = [{{ until = '2s', {keys} }}]")).run(&words("validate s.toml"));
        assert_eq!(collapse_whitespace(&output.success()).contains("in strict rotation"), rotates, "{keys}");
    }
}
