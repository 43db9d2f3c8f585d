//! Tests that slow links, jitter, rival candidates and snapshots cost no more than they must, and that the fixed timers of schema 1
//! count their repeats.

use quorate_harness::registry::Registry;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Source};
use quorate_testkit::effort;

const SLOW_RAFT: &str = "first-leader = 0\nprotocol.raft = { election-min = '1s', election-max = '2s', heartbeat = '100ms' }";

/// Runs `settings` for six seconds with updates at `rate`, and asserts what each schema must show.
fn check(settings: &str, rate: u32, expectations: [&[&str]; 2]) {
    for (expectations, schema) in expectations.into_iter().zip(1..) {
        let expectations: Vec<String> =
            expectations.iter().zip(0..).map(|(text, index)| format!("expect.e{index} = '{text}'")).collect();
        let text = format!(
            "schema = {schema}\nname = 'costs'\nduration = '6s'\ndisks.sync = '1ms'\n{settings}\n{}\n[[workload.clients]]\n\
             at = '2s'\nuntil = '4s'\nrate = '{rate}/s'\nmix = {{ updates = 1 }}\nkeys = {}",
            expectations.join("\n"),
            if settings.contains("'paxos'") || settings.contains("protocol.paxos.") { 100_000 } else { 1 },
        );
        let (source, files) = (Source { name: "costs.toml".to_string(), bytes: text.as_bytes() }, Files::default());
        let registry = Registry::new().and_family(&quorate_consensus::FAMILY);
        let plan =
            parse_with(&registry, &source, &[], &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)));
        for seed in 1..=effort(1, 3) {
            let report = run_seed(&plan, seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{failure}"));
            assert!(
                report.expectations.iter().all(|verdict| verdict.failed == 0),
                "{text}\nseed {seed}: {:?}",
                report.failures()
            );
        }
    }
}

#[test]
fn raft_repeats_nothing_on_a_slow_link() {
    let settings = format!("nodes = 5\nnetwork.latency = '150ms'\n{SLOW_RAFT}");
    check(&settings, 5, [&["messages(role = retry) > 0"], &["messages(role = retry) == 0", "raft.messages_per_commit == 8"]]);
}

#[test]
fn a_first_probe_is_no_retry() {
    check(&format!("nodes = 3\nnetwork.latency = '1ms'\n{SLOW_RAFT}"), 5, [&["messages(role = retry) == 0"]; 2]);
}

#[test]
fn raft_waits_for_overtaken_appends() {
    let settings = format!("nodes = 5\nnetwork.latency.uniform = ['80ms', '120ms']\n{SLOW_RAFT}");
    check(&settings, 200, [&["raft.bytes_per_commit > 500B", "messages(role = retry) > 200"], &["raft.bytes_per_commit < 250B"]]);
}

#[test]
fn paxos_repeats_nothing_on_a_slow_link() {
    // A learner proposes for a key that stays undecided for a whole catch-up interval, so that must exceed a decision's time.
    let settings = "nodes = 5\nprotocol.paxos.catch-up = '2s'\nnetwork.latency.uniform = ['240ms', '360ms']";
    let closed_form = ["messages(role = retry) == 0", "messages(role = protocol) == 20 * paxos.decided"];
    check(settings, 5, [&[], &closed_form]);
}

#[test]
fn rival_candidates_soon_have_a_leader() {
    check(
        "nodes = 9\nprotocol = 'multi-paxos'\nnetwork.latency = '70ms'",
        5,
        [&[], &["ops.unknown == 0", "op.latency_max < 500ms", "messages(kind = prepare) <= 160"]],
    );
}

#[test]
fn a_snapshot_frees_the_space_that_it_replaces() {
    for protocol in ["raft", "multi-paxos"] {
        let settings = format!("nodes = 3\ndisks.capacity = '8KB'\nprotocol.{protocol}.snapshot-every = 10");
        check(&settings, 100, [&["ops.unknown == 0", "ops.ok > 160"]; 2]);
        check(&format!("{settings}\nprotocol.{protocol}.reclaim-space = false"), 100, [&["ops.ok < 130"]; 2]);
    }
}
