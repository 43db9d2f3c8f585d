//! Tests `check --against`: what it compares, and with how many seeds.

use crate::common::{Output, TestFolder, assert_says, capture, check, file_names, items, root, variables, words};
use serde_json::Value;

const HEAL: &str = "schema = 2\nname = 'heal'\nduration = '50s'\nnodes = 4\nnetwork.latency = '5ms'\nprotocol.gossip.fanout = 1
workload.updates = { at = '2s', from = 'all', key = 'fresh' }
faults = [{ at = '1s', for = '30s', partition.groups = ['0..2', '2..4'] }]\n";

const FAILOVER: &str = "schema = 2\nname = 'failover'\nduration = '3s'\nnodes = 3\nnetwork.latency = '2ms'
protocol.raft.heartbeat = '100ms'\nfaults = [{ at = '1s', crash = 'leader' }]
workload.clients = [{ count = 1, at = '900ms', until = '2500ms', think = '50ms', ask = 'any', timeout = '100ms', mix.updates = 1 }]\n";

fn against(scenario: &str, flags: &str) -> Output {
    TestFolder::with("s.toml", scenario).run(&words(&format!("check s.toml --against s.toml {flags}")))
}

fn comparison<'d>(document: &'d Value, name: &str) -> &'d Value {
    let found = items(&document["experiments"][0]["comparisons"]).iter().find(|comparison| comparison["name"] == name);
    found.unwrap_or_else(|| panic!("no comparison of {name} in {}", document["experiments"]))
}

/// Checks a change of the options of `scripts/gate/store.py`.
fn change_store(setting: &str) -> Output {
    let line = format!("check store.toml --against store.toml --seeds 6 --allow-programs --set {setting}");
    let folder = TestFolder::new();
    for name in ["store.toml", "store.py"] {
        folder.write(name, std::fs::read(root().join("scripts/gate").join(name)).unwrap());
    }
    capture(folder.command(&words(&line)).envs(variables(&["PATH", "QUORATE_PYTHON"])))
}

