//! Tests that all commands read one language of measures. The expected values are computed here, from the metrics of single runs.

use crate::common::{TestFolder, assert_contains, check, sample, words};
use regex_lite::Regex;
use serde_json::Value;

const SCENARIO: &str = r#"schema = 1
name = "small"
duration = "300ms"
nodes = 4
seed = 101
parameters = { exp = 3, line-speed = "1KB/s" }
protocol.gossip = { mode = "push-pull", fanout = 2, interval = "50ms" }
network = { latency = { uniform = ["1ms", "20ms"] }, client-latency = { uniform = ["1ms", "9ms"] }, loss = 0.02 }
workload.updates = { at = "10ms", from = 0 }
measures = { each = "messages.total / nodes", traffic = "bytes.total / duration", twice = "2 * each" }
"#;

struct Run {
    messages: f64,
    bytes: f64,
    time: f64,
    latency: f64,
    replies: f64,
    throughput: f64,
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

fn deviation(values: &[f64]) -> f64 {
    (values.iter().map(|value| (value - mean(values)) * (value - mean(values))).sum::<f64>() / 7.0).sqrt()
}

/// The value with this rank among eight.
fn rank<const RANK: usize>(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[RANK - 1]
}

/// A text, the unit of a bound on it, its statistic, and its value in one run.
type Case = (&'static str, &'static str, fn(&[f64]) -> f64, fn(&Run) -> f64);

#[allow(clippy::disallowed_methods, reason = "the platform's maths is independent of the product's")]
const CASES: [Case; 40] = [
    ("p75(messages(kind = push-pull-reply) / log2(nodes) + each)", "", rank::<6>, |run| run.replies / 2.0 + run.messages / 4.0),
    ("mean(messages.total)", "", mean, |run| run.messages),
    ("min(convergence.time)", "s", rank::<1>, |run| run.time),
    ("max(bytes.total)", "B", rank::<8>, |run| run.bytes),
    ("median(op.latency)", "s", rank::<4>, |run| run.latency),
    ("p90(convergence.time)", "s", rank::<8>, |run| run.time),
    ("stddev(bytes.total / nodes)", "B", deviation, |run| run.bytes / 4.0),
    ("mean(messages.total / fanout)", "", mean, |run| run.messages / 2.0),
    ("mean(messages(kind=push-pull-reply))", "", mean, |run| run.replies),
    ("mean(messages(kind = push-pull-reply) / messages.total)", "", mean, |run| run.replies / run.messages),
    ("mean(messages.total-nodes-quorum)", "", mean, |run| run.messages - 7.0),
    ("mean(bytes.total / line-speed)", "s", mean, |run| run.bytes / 1e3),
    ("mean(exp * messages.total)", "", mean, |run| 3.0 * run.messages),
    ("mean(messages.total / duration)", "/s", mean, |run| run.messages / 0.3),
    ("p25(traffic)", "B/s", rank::<2>, |run| run.bytes / 0.3),
    ("mean(twice)", "", mean, |run| run.messages / 2.0),
    ("mean(traffic * convergence.time)", "B", mean, |run| run.bytes / 0.3 * run.time),
    ("mean(convergence.time / rtt)", "", mean, |run| run.time / 0.021),
    ("mean(log2(messages.total))", "", mean, |run| run.messages.log2()),
    ("mean(ln(op.latency / 1s))", "", mean, |run| run.latency.ln()),
    ("mean(exp(convergence.time / interval))", "", mean, |run| (run.time / 0.05).exp()),
    ("mean(sqrt(bytes.total / 1B))", "", mean, |run| run.bytes.sqrt()),
    ("mean(-each^2 + 2^exp^2)", "", mean, |run| 512.0 - run.messages * run.messages / 16.0),
    ("mean(messages.total^1.5)", "", mean, |run| run.messages.powf(1.5)),
    ("mean(abs(op.latency - 10ms))", "s", mean, |run| (run.latency - 0.01).abs()),
    ("min(op.latency - convergence.time)", "s", rank::<1>, |run| run.latency - run.time),
    ("mean(max(op.latency, 10ms, convergence.time / 5))", "s", mean, |run| run.latency.max(0.01).max(run.time / 5.0)),
    ("mean(ceil(convergence.time / 7ms) + floor(each))", "", mean, |run| {
        (run.time / 0.007).ceil() + (run.messages / 4.0).floor()
    }),
    ("mean(ops.throughput + 1)", "", mean, |run| run.throughput + 1.0),
    ("mean(ops.throughput + 60/min)", "/s", mean, |run| run.throughput + 1.0),
    ("rate(convergence.time <= 45ms)", "", mean, |run| f64::from(run.time <= 0.045)),
    ("rate(45ms < convergence.time)", "", mean, |run| f64::from(run.time > 0.045)),
    ("rate(messages.total / nodes < 23)", "", mean, |run| f64::from(run.messages < 92.0)),
    ("rate(convergence.time > 4 * op.latency)", "", mean, |run| f64::from(run.time > 4.0 * run.latency)),
    ("rate(converges)", "", mean, |_| 1.0),
    ("rate(no-lost-update and not op.latency > 10ms)", "", mean, |run| f64::from(run.latency <= 0.01)),
    ("rate(op.latency < 9ms or each > 23 and ops.ok == 2)", "", mean, |run| f64::from(run.latency < 0.009)),
    ("rate(messages.total)", "/h", mean, |run| run.messages * 12_000.0),
    ("p99(op.latency, over = operations)", "s", rank::<8>, |run| run.latency),
    ("mean(bytes.total / ops.started)", "B", mean, |run| run.bytes),
];

/// Appends arguments that may contain spaces.
fn command<'a>(line: &'a str, arguments: &[&'a str]) -> Vec<&'a str> {
    [&words(line)[..], arguments].concat()
}

fn metrics_of_runs(folder: &TestFolder) -> Vec<Value> {
    folder.read("runs/runs.jsonl").lines().map(|line| line.parse::<Value>().unwrap()["metrics"].take()).collect()
}

fn table_cell(folder: &TestFolder, text: &str) -> Value {
    let head = "schema = 1\nname = 't'\nsummary = 's'\nsource = 's'\nscenario = 's.toml'\nseeds = 8\ncolumns = [{ name = 'a' }]";
    folder.write("table.toml", format!("{head}\nrows = [{{ name = 'b', measure = '{text}' }}]"));
    folder.json(&["table", "table.toml"])["rows"][0]["cells"][0].take()
}

/// The first value of the figure, and its SVG.
fn plotted(folder: &TestFolder, input: &str, text: &str) -> (f64, String) {
    let svg = folder.run(&command(&format!("plot {input} --data y.csv --y"), &[text])).success();
    let csv = Regex::new("\"[^\"]*\"").unwrap().replace_all(&folder.read("y.csv"), "").into_owned();
    let rows: Vec<Vec<&str>> = csv.lines().map(|line| line.split(',').collect()).collect();
    (rows[1][rows[0].iter().position(|name| *name == "y").unwrap()].parse().unwrap(), svg)
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn all_commands_give_the_same_values() {
    let folder = TestFolder::with("s.toml", SCENARIO);
    folder.run(&words("run s.toml --seeds 8 --out runs --set expect.a=messages(kind=push-pull-reply)<999")).success();
    let names =
        ["messages.total", "bytes.total", "convergence.time", "op.latency", "messages(kind = push-pull-reply)", "ops.throughput"];
    let to_run = |metrics: &Value| {
        let [messages, bytes, time, latency, replies, throughput] = names.map(|name| metrics[name].as_f64().unwrap());
        Run { messages, bytes, time, latency, replies, throughput }
    };
    let runs: Vec<Run> = metrics_of_runs(&folder).iter().map(to_run).collect();
    let first_cell = Regex::new(r"\\midrule\n.* & (\$-\$|-)?([\d.,\\]*\d)").unwrap();
    for (index, (text, unit, statistic, value)) in sample(1, CASES).into_iter().enumerate() {
        let expected = statistic(&runs.iter().map(value).collect::<Vec<_>>());
        let expectation = format!("expect.a={text} < 1{unit}");
        let judged = folder.run(&command("run s.toml --seeds 8 --format json --set", &[&expectation])).json();
        let search = folder.json(&command("search s.toml --vary ci.seeds=1,2 --runs 100 --seed 1 --minimise", &[text]));
        assert_eq!([&search["best"]["first_seed"], &search["best"]["seeds"]], [101, 8]);
        let sweep = format!("sweep s.toml --vary ci.seeds=1 --seeds 8 --out {index} --format latex --columns");
        let latex = folder.run(&command(&sweep, &[text])).success();
        let diff = folder.json(&command(&format!("diff {index} {index} --metric"), &[text]));
        for (place, found) in [
            ("expect", judged["expectations"][0]["value"].as_f64()),
            ("table", table_cell(&folder, text)["measured"].as_f64()),
            ("search", search["value"].as_f64()),
            ("plot", Some(plotted(&folder, "s.toml --vary ci.seeds=1 --seeds 8", text).0)),
            ("plot of a folder", Some(plotted(&folder, &index.to_string(), text).0)),
            ("diff", diff["points"][0]["metrics"][0]["after"].as_f64()),
        ] {
            assert!(
                found.is_some_and(|found| (found / expected - 1.0).abs() < 1e-9),
                "{text} in {place}: {found:?}, not {expected}"
            );
        }
        // LaTeX has three digits, in the unit of the column's heading.
        let cell = first_cell.captures(&latex).unwrap_or_else(|| panic!("{latex}"));
        let scale = [("(ms)", 1e-3), ("(kB", 1e3), ("(\\%)", 0.01)].into_iter().find(|(unit, _)| latex.contains(unit));
        let magnitude = cell[2].replace([',', '\\'], "").parse::<f64>().unwrap() * scale.map_or(1.0, |(_, scale)| scale);
        let shown = if cell.get(1).is_some() { -magnitude } else { magnitude };
        assert!((shown / expected - 1.0).abs() < 0.005, "{text} is {expected}: {latex}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn runs_that_never_converge_are_slow_and_are_counted() {
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}faults = [{{ at = '60ms', pause = 'all' }}]"));
    folder.run(&words("run s.toml --seeds 8 --out runs"));
    let times: Vec<f64> = metrics_of_runs(&folder).iter().filter_map(|metrics| metrics["convergence.time"].as_f64()).collect();
    let (missing, fast) = (8 - times.len(), times.iter().filter(|time| **time <= 0.04).count() as f64 / 8.0);
    assert!(missing > 1 && fast > 0.0, "{times:?}");
    for (text, bound, expected) in
        [("rate(40ms >= convergence.time)", ">= 1%", fast), ("rate(convergence.time > 40ms)", "<= 99%", 1.0 - fast)]
    {
        let (cell, (drawn, svg)) = (table_cell(&folder, text), plotted(&folder, "s.toml --vary ci.seeds=1 --seeds 8", text));
        let report =
            folder.run(&command("run s.toml --seeds 8 --format json --set", &[&format!("expect.a={text} {bound}")])).json();
        let diff = folder.json(&command("diff runs runs --metric", &[text]));
        let (judged, compared) = (&report["expectations"][0], &diff["points"][0]["metrics"][0]);
        assert_eq!([&cell["measured"], &Value::from(drawn), &judged["value"], &compared["after"]], [expected; 4], "{text}");
        assert_contains(&cell.to_string(), &[&format!("{missing} of 8 runs unfinished")]);
        assert_contains(&judged.to_string(), &[&format!("{missing} of 8 runs unfinished")]);
        assert_contains(&svg, &["unfinished"]);
        assert_eq!(compared["missing_after"], missing);
    }
}

#[test]
fn named_measures_are_metrics_and_change_no_digest() {
    let folder = TestFolder::with("s.toml", SCENARIO);
    let plain = folder.json(&words("run s.toml --set measures={}"));
    let report = folder.json(&words("run s.toml --set expect.a=replication.lag<=5s --set parameters.duration=2s"));
    assert_eq!(report["digest"], plain["digest"]);
    let metric = |name: &str| report["metrics"][name].as_f64().unwrap();
    assert_eq!([metric("each"), metric("traffic")], [metric("messages.total") / 4.0, metric("bytes.total") / 2.0]);
    assert!(metric("replication.lag") > 0.0 && metric("replication.lag") <= metric("convergence.time"));
    assert_contains(&folder.run(&words("run s.toml --seeds 2 --out runs")).success(), &["Measures", "each ", "B/s"]);
    check(&folder.run(&words("diff runs runs --metric each,bytes(kind=pull)/nodes")), 2, &["did not measure bytes(kind=pull)"]);
}

#[test]
fn a_sweep_judges_conditions_from_its_stored_rows() {
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}expect.a = 'converges and messages.total <= 100 * ops.ok'"));
    let summary = folder.run(&words("sweep s.toml --vary nodes=3,6 --seeds 2 --out sweep --format json")).with_status(1);
    assert_contains(&summary, &["\"held\"", "converges holds, messages.total is"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_shrunk_run_keeps_its_measure_and_its_bound() {
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}expect.a = 'rate(10B/s < traffic) <= 1%'"));
    folder.run(&words("shrink s.toml -o small.toml"));
    assert_contains(&folder.read("small.toml"), &["duration = \"300ms\"", "a = \"10B/s >= traffic\""]);
    check(&folder.run(&words("run small.toml")), 1, &[]);
}

#[test]
fn the_metric_of_an_alert_has_a_distribution() {
    let alert = "alerts = [{ name = 'busy', when = 'rate(messages.total) / nodes > 1/s and nodes.down < log2(nodes)' }]";
    let folder = TestFolder::with("s.toml", format!("{SCENARIO}{alert}"));
    folder.run(&words("sweep s.toml --vary nodes=3,4 --seeds 3 --out sweep")).success();
    let [run, stored] = ["s.toml --vary nodes=3,4 --seeds 3", "sweep"].map(|input| {
        plotted(&folder, &format!("{input} --kind cdf"), "alerts.busy.firing_time");
        folder.read("y.csv")
    });
    assert!(run == stored && run.lines().count() == 9, "{run}\n{stored}");
}

#[test]
fn wrong_measures_are_refused_with_their_position() {
    let doubling: Vec<String> = (1..10).map(|level| format!("m{level} = \"m{0} + m{0}\"", level - 1)).collect();
    let doubling = format!("m0 = \"ops.ok\"\n{}", doubling.join("\n"));
    for (entries, position, message) in [
        ("a = \"b / 2\"\nb = \"ops.ok\"", "11:6", "\"b\" is not defined yet"),
        ("a = \"ops.ok / nods\"", "11:15", "did you mean \"nodes\""),
        ("a = \"2 * log2(op.latency)\"", "11:15", "log2 takes a plain number, not a time"),
        ("a = \"messages(kind = psh)\"", "11:22", "did you mean \"push\""),
        ("a = \"1 + p99(ops.ok)\"", "11:10", "must enclose the whole expression"),
        ("exp = \"ops.ok\"", "11:7", "already has a meaning"),
        ("a = \"alerts.none.fired + 1\"", "11:5", "has no alert"),
        (doubling.as_str(), "19:7", "more than 500 operands"),
    ] {
        let head = SCENARIO.split("measures =").next().unwrap();
        let folder = TestFolder::with("s.toml", format!("{head}[measures]\n{entries}"));
        check(&folder.run(&words("run s.toml")), 2, &[&format!("s.toml:{position}:"), message]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_slower_spread_is_a_regression_and_other_definitions_are_not_compared() {
    let scenario = "schema = 1\nname = 's'\nduration = '1s'\nnodes = 3\nprotocol.g-set.spread = 'direct'\n\
        workload.updates = { at = '100ms', from = 0 }\nmeasures.lag = 'spread()'";
    let folder = TestFolder::with("s.toml", scenario);
    for (out, set) in [
        ("a", "network.latency=1ms"),
        ("slow", "network.latency=9ms"),
        ("never", "network.latency=9s"),
        ("other", "measures.lag=2*spread()"),
    ] {
        folder.run(&words(&format!("run s.toml --seeds 10 --out {out} --set {set}")));
    }
    for after in ["slow", "never"] {
        let output = folder.run(&words(&format!("diff a {after} --metric lag,spread()")));
        check(&output, 1, &[]);
        assert_contains(&output.stdout, &["2 regression"]);
    }
    check(&folder.run(&words("diff a other")), 2, &["lag is spread() in one result"]);
}

#[test]
fn a_count_over_a_period_can_fail_any_bound() {
    let output = TestFolder::with("s.toml", SCENARIO).run(&words("run s.toml --set expect.x=messages(during=..9s)>=0"));
    assert_eq!((output.status, output.stderr.contains("cannot fail")), (1, false), "{}", output.stderr);
}
