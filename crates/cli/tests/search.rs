//! Tests `quorate search`, bounds on rates of events, and tables of searches.

use crate::common::{
    Output, TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, is_thorough, items, sample, words,
};
use serde_json::{Value, json};

/// An update reaches `n` nodes along a tree. Nothing is random, so boundaries and optima are known exactly.
const TREE: &str = r#"schema = 1
name = "tree"
duration = "2s"
nodes = "n"
parameters = { n = 4, latency = "1ms" }
protocol.coordination-pattern = { pattern = "tree", again = false }
network = { latency = "latency", client-latency = "1ms" }
workload.updates = { at = "0s", from = 0 }
"#;

fn tree_with(expectation: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("{TREE}[expect]\ne = \"{expectation}\"\n"))
}

/// Runs `quorate search s.toml` with arguments that `|` separates.
fn search(folder: &TestFolder, arguments: &str) -> Output {
    folder.run(&["search", "s.toml"].into_iter().chain(arguments.split('|')).collect::<Vec<_>>())
}

fn search_json(folder: &TestFolder, arguments: &str) -> Value {
    search(folder, &format!("{arguments}|--format|json")).json()
}

#[track_caller]
fn assert_replays(folder: &TestFolder, trial: &Value) {
    let report = folder.json(&words(trial["command"].as_str().unwrap())[1..]);
    assert_eq!(report["verdict"], trial["verdict"], "{trial}");
    assert_eq!(report["expectations"][0]["observed"], trial["expectations"][0]["observed"]);
}

