//! Tests `scripts/compare-with-base` in small repositories.
#![cfg(unix)]

use crate::common::{Output, TestFolder, assert_contains, assert_says, capture, check, executable, root, words};
use std::process::Command;

const SCENARIO: &str = "schema = 2\nname = 's'\nduration = '10s'\nnodes = 5\nprotocol.gossip.interval = '100ms'
network.latency = { uniform = ['5ms', '10ms'] }\nworkload.updates = { at = '1s', from = 0 }\nci.seeds = 12\n";

/// Stands for a command whose code is the file `interval`, and notes its calls.
const COMMAND: &str = r#"#!/bin/sh
echo "$*" >> "$INSTALLED/calls"
case $1 in
    show) exec "$QUORATE" "$@" ;;
    *) exec "$QUORATE" "$@" --set "interval=$(cat "$INSTALLED/interval")" ;;
esac"#;

struct Repository(TestFolder);

impl Repository {
    fn new(files: &[(&str, &str)]) -> Repository {
        let repository = Repository(TestFolder::new());
        files.iter().for_each(|(name, text)| repository.write(name, text));
        for line in
            ["init ..", "add .", "-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -m base"]
        {
            check(&repository.run("git".as_ref(), &words(line)), 0, &[]);
        }
        repository
    }

    fn write(&self, name: &str, text: &str) {
        self.0.write(&format!("lab/{name}"), text);
    }

    fn run(&self, program: &std::ffi::OsStr, arguments: &[&str]) -> Output {
        let mut command = Command::new(program);
        command.current_dir(self.0.path("lab")).args(arguments).env_remove("GITHUB_STEP_SUMMARY");
        capture(command.env("QUORATE", executable()).env("INSTALLED", self.0.path("")))
    }

    fn compare_with(&self, options: &[&str], line: &str) -> Output {
        self.run(root().join("scripts/compare-with-base").as_os_str(), &[options, &words(line)].concat())
    }

