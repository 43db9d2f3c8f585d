//! Tests that reports name the cause of a surprising cost, and stay silent on healthy runs.

use crate::common::parse_scenario;
use quorate_run::report::text::Style;
use quorate_run::run::diagnosis::DiagnosisTally;
use quorate_run::run::{RunSummary, Verify, run_seed};
use quorate_scenario::expect::{RunResults, StoppingRule};
use quorate_scenario::plan::Plan;

const SLOW: &str = "network.latency=300ms";

fn plan(protocol: &str, rate: u32, flags: &[&str]) -> Plan {
    let until_ms = 3_000 + (200_000 / rate).min(5_000);
    let text = format!(
        "schema = 1\nname = 'x'\nduration = '12s'\nnodes = 5\nprotocol = '{protocol}'\ndisks.sync = '1ms'\n[[workload.clients]]\n\
         count = 5\nat = '3s'\nuntil = '{until_ms}ms'\nrate = '{rate}/s'\nkeys = 100000\nmix = {{ updates = 1 }}"
    );
    parse_scenario(&text, flags).unwrap()
}

fn assert_says(report: &str, phrases: &[&str]) {
    let unwrapped = report.split_whitespace().collect::<Vec<_>>().join(" ");
    phrases.iter().for_each(|phrase| assert!(unwrapped.contains(phrase), "no {phrase:?} in\n{report}"));
}

/// The short report, the full one and the JSON must have all phrases.
fn check(protocol: &str, rate: u32, flags: &[&str], phrases: &[&str]) {
    let plan = plan(protocol, rate, flags);
    let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    for report in [run.to_summary(Style::Plain), run.to_text(Style::Plain, ""), run.to_json()["diagnoses"].to_string()] {
        assert_says(&report, phrases);
    }
}

#[test]
fn healthy_runs_have_no_diagnosis_and_no_retry() {
    for protocol in ["raft", "paxos", "ricart-agrawala", "fixed-sequencer", "primary-backup", "g-counter", "ring-election"] {
        let plan = plan(protocol, 10, &[]);
        let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
        assert_eq!(run.to_json()["diagnoses"].to_string(), "[]", "{protocol}");
        assert_eq!(run.metric("messages.needless"), Some(0.0), "{protocol}");
    }
}

#[test]
fn early_repeats_name_their_timer() {
    check("primary-backup", 6, &[SLOW, "resend=100ms"], &["resend (100ms) is below a round trip (600ms)"]);
    check(
        "best-effort-broadcast",
        6,
        &[SLOW, "resend=100ms"],
        &["closed form of 8:", "needless retries", "resend (", "adaptive-resend=true"],
    );
    check("paxos", 6, &[SLOW, "retry-min=100ms"], &["closed form of 20:", "retry-min ("]);
    let raft = ["protocol.raft={election-min='1s',election-max='2s',heartbeat='100ms'}", "network.latency=100ms"];
    check("raft", 2, &raft, &["heartbeat (100ms) is below a round trip (200ms)"]);
}

#[test]
fn loss_is_named() {
    check("coordination-pattern", 10, &["network.loss=0.2"], &["retries after a loss", "network.loss"]);
}

#[test]
fn reordering_is_named() {
    let (jitter, phrases) = ("network.latency={uniform=['800us','1200us']}", ["network.ordered", "tolerate-reordering=true"]);
    check("fixed-sequencer", 4_000, &[jitter], &phrases);
    let raft = "protocol.raft={election-min='1s',election-max='2s',heartbeat='300ms'}";
    check("raft", 200, &[raft, "network.latency={uniform=['80ms','120ms']}"], &phrases);
}

#[test]
fn timeouts_below_a_round_trip_are_named_whatever_the_verdict() {
    check("pbft", 1, &[SLOW, "nodes=4", "duration=9s"], &["view-timeout (500ms) is below a round trip (600ms)"]);
    for protocol in ["raft", "consensus-broadcast"] {
        check(protocol, 2, &[SLOW], &["election-max (300ms) are below a round trip (600ms)"]);
    }
}

#[test]
fn bottlenecks_are_named() {
    check("raft", 500, &["hosts.service=3ms", "first-leader=2"], &["the host of n2", "hosts.service"]);
    check("primary-backup", 500, &["network.bandwidth=5KB/s"], &["the link from", "network.bandwidth"]);
    check("primary-backup", 500, &["hosts.egress=20KB/s"], &["the network interface of", "hosts.egress"]);
    let bursts = ["hosts.egress={rate='300KB/s',queue='16KB'}", "workload.value-size=4KB", "workload.clients[0].until=11s"];
    check("gossip", 20, &bursts, &["messages at its full queue (hosts.egress)"]);
    check("g-counter", 2_000, &["disks.sync=5ms"], &["takes 5ms (disks.sync)", "set protocol.g-counter.group-commit=true"]);
}

#[test]
fn an_overload_without_a_queue_names_the_pipeline_or_a_stalling_disk() {
    let raft = ["protocol.raft={pipeline=1,batch=1}", "network.latency=20ms"];
    check("raft", 60, &raft, &["no disk, host or link has a backlog", "batch (1)", "pipeline (1)"]);
    let stalls = ["schema=2", "disks.sync={uniform=['10ms','300ms']}", "workload.clients[0].timeout=500ms"];
    check("three-phase-commit", 40, &stalls, &["(disks.sync), and the longest took"]);
}

#[test]
fn nodes_that_a_full_disk_stopped_are_named() {
    check("raft", 100, &["disks.capacity=2KB", "reclaim-space=false"], &["stopped n", "disks.capacity", "reclaim-space=true"]);
}

#[test]
#[ignore = "slow: needs two runs in which nine candidates compete throughout"]
fn reports_of_many_seeds_name_duelling_candidates() {
    let plan = plan("raft", 2, &["nodes=9", "network.latency=70ms", "election-max=160ms"]);
    let runs = [1, 2].map(|seed| run_seed(&plan, seed, Verify::IfExpected).unwrap());
    let mut report = RunSummary::of(&plan, &runs.each_ref().map(|run| run.row()), StoppingRule::FixedSample);
    runs.iter().for_each(|run| report.diagnoses.add(DiagnosisTally::of(run)));
    let phrases = ["of 2 runs", "candidates interrupt each other", "election-min (150ms)", "candidate-backoff=true"];
    assert_says(&report.to_summary(Style::Plain), &phrases);
    assert_says(&report.to_text(Style::Plain, &|_| String::new()), &phrases);
}
