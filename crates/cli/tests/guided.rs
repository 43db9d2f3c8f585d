//! Tests `run --guided`, `why --when`, and the report on marks.

use crate::common::{
    TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, effort, is_thorough, items, words,
};

/// With the planted mistake, a participant must be cut off between its vote and the decision.
const TRANSFERS: &str = r#"
schema = 1
name = "transfers"
duration = "4s"
nodes = 3
protocol.two-phase-commit = { participants = 2, commit-timeout = "300ms" }
network.latency = { uniform = ["10ms", "30ms"] }
workload.transactions = [{ at = "200ms", from = 2, updates = 2, count = 4, every = "400ms" }]
nemesis = { quiet = "2s", partition = { every = { exponential = { mean = "4s" } }, lasts = "500ms", ways = ["isolate"] } }
"#;
const MISTAKE: &str = "--set variant=unilateral-abort";

/// The arguments of the command that a report suggests under `label`.
fn suggestion(report: &str, label: &str) -> String {
    let joined = report.replace("\\\n", "");
    let line = joined.lines().find_map(|line| line.trim().strip_prefix(label)).unwrap_or_else(|| panic!("{label}: {report}"));
    words(line)[1..].join(" ")
}

#[test]
#[ignore = "slow: it repeats whole searches until one fails on a branch"]
fn every_command_takes_a_guided_failure() {
    let folder = TestFolder::with("s.toml", TRANSFERS);
    let run = |line: &str| folder.run(&words(line));
    let search =
        |first_seed: u64, flags: &str| run(&format!("run s.toml {MISTAKE} --guided --seeds 2000 --seed {first_seed} {flags}"));
    let branches = |seed: u64| search(seed, "--format json").json()["guided"]["example"]["branches"].as_str().map(String::from);
    let is_branched = |seed: &u64| branches(*seed).is_some_and(|branches| !branches.ends_with("priorities"));
    let first_seed =
        (1..40).map(|index| index * 10_000).find(is_branched).expect("a quarter of the runs end with a plain branch");
    let found = search(first_seed, "--threads 1");
    check(&found, 1, &[]);
    // Like a path, a list of branches is never wrapped.
    found.stdout.lines().filter(|line| !line.contains("branches=")).for_each(assert_fits_80_columns);
    assert_eq!(search(first_seed, "--threads 7").stdout, found.stdout);

    let (replay, report) = (suggestion(&found.stdout, "Replay"), search(first_seed, "--format json").json());
    assert_contains(&replay, &["--set branches="]);
    assert_eq!(run(&format!("{replay} --record r.toml --format json")).json()["digest"], report["digest"]);
    check(&run("replay r.toml"), 1, &[]);
    check(&run(&suggestion(&found.stdout, "Picture")), 1, &[]);
    check(&run(&format!("{} --out t.svg", replay.replacen("run", "trace", 1))), 0, &[]);
    check(&run(&format!("{} --runs 300", suggestion(&found.stdout, "Shrink"))), 0, &[]);
    check(&run("run small.toml"), 1, &[]);
    assert!(!folder.read("small.toml").contains("branches"), "{}", folder.read("small.toml"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_search_without_a_failure_does_not_depend_on_threads_and_judges_no_statistics() {
    let folder = TestFolder::with("s.toml", format!("{TRANSFERS}\n[expect]\nfree = \"mean(messages.total) < 1\""));
    let (runs, seeds): (u32, u32) = effort((40, 24), (150, 79));
    let run = |flags: &str| folder.run(&words(&format!("run s.toml --guided --seeds {runs} {flags}")));
    let report = run("--format json --threads 1");
    assert_eq!(run("--format json --threads 5").success(), report.stdout);
    let guided = &report.json()["guided"];
    assert_eq!((&guided["runs"], &guided["seeds"], &guided["not_judged"][0]), (&runs.into(), &seeds.into(), &"free".into()));
    assert_contains(
        &collapse_whitespace(&run("").success()),
        &[&format!("HELD transfers, {runs} guided runs"), "Not judged free"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_swarm_reports_the_marks_that_it_never_reached() {
    const MARK: &str = "a participant restarts in doubt";
    let folder = TestFolder::with("s.toml", TRANSFERS);
    let seeds = effort(4, 20);
    let runs = |flags: &str| {
        let report = folder.json(&words(&format!("run s.toml --seeds {seeds} {flags}")));
        items(&report["marks"]).iter().find(|mark| mark["name"] == MARK).unwrap()["runs"].as_u64().unwrap()
    };
    assert!(runs("--set nemesis.crash={every='20ms',lasts='5ms'}") > seeds / 2 && runs("") == 0);
    folder.write("calm.toml", TRANSFERS.replace("mean = \"4s\"", "mean = \"1h\""));
    let text = |flags: &str| folder.run(&words(&format!("run calm.toml --seeds 2 {flags}"))).stdout;
    assert_contains(&collapse_whitespace(&text("")), &[&format!("Not reached \"{MARK}\" and 3 other marks")]);
    assert_contains(&collapse_whitespace(&text("--full")), &[&format!("never {MARK}")]);
}

/// The only node crashes once, at a random time, and never returns before the end.
const ONE_CRASH: &str = r#"
schema = 1
name = "one-crash"
duration = "10s"
nodes = 1
protocol = "gossip"
workload.updates = [{ at = "6s", from = 0, timeout = "1s" }]
nemesis = { quiet = "1s", spare = "none", crash = { every = { uniform = ["0s", "60s"] }, lasts = "9s" } }
expect.answered = "availability == 1"
"#;

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_failure_becomes_inevitable_with_the_crash_that_causes_it() {
    let folder = TestFolder::with("s.toml", ONE_CRASH);
    let seed = &folder.json(&words("run s.toml --seeds 200 --fail-fast"))["first_failed_seed"];
    // A tenth of all seeds fail, so `too_many` failures have a probability below 1e-6.
    let (seeds, too_many) = effort((8, 7), (40, 17));
    let why = |flags: &str| folder.run(&words(&format!("why s.toml --seed {seed} --when --seeds {seeds} {flags}")));
    let result = why("--format json --threads 1").json();
    if is_thorough() {
        assert_eq!(why("--format json --threads 3").json(), result);
    }
    let crash = folder.json(&words(&format!("run s.toml --seed {seed}")))["faults"][0]["at"].as_f64().unwrap() * 1e9;
    let [before, after] = [0, 1].map(|end| result["largest_rise_ns"][end].as_f64().unwrap());
    assert!(before < crash && crash <= after && after - before <= 1e6, "the crash is at {crash}: {result}");
    assert_eq!(result["inevitable_from_ns"], result["largest_rise_ns"][1]);
    assert!(result["moments"][0]["failed"].as_u64() < Some(too_many), "{result}");

    let text = why("--plot when.svg").success();
    assert_fits_80_columns(&text);
    assert_contains(&collapse_whitespace(&text), &["every continuation fails", "crash 0"]);
    assert_contains(&folder.read("when.svg"), &["around the largest rise"]);
    check(&folder.run(&words(&suggestion(&text, "Diagram"))), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn wrong_flags_are_refused() {
    let folder = TestFolder::with("s.toml", TRANSFERS);
    for (line, message) in [
        ("run s.toml --guided", "--seeds"),
        ("run s.toml --guided --seeds 2 --out result", "cannot be used with"),
        ("run s.toml --set branches=5s/1", "not before the end of the run"),
        ("why s.toml --plot a.svg", "--when"),
        ("why s.toml --when --plot a.png", "written as SVG"),
        ("why s.toml --when --plot s.toml", "would overwrite"),
        ("why s.toml --when --seeds 0", "raise --seeds"),
        ("why s.toml --when", "choose a failing seed"),
    ] {
        check(&folder.run(&words(line)), 2, &[message]);
    }
}
