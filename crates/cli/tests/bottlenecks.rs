//! Tests the time to send, incoming bandwidth, shared links and the loss of packets, against queueing theory and sums.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace, effort, items, sample, words};
use serde_json::Value;

const LEADER: &str = r#"
duration = "700ms"
nodes = 5
first-leader = 0
protocol.raft = { batch = 1, pipeline = 64 }
network = { latency = "100us", ordered = true }
hosts = { service = "40us", send = "40us" }
workload.clients = [{ count = 16, homes = 0, at = "50ms", until = "550ms", think = "0s", mix = { updates = 1 }, keys = 100 }]
window.warm-up = "100ms"
"#;

/// Each request fills one packet, and crosses the link from eu to us, for which it takes 1 ms.
const POISSON: &str = r#"
duration = "10s"
nodes = 4
regions = ["eu", "us"]
protocol = "local"
network = { latency = "10ms", packets = { payload = "100B", header = "1MB" } }
workload.contacts = [1, 3]
workload.clients = [{ count = 2, homes = [0, 2], ask = "any", rate = "500/s", mix = { reads = 1 } }]
"#;

const ONE_WRITE: &str = r#"
duration = "3s"
nodes = 3
first-leader = 0
regions = { eu = 0, us = "1..3" }
protocol.raft = { election-min = "2s", election-max = "3s", heartbeat = "700ms" }
network.latency = "10ms"
workload.updates = { at = "1s", from = 0 }
"#;

fn folder(scenario: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 2\nname = \"bottleneck\"\n{scenario}"))
}

fn report(scenario: &str, flags: &str) -> Value {
    folder(scenario).run(&words(&format!("run s.toml --format json {flags}"))).json()
}

