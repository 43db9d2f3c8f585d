//! Tests the behaviour that scripts rely on: exit statuses, output streams, output files, and the keys of JSON documents.

use crate::common::{
    self, Output, TestFolder, assert_fits_80_columns, assert_has_values, capture, effort, file_names, items, json, keys, quorate,
    run, sample, scenario, select, words,
};
use serde_json::Value;
use std::fs::File;
use std::path::Path;
use std::process::Stdio;

/// Returns a small gossip scenario with `extra_lines` appended.
fn small_scenario(extra_lines: &str) -> String {
    format!(
        "schema = 1\nname = \"small\"\nduration = \"10s\"\nnodes = 8\n\n[protocol.gossip]\nfanout = 2\n\n\
         [workload.updates]\nat = \"1s\"\nfrom = 0\n\n{extra_lines}\n"
    )
}

/// Runs a scenario given as text.
fn run_text(text: impl AsRef<[u8]>, flags: &[&str]) -> Output {
    TestFolder::with("small.toml", text).run(&[&["run", "small.toml"], flags].concat())
}

/// Like [`common::check`], but also asserts that standard output is empty after invalid input (2) or a system error (4).
#[track_caller]
fn check(output: &Output, status: i32, messages: &[&str]) {
    common::check(output, status, messages);
    assert!(output.stdout.is_empty() || !matches!(status, 2 | 4), "{}", output.stdout);
}

#[test]
fn verdicts_set_the_exit_status() {
    let skew = scenario("gossip/clock-skew.toml");
    check(&run(&["run", &skew]), 0, &[]);
    let violated = run(&["run", &skew, "--set", "variant=wall-clock"]);
    check(&violated, 1, &[]);
    assert!(violated.stdout.starts_with("FAILED  gossip-clock-skew, seed 4: "), "{}", violated.stdout);
    // Five seeds cannot bound a 99th percentile from above.
    let undecided_scenario = small_scenario("[expect]\nsoon = \"p99(convergence.time) <= 1h with 99% confidence\"");
    let undecided = run_text(&undecided_scenario, &["--seeds", "5"]);
    check(&undecided, 3, &[]);
    assert!(undecided.stdout.starts_with("UNDECIDED"), "{}", undecided.stdout);
    check(&run_text(&undecided_scenario, &[]), 0, &[]);
}

#[test]
fn invalid_flags_exit_with_2_and_help_with_0() {
    #[rustfmt::skip]
    let invalid_commands = [
        "run", "run x.toml --sed 1", "run x.toml --seeds 0", "run x.toml --threads 0", "run x.toml --seed -1",
        "run x.toml --format xml", "show", "show x.toml --format yaml", "show x.toml --seeds 3",
        "new x", "new --protocol gossip", "new x --protocol gosip", "table no-such-table", "table raft-elections --seeds 0",
        "table raft-elections --format svg", "table raft-elections --set nodes", "list cheeses", "sweep", "bench W9",
        "validate", "describe cheese", "schema x", "completions", "completions csh", "man run",
    ];
    let unusual_args = [vec![], vec!["describe", ""], vec!["new", "My First", "--protocol", "gossip"]];
    for flags in sample(5, invalid_commands).into_iter().map(words).chain(unusual_args) {
        let output = run(&flags);
        check(&output, 2, &[]);
        assert!(!output.stderr.is_empty(), "{flags:?}");
    }
    for flags in [&["--help"][..], &["--version"], &["run", "--help"], &["describe", "-h"]] {
        let output = run(flags);
        check(&output, 0, &[]);
        assert!(output.stdout.contains("quorate"), "{flags:?}: {}", output.stdout);
        assert!(output.stderr.is_empty(), "{flags:?}");
    }
}

