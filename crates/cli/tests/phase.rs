//! Tests the mark on a mean that the fixed time of a fault biases, against the same scenario with a drawn time.

use crate::common::{TestFolder, assert_contains, collapse_whitespace, effort, items, sample, words};
use serde_json::Value;

const NOTE: &str = "meets the timers in a fixed phase";

const RAFT: &str = r#"protocol.raft = { heartbeat = "500ms", election-min = "1s", election-max = "1200ms" }"#;
const PAXOS: &str = r#"protocol.multi-paxos = { heartbeat = "500ms", election-min = "1s", election-max = "1200ms" }"#;
const BULLY: &str = r#"protocol.bully = { heartbeat = "300ms", leader-timeout = "700ms" }"#;
const GOSSIP: &str = "workload.updates = { at = '5s', from = 0 }\nprotocol.gossip.start = ";
const CRASH: &str = "crash = 'leader'";
const CUT: &str = "for = '4s', partition = { isolate = 4 }";

fn folder(protocol: &str, at: &str, fault: &str) -> TestFolder {
    let head = "name = 'phase'\nduration = '12s'\nnodes = 5\nnetwork.latency = '1ms'";
    TestFolder::with("a.toml", format!("{head}\n{protocol}\nfaults = [{{ at = {at}, {fault} }}]\n"))
}

fn note_on<'r>(report: &'r Value, metric: &str) -> Option<&'r str> {
    let notes = report["estimates"][metric]["mean"]["caveats"].as_array()?;
    notes.iter().filter_map(Value::as_str).find(|note| note.contains(NOTE))
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_mean_is_marked_if_and_only_if_drawing_the_time_moves_it_by_a_tenth() {
    let [together, spread] = ["'together'", "'spread'"].map(|start| format!("{GOSSIP}{start}"));
    let cases = [
        (RAFT, CRASH, 8_000, 500, "failover.leader", true),
        (RAFT, CRASH, 8_100, 500, "failover.leader", true),
        (RAFT, CRASH, 8_300, 500, "failover.leader", false),
        (RAFT, "pause = 'leader', for = '3s'", 8_000, 500, "failover.leader", true),
        ("protocol = 'raft'", CRASH, 8_000, 50, "failover.leader", false),
        (PAXOS, "partition = { isolate = 'leader' }", 8_150, 500, "failover.leader", true),
        (BULLY, CRASH, 8_200, 300, "failover.leader", true),
        ("protocol = 'heartbeat-detector'", "crash = 2", 4_010, 1_000, "detection.time", false),
        (&together, CUT, 3_010, 1_000, "catchup.time", true),
        (&together, CUT, 3_500, 1_000, "catchup.time", false),
        (&spread, CUT, 3_010, 1_000, "catchup.time", false),
    ];
    let seeds = effort(20, 400);
    for (protocol, fault, at_ms, period_ms, metric, is_biased) in sample(2, cases) {
        let range = format!("{{ uniform = ['{at_ms}ms', '{}ms'] }}", at_ms + period_ms);
        let run = |at: &str| folder(protocol, at, fault).json(&words(&format!("run a.toml --seeds {seeds}")));
        let (fixed, drawn) = (run(&format!("'{at_ms}ms'")), run(&range));
        let [fixed_mean, drawn_mean] = [&fixed, &drawn].map(|report| report["metrics"][metric]["mean"].as_f64().unwrap());
        let context = format!("{protocol}, {fault} at {at_ms} ms: {fixed_mean} s against {drawn_mean} s");
        assert_eq!((fixed_mean / drawn_mean - 1.0).abs() > 0.1, is_biased, "{context}");
        assert_eq!(note_on(&fixed, metric).is_some(), is_biased, "{context}");
        assert!(!drawn.to_string().contains(NOTE), "{context}");
    }
}

#[test]
fn the_note_says_what_to_write_and_concerns_only_what_the_phase_moves() {
    let folder = folder(RAFT, "'8s'", CRASH);
    let report = folder.json(&words("run a.toml --seeds 12"));
    assert!(note_on(&report, "failover.leader").unwrap().ends_with(r#"write at = { uniform = ["8s", "8.5s"] }"#));
    for metric in ["idle.messages", "raft.elections", "raft.election_time", "messages.total"] {
        assert_eq!(note_on(&report, metric), None, "{metric}");
    }
    assert!(!folder.run_line("run a.toml --full").success().contains("uniform"));
}

/// The update is lost only if its node crashes before its first round, at 1 s. That is a race, which no later period repeats.
#[test]
fn a_value_that_a_whole_period_moves_too_is_not_marked() {
    let protocol = "protocol.gossip = { start = 'together', interval = '1s' }\nworkload.updates = { at = '100ms', from = 0 }";
    let run = |at: &str| folder(protocol, at, "crash = 0").json(&words("run a.toml --seeds 12"));
    let (early, late) = (run("'900ms'"), run("'1900ms'"));
    let coverage = |report: &Value| report["metrics"]["convergence.coverage"]["mean"].as_f64();
    assert_ne!(coverage(&early), coverage(&late));
    assert_eq!(note_on(&early, "convergence.coverage"), None);
}

#[test]
fn a_triggered_fault_repeats_no_run() {
    let folder = folder(RAFT, "'8s'", "when = { sent = 'append' }, crash = 'there'");
    folder.run_line("run a.toml --seeds 8 --out runs").success();
    assert!(!folder.read("runs/runs.jsonl").contains("later_faults"));
}

#[test]
fn a_bound_on_the_mean_has_the_note() {
    let folder = folder(RAFT, "'8s'", CRASH);
    let output = folder.run(&["check", "a.toml", "--set", "expect.fast=mean(failover.leader) <= 700ms"]).success();
    assert_contains(&collapse_whitespace(&output), &[NOTE]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stored_sweep_has_the_marks_however_it_was_divided() {
    let folder = folder(RAFT, "'8s'", CRASH);
    let sweep = "sweep a.toml --seeds 10 --vary faults[0].at=8s,8300ms";
    folder.run_line(&format!("{sweep} --out whole --threads 1")).success();
    for shard in ["1/2", "2/2"] {
        folder.run_line(&format!("{sweep} --out shards --threads 2 --shard {shard}")).success();
    }
    folder.run_line("merge shards").success();
    let summary = folder.read("whole/summary.csv");
    assert_eq!(summary, folder.read("shards/summary.csv"));
    let failovers = summary.lines().filter(|line| line.contains(",failover.leader,"));
    assert_eq!(Vec::from_iter(failovers.map(|line| line.contains(NOTE))), [true, false]);
    folder.run_line("plot shards --y failover.leader -o a.svg --data a.csv").success();
    assert_eq!(Vec::from_iter(folder.read("a.csv").lines().skip(1).map(|line| line.contains(NOTE))), [true, false]);
}

#[test]
fn starters_draw_the_time_of_the_fault_whose_reaction_they_measure() {
    for protocol in sample(1, ["bully", "heartbeat-detector", "multi-paxos"]) {
        let folder = TestFolder::new();
        folder.write("a.toml", folder.run(&["new", "a", "--protocol", protocol]).success());
        let scenario = folder.json(&["show", "a.toml"]);
        assert_eq!(items(&items(&scenario["faults"])[0]["at"]["uniform"]).len(), 2, "{protocol}");
    }
}
