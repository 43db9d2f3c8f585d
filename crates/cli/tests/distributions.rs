//! Tests the figures of distributions, the curve of convergence and panels, against the event tables of the same runs.

use crate::common::{TestFolder, assert_contains, check, words};
use std::collections::BTreeMap;

type Row = BTreeMap<String, String>;

const FLOOD: &str = r#"name = "flood"
duration = "3s"
nodes = 40
protocol.flooding-broadcast.resend = "1h"
network = { latency = { uniform = ["5ms", "15ms"] }, topology.random-regular.degree = 4 }
workload.updates = { at = "1s", from = 0 }
"#;

/// Two of three nodes are down from 3 s on, so that the later operations hang or are refused.
const OUTAGE: &str = r#"name = "outage"
duration = "6s"
nodes = 3
protocol = "raft"
network.latency = { uniform = ["5ms", "15ms"] }
faults = [{ at = "3s", crash = [0, 1] }]
workload.clients = [{ at = "1s", until = "4s", rate = "20/s", timeout = "1s", mix = { reads = 1, updates = 1 } }]
"#;

/// The rows of a file whose first cells have no quotes.
fn rows(csv: &str) -> Vec<Row> {
    let mut lines = csv.lines().map(|line| line.split(',').map(str::to_string));
    let header = Vec::from_iter(lines.next().unwrap());
    lines.map(|cells| header.iter().cloned().zip(cells).collect()).collect()
}

fn number(row: &Row, column: &str) -> f64 {
    row[column].parse().unwrap_or_else(|_| panic!("no number in {column}: {row:?}"))
}

/// Draws `s.toml`, and returns the figure and its data.
#[track_caller]
fn draw(folder: &TestFolder, flags: &str, measures: &[&str]) -> (String, Vec<Row>) {
    let mut arguments = words(flags);
    arguments.extend(measures.iter().flat_map(|measure| ["--y", measure]));
    folder.run(&[&["plot"], &arguments[..], &["-o", "f.svg", "--data", "f.csv"]].concat()).success();
    (folder.read("f.svg"), rows(&folder.read("f.csv")))
}

fn event_table(folder: &TestFolder, flags: &str, table: &str) -> Vec<Row> {
    folder.run(&words(&format!("trace s.toml {flags} --to csv --out events"))).with_any_verdict();
    rows(&folder.read(&format!("events/{table}.csv")))
}

/// Asserts that each corner of the curve is that of `values`, among which an infinite one never finished. A bucket may move a value
/// up by 0.4 %.
#[track_caller]
fn assert_is_distribution(curve: &[&Row], values: &[f64]) {
    let share_up_to = |end: f64| values.iter().filter(|value| **value <= end).count() as f64 / values.len() as f64;
    assert!(curve.len() >= 2 && !values.is_empty(), "{curve:?}");
    for corner in &curve[1..] {
        let (x, y) = (number(corner, "x"), number(corner, "y"));
        assert!((share_up_to(x / 1.004) - 1e-9..=share_up_to(x + 1e-12) + 1e-9).contains(&y), "{y} at {x}: {}", share_up_to(x));
    }
    assert!((number(curve[curve.len() - 1], "y") - share_up_to(f64::MAX)).abs() < 1e-9);
}

fn line<'r>(data: &'r [Row], name: &str) -> Vec<&'r Row> {
    data.iter().filter(|row| row["line"].contains(name)).collect()
}

/// When each node first got a message with the update, in seconds after it.
fn arrival_times(folder: &TestFolder, flags: &str, nodes: usize) -> Vec<f64> {
    let mut times = vec![f64::INFINITY; nodes];
    times[0] = 0.0;
    for message in event_table(folder, flags, "messages").iter().filter(|row| row["fate"] == "delivered") {
        if let (Ok(receiver), true) = (message["receiver"].parse::<usize>(), message["role"] == "protocol") {
            times[receiver] = times[receiver].min((number(message, "arrival_ns") - 1e9) / 1e9);
        }
    }
    times
}

