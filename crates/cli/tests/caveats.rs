//! Tests that a value over many runs is the same in every command, and says what it leaves out.

use crate::common::{TestFolder, assert_contains, collapse_whitespace, items, sample, words};
use serde_json::Value;

/// Some runs are paused before they converge, and in some, node 5 receives nothing after 280ms.
const SOME: &str = r#"schema = 2
name = "some"
duration = "330ms"
nodes = 16
seed = 101
protocol.gossip = { mode = "push", fanout = 1, interval = "50ms" }
network.latency = { uniform = ["1ms", "20ms"] }
workload.updates = { at = "10ms", from = 0 }
faults = [{ at = "280ms", when = { received = "push", by = 5 }, for = "1ms", pause = "there" }, { at = "329999us", pause = "all" }]
"#;

/// 19 of the first 40 runs never converge.
const SPREAD: &str = r#"schema = 1
name = "spread"
duration = "5s"
nodes = 100
protocol.gossip = { mode = "push", fanout = 3, interval = "1s" }
network.latency = { lognormal = { median = "5ms", p99 = "40ms" } }
workload.updates = { at = "1500ms", from = 0 }
faults = [{ at = "4999999us", pause = "all" }]
"#;

/// The longer timeouts elect the first leader only after its crash is due.
const FAILOVER: &str = r#"schema = 2
name = "failover"
duration = "20s"
nodes = 3
protocol.raft = { election-min = "timeout", election-max = "2 * timeout" }
faults = [{ at = "1200ms", crash = "leader" }]
workload.updates = { at = "15s", from = "all", timeout = "2s" }
parameters.timeout = "150ms"
cases.quick.parameters.timeout = "150ms"
cases.etcd.parameters.timeout = "1s"
cases.slow.parameters.timeout = "2s"
expect.back = "mean(leader.recovery) <= 1s"
"#;

/// The time is infinite if the run did not converge.
struct Run {
    time: f64,
    messages: f64,
}

fn mean(values: &[f64]) -> f64 {
    let finite: Vec<f64> = values.iter().copied().filter(|value| value.is_finite()).collect();
    finite.iter().sum::<f64>() / finite.len() as f64
}

fn deviation(values: &[f64]) -> f64 {
    let squares = values.iter().filter(|value| value.is_finite()).map(|value| (value - mean(values)) * (value - mean(values)));
    (squares.clone().sum::<f64>() / (squares.count() - 1) as f64).sqrt()
}

/// The value with this rank among eight.
fn rank<const RANK: usize>(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[RANK - 1]
}

fn range(values: &[f64]) -> f64 {
    rank::<8>(values) - rank::<1>(values)
}

/// A text, a bound on it unless `[expect]` refuses the text, its statistic, and its value in one run.
type Case = (&'static str, &'static str, fn(&[f64]) -> f64, fn(&Run) -> f64);