#[track_caller]
fn assert_near(actual: &Value, expected: f64, tolerance: f64) {
    assert!((actual.as_f64().unwrap() / expected - 1.0).abs() <= tolerance, "{actual} is not near {expected}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_leader_saturates_at_two_jobs_for_each_node() {
    for nodes in sample(2, [5, 25, 9]) {
        let report = report(LEADER, &format!("--set nodes={nodes}"));
        assert_near(&report["metrics"]["ops.goodput"], 1.0 / (2.0 * f64::from(nodes) * 40e-6), 0.05);
        assert_eq!(report["diagnoses"][0]["text"], "the host of n0 is 100 % busy (hosts.service, hosts.send)");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shared_queues_have_the_mean_wait_of_m_d_1() {
    let link = r#"--set network.links=[{name="up",from="region:eu",to="region:us",shared-bandwidth="1GB/s"}]"#;
    for limit in [link, "--set hosts.ingress=1GB/s --set workload.contacts=1"] {
        let report = report(POISSON, &format!("{limit} --set duration={}s", effort(20, 400)));
        // ρ / (2μ(1 − ρ)), with ρ = 0.5 and 1/μ = 1 ms.
        assert_near(&report["metrics"]["links.wait_mean"], 0.5e-3, f64::from(effort(20, 5)) / 100.0);
        assert_near(&report["metrics"]["links.utilisation"], 0.5, 0.05);
    }
}

#[test]
fn a_saturated_queue_is_named_with_its_key() {
    for (limit, text) in [
        ("network.region-bandwidth=400MB/s", "the shared link eu to us is 99 % busy (network.region-bandwidth)"),
        ("hosts.ingress=400MB/s --set workload.contacts=1", "the incoming interface of n1 is 99 % busy (hosts.ingress)"),
    ] {
        let flags = format!("--set duration=1s --set workload.clients[0].rate=2000/s --set {limit}");
        assert_eq!(report(POISSON, &flags)["diagnoses"][0]["text"], text);
    }
}

#[test]
fn a_bill_lists_each_stage() {
    // With 1 MB of headers, each message takes 1 ms on the shared link, and 2 ms at the interface. n1 is slow, so n2 decides.
    let limits = r#"
network.packets = { payload = "1KB", header = "1MB" }
network.region-bandwidth = "1GB/s"
hosts = [{ nodes = 0, send = "300us", ingress = "500MB/s" }, { nodes = 1, service = "50ms" }]
"#;
    let why = folder(&format!("{ONE_WRITE}{limits}")).json(&words("why s.toml --operation 0"));
    let describe = |item: &Value| format!("{} {}", item["kind"].as_str().unwrap(), item["duration_ns"].as_u64().unwrap() / 1_000);
    assert_eq!(
        items(&why["bill"]["path"]["items"]).iter().map(describe).collect::<Vec<_>>().join(", "),
        "send-queue 300, sending 300, message 10000, shared-link-queue 700, transmission 1000, message 10000, transmission 1000, \
         reception 2000, sending 300"
    );
}

#[test]
fn each_byte_takes_its_time() {
    // A megabyte is received by the leader, sent to n1, and received there.
    let flags = "--set workload.value-size=1MB --set hosts.send-per-byte=0.5ns --set hosts.service-per-byte=2ns";
    assert_near(&report(ONE_WRITE, flags)["metrics"]["op.latency"], 2e-3 + 0.5e-3 + 2e-3 + 20e-3, 1e-4);
}

#[test]
fn the_latency_of_a_message_includes_shared_queues() {
    let scenario = format!("{ONE_WRITE}expect.slowest = \"latency(messages(kind = append), statistic = max) >= 29ms\"");
    let report = report(&scenario, "--set workload.value-size=1MB --set network.region-bandwidth=100MB/s");
    assert_near(&report["ledger"]["delays"]["max"], 10e-3 + 2.0 * 10e-3, 1e-3);
    assert_eq!(report["verdict"], "held");
}

#[test]
fn a_message_needs_all_its_packets() {
    let scenario = r#"
duration = "2s"
nodes = 2
regions = ["eu", "us"]
protocol = "local"
network = { loss = 0.05, packets = { payload = "1400B", header = "28B" } }
workload = { contacts = 1, value-size = "13KB", clients = [{ homes = 0, ask = "any", every = "1ms", mix = { updates = 1 } }] }
"#;
    // A request has ten packets, and its response one.
    for (unit, trials) in [("message", 2), ("packet", 11)] {
        let survival: f64 = std::iter::repeat_n(0.95, trials).product();
        assert_near(&report(scenario, &format!("--set network.loss-per={unit}"))["metrics"]["ops.ok"], 2_000.0 * survival, 0.1);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_with_all_limits_and_faults_is_recorded_and_replayed() {
    let folder = folder(
        r#"
duration = "4s"
nodes = 5
regions = ["eu", "us"]
protocol = "raft"
hosts = { send = { uniform = ["1ms", "3ms"] }, send-per-byte = "0.25ns", egress = "50KB/s", ingress = { rate = "30KB/s", queue = "1KB" } }
workload.clients = [{ count = 3, until = "2s", rate = "40/s", ask = "any" }]
faults = [{ when = { sent = "append", nth = 30 }, for = "200ms", crash = "there" }, { when = { sent = "append", nth = 70 }, for = "50ms", pause = "there" }]
[network]
topology = "ring"
latency = { uniform = ["1ms", "3ms"] }
duplication = 0.1
loss = 0.01
loss-per = "packet"
packets = { payload = "50B", header = "4B" }
region-bandwidth = { rate = "30KB/s", queue = "600B" }
"#,
    );
    let run = folder.run(&words("run s.toml --record r.toml --format json")).json();
    assert!(run["ledger"]["between_replicas"]["dropped"]["queue"].as_u64() > Some(0));
    assert_eq!(folder.run(&words("run r.toml --format json")).json()["digest"], run["digest"]);
    let bill = &folder.run(&words("why s.toml --operation all --format json")).json()["bill"];
    let total: u64 = items(&bill["totals"]).iter().map(|total| total["duration_ns"].as_u64().unwrap()).sum();
    assert_eq!(bill["duration_ns"], total);
    assert!(items(&bill["totals"]).iter().all(|total| total["kind"] != "unexplained"));
}

#[test]
fn a_limit_without_effect_is_refused() {
    for (setting, message) in [
        ("network.region-bandwidth=1MB/s", "has no effect without two regions"),
        ("network.loss-per=packet", "no link has packets"),
        ("hosts.send-per-byte=0.0001ns", "in steps of 0.001ns"),
        (r#"network.links=[{name="plain",within="all",shared-bandwidth="1MB/s"}]"#, "needs a name of its own"),
        (r#"network.links=[{name="a",from=0,to=1,shared-bandwidth="1MB/s"},{name="a",from=1,to=0}]"#, "make them agree"),
    ] {
        let output = folder(LEADER).run(&["validate", "s.toml", "--set", setting]);
        check(&output, 2, &[]);
        assert_contains(&collapse_whitespace(&output.stderr), &[message]);
    }
}
