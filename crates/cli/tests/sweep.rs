//! Tests that a sweep gives the same rows however it is interrupted or sharded, and that parts of different sweeps never mix. A
//! sweep runs many seeds at each point of a parameter grid. It writes one row per run into Parquet files, called parts.
#![cfg(feature = "parquet")]

use crate::common::{self, Output, TestFolder, assert_has_values, effort, file_names, sample, words};
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::time::Duration;

const SCENARIO: &str = "schema = 1\nname = \"three\"\nseed = 7\nduration = \"1s\"\nnodes = 3\n\n[protocol.gossip]\nfanout = 1\n\
    interval = \"100ms\"\n\n[network]\nlatency = { uniform = [\"1ms\", \"10ms\"] }\n\n[workload.updates]\nat = \"0s\"\nfrom = 0\n\n\
    [expect]\nsoon = \"convergence.time <= 250ms\"\n";

/// The seeds of each point. Fewer than 65 would not fill the five parts that the tests damage and read.
fn seeds() -> &'static str {
    effort("65", "1000")
}

fn row_count() -> u32 {
    effort(260, 4000)
}

fn part_count() -> u32 {
    effort(5, 16)
}

/// Flags for a grid of four points.
fn grid() -> [&'static str; 6] {
    ["--vary", "nodes=3,4", "--vary", "network.loss=0,0.2", "--seeds", seeds()]
}

impl TestFolder {
    fn with_scenario() -> TestFolder {
        TestFolder::with("three.toml", SCENARIO)
    }

    /// Sweeps over [`grid`], and writes the parts to the folder `out`.
    fn sweep(&self, out: &str, extra_args: &[&str]) -> Output {
        self.run(&[&["sweep", "three.toml", "--out", out], &grid()[..], extra_args].concat())
    }

    /// Like `sweep`, but asserts that it ends with a verdict, and returns standard output.
    #[track_caller]
    fn sweep_to_its_end(&self, out: &str, extra_args: &[&str]) -> String {
        self.sweep(out, extra_args).with_any_verdict()
    }

    /// Runs a sweep in which some runs fail, and returns its standard error with the folder name removed from paths.
    #[track_caller]
    fn sweep_warnings(&self, out: &str) -> String {
        let output = self.sweep(out, &[]);
        assert_eq!(output.status, 1, "{}", output.stderr);
        output.stderr.replace(&format!("{out}/"), "")
    }

    /// Runs `quorate merge`, asserts that it gives a verdict, and returns the JSON document.
    #[track_caller]
    fn merge(&self, out: &str) -> Value {
        serde_json::from_str(&self.run(&["merge", out, "--format", "json"]).with_any_verdict()).unwrap()
    }

    /// Asserts that merging fails with these messages and changes no file.
    #[track_caller]
    fn assert_merge_fails(&self, out: &str, status: i32, messages: &[&str]) {
        let before = read_all_files(&self.path(out));
        let output = self.run(&["merge", out]);
        common::check(&output, status, messages);
        assert!(output.stdout.is_empty() && read_all_files(&self.path(out)) == before, "a failed merge changed the folder");
    }
}

