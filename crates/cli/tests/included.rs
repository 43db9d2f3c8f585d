//! Tests files that a scenario includes: paths are relative to the scenario, and errors point to the key that names the file.
//! Also tests that the JSON scenario embedded in a report runs on its own.

use crate::common;
use crate::common::TestFolder;
use std::fs::{self, File};
use std::path::Path;

const SCENARIO: &str = "schema = 1\nname = \"small\"\nduration = \"10s\"\nnodes = 8\n\n[protocol.gossip]\nfanout = 2\n\n\
    [network]\nlatency = { empirical = { file = \"samples.txt\" } }\n\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

/// Creates a folder with `in/small.toml`, but without the samples file that the scenario includes.
fn folder_with_scenario() -> TestFolder {
    TestFolder::with("in/small.toml", SCENARIO)
}

/// The JSON report without its account of the files, which depends on how the scenario names them.
fn without_data_files(output: &common::Output) -> String {
    let mut report = output.json();
    report.as_object_mut().unwrap().shift_remove("data_files");
    report.to_string()
}

/// Asserts that `quorate run` rejects the input with these messages.
#[track_caller]
fn assert_rejected(folder: &TestFolder, args: &[&str], messages: &[&str]) {
    common::check(&folder.run(&[&["run"], args].concat()), 2, messages);
}

#[test]
fn paths_are_relative_to_the_file_or_flag_that_names_them() {
    let folder = folder_with_scenario();
    folder.write("in/samples.txt", "5ms\n");
    folder.write("samples.txt", "500ms\n");
    let report_with = |flags: &[&str]| {
        let output = folder.run(&[&["run", "in/small.toml", "--format", "json"], flags].concat());
        common::check(&output, 0, &[]);
        without_data_files(&output)
    };
    assert!(report_with(&[]).contains("\"5ms\""));
    let named_by_flag = report_with(&["--set", "network.latency.empirical.file=samples.txt"]);
    assert!(named_by_flag.contains("\"500ms\""));
    let absolute = format!("network.latency.empirical.file={}", folder.path("samples.txt").display());
    assert_eq!(report_with(&["--set", &absolute]), named_by_flag);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn unreadable_included_files_are_reported_where_they_are_named() {
    let folder = folder_with_scenario();
    let samples = folder.path("in/samples.txt");
    let position = "in/small.toml:10:34: error: network.latency.empirical.file: cannot read in/samples.txt: ";
    folder.write("in/sample.txt", "5ms\n");
    assert_rejected(&folder, &["in/small.toml"], &[position, "did you mean in/sample.txt?", "   10 | latency = {"]);
    fs::create_dir(&samples).unwrap();
    assert_rejected(&folder, &["in/small.toml"], &[position, "it is a directory; name a file instead"]);
    fs::remove_dir(&samples).unwrap();
    File::create(&samples).unwrap().set_len((64 << 20) + 1).unwrap();
    let too_long_message = "file is larger than 64 MiB, the limit for included files";
    assert_rejected(&folder, &["in/small.toml"], &[position, too_long_message]);
    let flag = "network.latency.empirical.file=none.txt";
    assert_rejected(
        &folder,
        &["in/small.toml", "--set", flag],
        &["--set network.latency.empirical.file=none.txt: ", "cannot read none.txt: "],
    );
    if Path::new("/dev/zero").exists() {
        assert_rejected(&folder, &["in/small.toml", "--set", "network.latency.empirical.file=/dev/zero"], &[too_long_message]);
    }
}

#[test]
fn errors_in_included_files_show_their_line() {
    let folder = folder_with_scenario();
    folder.write("in/samples.txt", "# measured\n5ms\n  6\n");
    let messages =
        ["in/samples.txt:3:3: error: network.latency.empirical.file: \"6\" has no unit", "    3 |   6\n      |   ^ here"];
    assert_rejected(&folder, &["in/small.toml"], &messages);
}

#[test]
fn the_scenario_in_a_report_needs_no_other_files() {
    let folder = folder_with_scenario();
    folder.write("in/samples.txt", "rtt_ms\n5\n7.5\n");
    let report = folder.run(&["run", "in/small.toml", "--format", "json"]);
    let scenario = report.json()["scenario"].to_string();
    fs::remove_file(folder.path("in/samples.txt")).unwrap();
    folder.write("again.json", &scenario);
    assert_eq!(without_data_files(&folder.run(&["run", "again.json", "--format", "json"])), without_data_files(&report));
    folder.write("wrong.json", scenario.replace("\"nodes\":8", "\"nodes\":-8"));
    assert_rejected(
        &folder,
        &["wrong.json"],
        &["wrong.json:1:", "nodes: -8 is out of range; write a whole number of at least 1"],
    );
}
