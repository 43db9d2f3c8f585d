//! Tests what the short report shows: failed operations, harm, and a row for each part.

use crate::common::{Output, TestFolder, assert_contains, assert_fits_80_columns, collapse_whitespace, items, sample, words};
use serde_json::Value;

/// The database is down, so each operation makes three attempts on it. `search` is never reached.
const SHOP: &str = r#"
duration = "3s"
nodes = "auto"
faults = [{ at = "1ms", crash = "role:db" }]
workload.clients = [{ every = "10ms", until = "1s", ask = "any" }]

[protocol.services.service]
api.call.auth = {}
api.call.db = { timeout = "20ms", attempts = 3 }
api.call.search = {}
auth = {}
db = {}
search = {}
"#;

/// A pause builds a queue that has drained when the window opens. Each request takes half of the time until the next.
const PAUSE: &str = r#"
duration = "10s"
nodes = "auto"
window.warm-up = "4s"
protocol.services.service.server.service-time = "5ms"
faults = [{ at = "1s", for = "1s", pause = 0 }]
workload.clients = [{ every = "10ms", until = "9s" }]
"#;

/// A step and its messages take longer than an attempt may.
const SLOW_STEP: &str = r#"
duration = "10m"
nodes = 4
protocol.workflow = { steps = 1, step-time = "1999ms", start-to-close-timeout = "2s", idempotency-keys = false }
workload.updates = [{ at = "1s", from = 0 }]
network.latency = "5ms"
"#;

fn run(scenario: &str, flags: &str) -> Output {
    let folder = TestFolder::with("test.toml", format!("schema = 1\nname = \"test\"\n{scenario}"));
    folder.run(&[&["run", "test.toml"], &words(flags)[..]].concat())
}

/// The short report on one line.
#[track_caller]
fn summary(scenario: &str, flags: &str) -> String {
    let Output { stdout, stderr, .. } = run(scenario, flags);
    assert!(stderr.is_empty() && stdout.lines().count() <= 32, "{stdout}{stderr}");
    stdout.lines().filter(|line| !line.contains("test.toml")).for_each(assert_fits_80_columns);
    collapse_whitespace(&stdout)
}

fn json(scenario: &str, flags: &str) -> Value {
    run(scenario, &format!("{flags} --format json")).json()
}

#[track_caller]
fn check_metric(report: &Value, metric: &str, expected: f64, tolerance: f64) {
    let value = report["metrics"][metric].as_f64();
    assert!(value.is_some_and(|value| (value - expected).abs() <= tolerance), "{metric} is {value:?}, not {expected}");
}

fn part_names(report: &Value) -> Vec<&str> {
    items(&report["parts"]).iter().filter_map(|part| part["name"].as_str()).collect()
}

#[test]
fn failed_operations_appear_over_many_seeds() {
    let scenario = "duration = \"2s\"\nnodes = 2\nprotocol = \"local\"\nfaults = [{ at = \"1ms\", crash = 1 }]\n\
        workload.reads = [{ at = \"1s\", from = 0, count = 3, every = \"1ms\" }, { at = \"1s\", from = 1 }]";
    assert_contains(&summary(scenario, "--seeds 3"), &["In the mean run, 3 operations succeeded and 1 got a refusal."]);
    assert_contains(&summary(scenario, "--seeds 3 --set faults=[]"), &["In the mean run, 4 operations succeeded."]);
}

#[test]
fn the_worst_service_comes_first() {
    for flags in sample(1, ["", "--seeds 2"]) {
        let scenario = SHOP.replace("crash =", "for = \"2s\", pause =");
        let report = json(&scenario, flags);
        assert_eq!(part_names(&report), ["db", "api", "auth", "search"]);
        check_metric(&report["parts"][0], "service.amplification", 3.0, 0.0);
        let text = summary(&scenario, flags);
        assert_contains(&text, &["errors wait amplification queue_max goodput db 1 "]);
        assert!(!text.contains("service.amplification"), "{text}");
    }
}

#[test]
fn the_service_that_is_down_precedes_those_that_fail_with_it() {
    assert_eq!(part_names(&json(SHOP, "")), ["db", "api", "auth", "search"]);
}

#[test]
fn a_service_that_never_answers_has_errors_without_a_timeout() {
    let report = json(&SHOP.replace("timeout = \"20ms\", attempts = 3", ""), "");
    let db = items(&report["parts"]).iter().find(|part| part["name"] == "db").unwrap();
    check_metric(db, "service.errors", 1.0, 0.0);
}

#[test]
fn a_metric_of_only_one_service_names_it() {
    let scenario = format!("expect.calm = \"service.amplification <= 1\"\n{SHOP}");
    assert_contains(&summary(&scenario, ""), &["service.amplification without a name describes only search"]);
    assert_contains(&collapse_whitespace(&run(SHOP, "--full").stdout), &["service.* without a name describes only search"]);
}

#[test]
fn many_parts_fit_the_screen() {
    let services: String = (0..40).map(|index| format!("api.call.s{index} = {{}}\ns{index} = {{}}\n")).collect();
    let scenario = format!("{SHOP}{services}");
    for flags in sample(1, ["", "--seeds 2"]) {
        assert_contains(&summary(&scenario, flags), &[" db 1 ", "more, none of them worse"]);
        assert_contains(&run(&scenario, &format!("{flags} --full")).stdout, &["\n  s39 "]);
    }
}