#[test]
fn a_fast_broadcast_has_a_curve_through_its_arrival_times() {
    let folder = TestFolder::with("s.toml", FLOOD);
    let times = arrival_times(&folder, "", 40);
    for flags in ["s.toml --kind convergence", "s.toml"] {
        let (_, data) = draw(&folder, flags, &[]);
        assert_eq!(data.len(), 41, "one corner for each node, and the end");
        assert_is_distribution(&line(&data, "replicas"), &times);
    }
    let (_, data) = draw(&folder, "s.toml --kind convergence --seeds 5", &[]);
    assert!(line(&data, "replicas").len() > 100 && number(&data[data.len() - 1], "x") < 0.1);
}

#[test]
fn arrivals_pool_the_seeds_and_unreached_nodes_keep_the_curve_down() {
    let folder = TestFolder::with("s.toml", FLOOD);
    let lossy = "--set network.loss=0.4 --set faults=[{at='2900ms',pause='all'}]";
    let times = [1, 2, 3].map(|seed| arrival_times(&folder, &format!("{lossy} --seed {seed}"), 40)).concat();
    let (svg, data) = draw(&folder, &format!("s.toml {lossy} --seed 1 --seeds 3 --over nodes"), &[]);
    let missing_count = times.iter().filter(|time| time.is_infinite()).count();
    assert!(missing_count > 0);
    assert_is_distribution(&line(&data, "all"), &times);
    assert_contains(&svg, &["replicas that have got the update", &format!("{missing_count} of 120")]);
}

