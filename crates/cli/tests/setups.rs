//! Tests the keys that give different protocols the same set-up: regions in turn, built-in matrices, the first leader and the size
//! of values.

use crate::common::{
    Output, TestFolder, assert_contains, check, collapse_whitespace, effort, is_thorough, items, root, sample, words,
};
use serde_json::{Value, json};

const LAN: &str = "schema = 1\nname = \"lan\"\nduration = \"4s\"\nnodes = 5\nprotocol = \"raft\"\n\n\
    [network]\nlatency = \"5ms\"\n\n[[workload.updates]]\nat = \"2s\"\nfrom = 1\n";

const WAN: &str = "schema = 1\nname = \"wan\"\nduration = \"5s\"\nnodes = 5\nprotocol = \"raft\"\n\n\
    [network.matrix]\nname = \"ec2-2021-02-13\"\n\n[[workload.updates]]\nat = \"3s\"\nfrom = 0\n";

fn folder() -> TestFolder {
    let folder = TestFolder::with("lan.toml", LAN);
    folder.write("wan.toml", WAN);
    folder
}

fn run(folder: &TestFolder, arguments: &str) -> Output {
    folder.run(&words(&format!("run {arguments}")))
}

#[track_caller]
fn report(folder: &TestFolder, arguments: &str) -> Value {
    run(folder, &format!("{arguments} --format json")).json()
}

#[track_caller]
fn metric(report: &Value, name: &str) -> f64 {
    report["metrics"][name].as_f64().unwrap_or_else(|| panic!("{name} has no value"))
}

#[track_caller]
fn assert_reports(folder: &TestFolder, arguments: &str, text: &str) {
    assert_contains(&collapse_whitespace(&run(folder, arguments).success()), &[text]);
}

fn protocols() -> Vec<String> {
    if !is_thorough() {
        // Two that accept the keys, and one that refuses them.
        return ["raft", "hotstuff", "g-counter"].map(String::from).into();
    }
    crate::common::simulated_protocols().iter().map(|entry| entry["name"].as_str().unwrap().to_string()).collect()
}

