//! Tests that a result folder has all that its runs need, draws the figures of its scenario, and can be verified.

#![cfg(feature = "parquet")]

use crate::common::{
    self, Output, TestFolder, assert_contains, assert_says, capture, check, file_names, items, root, sample, variables,
};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

const GOSSIP: &str =
    "name = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'gossip'\nworkload.updates = { at = '10ms', from = 0 }\n";
const SAMPLES: &str = "network.latency.empirical.file = 'rtt.txt'\n";
const FIGURE: &str = "[figures.bytes]\ny = 'bytes.total'\nx-label = 'Size'\n";
const SWEEP: &str = "sweep mine/s.toml --vary nodes=3,4 --seeds 2 --out out";

/// A folder with `mine/s.toml`, which has these further keys, and `mine/rtt.txt`.
fn project(keys: &str) -> TestFolder {
    let folder = TestFolder::with("mine/s.toml", format!("{GOSSIP}{keys}"));
    folder.write("mine/rtt.txt", "5ms\n7ms\n");
    folder
}

fn run(folder: &TestFolder, line: &str) -> Output {
    let words = shlex::split(line).unwrap();
    capture(folder.command(&Vec::from_iter(words.iter().map(String::as_str))).envs(variables(&["PATH", "QUORATE_PYTHON"])))
}

#[track_caller]
fn succeed(folder: &TestFolder, line: &str) -> Output {
    let output = run(folder, line);
    check(&output, 0, &[]);
    output
}

/// Each file below a folder, with its content.
fn contents(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let of_entry = |path: PathBuf| if path.is_dir() { contents(&path) } else { vec![(path.clone(), fs::read(path).unwrap())] };
    file_names(folder).into_iter().flat_map(|name| of_entry(folder.join(name))).collect()
}

/// Returns a folder that has only the result `out`, as `copy`. The originals are deleted.
fn hand_over(folder: TestFolder) -> TestFolder {
    let other = TestFolder::new();
    fs::rename(folder.path("out"), other.path("copy")).unwrap();
    other
}

/// The digest of a scenario at each of its points.
fn digests(folder: &TestFolder, arguments: &str) -> Vec<Value> {
    let report = succeed(folder, &format!("run {arguments} --seed 1 --format json")).json();
    let points = report["points"].as_array().cloned().unwrap_or_else(|| vec![report]);
    points.iter().map(|point| point["digest"].clone()).inspect(|digest| assert!(digest.is_string(), "{points:?}")).collect()
}

fn edit(folder: &TestFolder, name: &str, from: &str, to: &str) {
    let text = folder.read(name);
    assert!(text.contains(from), "{name} lacks {from}");
    folder.write(name, text.replacen(from, to, 1));
}

#[test]
fn a_moved_folder_has_every_kind_of_data_file() {
    let session = fs::read_to_string(root().join("scenarios/data/fox.session")).unwrap();
    let kinds = [
        ("network.latency.empirical.file = '../data/d.txt'", "d.txt", "5ms\n7ms\n", "gossip"),
        ("network.matrix.file = '../data/d.csv'", "d.csv", "rtt_ms,a,b,c\na,1,20,30\nb,20,1,40\nc,30,40,1\n", "gossip"),
        ("network.topology.edge-list.file = '../data/d.txt'", "d.txt", "0 1\n1 2\n", "gossip"),
        ("outages = '../data/d.csv'", "d.csv", "node,start,end\n1,0,0.5\n", "gossip"),
        ("workload.trace = '../data/d.csv'", "d.csv", "time,op,key\n0.1,get,7\n0.2,set,8\n", "gossip"),
        ("workload.trace = '../data/d.json'", "d.json", session.as_str(), "text"),
    ];
    for (index, (key, name, content, protocol)) in sample(2, kinds).into_iter().enumerate() {
        let folder = TestFolder::with(&format!("data/{name}"), content);
        folder.write("mine/s.toml", format!("name = 's'\nduration = '5s'\nnodes = 3\nprotocol = '{protocol}'\n{key} # kept\n"));
        let expected = digests(&folder, "mine/s.toml");
        succeed(&folder, &format!("{} mine/s.toml --seeds 2 --out out", ["sweep", "run"][index % 2]));
        let folder = hand_over(folder);
        assert_eq!(folder.read(&format!("copy/inputs/{name}")), content);
        assert_contains(&folder.read("copy/scenario.toml"), &[&format!("= \"inputs/{name}\" # kept")]);
        assert_eq!(digests(&folder, "copy/scenario.toml"), expected, "{key}");
        assert_says(&run(&folder, "verify copy"), 0, &["VERIFIED", "Repeated 2 of 2 runs"]);
    }
}

