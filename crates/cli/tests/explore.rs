//! Tests `quorate explore`: its verdicts, what it says it has covered, and that a counterexample is a scenario like any other.

use crate::common::{
    TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, effort, items, root, sample, select,
};

/// One transaction between the nodes 0 and 1.
const COMMIT: &str = r#"
schema = 1
name = "commit"
duration = "5s"
nodes = 2
protocol = "two-phase-commit"
disks = { sync = "1ms" }
workload.updates = [{ at = "1ms", from = 0 }]
explore = { timers = 1, crashes = 1 }
"#;

/// A write at the first leader, and a read at its successor.
const RAFT: &str = r#"
schema = 1
name = "stale"
duration = "2s"
nodes = 2
first-leader = 0
protocol.raft = { pre-vote = false, check-quorum = false }
workload = { updates = [{ at = "1ms", from = 0 }], reads = [{ at = "2ms", from = 1 }] }
explore = { timers = 2, final-states = false }
"#;

/// Clients whose operations the seed decides.
const PAXOS: &str = r#"
schema = 1
name = "duel"
duration = "2s"
nodes = 3
protocol = "paxos"
explore = { timers = 0, final-states = false }

[[workload.clients]]
count = 2
think = "10ms"
operations = 1
mix = { updates = 1 }
keys = 1
ask = "home"
timeout = "1s"
"#;

const SWIM: &str = "schema = 1\nname = \"large\"\nduration = \"6s\"\nnodes = 100\nprotocol = \"swim\"";

