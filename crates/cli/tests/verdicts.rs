//! Tests that `run`, `check`, `sweep`, `merge`, `plot` and `report` give the same verdict for the same seeds.
#![cfg(feature = "parquet")]

use crate::common::{self, TestFolder, assert_contains, check, effort, fast_scenarios, file_names, items, root, sample, words};
use serde_json::{Value, json};
use std::fs;

/// At a loss of 0.6, some runs do not converge before all messages become too slow to wait for.
const SCENARIO: &str = "schema = 1\nname = \"lossy\"\nduration = \"500ms\"\nnodes = 4\n\
    faults = [{ at = '499ms', degrade = { around = 'all', delay = '9h' } }]\n\n[protocol.gossip]\nfanout = 1\n\
    interval = \"100ms\"\n\n[network]\nlatency = { uniform = [\"1ms\", \"10ms\"] }\nclient-latency = { uniform = [\"1ms\", \"9ms\"] }\n\n\
    [workload.updates]\nat = \"0s\"\nfrom = 0\ncount = 3\nevery = \"1ms\"\n";

/// One expectation of each form.
const FORMS: [&str; 13] = [
    "converges",
    "convergence.time <= 300ms",
    "mean(messages.total) < 30",
    "mean(convergence.coverage) >= 0.8 with 90% confidence",
    "min(convergence.time) <= 150ms",
    "max(messages(kind = push-pull)) <= 20",
    "stddev(messages.total) <= 2",
    "p50(convergence.time) <= 250ms",
    "p75.5(convergence.time) <= 400ms with 80% confidence",
    "rate(converges) >= 90%",
    "rate(converges) < 99% with 95% confidence",
    "rate(convergence.time <= 400ms) >= 50% with 95% confidence",
    "p90(op.latency, over = operations) <= 14ms",
];

fn folder_with(expectations: &[&str]) -> TestFolder {
    let lines: String = expectations.iter().enumerate().map(|(index, text)| format!("e{index} = \"{text}\"\n")).collect();
    TestFolder::with("s.toml", format!("{SCENARIO}\n[expect]\n{lines}"))
}

