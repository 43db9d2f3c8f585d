//! Tests the command outside its repository: built-in scenarios and tables, output folders, and closed pipes.

use crate::common::{self, TestFolder, file_names, json, sample, scenario, steady_raft};
use std::fs;
use std::process::Stdio;

#[test]
#[ignore = "slow unless the command is optimised"]
fn built_in_scenarios_and_tables_run_in_an_empty_folder() {
    let folder = TestFolder::new();
    for (name, file) in sample(1, [("gossip/push", "gossip/push.toml"), ("scenarios/raft/regions.toml", "raft/regions.toml")]) {
        let report = folder.json(&["run", name]);
        assert_eq!(report["digest"], json(&["run", &scenario(file), "--format", "json"])["digest"]);
    }
    assert!(folder.run(&["run", "gossip/push"]).stdout.contains("quorate report gossip/push --seed"));
    assert!(folder.run(&["table", "split-votes", "--seeds", "1"]).stdout.contains("split"));
    assert!(folder.run(&["list", "tables"]).stdout.contains("raft-elections"));
    folder.write("mine.toml", folder.run(&["show", "gossip/push"]).stdout);
    assert_eq!(folder.run(&["validate", "mine.toml"]).status, 0);
    common::check(&folder.run(&["run", "gossip/pusch"]), 4, &["did you mean gossip/push?"]);
}

#[test]
fn files_take_precedence_over_built_in_scenarios() {
    let changed_scenario = fs::read_to_string(scenario("gossip/push.toml")).unwrap().replace("seed = ", "seed = 1000");
    let folder = TestFolder::with("gossip/push.toml", changed_scenario);
    let report = folder.json(&["run", "gossip/push.toml"]);
    assert!(report["seed"].as_u64().unwrap() >= 1_000);
}

#[test]
fn a_new_result_replaces_the_previous_one_and_keeps_other_files() {
    let folder = TestFolder::with("out/notes.txt", "mine");
    let out = folder.path("out");
    // Returns the names in the output folder, and the command's standard error.
    let run_into_folder = |args: &[&str]| {
        let output = folder.run(&[&steady_raft("--out out")[..], args].concat());
        assert_eq!(output.status, 0, "{}", output.stderr);
        (file_names(&out).join(" "), output.stderr)
    };
    assert_eq!(
        run_into_folder(&["--seeds", "3"]),
        ("histories notes.txt report.json runs.jsonl scenario.toml".to_string(), String::new())
    );
    let (names, messages) = run_into_folder(&["--seed", "9", "--seeds", "2"]);
    assert_eq!(names, "histories notes.txt report.json runs.jsonl scenario.toml");
    assert_eq!(messages, "replacing the earlier result in out\n");
    assert_eq!(fs::read_dir(out.join("histories")).unwrap().count(), 2);
    assert_eq!(run_into_folder(&[]).0, "histories history.jsonl notes.txt report.json scenario.toml");
    assert_eq!(fs::read_dir(out.join("histories")).unwrap().count(), 0);
    // An invalid scenario does not delete the previous result.
    let rejected = folder.run(&["run", "raft/steady", "--out", "out", "--set", "protocol.raft.election-max=1ms"]);
    assert_eq!(rejected.status, 2, "{}", rejected.stderr);
    assert!(out.join("report.json").exists());
}

#[test]
fn history_check_accepts_the_folder_of_a_result() {
    let folder = TestFolder::new();
    assert_eq!(folder.run(&steady_raft("--seeds 2 --out out")).status, 0);
    let checked = folder.run(&["history", "check", "out"]);
    assert_eq!((checked.status, checked.stdout.lines().last()), (0, Some("2 ok")), "{}", checked.stderr);
}

#[test]
fn closed_pipes_change_neither_reports_nor_the_status() {
    let folder = TestFolder::new();
    for args in [
        &["check", "gossip/push", "--seeds", "3", "--set", "protocol.gossip.fanout=1", "--junit", "report.xml"][..],
        &["run", "gossip/push", "--seeds", "3", "--set", "protocol.gossip.fanout=1"],
    ] {
        let read_to_end = folder.run(args);
        let mut child = folder.command(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let closed_early = child.wait_with_output().unwrap();
        assert_eq!((read_to_end.status, closed_early.status.code(), closed_early.stderr), (1, Some(1), Vec::new()), "{args:?}");
    }
    assert!(folder.read("report.xml").contains("<failure"));
}