#[test]
fn every_form_of_expectation_has_the_exact_boundary() {
    // n nodes need 2(n - 1) messages.
    let cases = [
        "messages.total <= 10",
        "max(messages.total) < 12",
        "mean(messages.total) <= 10",
        "mean(messages.total) < 12",
        "p50(messages.total) <= 11",
        "rate(messages.total <= 10) >= 50%",
        "rate(messages.total > 10) < 50% with 90% confidence",
        "rate(messages.total > 10) == 0",
    ];
    for expectation in sample(1, cases) {
        let found = search_json(&tree_with(expectation), "--largest|parameters.n=2..9|--runs|600");
        assert_eq!((&found["finding"], &found["bracket"]), (&json!("between"), &json!([6, 7])), "{expectation}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn durations_and_lists_have_boundaries_in_both_directions() {
    // The tree of four nodes is two hops deep, and the client's link takes 2 ms in all.
    let cases = [
        ("op.latency <= 42ms", "--largest|parameters.latency=1ms..0.1s log", [0.01, 0.010_001]),
        ("op.latency >= 42ms", "--smallest|parameters.latency=0..100ms", [0.009_99, 0.01]),
        ("p99(op.latency, over = operations) <= 43ms", "--largest|parameters.latency=20ms,5ms,10ms", [0.01, 0.02]),
    ];
    for (expectation, question, bracket) in sample(1, cases) {
        let found = search_json(&tree_with(expectation), &format!("{question}|--runs|600|--seeds|16"));
        assert_eq!(found["bracket"], json!(bracket), "{question}");
    }
}

#[test]
#[ignore = "slow: the bound on the width of the bracket needs 600 runs"]
fn a_noisy_boundary_is_bracketed_alike_on_any_threads() {
    let folder = tree_with("rate(pattern.reached == 1) >= 50%");
    let question = "--largest|network.loss=0..1|--runs|600";
    let found = search_json(&folder, &format!("{question}|--threads|1"));
    assert_eq!(found, search_json(&folder, &format!("{question}|--threads|3")));
    // Four messages all arrive in half of the runs at a loss of 0.159.
    let [low, high] = [0, 1].map(|end| found["bracket"][end].as_f64().unwrap());
    assert!(low < 0.159 && 0.159 < high && high - low < 0.3 && found["runs"] == 600, "{found}");
    assert_replays(&folder, &found["holds"]);
    assert_replays(&folder, &found["fails"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn ranges_without_one_boundary_are_reported() {
    let window = "messages.total >= 6\"\nf = \"messages.total <= 12";
    let cases = [
        ("messages.total <= 99", "--largest|parameters.n=2..9", 0, "still hold at parameters.n=9, the end of the range"),
        ("messages.total <= 1", "--largest|parameters.n=2..9", 1, "already fail at parameters.n=2"),
        (window, "--largest|parameters.n=2..9", 0, "is 7; they do not at 8"),
        (window, "--smallest|parameters.n=2..9", 0, "not monotone: the expectations also fail at 8"),
        ("messages.total <= 99", "--smallest|protocol.coordination-pattern.branching=0..4", 0, "is 1; they do not at 0"),
    ];
    for (expectation, question, status, message) in sample(2, cases) {
        let output = search(&tree_with(expectation), &format!("{question}|--runs|300"));
        assert_eq!(output.status, status, "{}{}", output.stdout, output.stderr);
        assert_contains(&collapse_whitespace(&output.stdout), &[message]);
        assert_fits_80_columns(&output.stdout);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_method_tunes_within_its_budget_and_confirms_on_fresh_seeds() {
    let folder = tree_with("messages.total <= 10");
    for method in sample(1, ["racing", "annealing", "genetic", "swarm", "ants", "random", "grid"]) {
        // A scenario without nodes is invalid.
        let question = format!(
            "--vary|parameters.n=0..9|--vary|parameters.latency=1ms..9ms|--maximise|op.latency|--runs|200|--method|{method}"
        );
        let found = search_json(&folder, &format!("{question}|--threads|1"));
        let best = &found["best"];
        assert!(found["verdict"] == "held" && found["runs"].as_u64() <= Some(200) && best["first_seed"] == 1_001, "{found}");
        // The longest latency that the expectation allows is 38 ms, with 4 to 6 nodes.
        assert!((0.028..0.038_1).contains(&found["value"].as_f64().unwrap()), "{found}");
        if is_thorough() {
            assert_eq!(found, search_json(&folder, &format!("{question}|--threads|3")));
        }
        assert_replays(&folder, best);
    }
}

#[test]
fn few_combinations_are_all_tried() {
    let question = "--vary|parameters.n=0..7|--vary|protocol.coordination-pattern.pattern=mesh,master|--runs|200";
    let found = search_json(&tree_with("pattern.busiest >= 8"), &format!("{question}|--minimise|messages.total"));
    assert_eq!(found["best"]["set"], json!({ "parameters.n": "5", "protocol.coordination-pattern.pattern": "master" }));
    assert_eq!([&found["exhaustive"], &found["settings"], &found["invalid_settings"]], [&json!(true), &json!(16), &json!(2)]);
    let output = search(&tree_with("messages.total >= 99"), &format!("{question}|--minimise|messages.total"));
    assert!(output.status == 1 && output.stdout.contains("no setting was found"), "{}", output.stdout);
    assert_fits_80_columns(&output.stdout);
}

#[test]
fn runs_without_the_measure_count_as_the_worst_case() {
    // The measure rewards loss, so loss would win if only the runs that finish counted.
    let question = "--vary|parameters.p=0,0.3|--set|network.loss=p|--minimise|pattern.time_known - p * 1s|--runs|300";
    assert_eq!(search_json(&tree_with("events.total <= 999"), question)["best"]["numbers"]["parameters.p"], 0);
}

#[test]
fn wrong_questions_are_explained() {
    let folder = tree_with("messages.total <= 10");
    let cases = [
        ("--runs|100", "--largest"),
        ("--minimise|messages.total", "--vary"),
        ("--largest|network.loss", "write KEY=LOW..HIGH"),
        ("--largest|network.loss=0.1", "this is a single value"),
        ("--largest|network.loss=0.2..0.1", "write the smaller value first"),
        ("--largest|network.loss=0..1 log", "start above 0"),
        ("--largest|parameters.latency=1..2s", "give both ends a unit"),
        ("--largest|network.los=0..1", "did you mean \"loss\"?"),
        ("--largest|seed=0..9", "use --seed"),
        ("--largest|network.loss=0..1|--set|network.loss=0", "both searched and in --set"),
        ("--largest|network.loss=0..1|--seeds|5000", "needs --runs 20000"),
        ("--largest|network.loss=0..1|--seed|18446744073709551615", "choose a smaller one"),
        ("--largest|network.loss=0..1|--set|expect.e=mean(messages.total) == 6", "has no boundary"),
        ("--vary|parameters.n=2..9|--minimise|messages.totl", "did you mean \"messages.total\"?"),
        ("--vary|parameters.n=2..9|--minimise|parameters.n", "use --smallest or --largest"),
    ];
    for (arguments, message) in sample(5, cases) {
        check(&search(&folder, arguments), 2, &[message]);
    }
}

#[test]
fn events_are_bounded_as_a_rate_in_simulated_time() {
    // Each run has 6 messages in 2 s. The limits of the counts are those of the chi-squared distribution.
    let cases = [
        ("rate(messages.total) <= 3/s", 1, "held", 10_800, [2.2019, 13.0595]),
        ("rate(messages.total) < 3/s", 5, "failed", 10_800, [20.2409, 42.8269]),
        ("rate(messages(role = protocol)) < 4/s with 95% confidence", 5, "undecided", 10_800, [20.2409, 42.8269]),
        ("rate(messages.total) > 2/s with 95% confidence", 200, "held", 10_800, [1_133.056, 1_269.868]),
        ("rate(messages.dropped) < 1/h with 95% confidence", 5, "undecided", 0, [0.0, 3.6889]),
        ("rate(messages.dropped) < 30/min with 95% confidence", 5, "held", 0, [0.0, 3.6889]),
    ];
    for (expectation, seeds, verdict, value, limits) in sample(1, cases) {
        let folder = tree_with(expectation);
        let report = folder.json(&words(&format!("run s.toml --seeds {seeds}")));
        let judged = &report["expectations"][0];
        assert_eq!((&judged["verdict"], &judged["value"]), (&json!(verdict), &json!(value)), "{judged}");
        for (end, limit) in items(&judged["interval"]).iter().zip(limits) {
            let count = end.as_f64().unwrap() * f64::from(seeds) / 1_800.0;
            assert!((count - limit).abs() <= 1e-4 * limit, "{expectation}: {count} for {limit}");
        }
        assert_eq!(
            folder.run(&words(&format!("check s.toml --seeds {seeds}"))).status,
            folder.run(&words(&format!("run s.toml --seeds {seeds}"))).status
        );
        if cfg!(feature = "parquet") {
            folder.run(&words(&format!("sweep s.toml --seeds {seeds} --out out"))).success();
            assert_eq!(folder.json(&["merge", "out"])["verdicts"][0]["expectations"], report["expectations"]);
        }
    }
    check(&tree_with("rate(op.latency) < 1/h").run(&["run", "s.toml"]), 2, &["does not count events"]);
    check(&tree_with("messages.total < 1/h").run(&["run", "s.toml"]), 2, &["write rate(messages.total) < 1/h"]);
}

#[test]
fn only_elections_without_a_fault_are_needless() {
    let metrics = |sets: &str| {
        let report =
            TestFolder::new().json(&words(&format!("run raft/timeout --set duration=20s --set faults[0].at=10s {sets}")));
        ["raft.elections", "raft.needless_elections"].map(|name| report["metrics"][name].as_u64().unwrap())
    };
    assert_eq!(metrics("--set network.loss=0"), [2, 0]);
    let [elections, needless] = metrics("--set parameters.timeout=120ms");
    assert!(needless > 0 && (1..=2).contains(&(elections - needless)), "{needless} of {elections}");
}

#[test]
fn a_table_compares_methods() {
    let folder = tree_with("messages.total <= 10");
    let table = r#"schema = 1
name = "t"
summary = "Two methods."
source = "None"
answer = "{mean rank | a} and {r | b}"
scenario = "s.toml"
seeds = 2
columns = [{ name = "a", method = "grid" }, { name = "b", method = "swarm" }]
rows = [{ name = "r", measure = "messages.total", search = { vary = ["parameters.n=2..9"], runs = 100, goal = "maximise" } }]
"#;
    folder.write("t.toml", table);
    assert_eq!(folder.json(&["table", "t.toml"])["answer"], "1.5 and 10");
    folder.write("t.toml", table.replace("2..9", "9..2"));
    check(&folder.run(&["table", "t.toml"]), 2, &["write the smaller value first"]);
}
