//! Tests `quorate check` as a CI job uses it: the exit status, the output files, and the command that replays a failure.

use crate::common::{Output, TestFolder, assert_contains, capture, effort, is_thorough, items, sample};
use serde_json::Value;

const BASE_SCENARIO: &str = "schema = 1\nname = \"three\"\nseed = 7\nduration = \"2s\"\nnodes = 3\n\n[protocol.gossip]\nfanout = 1\n\
    interval = \"100ms\"\n\n[network]\nlatency = { uniform = [\"1ms\", \"10ms\"] }\n\n[workload.updates]\nat = \"0s\"\nfrom = 0\n";

impl TestFolder {
    /// Writes [`BASE_SCENARIO`] with `expect` as its `[expect]` section and `seeds` as its number of CI seeds.
    fn write_scenario(&self, name: &str, expect: &str, seeds: u32) {
        self.write(name, format!("{BASE_SCENARIO}\n[expect]\n{expect}\n\n[ci]\nseeds = {seeds}\n"));
    }
}

fn paused_from(time: &str) -> String {
    format!("faults=[{{ at = '{time}', pause = 'all' }}]")
}

/// An expectation about the rate of a check allows single runs to fail it.
#[test]
fn a_check_may_fail_within_its_expected_rate() {
    let folder = TestFolder::new();
    let verdict_for = |min_rate: &str| {
        folder.write_scenario("lossy.toml", &format!("mostly = \"rate(converges) >= {min_rate}\""), effort(50, 200));
        let report = folder.json(&["check", "lossy.toml", "--set", "network.loss=0.5", "--set", &paused_from("400ms")]);
        (report["files"][0]["cases"][0]["verdict"].as_str().unwrap().to_string(), report["failed"].as_u64().unwrap())
    };
    assert_eq!(verdict_for("10%"), ("held".to_string(), 0));
    assert_eq!(verdict_for("99.9%"), ("failed".to_string(), 1));
}

