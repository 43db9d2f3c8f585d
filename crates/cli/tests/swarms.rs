//! Tests that swarms accuse no correct protocol, see what comes late, and report a violation by its rule.

use crate::common::{Output, TestFolder, assert_contains, check, collapse_whitespace, run, words};

fn run_scenario(keys: &str, flags: &str) -> Output {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\n{keys}")).run(&words(&format!("run s.toml {flags}")))
}

#[track_caller]
fn check_report(output: &Output, status: i32, parts: &[&str]) {
    check(output, status, &[]);
    assert_contains(&collapse_whitespace(&output.stdout), parts);
}

#[test]
fn nodes_that_full_disks_have_stopped_excuse_a_lack_of_progress() {
    let majority = "duration = '12s'\nnodes = 3\nprotocol.multi-paxos.snapshot-every = 20\nnetwork.latency = '2ms'
        disks = { sync = '1ms', capacity = '5KB' }
        workload.clients = [{ count = 2, at = '1s', until = '10s', rate = '100/s', mix = { updates = 1 } }]";
    check_report(&run_scenario(majority, ""), 0, &["n1 has not applied at least 1 update while n0 and n2 are down"]);
    check_report(
        &run_scenario(majority, "--set expect.agree=converges"),
        1,
        &["converges is violated", "2 of 3 nodes are down until the end"],
    );

    let sequencer = "duration = '3s'\nnodes = 5\nprotocol.fixed-sequencer.takeover = 'none'\nfirst-leader = 0
        disks = [{ nodes = 0, capacity = '500B' }]\nworkload.updates = { at = '100ms', from = 1, count = 40, every = '10ms' }";
    check_report(&run_scenario(sequencer, ""), 0, &["(full disks have stopped n0 until the end)"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_swarm_does_not_pass_by_waiting() {
    check_report(&run(&words("run raft/late-swarm --seed 91000004")), 1, &["expected rest.last_progress == 0s"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_that_ends_during_a_snapshot_names_it_and_its_key() {
    let keys = "duration = '5s'\nnodes = 3\nfirst-leader = 0\nnetwork.latency = '50ms'\nexpect.agree = 'converges'
        protocol.raft = { snapshot-every = 4, snapshot-tail = 1, snapshot-chunk = 16 }
        workload.clients = [{ count = 5, at = '1s', until = '3s', rate = '50/s', mix = { updates = 1 }, keys = 100 }]
        faults = [{ at = '500ms', for = '3500ms', crash = 2 }, { at = '4900ms', pause = 'all' }]";
    check_report(&run_scenario(keys, ""), 1, &["a snapshot is under way to n2", "gets 16 in each round trip (snapshot-chunk)"]);
}

#[test]
fn a_write_may_lose_against_a_given_value() {
    for protocol in ["gossip", "rumor-mongering"] {
        let keys = format!(
            "duration = '5s'\nnodes = 3\nprotocol.{protocol}.interval = '100ms'\nexpect.kept = 'updates.lost == 0'
            initial.n0 = {{ data = {{ 0 = 7 }}, timestamps = {{ 0 = 3 }} }}\nworkload.updates = {{ at = '0s', from = 1 }}"
        );
        check_report(&run_scenario(&keys, "--outcomes data"), 0, &["{0: 7}"]);
    }
}

#[test]
fn reads_of_the_hybrid_counter_do_not_put_off_repeats() {
    let keys = "duration = '6s'\nnodes = 3\nprotocol.hybrid-counter = { reads = 'linearizable', retry = '100ms' }
        network = { latency = '2ms', loss = 0.05 }\nexpect.late = 'no-late-retries'\nexpect.soon = 'op.latency_max < 2500ms'
        workload.clients = [{ homes = 1, at = '500ms', until = '5s', every = '40ms', mix = { reads = 1 } }]";
    check_report(&run_scenario(keys, ""), 0, &[]);
    let symptoms = ["no-late-retries is violated", "running for an earlier request", "expected op.latency_max"];
    check_report(&run_scenario(keys, "--set variant=restarts-retry-timer"), 1, &symptoms);
}

#[test]
fn a_kept_backoff_shortens_the_gaps_on_slow_links() {
    let keys = "duration = '30s'\nnodes = 3\nprotocol = 'raft'\nnetwork.latency = '100ms'\nexpect.late = 'no-late-retries'
        nemesis = { quiet = '2s', crash = { every = '3s', lasts = '1s', nodes = 'leader' } }";
    let gap = |keep: &str| {
        let report = run_scenario(keys, &format!("--set protocol.raft.keep-backoff={keep} --seeds 5 --format json")).json();
        assert_eq!(report["verdict"], "held");
        report["metrics"]["leader.total_gap"]["mean"].as_f64().expect("a mean")
    };
    assert!(gap("10s") < 0.9 * gap("0s"));
}

#[test]
fn a_violation_leads_with_its_rule_and_names_the_last_change_of_leader() {
    let output = run(&words("run museum/raft-fig8 --set variant=commit-earlier-term --seed 1"));
    let parts =
        ["failures the rule: ", "at 6.125192606s on n2: n2 is elected in term 17", "until then: from n", "to n2 at 6.125s"];
    check_report(&output, 1, &parts);
}

#[test]
fn no_report_ends_inside_a_value() {
    for command in ["run", "check"] {
        let flags = "raft/recovery-cost-swarm --set variant=compact-without-tail --set seed=9 --seeds 1";
        let output = run(&words(&format!("{command} {flags}")));
        check_report(
            &output,
            1,
            &["n0 sends install-snapshot to n3, but the entries after 11 would do", "content: InstallSnapshot("],
        );
        assert_eq!(
            output.stdout.matches(['(', '[', '{']).count(),
            output.stdout.matches([')', ']', '}']).count(),
            "{}",
            output.stdout
        );
    }
}