#[test]
fn scenario_errors_name_the_position_and_suggest_a_fix() {
    let groups = "[[faults]]\nat = \"1s\"\npartition = { groups = [\"0..4\", \"4..9\"] }";
    let cases: &[(&str, String, &[&str])] = &[
        ("an unknown key", small_scenario("[network]\nlos = 0.1"), &["small.toml:14:1", "did you mean \"loss\"?"]),
        ("a repeated key", small_scenario("[network]\nloss = 0.1\nloss = 0.2"), &["small.toml:15:1"]),
        ("no unit", small_scenario("").replace("\"10s\"", "\"10\""), &["small.toml:3:12", "\"10ms\" or \"10s\""]),
        ("no nodes", small_scenario("").replace("nodes = 8", "nodes = 0"), &["small.toml:4:9"]),
        ("more nodes than memory", small_scenario("").replace("nodes = 8", "nodes = 4000000000"), &["small.toml:4:9", "GiB"]),
        ("a negative duration", small_scenario("").replace("\"10s\"", "\"-10s\""), &["small.toml:3:12", "negative"]),
        ("an absurd duration", small_scenario("").replace("\"10s\"", "\"99999999h\""), &["small.toml:3:12", "584 years"]),
        ("no probability", small_scenario("[network]\nloss = 2"), &["small.toml:14:8", "0 to 1"]),
        ("a node that is not there", small_scenario(groups), &["small.toml:15:", "4..9"]),
        ("a fault after the end", small_scenario("[[faults]]\nat = \"11s\"\nheal = \"all\""), &["small.toml:14:6", "10s"]),
        ("an unknown protocol", small_scenario("").replace("gossip", "gosip"), &["small.toml:6:", "gossip"]),
        (
            "an unknown metric",
            small_scenario("[expect]\nx = \"convergence.tim <= 1s\""),
            &["small.toml:14:6", "convergence.time"],
        ),
        ("two things", small_scenario("[network]\nloss = 2\nduplication = 3"), &["small.toml:14:8", "small.toml:15:15"]),
        ("no text at all", String::new(), &["small.toml", "empty"]),
    ];
    for (description, text, messages) in sample(5, cases) {
        println!("{description}");
        check(&run_text(text, &[]), 2, messages);
    }
    check(&run_text(b"schema = 1\nname = \"\xff\"\n", &[]), 2, &["small.toml:2:9", "UTF-8"]);
}

#[test]
fn oversized_and_endless_files_are_rejected() {
    let mut oversized = small_scenario("").into_bytes();
    oversized.resize((16 << 20) + 1, b'\n');
    check(&run_text(&oversized, &[]), 2, &["16 MiB"]);
    if Path::new("/dev/zero").exists() {
        check(&run(&["run", "/dev/zero"]), 2, &["16 MiB"]);
    }
}

#[test]
fn errors_in_overrides_name_the_flag() {
    for (set, messages) in [
        ("network.loss=2", &["--set network.loss=2", "0 to 1"][..]),
        ("network.los=0.2", &["--set network.los=0.2", "did you mean \"loss\"?"]),
        ("faults[3].at=1s", &["--set faults[3].at=1s"]),
        ("variant=wall-clok", &["--set variant=wall-clok", "wall-clock"]),
        ("duration=10", &["--set duration=10", "10s"]),
        ("nodes", &["--set nodes", "KEY=VALUE"]),
    ] {
        check(&run(&["run", &scenario("gossip/push.toml"), "--set", set]), 2, messages);
    }
}

#[test]
fn unreadable_paths_exit_with_4() {
    check(&run(&["run", &scenario("gossip/pussh.toml")]), 4, &["did you mean", "gossip/push.toml"]);
    check(&run(&["run", &scenario("gossip")]), 4, &["directory"]);
    check(&run(&["run", "no/such/folder/x.toml"]), 4, &["no/such/folder/x.toml"]);
    check(&run(&["run", &format!("{}/x", scenario("gossip/push.toml"))]), 4, &["gossip/push.toml/x"]);
}

