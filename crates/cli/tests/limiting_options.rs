//! Tests that reports name the option that limits a run, and that measures go by regions.

use crate::common::{TestFolder, assert_contains, collapse_whitespace, items, sample, words};
use serde_json::Value;

const BUSY: &str = "schema = 2\nname = 'x'\nduration = '4s'\nnodes = 4\nprotocol = 'multi-paxos'\nnetwork.latency = '20ms'\n\
    workload.clients = [{ count = 12, at = '1s', until = '2500ms', think = '0s', mix = { updates = 1 } }]\n";

fn output(folder: &TestFolder, command: &str) -> String {
    folder.run(&words(command)).stdout
}

fn report(folder: &TestFolder, flags: &str) -> Value {
    serde_json::from_str(&output(folder, &format!("run x.toml --format json {flags}"))).unwrap()
}

fn limit(report: &Value) -> Option<&str> {
    items(&report["diagnoses"]).iter().find(|line| line["symptom"] == "limiting-option")?["text"].as_str()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_wait_for_a_window_is_the_latency_that_a_wide_one_saves() {
    let folder = TestFolder::with("x.toml", BUSY);
    let windows = [
        ("multi-paxos", "pipeline"),
        ("raft", "pipeline"),
        ("pbft", "pipeline"),
        ("token-ring", "window"),
        ("delivery", "window"),
    ];
    for (protocol, option) in sample(2, windows) {
        let run = |size: u32| report(&folder, &format!("--set protocol={protocol} --set protocol.{protocol}.{option}={size}"));
        let (narrow, wide) = (run(1), run(1_000));
        assert_eq!(limit(&wide), None, "{protocol}");
        let text = limit(&narrow).unwrap_or_else(|| panic!("{protocol}: {}", narrow["diagnoses"]));
        let stated_ms: f64 = text.split_once("wait for ").unwrap().1.split_once("ms").unwrap().0.parse().unwrap();
        let latency_ms = |report: &Value| 1e3 * report["metrics"]["op.latency"].as_f64().unwrap();
        let saved_ms = latency_ms(&narrow) - latency_ms(&wide);
        assert!(text.starts_with(option) && (stated_ms / saved_ms - 1.0).abs() < 0.2, "{protocol} saves {saved_ms}ms: {text}");
    }
    for command in ["why x.toml --operation slowest", "run x.toml --seeds 2", "run x.toml --seeds 1 --columns op.latency"] {
        assert_contains(
            &collapse_whitespace(&output(&folder, &format!("{command} --set pipeline=1"))),
            &["pipeline (1) made requests wait"],
        );
    }
}

#[test]
fn a_backoff_and_a_lingering_batch_are_named() {
    let batched = report(&TestFolder::with("x.toml", BUSY), "--set protocol=fixed-sequencer --set batch=99 --set linger=100ms");
    assert_contains(limit(&batched).unwrap(), &["linger (100ms) made requests wait"]);
    let report = report(&TestFolder::with("x.toml", BUSY), "--set protocol=two-phase-commit --set duration=10s");
    assert_contains(limit(&report).unwrap(), &["backoff (1s) made requests wait", "% of the clients' time"]);
}

#[test]
fn an_adaptive_wait_that_overrides_a_set_timeout_is_named() {
    let folder = TestFolder::with(
        "x.toml",
        "name = 'x'\nduration = '20s'\nnodes = 2\nprotocol.uniform-broadcast.resend = '50ms'\nnetwork = { latency = '30ms', loss = 0.1 }\n\
         workload.updates = { at = '1s', from = 0, count = 30, every = '500ms' }",
    );
    let table =
        collapse_whitespace(&output(&folder, "run x.toml --seeds 1 --vary adaptive-resend=true,false --columns op.latency"));
    assert_contains(&table, &["* adaptive-resend=true: an option limited the run (adaptive-resend overrode resend (50ms)"]);
    assert!(!table.contains("* adaptive-resend=false"), "{table}");
}

#[test]
fn measures_select_by_the_region_of_the_client_and_by_the_link() {
    let folder = TestFolder::with(
        "x.toml",
        "schema = 2\nname = 'x'\nduration = '3s'\nnodes = 3\nprotocol = 'multi-paxos'\nfirst-leader = 0\n\
         regions = { a = '0..2', b = 2 }\nnetwork.latency = '5ms'\nworkload.updates = { at = '1s', from = 'all' }\n\
         [measures]\nfar = 'latency(operations(client = region(b)))'\nserved = 'latency(operations(node = region(a)))'\n\
         crossing = 'messages(link = between-regions)'\nof_b = 'messages(node = 2)'",
    );
    let plain = report(&folder, "");
    let number = |name: &str| plain["metrics"][name].as_f64().unwrap_or_else(|| panic!("no {name} in {}", plain["metrics"]));
    assert_eq!(number("far"), number("op.latency_max"));
    assert_eq!(number("crossing"), number("of_b"));
    assert_contains(&plain["qualifiers"].to_string(), &["by-replica"]);
    let named = report(&folder, "--set network.links=[{name='slow',between=[0,2],latency='9ms'}]");
    assert_contains(&named["qualifiers"].to_string(), &["omits-named-links"]);
}
