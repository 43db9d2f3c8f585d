//! Tests that an error names what a wrong file or name is.

use crate::common::{TestFolder, check, effort, sample, words};

#[test]
fn another_kind_of_file_is_named_as_such() {
    let folder = TestFolder::with("list.json", "[1, 2, 3]");
    folder.write("s.yaml", "name: x\n");
    folder.write("d.csv", "a,b\n1,2\n");
    let scenario = effort("course/booking", "gossip/push");
    folder.write("result.json", folder.run(&words(&format!("run {scenario} --format json"))).success());
    folder.write("t.jsonl", folder.run(&words(&format!("trace {scenario} --to jsonl"))).success());
    check(&folder.run(&words(&format!("certify {scenario} --out c.json"))), 0, &[]);
    for command in sample(1, ["run", "validate", "replay", "show"]) {
        for (file, kind) in [
            ("list.json", "a scenario in JSON is an object"),
            ("s.yaml", "this is YAML"),
            ("d.csv", "a table of data"),
            ("result.json", "this is a result"),
            ("t.jsonl", "this is a trace"),
            ("c.json", "this is a certificate"),
        ] {
            check(&folder.run(&[command, file]), 2, &[kind]);
        }
    }
    let plot = folder.run(&words("plot list.json"));
    assert!(plot.status == 2 && !plot.stderr.contains("TOML"), "{}", plot.stderr);
    check(&folder.run(&words("verify list.json")), 2, &["this is not a certificate"]);
}

#[test]
fn an_unknown_name_is_named_as_such() {
    for (arguments, status, message) in [
        ("run nothing-like-it", 4, "no such file or built-in scenario"),
        ("run gossip/puhs", 4, "did you mean gossip/push?"),
        ("run raft", 4, "but a protocol"),
        ("run log-forces", 4, "table log-forces"),
        ("run gossip/push --set network.matrix=ec3", 2, "unknown matrix \"ec3\""),
        ("run gossip/push --set network.matrix=m.csv", 2, "network.matrix.file = \"m.csv\""),
        ("run gossip/push --set regions=virginia,oregon", 2, "regions=[\"virginia\", \"oregon\"]"),
    ] {
        check(&TestFolder::new().run(&words(arguments)), status, &[message]);
    }
}

#[test]
fn a_shown_copy_has_the_values_of_a_graph_file() {
    let scenario = "schema = 1\nname = \"s\"\nduration = \"2s\"\nnodes = 3\nprotocol = \"gossip\"\n\
                    network.topology.edge-list.file = \"g.gml\"\nworkload.updates = [{ at = \"0s\", from = 0 }]\n";
    for second in ["latency_ms 50", "latency_ms 70", ""] {
        let folder = TestFolder::with("s.toml", scenario);
        let nodes = "node [ id 0 ] node [ id 1 ] node [ id 2 ]";
        folder.write(
            "g.gml",
            format!("graph [ {nodes} edge [ source 0 target 1 latency_ms 50 ] edge [ source 1 target 2 {second} ] ]"),
        );
        let copy = TestFolder::with("s.toml", folder.run(&words("show s.toml")).stdout);
        let digest = |folder: &TestFolder| folder.run(&words("run s.toml --format json")).json()["digest"].clone();
        assert_eq!(digest(&copy), digest(&folder), "{second}");
    }
}
