//! Tests the bills of `quorate why`. The expected items are calculated from the numbers of the scenarios.

use crate::common::{
    self, TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, effort, items, words,
};
use serde_json::Value;

const RAFT: &str = r#"
nodes = 3
first-leader = 0
protocol.raft = { election-min = "1s", election-max = "2s", heartbeat = "400ms", pipeline = 1 }
network = { latency = "68ms", client-latency = "100us" }
disks = [{ nodes = "all", sync = "1ms" }]
workload.updates = [{ at = "5s", from = 0 }, { at = "5010ms", from = 0 }, { at = "5020ms", from = 0 }]
"#;

const LOADED: &str = r#"
nodes = 1
protocol.local = {}
network = { client-latency = "1ms" }
hosts = { service = "2ms" }
disks = [{ nodes = "all", sync = "5ms" }]
workload.updates = [{ at = "1s", from = 0 }, { at = "1s", from = 0 }, { at = "1s", from = 0 }]
"#;

const FAILOVER: &str = r#"
nodes = 3
first-leader = 0
protocol.raft = { election-min = "1s", election-max = "1500ms", heartbeat = "400ms" }
network = { latency = "10ms", client-latency = "1ms" }
disks = [{ nodes = "all", sync = "2ms" }]
faults = [{ at = "5s", crash = 0 }]
[[workload.clients]]
count = 1
at = "5s"
operations = 1
think = "0s"
mix = { updates = 1 }
timeout = "6s"
retries = { attempts = 3, patience = "2s", backoff = { first = "50ms", most = "50ms", jitter = false }, elsewhere = true }
"#;

fn folder(scenario: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 1\nname = \"bill\"\nduration = \"12s\"\n{scenario}"))
}

fn nanos(value: &Value) -> u64 {
    value["duration_ns"].as_u64().unwrap()
}

/// Also checks that the items follow each other, add up and are all explained.
fn checked_bill(document: &Value) -> &Value {
    let (bill, path) = (&document["bill"], &document["bill"]["path"]);
    let mut elapsed = 0;
    for item in items(&path["items"]) {
        assert_eq!(item["start_ns"], path["start_ns"].as_u64().unwrap() + elapsed, "{bill}");
        elapsed += nanos(item);
    }
    assert_eq!(elapsed, nanos(path), "{bill}");
    assert!(items(&bill["totals"]).iter().all(|total| total["kind"] != "unexplained"), "{bill}");
    bill
}

/// `expected` has the exact ms, the kind and the name of each item.
#[track_caller]
fn check_path(folder: &TestFolder, arguments: &str, expected: &str) {
    let describe = |item: &Value| {
        let names = ["kind", "name"].map(|key| item[key].as_str()).into_iter().flatten().filter(|name| *name != "message");
        format!("{} {}", nanos(item) as f64 / 1e6, names.collect::<Vec<_>>().join(" "))
    };
    let document = folder.json(&words(&format!("why {arguments}")));
    let path = items(&checked_bill(&document)["path"]["items"]);
    assert_eq!(path.iter().map(describe).collect::<Vec<_>>().join(", "), expected);
}

#[test]
fn a_write_waits_for_a_follower_and_the_next_for_its_batch() {
    let (folder, round) = (folder(RAFT), "68 append, 1 disk, 68 appended, 0.1 response");
    check_path(&folder, "s.toml --operation 0", &format!("0.1 request, {round}"));
    // The first append occupies the pipeline for 137 ms, and the others arrive 10 and 20 ms into it.
    check_path(&folder, "s.toml --operation 1", &format!("0.1 request, 127 batch appended, {round}"));
    check_path(&folder, "s.toml --operation 2", &format!("0.1 request, 117 batch appended, {round}"));
}