#[test]
fn files_of_cases_and_flags_are_kept_apart_although_they_share_a_name() {
    let folder = project("");
    for (index, name) in ["a", "b", "c", "d"].iter().enumerate() {
        folder.write(&format!("{name}/sweep.json"), format!("{}ms\n", 10 * (index + 1)));
    }
    let absolute = common::with_slashes(&folder.path("b/sweep.json"));
    let cases = format!(
        "[cases]\na.network.latency.empirical.file = '../a/sweep.json'\nb.'network.latency.empirical.file' = '{absolute}'\n"
    );
    folder.write("mine/s.toml", format!("{GOSSIP}{cases}"));
    let expected = digests(&folder, "mine/s.toml");
    succeed(
        &folder,
        "sweep mine/s.toml --case a --vary network.client-latency.empirical.file=c/sweep.json,d/sweep.json --seeds 1 --out out",
    );
    let folder = hand_over(folder);
    let mut copies = Vec::from_iter(contents(&folder.path("copy/inputs")).into_iter().map(|(_, content)| content));
    copies.sort();
    assert_eq!(copies, [b"10ms\n", b"20ms\n", b"30ms\n", b"40ms\n"]);
    assert_eq!(digests(&folder, "copy/scenario.toml"), expected);
    assert_says(&run(&folder, "verify copy"), 0, &["Repeated 2 of 2 runs"]);
}

#[test]
fn the_copy_finds_the_files_that_its_experiment_varies() {
    let folder = project("[experiment]\nvary.'network.latency.empirical.file' = ['mine/rtt.txt', 'far.txt']\n");
    folder.write("far.txt", "50ms\n");
    let expected = digests(&folder, "mine/s.toml");
    succeed(&folder, "run mine/s.toml --seeds 1 --out out");
    let folder = hand_over(folder);
    folder.write("inputs/far.txt", "1ms\n");
    assert_eq!(digests(&folder, "copy/scenario.toml"), expected);
    succeed(&folder, "verify copy");
}

#[cfg(unix)]
#[test]
fn links_and_pipes_become_files() {
    use std::io::Write;
    let folder = project("network.latency.empirical.file = 'link.txt'\n");
    std::os::unix::fs::symlink("rtt.txt", folder.path("mine/link.txt")).unwrap();
    let mut command =
        folder.command(&common::words("run mine/s.toml --out out --set network.client-latency.empirical.file=/dev/stdin"));
    let mut child = command.stdin(std::process::Stdio::piped()).stdout(std::process::Stdio::null()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"3ms\n").unwrap();
    assert!(child.wait().unwrap().success());
    let folder = hand_over(folder);
    assert_eq!([folder.read("copy/inputs/link.txt"), folder.read("copy/inputs/stdin")], ["5ms\n7ms\n", "3ms\n"]);
    succeed(&folder, "verify copy");
}

#[test]
#[ignore = "slow: a report refers to a trace only beyond 200,000 rows"]
fn a_report_finds_its_long_trace() {
    let folder = project("workload.trace = 't.csv'\n");
    folder.write("mine/t.csv", (0..200_001).fold("time_s,op\n".to_string(), |text, second| text + &format!("{second},get\n")));
    succeed(&folder, "run mine/s.toml --out out");
    let folder = hand_over(folder);
    succeed(&folder, "report copy --out page.html");
    succeed(&folder, "verify copy");
}