/// Returns the name and bytes of every file in a folder, sorted by name. A missing folder counts as empty.
fn read_all_files(folder: &Path) -> Vec<(String, Vec<u8>)> {
    let names = if folder.is_dir() { file_names(folder) } else { Vec::new() };
    names.into_iter().map(|name| (name.clone(), fs::read(folder.join(name)).unwrap())).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_killed_sweep_resumes_with_the_same_rows() {
    let folder = TestFolder::with_scenario();
    let expected_output = folder.sweep_to_its_end("whole", &["--threads", "1"]);
    let size = format!("three: {} rows in {} parts (4 points, seeds 7 to {})", row_count(), part_count(), effort(71, 1006));
    assert!(expected_output.contains(&size), "{expected_output}");
    let expected = read_all_files(&folder.path("whole"));
    for (threads, kill_delays_ms) in sample(1, [("1", [5, 40, 90, 20, 150]), ("2", [60, 10, 30, 110, 70])]) {
        let out = format!("killed-{threads}");
        let args = [&["sweep", "three.toml", "--out", &out, "--threads", threads], &grid()[..]].concat();
        for delay_ms in kill_delays_ms {
            let mut child = folder.command(&args).stdout(std::process::Stdio::null()).spawn().unwrap();
            std::thread::sleep(Duration::from_millis(delay_ms));
            child.kill().unwrap();
            child.wait().unwrap();
        }
        assert_eq!(folder.sweep_to_its_end(&out, &["--threads", threads]), expected_output.replace("whole", &out));
        assert!(read_all_files(&folder.path(&out)) == expected, "the files in {out} differ from those of an uninterrupted sweep");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shards_combine_in_any_order_and_missing_ones_are_listed() {
    let folder = TestFolder::with_scenario();
    folder.sweep_to_its_end("whole", &[]);
    let expected = folder.merge("whole");
    let (shards, parts) = (effort(5, 8), part_count());
    let list_missing = || folder.sweep_to_its_end("sharded", &["--missing", &shards.to_string()]);
    assert_eq!(list_missing(), format!("1-{shards}\n"));
    assert!(!folder.path("sharded").exists(), "--missing created the folder");
    let missing_after = effort(
        vec!["1-2,4-5\n", "2,4-5\n", "2,4\n", "4\n", ""],
        vec!["1-4,6-8\n", "2-4,6-8\n", "2-4,6-7\n", "2,4,6-7\n", "4,6-7\n", "4,6\n", "4\n", ""],
    );
    for (shard, missing) in effort(vec![3, 1, 5, 2, 4], vec![5, 1, 8, 3, 2, 7, 6, 4]).into_iter().zip(missing_after) {
        let threads = if shard % 2 == 0 { "1" } else { "2" };
        let output = folder.sweep_to_its_end("sharded", &["--shard", &format!("{shard}/{shards}"), "--threads", threads]);
        let rows = if shard == shards { effort(4, 416) } else { effort(64, 512) };
        let size = format!("shard {shard} of {shards}: {rows} rows in {} of {parts} parts", parts / shards);
        assert!(output.contains(&size), "{output}");
        assert_eq!(list_missing(), missing, "after shard {shard}");
    }
    assert_eq!(folder.sweep_to_its_end("sharded", &["--missing", "3"]), "");
    let mut merged = folder.merge("sharded");
    merged["summaries"] = expected["summaries"].clone();
    assert_eq!(merged, expected);
    assert!(read_all_files(&folder.path("sharded")) == read_all_files(&folder.path("whole")));
    // With more shards than parts, some shards have nothing to do.
    let output = folder.sweep_to_its_end("many", &["--shard", "2/1000"]);
    assert!(output.contains(&format!("shard 2 of 1000: 0 rows in 0 of {parts} parts")), "{output}");
    assert_eq!(folder.sweep("sharded", &["--shard", "9/8"]).status, 2);
    assert_eq!(folder.sweep("sharded", &["--shard", "1/8", "--missing", "8"]).status, 2);
}

#[test]
#[ignore = "slow: damages and repairs one sweep in a fixed sequence of some twenty commands"]
fn merge_rejects_unrelated_parts() {
    let folder = TestFolder::with_scenario();
    folder.sweep_to_its_end("one", &[]);
    let digest = folder.merge("one")["digest"].clone();
    let output = folder.run(&["sweep", "three.toml", "--vary", "nodes=3,5", "--seeds", effort("100", "2000"), "--out", "other"]);
    assert_eq!(output.status, 1, "{}", output.stderr);
    let part = |out: &str, number: u32| folder.path(out).join(format!("part-{number:05}.parquet"));
    let undamaged = fs::read(part("one", 3)).unwrap();

    fs::copy(part("other", 3), part("one", 3)).unwrap();
    folder.assert_merge_fails("one", 2, &["part-00003.parquet", "another sweep", "quorate sweep three.toml --vary nodes=3,4"]);
    let output = folder.sweep("one", &[]);
    assert!(output.status == 2 && output.stderr.contains("move it elsewhere"), "{}", output.stderr);

    fs::copy(part("one", 4), part("one", 3)).unwrap();
    folder.assert_merge_fails("one", 2, &["part-00003.parquet", "the file is a copy of part 4"]);

    fs::write(part("one", 3), &undamaged[..undamaged.len() / 2]).unwrap();
    folder.assert_merge_fails("one", 2, &["part-00003.parquet", "truncated or damaged", "--out one"]);
    fs::write(part("one", 3), b"").unwrap();
    folder.assert_merge_fails("one", 2, &["part-00003.parquet", "truncated or damaged"]);
    let size = undamaged.len();
    for offset in sample(2, [0, 5, 100, size / 2, size - 300, size - 100, size - 6, size - 1]) {
        let mut flipped = undamaged.clone();
        flipped[offset] ^= 16;
        fs::write(part("one", 3), &flipped).unwrap();
        folder.assert_merge_fails("one", 2, &["part-00003.parquet", "truncated or damaged"]);
    }
    assert_eq!(folder.sweep_warnings("one"), "part-00003.parquet: the file is truncated or damaged; running it again\n");
    assert_eq!(folder.merge("one")["digest"], digest);

    fs::remove_file(part("one", 3)).unwrap();
    fs::remove_file(part("one", 4)).unwrap();
    let missing = format!("2 of {} parts are missing: 3-4", part_count());
    folder.assert_merge_fails("one", 2, &[&missing, &format!("--seeds {} --seed 7 --out one", seeds()), "--missing N"]);
    folder.sweep_to_its_end("one", &[]);

    fs::copy(part("one", 4), folder.path("one/part-4 (copy).parquet")).unwrap();
    folder.assert_merge_fails("one", 2, &["part-4 (copy).parquet", "a copy of part 4 of this sweep"]);
    fs::remove_file(folder.path("one/part-4 (copy).parquet")).unwrap();

    let manifest = folder.read("one/sweep.json");
    let version = format!("\"quorate\": \"{}\"", env!("CARGO_PKG_VERSION"));
    folder.write("one/sweep.json", manifest.replacen(&version, "\"quorate\": \"0.0.9\"", 1));
    folder.assert_merge_fails("one", 2, &["part-00000.parquet", "the sweep was started by version 0.0.9"]);
    let cases = [
        ("\"format\": 1", "\"format\": 2", "format 2"),
        (&format!("\"rows\": {}", row_count()), &format!("\"rows\": {}", row_count() + 1), "are inconsistent"),
        ("\"seeds\"", "\"sedes\"", "does not describe a sweep"),
        ("{", "", "damaged"),
    ];
    for (from, to, message) in sample(2, cases) {
        folder.write("one/sweep.json", manifest.replacen(from, to, 1));
        folder.assert_merge_fails("one", 2, &["sweep.json", message]);
    }
    fs::remove_file(folder.path("one/sweep.json")).unwrap();
    folder.assert_merge_fails("one", 2, &["sweep.json is missing"]);
    folder.assert_merge_fails("nowhere", 4, &["cannot read the folder nowhere"]);
    folder.assert_merge_fails("three.toml", 4, &["three.toml"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_folder_rejects_a_different_sweep() {
    let folder = TestFolder::with_scenario();
    folder.sweep_to_its_end("out", &[]);
    let before = read_all_files(&folder.path("out"));
    for (extra_args, message) in [
        (&["--set", "protocol.gossip.fanout=2"][..], "set: [] there, [\"protocol.gossip.fanout=2\"] here"),
        (&["--seed", "8"], "first_seed: 7 there, 8 here"),
        (&["--vary", "protocol.gossip.fanout=1,2"], "vary: nodes=3,4 network.loss=0,0.2 there"),
        (&["--seed", "8", "--missing", "2"], "first_seed"),
    ] {
        let output = folder.sweep("out", extra_args);
        assert_eq!(output.status, 2, "{extra_args:?}");
        assert!(output.stderr.contains("out contains another sweep: ") && output.stderr.contains(message), "{}", output.stderr);
    }
    // A sweep is identified by the content of its scenario, not by the file's path.
    fs::create_dir(folder.path("moved")).unwrap();
    fs::rename(folder.path("three.toml"), folder.path("moved/3.toml")).unwrap();
    folder.run(&[&["sweep", "moved/3.toml", "--out", "out"], &grid()[..]].concat()).with_any_verdict();
    assert!(read_all_files(&folder.path("out")) == before);
    folder.write("three.toml", SCENARIO.replace("\"1s\"", "\"2s\""));
    let changed = folder.sweep("out", &[]);
    assert!(changed.status == 2 && changed.stderr.contains("the content of the scenario"), "{}", changed.stderr);
    assert!(read_all_files(&folder.path("out")) == before, "a refused sweep changed the folder");
}

#[test]
fn the_whole_grid_is_checked_before_anything_runs() {
    let folder = TestFolder::with_scenario();
    for (vary, message) in [
        (&["nodes=3,x,5"][..], "--vary nodes=3,x,5: x: nodes: "),
        (&["nodes=3,5", "network.los=0,0.1"], "--vary network.los=0,0.1: 0: "),
        (&["nodes=3,5", "workload.updates.from=0,4"], "this occurs with --vary nodes=3 --vary workload.updates.from=4"),
        (&["protocol.gossip.fanout=1,-1"], "--vary protocol.gossip.fanout=1,-1: -1: "),
        (&["nodes=3,3"], "the value 3 appears twice"),
        (&["nodes=3", "nodes=4"], "nodes is varied twice"),
        (&["seed=1,2"], "use --seeds for the number of seeds"),
        (&["nodes"], "write --vary KEY=VALUE"),
    ] {
        let mut args = vec!["sweep", "three.toml", "--seeds", "10", "--out", "out"];
        vary.iter().for_each(|vary| args.extend(["--vary", vary]));
        let output = folder.run(&args);
        assert_eq!((output.status, output.stdout.as_str()), (2, ""), "{vary:?}");
        assert!(output.stderr.contains(message), "{message:?} is not in {}", output.stderr);
        assert!(!folder.path("out").exists(), "{vary:?}");
    }
    let set_and_varied = folder.sweep("out", &["--set", "nodes=3"]);
    assert!(set_and_varied.status == 2 && set_and_varied.stderr.contains("is also in --set"), "{}", set_and_varied.stderr);
    let out_below_a_file = folder.sweep("three.toml/out", &[]);
    assert!(out_below_a_file.status == 4 && out_below_a_file.stderr.contains("three.toml/out"), "{}", out_below_a_file.stderr);
    let seed_overflow = folder.sweep("out", &["--seed", "18446744073709551615"]);
    assert!(seed_overflow.status == 2 && seed_overflow.stderr.contains("beyond the last seed"), "{}", seed_overflow.stderr);
}

#[cfg(unix)]
#[test]
#[ignore = "slow unless the command is optimised"]
fn unwritable_folders_are_reported() {
    use std::os::unix::fs::PermissionsExt;
    let folder = TestFolder::with_scenario();
    folder.sweep_to_its_end("out", &[]);
    fs::remove_file(folder.path("out/part-00003.parquet")).unwrap();
    let set_permissions = |mode| fs::set_permissions(folder.path("out"), fs::Permissions::from_mode(mode)).unwrap();
    set_permissions(0o555);
    // Skip the assertion when running as root, which can write to read-only folders.
    if fs::write(folder.path("out/try"), "").is_err() {
        let output = folder.sweep("out", &[]);
        assert!(output.status == 4 && output.stderr.contains("cannot write to the folder out: "), "{}", output.stderr);
    }
    set_permissions(0o755);
    let _ = fs::remove_file(folder.path("out/try"));
    folder.sweep_to_its_end("out", &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn rows_and_summaries_match_single_runs() {
    let folder = TestFolder::with_scenario();
    let output = folder.sweep_to_its_end("out", &[]);
    let point_report = folder.json(&words(&format!("run three.toml --seeds {} --set nodes=3 --set network.loss=0.2", seeds())));

    let file = fs::File::open(folder.path("out/part-00004.parquet")).unwrap();
    let reader = SerializedFileReader::new(file).unwrap();
    let row = reader.get_row_iter(None).unwrap().next().unwrap().unwrap();
    let cells: Vec<(String, Field)> = row.into_columns();
    let cell = |name: &str| cells.iter().find(|(column, _)| column == name).unwrap().1.clone();
    // A row holds enough to reproduce its run.
    let Field::ULong(seed) = cell("seed") else { panic!("{:?}", cell("seed")) };
    let (Field::Double(nodes), Field::Double(loss)) = (cell("nodes"), cell("network.loss")) else { panic!("{cells:?}") };
    let run_report = folder.json(&words(&format!("run three.toml --seed {seed} --set nodes={nodes} --set network.loss={loss}")));
    assert_eq!(cell("digest"), Field::Str(run_report["digest"].as_str().unwrap().to_string()));
    assert_eq!(cell("verdict"), Field::Str(run_report["verdict"].as_str().unwrap().to_string()));
    for (name, value) in run_report["metrics"].as_object().unwrap() {
        let expected = value.as_f64().map_or(Field::Null, Field::Double);
        assert_eq!(cell(name), expected, "{name}");
    }
    let metrics: Vec<&String> = run_report["metrics"].as_object().unwrap().keys().collect();
    let names: Vec<&String> = cells.iter().map(|(name, _)| name).collect();
    assert_eq!(names[..5], ["nodes", "network.loss", "seed", "digest", "verdict"]);
    assert_eq!(names[5..names.len() - 1], metrics);
    assert_eq!(cell("caveats"), Field::Null);

    let csv = folder.read("out/summary.csv");
    let headers: Vec<&str> = csv.lines().next().unwrap().split(',').collect();
    let summary_row = |metric: &str| {
        let line = csv.lines().find(|line| line.starts_with("3,0.2,") && line.contains(&format!(",{metric},"))).unwrap();
        headers.iter().zip(line.split(',')).map(|(header, cell)| (header.to_string(), cell.to_string())).collect::<Vec<_>>()
    };
    for metric in ["convergence.time", "messages.total", "events.total"] {
        let expected = &point_report["metrics"][metric];
        let row = summary_row(metric);
        let cell = |header: &str| row.iter().find(|(name, _)| name == header).unwrap().1.parse::<f64>().unwrap_or(f64::NAN);
        for key in ["mean", "p50", "p90", "p99", "min", "max"] {
            assert_eq!(Some(cell(key)), expected[key].as_f64(), "{metric}, {key}");
        }
        for (index, header) in ["mean_low", "mean_high"].into_iter().enumerate() {
            let bound = expected["ci95"][index].as_f64().unwrap();
            assert!((cell(header) - bound).abs() <= 1e-9 * bound.abs(), "{metric}, {header}: {}, {bound}", cell(header));
        }
        assert_eq!(cell("runs").to_string(), seeds());
    }
    let markdown = folder.read("out/summary.md");
    assert!(markdown.contains("\n## convergence.time\n") && !markdown.contains("disk.torn_found"), "{markdown}");

    // The printed command replays the failure.
    let replay =
        output.lines().find_map(|line| line.strip_prefix("first failure: quorate ")).expect("the line of the first failure");
    assert_eq!(folder.run(&words(replay)).status, 1, "{replay}");
}

#[test]
fn points_may_run_different_protocols() {
    let folder = TestFolder::with_scenario();
    let text = "schema = 1\nname = \"two\"\nduration = \"2s\"\nnodes = 3\nprotocol = \"gossip\"\n\n[workload.updates]\nat = \"0s\"\nfrom = 0\n";
    folder.write("two.toml", text);
    let output = folder.run(&["sweep", "two.toml", "--vary", "protocol=gossip,g-counter", "--seeds", "20", "--out", "out"]);
    assert_eq!(output.status, 0, "{}", output.stderr);
    let csv = folder.read("out/summary.csv");
    let row_of = |point: &str| csv.lines().find(|line| line.starts_with(point) && line.contains(",crdt.state_bytes,")).unwrap();
    assert!(row_of("gossip,").ends_with(",crdt.state_bytes,bytes,20,,,,,,,,,,,,,,,,false,0,,"), "{csv}");
    // All twenty runs give the same value, so the confidence intervals are one-sided.
    let counter_row = row_of("g-counter,");
    assert!(counter_row.contains(",crdt.state_bytes,bytes,0,28,23.28"), "{counter_row}");
    assert!(counter_row.ends_with(",,0,28,28,28,28,28,28,,28,28,,28,false,0,,"), "{counter_row}");
}

#[test]
fn the_quick_benchmark_measures_the_overhead_of_a_sweep() {
    let fewer_runs = effort(&["--runs", "20"][..], &[]);
    let output = TestFolder::with_scenario().run(&[&["bench", "sweep", "--quick", "--format", "json"], fewer_runs].concat());
    let report: Value = serde_json::from_str(&output.with_any_verdict()).unwrap();
    assert_has_values(&report["sweep"], "runs bare_per_second swept_per_second cost merge bytes_per_run_and_metric digest");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn failures_are_grouped_and_each_group_replays() {
    let folder = TestFolder::with_scenario();
    let head = "schema = 1\nname = \"open\"\nduration = \"150ms\"\nnodes = 3\n";
    folder.write(
        "short.toml",
        format!("{head}network.latency = '1h'\n[protocol.g-counter]\n[[workload.clients]]\nthink = \"10ms\"\n"),
    );
    folder.write("idle.toml", format!("{head}[protocol.raft]\n[expect]\nsafe = \"linearizable\"\n"));
    let cases = [
        ("museum/raft-fig8 --set variant=commit-earlier-term", "failed"),
        ("three.toml --set network.loss=0.3", "failed"),
        ("short.toml", "undecided"),
        ("idle.toml", "undecided"),
    ];
    for (index, (scenario, verdict)) in effort(&cases[1..3], &cases[..]).iter().copied().enumerate() {
        let summary = folder.json(&words(&format!("sweep {scenario} --seeds 40 --out {index}")));
        let (groups, point) = (common::items(&summary["groups"]), &summary["verdicts"][0]);
        assert!((1..8).contains(&groups.len()), "{summary:#}");
        for finding in [&point["checks"], &point["expectations"]].into_iter().flat_map(common::items) {
            let own = groups.iter().filter(|group| [&finding["name"], &finding["text"]].contains(&&group["check"]));
            assert_eq!(own.filter_map(|group| group["runs"].as_u64()).sum::<u64>(), finding[verdict], "{summary:#}");
        }
        let text = folder.run(&["merge", &index.to_string()]).with_any_verdict();
        for group in groups {
            let replay = group["replay"].as_str().unwrap();
            let report = folder.json(&words(replay.strip_prefix("quorate ").unwrap()));
            let message = Value::from(group["message"].as_str().unwrap().split("; expected").next()).to_string();
            assert!(report["verdict"] == verdict && report.to_string().contains(&message), "{group:#}\n{report:#}");
            assert!(text.contains(&format!("\n    {replay}\n")), "{text}");
        }
    }
}