#[test]
fn regions_are_filled_in_turn() {
    let folder = folder();
    folder.write("copy.toml", folder.run(&["show", "wan.toml"]).success());
    let seven = json!({ "ireland": [0, 5], "n-california": [1, 6], "singapore": 2, "canada": 3, "sao-paulo": 4 });
    let cases = [
        (r#"lan.toml --set regions=["eu","us"]"#, json!({ "eu": [0, 2, 4], "us": [1, 3] })),
        (r#"lan.toml --set regions=["eu","eu","us"]"#, json!({ "eu": ["0..2", "3..5"], "us": 2 })),
        (r#"lan.toml --set regions=["a","b","c"] --set nodes=2"#, json!({ "a": 0, "b": 1, "c": [] })),
        (r#"wan.toml --set regions=["Canada","ireland"] --set nodes=3"#, json!({ "canada": [0, 2], "ireland": 1 })),
        ("wan.toml --set nodes=7", seven.clone()),
        ("copy.toml --set nodes=7", seven),
    ];
    for (arguments, regions) in sample(3, cases) {
        assert_eq!(report(&folder, arguments)["scenario"]["regions"], regions, "{arguments}");
    }
}

#[test]
fn built_in_matrices_equal_their_files() {
    let folder = folder();
    let matrices = folder.json(&["list", "matrices"]);
    assert_eq!(items(&matrices).len(), 3);
    for matrix in sample(1, items(&matrices)) {
        let name = matrix["name"].as_str().unwrap();
        folder.write("matrix.csv", std::fs::read(root().join(format!("scenarios/data/{name}.csv"))).unwrap());
        let by_name = report(&folder, &format!("wan.toml --set network.matrix.name={name}"));
        let by_file =
            report(&folder, &format!("wan.toml --set network.matrix={{file='matrix.csv'}} --set regions={}", matrix["regions"]));
        assert_eq!((&by_name["scenario"], &by_name["digest"]), (&by_file["scenario"], &by_file["digest"]), "{name}");
    }
}

#[test]
fn every_protocol_places_its_first_leader_or_says_why_not() {
    let folder = folder();
    let mut placing = Vec::new();
    for protocol in protocols() {
        let output = run(&folder, &format!("lan.toml --set protocol={protocol} --set first-leader=1 --set duration=8s --full"));
        if output.status == 2 {
            check(&output, 2, &["first-leader: ", "remove this key"]);
        } else if !output.stderr.is_empty() {
            check(&output, 0, &[&format!("first-leader: {protocol} ignores this key")]);
        } else {
            assert_contains(&collapse_whitespace(&output.success()), &["First leader: n1 "]);
            placing.push(protocol);
        }
    }
    let expected = "hybrid-counter primary-backup multi-paxos raft pbft hotstuff chained-hotstuff lease-election \
        consensus-election replicated-lock raft-lock consensus-broadcast fixed-sequencer token-ring moving-sequencer";
    assert_eq!(
        words(effort("raft hotstuff", expected)).into_iter().find(|name| !placing.iter().any(|other| other == name)),
        None
    );
    let view_server = "lan.toml --set protocol={primary-backup={failover='view-server'}} --set first-leader=3 --full";
    assert_reports(&folder, view_server, "First leader: n3 ");
}

/// Singapore needs 176 ms to reach a majority, and the shortest election timeout is 150 ms.
#[test]
fn a_distant_first_leader_wins_despite_short_timeouts_and_losses() {
    let folder = folder();
    for protocol in ["raft", "multi-paxos"] {
        let placed = format!("wan.toml --set protocol={protocol} --set first-leader=singapore");
        for seed in 1..=effort(1, 5) {
            let lossy = format!("{placed} --set network.loss=0.1 --set protocol.{protocol}.reads=lease --seed {seed} --full");
            assert_reports(&folder, &lossy, "First leader: n2 in singapore ");
        }
        let crashed = format!("{placed} --set faults=[{{at='0s',crash=2}}]");
        assert_reports(&folder, &crashed, ", although first-leader names n2 in singapore ");
    }
}

/// A client in Ireland waits for its round trip to the leader, and for the leader's to its second-nearest follower.
#[test]
fn the_place_of_the_leader_sets_the_latency() {
    let folder = folder();
    for protocol in sample(1, ["raft", "multi-paxos"]) {
        for (region, latency_ms) in [("ireland", 135.9), ("canada", 72.24 + 78.61), ("sao-paulo", 180.55 + 173.16)] {
            let timeouts = format!("--set protocol={{{protocol}={{election-min='1s',election-max='2s'}}}}");
            let report = report(&folder, &format!("wan.toml {timeouts} --set first-leader={region}"));
            let measured_ms = 1e3 * metric(&report, "op.latency_p50");
            assert!((measured_ms - latency_ms).abs() < 0.01, "{protocol} in {region}: {measured_ms} ms");
        }
    }
}

/// The copies of values in messages between replicas and on disks, measured by making each value 1,000 bytes larger.
fn copies(folder: &TestFolder, arguments: &str, metrics: [&str; 2]) -> [f64; 2] {
    let (plain, large) = (report(folder, arguments), report(folder, &format!("{arguments} --set workload.value-size=1008B")));
    assert_eq!(metric(&plain, "messages.total"), metric(&large, "messages.total"), "{arguments}");
    metrics.map(|name| (metric(&large, name) - metric(&plain, name)) / 1e3)
}

#[test]
fn every_protocol_counts_the_size_of_values_or_says_why_not() {
    let folder = folder();
    let exact =
        [("raft", [4.0, 5.0]), ("multi-paxos", [4.0, 5.0]), ("hotstuff", [4.0, 5.0]), ("flooding-broadcast", [16.0, 5.0])];
    let mut counting = Vec::new();
    for protocol in protocols() {
        let arguments = format!("lan.toml --set protocol={protocol} --set duration=6s");
        let output = run(&folder, &format!("{arguments} --set workload.value-size=1KB"));
        if output.stderr.contains("workload.value-size: ") {
            check(&output, 0, &[&format!("{protocol} ignores this key")]);
            continue;
        }
        let [sent, stored] = copies(&folder, &arguments, ["bytes.total", "disk.bytes"]);
        let receivers = match protocol.as_str() {
            "local" | "register" => 0.0,
            "delivery" | "sharded-store" | "cache" | "tao" | "commit-wait" => 1.0,
            "archive" | "outbox" | "quorum-store" | "recovery" => 2.0,
            _ => 4.0,
        };
        assert!(sent >= receivers && stored >= 1.0 && sent.fract() == 0.0, "{protocol}: {sent} sent, {stored} stored");
        assert!(
            exact.iter().all(|(name, copies)| *name != protocol || *copies == [sent, stored]),
            "{protocol}: {sent}, {stored}"
        );
        counting.push(protocol);
    }
    assert!(counting.len() >= effort(2, 26), "{counting:?}");
    let commit = "lan.toml --set protocol={two-phase-commit={object='kv'}}";
    assert!(copies(&folder, commit, ["bytes.total", "disk.bytes"]).iter().all(|copies| *copies >= 1.0));
}

#[test]
fn snapshots_carry_their_values() {
    let folder = folder();
    let writes = "--set workload.updates=[{at='1s',from=0,count=20,every='10ms'},{at='1s',from=0,key=1}]";
    let raft = "lan.toml --set protocol.raft.snapshot-every=5 --set protocol.raft.snapshot-tail=0 --set first-leader=0";
    assert_eq!(copies(&folder, &format!("{raft} {writes}"), ["raft.snapshot_bytes", "messages.total"]), [2.0, 0.0]);
    // A follower that was down gets both values in chunks of 65,536 bytes, and has the same state afterwards.
    let lagging = format!("{raft} {writes} --set faults=[{{at='0.5s',for='1s',crash=4}}] --set expect={{same='converges'}}");
    let bytes = |size: &str| {
        let report = report(&folder, &format!("{lagging} --set workload.value-size={size}"));
        assert_eq!(report["verdict"], "held", "{size}");
        metric(&report, "bytes.total")
    };
    assert!(bytes("1MB") - bytes("0B") >= (21.0 * 3.0 + 2.0) * 1e6);
}

#[test]
fn large_values_take_time_on_a_slow_link() {
    let folder = folder();
    let arguments = "lan.toml --set first-leader=1 --set network.bandwidth=10MB/s";
    let latency =
        |size: &str| metric(&report(&folder, &format!("{arguments} --set workload.value-size={size}")), "op.latency_p50");
    assert!((latency("200KB") - latency("0B") - 0.02).abs() < 1e-5);
}

#[test]
fn a_recording_keeps_the_first_leader_and_the_size_of_values() {
    let folder = folder();
    let recorded = report(&folder, "wan.toml --set first-leader=canada --set workload.value-size=2KB --record run.toml");
    let again = report(&folder, "run.toml");
    assert_eq!((&again["scenario"]["first-leader"], &again["scenario"]["workload"]["value-size"]), (&json!(3), &json!("2000B")));
    assert_eq!(metric(&again, "bytes.total"), metric(&recorded, "bytes.total"));
    assert_eq!(folder.run(&["replay", "run.toml"]).status, 0);
}

#[test]
fn wrong_set_ups_are_explained() {
    let folder = folder();
    let cases = [
        ("first-leader=irland", "did you mean \"ireland\"?"),
        ("first-leader=5", "the nodes are 0 to 4"),
        ("first-leader=all", "write one node, or a region"),
        ("first-leader=canada --set nodes=3", "has no nodes"),
        ("first-leader=4 --set protocol.raft.members=3", "choose one of the voters"),
        ("first-leader=4 --set protocol=raft-lock", "choose one of the voters"),
        ("first-leader=4 --set protocol=replicated-lock", "choose one of the servers"),
        ("first-leader=4 --set protocol={primary-backup={failover='view-server'}}", "choose one of the replicas"),
        ("regions=[]", "write at least one"),
        ("regions=['canada','mars']", "missing region \"mars\""),
        ("regions=['canada','canada/a']", "either the region or its zones"),
        ("network.matrix=simblock-2019", "write network.matrix.name = \"simblock-2019\""),
        ("network.matrix.name=ec2", "\"ec2-2021-02-13\""),
        ("network.matrix.regions=['canada']", "move this key to the top level"),
        ("workload.value-size=5MB", "at most \"4MiB\""),
        ("workload.value-size=1KB --set protocol.raft.object=counter", "carries no values"),
    ];
    for (overrides, message) in sample(6, cases) {
        check(&run(&folder, &format!("wan.toml --set {overrides}")), 2, &[message]);
    }
}

#[test]
fn a_pipeline_limit_makes_pbft_batch() {
    let folder = folder();
    let burst = "lan.toml --set protocol=pbft --set workload.updates={at='1s',from=1,count=9,every='100us'} \
        --set expect={proposals='messages(kind=pre-prepare)==PROPOSALS'}";
    // Each proposal goes to four backups. With one batch in flight, the last eight requests share the second.
    for (pipeline, proposals) in [(0, 9), (1, 2), (3, 4)] {
        let arguments = burst.replace("PROPOSALS", &(4 * proposals).to_string());
        run(&folder, &format!("{arguments} --set protocol.pbft.pipeline={pipeline}")).success();
    }
}

#[test]
#[ignore = "slow: it compares five protocols in a built-in scenario, whose window needs the whole run"]
fn the_comparing_scenario_runs_every_protocol_without_a_change_of_leader() {
    let folder = folder();
    let latencies = ["raft", "multi-paxos", "pbft", "chained-hotstuff", "hotstuff"].map(|protocol| {
        let arguments = format!("costs/latency-throughput --set protocol={protocol} --set parameters.rate=20/s");
        let report = report(&folder, &arguments);
        assert_eq!((&report["verdict"], metric(&report, "ops.unknown")), (&json!("held"), 0.0), "{protocol}");
        assert_eq!(metric(&report, "leader.recovery"), 0.0, "{protocol}");
        metric(&report, "op.latency_p50")
    });
    assert!((latencies[0] - latencies[1]).abs() < 1e-3 && latencies[1..].is_sorted(), "{latencies:?}");
}