#[test]
fn the_files_of_the_user_stay_in_a_shared_folder() {
    for command in ["run", "sweep"] {
        let text = format!("{GOSSIP}network.latency.empirical.file = 'inputs/rtt.txt'\n");
        let folder = TestFolder::with("scenario.toml", &text);
        folder.write("inputs/rtt.txt", "5ms\n");
        for _ in 0..2 {
            succeed(&folder, &format!("{command} scenario.toml --seeds 2 --out ."));
        }
        assert_eq!([folder.read("scenario.toml"), folder.read("inputs/rtt.txt")], [text.as_str(), "5ms\n"]);
        assert_contains(&folder.read("scenario-2.toml"), &["inputs-2/rtt.txt"]);
        assert!(!folder.path("scenario-3.toml").exists() && !folder.path("inputs-3").exists());
        folder.write("inputs/rtt.txt", "9ms\n");
        folder.write("scenario.toml", "");
        succeed(&folder, "verify .");
        check(&run(&folder, "plot . --y bytes.total --data inputs-2/rtt.txt"), 2, &["a part of a stored result"]);
    }
}

#[test]
fn a_new_result_replaces_only_the_unchanged_copies_of_the_earlier_one() {
    let folder = project(SAMPLES);
    succeed(&folder, "run mine/s.toml --out out");
    succeed(&folder, "run gossip/two-writers --out out");
    assert_eq!(file_names(&folder.path("out")), ["history.jsonl", "report.json", "scenario.toml"]);
    succeed(&folder, "run mine/s.toml --out out");
    folder.write("out/inputs/notes.txt", "mine");
    folder.write("out/scenario.toml", "mine");
    succeed(&folder, "run mine/s.toml --out out");
    assert_eq!([folder.read("out/inputs/notes.txt"), folder.read("out/scenario.toml")], ["mine", "mine"]);
    succeed(&folder, "verify out");
}

#[test]
fn a_search_for_scenarios_skips_the_copies() {
    let folder = project(SAMPLES);
    succeed(&folder, "run mine/s.toml --out mine/result");
    assert_eq!(items(&folder.json(&["validate", "mine"])).len(), 1);
}

