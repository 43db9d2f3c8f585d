//! Tests that the files of a release open whole: this version must read from them what the release showed.
//! `stored/README.md` describes the files.
#![cfg(feature = "parquet")]

use crate::common::{
    Output, TestFolder, assert_golden, covers_all_golden_files, file_names, items, root, sample, simulated_protocols, words,
};
use flate2::Compression;
use flate2::read::{GzDecoder, GzEncoder};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

/// The last one writes new cases.
const RELEASES: [&str; 2] = ["30ebe447f", "988a9c074"];

/// The only case at the small size.
const SMALL_CASE: &str = "unfinished-runs";

const WRITING_COMMANDS: [&str; 4] = [
    "run s.toml --seeds 3 --threads 1 --out result",
    "sweep s.toml --seeds 3 --threads 1 --out sweep",
    "run s.toml --record recording.toml",
    "certify s.toml --out certificate.json",
];

/// What the commands above write, without what no command reads. Those of a result are large, and so are kept compressed.
const FILES: [&str; 7] = [
    "result/report.json.gz",
    "result/runs.jsonl.gz",
    "sweep/sweep.json",
    "sweep/scenario.toml",
    "sweep/part-00000.parquet",
    "recording.toml",
    "certificate.json",
];

/// Values, verdicts, caveats and marks, by name.
#[derive(Default)]
struct Shown(BTreeMap<String, String>);

impl Shown {
    /// Opens each file of a case.
    fn of(case: &Path) -> Shown {
        let folder = TestFolder::new();
        for name in FILES {
            let file = File::open(case.join(name)).unwrap();
            match name.strip_suffix(".gz") {
                Some(plain) => folder.write(plain, bytes_of(GzDecoder::new(file))),
                None => folder.write(name, bytes_of(file)),
            }
        }
        let mut shown = Shown::default();
        shown.add_certificate(&folder.run(&words("verify certificate.json --format json")));
        shown.add_recording(&folder.run(&words("replay recording.toml --format json")));
        shown.add_verdicts_of_sweep(&folder.run(&words("merge sweep --format json")));
        for result in ["result", "sweep"] {
            shown.add_estimates(result, &folder.json(&["diff", result, result]));
        }
        // A figure repeats the runs from the stored scenario, and compares their digest.
        shown.add("result status of plot", folder.run(&words("plot result --threads 1")).status);
        shown
    }

    fn add(&mut self, name: impl Into<String>, value: impl ToString) {
        self.0.insert(name.into(), value.to_string());
    }

    fn add_certificate(&mut self, output: &Output) {
        let finding = output.json();
        let corrections = names(&finding["corrections"], "name");
        assert!(output.status == 0 || output.status == 3 && !corrections.is_empty(), "no correction explains {finding:#}");
        self.add("certificate status", output.status);
        self.add("certificate corrections", corrections);
        self.add("certificate differences", names(&finding["differences"], "name"));
    }

    fn add_recording(&mut self, output: &Output) {
        assert!([0, 1, 3].contains(&output.status), "{}", output.stderr);
        self.add("recording status", output.status);
        // A correction has changed the run, so there is no report.
        if output.stdout.is_empty() {
            return;
        }
        let report = output.json();
        self.add("recording digest", &report["digest"]);
        self.add_verdicts("recording", &report);
        for (name, value) in report["metrics"].as_object().unwrap() {
            let marks = names(&report["value_caveats"][name], "is");
            self.add(format!("recording metric {name}"), format!("{value} {marks}").trim_end());
        }
    }

    fn add_verdicts_of_sweep(&mut self, output: &Output) {
        let summary = output.json();
        self.add("sweep digest", &summary["digest"]);
        self.add_verdicts("sweep", &summary["verdicts"][0]);
    }

    fn add_verdicts(&mut self, file: &str, report: &Value) {
        self.add(format!("{file} verdict"), &report["verdict"]);
        self.add(format!("{file} caveats"), names(&report["caveats"], "kind"));
        for entry in items(&report["checks"]) {
            self.add(format!("{file} check {}", entry["name"].as_str().unwrap()), &entry["verdict"]);
        }
        for entry in items(&report["expectations"]) {
            let name = entry["name"].as_str().unwrap();
            self.add(format!("{file} expectation {name}"), format!("{} {}", entry["verdict"], entry["value"]));
        }
    }

    /// `diff` shows each metric of a stored result. The text of an estimate has its mark.
    fn add_estimates(&mut self, file: &str, comparison: &Value) {
        let mut caveats = BTreeSet::new();
        for metric in items(&comparison["points"][0]["metrics"]) {
            let (name, estimate) = (metric["metric"].as_str().unwrap(), &metric["estimate_before"]);
            self.add(format!("{file} metric {name}"), format!("{} {}", estimate["value"], estimate["text"]));
            caveats.extend(estimate["caveats"].as_array().into_iter().flatten().map(Value::to_string));
        }
        self.add(format!("{file} caveats of metrics"), Vec::from_iter(caveats).join(" "));
    }

    fn to_text(&self) -> String {
        self.0.iter().map(|(name, value)| format!("{name}\t{value}\n")).collect()
    }
}

