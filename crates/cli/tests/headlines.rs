//! Tests the headline measures against values that follow from the protocols, and that reports lead with them.

use crate::common::{
    TestFolder, assert_contains, assert_says, check, collapse_whitespace, effort, items, listed_protocols, root, run, select,
    words,
};
use serde_json::Value;

const FIVE_NODES: &str = "schema = 2\nname = 'ten'\nprotocol = 'raft'\nnodes = 5\nduration = '40s'\nnetwork.latency = '10ms'\n";
pub(crate) const TEN_UPDATES: &str = "workload.updates = { at = '2s', from = 0, count = 10, every = '3s' }\n";
const COSTS: [&str; 3] = ["cost.messages", "cost.bytes", "cost.syncs"];

pub(crate) fn five_nodes(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("{FIVE_NODES}{keys}"))
}

pub(crate) fn report(folder: &TestFolder, flags: &str) -> Value {
    folder.json(&words(&format!("run s.toml {flags}")))
}

fn text(folder: &TestFolder, flags: &str) -> String {
    collapse_whitespace(&folder.run(&words(&format!("run s.toml {flags}"))).success())
}

#[track_caller]
pub(crate) fn metric(report: &Value, name: &str) -> f64 {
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
    let released = text(&folder, "--seeds 2 --columns messages.per_op");
    assert_contains(&released, &["messages.per_op includes idle traffic", "% of the traffic was idle"]);
}

