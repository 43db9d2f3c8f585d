//! Tests the headline measures against values that follow from the protocols, and that reports lead with them.

use crate::common::{TestFolder, assert_contains, collapse_whitespace, effort, items, listed_protocols, run, select, words};
use serde_json::Value;

const FIVE_NODES: &str = "schema = 2\nname = 'ten'\nprotocol = 'raft'\nnodes = 5\nduration = '40s'\nnetwork.latency = '10ms'\n";
const TEN_UPDATES: &str = "workload.updates = { at = '2s', from = 0, count = 10, every = '3s' }\n";
const COSTS: [&str; 3] = ["cost.messages", "cost.bytes", "cost.syncs"];

fn five_nodes(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("{FIVE_NODES}{keys}"))
}

fn report(folder: &TestFolder, flags: &str) -> Value {
    folder.json(&words(&format!("run s.toml {flags}")))
}

fn text(folder: &TestFolder, flags: &str) -> String {
    collapse_whitespace(&folder.run(&words(&format!("run s.toml {flags}"))).success())
}

#[track_caller]
fn metric(report: &Value, name: &str) -> f64 {
    report["metrics"][name].as_f64().unwrap_or_else(|| panic!("no {name} in {}", report["metrics"]))
}

#[track_caller]
fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value - expected).abs() <= tolerance * expected, "{value} is not near {expected}");
}

#[test]
fn the_cost_is_near_the_closed_form() {
    let folder = five_nodes(TEN_UPDATES);
    // Raft: an append and an answer for each follower. PBFT: 4 pre-prepares, 16 prepares and 20 commits.
    for (protocol, messages, tolerance) in [("raft", 8.0, 0.0), ("pbft", 40.0, 0.1), ("fixed-sequencer", 12.0, 0.0)] {
        assert_near(metric(&report(&folder, &format!("--set protocol={protocol}")), "cost.messages"), messages, tolerance);
    }
    assert_contains(&text(&folder, ""), &["Cost 8 messages", "the closed form is 8", "Idle", "Propagation"]);
    let released = text(&folder, "--seeds 2 --columns messages.per_op");
    assert_contains(&released, &["messages.per_op includes idle traffic", "% of the traffic was idle"]);
}

/// Checks that the purposes add up to the totals, and that the cost does not depend on the time after the work.
fn check_cost(folder: &TestFolder, protocol: &str) -> Value {
    let [short, long] = [60, 120].map(|seconds| report(folder, &format!("--set protocol={protocol} --set duration={seconds}s")));
    for name in COSTS {
        let [short, long] = [&short, &long].map(|report| report["metrics"][name].as_f64());
        assert_eq!(short.is_some(), long.is_some(), "{name} of {protocol}");
        assert!(short.zip(long).is_none_or(|(short, long)| (short - long).abs() <= 0.01 * short), "{name} of {protocol}");
    }
    let purposes = short["ledger"]["account"]["purposes"].as_object().unwrap();
    for (field, total) in [("messages", "messages.total"), ("bytes", "bytes.total"), ("syncs", "disk.forced_writes")] {
        let sum: f64 = purposes.values().map(|amount| amount[field].as_f64().unwrap()).sum();
        assert_eq!(sum, metric(&short, total), "{total} of {protocol}");
    }
    short
}

#[test]
fn the_cost_does_not_depend_on_the_duration() {
    let families = ["epidemic", "commit", "consensus", "crdt", "order", "byzantine"];
    let protocols = listed_protocols().iter().filter(|protocol| families.iter().any(|family| protocol["family"] == *family));
    let names = protocols.map(|protocol| protocol["name"].as_str().unwrap());
    for protocol in select(names, |name| ["gossip", "two-phase-commit", "raft"].contains(name)) {
        let plain = check_cost(&five_nodes(TEN_UPDATES), protocol);
        // Reads shift the timers of PBFT, which then really sends fewer needless retries.
        let cost = metric(&plain, "cost.messages") - metric(&plain, "messages.needless") / 10.0;
        let cut = five_nodes(&format!("{TEN_UPDATES}faults = [{{ at = '8015ms', partition.isolate = [4] }}]"));
        if protocol == "isis-broadcast" {
            // It waits for the proposal of every node, so the work never ends.
            assert_eq!(report(&cut, "--set protocol=isis-broadcast")["qualifiers"]["cost.messages"]["is"], "lower-bound");
        } else {
            check_cost(&cut, protocol);
        }
        let with_reads =
            five_nodes(&format!("{TEN_UPDATES}workload.reads = {{ at = '3500ms', count = 9, every = '3s', from = 0 }}"));
        let with_reads = report(&with_reads, &format!("--set protocol={protocol}"));
        assert!(metric(&with_reads, "cost.messages") >= cost, "{protocol}: {}", with_reads["metrics"]);
    }
}