const CASES: [Case; 40] = [
    ("mean(convergence.time)", "1s", mean, |run| run.time),
    ("convergence.time / 2", "", mean, |run| run.time / 2.0),
    ("min(convergence.time)", "1s", rank::<1>, |run| run.time),
    ("p25(convergence.time)", "1s", rank::<2>, |run| run.time),
    ("median(convergence.time)", "1s", rank::<4>, |run| run.time),
    ("p75(convergence.time)", "1s", rank::<6>, |run| run.time),
    ("p90(convergence.time)", "1s", rank::<8>, |run| run.time),
    ("p99(convergence.time)", "1s", rank::<8>, |run| run.time),
    ("max(convergence.time)", "1s", rank::<8>, |run| run.time),
    ("stddev(convergence.time)", "1s", deviation, |run| run.time),
    ("mean(2 * convergence.time)", "1s", mean, |run| 2.0 * run.time),
    ("p25(convergence.time + 1s)", "9s", rank::<2>, |run| run.time + 1.0),
    ("p90(convergence.time + 1s)", "9s", rank::<8>, |run| run.time + 1.0),
    ("median(1s / convergence.time)", "9", rank::<4>, |run| 1.0 / run.time),
    ("p25(convergence.time / 1ms)", "999", rank::<2>, |run| run.time * 1e3),
    ("mean(convergence.time * messages.total)", "99s", mean, |run| run.time * run.messages),
    ("p90(max(convergence.time, 250ms))", "1s", rank::<8>, |run| run.time.max(0.25)),
    ("mean(min(convergence.time, 250ms))", "1s", mean, |run| run.time.min(0.25)),
    ("rate(convergence.time <= 280ms)", "1", mean, |run| (run.time <= 0.28).into()),
    ("rate(280ms >= convergence.time)", "1", mean, |run| (run.time <= 0.28).into()),
    ("rate(convergence.time > 280ms)", "1", mean, |run| (run.time > 0.28).into()),
    ("rate(2 * convergence.time < 600ms)", "1", mean, |run| (run.time < 0.3).into()),
    ("rate(convergence.rounds > 99)", "1", mean, |run| run.time.is_infinite().into()),
    ("rate(converges)", "1", mean, |run| run.time.is_finite().into()),
    ("rate(converges and messages.total > 55)", "1", mean, |run| (run.time.is_finite() && run.messages > 55.0).into()),
    ("rate(convergence.time < 1s or messages.total > 55)", "1", mean, |run| (run.time < 1.0 || run.messages > 55.0).into()),
    ("rate(messages.total > 55)", "1", mean, |run| (run.messages > 55.0).into()),
    ("mean(messages.total)", "999", mean, |run| run.messages),
    ("messages.total / nodes", "", mean, |run| run.messages / 16.0),
    ("min(messages.total)", "999", rank::<1>, |run| run.messages),
    ("p75(messages.total)", "999", rank::<6>, |run| run.messages),
    ("max(messages.total)", "999", rank::<8>, |run| run.messages),
    ("stddev(messages.total)", "999", deviation, |run| run.messages),
    ("max(messages.total / nodes)", "999", rank::<8>, |run| run.messages / 16.0),
    ("mean(max(messages.total, 55))", "999", mean, |run| run.messages.max(55.0)),
    ("max(messages.total) / nodes", "999", rank::<8>, |run| run.messages / 16.0),
    ("2 * min(messages.total)", "999", rank::<1>, |run| 2.0 * run.messages),
    ("max(messages.total) - min(messages.total)", "", range, |run| run.messages),
    ("min(convergence.time) + 1s", "", rank::<1>, |run| run.time + 1.0),
    ("2 * max(convergence.time)", "9s", rank::<8>, |run| 2.0 * run.time),
];