/// Checks that the purposes add up to the totals, and that the cost does not depend on the time after the work.
fn check_cost(folder: &TestFolder, protocol: &str) -> Value {
    let [short, long] = [60, 120].map(|seconds| report(folder, &format!("--set protocol={protocol} --set duration={seconds}s")));
    // `hybrid-counter` defers its agreement beyond the shorter run, and says so.
    for name in COSTS.into_iter().filter(|name| short["qualifiers"][name]["is"] != "reads-differ") {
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
#[ignore = "slow unless the command is optimised"]
fn the_cost_does_not_depend_on_the_duration() {
    let families = ["epidemic", "commit", "consensus", "crdt", "order", "byzantine"];
    let protocols = listed_protocols().iter().filter(|protocol| families.iter().any(|family| protocol["family"] == *family));
    let names = protocols.map(|protocol| protocol["name"].as_str().unwrap());
    for protocol in select(names, |name| ["gossip", "two-phase-commit", "raft"].contains(name)) {
        let plain = check_cost(&five_nodes(TEN_UPDATES), protocol);
        // Reads shift the timers of PBFT, which then really sends fewer needless retries.
        let cost = metric(&plain, "cost.messages") - metric(&plain, "messages.needless") / 10.0;
        let cut = five_nodes(&format!("{TEN_UPDATES}faults = [{{ at = '8015ms', partition.isolate = [4] }}]"));
        check_cost(&cut, protocol);
        let with_reads =
            five_nodes(&format!("{TEN_UPDATES}workload.reads = {{ at = '3500ms', count = 9, every = '3s', from = 0 }}"));
        let with_reads = report(&with_reads, &format!("--set protocol={protocol}"));
        assert!(metric(&with_reads, "cost.messages") >= cost, "{protocol}: {}", with_reads["metrics"]);
    }
}

fn scenario(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\nnetwork.latency = {{ uniform = ['4ms', '6ms'] }}\n{keys}"))
}

/// A value that has no mark.
#[track_caller]
fn plain(report: &Value, name: &str) -> f64 {
    assert_eq!(report["qualifiers"].get(name), None, "{name}");
    metric(report, name)
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn traffic_to_a_node_that_is_cut_off_counts() {
    let folder = five_nodes(&format!("{TEN_UPDATES}first-leader = 0\nfaults = [{{ at = '1s', partition.isolate = [4] }}]"));
    let run = report(&folder, "--set measures.again=messages(kind=append-again)");
    let (cost, retries) = (plain(&run, "cost.messages"), metric(&run, "again"));
    assert_near(cost, 7.0 + retries / 10.0, 0.05);
    assert_eq!(plain(&report(&folder, "--set duration=80s"), "cost.messages"), cost);
    assert_contains(&text(&five_nodes(TEN_UPDATES), "--set protocol=pbft --full"), &["= 20 commit + 16 prepare + 4 pre-prepare"]);

    let flood = scenario(
        "duration = '10s'\nnodes = 8\nprotocol.flooding-broadcast = { resend = '200ms', adaptive-resend = false }\n\
         network.topology = 'ring'\nworkload.updates = { at = '1s', from = 0, count = 20, every = '250ms' }\n\
         faults = [{ at = '2s', for = '2s', crash = 5 }]\nci.seeds = 6",
    );
    let run = report(&flood, "--set resend=15ms");
    assert_eq!(plain(&run, "cost.messages"), metric(&run, "messages.total") / 20.0);
    assert_says(&flood.run(&words("check s.toml --against s.toml --set resend=15ms")), 1, &["cost.messages"]);
}

#[test]
fn reads_are_neither_cost_nor_idle_traffic() {
    let folder = scenario(
        "duration = '4s'\nnodes = 5\nprotocol = 'raft'\nworkload.clients = [\
         { count = 3, at = '1s', until = '3s', rate = '20/s', mix.updates = 1, ask = 'sticky' },\
         { count = 3, at = '1s', until = '3s', rate = '1000/s', mix.reads = 1, ask = 'sticky' }]",
    );
    for reads_until in ["3s", "4s"] {
        let run = report(&folder, &format!("--set workload.clients.1.until={reads_until}"));
        assert_near(plain(&run, "cost.messages"), 8.0, 0.05);
        assert_near(plain(&run, "idle.messages"), 32.0, 0.1);
    }
}

#[test]
fn the_tail_of_the_work_is_no_idle_traffic() {
    let deltas = scenario(
        "duration = '10s'\nnodes = 5\nprotocol.pn-counter = { replication = 'delta', spread = 'direct', interval = '500ms' }\n\
         workload.clients = [{ count = 5, at = '1s', until = '6s', rate = '10/s', mix.updates = 1 }]",
    );
    let rumor = scenario(
        "duration = '100s'\nnodes = 20\nprotocol.rumor-mongering = { feedback = false, k = 20 }\n\
         workload.updates = { at = '500ms', from = 0 }",
    );
    for run in [report(&deltas, ""), report(&rumor, "")] {
        assert_eq!((plain(&run, "idle.messages"), plain(&run, "cost.messages")), (0.0, metric(&run, "messages.per_op")));
    }
    let restless = report(&deltas, "--set duration=6s");
    assert_eq!(plain(&restless, "idle.messages"), 0.0);
}

#[test]
fn an_idle_rate_is_that_of_the_rest() {
    let growing = scenario(
        "duration = '10s'\nnodes = 3\nprotocol.or-set.interval = '200ms'\nmeasures.last = 'bytes(during = 9s..10s)'\n\
         workload.clients = [{ count = 3, at = '1s', until = '7s', rate = '10/s' }]",
    );
    for duration in ["10s", "20s"] {
        let run = report(&growing, &format!("--set duration={duration}"));
        assert_near(plain(&run, "idle.bytes"), metric(&run, "last") / 3.0, 0.01);
    }
    // The silence before the first update does not count, and neither does the place of the last round.
    let folder = five_nodes("workload.updates = { at = '30s', from = 0 }");
    for start in ["together", "spread"] {
        let flags = format!("--set protocol=gossip --set mode=push --set fanout=1 --set interval=700ms --set start={start}");
        assert_near(plain(&report(&folder, &flags), "idle.messages"), 1.0 / 0.7, 1e-9);
    }
}

#[test]
fn needless_retries_mark_only_the_traffic() {
    let folder = five_nodes("workload.updates = { at = '1s', from = 0, count = 20, every = '370ms' }");
    let flags = "--seeds 1 --set protocol=isis-broadcast --set adaptive-resend=false --set resend=200ms --vary network.latency=300ms --columns";
    assert_contains(&text(&folder, &format!("{flags} cost.messages")), &["needless retries raised", "adaptive-resend=true"]);
    assert!(!text(&folder, &format!("{flags} propagation.max")).contains('*'));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_full_pipeline_marks_the_latency_of_epaxos() {
    let folder = scenario(
        "duration = '9s'\nnodes = 5\nprotocol.epaxos.pipeline = 128\nregions = ['ireland', 'n-california', 'singapore', 'canada', 'sao-paulo']\n\
         network.matrix.name = 'ec2-2021-02-13'\nworkload.clients = [{ count = 5, until = '5s', rate = '200/s', mix.updates = 1 }]",
    );
    assert_contains(&text(&folder, "--seeds 1 --columns op.latency_p50"), &["pipeline (128) bounds the chains of dependencies"]);
}

#[test]
fn a_commit_propagates_among_its_participants() {
    let folder = five_nodes("workload.transactions = { at = '1s', from = 4, updates = 3 }");
    for (protocol, time) in [("two-phase-commit", 0.03), ("three-phase-commit", 0.05)] {
        assert_eq!(plain(&report(&folder, &format!("--set protocol={protocol}")), "propagation.max"), time);
    }
    // The participant misses the decision, and asks for it when it restarts.
    let run = report(&folder, "--set protocol=two-phase-commit --set faults=[{at='1025ms',for='2s',crash=1}]");
    assert_eq!((plain(&run, "propagation.max"), plain(&run, "catchup.time")), (0.03, 0.02));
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

    let cut_leader = five_nodes(
        "first-leader = 0\nfaults = [{ at = '1s', until = '2s', partition.isolate = [0] }]\n\
         workload.updates = [{ at = '500ms', from = 0 }, { at = '1001ms', from = 0 }]",
    );
    assert_near(metric(&report(&cut_leader, "--set nodes=3 --set duration=5s"), "propagation.max"), 1.064, 0.001);
}

#[test]
fn default_columns_lead_with_the_headlines_and_csv_appends_them() {
    let folder = five_nodes(TEN_UPDATES);
    let flags = "--seeds 2 --vary protocol=raft,gossip";
    assert_contains(&text(&folder, flags), &["protocol cost.messages cost.syncs op.latency_p50 propagation.p50 verdict"]);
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
#[ignore = "slow unless the command is optimised"]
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
    // In this run, the leader has stepped down before its crash.
    let leaderless = report(&folder, "--seed 62 --set network.loss=0.2");
    assert_eq!(metric(&leaderless, "failover.leader"), metric(&leaderless, "elected"));
    let seeds = effort("12", "200");
    let mean = |loss: &str| {
        folder.run(&words(&format!("run s.toml --seeds {seeds} --set network.loss={loss} --out {loss}"))).success();
        let runs: Vec<Value> = folder.read(&format!("{loss}/runs.jsonl")).lines().map(|line| line.parse().unwrap()).collect();
        let times: Vec<[f64; 2]> =
            runs.iter().filter_map(|run| Some([run["metrics"]["failover.leader"].as_f64()?, metric(run, "elected")])).collect();
        // With loss, a later leader may be lost for longer.
        assert!(times.iter().all(|[failover, elected]| failover == elected || loss != "0" && failover > elected), "{times:?}");
        times.iter().map(|[_, elected]| elected).sum::<f64>() / times.len() as f64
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
    assert_eq!(recovered["value_caveats"]["failover.time"][0]["is"], "clients-paused");

    let follower = report(&five_nodes(&format!("{updates}faults = [{{ at = '3s', crash = [4] }}]")), "");
    assert_eq!(follower["metrics"]["failover.leader"], Value::Null);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_outage_is_the_longest_gap_that_clients_saw() {
    let clients = "duration = '8s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nhosts.service = '200us'\n\
        workload.clients = [{ count = 5, at = '1s', until = '7s', rate = '100/s', mix.updates = 1, ask = 'sticky', timeout = '500ms', \
        retries = { attempts = 20, patience = '200ms', elsewhere = true } }]";
    for fault in ["crash = 'leader'", "slow = { nodes = 0, factor = 50 }", "degrade = { within = 'all', loss = 0.9 }"] {
        let run = report(&scenario(&format!("{clients}\nfaults = [{{ at = '2s', for = '2s', {fault} }}]")), "");
        assert_near(plain(&run, "failover.time"), metric(&run, "writes.longest_gap"), 0.1);
        if fault.starts_with("degrade") {
            assert_near(plain(&run, "failover.leader"), metric(&run, "leader.longest_gap"), 0.01);
        }
    }
    let flapping = run(&words("run raft/flapping-link-without-pre-vote --format json")).json();
    assert_near(metric(&flapping, "failover.time"), metric(&flapping, "writes.longest_gap"), 0.1);
    assert!(metric(&flapping, "failover.leader") > 0.0);
}

#[test]
fn an_outage_does_not_depend_on_the_node_that_clients_ask() {
    let folder = scenario(
        "duration = '12s'\nnodes = 4\nprotocol = 'two-phase-commit'\nfaults = [{ at = '3s', for = '3s', crash = 0 }]\n\
         workload.transactions = [{ at = '1s', from = 0, count = 40, every = '200ms', updates = 4, timeout = '2s' }]",
    );
    assert_near(plain(&report(&folder, ""), "failover.time"), 3.0, 0.01);
    let lasting = report(&folder, "--set faults=[{at='3s',crash=0}]");
    assert_eq!(lasting["qualifiers"]["failover.time"]["is"], "never");
}

#[test]
fn a_protocol_that_makes_no_client_wait_has_no_outage() {
    let folder = scenario(
        "duration = '8s'\nnodes = 3\nprotocol = 'g-counter'\nfaults = [{ at = '2s', crash = 0 }]\n\
         workload.clients = [{ count = 3, until = '6s', every = '20ms', ask = 'any', mix.updates = 1 }]",
    );
    assert_eq!(plain(&report(&folder, ""), "failover.time"), 0.0);
}

#[test]
fn a_catch_up_does_not_wait_for_a_replica_that_is_still_cut_off() {
    let folder = scenario(
        "duration = '6s'\nnodes = 5\nprotocol = 'raft'\nfirst-leader = 0\n\
         workload.clients = [{ count = 3, at = '500ms', until = '5s', think = '20ms', mix.updates = 1, ask = 'sticky' }]\n\
         faults = [{ at = '1s', for = '1s', partition.isolate = 4 }, { at = '1500ms', for = '3s', partition.isolate = 3 }]",
    );
    assert!((0.01..0.15).contains(&plain(&report(&folder, ""), "catchup.time")));
}

/// The files were written by 4400607a.
#[test]
#[ignore = "slow unless the command is optimised"]
fn nothing_compares_the_earlier_definitions_with_these() {
    let folder = TestFolder::new();
    for name in ["s.toml", "base/runs.jsonl", "certificate.json"] {
        let path = root().join("crates/cli/tests/stored/4400607a").join(name);
        folder.write(name, std::fs::read_to_string(path).unwrap());
    }
    let gate = folder.run(&words("check s.toml --against base"));
    assert_says(&gate, 3, &["an earlier release stored the base", "messages.total", "measured the base in another way"]);
    check(&folder.run(&words("run s.toml --seeds 2 --out new")), 0, &[]);
    check(&folder.run(&words("diff base new")), 0, &["not compared: cost.messages"]);
    check(&folder.run(&words("diff base new --metric cost.messages")), 2, &["cannot compare cost.messages"]);
    assert_says(&folder.run(&words("diff base base --metric cost.messages")), 0, &["run it again"]);
    assert_says(
        &folder.run(&words("verify certificate.json")),
        3,
        &["UNDECIDED", "headline-measures: ", "cost.messages: 6 in the certificate"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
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

const COMMIT_WITH_A_CRASH: &str = "schema = 2\nname = 's'\nprotocol = 'two-phase-commit'\nnodes = 3\nduration = '20s'\n\
    network.latency = '5ms'\nfaults = [{ at = '1s', crash = 2, for = '2s' }]\n";

#[test]
fn updates_that_failed_before_the_last_success_make_no_outage_final() {
    // The first client gets its answer after the restart, long after n2 has left the second without one.
    let workload = "workload.transactions = [{ at = '1100ms', from = 0, updates = 3 }, { at = '1200ms', from = 2, updates = 1, \
        count = 4, every = '10ms' }]\n";
    let folder = TestFolder::with("s.toml", format!("{COMMIT_WITH_A_CRASH}{workload}"));
    let report = report(&folder, "");
    assert!(metric(&report, "ops.refused") >= 3.0);
    assert_near(metric(&report, "failover.time"), metric(&report, "op.latency_max"), 0.01);
}

#[test]
fn an_outage_in_which_updates_were_declined_is_marked() {
    let workload = "workload.transactions = { at = '5s', from = 0, updates = 2, count = 10, every = '1s' }\n";
    let folder = TestFolder::with("s.toml", format!("{COMMIT_WITH_A_CRASH}{workload}"));
    let marks = |flags: &str| report(&folder, flags)["value_caveats"]["failover.time"].to_string();
    assert!(marks("--set vote-no.nodes=1").contains("declined-updates") && !marks("").contains("declined-updates"));
}

#[test]
fn an_update_costs_the_same_wherever_it_can_spread() {
    let cost = |nodes: u32, fault: &str| {
        let keys = format!("workload.updates = {{ at = '2s', from = 1, count = 5, every = '2s' }}\nfaults = [{fault}]\n");
        let flags = format!("--set protocol=gossip --set nodes={nodes} --set duration=20s");
        metric(&report(&five_nodes(&keys), &flags), "cost.messages")
    };
    // In each case, one message for each update must carry it from n1 to n0.
    assert!(cost(2, "{ at = '1s', partition = { from = 0, to = 1 } }") >= 1.0);
    assert!(cost(2, "{ at = '1s', degrade = { from = 0, to = 1, loss = 1 } }") >= 1.0);
    assert!(cost(5, "{ at = '1s', partition = { groups = [[0, 1], [2, 3, 4]] } }") >= 1.0);
    // Here, nothing can.
    assert_eq!(cost(3, "{ at = '1s', degrade = { around = 1, loss = 1 } }"), 0.0);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn rounds_that_a_run_is_too_short_for_change_no_value() {
    let folder = five_nodes(TEN_UPDATES);
    let slow_raft = "protocol=raft --set first-leader=0 --set heartbeat=25s --set election-min=100s --set election-max=200s";
    for protocol in ["protocol=kademlia", slow_raft] {
        let report = |seconds: u32| report(&folder, &format!("--set {protocol} --set duration={seconds}s"));
        let long = report(6000);
        let shorter = [40, 49, 60, 80, 120].map(|seconds| (seconds, report(seconds)));
        for name in ["cost.messages", "idle.messages"] {
            let expected = plain(&long, name);
            for (seconds, short) in &shorter {
                // These runs end before the heartbeat that follows the last update.
                let is_cut_off = protocol == slow_raft && name == "cost.messages" && *seconds < 50;
                let mark = short["qualifiers"][name]["is"].as_str();
                assert_eq!(mark, is_cut_off.then_some("lower-bound"), "{name} of {protocol} in {seconds}s");
                assert_near(metric(short, name), expected, 0.12);
            }
        }
    }
}

#[test]
fn a_pause_between_rounds_is_no_rest() {
    let folder = five_nodes("workload.updates = { at = '1s', from = 0, count = 5, every = '100ms' }");
    for seed in 1..=6 {
        let flags = format!("--set protocol=g-counter --set replication=delta --set duration=2s --seed {seed} --format json");
        let report: Value = serde_json::from_str(&folder.run(&words(&format!("run s.toml {flags}"))).stdout).unwrap();
        assert!(report["qualifiers"].get("cost.messages").is_some(), "seed {seed}");
    }
}

#[test]
fn a_metric_that_a_run_cannot_tell_has_no_value() {
    let held_lock = report(&five_nodes(TEN_UPDATES), "--set protocol=ricart-agrawala");
    assert_eq!((metric(&held_lock, "ops.ok"), &held_lock["metrics"]["op.delays"]), (10.0, &Value::Null));

    let wipe = "faults = [{ at = '3s', for = '1s', crash = 0 }, { at = '3.5s', wipe = 0 }, { at = '2.9s', for = '5s', partition = { isolate = 0 } }]";
    let folder = five_nodes(&format!("{TEN_UPDATES}{wipe}"));
    let lost = |variant: &str| {
        let command = format!("run s.toml --set protocol=pn-counter --set variant={variant} --format json");
        let report: Value = serde_json::from_str(&folder.run(&words(&command)).stdout).unwrap();
        report["metrics"]["updates.lost"].as_f64()
    };
    assert_eq!((lost("right"), lost("actor-id-reuse")), (Some(0.0), None));
}

#[test]
fn the_votes_of_an_isolated_node_are_no_rounds() {
    let updates = "first-leader = 0\nworkload.updates = { at = '3s', from = 0, count = 10, every = '300ms' }";
    let folder = five_nodes(&format!("{updates}\nfaults = [{{ at = '2s', for = '10s', partition = {{ isolate = 4 }} }}]"));
    let [short, long] = [16, 30].map(|seconds| report(&folder, &format!("--set duration={seconds}s")));
    assert_eq!(metric(&short, "cost.messages"), metric(&long, "cost.messages"));
    // Every 50ms, the leader sends four heartbeats and gets four answers.
    assert_near(metric(&short, "idle.messages"), 8.0 * 20.0 / 5.0, 0.001);
}

#[test]
fn a_fault_just_before_the_end_changes_no_idle_rate_and_no_cost_in_silence() {
    let late = "{ at = '39.9s', for = '1ms', degrade = { between = [0, 1], loss = 0.5 } }";
    for (protocol, fault) in [("raft", "for = '10s', partition = { isolate = 4 }"), ("reliable-broadcast", "crash = '2..5'")] {
        let updates = "workload.updates = { at = '2s', from = 0, count = 3, every = '3s' }";
        let [rested, disturbed] = ["", late].map(|last| {
            let folder = five_nodes(&format!("{updates}\nfaults = [{{ at = '4s', {fault} }}, {last}]"));
            report(&folder, &format!("--set protocol={protocol}"))
        });
        assert_near(plain(&disturbed, "idle.messages"), plain(&rested, "idle.messages"), 0.05);
        if disturbed["qualifiers"]["cost.messages"]["is"] != "rarely-idle" {
            assert_near(metric(&disturbed, "cost.messages"), metric(&rested, "cost.messages"), 0.05);
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn traffic_that_flows_anyway_is_no_cost() {
    let updates = "workload.updates = { at = '1s', from = 0, count = 10, every = '700ms' }";
    // One message for each other node; a lookup asks the 20 closest, and each answers.
    for (keys, expected) in [
        ("nodes = 5\nprotocol = 'token-ring'", 4.0),
        ("nodes = 5\nprotocol.g-counter = { spread = 'direct', interval = '20ms' }", 4.0),
        ("nodes = 5\nprotocol.g-counter = { spread = 'direct', interval = '100ms' }", 4.0),
        ("nodes = 21\nprotocol.kademlia.interval = '10s'", 40.0),
    ] {
        let folder = scenario(&format!("duration = '10s'\n{keys}\n{updates}"));
        assert_near(plain(&report(&folder, ""), "cost.messages"), expected, 0.05);
    }
}

#[test]
fn a_run_without_rest_is_continued_to_measure_its_idle_traffic() {
    let booking = TestFolder::new().json(&["run", "course/booking"]);
    // Once a second, the leader of three nodes sends two heartbeats and gets two answers.
    assert_near(plain(&booking, "idle.messages"), 4.0 / 3.0, 1e-9);
    // This run ends after 200 ms, before any validator sends its status.
    assert_eq!(plain(&TestFolder::new().json(&["run", "ledgers/tendermint"]), "idle.messages"), 4.0);
    assert!(booking["ledger"]["account"]["continued_until"].is_number());

    let folder = scenario(
        "duration = '20s'\nnodes = 5\nprotocol = 'raft'\n\
         faults = [{ at = '3s', for = '1s', partition.isolate = 4 }]\n\
         workload.updates = { at = '1s', from = 0, count = 50, every = '100ms' }",
    );
    let [rested, disturbed] = ["", "--set workload.reads={at='19900ms',from=1}"].map(|flags| report(&folder, flags));
    assert_eq!(rested["ledger"]["account"]["continued_until"], Value::Null);
    assert_eq!(plain(&disturbed, "cost.messages"), plain(&rested, "cost.messages"));
    assert_near(plain(&disturbed, "idle.messages"), 32.0, 0.001);
}

#[test]
fn the_first_election_does_not_lower_the_idle_rate_of_a_busy_run() {
    let folder =
        scenario("duration = '3s'\nnodes = 5\nprotocol = 'raft'\nworkload.clients = [{ every = '100ms', mix.updates = 1 }]");
    assert_near(plain(&report(&folder, ""), "idle.messages"), 32.0, 0.001);
}

#[test]
fn a_time_without_a_leader_that_no_request_met_meets_no_bound_on_the_outage() {
    let folder = scenario(
        "duration = '8s'\nnodes = 3\nprotocol = 'raft'\nfaults = [{ at = '2s', for = '3s', crash = 'all' }]\n\
         workload.updates = { at = '1s', from = 0, count = 2, every = '6s' }",
    );
    for (bound, status) in [("2s", 3), ("5s", 0)] {
        check(&folder.run_line(&format!("run s.toml --set expect.back=failover.time<={bound}")), status, &[]);
    }
}

#[test]
fn diff_finds_a_leader_that_is_now_lost() {
    let folder = scenario("duration = '2s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nfaults = [{ at = '1s', crash = 2 }]");
    folder.run_line("run s.toml --seeds 10 --out before").with_any_verdict();
    folder.run_line("run s.toml --seeds 10 --out after --set faults.0.crash=0").with_any_verdict();
    assert_says(&folder.run_line("diff before after --metric failover.leader"), 1, &["failover.leader"]);
}

#[test]
fn an_update_long_after_the_clients_have_stopped_lengthens_no_outage() {
    let folder = scenario(
        "duration = '12s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\n\
         faults = [{ at = '1900ms', for = '1s', crash = 0 }]\n\
         workload.clients = [{ at = '1s', until = '2s', every = '20ms', mix.updates = 1, homes = 1, timeout = '50ms' }]\n\
         workload.updates = { at = '10s', from = 1 }",
    );
    // The last request comes within 100 ms of the crash, and waits at most 50 ms.
    assert!((0.05..=0.15).contains(&metric(&report(&folder, ""), "failover.time")));
    for (bound, status) in [("10ms", 1), ("1s", 3), ("9s", 0)] {
        check(&folder.run_line(&format!("run s.toml --set expect.back=failover.time<={bound}")), status, &[]);
    }
}

#[test]
fn all_metrics_of_leaders_follow_one_rule() {
    let folder = scenario(
        "duration = '20s'\nnodes = 4\nprotocol = 'bully'\n\
         faults = [{ at = '5s', partition.isolate = [2, 3] }]",
    );
    let report = report(&folder, "");
    assert!(metric(&report, "failover.leader") > 0.5, "the lower half must wait for its leader timeout");
    assert_eq!(metric(&report, "leader.recovery"), metric(&report, "failover.leader"));
    assert_eq!(metric(&report, "leader.changes"), 1.0);
}

#[test]
fn a_report_shows_the_changes_of_leader_that_no_fault_explains() {
    let folder = scenario("duration = '10s'\nnodes = 5\nprotocol.multi-paxos.heartbeat = '100ms'");
    for (flags, is_shown) in [
        ("--set network.loss=0.1", true),
        ("--set network.loss=0.1 --seeds 3", true),
        ("--set faults=[{at='2s',crash='leader'}]", false),
        ("--set protocol=token-ring", false),
    ] {
        let report = folder.run(&words(&format!("run s.toml {flags}"))).stdout;
        assert_contains(&report, &["HELD"]);
        assert_eq!(report.contains("leader.changes"), is_shown, "{flags}");
    }
}

#[test]
fn a_process_that_was_cut_off_rejoins_a_busy_ring() {
    let folder = scenario(
        "duration = '10s'\nnodes = 5\nprotocol = 'token-ring'\nfaults = [{ at = '2s', for = '2s', partition.isolate = 4 }]\n\
         workload.updates = { at = '1s', from = 0, count = 30, every = '250ms' }",
    );
    for flags in ["--seed 1", "--seed 2", "--set protocol=moving-sequencer"] {
        assert!(metric(&report(&folder, flags), "catchup.time") < 2.1, "{flags}: two token-timeouts are 2 s");
    }
}

#[test]
fn the_repeat_of_a_lost_token_is_neither_needless_nor_cost() {
    let folder = scenario(
        "duration = '10s'\nnodes = 5\nprotocol = 'token-ring'\nnetwork.loss = 0.02\n\
         workload.updates = { at = '1s', from = 0, count = 10, every = '500ms' }",
    );
    let report = report(&folder, "");
    assert!(metric(&report, "messages.after_loss") > 20.0 * metric(&report, "messages.needless").max(1.0));
    assert_near(plain(&report, "cost.messages"), 4.0, 0.1);
}
