//! Tests folders of sweeps that other builds began. Each `stored/COMMIT/unfinished-sweep` has one of its parts.
#![cfg(feature = "parquet")]

use crate::common::{Output, TestFolder, assert_contains, check, effort, file_names, root, sample, words};
use parquet::file::reader::{FileReader, SerializedFileReader};
use quorate_engine::random::Hasher64;
use std::fs;
use std::hash::Hasher;

/// A release, the file of its scenario, the flags of its sweep, and the digest that the release printed for the whole sweep.
type Release = (&'static str, &'static str, &'static str, &'static str);

const FIRST: Release = (
    "c4c29b50",
    "original.toml",
    "--vary protocol.gossip.fanout=1,2,3 --vary network.loss=0,0.1 --seeds 50",
    "b9253b18c5472856420bf1107e6caf59",
);
const SECOND: Release =
    ("b837a1b4", "scenario.toml", "--vary network.latency=5ms,20ms --seeds 20", "262edd5e86fa9365bf1a8b5a24225790");

/// Copies the sweep to `old`, and its scenario to `s.toml`.
fn unfinished((commit, scenario, ..): Release) -> TestFolder {
    let stored = root().join("crates/cli/tests/stored").join(commit).join("unfinished-sweep");
    let folder = TestFolder::with("s.toml", fs::read(stored.join(scenario)).unwrap());
    for name in file_names(&stored) {
        folder.write(&format!("old/{name}"), fs::read(stored.join(name)).unwrap());
    }
    folder
}

fn resume(folder: &TestFolder, (_, _, flags, _): Release, more_flags: &str) -> Output {
    folder.run(&words(format!("sweep s.toml --out old {flags} {more_flags}").trim_end()))
}