/// Commands that write to standard output. Some of them read the scenario `file`.
fn printing_commands(file: &str) -> Vec<Vec<&str>> {
    let without_file = ["list metrics", "--help", "describe", "describe gossip", "schema", "man"].map(words);
    sample(2, without_file).into_iter().chain(["run", "show", "validate"].map(|command| vec![command, file])).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_full_disk_exits_with_4() {
    let full = Path::new("/dev/full");
    let push = scenario("gossip/push.toml");
    for args in printing_commands(&push).into_iter().chain([vec!["run", &push, "--format", "json"]]) {
        let output = capture(quorate(&args).stdout(File::options().write(true).open(full).unwrap()));
        check(&output, 4, &["standard output"]);
    }
    check(&run(&["run", &push, "--out", "/dev/full"]), 4, &["/dev/full"]);
}

#[test]
fn a_scenario_can_be_read_from_standard_input() {
    let push = scenario("gossip/push.toml");
    let shown = run(&["show", &push]).stdout;
    let mut child = quorate(&["run", "-", "--format", "json"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    std::io::Write::write_all(&mut child.stdin.take().unwrap(), shown.as_bytes()).unwrap();
    let report: Value = serde_json::from_slice(&child.wait_with_output().unwrap().stdout).unwrap();
    assert_eq!(report["digest"], json(&["run", &push, "--format", "json"])["digest"]);
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let push = scenario("gossip/push.toml");
    let more_commands = ["table", "table split-votes --seeds 1", "new x --protocol gossip", "completions zsh"].map(words);
    for args in printing_commands(&push).into_iter().chain(select(more_commands, |args| args[0] == "completions")) {
        let mut child = quorate(&args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let output = child.wait_with_output().unwrap();
        assert_eq!((output.status.code(), output.stderr), (Some(0), Vec::new()), "{args:?}");
    }
}

#[test]
fn the_json_report_of_one_run_has_all_keys() {
    let report = json(&["run", &scenario("gossip/push-pull-100.toml"), "--format", "json"]);
    let top_level_keys = "schema quorate commit scenario seed digest verdict expectations checks judged_checks obstacle metrics ledger diagnoses convergence operations availability \
               availability_by_side faults faults_by_kind overflows byzantine clock_bounds changes evidence ended verified workload declarations caveats qualifiers \
               value_caveats";
    assert_eq!(keys(&report), top_level_keys.split_whitespace().collect::<Vec<_>>());
    assert_eq!(keys(&report["expectations"][0]), ["name", "text", "verdict", "observed"]);
    assert_eq!(
        keys(&report["checks"][0]),
        ["name", "verdict", "evidence", "status", "reason", "cases", "nodes", "operations", "times"]
    );
    assert_eq!(report["seed"], 42);
    assert_eq!(report["verdict"], "held");
    assert!(report["metrics"]["messages.total"].is_u64());
    assert!(report["evidence"]["round_by_round"].is_array());
    let analysis = &report["evidence"]["convergence_analysis"];
    for field in ["theoretical_rounds", "actual_rounds", "final_consistency", "nodes_updated", "nodes_total"] {
        assert!(analysis[field].is_number(), "{field}: {analysis}");
    }
    let metrics = json(&["list", "metrics", "--format", "json"]);
    for metric in metrics.as_array().unwrap().iter().filter(|metric| metric["protocols"].is_null()) {
        let name = metric["name"].as_str().unwrap();
        assert!(report["metrics"].get(name).is_some(), "{name}");
    }
}

#[test]
fn the_json_report_of_many_runs_has_all_keys() {
    let skew = scenario("gossip/clock-skew.toml");
    let seeds: u64 = effort(5, 30);
    let report = json(&["run", &skew, "--seeds", &seeds.to_string(), "--set", "variant=wall-clock", "--format", "json"]);
    assert_has_values(&report, "seeds first_seed digest verdict metrics checks expectations");
    assert_eq!((&report["seeds"], &report["first_seed"], &report["verdict"]), (&seeds.into(), &4.into(), &"failed".into()));
    assert_has_values(&report["metrics"]["messages.total"], "mean p50 p90 p99 min max ci95");
    for entry in items(&report["checks"]).iter().chain(items(&report["expectations"])) {
        for key in ["failed", "undecided", "first_failed_seed"] {
            assert!(entry.get(key).is_some(), "{key}: {entry}");
        }
    }
    let operations = &report["operations"];
    assert!(operations["answered"].as_u64().unwrap() >= seeds && operations["latency"]["p99"].is_number(), "{operations}");
    let lost_update_check = items(&report["checks"]).iter().find(|check| check["name"] == "no-lost-update").unwrap();
    assert_eq!(lost_update_check["first_failed_seed"], 4);
}

#[test]
fn the_first_failing_seed_fails_when_replayed() {
    // An absolute path may have spaces.
    let file = "scenarios/gossip/clock-skew.toml";
    let seeds = effort("3", "20");
    let output = run(&["run", file, "--seeds", seeds, "--set", "variant=wall-clock"]);
    check(&output, 1, &[]);
    let (_, after_replay_label) = output.stdout.split_once("\n  Replay ").unwrap();
    let (replay, _) = after_replay_label.split_once("\n  Details ").unwrap();
    // A long command is broken into lines that end in a backslash.
    let words: Vec<&str> = replay.split_whitespace().filter(|word| *word != "\\").collect();
    let replayed = run(&words[1..]);
    check(&replayed, 1, &[]);
    assert!(replayed.stdout.starts_with("FAILED"), "{}", replayed.stdout);
    let full = run(&["run", file, "--seeds", seeds, "--set", "variant=wall-clock", "--full"]);
    assert!(full.stdout.ends_with(&format!("replay: {}\n", words.join(" "))), "{}", full.stdout);
}

#[test]
fn output_does_not_depend_on_the_environment() {
    let file = scenario("crdt/counter-partition.toml");
    let flags = ["run", &file, "--format", "json"];
    let expected = run(&flags);
    check(&expected, 0, &[]);
    let unusual_environment = [("LC_ALL", "tr_TR.UTF-8"), ("TZ", "Pacific/Chatham"), ("HOME", "/nowhere"), ("COLUMNS", "40")];
    let tool_settings = [("RAYON_NUM_THREADS", "3"), ("RUST_BACKTRACE", "full"), ("CLICOLOR_FORCE", "1")];
    let elsewhere = capture(TestFolder::new().command(&flags).envs(unusual_environment).envs(tool_settings));
    assert_eq!(expected.stdout, elsewhere.stdout);
    assert_eq!(expected.stdout, run(&["run", &file, "--format", "json", "--twice"]).stdout);
}

/// A stored report without the fields that say how to repeat it.
fn printed_part(report: &str) -> serde_json::Value {
    let mut report: serde_json::Value = report.parse().unwrap();
    report.as_object_mut().unwrap().retain(|field, _| !["flags", "sources", "runs_sha256"].contains(&field.as_str()));
    report
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn output_does_not_depend_on_the_number_of_threads() {
    let (name, first_seed) = effort(("gossip/clock-skew.toml", 4), ("gossip/push-pull-100.toml", 42));
    let file = scenario(name);
    let seed_count = effort(3_u64, 40);
    let count = seed_count.to_string();
    let folder = TestFolder::new();
    let run_with_threads = |threads: &str| {
        let output = folder.run(&["run", &file, "--seeds", &count, "--threads", threads, "--format", "json", "--out", threads]);
        check(&output, 0, &[]);
        assert_eq!(output.json(), printed_part(&folder.read(&format!("{threads}/report.json"))));
        (output.stdout, folder.read(&format!("{threads}/runs.jsonl")))
    };
    let single_threaded = run_with_threads("1");
    assert_eq!(single_threaded, run_with_threads("2"));
    assert_eq!(single_threaded, run_with_threads("5"));
    let seeds: Vec<u64> =
        single_threaded.1.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["seed"].as_u64().unwrap()).collect();
    assert_eq!(seeds, (first_seed..first_seed + seed_count).collect::<Vec<_>>());
    assert_eq!(run(&["run", &file, "--seeds", &count, "--twice", "--format", "json"]).stdout, single_threaded.0);
}

#[test]
fn writing_a_result_leaves_no_temporary_files() {
    let folder = TestFolder::new();
    let push = scenario("gossip/push.toml");
    for _ in 0..2 {
        let output = folder.run(&["run", &push, "--out", "new/folder"]);
        check(&output, 0, &[]);
        assert!(output.stdout.starts_with("HELD"), "{}", output.stdout);
    }
    assert_eq!(file_names(&folder.path("new/folder")), ["history.jsonl", "report.json", "scenario.toml"]);
    assert_eq!(printed_part(&folder.read("new/folder/report.json")), run(&["run", &push, "--format", "json"]).json());
}

#[test]
fn reports_fit_one_screen_and_have_colors_only_on_demand() {
    let names = common::fast_scenarios().into_iter().chain(["gossip/million.toml".into()]);
    for name in select(names, |name| ["commit/coordinator-crash.toml", "course/booking.toml"].contains(&name.as_str())) {
        if name == "gossip/bench.toml" {
            continue;
        }
        let file = scenario(&name);
        for flags in [&[][..], &["--full"], &["--seeds", "2"]] {
            let text = capture(quorate(&["run", &file]).args(flags)).stdout;
            // A line with a path may be longer, because paths are never wrapped.
            text.lines().filter(|line| !line.contains(&file)).for_each(assert_fits_80_columns);
            assert!(!text.contains('\x1b'), "{name}");
            assert!(flags.contains(&"--full") || text.lines().count() <= 32, "{name} {flags:?} exceeds one screen:\n{text}");
        }
    }
    let coloured = |color: &str| run(&["run", &scenario("gossip/push.toml"), "--color", color]).stdout.contains('\x1b');
    assert_eq!([coloured("always"), coloured("never"), coloured("auto")], [true, false, false]);
}

#[test]
fn seeds_beyond_the_largest_are_rejected() {
    let push = scenario("gossip/push.toml");
    let largest_seed = u64::MAX.to_string();
    check(&run(&["run", &push, "--seed", &largest_seed]), 0, &[]);
    check(&run(&["run", &push, "--seed", &largest_seed, "--seeds", "2"]), 2, &[&largest_seed]);
}

#[test]
fn the_verify_flag_does_not_change_the_digest() {
    let file = scenario("gossip/push.toml");
    let plain = json(&["run", &file, "--format", "json"]);
    let verified = json(&["run", &file, "--format", "json", "--verify"]);
    assert_eq!(plain["digest"], verified["digest"]);
    assert!(verified["verified"]["digests"].as_u64().unwrap() > 0);
    assert!(items(&verified["checks"]).iter().any(|check| check["name"] == "verified" && check["verdict"] == "ok"));
}

#[test]
fn the_verify_flag_judges_only_honest_nodes() {
    let verified = json(&["run", "byzantine/equivocation", "--format", "json", "--verify"]);
    assert!(verified["verified"]["digests"].as_u64().unwrap() > 0);
    assert_eq!(verified["verdict"], "held");
}

#[test]
fn lists_match_the_registries() {
    let kinds = ["protocols", "faults", "nemeses", "topologies", "latencies", "checks", "metrics", "keys", "tables"];
    for kind in select(kinds, |kind| ["faults", "topologies"].contains(kind)) {
        let entries = json(&["list", kind, "--format", "json"]);
        let entries = entries.as_array().unwrap();
        assert!(!entries.is_empty(), "{kind}");
        for entry in entries {
            assert!(entry["name"].is_string() && entry["summary"].is_string(), "{kind}: {entry}");
        }
        let mut names: Vec<&str> = entries.iter().map(|entry| entry["name"].as_str().unwrap()).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), entries.len(), "the list of {kind} has duplicates");
        let text = run(&["list", kind]);
        check(&text, 0, &[]);
        assert_fits_80_columns(&text.stdout);
    }
    for protocol in common::listed_protocols() {
        assert_has_values(protocol, "family source variants catalogue scenarios");
    }
}

#[test]
#[ignore = "slow: --quick is the smallest size, and runs every swarm"]
fn quick_benchmarks_run_and_have_all_keys() {
    let report = json(&["bench", "--quick", "--format", "json"]);
    for workload in items(&report["workloads"]) {
        assert_has_values(workload, "name nodes events_per_second hold_per_second engine_over_hold bytes_per_node digest");
    }
    for family in items(&report["swarms"]["families"]).iter().chain([&report["swarms"]["all"]]) {
        assert_has_values(family, "name swarms seconds_per_seed slowest digest");
        assert!(family["events_per_second"].as_f64().is_some_and(|rate| rate > 0.0), "{family}");
    }
    for data_type in items(&report["types"]) {
        assert_has_values(data_type, "name operations operations_per_second merges_per_second delta_over_state digest");
    }
}
