//! Tests cases, tables of points and comparisons. The expected values are computed here, from plain runs.

use crate::common::{Output, TestFolder, assert_contains, check, collapse_whitespace, effort, items, root, sample, words};
use serde_json::{Value, json};

const PLAIN: &str = r#"schema = 2
name = "small"
duration = "2s"
until = "converged"
nodes = 6
protocol.gossip = { mode = "push", fanout = 1, interval = "50ms" }
network = { latency = { uniform = ["1ms", "9ms"] }, loss = 0.05 }
workload.updates = { at = "10ms", from = 0 }
ci.seeds = 12
"#;
const CASES: &str = "cases.quick = {}\ncases.slow-4.protocol.gossip.interval = \"200ms\"\n";

/// Has `plain.toml`, and `cases.toml` with these further lines.
fn folder(lines: &str) -> TestFolder {
    let folder = TestFolder::with("plain.toml", PLAIN);
    folder.write("cases.toml", format!("{PLAIN}{CASES}{lines}"));
    folder
}

fn run(folder: &TestFolder, line: &str) -> Output {
    folder.run(&words(line))
}

fn document(folder: &TestFolder, line: &str) -> Value {
    serde_json::from_str(&run(folder, &format!("{line} --format json")).stdout).unwrap()
}

fn values(folder: &TestFolder, set: &str, metric: &str) -> Vec<f64> {
    run(folder, &format!("run plain.toml --seeds 12 --set {set} --out {set}")).success();
    let value = |line: &str| serde_json::from_str::<Value>(line).unwrap()["metrics"][metric].as_f64().unwrap();
    folder.read(&format!("{set}/runs.jsonl")).lines().map(value).collect()
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// Half the width of Student's interval for twelve values.
fn reach(values: &[f64]) -> f64 {
    2.200_985_160_1 * (values.iter().map(|value| (value - mean(values)) * (value - mean(values))).sum::<f64>() / 132.0).sqrt()
}

#[track_caller]
fn assert_near(found: &Value, expected: f64) {
    assert!((found.as_f64().unwrap() - expected).abs() <= 1e-6 * expected.abs(), "{found} is not {expected}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_table_has_the_means_of_plain_runs_in_every_format() {
    let (folder, grid) = (folder(""), "plain.toml --vary nodes=3,5 --columns messages.total");
    let (messages, table) = (values(&folder, "nodes=5", "messages.total"), document(&folder, &format!("run {grid}")));
    let cell = &table["table"]["rows"][1]["values"]["messages.total"];
    assert_near(&cell["value"], mean(&messages));
    assert_near(&cell["interval"][1], mean(&messages) + reach(&messages));
    let row = format!("\n5,{},", mean(&messages));
    for (format, part) in
        sample(2, [("csv", &*row), ("md", "| nodes | messages"), ("text", "  nodes  messages.total"), ("latex", "\\toprule")])
    {
        assert_contains(&run(&folder, &format!("run {grid} --format {format}")).success(), &[part]);
        if cfg!(feature = "parquet") {
            assert_contains(&run(&folder, &format!("sweep {grid} --format {format}")).success(), &[part]);
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_failing_point_is_a_test_case_with_the_verdict_of_a_plain_check() {
    let (folder, bound) = (folder(""), "--set expect.few=messages.total<=20");
    let plain = document(&folder, &format!("check plain.toml {bound} --all --set nodes=12"));
    let varied = document(&folder, &format!("check plain.toml {bound} --vary nodes=2,12"));
    for field in ["cases", "digest", "verdict"] {
        assert_eq!(varied["files"][1][field], plain["files"][0][field]);
    }
    assert_eq!(varied["files"][0]["verdict"], "held");
    let output = run(&folder, &format!("run plain.toml {bound} --vary nodes=2,12 --junit out.xml"));
    assert_eq!(output.status, 1);
    assert_contains(&output.stdout, &["failed: few", "replay: quorate run plain.toml --seed", "--set nodes=12"]);
    assert_contains(&folder.read("out.xml"), &["[nodes=12] messages.total&lt;=20", "failures=\"1\""]);
}

#[test]
fn a_case_is_its_overrides() {
    for (case, sets) in [
        ("protocol.gossip = { fanout = 2 }", "protocol.gossip.fanout=2"),
        ("protocol = 'raft'", "protocol=raft"),
        ("protocol.raft.heartbeat = '20ms'", "protocol=raft --set protocol.raft.heartbeat=20ms"),
        ("network.latency.exponential.mean = '3ms'", "network.latency={exponential={mean='3ms'}}"),
        ("'network.latency.uniform[1]' = '20ms'", "network.latency.uniform[1]=20ms"),
    ] {
        let folder = folder(&format!("[cases.own]\nnodes = 9\n{case}"));
        let shown = |line: &str| document(&folder, &format!("show {line} --set nodes=3"));
        assert_eq!(shown("cases.toml --case own"), shown(&format!("plain.toml --set {sets}")), "{case}");
    }
}

#[test]
fn the_copy_of_a_case_runs_alone() {
    let folder = folder("expect.x = 'convergence.time of quick < slow-4'");
    folder.write("copy.toml", run(&folder, "show cases.toml --case slow-4").success());
    assert_eq!(document(&folder, "run copy.toml")["digest"], document(&folder, "run cases.toml --case slow-4")["digest"]);
    assert_contains(&run(&folder, "check cases.toml --case quick").success(), &["not compared", "it needs the case slow-4"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_comparison_holds_fails_or_is_undecided() {
    let folder = folder(
        "[expect]
        a = 'convergence.time of quick <= slow-4 - 1ms'
        b = 'convergence.time <= 1.1 * quick'
        c = 'p99(convergence.time) of quick <= slow-4'
        d = 'messages(kind = push) of quick == messages.total of quick'",
    );
    let report = document(&folder, "run cases.toml");
    let [a, c, d, b] = items(&report["comparisons"]) else { panic!("{report}") };
    assert_eq!([a, b, c, d].map(|one| &one["verdict"]), ["held", "failed", "undecided", "held"]);
    assert_eq!((&c["seeds_needed"], &report["verdict"]), (&json!(368), &json!("failed")));
    let [quick, slow] =
        ["50ms", "200ms"].map(|it| values(&folder, &format!("protocol.gossip.interval={it}"), "convergence.time"));
    assert_near(&b["before"], mean(&quick));
    assert_near(&b["after"], mean(&slow));
    // The skew widens one end of the paired interval.
    let differences: Vec<f64> = quick.iter().zip(&slow).map(|(quick, slow)| quick - slow).collect();
    let ends = [0, 1].map(|end| (a["difference_interval"][end].as_f64().unwrap() - mean(&differences)).abs());
    assert_near(&ends[0].min(ends[1]).into(), reach(&differences));
    let miss = |index: &usize| slow[*index] - 1.1 * quick[*index];
    assert_eq!(b["worst_seed"], (0..12).max_by(|one, other| miss(one).total_cmp(&miss(other))).unwrap() + 1);
    let replay = items(&report["points"][1]["cases"]).last().unwrap()["worst"]["replay"].as_str().unwrap();
    let (command, bound) = replay.trim_start_matches("quorate ").split_once(" '").unwrap();
    assert_eq!(folder.run(&[words(command), vec![bound.trim_end_matches('\'')]].concat()).status, 1, "{replay}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn shares_that_agree_in_a_few_seeds_prove_nothing() {
    let folder = folder("expect.x = 'rate(converges) of slow-4 >= quick - 10%'");
    let comparison =
        |seeds: u32| document(&folder, &format!("run cases.toml --set duration=9s --seeds {seeds}"))["comparisons"][0].clone();
    // 0.9 to the power of 36 is the first that is below 2.5 %.
    let few = comparison(8);
    assert_eq!([&few["before"], &few["after"]].map(Value::as_f64), [Some(1.0); 2]);
    assert_eq!((&few["verdict"], &few["seeds_needed"]), (&json!("undecided"), &json!(36)));
    assert_eq!(comparison(36)["verdict"], "held");
    folder.write("same.toml", format!("{PLAIN}expect.x = 'rate(converges) >= base'"));
    assert_contains(&run(&folder, "check same.toml --against plain.toml").success(), &["identical"]);
}

#[test]
fn the_totals_count_what_was_not_compared() {
    let folder = folder("");
    folder.write("renamed.toml", folder.read("cases.toml").replace("slow-4", "slow"));
    let output = run(&folder, "check renamed.toml --against cases.toml --seeds 6");
    assert_contains(&output.with_status(3), &["0 failed, 1 undecided, 1 not compared"]);
}

#[test]
fn provisos_apply_to_comparisons_and_cases() {
    let folder = folder(
        "expect.x = 'bytes.total of slow-4 > 9 * quick if nodes > 3'\nexpect.y = 'bytes.total > 1B if unchanged except nodes'",
    );
    let report = document(&folder, "run cases.toml --vary nodes=3,4");
    let describe = |point: &Value| json!([point["verdict"], point["not_applied"].as_array().map_or(0, Vec::len)]);
    assert_eq!(
        items(&report["points"]).iter().map(describe).collect::<Value>(),
        json!([["held", 0], ["held", 2], ["held", 0], ["failed", 1]])
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn runs_that_never_converge_do_not_flatter_their_case() {
    for (end, statistic, expected) in [("20ms", "mean", "failed"), ("20ms", "median", "failed"), ("250ms", "mean", "undecided")] {
        let folder = folder(&format!(
            "cases.cut.faults = [{{ at = '{end}', pause = 'all' }}]\nexpect.x = '{statistic}(convergence.time) of cut <= 2 * quick'"
        ));
        let comparison = &document(&folder, "run cases.toml --vary case=quick,cut")["comparisons"][0];
        assert_eq!(comparison["verdict"], expected, "{comparison}");
    }
}

#[test]
fn mistakes_in_cases_and_comparisons_are_explained() {
    let mistakes = [
        ("expect.x = 'bytes.total of quik < slow-4'", "did you mean \"quick\""),
        ("expect.x = 'bytes.total of slow-4 < quik'", "did you mean \"quick\""),
        ("expect.x = 'bytes.totl of slow-4 < quick'", "did you mean \"bytes.total\""),
        ("expect.x = 'messages.total <= quick + 10%'", "multiply by 1.1"),
        ("expect.x = 'messages.total <= quick ^ 2'", "a multiple of one case"),
        ("expect.x = 'messages.total of quick <= 10'", "[cases.quick.expect]"),
        ("expect.x = 'messages.total of quick <= quick'", "with itself"),
        ("cases.fanout = {}\nexpect.x = 'messages.total <= 9 * fanout'", "both a case and a value"),
        ("cases.own.seed = 4", "all cases share this key"),
        ("cases.own.network.los = 0.1", "did you mean \"loss\""),
        ("experiment.vary.nodes = 3", "such as [3, 5, 9]"),
    ];
    for (lines, message) in mistakes {
        check(&run(&folder(lines), "validate cases.toml"), 2, &[message]);
    }
    check(&run(&folder(""), "check cases.toml --set cases.quik.nodes=3"), 2, &["did you mean \"quick\""]);
    check(&run(&folder(""), "trace cases.toml"), 2, &["--case quick"]);
    check(&run(&folder(""), "run cases.toml --case slow"), 2, &["among quick, slow-4"]);
}

#[test]
#[cfg(feature = "parquet")]
#[ignore = "slow unless the command is optimised"]
fn sweeps_figures_and_pages_need_no_flags_and_show_comparisons() {
    let folder = folder("experiment.vary.nodes = [3, 4]\nexpect.soon = 'convergence.time of slow-4 <= quick'");
    assert_contains(
        &run(&folder, "sweep cases.toml").with_status(1),
        &["nodes=4 case=slow-4: failed", "points: 2 held, 2 failed"],
    );
    assert_contains(&run(&folder, "plot cases-sweep").success(), &[">slow-4<", "failed: soon"]);
    assert_eq!(run(&folder, "report cases.toml --out page.html").status, 1);
    assert_contains(&folder.read("page.html"), &["<h2>Comparisons</h2>"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_stored_base_gives_the_verdicts_of_its_scenario() {
    let folder = folder("");
    run(&folder, "run plain.toml --seeds 12 --out bases/plain").success();
    let slower = "--set protocol.gossip.interval=200ms --summary out.md";
    let [stored, written] =
        ["bases", "plain.toml"].map(|base| document(&folder, &format!("check plain.toml --against {base} {slower}")));
    let comparisons = &stored["experiments"][0]["comparisons"];
    // A number that was read from JSON may differ in its last bit.
    let observed =
        |report: &Value| Vec::from_iter(items(&report["files"][0]["cases"]).iter().map(|case| case["observed"].clone()));
    assert_eq!(observed(&stored), observed(&written));
    let propagation = items(comparisons).iter().find(|row| row["text"] == "propagation.max <= 1.1 * base");
    assert_eq!(propagation.unwrap()["verdict"], "failed");
    assert_contains(&folder.read("out.md"), &["| before | after | change |"]);
    run(&folder, "check plain.toml --against bases/plain --margin 0% --set expect.x=p99(convergence.time)<=base").success();
    crate::common::assert_says(
        &run(&folder, "check plain.toml --against bases --vary nodes=3,4"),
        3,
        &["the base does not vary nodes"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_check_says_how_it_differs_from_its_base_and_has_a_page() {
    let folder = folder("");
    run(&folder, "run plain.toml --seeds 12 --out bases/plain --set protocol.gossip.interval=20ms").success();
    let output = run(&folder, "check . --against bases --seeds 8 --report pages");
    assert_eq!(output.status, 1, "{}", output.stderr);
    assert_contains(&output.stdout, &["Changed from the base: protocol.gossip.interval 20ms -> 50ms.", "NOTE not compared"]);
    assert_contains(&folder.read("pages/01-small.html"), &["1.1 * base"]);
    assert_contains(&run(&folder, "check plain.toml --against plain.toml").success(), &["Every run is identical"]);
    check(&run(&folder, "check plain.toml --against bases --margin 5"), 2, &["write 5%"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_search_does_not_pass_comparisons_that_it_cannot_judge() {
    let output =
        run(&folder("expect.x = 'bytes.total of quick < slow-4'"), "search cases.toml --case quick --largest nodes=3..5");
    check(&output, 2, &["which a search does not judge"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_measure_that_the_base_lacks_is_measured_or_undecided() {
    let folder = folder("measures.early = 'messages(kind = push) / nodes'\nexpect.x = 'early of quick == base'");
    run(&folder, "run plain.toml --seeds 12 --out stored").success();
    let statuses =
        ["plain.toml", "stored"].map(|base| run(&folder, &format!("check cases.toml --case quick --against {base}")).status);
    assert_eq!(statuses, [0, 3]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_check_that_newly_fails_is_a_regression() {
    let (folder, scenario) = (TestFolder::new(), "gossip/clock-skew --seeds 4");
    run(&folder, &format!("run {scenario} --out a")).success();
    run(&folder, &format!("run {scenario} --out b --set variant=wall-clock"));
    let output = run(&folder, "diff a b --margin 10%");
    assert_eq!(output.status, 1);
    assert_contains(&output.stdout, &["2 regression", "REGRESSION no-lost-update is violated in 1 of 4 runs", "first seed 4"]);
    assert_eq!(["diff b a", "diff b b"].map(|line| run(&folder, line).status), [3, 0]);
    let checked = run(&folder, &format!("check {scenario} --against a --set variant=wall-clock"));
    assert_eq!((checked.status, checked.stdout.matches("FAIL converges").count()), (1, 1), "{}", checked.stdout);
    let checked = run(&folder, &format!("check {scenario} --against a --set variant=wall-clock --format json"));
    assert_contains(&checked.stdout, &["no check newly fails", "converges in 1 of 4", "; no-lost-update in 1 of 4 runs"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn diff_does_not_pass_if_its_seeds_could_show_no_regression() {
    let folder = folder("");
    run(&folder, "run plain.toml --seeds 8 --out a").success();
    run(&folder, "run plain.toml --seeds 8 --out b --set network.loss=0.5");
    let output = run(&folder, "diff a b");
    assert_eq!(output.status, 3);
    assert_contains(&output.stdout, &["too few seeds"]);
    assert_eq!(run(&folder, "diff a b --metric messages.dropped").status, 1);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn diff_says_what_it_cannot_decide() {
    let (folder, slower) = (folder(""), "--set network.loss=0.15");
    run(&folder, "run plain.toml --seeds 12 --out a").success();
    run(&folder, &format!("run plain.toml --seeds 12 --out b {slower}")).success();
    for (margin, verdict) in [("10%", "undecided"), ("500%", "same")] {
        let report = document(&folder, &format!("diff a b --margin {margin}"));
        let time = &report["points"][0]["metrics"][0];
        assert_eq!([&time["metric"], &time["finding"], &time["verdict"]], ["convergence.time", "same", verdict]);
    }
    assert_contains(&run(&folder, "diff a b --margin 10%").success(), &["undecided  convergence.time", "seeds would decide"]);
    assert_eq!(run(&folder, &format!("check plain.toml --against a {slower}")).status, 3);
    check(&run(&folder, "diff plain.toml cases.toml"), 2, &["quorate check cases.toml --against plain.toml"]);
}

#[test]
fn diff_does_not_judge_rounds_of_different_lengths() {
    let folder = folder("");
    run(&folder, "run plain.toml --seeds 12 --out a --set protocol.gossip.fanout=5 --set protocol.gossip.interval=500ms")
        .success();
    run(&folder, "run plain.toml --seeds 12 --out b").success();
    assert_contains(&run(&folder, "diff a b --metric convergence.rounds").success(), &["OTHER", "the rounds differ in length"]);
}

#[test]
fn the_examples_are_short_and_the_manual_shows_their_results() {
    let manual = std::fs::read_to_string(root().join("docs/how-to/ci.md")).unwrap();
    for (command, name) in [("run", "total-order.toml"), ("check", "push-pull.toml"), ("plot", "deltas.toml")] {
        let text = std::fs::read_to_string(root().join("examples/comparisons").join(name)).unwrap();
        assert!(text.lines().count() <= 25);
        let output = TestFolder::with(name, text).run(&[effort("validate", command), name]).success();
        if let Some(row) = output.lines().find(|line| line.contains(" % [")) {
            assert_contains(&collapse_whitespace(&manual), &[&collapse_whitespace(row)]);
        }
    }
}
