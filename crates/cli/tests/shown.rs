//! What the runs have not shown does not hold: each way in which a false or untested claim could end with status 0, beside the
//! true claim that must.

use crate::common::{TestFolder, assert_says, items};
use serde_json::Value;

const GOSSIP: &str = "duration = '60s'\nuntil = 'converged'\nnodes = 10\nprotocol.gossip = { mode = 'push', fanout = 1 }\n\
    workload.updates = { at = '500ms', from = 0 }\n";
/// An operation takes 10ms.
const RAFT: &str = "duration = '3s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nnetwork.latency = '5ms'\n\
    workload.clients = [{ count = 2, rate = '20/s', at = '500ms', until = '2500ms', timeout = '100ms' }]\n";
/// The run cannot go on until these clients give up.
const PATIENT: &str = "workload.clients.timeout=10h";
const PAUSE: &str = "faults=[{ at = '1s', for = '1200ms', pause = 'all' }]";
const CRASH: &str = "faults=[{ at = '1s', for = '1400ms', crash = 'all' }]";

fn folder(scenario: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\n{scenario}"))
}

/// `command` is split at its spaces. `claim` may be empty.
fn arguments(command: &str, changes: &[&str], claim: &str) -> Vec<String> {
    let mut words = Vec::from_iter(command.split(' ').map(str::to_string));
    words.insert(1, "s.toml".to_string());
    let expectation = (!claim.is_empty()).then(|| format!("expect.claim={claim}"));
    for change in changes.iter().map(ToString::to_string).chain(expectation) {
        words.extend(["--set".to_string(), change]);
    }
    words
}

#[track_caller]
fn check(scenario: &str, command: &str, changes: &[&str], cases: &[(&str, i32, &str)]) {
    let folder = folder(scenario);
    for (claim, status, phrase) in cases {
        let words = arguments(command, changes, claim);
        let output = folder.run(&Vec::from_iter(words.iter().map(String::as_str)));
        assert_says(&output, *status, &[phrase]);
    }
}