#[test]
fn a_quantile_of_the_arrivals_of_one_update_is_its_spread() {
    let measures = "[measures]\nhalf = \"spread(share = 50%)\"\nmedian_node = \"arrival(statistic = p50)\"\n\
        whole = \"spread()\"\nlast_node = \"arrival()\"\n";
    let report = TestFolder::with("s.toml", format!("{FLOOD}{measures}")).json(&words("run s.toml"));
    let value = |name: &str| report["metrics"][name].as_f64().unwrap();
    assert!((1.0..1.004).contains(&(value("median_node") / value("half"))));
    assert_eq!(value("last_node"), value("whole"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn messages_and_the_traffic_of_nodes_are_those_of_the_event_table() {
    let folder = TestFolder::with("s.toml", FLOOD);
    let lossy = "--set network.loss=0.4";
    let mut messages = event_table(&folder, lossy, "messages");
    messages.retain(|row| row["role"] != "client" && number(row, "at_ns") < 3e9);
    let latency = |row: &Row| row["arrival_ns"].parse().map_or(f64::INFINITY, |at: f64| (at - number(row, "at_ns")) / 1e9);
    let (_, data) = draw(&folder, &format!("s.toml {lossy} --over messages"), &[]);
    assert_is_distribution(&line(&data, "all"), &Vec::from_iter(messages.iter().map(latency)));
    for (over, column, measure) in [
        ("nodes", "sender", "bytes.total"),
        ("nodes", "sender", "bytes(during = 1s..)"),
        ("nodes", "sender", "messages.total"),
        ("receivers", "receiver", "bytes.total"),
    ] {
        let mut totals = [0.0; 40];
        for row in &messages {
            totals[number(row, column) as usize] += if measure.starts_with("bytes") { number(row, "bytes") } else { 1.0 };
        }
        let (_, data) = draw(&folder, &format!("s.toml {lossy} --over {over}"), &[measure]);
        assert_is_distribution(&line(&data, "all"), &totals);
    }
}

#[test]
fn selections_of_operations_share_a_figure_and_count_those_without_an_answer() {
    let folder = TestFolder::with("s.toml", OUTAGE);
    let operations = event_table(&folder, "", "operations");
    let selections = ["latency(operations(kind = read))", "latency(operations(kind = write))"];
    let (svg, data) = draw(&folder, "s.toml --kind latency", &selections);
    for kind in ["read", "write"] {
        // A replica that is down refuses at once, which is no answer.
        let is_served = |row: &Row| row["status"] == "ok" || row["status"] == "refused" && number(row, "end_ns") < 3e9;
        let latency =
            |row: &Row| if is_served(row) { (number(row, "end_ns") - number(row, "at_ns")) / 1e9 } else { f64::INFINITY };
        let latencies = Vec::from_iter(operations.iter().filter(|row| row["kind"] == kind).map(latency));
        assert!(latencies.contains(&f64::INFINITY));
        assert_is_distribution(&line(&data, kind), &latencies);
    }
    assert_contains(&svg, &["unanswered"]);
    let (_, data) = draw(&folder, "s.toml --kind percentiles", &[]);
    assert!(line(&data, "no value").iter().any(|row| number(row, "x") == 0.9), "{data:?}");
}

#[test]
fn measures_with_other_units_get_their_own_plots() {
    let folder = TestFolder::with("s.toml", FLOOD);
    let (_, data) = draw(&folder, "s.toml --kind cdf --seeds 3 --y propagation.p50,cost.messages", &[]);
    let mut units = Vec::from_iter(data.iter().map(|row| (&row["panel"], row["x_unit"].as_str())));
    units.dedup();
    assert_eq!(Vec::from_iter(units.iter().map(|(_, unit)| *unit)), ["s", ""]);
}

#[test]
fn a_distribution_over_runs_leaves_out_the_runs_that_a_table_leaves_out() {
    // In some runs, no node leads yet when the fault strikes.
    let scenario = "name = 's'\nduration = '2s'\nnodes = 3\nprotocol = 'raft'\nnetwork.latency = '1ms'\n\
        faults = [{ at = { uniform = ['100ms', '400ms'] }, crash = 'leader' }]\n";
    let folder = TestFolder::with("s.toml", scenario);
    folder.run(&words("sweep s.toml --seeds 20 --out sweep")).with_any_verdict();
    let summary = rows(&folder.read("sweep/summary.csv"));
    let median = number(summary.iter().find(|row| row["metric"] == "failover.leader").unwrap(), "p50");
    for input in ["s.toml --seeds 20", "sweep"] {
        let (_, data) = draw(&folder, &format!("{input} --kind cdf --y failover.leader"), &[]);
        assert_eq!(number(data.iter().find(|row| number(row, "y") >= 0.5).unwrap(), "x"), median);
        assert!(number(&data[0], "undefined") > 0.0 && number(&data[data.len() - 1], "y") == 1.0, "{data:?}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_distribution_over_runs_is_marked_if_a_fixed_fault_biases_it() {
    let scenario = "name = 's'\nduration = '6s'\nnodes = 3\nnetwork.latency = '1ms'\nfaults = [{ at = '3s', crash = 'leader' }]\n\
        protocol.raft = { heartbeat = '500ms', election-min = '1s', election-max = '1200ms' }\n";
    let folder = TestFolder::with("s.toml", scenario);
    folder.run(&words("sweep s.toml --seeds 20 --out sweep")).with_any_verdict();
    for input in ["s.toml --seeds 20", "sweep"] {
        let (_, data) = draw(&folder, &format!("{input} --kind cdf --y failover.leader"), &[]);
        assert_contains(&data[0]["caveats"], &["biased", "3.5s"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn each_panel_has_the_values_of_its_own_figure() {
    let folder = TestFolder::with("s.toml", FLOOD);
    let grid = "--vary network.loss=0,0.1 --seeds 2";
    folder.run(&words(&format!("sweep s.toml --vary nodes=8,12 {grid} --out sweep"))).with_any_verdict();
    let kinds = [
        "--over nodes",
        "--kind cdf --y cost.messages",
        "--y cost.messages,bytes.total",
        "--kind metrics --y rate(messages.total)",
    ];
    for kind in kinds {
        let (svg, panels) = draw(&folder, &format!("s.toml --vary nodes=8,12 {grid} {kind} --panel nodes"), &[]);
        assert_eq!([svg.matches(">nodes 8<").count(), svg.matches(">nodes 12<").count()], [1, 1], "{kind}");
        let (_, alone) = draw(&folder, &format!("s.toml --set nodes=12 {grid} {kind}"), &[]);
        let points = |row: &Row| ["line", "x", "y"].map(|column| row[column].clone());
        let in_panel = Vec::from_iter(panels.iter().filter(|row| row["panel"].starts_with("nodes 12: ")).map(points));
        assert!(!alone.is_empty() && alone.iter().all(|row| in_panel.contains(&points(row))), "{kind}");
        assert_eq!(draw(&folder, &format!("sweep {kind} --panel nodes"), &[]).1, panels, "{kind}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_named_figure_gets_its_measures_and_is_checked_before_the_sweep() {
    let figures = "ci.seeds = 2\nexperiment.vary.nodes = [8, 12]\n[figures.late]\ny = 'bytes(during = 1s..)'\n\
        [figures.arrivals]\nover = 'nodes'\npanel = 'nodes'\n";
    let folder = TestFolder::with("s.toml", format!("{FLOOD}{figures}"));
    folder.run(&words("sweep s.toml --out sweep")).success();
    for name in ["late", "arrivals"] {
        assert_eq!(draw(&folder, &format!("s.toml --figure {name}"), &[]).0, folder.read(&format!("sweep/figures/{name}.svg")));
    }
    folder.run(&words("verify sweep")).success();
    folder.write("s.toml", folder.read("s.toml").replace("panel = 'nodes'", "panel = 'node'"));
    check(&folder.run(&words("sweep s.toml --out other")), 2, &["figures.arrivals", "did you mean \"nodes\""]);
    assert!(!folder.path("other").exists());
    assert_contains(&folder.run(&words("validate s.toml")).stderr, &["warning: figures.arrivals"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_other_kind_has_panels() {
    let folder = TestFolder::with("s.toml", OUTAGE);
    for (flags, caption) in [
        ("s.toml --vary nodes=3,5 --panel nodes --kind convergence", "nodes 5"),
        ("s.toml --vary nodes=3,5 --panel nodes --kind availability", "nodes 5"),
        ("s.toml --vary nodes=3,5 --panel nodes", "nodes 5"),
        ("s.toml --vary nodes=3,5 --seeds 1 --y op.latency_p50,op.latency_p99 --panel measure", "op.latency_p99"),
        ("s.toml --kind latency --y op.latency,spread() --panel measure", "spread()"),
        ("isis --seeds 1 --vary nodes=3,4 --panel nodes", "nodes 4"),
    ] {
        let (_, data) = draw(&folder, flags, &[]);
        assert!(data.iter().any(|row| row["panel"].contains(caption)) && !data[0]["panel"].contains(caption), "{flags}");
    }
}

#[test]
fn a_distribution_that_cannot_be_drawn_says_what_to_write() {
    let folder = TestFolder::with("s.toml", FLOOD);
    for (flags, message) in [
        ("--over nodes --y spread()", "write arrival(…)"),
        ("--over messages --y op.latency", "write latency(messages(…))"),
        ("--over nodes --y arrival(statistic=p99)", "remove the argument statistic"),
        ("--over nodes --y 2*arrival()", "without statistics or arithmetic"),
        ("--kind cdf", "--over operations, messages or nodes"),
        ("--kind convergence --over nodes", "--over has no effect"),
        ("--over nodes --panel nodes", "add --vary nodes=A,B"),
        ("--vary nodes=8,12 --y cost.messages --panel nodes", "vary another key"),
        ("--over operations --y latency(operations(kind=read))", "the runs have none"),
    ] {
        check(&folder.run(&words(&format!("plot s.toml {flags}"))), 2, &[message]);
    }
}