#[test]
fn a_slower_catch_up_fails_the_gate() {
    assert_says(&against(HEAL, "--set interval=3s --seeds 12"), 1, &["FAIL catchup.time <= 1.1 * base", "error rate of 5 %"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_traffic_of_reads_and_of_the_start_is_compared() {
    // A read and a greeting go to two other nodes, and three nodes greet.
    assert_says(&change_store("reports=10"), 1, &["FAIL reads.messages <= 1.1 * base observed 20 against 2 of base"]);
    assert_says(&change_store("greetings=5"), 1, &["FAIL other.messages <= 1.1 * base observed 30 against 0 of base"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_margin_applies_to_the_operations_that_fail() {
    // One of 20 reads and 4 updates.
    assert_says(&change_store("refuses=true"), 1, &["FAIL 1 - availability <= 1.1 * base observed 0.0417 against 0 of base"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_leader_that_survives_counts_as_no_time_without_one() {
    let scenario = |has_pre_vote: bool| {
        format!(
            "schema = 2\nname = 's'\nduration = '2s'\nnodes = 3\nfirst-leader = 0\nprotocol.raft.pre-vote = {has_pre_vote}
            faults = [{{ at = '200ms', for = '800ms', partition.isolate = 2 }}]"
        )
    };
    assert_says(&against(&scenario(true), "--set pre-vote=false --seeds 10"), 1, &["FAIL failover.leader", "against 0s of base"]);
    assert_says(&against(&scenario(false), "--set pre-vote=true --seeds 10"), 0, &["failover.leader"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stored_scenario_may_choose_a_gate() {
    for gate in ["totals", "headlines"] {
        let output = against(&format!("{HEAL}ci.gate = '{gate}'"), "--set interval=3s --seeds 12");
        check(&output, 1, &["the key gate no longer has an effect"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_slower_failover_fails_the_gate() {
    let slower = "--set election-min=400ms --set election-max=500ms --seeds 12";
    assert_says(&against(FAILOVER, slower), 1, &["FAIL failover.leader <= 1.1 * base"]);
}

/// Two nodes, and one message whose latency each seed draws.
const ONE_MESSAGE: &str = "schema = 2\nname = 's'\nduration = '2s'\nnodes = 2\nprotocol = 'best-effort-broadcast'
network.latency = { uniform = ['10ms', '20ms'] }\nworkload.updates = { at = '10ms', from = 0 }\n";

#[test]
#[ignore = "slow: 320 seeds on both sides"]
fn the_gate_passes_only_with_seeds_that_show_a_rare_change() {
    let document = against(&format!("{ONE_MESSAGE}expect.soon = 'convergence.time <= 1s'"), "--format json").json();
    let gate = &document["experiments"][0]["gate"];
    assert_eq!([&document["undecided"], &gate["seeds"], &gate["seed_limit"]], [0, 320, 5_120]);
    assert!(((1.0 - gate["may_miss"].as_f64().unwrap()).powi(320) - 0.05).abs() < 1e-9, "{gate}");
    assert_eq!(document["files"][0]["seeds"], 20, "the scenario's own bounds keep their seeds");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_user_may_set_fewer_seeds() {
    for limit in ["--seeds 30", "--set ci.seeds=30", "--seeds 30 --all"] {
        assert_says(&against(ONE_MESSAGE, limit), 0, &["used 30 of at most 30 seeds", "missed a change in under 9.6 % of runs"]);
    }
}

#[test]
#[ignore = "slow: over 320 seeds on both sides"]
fn a_change_in_one_seed_of_fifty_fails() {
    let scenario = std::fs::read_to_string(root().join("scripts/gate/rare.toml")).unwrap();
    assert_says(&against(&scenario, "--set rare=20s --set seed=21 --seeds 20"), 0, &["Every run is identical"]);
    assert_says(&against(&scenario, "--set rare=20s --set seed=21"), 1, &["FAIL propagation.max"]);
}

#[test]
#[ignore = "slow: 100 seeds, five times"]
fn a_base_takes_no_seed_from_an_expectation() {
    let folder = TestFolder::with("s.toml", format!("{ONE_MESSAGE}expect.soon = 'convergence.time <= 19.6ms'"));
    let status = |flags: &str| folder.run_line(&format!("check s.toml {flags}")).status;
    assert_eq!([status(""), status("--seeds 100")], [0, 1], "only a later seed misses the bound");
    folder.run_line("run s.toml --seeds 6 --out few").success();
    for flags in ["--against s.toml --seeds 100", "--against s.toml --set ci.seeds=100", "--against few --seeds 100"] {
        assert_eq!(status(flags), 1, "{flags}");
    }
    let worst = &folder.run_line("check s.toml --seeds 100 --format json").json()["files"][0]["cases"][0]["worst"]["seed"];
    assert_eq!(status(&format!("--against few --seeds 6 --set seed={worst}")), 1, "the file's own first seed runs too");
}

#[test]
fn a_base_hides_no_fault_that_never_struck() {
    let scenario =
        "schema = 2\nname = 's'\nduration = '1s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '0s', crash = 'leader' }]";
    assert_says(&against(scenario, "--seeds 6"), 3, &["a planned fault never struck"]);
}

#[test]
#[ignore = "slow: 100 seeds, four times"]
fn a_further_run_fails_by_a_bound_that_the_base_kept() {
    let folder = TestFolder::with("s.toml", ONE_MESSAGE);
    let bound = "--set expect.soon=convergence.time<=19.6ms";
    folder.run_line("run s.toml --seeds 100 --out kept").success();
    folder.run_line(&format!("run s.toml --seeds 100 --out missed {bound}")).with_status(1);
    assert_says(&folder.run_line(&format!("check s.toml --against kept {bound}")), 1, &["FAIL convergence.time<=19.6ms"]);
    assert_says(
        &folder.run_line(&format!("check s.toml --against missed {bound}")),
        0,
        &["miss an expectation, as runs of the base do"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_wait_that_never_ends_fails_the_gate() {
    // The run ends so soon after the repair that the unfinished waits are no longer than the base's.
    let scenario = HEAL.replace("'50s'", "'3040ms'").replace("fanout = 1", "fanout = 3\nprotocol.gossip.interval = '20ms'");
    let scenario = scenario.replace("'30s'", "'2s'");
    let document = against(&scenario, "--set interval=10s --margin 500% --seeds 20 --format json").json();
    assert_eq!(comparison(&document, "catchup.time")["verdict"], "failed");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_replay_of_a_rate_fails() {
    let folder = TestFolder::with("s.toml", FAILOVER);
    let document = folder.json(&words("check s.toml --against s.toml --set heartbeat=50ms --seeds 8"));
    for name in ["idle.messages", "idle.bytes"] {
        let case = items(&document["files"][0]["cases"]).iter().find(|case| case["expectation"] == name).unwrap();
        let bound = case["worst"]["replay"].as_str().unwrap().split('\'').nth(1).unwrap();
        let seed = case["worst"]["seed"].to_string();
        check(&folder.run(&["run", "s.toml", "--seed", &seed, "--set", "heartbeat=50ms", "--set", bound]), 1, &[]);
        check(&folder.run(&["run", "s.toml", "--seed", &seed, "--set", bound]), 0, &[]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_bound_of_the_users_replaces_only_its_own_measure() {
    let output = against(&format!("{HEAL}expect.cheap = 'cost.bytes <= 10 * base'"), "--set interval=3s --seeds 12");
    assert_says(&output, 1, &["FAIL catchup.time", "cheap: cost.bytes <= 10 * base"]);
    assert!(!output.stdout.contains("cost.bytes <= 1.1"), "{}", output.stdout);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_base_with_other_faults_cannot_show_a_change() {
    let doubt = "the base differs in faults, so the two sides do not measure the same";
    assert_says(&against(HEAL, "--set faults.0.for=5s --set interval=3s"), 3, &[doubt, "used 20 of", "1 undecided"]);
    let accepted = against(HEAL, "--set faults.0.for=5s --seeds 6 --accept-removed s");
    assert_says(&accepted, 0, &["not compared, as accepted"]);
    assert!(!accepted.stdout.contains("may have missed"), "{}", accepted.stdout);
}

#[test]
fn a_gate_that_compares_nothing_is_undecided() {
    let silent = "schema = 2\nname = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'two-phase-commit'";
    assert_says(&against(silent, ""), 3, &["no headline measure to compare"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stored_base_is_compared_on_what_it_has() {
    let folder = TestFolder::with("s.toml", HEAL.replace("'50s'", "'45s'"));
    folder.run(&words("run s.toml --seeds 20 --out before")).success();
    let gate = |flags: &str| folder.run(&words(&format!("check s.toml --against before {flags}")));
    assert_says(&gate(""), 0, &["Every run is identical", "store the base with --seeds 320"]);
    assert_says(&gate("--set interval=1030ms"), 3, &["used 20 of at most 20 seeds", "store the base with --seeds 80"]);
    let as_released = |line: &str| {
        let mut run: Value = serde_json::from_str(line).unwrap();
        let is_headline = |name: &str| {
            ["cost.", "idle.", "other.", "propagation.", "failover.", "catchup."].iter().any(|it| name.starts_with(it))
        };
        run["metrics"].as_object_mut().unwrap().retain(|name, _| !is_headline(name));
        run.as_object_mut().unwrap().retain(|key, _| !["caveats", "qualifiers"].contains(&key.as_str()));
        format!("{run}\n")
    };
    folder.write("before/runs.jsonl", folder.read("before/runs.jsonl").lines().map(as_released).collect::<String>());
    assert_says(&gate("--set interval=3s"), 1, &["FAIL convergence.after_heal", "an earlier release stored the base"]);
}

#[test]
fn a_resolved_scenario_does_not_limit_the_gate() {
    let shown = TestFolder::with("s.toml", HEAL).run_line("show s.toml").success();
    assert!(shown.contains("[ci]") && !shown.contains("seeds ="), "{shown}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_result_is_found_in_a_deeper_folder() {
    let folder = TestFolder::with("scenarios/s.toml", FAILOVER);
    let slower = |base: &str| folder.run(&words(&format!("check scenarios --set heartbeat=30ms --against {base}")));
    for (base, place) in [("by-path", "download/scenarios/s"), ("by-name", "download/before")] {
        folder.run(&words(&format!("run scenarios/s.toml --seeds 8 --out {base}/{place}"))).success();
        let runs = format!("{base}/{place}/runs.jsonl");
        folder.write(&runs, folder.read(&runs) + "\n");
        assert_says(&slower(base), 1, &["FAIL idle.messages"]);
    }
    folder.write("by-name/other/runs.jsonl", folder.read("by-name/download/before/runs.jsonl"));
    folder.write("by-name/other/report.json", folder.read("by-name/download/before/report.json"));
    assert_says(&slower("by-name"), 3, &["may be the base"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_base_that_does_not_fit_leaves_the_check_undecided() {
    let folder = TestFolder::with("s.toml", HEAL);
    folder.write("unreadable/s.toml", HEAL.replace("fanout", "fan"));
    folder.write("without-runs/s/runs.jsonl", "");
    folder.write("interrupted/s/log", "");
    folder.run(&words("run s.toml --seeds 6 --set duration=40s --out other-experiment/s")).success();
    for base in ["unreadable", "without-runs", "interrupted", "other-experiment"] {
        assert_says(
            &folder.run(&words(&format!("check s.toml --seeds 6 --against {base}"))),
            3,
            &["OPEN the base can show a change"],
        );
    }
    folder.write("lifeless.toml", HEAL.replace("partition.groups = ['0..2', '2..4']", "crash = 'all'"));
    assert_says(&folder.run(&words("check s.toml --seeds 6 --against lifeless.toml")), 3, &["nothing succeeded"]);
}

/// Each seed has one chance to pass the update on.
const ONE_CHANCE: &str = "schema = 2\nname = 's'\nduration = '60s'\nnodes = 2
protocol.best-effort-broadcast = { resend = '100s', adaptive-resend = false }\nfaults = [{ at = '59s', pause = 'all' }]
network.latency = { uniform = ['100ms', '110ms'] }\nworkload.updates = { at = '1s', from = 0 }\n";

#[test]
fn unfinished_runs_of_the_base_excuse_no_slowdown() {
    let slower = "--set network.loss=0 --set network.latency=500ms --seeds 20 --format json";
    let document = against(&format!("{ONE_CHANCE}network.loss = 0.2"), slower).json();
    let row = comparison(&document, "propagation.max");
    assert_eq!((&row["verdict"], &row["after"]), (&"failed".into(), &0.5.into()), "{row}");
    assert!((0.1..0.11).contains(&row["before"].as_f64().unwrap()) && row["estimate_before"] != row["estimate_after"], "{row}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_few_more_unfinished_runs_take_more_seeds_and_fail() {
    let document = against(ONE_CHANCE, "--set network.loss=0.1 --format json").json();
    assert_eq!(comparison(&document, "propagation.max")["verdict"], "failed");
}

#[test]
#[ignore = "slow: 320 seeds of the base"]
fn seeds_that_can_decide_nothing_do_not_limit_the_gate() {
    assert_says(&against(&format!("{ONE_MESSAGE}ci.seeds = 3"), "--set network.latency=100ms"), 1, &["used 20 of at most 5,120"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn kept_runs_change_no_output() {
    let folder = TestFolder::with("s.toml", format!("{FAILOVER}window.warm-up = '1s'"));
    let line = |seeds: u32| {
        format!("check s.toml --against s.toml --set heartbeat=99ms --vary nodes=3,5 --all --seeds {seeds} --format json")
    };
    for seeds in [6, 9, 7] {
        let with_kept = capture(folder.command(&words(&line(seeds))).env("QUORATE_KEPT_RUNS", "kept"));
        assert_eq!(with_kept.stdout, folder.run(&words(&line(seeds))).stdout);
    }
    assert_eq!(file_names(&folder.path("kept")).len(), 2);
}

#[test]
fn a_scenario_takes_the_protocol_of_another() {
    let scenario = |[pace, nodes, fanout]: [u32; 3]| {
        format!(
            "schema = 2\nname = 's'\nduration = '1s'\nnodes = 'size'\nparameters = {{ pace = '{pace}s', period = '2 * pace', size = {nodes} }}\n\
             protocol.gossip.interval = 'period'\ncases.wide = {{ 'protocol.gossip.fanout' = {fanout}, duration = '{nodes}s' }}"
        )
    };
    let folder = TestFolder::with("old.toml", scenario([1, 5, 2]));
    folder.write("new.toml", scenario([3, 7, 4]));
    folder.write("expected.toml", scenario([1, 7, 2]));
    folder.write("merged.toml", folder.run(&words("show --source new.toml --protocol-of old.toml")).success());
    let shown = |file: &str| folder.json(&["show", file, "--case", "wide"]);
    assert_eq!(shown("merged.toml"), shown("expected.toml"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_base_whose_protocol_is_gone_still_shows_its_experiment() {
    let folder = TestFolder::with("s.toml", FAILOVER);
    folder.run(&words("run s.toml --seeds 8 --out before")).success();
    folder.write("before/report.json", folder.read("before/report.json").replace("\"heartbeat\":", "\"pulse\":"));
    assert_says(&folder.run(&words("check s.toml --against before")), 0, &[]);
    assert_says(&folder.run(&words("check s.toml --against before --set duration=4s")), 3, &["the base differs in duration"]);
}