#[test]
fn under_load_the_queues_of_host_and_disk_are_items() {
    // The host finishes the requests 2, 4 and 6 ms after their arrival, and the disk after 7, 12 and 17 ms.
    let rest = "2 processing request, 6 disk-queue, 5 disk, 1 response";
    check_path(&folder(LOADED), "s.toml --operation slowest", &format!("1 request, 4 host-queue request, {rest}"));
    let paused = folder(&format!("{LOADED}faults = [{{ at = \"1002ms\", pause = 0, for = \"50ms\" }}]"));
    check_path(
        &paused,
        "s.toml --operation tail",
        &format!("1 request, 1 host-queue request, 50 paused, 3 host-queue request, {rest}"),
    );
    let all = folder(LOADED).json(&words("why s.toml --operation all"));
    assert_eq!(nanos(checked_bill(&all)), (9 + 14 + 19) * 1_000_000);
}

#[test]
fn a_narrow_link_has_a_queue() {
    // At 5 bytes per ms, an append of 71 bytes takes 14.2 ms, and its answer of 34 bytes 6.8 ms. The second append follows after 10 ms.
    let append = "4.2 link-queue append, 14.2 transmission append, 68 append";
    let expected = format!("0.1 request, {append}, 1 disk, 6.8 transmission appended, 68 appended, 0.1 response");
    check_path(&folder(RAFT), "s.toml --operation 1 --set network.bandwidth=5KB/s --set protocol.raft.pipeline=8", &expected);
}

#[test]
fn across_a_failover_the_client_waits_for_its_timeout() {
    let retry = "1 request, 10 append, 2 disk, 10 appended, 1 response";
    check_path(&folder(FAILOVER), "s.toml --operation 0", &format!("2000 client-timeout, 50 client-backoff, {retry}"));
}

#[test]
fn a_forced_write_after_a_crash_is_caused_by_its_own_request() {
    let scenario = LOADED.replacen("1s", "500ms", 1) + r#"faults = [{ at = "505ms", crash = 0, for = "100ms" }]"#;
    let trace = folder(&scenario).run(&words("trace s.toml --to jsonl")).success();
    let events: Vec<Value> = trace.lines().skip(1).map(|line| serde_json::from_str(line).unwrap()).collect();
    let synced = events.iter().find(|event| event["event"] == "synced").unwrap();
    assert_eq!(events[synced["cause"].as_u64().unwrap() as usize]["at_ns"], 1_003_000_000);
}

#[test]
fn the_example_of_the_manual_is_current() {
    let (folder, docs) = (TestFolder::new(), common::root().join("docs"));
    let text = folder.run(&words("why commit/conflict --operation 0 --plot bill.svg")).success();
    assert_contains(&std::fs::read_to_string(docs.join("latency.md")).unwrap(), &[&text]);
    common::assert_golden(&docs.join("pictures/bill.svg"), &folder.read("bill.svg"));
}

#[test]
fn the_backoff_between_two_waits_for_a_lock_is_no_wait_for_the_lock() {
    for protocol in ["two-phase-commit", "three-phase-commit"] {
        // The paused coordinator's transaction holds the locks throughout the other's first attempt, and into its second.
        let folder = folder(&format!(
            r#"nodes = 4
protocol.{protocol} = {{ participants = 2, concurrency = "timeout", prepare-timeout = "50ms", backoff = "500ms" }}
network.latency = "2ms"
faults = [{{ at = "1001ms", for = "360ms", pause = 2 }}]
workload.transactions = [{{ at = "1s", from = 2, updates = 2 }}, {{ at = "1010ms", from = 3, updates = 2 }}]"#
        ));
        let document = folder.json(&words("why s.toml --operation 1"));
        let path = items(&checked_bill(&document)["path"]["items"]);
        assert!(path[0]["name"] == "CoordinatorTimeout" && nanos(&path[0]) == 50_000_000, "{document}");
        assert!(path[1]["name"] == "Retry" && path[2]["name"] == "prepare", "{document}");
        assert!(path[3]["kind"] == "lock" && nanos(&path[3]) < 50_000_000, "{document}");
    }
}

#[test]
fn a_transaction_waits_for_a_lock() {
    // The rival locks n1 at 2 ms. Its other prepare is refused at 6 ms, the vote arrives at 8, and the abort at 10.
    let folder = TestFolder::new();
    check_path(&folder, "commit/conflict --operation 0", "6 prepare, 4 lock, 1 disk, 2 vote, 1 disk");
    assert_contains(&folder.run(&words("why commit/conflict --operation 0")).success(), &["lock at n1, behind operation 1"]);
    assert_contains(&folder.run(&words("why commit/conflict --operation 1")).success(), &["timer Retry at n3"]);
}

