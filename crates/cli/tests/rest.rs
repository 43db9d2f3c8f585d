//! Tests that a run finishes what it began, and that nothing passes by waiting.

mod resuming;

use crate::common::{self, TestFolder, assert_contains, collapse_whitespace, select, words};
use serde_json::Value;

/// Clients work until the last instant.
const HEALTHY: &str = "name = 'healthy'\nduration = '2s'\nnodes = 3\nprotocol = 'raft'\nnetwork.latency = '20ms'
    workload.clients = [{ count = 2, at = '1s', rate = '100/s' }]";

/// One update spreads for longer than the run.
const SLOW: &str =
    "name = 'slow'\nduration = '2s'\nnodes = 8\nprotocol.gossip.fanout = 1\nnetwork = { latency = '10ms', loss = 0.3 }
    workload.updates = { at = '1s', from = 0 }";

fn report(scenario: &str, settings: &[&str]) -> Value {
    let settings = settings.iter().flat_map(|setting| ["--set", setting]);
    let arguments = Vec::from_iter(words("run s.toml --format json").into_iter().chain(settings));
    let output = TestFolder::with("s.toml", scenario).run(&arguments);
    assert!([0, 1, 3].contains(&output.status), "{arguments:?}: {}", output.stderr);
    output.json()
}

fn metric(report: &Value, name: &str) -> f64 {
    report["metrics"][name].as_f64().unwrap_or_else(|| panic!("{name} has no value"))
}

#[test]
fn requests_in_flight_at_the_duration_are_answered() {
    let busy = report(HEALTHY, &["expect.up=availability >= 99.9%"]);
    assert_eq!(busy["verdict"], "held", "{}", busy["checks"]);
    assert!(metric(&busy, "window.unknown") > 0.0, "a request must be in flight at the duration");
    assert!((0.0..0.2).contains(&metric(&busy, "rest.time")));

    let longer = report(HEALTHY, &["duration=3s", "workload.clients[0].until=2s"]);
    for name in ["availability", "ops.ok", "op.latency", "op.latency_max", "convergence.time", "propagation.max"] {
        assert_eq!(metric(&busy, name), metric(&longer, name), "{name}");
    }
    assert_eq!(metric(&longer, "rest.time"), 0.0);
}

#[test]
fn totals_and_rates_end_at_the_duration() {
    let busy = report(HEALTHY, &[]);
    let sent = "measures.sent=messages(during = ..2s)";
    let longer = report(HEALTHY, &["duration=3s", "workload.clients[0].until=2s", sent]);
    assert_eq!(metric(&busy, "messages.total"), metric(&longer, "sent"));
    let answered = metric(&busy, "window.answered");
    assert!(answered < metric(&busy, "ops.ok"));
    assert_eq!(metric(&busy, "ops.throughput"), answered / 2.0);
    assert_eq!(metric(&busy, "messages.per_op"), metric(&busy, "messages.total") / answered);
}

#[test]
fn a_wait_that_outlasts_the_duration_has_its_true_value() {
    let (short, long) = (report(SLOW, &["expect.soon=convergence.time <= 20s"]), report(SLOW, &["duration=30s"]));
    let time = metric(&long, "convergence.time");
    assert_eq!((&short["verdict"], metric(&short, "convergence.time")), (&"held".into(), time));
    assert!((metric(&short, "rest.time") - (time - 1.0)).abs() < 1e-6, "the update begins 1s before the duration");
    for bound in ["convergence.time <= 1s", "rest.time == 0s", "convergence.coverage == 100%"] {
        assert_eq!(report(SLOW, &[&format!("expect.soon={bound}")])["verdict"], "failed", "{bound}");
    }
    let text = TestFolder::with("s.toml", SLOW).run(&words("run s.toml")).success();
    assert_contains(&collapse_whitespace(&text), &["after the duration (rest.time)"]);
}

#[test]
fn a_commit_that_is_answered_after_the_duration_reaches_its_participants() {
    let late = "name = 's'\nduration = '1010ms'\nnodes = 3\nprotocol.two-phase-commit.participants = 2\nnetwork.latency = '20ms'
        workload.transactions = { at = '1s', from = 2, updates = 2 }";
    let (short, long) = (report(late, &[]), report(late, &["duration=9s"]));
    assert_eq!(metric(&short, "propagation.max"), metric(&long, "propagation.max"));
    assert!((metric(&short, "rest.time") - (metric(&long, "propagation.max") - 0.01)).abs() < 0.05);
}