fn json(scenario: &str, command: &str, changes: &[&str], claim: &str) -> Value {
    let words = arguments(&format!("{command} --format json"), changes, claim);
    folder(scenario).run(&Vec::from_iter(words.iter().map(String::as_str))).json()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn check_runs_the_seeds_that_a_statistic_needs() {
    // The smallest n with share^n <= 0.025.
    let needed = |share: f64| (1..).find(|n| share.powi(*n) <= 0.025).unwrap();
    for (claim, seeds) in [
        ("p90(convergence.time) <= 30s", needed(0.9)),
        ("p5(convergence.time) >= 1ms", needed(0.95)),
        ("rate(convergence.time <= 30s) >= 95%", needed(0.95)),
        ("rate(convergence.time > 30s) <= 10%", needed(0.9)),
        ("p99(convergence.time) >= 1ms", 20),
        ("max(convergence.time) <= 30s", 20),
    ] {
        let file = &json(GOSSIP, "check", &[], claim)["files"][0];
        assert_eq!((&file["verdict"], &file["seeds"]), (&"held".into(), &seeds.into()), "{claim}");
    }
}

#[test]
fn a_statistic_that_is_close_to_its_bound_gets_more_seeds() {
    let claim = "p90(convergence.time) <= 6.5s";
    let file = &json(GOSSIP, "check", &[], claim)["files"][0];
    let estimate = &file["cases"][0]["estimate"];
    assert!(file["seeds"].as_u64() > Some(36) && file["verdict"] == "held", "{file}");
    assert!(estimate["interval"][1].as_f64() <= Some(6.5), "{estimate}");
    assert_eq!(json(GOSSIP, "check --seeds 36", &[], claim)["files"][0]["seeds"], 36);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn too_few_seeds_leave_a_statistic_undecided_unless_they_refute_it() {
    let cases = [
        ("p99(convergence.time) <= 8s", 3, "too few seeds: this takes 368"),
        ("rate(convergence.time <= 8s) >= 99.9%", 3, "too few seeds: this takes 3,688"),
        ("p99(convergence.time) <= 1s", 1, ""),
        ("rate(messages.dropped) < 1/h", 3, "too few seeds"),
        ("p50(convergence.time) <= 8s", 0, ""),
    ];
    for command in ["check --seeds 8", "run --seeds 8"] {
        check(GOSSIP, command, &[], &cases);
    }
    check(GOSSIP, "check", &["ci.seeds=1"], &[("p99(convergence.time) <= 8s", 3, "this takes 368")]);
    check(GOSSIP, "check", &[], &[("p99.99(convergence.time) <= 8s", 3, "this takes 36,887")]);
}

#[test]
fn a_single_run_shows_a_statistic_over_seeds_and_does_not_judge_it() {
    for claim in ["p99(convergence.time) <= 1s", "mean(convergence.time) <= 1s", "rate(converges) >= 99%"] {
        let run = json(GOSSIP, "run", &[], claim);
        assert_eq!((&run["verdict"], &run["expectations"][0]["verdict"]), (&"held".into(), &"not judged".into()), "{claim}");
    }
    let cases = [("p99(convergence.time) <= 1s", 0, "convergence.time 4.071s"), ("max(convergence.time) <= 1s", 1, "")];
    check(GOSSIP, "run", &[], &cases);
}

const LATENCY_BOUNDS: [&str; 11] = [
    "op.latency_p90 <= 150ms",
    "op.latency_p99 <= 150ms",
    "op.latency <= 150ms",
    "max(op.latency) <= 150ms",
    "window.latency_p90 <= 150ms",
    "p90(op.latency) <= 150ms",
    "latency(operations(kind = write), statistic = p90) <= 150ms",
    "latency(operations(), statistic = sum) <= 10s",
    "op.latency_p99 / rtt <= 15",
    "not (op.latency_max > 150ms)",
    "1s - op.latency_p99 >= 850ms",
];

#[test]
#[ignore = "slow unless the command is optimised"]
fn operations_without_an_answer_rank_above_every_answer() {
    check(RAFT, "run", &[], &LATENCY_BOUNDS.map(|claim| (claim, 0, "")));
    check(RAFT, "run", &[PAUSE], &LATENCY_BOUNDS.map(|claim| (claim, 1, "got no answer")));
    check(RAFT, "run", &[PAUSE], &[("latency(operations(status = ok), statistic = p99) <= 150ms", 0, "")]);
}

#[test]
fn operations_without_an_answer_meet_no_lower_bound() {
    let unmet = ["op.latency >= 1s", "p99(op.latency) >= 1s", "not (op.latency_max < 1s)"];
    check(RAFT, "run", &[PAUSE], &unmet.map(|claim| (claim, 3, "the answers miss the bound")));
    check(RAFT, "run", &[PAUSE], &[("op.latency >= 5ms", 0, "")]);
}

#[test]
fn operations_without_an_answer_meet_no_lower_bound_over_runs() {
    let cases = [
        ("mean(op.latency) >= 1s", 3, "the answers miss the bound"),
        ("p99(op.latency) >= 1s", 3, "the answers miss the bound"),
        ("rate(op.latency <= 1s) <= 90%", 3, "got no answer"),
        ("mean(op.latency) >= 5ms", 0, ""),
    ];
    check(RAFT, "check --seeds 2", &[PAUSE], &cases);
}

#[test]
fn a_refusal_by_a_dead_node_is_no_fast_answer() {
    let cases = [("op.latency_p50 <= 5ms", 1, ""), ("p50(op.latency) <= 5ms", 1, "")];
    check(RAFT, "run", &[], &cases);
    check(RAFT, "run", &[CRASH], &cases);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn statistics_over_runs_count_unanswered_operations_in_every_command() {
    let cases = [
        ("p50(op.latency_p99) <= 150ms", 1, ""),
        ("rate(op.latency_p99 > 150ms) <= 50%", 1, ""),
        ("p50(op.latency) <= 150ms", 1, ""),
    ];
    for command in ["check --seeds 6", "run --seeds 6 --vary nodes=3"] {
        check(RAFT, command, &[PAUSE], &cases);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_operation_in_flight_meets_no_bound_and_fails_those_that_it_has_outwaited() {
    let patient = [PATIENT, "faults=[{ at = '2s', pause = 'all' }]"];
    let cases = [
        ("op.latency_max <= 500ms", 1, ""),
        ("op.latency_max <= 1100ms", 3, "a wait was cut off"),
        ("p99(op.latency) <= 500ms", 1, ""),
        ("p99(op.latency) <= 1100ms", 3, "a wait was cut off"),
        ("latency(operations(), statistic = max) <= 500ms", 1, ""),
        ("op.latency <= 500ms", 3, "a wait was cut off"),
        ("op.latency <= 1100ms", 3, "a wait was cut off"),
    ];
    check(RAFT, "run", &patient, &cases);
}

#[test]
fn a_quantile_of_the_latency_is_over_operations() {
    let changes = ["workload.clients.timeout=10s", "faults=[{ at = '1s', for = '300ms', pause = 'all' }]"];
    let value = |claim: &str| json(RAFT, "run", &changes, claim)["expectations"][0]["observed"].clone();
    assert_eq!(value("p99(op.latency) <= 1s"), value("op.latency_p99 <= 1s"));
    assert_eq!(value("p99(op.latency, over = runs) <= 1s"), value("op.latency <= 1s"));
    check(RAFT, "check --seeds 2", &changes, &[("p99(op.latency) <= 100ms", 1, ""), ("op.latency <= 100ms", 0, "")]);
}

#[test]
fn the_extremes_of_a_latency_are_over_operations() {
    let changes = ["workload.clients.timeout=10s", "faults=[{ at = '1s', for = '300ms', pause = 'all' }]"];
    let cases = [
        ("max(window.latency) <= 150ms", 1, ""),
        ("max(window.latency, over = runs) <= 150ms", 0, ""),
        ("min(window.latency) >= 15ms", 1, ""),
        ("min(op.latency) >= 15ms", 1, ""),
        ("min(op.latency, over = runs) >= 15ms", 0, ""),
    ];
    check(RAFT, "run", &changes, &cases);
    check(RAFT, "run", &[PAUSE], &[("max(window.latency) / rtt <= 100", 1, "got no answer")]);
}

#[test]
fn a_rank_of_a_scaled_latency_is_over_runs() {
    check(RAFT, "run", &[], &[("max(op.latency / rtt) <= 15", 0, "")]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_open_gap_meets_no_upper_bound() {
    let late = ["faults=[{ at = '2200ms', crash = [0, 1] }]"];
    // The run goes on without a leader, but its clients ask no more.
    for (gap, status) in
        [("leader.longest_gap", 1), ("leader.total_gap", 1), ("availability.longest_gap", 3), ("writes.longest_gap * 1", 3)]
    {
        let claim = format!("{gap} <= 2s");
        check(RAFT, "run", &[], &[(&claim, 0, "")]);
        check(RAFT, "run", &late, &[(&claim, status, "")]);
    }
    check(RAFT, "check --seeds 2", &late, &[("mean(leader.longest_gap) <= 2s", 1, ""), ("leader.longest_gap <= 500ms", 1, "")]);
}

#[test]
fn a_test_that_judged_nothing_is_undecided() {
    let deaf = ["network.loss=1"];
    let cases = [("", 3, "no operation succeeded"), ("messages.total <= 9999", 3, ""), ("availability == 0", 0, "")];
    let leaderless = RAFT.replace("first-leader = 0\n", "");
    check(&leaderless, "check --seeds 2", &deaf, &cases);
    check(RAFT, "check --seeds 2", &deaf, &[("", 0, "NOTE no operation succeeded")]);
    check(&leaderless, "run", &deaf, &[("", 0, "only measured"), ("messages.total <= 9999", 3, "no operation succeeded")]);
    check(GOSSIP, "run", &["workload.updates=[]"], &[("convergence.time <= 1s", 3, "no update to converge on")]);
}

#[test]
fn a_fault_must_strike_in_some_run() {
    let early = ["faults=[{ at = '0s', crash = 'leader' }]"];
    for command in ["run", "check --seeds 2", "run --seeds 2 --vary nodes=3"] {
        check(RAFT, command, &early, &[("availability >= 99%", 3, "a planned fault never struck")]);
    }
    check(RAFT, "check --seeds 2", &early, &[("", 3, "a planned fault never struck")]);
    check(RAFT, "run", &early, &[("", 0, "")]);
    // With some seeds, the crash comes before the first leader.
    let sometimes = ["faults=[{ at = { uniform = ['0s', '20ms'] }, for = '10ms', crash = 'leader' }]"];
    let file = &json(RAFT, "check --seeds 8", &sometimes, "linearizable")["files"][0];
    assert_eq!(file["verdict"], "held");
    assert!(items(&file["caveats"]).iter().any(|caveat| caveat["kind"] == "fault-without-effect"), "{file}");
}

#[test]
fn an_operation_that_a_crash_has_lost_is_no_outage() {
    let patient = RAFT.replace(", timeout = '100ms'", "").replace("20/s", "400/s").replace("'3s'", "'9s'");
    let crash = ["faults=[{ at = '1s', crash = 'leader' }]", "workload.clients.ask=any", "workload.clients.until=1600ms"];
    assert!(json(&patient, "run", &crash, "")["metrics"]["ops.unknown"].as_f64() > Some(0.0));
    check(&patient, "run", &crash, &[("availability.recovery <= 1s", 0, ""), ("failover.time <= 1s", 0, "")]);
    // Some operations are lost long before the crash.
    let lossy = ["faults=[{ at = '2s', crash = 2 }]", "network.loss=0.05", "workload.clients.ask=any"];
    check(&patient.replace("400/s", "100/s"), "run", &lossy, &[("availability.recovery <= 1s", 0, "")]);
}

#[test]
fn a_bound_that_nothing_could_miss_is_undecided() {
    let late = ["faults=[{ at = '2800ms', crash = 'all' }]"];
    check(RAFT, "run", &late, &[("availability.recovery <= 1ms", 3, "no operation followed a fault")]);
    check(RAFT, "run", &["workload.clients.mix={ reads = 1 }"], &[("updates.lost == 0", 3, "no update was acknowledged")]);
    check(RAFT, "run", &[], &[("updates.lost == 0", 0, "")]);
    for (ends, status) in [("[0, 4]", 3), ("[0, 1]", 0)] {
        let cut = format!("faults=[{{ at = '0s', for = '3s', partition.partial = {ends} }}]");
        check(GOSSIP, "run", &["network.topology=line", &cut], &[("converges", status, "")]);
    }
}

#[test]
fn no_update_counts_as_kept_unless_the_protocol_reports_it() {
    let outbox = "duration = '3s'\nnodes = 3\nprotocol = 'outbox'\nworkload.updates = { at = '1s', from = 0 }\n";
    check(outbox, "run", &[], &[("updates.lost == 0", 3, "does not report which it accepted")]);
}

#[test]
fn hung_operations_count_once_their_clients_give_up() {
    let claims = ["operations(status = unknown) == 0", "operations(status = ok) / operations() >= 99%"];
    let busy = [
        "workload.clients.timeout=10s",
        "workload.clients.until=3s",
        "workload.clients.rate=200/s",
        "workload.clients.mix={ reads = 1 }",
    ];
    check(RAFT, "run", &busy, &claims.map(|claim| (claim, 0, "")));
    let stuck = [busy[0], "faults=[{ at = '2s', pause = 'all' }]"];
    check(RAFT, "run", &stuck, &claims.map(|claim| (claim, 1, "")));
    check(RAFT, "run", &[PATIENT, stuck[1]], &claims.map(|claim| (claim, 3, "a wait was cut off")));
}

#[test]
fn a_misspelt_protocol_does_not_switch_a_bound_off() {
    let bound = |protocol| format!("op.latency <= 1ms if protocol == {protocol}");
    check(RAFT, "run", &[], &[(&bound("raft"), 1, ""), (&bound("multi-paxos"), 0, ""), (&bound("rafft"), 2, "")]);
}