#[test]
fn a_cost_says_what_it_leaves_out() {
    let folder = five_nodes(&format!("{TEN_UPDATES}first-leader = 0\nfaults = [{{ at = '1s', partition.isolate = [4] }}]"));
    let cut = report(&folder, "");
    assert_eq!(metric(&cut, "cost.messages"), 6.0);
    assert_contains(&cut["qualifiers"]["cost.messages"].to_string(), &["omits-cut-off"]);
    assert_contains(&text(&folder, ""), &["of nodes that were down or cut off"]);
    assert_contains(&text(&five_nodes(TEN_UPDATES), "--set protocol=pbft --full"), &["= 20 commit + 16 prepare + 4 pre-prepare"]);
}

#[test]
fn a_cost_is_no_lower_bound_if_the_nodes_have_given_up() {
    let folder = five_nodes("workload.updates = { at = '1s', from = 0 }");
    let alone = report(&folder, "--set protocol=local");
    assert_eq!(alone["qualifiers"]["cost.messages"]["is"], "abandoned-work");
}

#[test]
fn an_idle_rate_is_marked_if_it_includes_a_silent_start() {
    for (first_update, is_marked) in [("1s", false), ("20s", true)] {
        let folder = five_nodes(&format!("workload.updates = {{ at = '{first_update}', from = 0 }}"));
        let push = report(&folder, "--set protocol=gossip --set mode=push --set fanout=1 --set interval=500ms");
        assert_eq!(push["qualifiers"]["idle.messages"]["is"] == "silent-start", is_marked, "{}", push["qualifiers"]);
        assert_near(metric(&push, "idle.messages"), if is_marked { 1.0 } else { 2.0 }, 0.1);
        assert_eq!(report(&folder, "")["qualifiers"].get("idle.messages"), None, "Raft has heartbeats from its start");
    }
}

#[test]
fn a_cost_is_marked_if_late_retries_count_as_idle() {
    let folder = five_nodes(&format!("{TEN_UPDATES}first-leader = 0"));
    assert_eq!(report(&folder, "")["qualifiers"].get("cost.messages"), None);
    let lossy = report(&folder, "--set network.loss=0.3");
    assert_eq!(lossy["qualifiers"]["cost.messages"]["is"], "idle-retries", "{}", lossy["ledger"]);
}

#[test]
fn a_quiescent_protocol_pays_for_repairs_after_its_answer() {
    let folder = five_nodes("workload.updates = { at = '1s', from = 4 }\nnetwork.loss = 0.2");
    for protocol in ["two-phase-commit", "paxos-commit", "reliable-broadcast", "flooding-broadcast"] {
        let runs = (1..=effort(3, 20)).map(|seed| report(&folder, &format!("--set protocol={protocol} --seed {seed}")));
        let served = Vec::from_iter(runs.filter(|run| metric(run, "availability") == 1.0));
        assert!(!served.is_empty(), "{protocol}");
        for run in served {
            let heartbeats = items(&run["ledger"]["kinds"]).iter().filter(|kind| kind["role"] == "heartbeat");
            let heartbeat_count: f64 = heartbeats.map(|kind| kind["sent"].as_f64().unwrap()).sum();
            assert_eq!(metric(&run, "cost.messages"), metric(&run, "messages.total") - heartbeat_count, "{protocol}");
        }
    }
}

#[test]
fn the_cost_of_a_blocked_commit_is_a_lower_bound() {
    let folder = five_nodes(
        "workload.transactions = { at = '1s', from = 4, updates = 4, count = 2, every = '1s', timeout = '1s' }
        faults = [{ when = { sent = 'vote', nth = 8 }, crash = 4 }]",
    );
    let blocked = report(&folder, "--set protocol=two-phase-commit --set protocol.two-phase-commit.participants=4");
    assert_eq!(blocked["qualifiers"]["cost.messages"]["is"], "lower-bound");
}