#[test]
fn a_changed_input_is_not_mixed_with_the_stored_rows() {
    let folder = project(SAMPLES);
    succeed(&folder, SWEEP);
    let before = contents(&folder.path("out"));
    folder.write("mine/rtt.txt", "5ms\n8ms\n");
    check(&run(&folder, SWEEP), 2, &["out contains another sweep"]);
    assert!(contents(&folder.path("out")) == before);
    // The copy continues the sweep.
    succeed(&folder, &SWEEP.replace("mine/s.toml", "out/scenario.toml"));
    assert!(contents(&folder.path("out")) == before);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shards_side_by_side_give_the_files_of_one_sweep() {
    let folder = project(&format!("{SAMPLES}{FIGURE}"));
    let line = "sweep mine/s.toml --vary nodes=2,3 --seeds 33 --set duration=100ms --threads 1";
    let start = |shard| {
        folder.command(&common::words(&format!("{line} --out out --shard {shard}/3"))).stdout(std::process::Stdio::null()).spawn()
    };
    for child in [1, 2, 3].map(start) {
        assert!(matches!(child.unwrap().wait().unwrap().code(), Some(0 | 1 | 3)));
    }
    assert!(!folder.path("out/figures").exists());
    assert_contains(&run(&folder, "merge out").with_any_verdict(), &["out/figures/bytes.svg"]);
    run(&folder, &format!("{line} --out whole")).with_any_verdict();
    let files = |name: &str| Vec::from_iter(contents(&folder.path(name)).into_iter().map(|(_, content)| content));
    assert!(files("out") == files("whole"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_named_figure_is_that_of_its_flags_and_an_edit_runs_nothing() {
    let folder = project(&format!("{FIGURE}bound = ['500B', 'Limit=900B']\ndigest = false\n"));
    assert_says(&run(&folder, SWEEP), 0, &["figures, each with its data as CSV: out/figures/bytes.svg"]);
    let drawn =
        succeed(&folder, "plot out --y bytes.total --x-label Size --bound 500B --bound Limit=900B --data data.csv").stdout;
    assert_eq!(
        [folder.read("out/figures/bytes.svg"), folder.read("out/figures/bytes.csv")],
        [drawn.clone(), folder.read("data.csv")]
    );
    assert_eq!(succeed(&folder, "plot out --figure bytes").stdout, drawn);
    assert_eq!(succeed(&folder, "plot mine/s.toml --figure bytes --vary nodes=3,4 --seeds 2").stdout, drawn);
    check(&run(&folder, "plot out --figure bites"), 2, &["did you mean \"bytes\"?"]);
    check(&run(&folder, "plot out --figure bytes --title T"), 2, &["cannot be used with"]);

    let written = || fs::metadata(folder.path("out/part-00000.parquet")).unwrap().modified().unwrap();
    let before = written();
    edit(&folder, "mine/s.toml", "[figures.bytes]", "[figures.cost]\ntitle = 'Edited'");
    succeed(&folder, SWEEP);
    assert_eq!(written(), before);
    assert_eq!(file_names(&folder.path("out/figures")), [".quorate-figures", "cost.csv", "cost.svg"]);
    assert_contains(&folder.read("out/figures/cost.svg"), &["Edited"]);
    assert_says(&run(&hand_over(folder), "verify copy"), 0, &["figures/cost.svg, figures/cost.csv"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_distribution_from_the_runs_of_a_sweep_is_that_of_repeated_runs() {
    let folder = project("[figures.wait]\nkind = 'latency'\n");
    succeed(&folder, SWEEP);
    assert_eq!(folder.read("out/figures/wait.svg"), succeed(&folder, "plot out --kind latency").stdout);
}

#[test]
fn figures_change_no_run_and_replace_no_file_of_the_user() {
    let figures = format!("{FIGURE}[figures.wait]\nkind = 'latency'\n");
    let folder = project(&figures);
    assert_eq!(digests(&folder, "mine/s.toml"), digests(&project(""), "mine/s.toml"));
    check(&run(&folder, "run mine/s.toml --out out"), 0, &["note: the figure bytes is not drawn"]);
    assert_says(&run(&folder, "verify out"), 0, &["figures/wait.svg", "Not checked the figure bytes"]);
    folder.write("out/figures/wait.svg", "retouched");
    check(&run(&folder, "run mine/s.toml --out out"), 2, &["out/figures/wait.svg is in the way"]);
    assert_eq!(folder.read("out/figures/wait.svg"), "retouched");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_wrong_figure_is_refused_at_its_place_before_anything_runs() {
    for (table, message) in [
        (
            "[figures.a]\nx-lable = 'x'",
            "s.toml:7:1: error: figures.a.x-lable: unknown key \"x-lable\"; did you mean \"x-label\"?",
        ),
        (
            "[figures.a]\nout = 'a.svg'",
            "s.toml:7:1: error: figures.a.out: a figure has no such key; the figure NAME is written to",
        ),
        ("[figures.a]\nseeds = 3", "set seeds under [ci]"),
        ("[figures.a]\nkind = 'cdff'", "s.toml:7:8: error: figures.a.kind: unknown value \"cdff\"; did you mean \"cdf\"?"),
        ("[figures.a]\nfit = 'yes'", "s.toml:7:7: error: figures.a.fit: expected true or false"),
        ("[figures.a]\nx = ['a', 'b']", "s.toml:7:5: error: figures.a.x: expected one text or number"),
        ("[figures.a]\nx-range = 'wide'", "s.toml:7:11: error: figures.a.x-range: "),
        ("[figures.'../a']", "invalid name \"../a\""),
        ("[figures]\nkind = 'cdf'", "expected a table for each figure"),
    ] {
        let folder = project(table);
        for line in ["validate mine/s.toml", SWEEP] {
            check(&run(&folder, line), 2, &[message]);
        }
        assert!(!folder.path("out").exists(), "{table}");
    }
}

/// Makes each change to the folder `out` in turn. `verify` must name it, and write nothing.
fn check_changes(folder: &TestFolder, changes: &[(&str, &str, &str, &str)]) {
    for (name, from, to, message) in sample(3, changes) {
        let (name, path) = (format!("out/{name}"), folder.path("out").join(name));
        let original = fs::read(&path).unwrap();
        match *from {
            "" => fs::remove_file(&path).unwrap(),
            "end" => fs::write(&path, [&original[..], to.as_bytes()].concat()).unwrap(),
            _ => edit(folder, &name, from, to),
        }
        let before = contents(&folder.path("out"));
        assert_says(&run(folder, "verify out"), 1, &["FAILED", message]);
        assert!(contents(&folder.path("out")) == before, "verify wrote into the folder");
        fs::write(path, original).unwrap();
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn verify_names_what_differs_in_a_sweep() {
    let folder = project(&format!("{SAMPLES}{FIGURE}"));
    succeed(&folder, SWEEP);
    check_changes(
        &folder,
        &[
            ("inputs/rtt.txt", "7", "8", "out/inputs/rtt.txt has changed"),
            ("inputs/rtt.txt", "", "", "out/inputs/rtt.txt is missing"),
            ("scenario.toml", "end", "#", "out/scenario.toml has changed"),
            ("sweep.json", "\"set\": []", "\"set\": [\"network.loss=0.5\"]", "seed 2 at nodes=4 differs: the digest was"),
            ("part-00000.parquet", "end", "x", "out/part-00000.parquet is not as the sweep wrote it"),
            ("part-00000.parquet", "", "", "out/part-00000.parquet is missing"),
            ("summary.csv", "end", "x", "out/summary.csv differs"),
            ("figures/bytes.svg", "Size", "Time", "out/figures/bytes.svg has changed"),
            ("figures/bytes.csv", "", "", "out/figures/bytes.csv is missing"),
        ],
    );
    let report = folder.json(&["verify", "out", "--sample", "3"]);
    assert_eq!([&report["verdict"], &report["runs"], &report["repeated_runs"]], [&json!("held"), &json!(4), &json!(3)]);
    // Without its hash, a figure is still drawn again.
    fs::remove_file(folder.path("out/figures/.quorate-figures")).unwrap();
    check_changes(&folder, &[("figures/bytes.svg", "Size", "Time", "out/figures/bytes.svg differs")]);
    edit(&folder, "out/sweep.json", "\"inputs/rtt.txt\"", "\"../mine/rtt.txt\"");
    check(&run(&folder, "verify out"), 2, &["../mine/rtt.txt is not within the folder"]);
}

#[test]
fn verify_names_what_differs_in_a_result() {
    let folder = project(SAMPLES);
    succeed(&folder, "run mine/s.toml --seeds 3 --verify --set nodes=4 --out out");
    assert_says(&run(&folder, "verify out"), 0, &["Repeated 3 of 3 runs"]);
    assert_says(&run(&folder, "verify out --sample 2"), 0, &["A sample", "Repeated 2 of 3 runs", "Not checked the runs outside"]);
    check_changes(
        &folder,
        &[
            ("inputs/rtt.txt", "7", "8", "out/inputs/rtt.txt has changed"),
            (
                "runs.jsonl",
                "\"verdict\":\"held\"",
                "\"verdict\":\"failed\"",
                "seed 1 differs: the verdict was failed, and is held",
            ),
            ("report.json", "\"runs\": 3", "\"runs\": 30", "out/report.json differs: runs of "),
            ("report.json", "\"overloaded\": false", "\"overloaded\": true", "it has another \"overloaded\""),
            ("report.json", "\"duration\": \"2s\"", "\"duration\": \"3s\"", "it has another \"scenario\""),
            ("histories/2.jsonl", "end", "x", "out/histories/2.jsonl is not the history"),
        ],
    );
}

#[test]
fn only_the_version_that_wrote_a_folder_can_refute_its_runs() {
    let folder = project("");
    succeed(&folder, SWEEP);
    let mut manifest: Value = folder.read("out/sweep.json").parse().unwrap();
    manifest["commit"] = "0123abc".into();
    folder.write("out/sweep.json", manifest.to_string());
    assert_says(&run(&folder, "verify out"), 0, &["(commit 0123abc)"]);
    manifest["set"] = json!(["network.loss=0.5"]);
    folder.write("out/sweep.json", manifest.to_string());
    assert_says(&run(&folder, "verify out"), 3, &["UNDECIDED", "(commit 0123abc)", "Only that version can tell"]);
    edit(&folder, "out/scenario.toml", "2s", "3s");
    assert_says(&run(&folder, "verify out"), 1, &["out/scenario.toml has changed"]);
}

#[test]
fn a_folder_of_the_release_says_what_cannot_be_checked() {
    let verify = |name: &str| common::run(&["verify", &format!("crates/cli/tests/stored/30ebe447f/{name}")]);
    assert_says(
        &verify("faults-over-hops/sweep"),
        3,
        &["commit 30ebe447f", "faults-over-hops:", "Not checked the scenario and its inputs"],
    );
}

const CLASS: &str = r#"
import sys, quorate
sys.path.insert(0, "../shared")
import tools
open("log.txt", "a").write("imported\n")
WEIGHT = int(open("weight.txt").read())

class Store(quorate.Actor):
    offers = "register"

    def on_request(self, ctx, request):
        from parts import late
        ctx.broadcast("x" * (WEIGHT + tools.SIZE + late.SIZE) + open("suffix.txt").read())
        ctx.reply(request)

    def on_message(self, ctx, sender, message):
        pass
"#;

fn class_project(keys: &str) -> TestFolder {
    let folder = TestFolder::with("mine/s.toml", GOSSIP.replace("protocol = 'gossip'\n", "") + keys);
    folder.write("mine/store.py", CLASS);
    folder.write("mine/weight.txt", "3");
    folder.write("mine/suffix.txt", "end");
    folder.write("mine/parts/late.py", "from . import base\nSIZE = base.SIZE\n");
    folder.write("mine/parts/base.py", "SIZE = 5\n");
    folder.write("mine/unrelated.py", "");
    folder.write("shared/tools.py", "SIZE = 7\n");
    folder
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_class_is_kept_with_its_modules_and_is_not_run_once_changed() {
    let folder = class_project("protocol.store.python = 'store.py:Store'\n");
    let sweep = "sweep mine/s.toml --seeds 1 --out out --allow-programs";
    succeed(&folder, sweep);
    edit(&folder, "mine/parts/base.py", "5", "6");
    check(&run(&folder, sweep), 2, &["another sweep", "inputs/python/parts/base.py"]);
    let folder = hand_over(folder);
    assert_eq!(file_names(&folder.path("copy/inputs/python")), ["parts", "store.py", "suffix.txt", "tools.py", "weight.txt"]);
    let before = contents(&folder.path("copy"));
    check(&run(&folder, "verify copy"), 2, &["--allow-programs"]);
    succeed(&folder, "verify copy --allow-programs");
    assert!(contents(&folder.path("copy")) == before, "verify wrote into the folder");
    folder.write("copy/inputs/python/tools.py", format!("open({:?}, 'w')", common::with_slashes(&folder.path("ran"))));
    assert_says(&run(&folder, "verify copy --allow-programs"), 1, &["copy/inputs/python/tools.py has changed"]);
    run(&folder, "report copy --out page.html --allow-programs");
    assert!(!folder.path("ran").exists());
}

#[test]
#[ignore = "slow: starts Python twenty times"]
fn a_class_is_found_wherever_the_scenario_or_a_flag_names_it() {
    for (keys, flags) in [
        ("protocol.store.python = 'store.py:Store'", ""),
        ("[protocol.store]\npython = 'store.py'\nfolder = 'ROOT/mine'", ""),
        ("protocol = { store = { python = 'ROOT/mine/store.py:Store' } }", ""),
        ("[cases]\na.protocol.store.python = 'store.py'\nb.protocol.store.python = '../other/store.py'", ""),
        ("protocol.store.python = 'none.py'", "--set protocol.store.python=store.py --set protocol.store.folder=mine"),
    ] {
        let folder = class_project("");
        folder.write("other/store.py", CLASS.replace("WEIGHT +", "2 * WEIGHT +"));
        folder.write("other/parts/late.py", "SIZE = 1\n");
        let keys = keys.replace("ROOT", common::with_slashes(&folder.path("")).trim_end_matches('/'));
        folder.write("mine/s.toml", folder.read("mine/s.toml") + &keys);
        let expected = digests(&folder, &format!("mine/s.toml {flags} --allow-programs"));
        succeed(&folder, &format!("run mine/s.toml {flags} --seeds 1 --out out --allow-programs"));
        let folder = hand_over(folder);
        succeed(&folder, "verify copy --allow-programs");
        succeed(&folder, "report copy --out page.html --allow-programs");
        if flags.is_empty() {
            assert_eq!(digests(&folder, "copy/scenario.toml --allow-programs"), expected, "{keys}");
        }
    }
}
