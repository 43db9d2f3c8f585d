//! Tests `check --against` with and without `ci.gate = "headlines"`.

use crate::common::{Output, TestFolder, assert_contains, assert_says, check, items, words};
use serde_json::Value;

const GATE: &str = "--set ci.gate=headlines";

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

#[test]
fn a_slower_catch_up_fails_the_gate_and_gets_a_warning_without_it() {
    let warning = "warning: worse than the base, but compared only with ci.gate = \"headlines\":";
    assert_says(&against(HEAL, "--set interval=3s"), 0, &[warning, "catchup.time ("]);
    assert_says(
        &against(HEAL, &format!("--set interval=3s {GATE}")),
        1,
        &["FAIL catchup.time <= 1.1 * base", "error rate of 5 %"],
    );
}

#[test]
fn a_slower_failover_fails_the_gate() {
    let slower = format!("--set election-min=400ms --set election-max=500ms --seeds 12 {GATE}");
    assert_says(&against(FAILOVER, &slower), 1, &["FAIL failover.leader <= 1.1 * base"]);
}

#[test]
fn the_gate_adds_seeds_until_it_is_decided() {
    // With another interval, the seeds differ as much as independent ones do.
    let scenario = format!("{}expect.soon = 'catchup.time <= 10s'", HEAL.replace("'50s'", "'36s'"));
    let document = against(&scenario, &format!("--set interval=970ms {GATE} --format json")).json();
    let gate = &document["experiments"][0]["gate"];
    assert_eq!((&document["failed"], &document["undecided"], &gate["seed_limit"]), (&0.into(), &0.into(), &5_120.into()));
    assert!(gate["seeds"].as_u64() > Some(20) && comparison(&document, "catchup.time")["pairs"] == gate["seeds"], "{gate}");
    assert_eq!(document["files"][0]["seeds"], 20, "the scenario's own bounds keep their seeds");
    for limit in ["--seeds 20", "--set ci.seeds=20"] {
        assert_says(&against(&scenario, &format!("--set interval=970ms {GATE} {limit}")), 3, &["used 20 of at most 20 seeds"]);
    }
    assert_says(&against(&scenario, &format!("{GATE} --seeds 30")), 0, &["used 20 of at most 30 seeds"]);
    assert_says(&against(&scenario, &format!("{GATE} --seeds 30 --all")), 0, &["used 30 of at most 30 seeds"]);
}

#[test]
fn a_wait_that_never_ends_fails_the_gate() {
    // The run ends so soon after the repair that the unfinished waits are no longer than the base's.
    let scenario = HEAL.replace("'50s'", "'3040ms'").replace("fanout = 1", "fanout = 3\nprotocol.gossip.interval = '20ms'");
    let scenario = scenario.replace("'30s'", "'2s'");
    let document = against(&scenario, &format!("--set interval=10s --margin 500% {GATE} --format json")).json();
    assert_eq!(comparison(&document, "catchup.time")["verdict"], "failed");
}

#[test]
fn the_replay_of_a_rate_fails() {
    let folder = TestFolder::with("s.toml", FAILOVER);
    let document = folder.json(&words(&format!("check s.toml --against s.toml --set heartbeat=50ms --seeds 8 {GATE}")));
    for name in ["idle.messages", "idle.bytes"] {
        let case = items(&document["files"][0]["cases"]).iter().find(|case| case["expectation"] == name).unwrap();
        let bound = case["worst"]["replay"].as_str().unwrap().split('\'').nth(1).unwrap();
        let seed = case["worst"]["seed"].to_string();
        check(&folder.run(&["run", "s.toml", "--seed", &seed, "--set", "heartbeat=50ms", "--set", bound]), 1, &[]);
        check(&folder.run(&["run", "s.toml", "--seed", &seed, "--set", bound]), 0, &[]);
    }
}

#[test]
fn a_bound_of_the_users_says_what_it_replaces() {
    let scenario = format!("{HEAL}expect.cheap = 'cost.bytes <= 10 * base'");
    assert_says(&against(&scenario, "--set interval=3s"), 0, &["cheap replaces all default comparisons", "catchup.time ("]);
    let gated = against(&scenario, &format!("--set interval=3s {GATE}"));
    assert_says(&gated, 1, &["FAIL catchup.time", "cheap: cost.bytes <= 10 * base"]);
    assert!(!gated.stdout.contains("cost.bytes <= 1.1"), "{}", gated.stdout);
}