/// Returns a convergence time, in seconds, that about one run in `one_in` exceeds.
fn bound_exceeded_by_one_in(folder: &TestFolder, one_in: usize) -> f64 {
    folder.write_scenario("all.toml", "converges = \"converges\"", 1);
    folder.run(&["run", "all.toml", "--seeds", effort("30", "2000"), "--out", "all"]);
    let lines = folder.read("all/runs.jsonl");
    let time = |line: &str| serde_json::from_str::<Value>(line).unwrap()["metrics"]["convergence.time"].as_f64().unwrap();
    let mut times: Vec<f64> = lines.lines().map(time).collect();
    times.sort_by(f64::total_cmp);
    times[times.len() - 1 - times.len() / one_in]
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn check_sets_the_exit_status() {
    let folder = TestFolder::new();
    let rarely_exceeded = bound_exceeded_by_one_in(&folder, effort(15, 1_000));
    let often_exceeded = bound_exceeded_by_one_in(&folder, 10);
    folder.write_scenario(
        "holds.toml",
        "agree = \"converges\"\nsoon = \"p90(convergence.time) <= 2s with 99% confidence\"",
        effort(60, 300),
    );
    folder.write_scenario(
        "rare.toml",
        &format!("soon = \"convergence.time <= {}ns\"", (rarely_exceeded * 1e9).round()),
        effort(30, 2_000),
    );
    let often_exceeded = format!("{}ns with 99% confidence", (often_exceeded * 1e9).round());
    folder.write_scenario("open.toml", &format!("soon = \"p90(convergence.time) <= {often_exceeded}\""), effort(20, 300));
    for (file, status, last_line_suffix) in [
        ("holds.toml", 0, "4 passed, 0 failed\n"),
        ("rare.toml", 1, ", 1 failed\n"),
        ("open.toml", 3, ", 0 failed, 1 undecided\n"),
    ] {
        let output = folder.run(&["check", file]);
        assert_eq!((output.status, output.stderr.as_str()), (status, ""), "{file}: {}", output.stdout);
        assert!(output.stdout.ends_with(last_line_suffix), "{file}: {}", output.stdout);
    }
    let combined = folder.run(&["check", "holds.toml", "rare.toml", "open.toml"]);
    assert_eq!(combined.status, 1, "{}", combined.stdout);
    // The replay command reproduces the failure in a new process, with identical output every time.
    let report = folder.json(&["check", "rare.toml"]);
    let worst = &report["files"][0]["cases"][0]["worst"];
    let replay = worst["replay"].as_str().unwrap();
    assert!(folder.run(&["check", "rare.toml"]).stdout.contains(&format!("worst seed {}  replay: {replay}", worst["seed"])));
    let replay_args: Vec<&str> = replay.split(' ').skip(1).chain(["--full"]).collect();
    let (first_replay, second_replay) = (folder.run(&replay_args), folder.run(&replay_args));
    assert_eq!((first_replay.status, &first_replay.stdout), (1, &second_replay.stdout));
    assert!(first_replay.stdout.contains(worst["digest"].as_str().unwrap()), "{}", first_replay.stdout);
    // Seeds run in order from the scenario's seed, 7, so the failing seed is the last one that ran.
    let seeds = report["files"][0]["seeds"].as_u64().unwrap();
    assert_eq!(7 + seeds - 1, worst["seed"].as_u64().unwrap(), "the check must stop at the first failure");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn results_do_not_depend_on_threads_and_the_all_flag_runs_every_seed() {
    let folder = TestFolder::new();
    let (mean_seeds, rate_seeds) = effort((20, 100), (200, 400));
    let expect = "soon = \"p50(convergence.time) <= 1s with 95% confidence\"\nmean = \"mean(messages.total) <= 1000\"";
    folder.write_scenario("a.toml", expect, mean_seeds);
    folder.write_scenario("b.toml", "soon = \"rate(convergence.time <= 2s) >= 80% with 95% confidence\"", rate_seeds);
    let check = |extra_args: &[&str]| folder.run(&[&["check", ".", "--format", "json"], extra_args].concat());
    let single_threaded = check(&["--threads", "1"]);
    assert_eq!(single_threaded.status, 0, "{}", single_threaded.stderr);
    assert_eq!(single_threaded.stdout, check(&["--threads", "2"]).stdout);
    let seeds_run = |output: &Output, file: usize| output.json()["files"][file]["seeds"].as_u64().unwrap();
    // A mean is evaluated only after the last seed, but a rate far from its bound is decided early.
    assert_eq!(seeds_run(&single_threaded, 0), u64::from(mean_seeds));
    assert!(seeds_run(&single_threaded, 1) < 100, "{}", single_threaded.stdout);
    assert_eq!(seeds_run(&check(&["--all"]), 1), u64::from(rate_seeds));
    assert_eq!(seeds_run(&check(&["--seeds", "30"]), 0), 30);
}

#[test]
fn ci_jobs_get_summaries_and_annotations() {
    let folder = TestFolder::new();
    let expect = "agree = \"converges\"\nnever = \"messages.total <= 1\"\nlate = \"p50(convergence.time) >= 2s\"";
    folder.write_scenario("bad.toml", expect, 20);
    folder.write("step.md", "before\n");
    let mut command = folder.command(&["check", "bad.toml", "--junit", "out.xml", "--summary", "out.md"]);
    let output = capture(command.env("GITHUB_STEP_SUMMARY", folder.path("step.md")));
    assert_eq!(output.status, 1, "{}", output.stderr);
    let annotations: Vec<&str> = output.stderr.lines().collect();
    assert_eq!(annotations.len(), 2, "{}", output.stderr);
    // The annotation points to the line of the failed expectation.
    let line = folder.read("bad.toml").lines().position(|line| line.starts_with("never")).unwrap() + 1;
    assert!(annotations[0].starts_with(&format!("::error file=bad.toml,line={line}::messages.total <= 1")), "{}", annotations[0]);
    assert_contains(annotations[0], &["worst seed ", "replay: quorate run bad.toml --seed "]);
    let (summary, step_summary) = (folder.read("out.md"), folder.read("step.md"));
    assert_eq!(step_summary, format!("before\n{summary}"));
    assert!(summary.contains("| FAIL | `messages.total <= 1` |") && summary.contains("|---|---|---|---|"), "{summary}");
    let junit = folder.read("out.xml");
    for part in [
        "<testsuites name=\"quorate check\" tests=\"5\" failures=\"2\" errors=\"0\">",
        "<testsuite name=\"bad.toml\" tests=\"5\"",
        "<testcase name=\"messages.total &lt;= 1\" classname=\"bad\">\n            <failure ",
        "type=\"failed\">observed ",
        "replay: quorate run bad.toml --seed ",
    ] {
        assert!(junit.contains(part), "{part}: {junit}");
    }
    let rerun = folder.run(&["check", "bad.toml", "--junit", "again.xml"]);
    assert_eq!((rerun.status, folder.read("again.xml")), (1, junit), "the JUnit file must be reproducible");
    assert_eq!(rerun.stderr, "", "annotations must appear only in a CI job");
}

#[test]
fn at_most_ten_annotations_are_written() {
    let folder = TestFolder::new();
    let expect: Vec<String> = (0..13).map(|number| format!("e{number} = \"messages.total <= {number}\"")).collect();
    folder.write_scenario("bad.toml", &expect.join("\n"), 2);
    let output = capture(folder.command(&["check", "bad.toml"]).env("GITHUB_STEP_SUMMARY", folder.path("step.md")));
    assert_eq!(output.stderr.lines().count(), 10, "{}", output.stderr);
    assert!(output.stdout.contains(" 13 failed"), "{}", output.stdout);
}

#[test]
fn invalid_files_are_reported_before_anything_runs() {
    let folder = TestFolder::new();
    folder.write_scenario("good.toml", "agree = \"converges\"", 2);
    let cases = [
        ("x = \"p99(convergence.tme) <= 2s\"", "did you mean \"convergence.time\""),
        ("x = \"p99(convergence.time) <= 2\"", "the bound is a plain number"),
        ("x = \"messages.total <= 2s\"", "the bound is a time"),
        ("x = \"messages(kind = pull-repl) <= 2\"", "did you mean \"pull-reply\""),
        ("x = \"messages(side = minority) <= 2\"", "is not a message filter"),
        ("x = \"messages(kind = push, kind = pull) <= 2\"", "given twice"),
        ("x = \"availability(side = left) <= 2\"", "is not a side"),
        ("x = \"rate(converges) <= 2s\"", "the bound is a time"),
        ("x = \"rate(convergence.time) >= 90%\"", "write a condition, such as"),
        ("x = \"rate(p50(convergence.time) <= 1s) >= 90%\"", "is not a metric"),
        ("x = \"stddev(convergence.time) <= 1s with 99% confidence\"", "a confidence level applies only to"),
        ("x = \"convergence.time <= 2 * rttt\"", "did you mean \"rtt\""),
        ("x = \"convergence.time = 2s\"", "write == to compare"),
    ];
    for (expect, message) in sample(4, cases) {
        folder.write_scenario("wrong.toml", expect, 2);
        let output = folder.run(&["check", ".", "--junit", "out.xml"]);
        assert_eq!((output.status, output.stdout.as_str()), (2, ""), "{expect}: {}", output.stderr);
        assert!(output.stderr.contains("wrong.toml:") && output.stderr.contains(message), "{expect}: {}", output.stderr);
        assert_contains(&folder.read("out.xml"), &["tests=\"1\"", "errors=\"1\"", "wrong.toml:"]);
    }
    folder.write_scenario("wrong.toml", "x = \"converges\"", 2);
    assert_eq!(folder.run(&["check", ".", "--junit", "nowhere/out.xml"]).status, 4);
    assert_eq!(folder.run(&["check", "not-there.toml"]).status, 4);
}

#[test]
fn expectations_can_filter_messages_by_kind_and_role() {
    let folder = TestFolder::new();
    let expect = "push = \"messages(kind = push-pull) >= 1\"\nreply = \"mean(bytes(kind = push-pull-reply, per_op)) >= 1B\"\n\
        all = \"messages(role = protocol) >= quorum\"";
    folder.write_scenario("parts.toml", expect, 5);
    let report = folder.json(&["run", "parts.toml"]);
    let metrics = &report["metrics"];
    let kinds = items(&report["ledger"]["kinds"]);
    let sum_of = |name: &str, field: &str| kinds.iter().find(|kind| kind["name"] == name).unwrap()[field].as_f64().unwrap();
    let operations = report["operations"]["ok"].as_f64().unwrap();
    assert_eq!(metrics["messages(kind = push-pull)"].as_f64().unwrap(), sum_of("push-pull", "sent"), "{report:#}");
    let bytes_per_operation = sum_of("push-pull-reply", "bytes") / operations;
    assert_eq!(metrics["bytes(kind = push-pull-reply, per_op)"].as_f64().unwrap(), bytes_per_operation);
    assert_eq!(metrics["messages(role = protocol)"], metrics["messages.total"]);
    assert!(folder.run(&["run", "parts.toml", "--seeds", "3"]).stdout.contains("messages(kind = push-pull)"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn diff_compares_runs_with_equal_seeds() {
    let folder = TestFolder::new();
    folder.write_scenario("w.toml", "agree = \"converges\"", 20);
    let seeds = effort("30", "100");
    let run =
        |out: &str, extra_args: &[&str]| folder.run(&[&["run", "w.toml", "--seeds", seeds, "--out", out], extra_args].concat());
    run("a", &[]);
    run("same", &[]);
    run("slow", &["--set", "protocol.gossip.interval=150ms"]);
    run("short", &["--set", &paused_from(effort("50ms", "150ms"))]);
    run("other", &["--seed", "5000"]);
    let diff = |before: &str, after: &str, extra_args: &[&str]| folder.run(&[&["diff", before, after], extra_args].concat());
    let same = diff("a", "same", &[]);
    assert_eq!(same.status, 0, "{}", same.stdout);
    assert!(same.stdout.contains(&format!("of which {seeds} are identical")), "{}", same.stdout);
    let slow = diff("a", "slow", &["--metric", "convergence.time"]);
    assert_eq!(slow.status, 1, "{}", slow.stdout);
    assert!(slow.stdout.contains("REGRESSION convergence.time: "), "{}", slow.stdout);
    assert_eq!(diff("a", "slow", &["--metric", "convergence.time", "--margin", "200%"]).status, 0);
    let reversed = diff("slow", "a", &["--metric", "convergence.time", "--format", "json"]);
    assert_eq!(reversed.status, 0, "{}", reversed.stdout);
    assert_eq!(reversed.json()["points"][0]["metrics"][0]["finding"], "better");
    if is_thorough() {
        run("fast", &["--set", "protocol.gossip.fanout=2"]);
        // A higher fanout sends more messages. That is a regression unless `--more` declares that higher values are better.
        assert_eq!(diff("a", "fast", &["--metric", "messages.total"]).status, 1);
        assert_eq!(diff("a", "fast", &["--metric", "messages.total", "--more", "messages.total"]).status, 0);
    }
    // A run that never converges has no convergence time, and a missing value counts as a regression.
    let short = diff("a", "short", &["--metric", "convergence.time,failed"]);
    assert_eq!(short.status, 1, "{}", short.stdout);
    assert!(short.stdout.contains("runs with a value only before"), "{}", short.stdout);
    let errors = [
        ("a", "other", &[][..], "no common seed"),
        ("a", "nowhere", &[], "cannot read nowhere"),
        ("a", "same", &["--metric", "convergence.tim"], "is not a metric"),
        ("a", "same", &["--margin", "much"], "5% or 0.05"),
    ];
    for (before, after, extra_args, message) in sample(2, errors) {
        let output = diff(before, after, extra_args);
        assert!(output.status == 2 || output.status == 4, "{message}: {}", output.stdout);
        assert!(output.stderr.contains(message), "{message}: {}", output.stderr);
    }
}