#[test]
fn an_inquiry_during_a_timeout_is_not_on_the_path() {
    // The votes are lost. The participants ask after 5 s, but the coordinator waits for its 10 s anyway.
    let scenario = r#"
        nodes = 4
        protocol.two-phase-commit = { participants = 3, retries = 0 }
        network.latency = "2ms"
        workload.transactions = [{ at = "1s", from = 3, updates = 3 }]
        faults = [{ at = "1001ms", for = "1s", degrade = { around = 3, loss = 1.0 } }]
    "#;
    check_path(&folder(scenario), "s.toml --operation 0", "10000 timer CoordinatorTimeout");
}

#[test]
fn a_held_back_broadcast_does_not_blame_a_bystander() {
    let scenario = r#"
nodes = 3
protocol.lamport-broadcast = {}
network = { latency = "10ms" }
disks = [{ nodes = "all", sync = "5ms" }]
faults = [{ at = "1s", partition = { isolate = 1 }, for = "12ms" }]
workload.updates = [{ at = "1s", from = 0 }, { at = "1030ms", from = 1 }, { at = "1208ms", from = 1 }]
"#;
    // The lost broadcast arrives again at 1210 ms, during the forced write of the unrelated operation 2.
    let (busy, start) = (folder(scenario), "100 timer Resend, 10 nudge, 10 clock");
    check_path(&busy, "s.toml --operation 1", &format!("{start}, 63 other-work, 5 disk"));
    assert!(!collapse_whitespace(&busy.run(&words("why s.toml --operation 1")).success()).contains("operation 2"));
    let idle = folder(&scenario.replace("1208ms", "2s"));
    check_path(&idle, "s.toml --operation 1", &format!("{start}, 60 other-message again, 5 disk"));
    assert!(idle.json(&words("why s.toml --operation 1"))["bill"]["path"]["items"][3]["other_operation"].is_null());
}

#[test]
fn a_forced_write_of_other_work_does_not_split_a_backoff() {
    let scenario = r#"
nodes = 3
protocol.paxos-commit = {}
network = { latency = "10ms" }
disks = [{ nodes = "all", sync = "1ms" }]
workload.transactions = [{ at = "1s", from = 0, updates = 2 }, { at = "1005ms", from = 0, updates = 2 }]
"#;
    // The backoff is 9/16 s. Meanwhile, a write of operation 0 takes along the record of the abort.
    check_path(&folder(scenario), "s.toml --operation 1", "562.5 timer Retry, 1 disk, 10 prepare, 1 disk, 1 disk, 10 accepted");
}

#[test]
fn an_election_is_listed_even_if_another_operation_announces_the_leader() {
    let scenario = r#"
nodes = 3
protocol.multi-paxos = {}
network = { latency = "10ms", loss = 0.2 }
workload.updates = [{ at = "1ms", from = 0 }, { at = "2ms", from = 1 }, { at = "3ms", from = 2 }]
"#;
    // n1 misses the first heartbeat, and learns of the leader from an accept.
    let text = collapse_whitespace(&folder(scenario).run(&words("why s.toml --seed 3 --operation 1")).success());
    assert_contains(&text, &["158.8 timer Election + 10 prepare + 10 promise", "accept from n0 to n1"]);
}