    fn compare(&self, line: &str) -> Output {
        self.compare_with(&["--quorate", executable()], line)
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_changed_option_fails_and_a_new_scenario_is_checked_alone() {
    let repository = Repository::new(&[("scenarios/s.toml", SCENARIO)]);
    repository.write("scenarios/new.toml", SCENARIO);
    repository.write("scenarios/s.toml", &SCENARIO.replace("100ms", "500ms").replace("nodes = 5", "nodes = 6"));
    let parts = ["base lacks the scenario: scenarios/new.toml", "FAIL propagation.max", "interval 100ms -> 500ms."];
    assert_says(&repository.compare("HEAD scenarios -- --junit j.xml"), 1, &parts);
    assert_contains(&repository.0.read("lab/j.xml"), &["<failure"]);
    check(&repository.compare("missing scenarios"), 2, &["no commit missing"]);
    check(&repository.compare("--build false HEAD scenarios"), 4, &["cannot build HEAD"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn both_trees_run_the_new_experiment() {
    let outages = |until: &str| format!("node,start,end\n1,2,{until}\n");
    let scenario = format!("{SCENARIO}outages.file = 'down.csv'\n");
    let repository = Repository::new(&[("scenarios/s.toml", &scenario), ("scenarios/down.csv", &outages("3"))]);
    repository.write("scenarios/down.csv", &outages("4"));
    assert_says(&repository.compare("HEAD scenarios"), 0, &["Every run is identical"]);
    std::fs::remove_file(repository.0.path("lab/scenarios/s.toml")).unwrap();
    let changed = scenario.replace("nodes = 5", "nodes = 7").replace("'10s'", "'12s'").replace("down.csv", "../down.csv");
    repository.write("scenarios/moved/other.toml", &changed);
    assert_says(&repository.compare("HEAD scenarios"), 0, &["Every run is identical"]);
    repository.write("scenarios/moved/other.toml", &changed.replace("100ms", "500ms"));
    assert_says(&repository.compare("HEAD scenarios"), 1, &["FAIL propagation.max"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_base_that_cannot_run_is_no_pass() {
    let repository = Repository::new(&[("s.toml", &SCENARIO.replace("interval", "intervall"))]);
    repository.write("s.toml", SCENARIO);
    let output = repository.compare("HEAD s.toml");
    check(&output, 3, &["cannot run today's s.toml", "s.toml does not run in HEAD"]);
    assert_says(&repository.compare("HEAD s.toml -- --accept-removed s.toml"), 0, &["not compared, as accepted"]);
}

#[test]
#[ignore = "slow: 320 seeds in both trees"]
fn the_trees_take_turns_at_one_installation() {
    use std::os::unix::fs::PermissionsExt;

    let scenario = SCENARIO.replace("ci.seeds = 12", "").replace("'10s'", "'3s'").replace("nodes = 5", "nodes = 2");
    let repository = Repository::new(&[("s.toml", &scenario), ("interval", "100ms")]);
    repository.0.write("command", COMMAND);
    let command = repository.0.path("command");
    std::fs::set_permissions(&command, std::fs::Permissions::from_mode(0o755)).unwrap();
    let options = ["--quorate", command.to_str().unwrap(), "--build", "cp interval \"$INSTALLED\""];
    repository.write("interval", "500ms");
    assert_says(&repository.compare_with(&options, "HEAD s.toml"), 1, &["FAIL propagation.max"]);
    // A pass needs further seeds, which the base's own build must run.
    repository.write("interval", "103ms");
    let output = repository.compare_with(&options, "HEAD s.toml -- --format json");
    check(&output, 0, &[]);
    let comparisons = output.json()["experiments"][0]["comparisons"].clone();
    let idle = comparisons.as_array().unwrap().iter().find(|comparison| comparison["name"] == "idle.messages").unwrap();
    assert!((idle["before"].as_f64().unwrap() / idle["after"].as_f64().unwrap() - 1.03).abs() < 0.001, "{idle}");
    assert!(idle["pairs"].as_u64() >= Some(320), "{idle}");
    assert_contains(&repository.0.read("calls"), &["--seed 21 --seeds "]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn both_trees_replay_the_new_trace() {
    let scenario = SCENARIO.replace("workload.updates = { at = '1s', from = 0 }", "workload.trace = 't.csv'");
    let repository = Repository::new(&[("s.toml", &scenario), ("t.csv", "time,op,key\n1,set,7\n")]);
    repository.write("t.csv", "time,op,key\n1,set,7\n2,set,8\n");
    assert_says(&repository.compare("HEAD s.toml"), 0, &["Every run is identical"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_renamed_case_keeps_its_options() {
    let with_case = |name: &str, interval: &str| {
        format!("{SCENARIO}cases.same = {{}}\ncases.{name}.protocol.gossip.interval = '{interval}'\n")
    };
    let repository = Repository::new(&[("s.toml", &with_case("old", "50ms"))]);
    repository.write("s.toml", &with_case("new", "500ms"));
    assert_says(&repository.compare("HEAD s.toml"), 1, &["FAIL propagation.max"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_flag_never_makes_the_trees_run_different_sizes() {
    let repository = Repository::new(&[("s.toml", SCENARIO)]);
    assert_says(&repository.compare("--set nodes=3 HEAD s.toml -- --vary network.loss=0,0.1"), 0, &["Every run is identical"]);
    assert_says(&repository.compare("HEAD s.toml -- --set nodes=3"), 3, &["the base differs in nodes"]);
}

#[test]
fn the_first_scenarios_of_a_project_are_checked_alone() {
    let repository = Repository::new(&[("README", "")]);
    repository.write("scenarios/s.toml", SCENARIO);
    check(&repository.compare("HEAD scenarios -- --margin 5%"), 0, &["checked alone"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn what_the_working_tree_has_lost_is_named() {
    let small = SCENARIO.replace("= 12", "= 6").replace("'10s'", "'2s'");
    let with_cases = format!("{small}cases = {{ a = {{}}, b = {{}} }}\nexpect.soon = 'convergence.time <= 1s'");
    let files = [("s/deleted.toml", &*small), ("s/skipped.toml", &small), ("s/cases.toml", &with_cases)];
    let repository = Repository::new(&files);
    std::fs::remove_file(repository.0.path("lab/s/deleted.toml")).unwrap();
    repository.write("s/skipped.toml", &format!("{small}ci.skip = true"));
    repository.write("s/cases.toml", &format!("{small}cases.a = {{}}"));
    let flags = ["s/deleted", "s/skipped", "b", "soon"].map(|name| format!("--accept-removed {name}"));
    assert_says(&repository.compare("HEAD s"), 3, &flags.each_ref().map(String::as_str));
    assert_says(&repository.compare(&format!("HEAD s -- {}", flags.join(" "))), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_scenario_may_have_the_name_of_a_folder() {
    let grid = format!("{}experiment.vary.nodes = [2, 3]", SCENARIO.replace("= 12", "= 21").replace("'10s'", "'2s'"));
    let repository = Repository::new(&[("s/a.toml", &grid), ("s/a/b.toml", SCENARIO)]);
    repository.write("s/a/b.toml", &SCENARIO.replace("100ms", "500ms"));
    repository.write("s/a.toml", &grid.replace("[2, 3]", "[2]"));
    assert_says(&repository.compare("HEAD s"), 1, &["FAIL propagation.max", "--accept-removed nodes=3"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_move_hides_no_scenario() {
    let other = "schema = 2\nname = 'other'\nduration = '1s'\nnodes = 2\nprotocol = 'gossip'";
    let repository = Repository::new(&[("old/a.toml", SCENARIO), ("old/b.toml", other)]);
    std::fs::remove_dir_all(repository.0.path("lab/old")).unwrap();
    repository.write("new/a.toml", SCENARIO);
    assert_says(&repository.compare("HEAD new"), 3, &["--accept-removed new/b"]);
    repository.write("rewritten.toml", "schema=2\nname='x'\nduration='2s'\nnodes=3\nprotocol='raft'\nci.seeds=1");
    assert_says(&repository.compare("HEAD rewritten.toml"), 3, &["nothing is compared"]);
    assert_says(&repository.compare("HEAD rewritten.toml -- --accept-removed rewritten"), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_search_path_leads_into_the_base_also_through_a_link() {
    let repository = Repository::new(&[("s.toml", SCENARIO), ("lib/marker", "old")]);
    repository.write("lib/marker", "new");
    std::os::unix::fs::symlink(repository.0.path("lab"), repository.0.path("link")).unwrap();
    let build = "cat \"$PYTHONPATH/marker\" >> \"$INSTALLED/seen\"";
    let search_path = format!("PYTHONPATH={}", repository.0.path("link/lib").display());
    let script = root().join("scripts/compare-with-base");
    let arguments = [&search_path, script.to_str().unwrap(), "--quorate", executable(), "--build", build, "HEAD", "s.toml"];
    check(&repository.run("env".as_ref(), &arguments), 0, &[]);
    assert_eq!(repository.0.read("seen"), "oldnew");
}