/// Appends arguments that may contain spaces.
fn command<'a>(line: &'a str, arguments: &[&'a str]) -> Vec<&'a str> {
    [&words(line)[..], arguments].concat()
}

fn table_of(scenario: &str, seeds: u32, texts: &[&str]) -> String {
    let rows: String = texts.iter().map(|text| format!("{{ name = '{text}', measure = '{text}' }}, ")).collect();
    format!("schema = 2\nname = 't'\nsummary = 's'\nsource = 's'\nscenario = '{scenario}'\nseeds = {seeds}\n")
        + &format!("columns = [{{ name = 'a' }}]\nrows = [{rows}]")
}

/// The cells of a column of the CSV of a figure, which has no quotes.
fn column_of(csv: &str, name: &str) -> Vec<String> {
    let index = csv.lines().next().unwrap().split(',').position(|heading| heading == name).unwrap();
    csv.lines().skip(1).map(|line| line.split(',').nth(index).unwrap().to_string()).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn all_commands_give_the_same_value_and_caveats() {
    let folder = TestFolder::with("s.toml", SOME);
    folder.run(&words("run s.toml --seeds 8 --out runs"));
    let stored: Vec<Value> = folder.read("runs/runs.jsonl").lines().map(|line| line.parse().unwrap()).collect();
    let metric = |run: &Value, name: &str| run["metrics"][name].as_f64().unwrap_or(f64::INFINITY);
    let runs = Vec::from_iter(
        stored.iter().map(|run| Run { time: metric(run, "convergence.time"), messages: metric(run, "messages.total") }),
    );
    let is_idle = |seed: &u64| folder.json(&words(&format!("run s.toml --seed {seed}")))["faults"][0]["struck"] == false;
    let (idle, unfinished) = ((101..109).filter(is_idle).count(), runs.iter().filter(|run| run.time.is_infinite()).count());
    assert!((1..8).contains(&idle) && (2..6).contains(&unfinished), "{idle} and {unfinished} runs");
    let caveat = format!("in {idle} of 8 runs, a planned fault had no effect");

    let (texts, bounded) = (CASES.map(|case| case.0), Vec::from_iter(CASES.iter().filter(|case| !case.1.is_empty())));
    let (list, expectations) = (texts.join(", "), bounded.iter().zip(0..));
    let expectations: String =
        expectations.map(|(case, index)| format!("expect.e{index} = '{} <= {}'\n", case.0, case.1)).collect();
    folder.write("bounded.toml", format!("{SOME}{expectations}"));
    folder.write("table.toml", table_of("s.toml", 8, &texts));
    let check = folder.json(&words("check bounded.toml --seeds 8 --all"));
    let table = folder.json(&words("table table.toml"));
    let columns = folder.json(&command("check s.toml --seeds 8 --columns", &[&list]));
    folder.run(&command("sweep s.toml --vary ci.seeds=1 --seeds 8 --out sweep --columns", &[&list]));
    let merge = folder.json(&command("merge sweep --columns", &[&list]));
    let diff = folder.json(&command("diff sweep sweep --metric", &[&list]));

    for (index, (text, _, statistic, value)) in sample(6, CASES.into_iter().enumerate()) {
        let expected = statistic(&runs.iter().map(value).collect::<Vec<_>>());
        let estimate = &table["rows"][index]["cells"][0]["estimate"];
        let number = if estimate["is"] == "never" { f64::INFINITY } else { estimate["value"].as_f64().unwrap() };
        assert!(number == expected || (number / expected - 1.0).abs() < 1e-9, "{text}: {estimate}, not {expected}");
        assert_contains(&estimate["caveats"].to_string(), &[&caveat]);

        let in_table =
            |table: &Value| table["rows"][0]["values"][table["columns"][index]["name"].as_str().unwrap()]["estimate"].clone();
        let compared = items(&diff["points"][0]["metrics"]).iter().find(|metric| metric["metric"] == text).unwrap();
        let search = folder.json(&command("search s.toml --vary ci.seeds=1,2 --runs 100 --seed 1 --minimise", &[text]));
        let mut others = vec![
            ("--columns", in_table(&columns["experiments"][0]["table"])),
            ("merge", in_table(&merge["table"])),
            ("diff", compared["estimate_after"].clone()),
            ("search", search["estimate"].clone()),
        ];
        let case = bounded.iter().position(|case| case.0 == text);
        others.extend(case.map(|case| ("check", check["files"][0]["cases"][case]["estimate"].clone())));
        for (place, other) in others {
            for key in ["is", "text", "exceeds", "runs", "unfinished", "undefined", "caveats"] {
                // A run goes on until its wait has missed a bound.
                let has_waited_longer = place == "check" && estimate["is"] == "never" && ["text", "exceeds"].contains(&key);
                assert!(has_waited_longer || other[key] == estimate[key], "{key} of {text} in {place}: {other}, not {estimate}");
            }
        }

        folder.run(&command("plot sweep --out y.svg --data y.csv --y", &[text])).success();
        let cell = |name: &str| column_of(&folder.read("y.csv"), name).remove(0);
        match cell("y").parse::<f64>() {
            Ok(y) => assert!(y == expected || (y / expected - 1.0).abs() < 1e-9, "{text} is {y}, not {expected}"),
            Err(_) => assert_contains(&cell("caveats"), &["unfinished; and left out"]),
        }
        assert_eq!(cell("unfinished"), estimate["unfinished"].to_string(), "{text}");
        assert_contains(&cell("caveats"), &[&caveat.replace(',', ";")]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn unfinished_runs_rank_above_every_number() {
    let folder = TestFolder::with("s.toml", SPREAD);
    let texts = ["max(messages.total) / nodes", "p90(convergence.time)", "rate(converges)", "convergence.time"];
    folder.write("table.toml", table_of("s.toml", 40, &texts));
    let shown = ["7.95", "> 3.5", "s (19 of 40 unfinished)", " 0.5", "19 of 40 runs unfinished, and left out"];
    for arguments in [words("table table.toml"), command("run s.toml --seeds 40 --columns", &[&texts.join(", ")])] {
        assert_contains(&collapse_whitespace(&folder.run(&arguments).stdout), &shown);
    }
    let cell = folder.json(&words("table table.toml"))["rows"][1]["cells"][0].take();
    assert!(cell["measured"].is_null(), "{cell}");
    assert_eq!(cell["estimate"]["exceeds"], 3.5);

    let svg = folder.run(&words("plot s.toml --seeds 40 --vary nodes=20,100 --y p90(convergence.time) --data y.csv")).success();
    assert_contains(&svg, &["&gt; 3.5"]);
    assert_eq!(["runs", "unfinished", "y"].map(|name| column_of(&folder.read("y.csv"), name).remove(1)), ["40", "19", "inf"]);

    folder.run(&words("sweep s.toml --seeds 40 --vary nodes=100 --out sweep")).success();
    assert_contains(&folder.read("sweep/summary.md"), &["> 3.5s", "19 of 40 runs unfinished"]);
    let summary = folder.read("sweep/summary.csv");
    assert!(summary.lines().any(|line| line.contains(",convergence.time,") && line.ends_with(",inf,false,19,3.5,")), "{summary}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_crash_that_finds_no_leader_is_a_caveat_of_every_output() {
    let folder = TestFolder::with("s.toml", FAILOVER);
    let lines = ["in 22 of 40 runs, a planned fault had no effect", "in 40 of 40 runs, a planned fault had no effect"];
    let checked = folder.run(&words("check s.toml --seeds 40 --junit j.xml --summary m.md"));
    assert_eq!(checked.status, 3, "at one point, the crash strikes in no run");
    assert_contains(&checked.stdout, &["ms*", "0s*"]);
    let merged = folder.run(&words("sweep s.toml --seeds 40 --out sweep")).with_status(3);
    let latex = folder.run(&words("merge sweep --format latex")).with_status(3);
    folder.run(&words("report sweep --out page.html"));
    let files = ["j.xml", "m.md", "sweep/summary.md", "sweep/summary.csv", "sweep/verdicts.csv", "page.html"];
    for text in files.map(|name| folder.read(name)).into_iter().chain([checked.stdout, merged, latex]) {
        assert_contains(&collapse_whitespace(&text), &lines);
    }
    let figure = folder.run(&words("plot sweep --y leader.recovery")).success();
    assert_contains(&figure, &[">*<", "62 of 120"]);
    let verdicts = folder.json(&words("merge sweep"))["verdicts"].take();
    assert_eq!([0, 1, 2].map(|point| verdicts[point]["caveats"][0]["runs"].as_u64()), [None, Some(22), Some(40)]);

    let comparison = ["expect={better='leader.recovery of slow < quick'}"];
    let compared = folder.run(&command("run s.toml --seeds 40 --columns leader.recovery --set", &comparison));
    assert_contains(&collapse_whitespace(&compared.stdout), &[&format!("* after: {}", lines[1])]);

    let late = folder.run(&words("check s.toml --seeds 8 --set faults.0.at=8s --columns leader.recovery"));
    assert!(late.status == 1 && !late.stdout.contains('*'), "{}", late.stdout);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn many_seeds_name_the_triggers_and_steps_without_effect() {
    let trigger = "protocol = 'two-phase-commit'\nfaults = [{ at = '5s', when = { sent = 'prepare' }, crash = 'there' }]\n\
        workload.transactions = { at = '1s', from = 0, updates = 3 }\nexpect.free = 'commit.blocked <= 1s'";
    let step = "protocol = 'raft'\nfirst-leader = 0\nsteps = [{ at = '3s', fire = 'electoin', node = 1 }]\n\
        workload.updates = { at = '5s', from = 0 }\nexpect.calm = 'raft.terms <= 1'";
    for (keys, parts) in
        [(trigger, ["in 4 of 4 runs", "its trigger never fired"]), (step, ["in 4 of 4 runs, a step had no effect", "electoin"])]
    {
        let folder = TestFolder::with("s.toml", format!("schema = 2\nname = 's'\nnodes = 3\nduration = '10s'\n{keys}"));
        for line in ["run s.toml", "run s.toml --full", "check s.toml --all", "run s.toml --vary network.loss=0,0.001"] {
            let output = folder.run(&command(line, &["--seeds", "4"]));
            assert_contains(&collapse_whitespace(&output.stdout), &parts);
        }
    }
}

#[test]
fn a_measure_of_the_duration_warns_of_an_early_end() {
    let scenario = "schema = 2\nname = 's'\nduration = '60s'\nuntil = 'converged'\nnodes = 20\nprotocol.gossip = { mode = 'push' }\n\
        workload.updates = { at = '500ms', from = 0 }\nexpect.cheap = 'bytes.total / nodes / duration <= 10B/s'";
    let folder = TestFolder::with("s.toml", scenario);
    let text = folder.run(&words("check s.toml --seeds 4 --all")).success();
    assert_contains(&text, &["/s*", "in 4 of 4 runs, convergence ended the run before its duration", "time.simulated"]);
    folder.write("s.toml", scenario.replace("/ duration", "/ time.simulated"));
    let exact = folder.run(&words("check s.toml --seeds 4 --all"));
    assert!(exact.status == 1 && !exact.stdout.contains("convergence ended"), "{}", exact.stdout);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_mean_of_only_the_finished_runs_wins_no_comparison() {
    let cases = "cases.few.protocol.gossip.fanout = 1\ncases.many.protocol.gossip.fanout = 1\ncases.many.network.latency = '1ms'\n\
        expect.faster = 'convergence.time of many < few'";
    let folder = TestFolder::with("s.toml", format!("{SOME}{cases}"));
    let comparison = folder.json(&words("check s.toml --seeds 60 --set nodes=12"))["experiments"][0]["comparisons"][0].take();
    assert!(
        comparison["ratio_interval"][1].as_f64().is_some_and(|high| high < 1.0),
        "the complete pairs favour it: {comparison}"
    );
    assert_eq!(comparison["verdict"], "undecided");
    assert_contains(&comparison["remarks"].to_string(), &["wins no comparison"]);
}

#[test]
fn a_rate_is_called_a_share_of_the_runs() {
    let folder = TestFolder::with("s.toml", SOME);
    let latex = folder.run(&command("run s.toml --seeds 6 --format latex --columns", &["rate(convergence.time <= 1s)"])).stdout;
    assert!(latex.contains("share of the runs in which convergence.") && !latex.contains("mean of"), "{latex}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_result_without_notes_is_marked_only_if_its_scenario_has_faults() {
    for (settings, is_marked) in [("faults.0.for=1ms", true), ("faults=[]", false)] {
        let folder = TestFolder::with("s.toml", SOME);
        folder.run(&command("run s.toml --seeds 8 --out new --set", &[settings]));
        let without_notes = |line: &str| {
            let mut run: Value = line.parse().unwrap();
            run.as_object_mut().unwrap().retain(|key, _| key != "caveats" && key != "qualifiers");
            format!("{run}\n")
        };
        folder.write("old/runs.jsonl", folder.read("new/runs.jsonl").lines().map(without_notes).collect::<String>());
        folder.write("old/report.json", folder.read("new/report.json"));
        let compared = folder.json(&words("diff old new --metric max(convergence.time)"))["points"][0]["metrics"][0].take();
        let [before, after] = ["estimate_before", "estimate_after"].map(|side| &compared[side]);
        assert_eq!((&before["is"], &before["unfinished"]), (&after["is"], &after["unfinished"]));
        assert_eq!(before["caveats"].to_string().contains("it is unknown whether all faults"), is_marked, "{before}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_unfinished_maximum_exceeds_every_finished_run() {
    let updates = "workload.updates = { at = '10ms', from = 'all', count = 3, every = '50ms' }\nnetwork.client-latency = { uniform = ['1ms', '200ms'] }";
    let folder = TestFolder::with(
        "s.toml",
        SOME.replace("workload.updates = { at = \"10ms\", from = 0 }", updates)
            .replace("330ms", "600ms")
            .replace("329999", "599999"),
    );
    let report = folder.json(&words("run s.toml --seeds 20 --out runs"));
    let runs: Vec<Value> = folder.read("runs/runs.jsonl").lines().map(|line| line.parse().unwrap()).collect();
    let at_least =
        |run: &Value| run["metrics"]["convergence.time"].as_f64().or(run["qualifiers"]["convergence.time"]["exceeds"].as_f64());
    let longest = runs.iter().filter_map(at_least).fold(0.0, f64::max);
    assert_eq!(report["estimates"]["convergence.time"]["max"]["exceeds"], longest);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_table_judges_the_value_that_it_shows() {
    let folder = TestFolder::with("s.toml", SPREAD);
    let cases = [
        ("p90", "3.41s", "differs"),
        ("p90", "4s", "undecided"),
        ("median", "3.418s", "agrees"),
        ("mean", "2.921s", "undecided"),
    ];
    let row = |(index, (statistic, claimed, _)): (usize, &(&str, &str, &str))| {
        format!("{{ name = '{index}', measure = '{statistic}(convergence.time)', claimed = '{claimed}', tolerance = '1%' }}, ")
    };
    let rows: String = cases.iter().enumerate().map(row).collect();
    folder.write("table.toml", table_of("s.toml", 40, &[]).replace("rows = []", &format!("rows = [{rows}]")));
    let table = folder.json(&words("table table.toml"));
    for (index, (.., verdict)) in cases.into_iter().enumerate() {
        assert_eq!(table["rows"][index]["cells"][0]["verdict"], verdict, "row {index}");
    }
    assert_contains(&folder.run(&words("table table.toml")).stdout, &["1 agree, 1 differ, 2 undecided"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_slowdown_is_a_regression_even_if_more_runs_finish() {
    let folder = TestFolder::with("s.toml", SOME);
    folder.run(&words("run s.toml --seeds 40 --out few"));
    folder.run(&words(
        "run s.toml --seeds 40 --out all --set duration=9s --set faults[1].at=8999ms --set protocol.gossip.interval=500ms",
    ));
    let output = folder.run(&words("diff few all --metric convergence.time --format json"));
    let metric = output.json()["points"][0]["metrics"][0].take();
    assert!(metric["change"][0].as_f64().is_some_and(|low| low > 0.0), "the complete pairs are slower: {metric}");
    assert_eq!((output.status, &metric["verdict"]), (1, &Value::from("regression")));
    assert!(metric["estimate_before"]["unfinished"].as_u64() > metric["estimate_after"]["unfinished"].as_u64(), "{metric}");
}