#[test]
fn an_unanswered_operation_names_its_lost_messages() {
    let scenario = r#"
nodes = 3
protocol.two-phase-commit = { participants = 2 }
network = { latency = "10ms" }
faults = [{ at = "500ms", partition = { isolate = 1 } }]
workload.transactions = [{ at = "1s", from = 2, updates = 2 }]
"#;
    let text = folder(scenario).run(&words("why s.toml --operation 0 --set duration=1100ms")).success();
    assert_contains(&collapse_whitespace(&text), &["lost meanwhile: prepare from n2 to n1"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_bills_of_each_protocols_first_scenario_add_up() {
    let is_cheap = |protocol: &Value| ["pbft", "lease-lock", "services", "bully"].iter().any(|name| protocol["name"] == *name);
    for protocol in common::select(common::simulated_protocols(), is_cheap) {
        let (folder, scenario) = (TestFolder::new(), protocol["scenarios"][0].as_str().unwrap().trim_end_matches(".toml"));
        let Some(mean) = folder.json(&["run", scenario])["metrics"]["op.latency"].as_f64() else {
            check(&folder.run(&["why", scenario, "--operation", "all"]), 2, &["no operation"]);
            continue;
        };
        // The command asserts the sum of each single bill.
        let document = folder.json(&["why", scenario, "--operation", "all"]);
        let bill = checked_bill(&document);
        let sum: u64 = items(&bill["totals"]).iter().map(nanos).sum();
        assert!((sum as f64 / bill["count"].as_f64().unwrap() - mean * 1e9).abs() < 0.01, "{scenario}: {mean}, {bill}");
    }
}

#[test]
fn the_bill_of_a_missed_bound_has_the_measured_value() {
    let folder = folder(RAFT);
    for (measure, mean_us) in common::sample(
        4,
        [
            ("op.latency_max", 264_200),
            ("mean(op.latency)", 218_533),
            ("p50(op.latency, over = operations)", 254_200),
            ("op.latency_p99", 264_200),
            ("latency(operations(), statistic = min)", 137_200),
            ("latency(messages(kind = append))", 68_000),
            ("first(messages(kind = appended), since = operations(status = started))", 69_100),
            ("latency(forced_writes(during = 5s..6s))", 1_000),
        ],
    ) {
        let document = folder.json(&["why", "s.toml", "--seeds", "0", "--set", &format!("expect.fast={measure} <= 1us")]);
        let bill = checked_bill(&document);
        assert_eq!(nanos(bill) / bill["count"].as_u64().unwrap() / 1_000, mean_us, "{measure}");
    }
}

#[test]
fn late_convergence_is_explained_by_the_chain_to_the_last_replica() {
    let (folder, flags) = (TestFolder::new(), "gossip/push --seed 1 --set duration=6s --set expect.fast=convergence.time<=2s");
    let report = collapse_whitespace(&folder.run(&words(&format!("run {flags}"))).stdout);
    assert_contains(&report, &["Why slow quorate why gossip/push --seed 1", "--property fast"]);
    let text = folder.run(&words(&format!("why {flags} --seeds 0 --plot path.svg"))).success();
    assert_fits_80_columns(&text);
    assert_contains(&text, &["The last replica, n89,", "timer Tick at n0", "push from n31 to n89", "In all: timer 3.38"]);
    assert_contains(&folder.read("path.svg"), &["3.418s = ", "timer Tick 2.229s"]);
}

#[test]
fn a_statistic_over_seeds_is_explained_by_a_seed_that_misses_it() {
    let flags = format!("--set duration=6s --set seed={} --set ci.seeds={}", effort(6, 1), effort(2, 8));
    let command = format!("why gossip/push {flags} --seeds 0 --set expect.fast=max(convergence.time)<3.9s");
    assert_eq!(TestFolder::new().json(&words(&command))["seed"], 7);
}

#[test]
fn a_run_without_the_wait_says_so() {
    let paused = "--set faults=[{at='1001ms',pause=0}]";
    let folder = folder(LOADED);
    for (flags, message) in [
        ("--operation 3", "has 3 operations"),
        ("--operation fastest", "slowest, all"),
        ("--operation all --when", "cannot be used with"),
        (&format!("--operation all {paused}"), "no operation was answered"),
    ] {
        check(&folder.run(&words(&format!("why s.toml {flags}"))), 2, &[message]);
    }
    check_path(&folder, &format!("s.toml --operation 0 --set duration=1002ms {paused}"), "1 unanswered");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_diagram_of_a_cell_marks_the_counted_messages() {
    let picture = common::run(&["trace", "costs", "--cell", "Raft | messages"]).stdout;
    assert_contains(&picture, &["8 messages = 4 append + 4 appended"]);
    let arrows = picture.split("<title>").filter(|group| group.contains(" sends "));
    assert_eq!(arrows.filter(|group| !group.split("</g>").next().unwrap().contains("opacity")).count(), 8);
}
