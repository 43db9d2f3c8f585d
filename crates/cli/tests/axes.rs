//! Tests named axes. The expected results are those of scenarios that are written out in full.

use crate::common::{Output, TestFolder, assert_contains, assert_says, check, items, root, words};
use serde_json::Value;

const PLAIN: &str = r#"schema = 2
name = "small"
duration = "2s"
until = "converged"
nodes = 4
protocol.gossip = { mode = "push", fanout = 1, interval = "50ms" }
network.latency = { uniform = ["1ms", "9ms"] }
workload.updates = { at = "10ms", from = 0 }
ci.seeds = 2
"#;
const NET: &str = r#"axes.net.lan.network.latency = "1ms"
axes.net.wan = { label = "Wide, <far> & slow", network = { latency = "80ms", loss = 0.05 } }
"#;
const CASES: &str = r#"cases.push = { label = "Push only" }
cases.pull.protocol.gossip.mode = "pull"
"#;

/// Has `s.toml`, with these lines after those of the plain scenario.
fn folder(lines: &[&str]) -> TestFolder {
    TestFolder::with("s.toml", format!("{PLAIN}{}\n", lines.join("\n")))
}

fn run(folder: &TestFolder, line: &str) -> Output {
    folder.run(&words(line))
}

fn document(folder: &TestFolder, line: &str) -> Value {
    serde_json::from_str(&run(folder, &format!("{line} --format json")).stdout).unwrap()
}