#[test]
fn a_backlog_does_not_pass_by_draining() {
    let overloaded = report(HEALTHY, &["protocol=local", "hosts.service=40ms", "expect.up=availability >= 99%"]);
    assert_eq!((metric(&overloaded, "ops.overloaded"), &overloaded["verdict"]), (1.0, &"failed".into()));
    assert!(overloaded["metrics"]["rest.time"].is_null());
    // Each host serves too few requests to show a trend.
    let brief = report(HEALTHY, &["protocol=gossip", "hosts.service=100ms", "expect.up=availability >= 99%"]);
    assert_eq!((metric(&brief, "ops.overloaded"), &brief["verdict"]), (1.0, &"failed".into()));
}

#[test]
fn the_schedule_of_faults_ends_at_the_duration() {
    let outlasting = "faults=[{ at = '500ms', for = '1500ms', partition = { isolate = 7 } }]";
    assert_eq!(report(SLOW, &[outlasting, "expect.agree=converges"])["verdict"], "failed");
    let after_update = "faults=[{ at = '1999ms', when = { sent = 'append' }, crash = 'all' }]";
    let calm = report(HEALTHY, &[after_update]);
    assert_eq!((&calm["faults"][0]["times"], metric(&calm, "availability")), (&0.into(), 1.0));
}

#[test]
fn a_wait_that_is_open_at_the_rest_goes_on_until_it_decides_its_bound() {
    let leaderless = "name = 's'\nduration = '5s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '4.95s', crash = 'leader' }]";
    let (elected, longer) = (report(leaderless, &["expect.soon=failover.leader <= 2s"]), report(leaderless, &["duration=9s"]));
    assert_eq!((&elected["verdict"], metric(&elected, "failover.leader")), (&"held".into(), metric(&longer, "failover.leader")));

    let blocked = "name = 's'\nduration = '3s'\nnodes = 3\nprotocol = 'two-phase-commit'\nnetwork.latency = '50ms'
        workload.transactions = { at = '2.8s', from = 0, updates = 3 }\nfaults = [{ at = '2.87s', crash = 0 }]";
    assert_eq!(report(blocked, &["expect.soon=commit.blocked <= 2s"])["verdict"], "failed");
}

#[test]
fn a_trace_reaches_the_rest() {
    let folder = TestFolder::with("s.toml", HEALTHY);
    folder.run(&words("trace s.toml --to csv --no-fields --out events")).success();
    let operations = folder.read("events/operations.csv");
    assert_eq!(operations.matches(",ok,").count() as f64, metric(&report(HEALTHY, &[]), "ops.ok"));
    assert!(!operations.contains(",open,"));
}

#[test]
fn the_idle_traffic_changes_no_other_value() {
    let folder = TestFolder::with("s.toml", format!("{SLOW}\nexpect.soon = 'mean(rest.time) <= 0s'"));
    let (run, check) = (folder.json(&words("run s.toml")), folder.json(&words("check s.toml --seeds 1")));
    assert_eq!(check["files"][0]["cases"][0]["estimate"]["value"], metric(&run, "rest.time"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_protocol_has_the_same_status_whether_or_not_its_clients_stop_early() {
    let protocols = common::simulated_protocols();
    let names = protocols.iter().map(|protocol| protocol["name"].as_str().unwrap());
    let mut differences = Vec::new();
    for name in names {
        let protocol = format!("protocol={name}");
        let busy = [&protocol, "nodes=7", "duration=6s", "network.latency=5ms", "workload.clients[0].rate=10/s"];
        let early = [&busy[..2], &busy[3..], &["duration=60s", "workload.clients[0].until=6s"]].concat();
        let [busy, early] = [&busy[..], &early].map(|settings| report(HEALTHY, settings)["verdict"].clone());
        differences.extend((busy != early).then(|| format!("{name}: {busy} without until, and {early} with it")));
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

#[test]
fn a_resumed_or_forked_run_equals_one_from_the_start() {
    let swarms = common::scenarios().into_iter().filter(|name| name.ends_with("swarm.toml"));
    let cheap = ["commit/healthy-swarm.toml", "raft/swarm.toml"];
    for name in select(swarms, |name| cheap.contains(&name.as_str())) {
        let path = common::root().join("scenarios").join(&name);
        resuming::compare(&name, &std::fs::read(path).unwrap());
    }
}