fn part_paths(folder: &TestFolder) -> Vec<std::path::PathBuf> {
    let names = file_names(&folder.path("old")).into_iter().filter(|name| name.ends_with(".parquet"));
    names.map(|name| folder.path("old").join(name)).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn sweeps_of_releases_resume_with_their_own_columns() {
    let releases = [(FIRST, "1-2\n"), (SECOND, "3\n")];
    for &(release, missing) in effort(&releases[1..], &releases[..]) {
        let folder = unfinished(release);
        assert_eq!(resume(&folder, release, "--missing 3").success(), missing);
        let output = resume(&folder, release, "");
        assert!([0, 1, 3].contains(&output.status), "{}", output.stderr);
        assert_contains(&output.stderr, &["note: quorate 0.1.0", "repeated 16 of the stored runs with the same digests"]);
        // The second release redefined this metric. The first has no value for it in these runs.
        let warning = "other values of availability.recovery than the stored ones; the added rows leave it empty";
        assert_eq!(output.stderr.contains(warning), release == FIRST, "{}", output.stderr);
        assert_contains(&output.stdout, &[release.3]);
        assert_eq!(resume(&folder, release, "").stdout, output.stdout);
        let column_count = |path| {
            let part = SerializedFileReader::new(fs::File::open(path).unwrap()).unwrap();
            part.metadata().file_metadata().schema_descr().num_columns()
        };
        let counts: Vec<usize> = part_paths(&folder).into_iter().map(column_count).collect();
        assert!(counts.len() > 1 && counts.iter().all(|count| *count == counts[0]), "{counts:?}");
    }
}

#[test]
fn a_sweep_keeps_the_expectations_that_a_built_in_scenario_had() {
    let earlier = fs::read_to_string(root().join("scenarios/course/dinner.toml")).unwrap().replace("2 * (nodes - 1)", "9");
    let folder = TestFolder::with("s.toml", earlier);
    let sweep = |file: &str| folder.run(&["sweep", file, "--vary", "nodes=4,7", "--seeds", "2", "--out", "old"]);
    folder.run(&words("sweep s.toml --vary nodes=4,7 --seeds 2 --out old --shard 1/2")).success();
    let mut manifest: serde_json::Value = serde_json::from_str(&folder.read("old/sweep.json")).unwrap();
    (manifest["file"], manifest["commit"]) = ("built-in:course/dinner.toml".into(), "0".repeat(40).into());
    folder.write("old/sweep.json", manifest.to_string());
    let resumed = sweep("course/dinner");
    assert_eq!(resumed.status, 1, "{}", resumed.stderr);
    assert_contains(&resumed.stdout, &["nodes=4: held", "nodes=7: failed"]);
}

#[test]
fn other_runs_are_not_added_to_the_sweep_of_a_release() {
    let cases = [
        (FIRST, "s.toml", "p99 = \"40ms\"", "p99 = \"41ms\"", "network.loss=0.1) now has another digest"),
        (
            FIRST,
            "s.toml",
            "[expect]",
            "[expect]\nback = \"availability.recovery <= 1s\"",
            "an expectation needs availability.recovery",
        ),
        (SECOND, "s.toml", ">= 90%", ">= 80%", "old contains another sweep: the content of the scenario"),
        (SECOND, "old/sweep.json", "\"first_seed\": 1", "\"first_seed\": 2", "first_seed: 2 there, 1 here"),
        (SECOND, "old/sweep.json", "ops.retries", "ops.repeats", "its rows have the metric ops.repeats, which these runs lack"),
    ];
    for (release, file, from, to, message) in sample(2, cases) {
        let folder = unfinished(release);
        let names = file_names(&folder.path("old"));
        folder.write(file, folder.read(file).replace(from, to));
        check(&resume(&folder, release, ""), 2, &[message]);
        assert_eq!(file_names(&folder.path("old")), names);
    }
    let folder = unfinished(SECOND);
    fs::remove_file(folder.path("old/part-00000.parquet")).unwrap();
    check(&resume(&folder, SECOND, ""), 2, &["it has no stored run to compare"]);
}

/// Replaces the version in the manifest and in the parts, and renews their checksums.
fn change_version(folder: &TestFolder, from: &str, to: &str) {
    folder.write("old/sweep.json", folder.read("old/sweep.json").replace(&format!("\"{from}\""), &format!("\"{to}\"")));
    for path in part_paths(folder) {
        let mut bytes = fs::read(&path).unwrap();
        // Two bytes separate a key of the footer from its value.
        let value_of = |key: &str| bytes.windows(key.len()).rposition(|text| text == key.as_bytes()).unwrap() + key.len() + 2;
        let (version, checksum) = (value_of("quorate.version"), value_of("quorate.check"));
        bytes[version..][..from.len()].copy_from_slice(to.as_bytes());
        let mut hash = Hasher64::new();
        hash.write(&bytes[..checksum]);
        hash.write(&bytes[checksum + 16..]);
        bytes[checksum..][..16].copy_from_slice(format!("{:016x}", hash.finish64()).as_bytes());
        fs::write(path, bytes).unwrap();
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_sweep_of_another_version_is_read_but_not_extended() {
    let folder = TestFolder::with("s.toml", unfinished(SECOND).read("s.toml"));
    // The statistics have too few seeds.
    let printed = resume(&folder, SECOND, "").with_status(3);
    let own = env!("CARGO_PKG_VERSION");
    let other = own.replace(|character: char| character.is_ascii_digit(), "9");
    change_version(&folder, own, &other);
    let readers = ["merge old", "plot old", "report old --out page.html", "diff old old"];
    for command in sample(1, readers) {
        let output = folder.run(&words(command));
        assert!([0, 3].contains(&output.status), "{command}: {}", output.stderr);
        assert_contains(&output.stderr, &[&format!("note: quorate {other} computed old")]);
    }
    assert_eq!(resume(&folder, SECOND, "").stdout, printed);

    fs::remove_file(folder.path("old/part-00001.parquet")).unwrap();
    assert_eq!(resume(&folder, SECOND, "--missing 2").success(), "2\n");
    let reason = format!("this is version {own}, whose results may differ");
    check(&resume(&folder, SECOND, ""), 2, &[&format!("cannot continue old, which quorate {other}"), &reason]);
    assert!(!folder.path("old/part-00001.parquet").exists());
}
