//! Tests TCP, overlapping stages and routes that heal, through the command. The engine's own tests cover the model in detail.

use crate::common::{TestFolder, check, effort, items, json, words};
use serde_json::Value;

const TRANSFER: &str = r#"
duration = "60s"
nodes = 2
protocol.flooding-broadcast.resend = "2s"
network = { latency = "50ms", packets = { payload = "1460B", header = "40B" }, loss-per = "packet", ordered = true }
hosts.egress = "100Mbit/s"
workload = { value-size = "500KB", updates = { at = "1s", from = 0 } }
"#;

/// A follower returns, and needs 15 MB.
const RETURNING_FOLLOWER: &str = r#"
duration = "40s"
nodes = 5
protocol = "raft"
network = { latency = "1ms", transport = "tcp" }
hosts.egress = "100Mbit/s"
workload.value-size = "100KB"
workload.clients = [{ at = "1s", until = "30s", rate = "10/s", mix = { updates = 1 }, timeout = "5s", ask = "sticky" }]
faults = [{ at = "5s", for = "15s", crash = "leader+1" }]
"#;

const RING: &str = r#"
duration = "8s"
nodes = 6
first-leader = 0
protocol = "raft"
network = { latency = "2ms", topology = "ring" }
workload.updates = { at = "4s", from = 3, count = 20, every = "100ms" }
"#;

const ONE_REQUEST: &str = r#"
duration = "5s"
nodes = 1
protocol = "local"
network = { client-latency = "50ms", transport = "tcp" }
workload.updates = { at = "1s", from = 0 }
"#;

const EVERYTHING: &str = r#"
duration = "4s"
nodes = 5
regions = ["eu", "us"]
protocol = "raft"
hosts = { egress = "2MB/s", ingress = { rate = "1MB/s", queue = "9KB" } }
workload = { value-size = "5KB", clients = [{ count = 3, until = "2s", rate = "20/s", ask = "any" }] }
faults = [{ when = { sent = "append", nth = 30 }, for = "200ms", crash = "there" }, { at = "1500ms", for = "400ms", partition = { isolate = 2 } }]
[network]
transport.tcp = { connections = "on-demand", send-buffer = "30KB" }
priorities = ["vote"]
topology = "ring"
reroute-after = "100ms"
latency = { uniform = ["1ms", "3ms"] }
client-latency = "1ms"
loss = 0.02
region-bandwidth = "3MB/s"
links = [{ name = "radio", between = [0, 1], transport = "datagram", duplication = 0.1 }]
"#;

fn folder(scenario: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("name = \"tcp\"\n{scenario}"))
}

fn metrics(scenario: &str, flags: &str) -> Value {
    folder(scenario).run(&words(&format!("run s.toml --format json {flags}"))).json()["metrics"].take()
}

#[track_caller]
fn assert_near(actual: &Value, expected: f64, tolerance: f64) {
    assert!((actual.as_f64().unwrap() / expected - 1.0).abs() <= tolerance, "{actual} is not near {expected}");
}