#[test]
fn services_are_measured_within_the_window() {
    // With a limit of operations, the run itself decides when the window ends.
    let cases =
        ["", "--set workload.clients[0].operations=600", "--set workload.clients[0].operations=600 --set window.cool-down=1s"];
    for flags in sample(1, cases) {
        let report = json(PAUSE, flags);
        check_metric(&report, "service.window_wait", 0.0, 0.0);
        check_metric(&report, "service.window_goodput", 100.0, 1.5);
        check_metric(&report, "service.window_busy_workers", 0.5, 0.01);
        check_metric(&report, "service.window_amplification", 1.0, 0.0);
        check_metric(&report, "service.window_errors", 0.0, 0.0);
    }
    let (with, without) = (json(PAUSE, ""), json(&PAUSE.replace("window.warm-up = \"4s\"", ""), ""));
    assert!(with["metrics"]["service.wait"].as_f64() > Some(0.01));
    assert_eq!(with["metrics"]["service.wait"], without["metrics"]["service.wait"]);
    assert_eq!(without["metrics"]["service.window_wait"], Value::Null);
    assert_contains(&summary(PAUSE, ""), &["By service (window) errors wait", "server 0 0s 1 0 100"]);
    assert_contains(&summary(PAUSE, "--seeds 2"), &["By service (window, mean)", "server 0 0s 1 0 100"]);
}

#[test]
fn replicas_that_scaling_never_used_add_no_imbalance() {
    let scenario = "duration = \"2s\"\nnodes = \"auto\"\nworkload.reads = [{ at = \"1s\", from = 0, count = 3, every = \"1ms\" }]\n\
        [protocol.services.service]\nlb.call.web.balancer = \"round-robin\"\nweb = { replicas = 2, max-replicas = 20 }";
    check_metric(&json(scenario, ""), "service.imbalance", 2.0 / 1.5, 1e-9);
}

#[test]
fn the_shard_that_is_down_comes_first() {
    let scenario = "duration = \"2s\"\nnodes = 4\nprotocol.sharded-store.shards = 3\nfaults = [{ at = \"1ms\", crash = 1 }]\n\
        workload.clients = [{ every = \"10ms\", until = \"1s\", homes = 3, keys = 100 }]";
    assert_contains(&summary(scenario, ""), &["By shard errors latency_p99 latency_p50 operations n1 1 - -"]);
    let report = json(scenario, "--seeds 2");
    assert_eq!((part_names(&report)[0], part_names(&report).len()), ("n1", 3));
    items(&report["parts"])[1..].iter().for_each(|shard| check_metric(shard, "shard.errors", 0.0, 0.0));
}

#[test]
fn the_region_that_is_cut_off_comes_first() {
    let scenario = r#"
duration = "4s"
nodes = 3
protocol.multi-region.writes = "quorum"
regions = ["ireland", "canada", "singapore"]
network.matrix.name = "ec2-2021-02-13"
faults = [{ at = "1ms", partition = { isolate = [1] } }]
workload.clients = [{ count = 3, at = "2s", until = "3s", every = "50ms", timeout = "900ms", mix = { updates = 1 } }]
"#;
    for flags in sample(1, ["", "--seeds 2", "--set window.warm-up=200ms"]) {
        assert_contains(&summary(scenario, flags), &["By region", "operations canada 1 "]);
        assert_eq!(part_names(&json(scenario, flags)).len(), 3);
    }
}

#[test]
fn a_workflow_says_that_every_attempt_timed_out() {
    let text = summary(SLOW_STEP, "");
    assert_contains(&text, &["UNDECIDED", "every attempt of activity 0 timed out (12 so far", "workflow.double_charges is 11"]);
    assert!(!text.contains("too short"), "{text}");
    let limited = summary(SLOW_STEP, "--set protocol.workflow.maximum-attempts=3 --seeds 2");
    assert_contains(&limited, &["workflow.failed is 1", "workflow.double_charges is 2", "workflow.every_attempt_timed_out is 1"]);
    let enough_time = summary(SLOW_STEP, "--set protocol.workflow.start-to-close-timeout=3s");
    assert!(!enough_time.contains("Observed") && !enough_time.contains("timed out"), "{enough_time}");
}

#[test]
fn harm_appears_although_most_runs_have_none() {
    let scenario = SLOW_STEP.replace("\"1999ms\"", "{ exponential = { mean = \"1s\" } }");
    let charges = &json(&scenario, "--seeds 40")["metrics"]["workflow.double_charges"];
    assert!(charges["p50"] == 0 && charges["max"].as_f64() > Some(0.0), "{charges}");
    assert_contains(&summary(&scenario, "--seeds 40"), &["workflow.double_charges is 0.", "(mean; up to "]);
}

/// No message arrives. Some seeds draw no update, so `converges` has nothing to judge in them.
const SOMETIMES_IDLE: &str = r#"
duration = "2s"
nodes = 3
protocol.g-counter = {}
network.loss = 1
workload.updates = [{ at = "1s", from = 0 }]
draw = { only = [], among = { "workload.updates" = [[], [{ at = "1s", from = 0 }]] } }
expect.agreed = "converges"
"#;

#[test]
fn failures_are_counted_among_the_runs_that_were_judged() {
    let statuses = [1, 2, 3, 4].map(|seed| run(SOMETIMES_IDLE, &format!("--seed {seed}")).status);
    assert_eq!(statuses, [1, 1, 1, 3]);
    assert_contains(&run(SOMETIMES_IDLE, "--seeds 4").stdout, &["converges is violated in 3 of 3 runs"]);
}
