//! Tests that every subcommand works with a user-defined protocol.

use quorate_effort::{effort, is_thorough};
use std::path::Path;
use std::process::Command;

/// Runs the program in the example's directory, and asserts that it succeeds and that its output contains `expected`.
#[track_caller]
fn assert_output_contains(arguments: &[&str], expected: &str) {
    let run = Command::new(env!("CARGO_BIN_EXE_majority-register"))
        .args(arguments)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    let (output, errors) = (String::from_utf8(run.stdout).unwrap(), String::from_utf8(run.stderr).unwrap());
    assert!(run.status.success() && output.contains(expected), "{arguments:?}: {output}{errors}");
}

#[test]
fn every_subcommand_knows_the_protocol() {
    let results = Path::new(env!("CARGO_TARGET_TMPDIR")).join("results");
    let result_path = |name: &str| results.join(name).to_str().unwrap().to_string();
    let _ = std::fs::remove_dir_all(&results);
    let seeds = effort(2, 3);
    let (count, held) = (seeds.to_string(), format!("{} held", 2 * seeds));
    // The small size finds the protocol in the registry, runs it, and reads the result back.
    let is_quick =
        |arguments: &[&str]| matches!(arguments, ["list", "protocols"] | ["run", "scenario.toml", ..] | ["history", ..]);
    for (arguments, expected) in [
        (&["list", "protocols"][..], "majority-register"),
        (&["list", "checks"], "linearizable"),
        (&["describe", "majority-register"], "no-write-back"),
        (&["describe", "no-write-back"], "linearizable"),
        (&["schema"], "\"majority-register\""),
        (&["schema", "--format", "markdown"], "How long a node waits"),
        (&["new", "mine", "--protocol", "majority-register", "--full"], "[protocol.majority-register]"),
        (&["new", "mine", "--protocol", "majority-register"], "cost.messages <="),
        (&["show", "scenario.toml"], "[protocol.majority-register]"),
        (&["validate", "."], "ok  majority-register"),
        (&["run", "scenario.toml", "--seeds", &count, "--out", &result_path("run")], "HELD"),
        (&["history", "check", &result_path("run")], &format!("{seeds} ok")),
        (&["check", "scenario.toml", "--seeds", "30"], "2 passed"),
        (&["diff", &result_path("run"), &result_path("run")], &format!("{seeds} are identical")),
        (&["table", "tests/costs.toml", "--seeds", "20"], "2 agree"),
        (&["plot", "scenario.toml", "--seeds", &count], "<svg"),
        (&["trace", "scenario.toml"], "<svg"),
        (&["report", "scenario.toml", "--seeds", "3", "--out", &result_path("report.html")], ""),
        (&["sweep", "scenario.toml", "--vary", "nodes=3,5", "--seeds", &count, "--out", &result_path("sweep")], &held),
        (&["merge", &result_path("sweep")], &held),
        (&["plot", &result_path("sweep")], "<svg"),
        (&["completions", "fish"], "complete -c majority-register "),
        (&["completions", "bash"], "majority-register"),
        (&["man"], ".TH majority-register 1"),
        (&["--help"], "Common commands:"),
        (&["run", "--help"], " run scenario.toml --seed 7"),
        (&["list", "protocols", "majority"], "majority-register"),
        (&["describe", "scenario.toml"], "scenario.toml: a scenario"),
    ] {
        if is_thorough() || is_quick(arguments) {
            assert_output_contains(arguments, expected);
        }
    }
}