/// One field of each item, between spaces.
fn names(list: &Value, field: &str) -> String {
    list.as_array().into_iter().flatten().map(|item| item[field].as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

fn bytes_of(mut reader: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).unwrap();
    bytes
}

fn stored() -> PathBuf {
    root().join("crates/cli/tests/stored")
}

/// Writes the files of a case from its scenario. The command under test must be that of the release.
fn store(release: &str, case: &Path) {
    let folder = TestFolder::with("s.toml", fs::read(case.join("s.toml")).unwrap());
    let version = folder.run(&["--version"]).success();
    assert!(version.contains(release) && !version.contains("modified"), "set QUORATE_TESTED to a build of {release}");
    for command in WRITING_COMMANDS {
        let output = folder.run(&words(command));
        assert!([0, 1, 3].contains(&output.status), "{}", output.stderr);
    }
    for name in FILES {
        fs::create_dir_all(case.join(name).parent().unwrap()).unwrap();
        let file = File::open(folder.path(name.trim_end_matches(".gz"))).unwrap();
        let bytes = if name.ends_with(".gz") { bytes_of(GzEncoder::new(file, Compression::best())) } else { bytes_of(file) };
        fs::write(case.join(name), bytes).unwrap();
    }
    fs::write(case.join("shown.tsv"), Shown::of(case).to_text()).unwrap();
}

/// The lines of `changes.tsv` for one case. What only this version shows is no change.
fn changes(release: &str, case: &str) -> String {
    let folder = stored().join(release).join(case);
    let (released, current) = (fs::read_to_string(folder.join("shown.tsv")).unwrap(), Shown::of(&folder));
    let mut changes = String::new();
    for (name, before) in released.lines().map(|line| line.split_once('\t').unwrap()) {
        let now = current.0.get(name).map_or("absent", String::as_str);
        if now != before {
            changes += &format!("{release}\t{case}\t{name}\t{before}\t{now}\n");
        }
    }
    changes
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_files_of_releases_show_what_they_showed_unless_a_change_is_listed() {
    let cases_of = |release| file_names(&stored().join(release)).into_iter().map(move |case| (release, case));
    let [first_release, last_release] = RELEASES;
    if std::env::var_os("QUORATE_STORE").is_some() {
        return cases_of(last_release).for_each(|(release, case)| store(release, &stored().join(release).join(case)));
    }
    if !covers_all_golden_files() {
        let listed = fs::read_to_string(stored().join("changes.tsv")).unwrap();
        let of_case = listed.split_inclusive('\n').filter(|line| line.split('\t').take(2).eq([first_release, SMALL_CASE]));
        return assert_eq!(changes(first_release, SMALL_CASE), of_case.collect::<String>());
    }
    let changes: String = RELEASES.into_iter().flat_map(cases_of).map(|(release, case)| changes(release, &case)).collect();
    assert_golden(&stored().join("changes.tsv"), &format!("release\tcase\tvalue\tthen\tnow\n{changes}"));
}

/// A certificate hashes the `Debug` text of messages, facts and timers, which no golden digest covers.
#[test]
#[ignore = "slow unless the command is optimised"]
fn the_stored_certificate_of_each_protocol_is_confirmed() {
    let certificates = stored().join("certificates");
    let name_of = |protocol: &Value| format!("{}.json.gz", protocol["name"].as_str().unwrap());
    let names: BTreeSet<String> = simulated_protocols().iter().map(name_of).collect();
    assert_eq!(BTreeSet::from_iter(file_names(&certificates)), names, "each protocol needs one; see stored/README.md");
    let mut unconfirmed = String::new();
    for name in sample(3, names) {
        let folder = TestFolder::with("run.json", bytes_of(GzDecoder::new(File::open(certificates.join(&name)).unwrap())));
        let output = folder.run(&["verify", "run.json"]);
        if output.status != 0 {
            unconfirmed += &format!("{name}: status {}\n{}{}\n", output.status, output.stdout, output.stderr);
        }
    }
    assert!(unconfirmed.is_empty(), "{unconfirmed}stored/README.md says when a certificate may be replaced");
}

#[test]
fn a_certified_failure_is_confirmed_although_a_later_check_fails_too() {
    let folder = TestFolder::with("run.json", fs::read(stored().join("1358a833-failure.json")).unwrap());
    let output = folder.run(&words("verify run.json --format json"));
    assert_eq!(output.status, 0, "{}", output.stdout);
    assert!(output.json()["added"].to_string().contains("lemmas"), "{}", output.stdout);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_certificate_whose_run_a_correction_changes_names_it() {
    for certificates in ["0d2d779b", "1358a833"].map(|commit| stored().join(commit)) {
        for name in file_names(&certificates) {
            let folder = TestFolder::with("run.json", fs::read(certificates.join(&name)).unwrap());
            let output = folder.run(&words("verify run.json --format json"));
            assert_eq!(output.status, 3, "{name}");
            // The later correction of Multi-Paxos can change that run too, and going on until the rest can change any check.
            let expected = name.replace("paxos-rivals", "paxos-rivals lost-commands");
            let corrections = names(&output.json()["corrections"], "name");
            assert_eq!(corrections.trim_end_matches(" run-to-rest").to_string() + ".json", expected);
        }
    }
}
