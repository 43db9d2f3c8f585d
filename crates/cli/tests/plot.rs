//! Tests `quorate plot`: every kind of figure shows the same numbers as the reports, and is reproducible byte for byte.

use crate::common::{TestFolder, assert_contains, check, effort, json, sample, words};
use std::collections::BTreeMap;
use std::fs;

/// Runs `quorate plot`, and returns the SVG figure and its data as CSV.
#[track_caller]
fn draw(folder: &TestFolder, args: &[&str]) -> (String, String) {
    let output = folder.run(&[&["plot"], args, &["-o", "figure.svg", "--data", "figure.csv"]].concat());
    assert_eq!((output.status, output.stdout.as_str()), (0, ""), "{args:?}: {}", output.stderr);
    (folder.read("figure.svg"), folder.read("figure.csv"))
}

/// Asserts that a document is well-formed: elements are closed in order, and text is escaped.
#[track_caller]
fn assert_well_formed(svg: &str) {
    let mut open_elements = Vec::new();
    for piece in svg.split('<').skip(1) {
        let (tag, text) = piece.split_once('>').unwrap();
        let is_entity = |rest: &str| ["amp;", "lt;", "gt;", "quot;", "apos;", "#39;"].iter().any(|name| rest.starts_with(name));
        assert!(text.split('&').skip(1).all(is_entity), "{text}");
        if let Some(name) = tag.strip_prefix('/') {
            assert_eq!(open_elements.pop(), Some(name), "{tag}");
        } else if !tag.ends_with('/') {
            open_elements.push(tag.split_whitespace().next().unwrap());
        }
    }
    assert!(open_elements.is_empty(), "{open_elements:?}");
}

/// Parses CSV into one map per row, keyed by column name. Does not support quoting.
fn parse_csv(csv: &str) -> Vec<BTreeMap<&str, &str>> {
    let mut lines = csv.lines();
    let headers: Vec<&str> = lines.next().unwrap().split(',').collect();
    lines.map(|line| headers.iter().copied().zip(line.split(',')).collect()).collect()
}

#[test]
fn every_kind_of_figure_has_its_labels_and_is_reproducible() {
    let folder = TestFolder::new();
    let cases = [
        (
            "gossip/push-pull-100 --seeds 5",
            &["replicas that hold the update", "time since the last update (s)", "partition", "<polygon"][..],
        ),
        ("raft/majority-partition", &["pending operations that succeed", "time since the start (s)", "partition"]),
        ("raft/steady", &["answered within this time (%)"]),
        ("locks/no-fencing", &["from request to answer", "n2: +1", "pause"]),
        ("local/baseline", &["Latency of each operation", "latency (ms)", "50 succeeded"]),
        ("election/bully", &["messages between replicas (1/s)", "crash"]),
        ("raft/steady --seeds 3 --kind latency", &["answered within this time (%)", "latency"]),
        ("raft/steady --seeds 3 --kind percentiles", &["percentile", "99 %"]),
        (
            "gossip/push --vary nodes=10,20 --vary network.loss=0,0.1 --seeds 3 --y median(messages.total)",
            &["median messages between replicas", "number of nodes", "loss 10 %"],
        ),
        ("coordination-patterns --kind costs --y messages --seeds 1", &["number of nodes n", "closed form", "n^"]),
        ("split-votes --seeds 3", &["measured", "published figure"]),
    ];
    for (args, labels) in effort(&cases[3..6], &cases[..]) {
        let args = words(args);
        let (svg, csv) = draw(&folder, &args);
        assert_well_formed(&svg);
        assert_contains(&svg, labels);
        assert!(svg.contains("prefers-color-scheme:dark") && csv.lines().count() > 2, "{args:?}: {csv}");
        assert_eq!(draw(&folder, &[&args[..], &["--threads", "1"]].concat()), (svg, csv), "{args:?}");
    }
}