fn explore(folder: &TestFolder, flags: &[&str]) -> crate::common::Output {
    folder.run(&[&["explore", "in.toml"], flags].concat())
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_complete_search_says_what_it_covered() {
    let folder = TestFolder::with("in.toml", COMMIT);
    let output = explore(&folder, &["--timers", "0"]);
    check(&output, 0, &[]);
    assert_fits_80_columns(&output.stdout);
    let parts = ["no violation in", "at most 1 operation, 0 timers, 1 crash", "atomic-agreement", "Liveness", "equal hashes"];
    assert_contains(&collapse_whitespace(&output.stdout), &parts);
    let [reduced, full] = [&[][..], &["--no-reductions"]]
        .map(|flags| explore(&folder, &[flags, &["--timers", "0", "--format", "json"]].concat()).json());
    assert!(reduced["states"].as_u64() <= full["states"].as_u64() && reduced["final_states"].as_u64() > Some(0), "{reduced}");
    assert_eq!((&reduced["verdict"], &reduced["final_states"]), (&"held".into(), &full["final_states"]));
    assert!(items(&reduced["checks"]["whole_runs"]).contains(&"money-conserved".into()), "{reduced}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn paxos_disagrees_exactly_if_its_quorums_need_not_intersect() {
    let folder = TestFolder::with("in.toml", PAXOS);
    for (phase_1, phase_2) in sample(2, [(1, 1), (2, 1), (3, 1), (1, 2)]) {
        let [first, second] =
            [(1, phase_1), (2, phase_2)].map(|(phase, size)| format!("protocol.paxos.phase-{phase}-quorum={size}"));
        let (output, is_unsafe) = (explore(&folder, &["--set", &first, "--set", &second]), phase_1 + phase_2 <= 3);
        assert_eq!(output.stderr.contains("need not intersect"), is_unsafe, "{}", output.stderr);
        check(&output, is_unsafe.into(), &[]);
        assert_contains(&output.stdout, &["agreement"]);
    }
    let log = ["--set", "protocol={multi-paxos={quorum=1}}", "--set", "explore.final-states=true"];
    let output = explore(&folder, &log);
    check(&output, 1, &[]);
    assert_contains(&output.stdout, &["agreement is violated on a path"]);
}

#[test]
fn a_search_that_is_cut_short_is_undecided() {
    let folder = TestFolder::with("in.toml", RAFT);
    for (flag, value, reason) in [("--states", "50", "limit of states"), ("--time-limit", "1ns", "The time is up")] {
        let output = explore(&folder, &[flag, value]);
        check(&output, 3, &[]);
        assert_contains(&collapse_whitespace(&output.stdout), &["undecided after", reason]);
    }
    check(&explore(&folder, &["--set", "explore.lies=1"]), 2, &["no node can lie"]);
}

#[test]
fn limits_hold_in_large_systems() {
    let folder = TestFolder::with("in.toml", SWIM);
    for (nodes, states) in select([("nodes=3", 1), ("nodes=100", 100), ("nodes=300", 1_000)], |(_, states)| *states <= 100) {
        let output = explore(&folder, &["--set", nodes, "--states", &states.to_string(), "--format", "json"]);
        check(&output, 3, &[]);
        assert_eq!(output.json()["states"], states);
    }
}

#[test]
#[ignore = "slow: the successors of one state must exceed the limits"]
fn limits_hold_within_the_successors_of_one_state() {
    let folder = TestFolder::with("in.toml", SWIM);
    // The successors of the first state alone need several gigabytes, and many seconds.
    for (flag, value, reason) in [("--time-limit", "100ms", "The time is up"), ("--memory-limit", "300MB", "Half of the memory")]
    {
        let output = explore(&folder, &["--set", "nodes=500", flag, value]);
        check(&output, 3, &[]);
        assert_contains(&collapse_whitespace(&output.stdout), &[reason, "depth 0"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_first_lines_name_the_expectations_that_are_not_judged() {
    let expectations = r#"
        [expect]
        agree = "atomic-agreement"
        all-decide = "commit.undecided == 0"
        cheap = "messages.total <= 1"
        mostly = "rate(atomic-agreement) >= 0.5"
        ordered = "strict-serializable"
    "#;
    let folder = TestFolder::with("in.toml", format!("{COMMIT}{expectations}"));
    let output = explore(&folder, &["--timers", "0"]);
    check(&output, 0, &[]);
    assert_fits_80_columns(&output.stdout);
    let first_lines = collapse_whitespace(output.stdout.split("\n\n").next().unwrap());
    assert_contains(&first_lines, &["all-decide (commit.undecided == 0)", "--no-restarts", "cheap", "mostly", "ordered"]);
    let report = explore(&folder, &["--timers", "0", "--format", "json"]).json();
    let names: Vec<_> = items(&report["expectations_not_judged"]).iter().map(|expectation| expectation["name"].clone()).collect();
    assert_eq!(names, ["all-decide", "cheap", "mostly", "ordered"]);
}

#[test]
fn checks_that_depend_on_time_are_not_covered() {
    let scenario = r#"
        schema = 1
        name = "expiry"
        duration = "50s"
        nodes = 2
        protocol = "service-discovery"
        roles = { provider = 1 }
        workload.reads = [{ at = "46s", from = 0 }]
        explore.timers = 0
    "#;
    let folder = TestFolder::with("in.toml", scenario);
    for (variant, status, missed_count) in [("variant=right", 0, 0), ("variant=announces-once", 3, 1)] {
        let output = explore(&folder, &["--set", variant, "--format", "json"]);
        check(&output, status, &[]);
        let report = output.json();
        assert_eq!(
            items(&report["checks"]["depend_on_time"])[..],
            ["dead-instances-expire", "live-instances-listed", "announcements-age"]
        );
        assert_eq!((items(&report["checks"]["whole_runs"]).len(), items(&report["missed_violations"]).len()), (0, missed_count));
        assert_contains(report["not_covered"][0].as_str().unwrap(), &["depend on time", "live-instances-listed"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_sends_of_clients_are_planned_operations() {
    let sends = r#"{ at = "1ms", to = 0, read = 0 }, { at = "2ms", to = 0, read = 0 }, { at = "3ms", to = 0, read = 0 }"#;
    let header = "schema = 1\nname = \"sends\"\nduration = \"1s\"\nnodes = 1\nprotocol = \"local\"";
    let listed = format!("{header}\n[[workload.clients]]\ncount = 1\nsends = [{sends}]\n");
    let with_generated = format!("{listed}[[workload.clients]]\ncount = 1\nthink = \"10ms\"\n");
    for (scenario, bound, count) in [(&listed, None, 3), (&listed, Some(9), 3), (&listed, Some(2), 2), (&with_generated, None, 5)]
    {
        let bound = bound.map_or("explore.timers=0".to_string(), |bound| format!("explore.operations={bound}"));
        let report = explore(&TestFolder::with("in.toml", scenario), &["--set", &bound, "--format", "json"]).json();
        assert_eq!(report["bounds"]["operations"], count);
        assert_eq!(report["not_covered"].to_string().contains("1 of the 3 planned operations"), count == 2, "{report}");
    }
}

/// The scenario and the commands of "Crashes that last" in the manual.
#[test]
#[ignore = "slow: the manual quotes the results of complete searches"]
fn two_phase_commit_blocks_and_paxos_commit_does_not() {
    let manual = std::fs::read_to_string(root().join("docs/exploring.md")).unwrap();
    let manual = manual.split("\n## Crashes that last").nth(1).unwrap();
    let scenario = manual.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let folder = TestFolder::with("blocking.toml", scenario);
    let examples = manual.split("```console\n$ quorate ").skip(1).map(|rest| rest.split("```").next().unwrap());
    assert_eq!(examples.clone().count(), 2);
    for (example, status) in examples.zip([1, 0]) {
        let (command, quoted) = example.split_once('\n').unwrap();
        let output = folder.run(&command.split(' ').collect::<Vec<_>>());
        check(&output, status, &[]);
        assert!(output.stdout.starts_with(quoted.trim_end_matches("  …\n")), "{}", output.stdout);
    }
    check(&folder.run(&["shrink", "blocked.toml", "--out", "small.toml", "--runs", effort("10", "40")]), 0, &[]);
    assert!(!folder.read("small.toml").contains("digest = "));
    for (protocol, status) in [("protocol=two-phase-commit", 1), ("protocol=paxos-commit", 0)] {
        assert_eq!(folder.run(&["run", "small.toml", "--set", protocol]).status, status, "{protocol}");
    }
    let replayed = folder.run(&["replay", "blocked.toml"]);
    check(&replayed, 1, &[]);
    assert_contains(&replayed.stdout, &["commit.undecided"]);
    check(&folder.run(&["explore", "blocking.toml"]), 0, &[]);
    check(&folder.run(&["explore", "blocking.toml", "--no-restarts", "--crashes", "0"]), 0, &[]);
    check(
        &folder.run(&["explore", "blocking.toml", "--no-restarts", "--set", "protocol=paxos-commit", "--crashes", "2"]),
        1,
        &[],
    );
    check(
        &folder.run(&["explore", "blocking.toml", "--no-restarts", "--set", "explore.final-states=false"]),
        2,
        &["final states"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn paxos_blocks_only_without_a_majority() {
    let header = "schema = 1\nname = \"majority\"\nduration = \"2s\"\nnodes = 3\nprotocol = \"paxos\"";
    let folder = TestFolder::with("in.toml", format!("{header}\nworkload.updates = [{{ at = \"1ms\", from = 0 }}]"));
    check(&explore(&folder, &["--no-restarts", "--timers", "0", "--crashes", "1"]), 0, &[]);
    let output = explore(&folder, &["--no-restarts", "--timers", "0", "--crashes", "2", "--format", "json"]);
    check(&output, 1, &[]);
    let blocking = &output.json()["counterexample"]["blocking"];
    assert_eq!((items(&blocking["down"]).len(), &blocking["ends_with_restart"]), (2, &true.into()));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_counterexample_is_a_scenario_that_fails() {
    for (scenario, variant) in
        sample(1, [(COMMIT, "coordinator-forgets"), (RAFT, "read-before-own-term"), (PAXOS, "ballot-reuse")])
    {
        let folder = TestFolder::with("in.toml", scenario);
        let output = explore(&folder, &["--set", &format!("variant={variant}"), "--out", "found.toml", "--format", "json"]);
        check(&output, 1, &[]);
        let found = &output.json()["counterexample"];
        assert_eq!(found["scenario"], folder.read("found.toml"));
        let property = found["property"].as_str().unwrap();
        let replayed = folder.run(&["replay", "found.toml"]);
        check(&replayed, 1, &[]);
        assert_contains(&replayed.stdout, &[property]);
        // The run ends with the path, which may be too early to decide `converges`.
        let without_mistake = folder.run(&["run", "found.toml", "--set", "variant=right"]);
        assert!([0, 3].contains(&without_mistake.status), "{}", without_mistake.stdout);
        check(
            &folder.run(&["shrink", "found.toml", "--property", property, "--runs", effort("10", "50"), "--out", "small.toml"]),
            0,
            &[],
        );
        check(&folder.run(&["run", "small.toml"]), 1, &[]);
        check(&folder.run(&["trace", "found.toml", "--out", "found.svg"]), 0, &[]);
    }
}

#[test]
fn the_hints_of_paxos_and_raft_are_right() {
    for scenario in [PAXOS, RAFT] {
        let output = explore(
            &TestFolder::with("in.toml", scenario),
            &["--verify-hints", "--timers", "1", "--states", effort("200", "20000")],
        );
        assert!([0, 3].contains(&output.status), "{}{}", output.stdout, output.stderr);
    }
}

#[test]
#[ignore = "slow: each search must go on until it finds the bug"]
fn a_museum_searches_only_with_all_its_seeds() {
    let folder = TestFolder::with("in.toml", PAXOS);
    let bug = "name = \"b\"\nsource = \"S.\"\nscenario = \"in.toml\"\nset = { variant = \"ballot-reuse\" }\nfaults = 0";
    let header = "schema = 1\nname = \"m\"\nsummary = \"S.\"\nsource = \"S.\"\nseeds = 2";
    folder.write("m.toml", format!("{header}\n[[bugs]]\n{bug}\nsearch = {{ \"explore.states\" = 5000 }}\n"));
    let row = &folder.json(&["table", "m.toml"])["rows"][0];
    let states = explore(&folder, &["--set", "variant=ballot-reuse", "--format", "json"]).json()["states"].clone();
    assert_eq!((&row["found_in_states"], &row["false_alarms"]), (&states, &0.into()));
    assert!(folder.json(&["table", "m.toml", "--seeds", "1"])["rows"][0]["found_in_states"].is_null());
}

/// Two deltas overtake each other, and so do their acknowledgements, while the receiver restarts in between.
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_restarted_replica_does_not_take_a_late_state_for_the_current_one() {
    let scenario = r#"
        schema = 1
        name = "late-state"
        duration = "12s"
        nodes = 2
        protocol.g-counter = { replication = "delta", spread = "direct" }
        disks = { sync = "5ms" }
        workload.updates = [{ at = "1ms", from = 0 }, { at = "2ms", from = 0 }]
        explore = { timers = 0, crashes = 1 }
    "#;
    check(&explore(&TestFolder::with("in.toml", scenario), &[]), 0, &[]);
}