/// The cells of these columns in each line of a CSV file, joined by commas. No earlier cell may have a comma.
fn cells(csv: &str, columns: std::ops::Range<usize>) -> Vec<String> {
    csv.lines().map(|line| Vec::from_iter(line.split(','))[columns.clone()].join(",")).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn each_point_has_the_digest_of_its_scenario_written_out() {
    let folder =
        folder(&[NET, CASES, "axes.fanout = { low = {}, high.protocol.gossip.fanout = 3 }", "experiment.vary.nodes = [5]"]);
    let table = document(&folder, "run s.toml");
    let mut points = items(&table["points"]).iter();
    for network in ["{ latency = '1ms' }", "{ latency = '80ms', loss = 0.05 }"] {
        for (fanout, mode) in [(1, "push"), (1, "pull"), (3, "push"), (3, "pull")] {
            let text = format!(
                "schema = 2\nname = 'small'\nduration = '2s'\nuntil = 'converged'\nnodes = 5\nnetwork = {network}\n\
                 protocol.gossip = {{ mode = '{mode}', fanout = {fanout}, interval = '50ms' }}\n\
                 workload.updates = {{ at = '10ms', from = 0 }}"
            );
            folder.write("whole.toml", text);
            let expected = document(&folder, "run whole.toml --seeds 2");
            assert!(expected["digest"].is_string());
            assert_eq!(points.next().unwrap()["digest"], expected["digest"], "{network}, {fanout}, {mode}");
        }
    }
    assert_eq!(points.next(), None);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn tables_have_the_names_in_the_order_of_the_flags() {
    let folder = folder(&[NET, CASES]);
    let keys = |flags: &str| cells(&run(&folder, &format!("run s.toml --format csv{flags}")).success(), 0..2);
    assert_eq!(keys(""), ["net,case", "lan,push", "lan,pull", "wan,push", "wan,pull"]);
    assert_eq!(keys(" --vary case=pull --vary net=wan,lan"), ["case,net", "pull,wan", "pull,lan"]);
    assert_eq!(keys(" --vary axes.net=wan"), ["net,case", "wan,push", "wan,pull"]);
    assert_eq!(keys(" --set experiment.vary.net=['wan']"), ["net,case", "wan,push", "wan,pull"]);
    assert_eq!(keys(" --set net=wan --vary network.loss=0")[..2], ["network.loss,case", "0,push"]);
}

#[test]
fn a_flag_changes_one_value_or_all() {
    let folder = folder(&[NET]);
    let loss = |flags: &str| document(&folder, &format!("show s.toml {flags}"))["network"]["loss"].as_f64().unwrap();
    assert_eq!(loss("--set net=wan --set axes.net.wan.network.loss=0.1"), 0.1);
    assert_eq!(loss("--set net=lan --set axes.net.wan.network.loss=0.1"), 0.0);
    assert_eq!(loss("--set network.loss=0.2 --set net=wan"), 0.2);
    check(&run(&folder, "run s.toml --set network.loss=0"), 0, &["warning", "write axes.net.NAME.network.loss"]);
}

#[test]
fn an_axis_may_have_the_name_of_a_table() {
    let protocols = "axes.protocol = { push.protocol = 'gossip', log.protocol.raft.heartbeat = '20ms' }";
    let folder = folder(&[&NET.replace("axes.net", "axes.network"), protocols]);
    let shown = document(&folder, "show s.toml --set protocol=log --set network=wan --set network.loss=0.1");
    let found = [&shown["protocol"]["raft"]["heartbeat"], &shown["network"]["latency"], &shown["network"]["loss"]];
    assert_eq!(found.map(Value::to_string), ["\"20ms\"", "\"80ms\"", "0.1"]);
    let output = run(&folder, "run s.toml --format csv --set protocol=push --set network={loss=0.1}");
    check(&output, 0, &["this replaces the values that the axis network gives it"]);
    assert_eq!(cells(&output.stdout, 0..1), ["network", "lan", "wan"]);
    check(&run(&folder, "run s.toml --set protocol=raft"), 2, &["no value \"raft\" among push, log", "protocol.use=NAME"]);
}

#[test]
fn a_copy_and_a_replay_repeat_a_point() {
    let folder = folder(&[NET, "expect.few = 'messages.total < 1 if unchanged except net'"]);
    let output = run(&folder, "run s.toml --vary net=wan").with_status(1);
    assert_contains(&output, &["replay: quorate run s.toml --seed 2 --set net=wan"]);
    folder.write("copy.toml", run(&folder, "show s.toml --set net=wan").success());
    let [copy, point] = ["run copy.toml", "run s.toml --set net=wan"].map(|line| document(&folder, line));
    assert_eq!([&copy["digest"], &copy["verdict"]], [&point["digest"], &"failed".into()]);
}

#[test]
fn a_scenario_in_json_has_axes() {
    let folder = folder(&[NET]);
    let keys: toml::Table = folder.read("s.toml").parse().unwrap();
    folder.write("s.json", serde_json::to_string(&keys).unwrap());
    assert_eq!(run(&folder, "run s.json --format csv").success(), run(&folder, "run s.toml --format csv").success());
}

#[test]
fn a_comparison_follows_its_axis_at_each_point_of_the_other() {
    let bounds = "expect = { far = 'convergence.time of wan < lan', mode = 'messages.total of pull < 100 * push if unchanged' }";
    let folder = folder(&[NET, CASES, bounds]);
    let table = document(&folder, "run s.toml --vary net='lan','wan' --seeds 6 --columns convergence.time,messages.total");
    let mean = |point: usize, metric: &str| table["table"]["rows"][point]["values"][metric]["value"].as_f64().unwrap();
    // The points are lan and wan, each with push and pull.
    let expected = [
        ("mode", "messages.total", 0, 1),
        ("far", "convergence.time", 0, 2),
        ("far", "convergence.time", 1, 3),
        ("mode", "messages.total", 2, 3),
    ];
    assert_eq!(items(&table["comparisons"]).len(), expected.len());
    for (found, (name, metric, before, after)) in items(&table["comparisons"]).iter().zip(expected) {
        assert_eq!(found["name"], name);
        for (side, point) in [("before", before), ("after", after)] {
            assert!((found[side].as_f64().unwrap() / mean(point, metric) - 1.0).abs() < 1e-9, "{found}");
        }
    }
}

#[test]
#[cfg(feature = "parquet")]
#[ignore = "slow unless the command is optimised"]
fn a_folder_draws_labels_and_exports_names_without_its_scenario() {
    let folder = folder(&[NET, CASES, "expect.far = 'messages.total of wan < 100 * lan'"]);
    run(&folder, "sweep s.toml --out runs").with_any_verdict();
    folder.write("s.toml", folder.read("s.toml").replace("Push only", "Pushing"));
    run(&folder, "sweep s.toml --out runs").with_any_verdict();
    for file in ["s.toml", "runs/scenario.toml"] {
        std::fs::remove_file(folder.path(file)).unwrap();
    }
    assert_contains(&run(&folder, "merge runs").with_any_verdict(), &["far"]);
    for (axes, first_lines) in [("--x net --by case", ["push,lan", "push,wan"]), ("--x case --by net", ["lan,push", "lan,pull"])]
    {
        let figure = run(&folder, &format!("plot runs {axes} --y messages.total --data f.csv")).success();
        assert_contains(&figure, &[">Pushing<", ">pull<", ">lan<", "Wide, &lt;far&gt; &amp; slow"]);
        assert_eq!(cells(&folder.read("f.csv"), 1..3)[1..3], first_lines);
    }
    let figure = run(&folder, "plot runs --kind cdf --y messages.total --at net=lan --data f.csv").success();
    assert_contains(&figure, &[">Pushing<", "Only net=lan."]);
    assert_contains(&folder.read("f.csv"), &[",push,"]);
    check(&run(&folder, "plot runs --at net=wam"), 2, &["did you mean \"wan\""]);
}

#[test]
fn a_figure_of_runs_draws_labels_and_exports_names() {
    let folder = folder(&[NET]);
    let figure = run(&folder, "plot s.toml --kind cdf --y convergence.time --seeds 2 --data f.csv").success();
    assert_contains(&figure, &[">lan<", "Wide, &lt;far&gt; &amp; slow"]);
    assert_eq!(cells(&folder.read("f.csv"), 1..2)[1..], ["lan", "lan", "lan", "wan", "wan", "wan"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_base_is_compared_value_by_value() {
    let folder = folder(&[NET]);
    folder.write("worse.toml", folder.read("s.toml").replace("80ms", "400ms"));
    let report = document(&folder, "check worse.toml --against s.toml --seeds 8");
    assert_eq!(Vec::from_iter(items(&report["files"]).iter().map(|point| point["verdict"].clone())), ["held", "failed"]);
    folder.write("less.toml", format!("{PLAIN}axes.net.lan.network.latency = '1ms'"));
    assert_says(&run(&folder, "check less.toml --against s.toml --seeds 8"), 3, &["--accept-removed net=wan"]);
}

#[test]
fn each_value_takes_the_protocol_of_its_counterpart() {
    let folder = folder(&["axes.reach = { few.protocol.gossip.fanout = 2, gone = {} }"]);
    folder.write("new.toml", format!("{PLAIN}axes.reach.few = {{ protocol.gossip.fanout = 3, nodes = 7 }}"));
    folder.write("merged.toml", run(&folder, "show --source new.toml --protocol-of s.toml").success());
    let shown = document(&folder, "show merged.toml --set reach=few");
    assert_eq!([&shown["protocol"]["gossip"]["fanout"], &shown["nodes"]], [2, 7]);
    run(&folder, "show merged.toml --set reach=gone").success();
}

#[test]
fn two_axes_must_not_set_the_same_key() {
    let conflicts = [
        ("network.loss = 0.1", "network.loss = 0.2"),
        ("'network.loss' = 0.1", "network.loss = 0.2"),
        ("network.latency = '1ms'", "network.latency.normal.mean = '2ms'"),
        ("network.latency.exponential.mean = '1ms'", "network.latency.uniform = ['1ms', '2ms']"),
        ("'workload.updates[0].at' = '1s'", "workload.updates.at = '2s'"),
        ("workload.clients.mix.reads = 1", "workload.clients.mix.updates = 1"),
        ("protocol = 'raft'", "protocol.gossip.fanout = 2"),
    ];
    for (one, other) in conflicts {
        let folder = folder(&[&format!("axes.a.x.{one}"), &format!("cases.y.{other}")]);
        check(&run(&folder, "validate s.toml"), 2, &["axes.a.x ", "cases.y ", "only one axis"]);
    }
    let independent = [
        ("network.loss = 0.1", "network.latency = '2ms'"),
        ("'network.latency.uniform[0]' = '2ms'", "'network.latency.uniform[1]' = '3ms'"),
        ("protocol = 'raft'", "'protocol.gossip.fanout' = 2"),
        ("label = 'Same'", "label = 'Same'"),
    ];
    for (one, other) in independent {
        run(&folder(&[&format!("axes.a.x.{one}"), &format!("axes.b.y.{other}")]), "validate s.toml").success();
    }
}

#[test]
fn mistakes_in_a_file_are_explained() {
    for (line, message) in [
        ("experiment.vary.network.loss = [0, 0.1]", "network.loss is varied, but axes.net.wan sets network.loss"),
        ("axes.size = {}", "the axis has no values"),
        ("axes.nodes = [3, 5]", "write experiment.vary.nodes"),
        ("axes.nodes.few.nodes = 3", "already sets a key of scenarios"),
        ("axes.case.one = {}", "write [cases]"),
        ("axes.verdict.one = {}", "a column named verdict"),
        ("axes.availability.one = {}", "a column named availability"),
        ("axes.protocol.raft = {}", "write raft.protocol = \"NAME\""),
        ("axes.net.lan.label = 1", "expected the text that figures show"),
        ("axes.net.lan.label = 'Wide, <far> & slow'", "figures would show both"),
        ("axes.net.lan.seed = 1", "all cases share this key"),
        ("cases.a = {}\nexpect.x = 'messages.total of wan < a'", "wan and a are not on one axis"),
        (
            "cases = { lan = {}, wan = {} }\nexpect.x = 'messages.total of wan < lan'",
            "both [axes.net] and [cases] have wan and lan",
        ),
    ] {
        check(&run(&folder(&[NET, line]), "validate s.toml"), 2, &[message]);
    }
}

#[test]
fn mistakes_in_flags_are_explained() {
    let folder = folder(&[NET, "axes.reach.far.protocol.gossip.fanout = 2", CASES]);
    for (line, message) in [
        ("trace s.toml", "choose one of each, as with --set net=lan --set reach=far --case push"),
        ("trace s.toml --set reach=far --case pull", "the axis net with the values lan, wan; choose one, as with --set net=lan"),
        ("run s.toml --set net=wam", "did you mean \"wan\""),
        ("run s.toml --set nett=wan", "did you mean the axis net"),
        ("run s.toml --set net=lan,wan", "write --vary net=A,B"),
        ("run s.toml --vary net=lan,wam", "did you mean \"wan\""),
        ("run s.toml --set axes.net.wam.nodes=3", "did you mean \"wan\""),
        ("run s.toml --set axes.nett.wan.nodes=3", "did you mean \"net\""),
        ("run s.toml --vary network.latency=1ms,2ms", "axes.net.lan sets network.latency"),
        ("run s.toml --vary fanout=1,2", "axes.reach.far sets protocol.gossip.fanout"),
        (
            "search s.toml --vary net=lan,wan --vary network.loss=0,0.1 --minimise messages.total",
            "axes.net.wan sets network.loss",
        ),
    ] {
        check(&run(&folder, line), 2, &[message]);
    }
}

#[test]
fn the_example_of_the_manual_has_six_points() {
    let page = std::fs::read_to_string(root().join("docs/comparisons.md")).unwrap();
    let example = page.split("```").find(|block| block.contains("[axes.net]")).unwrap().trim_start_matches("toml");
    let folder = TestFolder::with("networks.toml", example);
    assert_eq!(cells(&run(&folder, "run networks.toml --seeds 1 --format csv").success(), 0..2).len(), 1 + 6);
}