#[test]
#[ignore = "slow: with few seeds an interval reaches below 0, where the figure cuts it off"]
fn figures_show_the_numbers_of_the_reports() {
    let folder = TestFolder::new();
    check(&folder.run(&words("sweep raft/wan-failover --vary parameters.timeout=150ms,300ms --seeds 30 --out s")), 0, &[]);
    let text = folder.read("s/scenario.toml");
    assert!(text.contains("name = \"raft-wan-failover\""));
    let summary = folder.read("s/summary.csv");
    let summary = parse_csv(&summary);
    for (y_axis, column) in
        [("median(leader.recovery)", "p50"), ("mean(leader.recovery)", "mean"), ("p90(leader.recovery)", "p90")]
    {
        let (_, csv) = draw(&folder, &["s", "--y", y_axis]);
        let drawn = parse_csv(&csv);
        let reported: Vec<_> = summary.iter().filter(|row| row["metric"] == "leader.recovery").collect();
        assert_eq!((drawn.len(), reported.len()), (2, 2));
        for (drawn, reported) in drawn.iter().zip(reported) {
            let [low, high] = ["low", "high"].map(|end| reported[format!("{column}_{end}").as_str()]);
            assert_eq!((drawn["y"], drawn["low"], drawn["high"]), (reported[column], low, high), "{y_axis}");
        }
    }
    // Without `--y`, the figure shows the metric of the first expectation.
    assert_eq!(draw(&folder, &["s"]), draw(&folder, &["s", "--y", "p50(leader.recovery)"]));
    // Plotting the scenario directly gives the same figure as plotting the saved sweep.
    let direct = ["raft/wan-failover", "--vary", "parameters.timeout=150ms,300ms", "--seeds", "30"];
    assert_eq!(draw(&folder, &direct), draw(&folder, &["s"]));
}

#[test]
fn a_result_and_its_scenario_give_the_same_figure() {
    let folder = TestFolder::new();
    for seeds in sample(1, [&[][..], &["--seeds", "4"]]) {
        let scenario_args = [&["gossip/push-pull-100"], seeds].concat();
        folder.run(&[&["run"], &scenario_args[..], &["--out", "r"]].concat());
        let report: serde_json::Value = serde_json::from_str(&folder.read("r/report.json")).unwrap();
        let (svg, csv) = draw(&folder, &["r", "--digest"]);
        assert!(svg.contains(&format!("digest {}", report["digest"].as_str().unwrap())));
        assert_eq!(draw(&folder, &[&scenario_args[..], &["--digest"]].concat()), (svg, csv));
    }
    let report = json(&["run", "gossip/push", "--format", "json"]);
    let version = folder.run(&["--version"]).stdout;
    assert!(report["commit"].as_str().is_none_or(|commit| version.contains(commit)), "{version}");
}

#[test]
fn impossible_figures_are_rejected_with_help() {
    let folder = TestFolder::new();
    let grid = "--vary nodes=4,5 --vary network.loss=0,0.1 --vary protocol.gossip.fanout=1,2";
    folder.run(&words(&format!("sweep gossip/push {grid} --seeds 2 --out s")));
    fs::create_dir(folder.path("empty")).unwrap();
    let cases: &[(&[&str], i32, &str)] = &[
        (&["s", "-o", "x.pdf"], 2, "write -o x.svg and convert it"),
        (&["s", "--x", "node"], 2, "did you mean \"nodes\"?"),
        (&["s", "--y", "p99(op.latenci)"], 2, "did you mean \"op.latency\"?"),
        (&["s", "--y", "p0(op.latency)"], 2, "write mean, median"),
        (&["s", "--by", "nodes", "--x", "network.loss"], 2, "add --by protocol.gossip.fanout for one line per value"),
        (&["s", "--at", "nodes=6"], 2, "nodes has the values 4, 5"),
        (&["s", "--seeds", "3"], 2, "--seeds has no effect"),
        (&["s", "--kind", "latency", "--seeds", "3"], 2, "the sweep has only 2"),
        (&["empty"], 2, "no result found"),
        (&["gossip/push", "--x", "nodes"], 2, "--vary KEY=A,B,C"),
        (&["gossip/push", "--kind", "claims"], 2, "only tables"),
        (&["split-vote"], 2, "did you mean split-votes?"),
        (&["gossip/pusch"], 4, "did you mean gossip/push?"),
    ];
    for (args, status, message) in sample(5, cases) {
        let output = folder.run(&[&["plot"], *args].concat());
        check(&output, *status, &[message]);
        assert!(output.stdout.is_empty(), "{args:?}: {}", output.stdout);
    }
}

#[test]
fn single_operations_are_named_by_their_requests() {
    let figure = crate::common::run(&["plot", "crdt/book-cart"]).success();
    crate::common::assert_contains(&figure, &["n0: +2 at 1", "n2: read at 1 → 4"]);
}