#[test]
fn a_base_with_other_faults_cannot_show_a_change() {
    let doubt = "the base differs in faults, so the two sides do not measure the same";
    assert_says(&against(HEAL, "--set faults.0.for=29s"), 0, &[&format!("warning: {doubt}")]);
    assert_says(
        &against(HEAL, &format!("--set faults.0.for=5s --set interval=3s {GATE}")),
        3,
        &[doubt, "used 20 of", "1 undecided"],
    );
}

#[test]
fn a_gate_that_compares_nothing_is_undecided() {
    let silent = "schema = 2\nname = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'two-phase-commit'";
    assert_says(&against(silent, GATE), 3, &["no headline measure to compare"]);
}

#[test]
fn a_scenario_without_a_base_is_checked_alone() {
    let folder = TestFolder::with("scenarios/s.toml", HEAL);
    folder.write("base/README", "");
    let output = folder.run(&words("check scenarios --against base --seeds 2"));
    check(&output, 0, &["nothing is compared"]);
    assert_contains(&output.stdout, &["PASS converges", "1 not compared"]);
}

#[test]
fn a_stored_base_is_compared_on_what_it_has() {
    let folder = TestFolder::with("s.toml", HEAL.replace("'50s'", "'45s'"));
    folder.run(&words("run s.toml --seeds 20 --out before")).success();
    let gate = |flags: &str| folder.run(&words(&format!("check s.toml --against before {GATE} {flags}")));
    assert_says(&gate(""), 0, &["Every run is identical"]);
    assert_says(&gate("--set interval=1030ms"), 3, &["used 20 of at most 20 seeds", "store the base with --seeds 80"]);
    let as_released = |line: &str| {
        let mut run: Value = serde_json::from_str(line).unwrap();
        let is_headline =
            |name: &str| ["cost.", "idle.", "propagation.", "failover.", "catchup."].iter().any(|it| name.starts_with(it));
        run["metrics"].as_object_mut().unwrap().retain(|name, _| !is_headline(name));
        run.as_object_mut().unwrap().retain(|key, _| !["caveats", "qualifiers"].contains(&key.as_str()));
        format!("{run}\n")
    };
    folder.write("before/runs.jsonl", folder.read("before/runs.jsonl").lines().map(as_released).collect::<String>());
    assert_says(&gate("--set interval=3s"), 1, &["FAIL convergence.after_heal", "an earlier release stored the base"]);
}

#[test]
fn the_gate_survives_a_resolved_scenario_and_starters_set_it() {
    let folder = TestFolder::new();
    folder.write("s.toml", folder.run(&words("new s --protocol gossip")).success());
    let shown = folder.run(&words("show s.toml")).success();
    assert!(shown.contains("gate = \"headlines\"") && !shown.contains("seeds ="), "{shown}");
    check(&folder.run(&words("show s.toml --set ci.gate=headline")), 2, &["headlines"]);
}

#[cfg(unix)]
#[test]
fn the_recipe_compares_with_an_earlier_commit() {
    use crate::common::{capture, executable, root};
    use std::process::Command;

    let scenario = format!("{}ci.gate = 'headlines'\n", HEAL.replace("'50s'", "'45s'"));
    let folder = TestFolder::with("lab/scenarios/s.toml", &scenario);
    let command = |program: &std::ffi::OsStr, line: &str| {
        capture(Command::new(program).current_dir(folder.path("lab")).env_remove("GITHUB_STEP_SUMMARY").args(words(line)))
    };
    for line in ["init ..", "add .", "-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -m base"] {
        check(&command("git".as_ref(), line), 0, &[]);
    }
    let script = root().join("scripts/compare-with-base");
    let compare = |line: &str| command(script.as_os_str(), &format!("--quorate {} {line}", executable()));
    folder.write("lab/scenarios/new.toml", &scenario);
    folder.write("lab/scenarios/s.toml", format!("{scenario}protocol.gossip.interval = '3s'\n"));
    assert_says(&compare("HEAD scenarios -- --junit j.xml"), 1, &["FAIL catchup.time", "1 not compared"]);
    assert_contains(&folder.read("lab/j.xml"), &["<failure"]);
    check(&compare("missing scenarios"), 2, &["no commit missing"]);
    check(&compare("--build false HEAD scenarios"), 4, &["cannot build HEAD"]);
}