#[test]
fn idle_traffic_is_what_is_sent_without_work() {
    let folder = five_nodes("");
    // Gossip: three exchanges of two messages each second. Raft: four heartbeats and answers every 50 ms, among five nodes.
    for (protocol, rate) in [("gossip", 6.0), ("raft", 32.0)] {
        let idle = report(&folder, &format!("--set protocol={protocol} --set duration=20s"));
        assert_near(metric(&idle, "idle.messages"), rate, 0.02);
        assert_eq!(idle["metrics"]["cost.messages"], Value::Null);
    }
    assert_contains(&text(&folder, "--seeds 1 --columns messages.idle"), &["see idle.messages"]);

    // With read-index, the heartbeats that confirm a read are its work.
    let folder = five_nodes("first-leader = 0\nworkload.reads = { at = '1s', from = 0, count = 300, every = '23ms' }");
    for (reads, cost) in [("read-index", 8.0), ("lease", 0.0)] {
        let reading = report(&folder, &format!("--set duration=8s --set protocol.raft.reads={reads}"));
        assert_near(metric(&reading, "idle.messages"), 32.0, 0.02);
        assert_near(metric(&reading, "cost.messages"), cost, 0.1);
    }
}

#[test]
fn convergence_counts_from_the_request() {
    let folder = five_nodes(TEN_UPDATES);
    // Three message delays, and the forced writes between them.
    assert_near(metric(&report(&folder, "--set protocol=pbft"), "propagation.max"), 0.03, 0.02);
    assert_contains(&text(&folder, "--set protocol=pbft"), &["agreed 30.31ms after the last update's request"]);

    let cut_leader = five_nodes(
        "first-leader = 0\nfaults = [{ at = '1s', until = '2s', partition.isolate = [0] }]\n\
         workload.updates = [{ at = '500ms', from = 0 }, { at = '1001ms', from = 0 }]",
    );
    assert_contains(&text(&cut_leader, "--set nodes=3 --set duration=5s"), &["agreed 1.314s after the last update's request"]);
}

#[test]
fn default_columns_lead_with_the_headlines_and_csv_appends_them() {
    let folder = five_nodes(TEN_UPDATES);
    let flags = "--seeds 2 --vary protocol=raft,gossip";
    assert_contains(&text(&folder, flags), &["protocol cost.messages propagation.p50 ops.goodput"]);
    folder.run(&words(&format!("sweep s.toml {flags} --out sweep"))).success();
    let csv = folder.run(&words("merge sweep --format csv")).success();
    let heading = csv.lines().next().unwrap();
    assert!(heading.find("window.latency_p99").unwrap() < heading.find("cost.messages").unwrap(), "{heading}");
}

#[test]
fn a_table_says_if_its_rows_are_not_alike() {
    let folder = five_nodes(TEN_UPDATES);
    let unlike = text(&folder, "--seeds 1 --vary protocol=raft,two-phase-commit,paxos");
    let keys = ["[[workload.transactions]] with updates = 5", "workload.updates.key = \"fresh\""];
    assert_contains(&unlike, &["The rows are not alike. In two-phase-commit", "In paxos", keys[0], keys[1]]);
    let alike = text(&folder, "--seeds 1 --vary protocol=raft,paxos --set workload.updates.key=fresh");
    assert!(!alike.contains("not alike"), "{alike}");
}

#[test]
fn commit_protocols_are_alike_if_their_keys_have_the_same_owners() {
    for (keys, is_alike) in [(3, true), (4, false)] {
        let folder = five_nodes(&format!("workload.transactions = {{ at = '1s', from = 4, updates = {keys} }}"));
        let flags =
            "--seeds 1 --vary protocol=two-phase-commit,three-phase-commit --set protocol.two-phase-commit.participants=3";
        let table = text(&folder, flags);
        assert_eq!(!table.contains("not alike"), is_alike, "{table}");
    }
}

#[test]
fn a_failover_takes_longer_with_loss() {
    let folder = TestFolder::with(
        "s.toml",
        r#"schema = 2
name = "failover"
duration = "80s"
nodes = 8
network.latency = { uniform = ["100ms", "200ms"] }
faults = [{ at = "15s", crash = "leader" }]
protocol.raft = { election-min = "1.5s", election-max = "3s", heartbeat = "500ms", pre-vote = false, check-quorum = false }
measures.elected = "first(facts(kind = elected), since = faults(kind = crash))"
"#,
    );
    let seeds = effort("12", "200");
    let mean = |loss: &str| {
        folder.run(&words(&format!("run s.toml --seeds {seeds} --set network.loss={loss} --out {loss}"))).success();
        let runs: Vec<Value> = folder.read(&format!("{loss}/runs.jsonl")).lines().map(|line| line.parse().unwrap()).collect();
        let times: Vec<[f64; 2]> =
            runs.iter().filter_map(|run| Some([run["metrics"]["failover.leader"].as_f64()?, metric(run, "elected")])).collect();
        assert!(times.iter().all(|[failover, elected]| failover == elected), "{times:?}");
        times.iter().map(|[failover, _]| failover).sum::<f64>() / times.len() as f64
    };
    let (lossless, lossy) = (mean("0"), mean("0.2"));
    assert!(lossless < lossy, "{lossless} and {lossy}");
    assert_near(lossless, 2.2, effort(0.25, 0.05));
    assert_near(lossy, 3.3, effort(0.35, 0.05));
    assert_contains(&text(&folder, "--seeds 1 --columns leader.recovery"), &["may lose its leader several times"]);
}