/// Asserts that a point in the output of `merge` has the verdicts of a report of `run --seeds`, in the same words.
#[track_caller]
fn assert_same_verdicts(point: &Value, report: &Value, context: &str) {
    for key in ["verdict", "first_failed_seed", "expectations"] {
        assert_eq!(point[key], report[key], "{key} of {context}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_sweep_judges_every_form_of_expectation_like_run() {
    let mut seen = Vec::new();
    for expectations in sample(1, FORMS.chunks(1)).into_iter().chain(sample(1, [&FORMS[..], &[]])) {
        let folder = folder_with(expectations);
        // The parts have 64 rows, so the second point lies in two of them.
        let text = folder.run(&words("sweep s.toml --vary network.loss=0,0.6 --seeds 40 --seed 5 --out out")).with_any_verdict();
        // The folder alone is enough.
        fs::remove_file(folder.path("out/scenario.toml")).unwrap();
        fs::rename(folder.path("s.toml"), folder.path("moved.toml")).unwrap();
        let merged = folder.json(&["merge", "out"]);
        for (point, loss) in items(&merged["verdicts"]).iter().zip(["0", "0.6"]) {
            let report = folder.json(&words(&format!("run moved.toml --seeds 40 --seed 5 --set network.loss={loss}")));
            assert_same_verdicts(point, &report, &format!("{expectations:?} at {loss}"));
            let verdict = report["verdict"].as_str().unwrap();
            assert_contains(&text, &[&format!("network.loss={loss}: {verdict}\n")]);
            assert_contains(&folder.read("out/verdicts.csv"), &[&format!("\n{loss},{verdict},")]);
            assert_contains(&folder.read("out/summary.md"), &[&format!("\n| {loss} | {verdict} | ")]);
            seen.push(verdict.to_string());
        }
        fs::rename(folder.path("moved.toml"), folder.path("s.toml")).unwrap();
        let failure = text.lines().find_map(|line| line.strip_prefix("first failure: quorate "));
        assert_eq!(failure.map(|command| folder.run(&words(command)).status), (merged["verdict"] == "failed").then_some(1));
    }
    assert!(["held", "failed", "undecided"].iter().all(|verdict| seen.iter().any(|seen| seen == verdict)), "{seen:?}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_sweep_of_one_point_agrees_with_run_on_all_built_in_scenarios() {
    let folder = TestFolder::new();
    let has_expectations = |name: &String| fs::read_to_string(common::scenario(name)).unwrap().contains("\n[expect]");
    // These four would take twice as long as all others together.
    let large = ["crdt/ten-thousand.toml", "gossip/bench.toml", "gossip/million.toml", "order/channels-load.toml"];
    let names: Vec<String> =
        fast_scenarios().into_iter().filter(has_expectations).filter(|name| !large.contains(&name.as_str())).collect();
    assert!(names.len() > 100, "{names:?}");
    for name in effort(vec!["commit/partition".to_string(), "course/booking".to_string()], names) {
        folder.run(&["sweep", &name, "--seeds", "2", "--out", "out"]).success();
        assert_same_verdicts(
            &folder.json(&["merge", "out"])["verdicts"][0],
            &folder.json(&["run", &name, "--seeds", "2"]),
            &name,
        );
        fs::remove_dir_all(folder.path("out")).unwrap();
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn plots_and_reports_show_a_rate_that_fails_although_no_run_does() {
    let folder = folder_with(&["rate(messages.dropped == 0) >= 80%", "rate(converges) > 1%"]);
    let text = folder.run(&words("sweep s.toml --vary network.loss=0,0.6 --set duration=5s --seeds 20 --out out")).with_status(1);
    assert_contains(&text, &["points: 1 held, 1 failed, 0 undecided", "failed     e0: 0 of 20 runs, a rate of 0"]);
    assert!(!text.contains("runs: "), "{text}");
    let draw = |args: &[&str]| {
        folder.run(&[&["plot", "-o", "f.svg", "--data", "f.csv"], args].concat()).success();
        (folder.read("f.svg"), folder.read("f.csv"))
    };
    let (svg, csv) = draw(&["out"]);
    assert_contains(&svg, &["failed: e0", "1 held, 1 failed"]);
    assert_contains(&csv, &["== 0),0,1,", "== 0),0.6,0,", "bound,0.6,0.8,", "failed: e0,0.6,0,"]);
    for y in ["e0", "expect.e0", "rate(messages.dropped==0)"] {
        assert_eq!(draw(&["out", "--y", y]).1, csv, "{y}");
    }
    assert_eq!(draw(&words("s.toml --vary network.loss=0,0.6 --set duration=5s --seeds 20")).1, csv);
    assert_contains(&draw(&["out", "--y", "messages.total"]).1, &["failed: e0,0.6,"]);
    check(&folder.run(&["plot", "out", "--y", "rate(ops.fine > 1)"]), 2, &["the name of an expectation: e0, e1"]);
    folder.run(&words("report out --out page.html")).success();
    assert_contains(
        &folder.read("page.html"),
        &["<strong>failed</strong>: points: 1 held, 1 failed", "0 of 20 runs, a rate of 0"],
    );
}

#[test]
fn a_mean_that_holds_is_not_reported_as_failed_runs() {
    let folder = folder_with(&["mean(op.latency) < 11ms"]);
    let text = folder.run(&words("sweep s.toml --vary network.loss=0 --set duration=2s --seeds 40 --out out")).success();
    assert!(text.contains("network.loss=0: held") && !text.contains("first failure"), "{text}");
    assert_eq!(folder.json(&["merge", "out"])["failed"], 0);
    folder.run(&words("report out --out page.html")).success();
    assert_contains(&folder.read("page.html"), &["<strong>held</strong>"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn check_and_report_agree_with_run() {
    let borderline = [
        // A fixed sample of 36 runs decides this; a confidence sequence needs more.
        ("rate(messages.total > 0) >= 90% with 95% confidence", 36, 0),
        // The first run makes this fail, but one run decides no rate.
        ("rate(messages.total == 0) >= 100%", 36, 1),
        // The first run makes this hold, but a later one violates a check.
        ("min(messages.total) <= 1000", 200, 1),
    ];
    for (expectation, seeds, status) in sample(1, borderline) {
        let folder = folder_with(&[expectation]);
        let flags = match seeds {
            36 => "s.toml --set duration=3s".to_string(),
            _ => format!(
                "gossip/clock-skew --set variant=wall-clock --set seed=1 --set expect={{e=\"{}\"}}",
                expectation.replace(' ', "")
            ),
        };
        for command in ["run", "check", "report --out page.html"] {
            let output = folder.run(&words(&format!("{command} {flags} --seeds {seeds}")));
            assert_eq!(output.status, status, "{command}, {expectation}: {}", output.stdout);
        }
    }
    for expectation in sample(1, FORMS) {
        let folder = folder_with(&[expectation]);
        for flags in sample(1, ["s.toml --seeds 60", "s.toml --seeds 60 --set network.loss=0.6"]) {
            let checked = &folder.json(&words(&format!("check {flags}")))["files"][0];
            // `check` may stop early, so `run` gets the seeds that ran.
            let report = folder.json(&words(&format!("run {}", flags.replace("60", &checked["seeds"].to_string()))));
            let verdicts = [&checked["verdict"], &checked["cases"][0]["verdict"]];
            assert_eq!(verdicts, [&report["verdict"], &report["expectations"][0]["verdict"]], "{expectation}, {flags}");
        }
    }
}

/// A release that stored neither expectations nor checks in the parts wrote this folder.
#[test]
#[ignore = "slow unless the command is optimised"]
fn the_sweep_of_an_earlier_release_is_judged_as_far_as_its_rows_allow() {
    let (folder, released) = (TestFolder::new(), root().join("crates/cli/tests/stored/b837a1b4/sweep"));
    for name in file_names(&released) {
        folder.write(&format!("old/{name}"), fs::read(released.join(name)).unwrap());
    }
    let verdicts = |point: &Value| items(&point["expectations"]).iter().map(|entry| entry["verdict"].clone()).collect::<Value>();
    let merged = folder.json(&["merge", "old"]);
    // The expectations are a check, a rate of a metric, and a quantile over operations.
    // The rate has too few seeds to hold.
    assert_eq!(verdicts(&merged["verdicts"][0]), json!(["held", "undecided", "undecided"]));
    assert_eq!(verdicts(&merged["verdicts"][1]), json!(["held", "failed", "undecided"]));
    assert_eq!((&merged["verdict"], &merged["failed"]), (&json!("failed"), &json!(0)));
    for has_scenario in [true, false] {
        let text = folder.run(&["merge", "old"]).with_status(if has_scenario { 1 } else { 3 });
        assert!(text.contains("An earlier release") && text.contains("points: ") == has_scenario, "{text}");
        folder.run(&words("plot old -o f.svg")).success();
        folder.run(&words("report old --out page.html")).success();
        let _ = fs::remove_file(folder.path("old/scenario.toml"));
    }
}

#[test]
fn a_museum_says_in_how_many_seeds_a_bug_was_not_found() {
    let bug = "[[bugs]]\nname = \"harmless\"\nsource = \"none\"\nscenario = \"s.toml\"\n\
        set = { \"network.duplication\" = 0.1 }\nfaults = 0\n";
    let folder = folder_with(&["messages.total > 0"]);
    folder.write("m.toml", format!("schema = 1\nname = \"m\"\nsummary = \"One bug.\"\nsource = \"none\"\nseeds = 2\n\n{bug}"));
    assert_contains(&folder.run(&["table", "m.toml"]).stdout, &["not in 2 seeds"]);
    folder.run(&words("report m.toml --out page.html")).success();
    assert_contains(&folder.read("page.html"), &["not in 2 seeds"]);
}

#[test]
fn a_run_that_holds_names_the_violations_that_were_not_promised() {
    for (command, has_anomaly) in [
        ("run stores/quorum-store-skew", true),
        ("run stores/quorum-store-skew --seeds 3", true),
        ("run stores/quorum-store --seeds 3", false),
    ] {
        let report = common::run(&words(command)).success();
        let anomalies = report.lines().find(|line| line.contains("violated, but not promised"));
        assert_eq!(anomalies.is_some_and(|line| line.contains("nothing-lost")), has_anomaly, "{report}");
    }
}