/// The items of the bill, in ms.
fn bill(scenario: &str, flags: &str) -> String {
    let why = folder(scenario).run(&words(&format!("why s.toml --format json {flags}"))).json();
    let describe =
        |item: &Value| format!("{} {}", item["kind"].as_str().unwrap(), item["duration_ns"].as_u64().unwrap() / 1_000_000);
    items(&why["bill"]["path"]["items"]).iter().map(describe).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_large_message_takes_as_long_as_in_ns3() {
    assert_near(&metrics(TRANSFER, "--set network.transport=tcp")["propagation.max"], 0.5545, 0.001);
    let lossy = metrics(TRANSFER, &format!("--set network.transport=tcp --set network.loss=0.01 --seeds {}", effort(50, 1_000)));
    assert_near(&lossy["propagation.max"]["mean"], 1.387, 0.25);
    assert_eq!(lossy["messages.dropped"]["max"], 0.0);
    assert_near(&lossy["transport.resent_bytes"]["mean"], 0.01 * 513_800.0, 0.3);
}

#[test]
fn an_ingress_as_fast_as_the_egress_adds_one_packet() {
    let [without, with] = ["", "--set hosts.ingress=100Mbit/s"].map(|flags| metrics(TRANSFER, flags)["propagation.max"].take());
    assert_near(&with, without.as_f64().unwrap() + 120e-6, 1e-6);
}

#[test]
fn a_large_append_does_not_hold_back_the_heartbeats_to_other_followers() {
    let metrics = metrics(RETURNING_FOLLOWER, "");
    assert_eq!(metrics["raft.elections"], 1.0);
    assert!(metrics["catchup.time"].as_f64() < Some(2.5), "{}", metrics["catchup.time"]);
}

#[test]
#[ignore = "slow: floods among 1,000 nodes"]
fn cold_and_warm_floods_take_as_long_as_in_waku() {
    let metrics = json(&["run", "gossip/waku", "--format", "json"])["metrics"].take();
    assert_near(&metrics["cold_median"], 6.656, 0.2);
    assert_near(&metrics["warm_median"], 1.790, 0.1);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn routes_heal_around_a_crashed_relay_and_a_cut_link() {
    let cut = r#"[{at="2s",partition={from=0,to=1}},{at="2s",partition={from=1,to=0}}]"#;
    for (faults, transport) in [(r#"[{at="2s",crash=1}]"#, "datagram"), (cut, "datagram"), (cut, "tcp")] {
        let flags = format!("--set faults={faults} --set network.transport={transport}");
        assert!(metrics(RING, &flags)["convergence.coverage"].as_f64() < Some(1.0), "{flags}");
        assert_eq!(metrics(RING, &format!("{flags} --set network.reroute-after=500ms"))["convergence.coverage"], 1.0, "{flags}");
    }
}

#[test]
fn a_bill_names_the_handshake_the_window_and_repair() {
    let slow = "--set network.transport=tcp --set expect.fast=propagation.max<1ms";
    let on_demand = format!("{slow} --set network.transport.tcp.connections=on-demand");
    assert_eq!(bill(TRANSFER, &on_demand), "handshake 100, window 463, transmission 41, message 50");
    let lost = format!(r#"{slow} --set workload.value-size=100B --set steps=[{{at="0s",lose="flood"}}]"#);
    assert_eq!(bill(TRANSFER, &lost), "repair 300, transmission 0, message 50");
}

#[test]
fn the_wait_for_the_copy_of_a_late_segment_is_billed_as_repair() {
    let small = "--set network.transport=tcp --set expect.fast=propagation.max<1ms --set workload.value-size=100B";
    let spike = format!(r#"{small} --set faults=[{{at="0.9s",for="200ms",degrade={{within="0..2",delay="10s"}}}}]"#);
    assert_eq!(bill(TRANSFER, &spike), "repair 300, transmission 0, message 50");
}

#[test]
fn a_bottleneck_costs_the_same_at_either_end_and_is_billed_there() {
    let bill_with = |interface: &str| {
        let hosts = format!(r#"--set hosts=[{{{interface}="10Mbit/s"}}]"#);
        bill(TRANSFER, &format!("--set network.transport=tcp --set expect.fast=propagation.max<1ms {hosts}"))
    };
    // The interface idles for 89.2, 77.2, 53.2 and 5.2 ms after the first four flights, and needs 410.99 ms for all segments.
    assert_eq!(bill_with("egress"), "window 224, transmission 410, message 50");
    assert_eq!(bill_with("ingress"), "window 224, message 50, reception 410");
}

#[test]
fn a_client_and_its_replica_share_one_handshake() {
    assert_eq!(bill(ONE_REQUEST, "--operation 0"), "message 50, message 50");
    let on_demand = "--operation 0 --set network.transport.tcp.connections=on-demand --set workload.value-size=20KB";
    assert_eq!(bill(ONE_REQUEST, on_demand), "handshake 100, window 100, message 50, message 50");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_with_all_features_is_recorded_replayed_and_explained() {
    let folder = folder(EVERYTHING);
    let run = folder.run(&words("run s.toml --record r.toml --format json")).json();
    for metric in ["resent_bytes", "timeouts", "handshakes", "resets"] {
        assert!(run["metrics"][format!("transport.{metric}")].as_f64() > Some(0.0), "{metric}");
    }
    let replayed = folder.run(&words("run r.toml --format json")).json();
    assert_eq!((&replayed["digest"], &replayed["ledger"]), (&run["digest"], &run["ledger"]));
    let bill = &folder.run(&words("why s.toml --operation all --format json")).json()["bill"];
    let total: u64 = items(&bill["totals"]).iter().map(|total| total["duration_ns"].as_u64().unwrap()).sum();
    assert_eq!(bill["duration_ns"], total);
    assert!(items(&bill["totals"]).iter().all(|total| total["kind"] != "unexplained"));
}

#[test]
fn a_deposed_raft_leader_confirms_no_transfer_on_a_stale_message() {
    // n1 leads from 1 s to 2 s. What it has sent to n0 then arrives just after n0, still cut off, is asked to hand over to n1.
    let scenario = r#"
duration = "8s"
nodes = 3
first-leader = 0
protocol.raft = { check-quorum = false, pre-vote = false }
network.transport = "tcp"
faults = [{ at = "1s", until = "4s", partition = { isolate = 0 } }]
steps = [{ at = "1010ms", node = 1, fire = "election" }]
workload.changes = [{ at = "2s", from = 1, lead = 2 }, { at = "3950ms", from = 0, lead = 1 }]
expect.done = "orders-done"
"#;
    assert_eq!(folder(scenario).json(&words("run s.toml"))["verdict"], "held");
}

#[test]
fn a_search_keeps_the_order_of_a_connection() {
    let states = |flags: &str| {
        let line = format!("explore s.toml --format json --set workload.updates.count=2 --set explore.timers=0 {flags}");
        let scenario = "duration = '1s'\nnodes = 2\nprotocol = 'flooding-broadcast'\nworkload.updates = { at = '1ms', from = 0, every = '1ms' }";
        folder(scenario).run(&words(&line)).json()["states"].as_u64().unwrap()
    };
    assert_eq!(states("--set network.transport=tcp"), states("--set network.ordered=true"));
    assert_ne!(states("--set network.transport=tcp"), states(""));
}

#[test]
fn a_key_that_tcp_or_routing_leaves_without_effect_is_refused() {
    for (flags, message) in [
        ("--set network.duplication=0.1", "TCP discards duplicates"),
        ("--set network.loss-per=message", "TCP loses segments"),
        ("--set network.corruption={probability=0.1,undetected=0.5}", "TCP repairs every corrupted segment"),
        ("--set network.priorities=vot", "vote"),
        ("--set network.priorities=vote --set network.transport=datagram", "only messages in a TCP connection have priorities"),
        ("--set network.reroute-after=1s --set network.routing=neighbours", "there are no routes"),
        ("--set network.transport.tcp.initial-window=0", "initial-window"),
    ] {
        check(&folder(RETURNING_FOLLOWER).run_line(&format!("validate s.toml {flags}")), 2, &[message]);
    }
}