#[test]
fn a_pause_of_the_clients_is_no_outage() {
    let updates = "first-leader = 0\nworkload.updates = { at = '2s', from = 1, count = 10, every = '3s' }\n";
    let sparse = five_nodes(&format!("{updates}faults = [{{ at = '3s', crash = 'leader' }}]"));
    let recovered = report(&sparse, "");
    assert!((0.1..1.0).contains(&metric(&recovered, "failover.leader")), "{}", recovered["metrics"]);
    assert!(metric(&recovered, "failover.time") < 0.05, "{}", recovered["metrics"]);
    assert_contains(&text(&sparse, ""), &["clients paused, so the outage may have lasted 2.0"]);

    // Other updates overtake the first one after the fault.
    let overtaken = five_nodes(
        "faults = [{ at = '2s', degrade = { around = 0, delay = '5ms' } }]\n\
         workload.updates = [{ at = '5000ms', from = 0 }, { at = '5001ms', from = '1..3' }]",
    );
    let overtaken = report(&overtaken, "--set protocol=quorum-store --set nodes=3");
    assert!((0.02..0.07).contains(&metric(&overtaken, "failover.time")), "{}", overtaken["metrics"]);

    let follower = report(&five_nodes(&format!("{updates}faults = [{{ at = '3s', crash = [4] }}]")), "");
    assert_eq!(follower["metrics"]["failover.leader"], Value::Null);
}

#[test]
fn clients_that_ask_only_a_crashed_node_have_not_paused() {
    let folder = five_nodes(
        "faults = [{ at = '1050ms', for = '1s', crash = 0 }]\nfirst-leader = 0\n\
         workload.updates = { at = '500ms', from = 0, count = 25, every = '100ms', timeout = '1s' }",
    );
    assert_eq!(report(&folder, "--set duration=4s")["qualifiers"]["failover.time"]["is"], "misdirected");
}

#[test]
fn a_failover_says_if_some_operations_went_on_failing() {
    let folder = five_nodes(
        "faults = [{ at = '1s', crash = [3, 4] }]\nworkload.contacts = [0, 1, 2]\n\
         workload.clients = [{ count = 3, every = '20ms', keys = 50, until = '3s', timeout = '300ms' }]",
    );
    let flags = "--set protocol=quorum-store --set duration=4s";
    assert_eq!(report(&folder, flags)["qualifiers"]["failover.time"]["is"], "partly-served");
    assert_contains(&text(&folder, flags), &["some still failed or hung after that"]);
}

#[test]
fn a_starter_fits_one_screen_and_runs_with_another_protocol() {
    let folder = TestFolder::new();
    for protocol in select(listed_protocols(), |protocol| protocol["name"] == "raft") {
        let starter = run(&["new", "mine", "--protocol", protocol["name"].as_str().unwrap()]).stdout;
        assert!(protocol["name"] == "program" || (10..=40).contains(&starter.lines().count()), "{starter}");
    }
    folder.write("s.toml", run(&words("new mine --protocol raft")).success());
    assert_contains(&folder.read("s.toml"), &["cost.messages <=", "propagation.max <="]);
    assert!(!folder.read("s.toml").contains("failover.time"), "its clients pause");
    assert_contains(&text(&folder, "--seeds 2 --vary protocol=raft,multi-paxos"), &["HELD", "multi-paxos"]);
}

#[test]
fn lists_and_descriptions_lead_to_the_headlines() {
    assert_contains(&collapse_whitespace(&run(&words("describe messages.per_op")).success()), &["cost.messages"]);
    let listed = run(&words("list metrics --format json")).json();
    assert!(items(&listed).iter().any(|metric| metric["name"] == "catchup.time"), "{listed:.200}");
}
