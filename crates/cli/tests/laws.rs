//! Tests single cases of the laws that `scripts/check-laws` applies to all metrics: a value is right, or says what it leaves out.

use crate::common::{Output, TestFolder, assert_contains, collapse_whitespace, items, words};
use serde_json::Value;

fn run(keys: &str, flags: &str) -> Output {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\n{keys}")).run(&words(&format!("run s.toml {flags}")))
}

fn report(keys: &str, flags: &str) -> Value {
    run(keys, &format!("{flags} --format json")).json()
}

fn text(keys: &str, flags: &str) -> String {
    collapse_whitespace(&run(keys, flags).stdout)
}

#[track_caller]
fn assert_metric(report: &Value, name: &str, expected: f64) {
    let value = report["metrics"][name].as_f64();
    assert!(value.is_some_and(|value| (value - expected).abs() <= 1e-3 * expected), "{name} is {value:?}, not {expected}");
}

const BROADCASTS: &str = "duration = '12s'\nnodes = 5\nprotocol = 'reliable-broadcast'\nnetwork.latency = '10ms'
workload.updates = { at = '1s', from = 0, count = 10, every = '1s' }\nexpect.fast = 'broadcast.latency <= 20ms'\n";

#[test]
fn a_broadcast_lasts_until_every_live_process_has_delivered_it() {
    assert_metric(&report(BROADCASTS, ""), "broadcast.latency", 0.01);
    assert_metric(&report(&format!("{BROADCASTS}faults = [{{ at = '0s', crash = 4 }}]"), ""), "broadcast.latency", 0.01);
    let half = report(&format!("{BROADCASTS}faults = [{{ at = '0s', partition.isolate = '3..5' }}]"), "");
    for undelivered in [half, report(BROADCASTS, "--set network.loss=1")] {
        assert_eq!((&undelivered["metrics"]["broadcast.latency"], &undelivered["verdict"]), (&Value::Null, &"failed".into()));
        assert_eq!(undelivered["qualifiers"]["broadcast.latency"]["oldest"], 11.0);
        assert_eq!(undelivered["qualifiers"]["broadcast.messages"]["is"], "undone-work");
    }
}

#[test]
fn a_time_says_how_many_waits_it_leaves_out() {
    let stuck = "duration = '20s'\nnodes = 3\nprotocol = 'outbox'\nnetwork.latency = '2ms'
        faults = [{ at = '2500ms', partition.isolate = 0 }]\nworkload.updates = { at = '1s', from = 0, count = 10, every = '1s' }
        expect.fast = 'outbox.lag_p99 <= 100ms'";
    for flags in ["", "--full"] {
        assert_contains(&text(stuck, flags), &["ms*", "outbox.lag_p99: 8 of 10 waits had not ended, after up to 17s"]);
    }
    assert_contains(&text(stuck, "--seeds 2 --columns outbox.lag"), &["16 of 20 waits had not ended, after up to 17s"]);
    // Half of these seeds deliver their one update before the partition.
    let sometimes = "duration = '20s'\nnodes = 3\nprotocol = 'outbox'\nnetwork.latency.uniform = ['1ms', '900ms']
        faults = [{ at = '2500ms', partition.isolate = 0 }]\nworkload.updates = { at = '1500ms', from = 0 }";
    assert_contains(&text(sometimes, "--seeds 8 --columns outbox.lag"), &["in 4 of 8 runs, 4 of 4 waits had not ended"]);
}

#[test]
fn links_that_lose_everything_are_a_partition() {
    let raft = "duration = '4s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nnetwork.latency = '10ms'
        workload.reads = { at = '2s', from = 'all', timeout = '500ms' }\n";
    let [parted, deaf] = ["partition.isolate = 0", "degrade = { between = [0, '1..3'], loss = 1 }"]
        .map(|fault| report(&format!("{raft}faults = [{{ at = '1005ms', for = '2s', {fault} }}]"), ""));
    assert!(parted["metrics"]["leader.recovery"].as_f64().is_some_and(|time| time > 0.1), "{}", parted["metrics"]);
    for name in
        ["leader.recovery", "failover.leader", "raft.needless_elections", "availability.majority", "availability.minority"]
    {
        let [parted, deaf] = [&parted, &deaf].map(|report| report["metrics"][name].as_f64().unwrap());
        // The partition also drops the heartbeats in flight.
        assert!((parted - deaf).abs() <= 0.06, "{name}: {parted} and {deaf}");
    }
    let sequencer = "duration = '4s'\nnodes = 3\nprotocol = 'fixed-sequencer'\nnetwork.loss = 1";
    assert_metric(&report(sequencer, ""), "leader.longest_gap", 4.0);
}

#[test]
fn a_retry_does_not_shorten_a_chain_of_delays() {
    let paxos =
        "duration = '10s'\nnodes = 3\nprotocol = 'paxos'\nnetwork.latency = '10ms'\nworkload.updates = { at = '1s', from = 0 }\n";
    // The loss hits no message, the prepares, or the accepts.
    for at in ["500ms", "995ms", "1015ms"] {
        let fault = format!("faults = [{{ at = '{at}', for = '10ms', partition.from = 0 }}]");
        assert_metric(&report(&format!("{paxos}{fault}"), ""), "op.delays", 4.0);
    }
    let raft =
        "duration = '3s'\nnodes = 3\nprotocol = 'raft'\nfirst-leader = 0\nnetwork = { latency = '10ms', client-latency = '1ms' }
        workload.updates = { at = '1s', from = 0 }\nfaults = [{ at = '1s', for = '5ms', partition.from = 0 }]";
    let retried = report(raft, "");
    assert!(retried["metrics"]["op.delays"].as_f64() >= Some(4.0), "{}", retried["metrics"]);
}

#[test]
fn a_run_without_events_lasts_its_duration() {
    let all_down = report("duration = '60s'\nnodes = 3\nprotocol = 'bully'\nfaults = [{ at = '5s', crash = 'all' }]", "");
    assert_metric(&all_down, "election.leaderless", 55.505);

    let one_update = "duration = '30s'\nnodes = 4\nprotocol = 'raft'\nworkload.updates = { at = '10s', from = 1 }";
    let table = text(one_update, "--seeds 1 --vary protocol=raft,flooding-broadcast --columns ops.throughput");
    assert_contains(
        &table,
        &["raft 0.0333/s held", "ops.throughput at protocol=flooding-broadcast:", "the last event came before the end"],
    );
}

#[test]
fn what_a_partition_holds_back_is_not_lost() {
    let split = "duration = '60s'\nnodes = 5\nprotocol = 'riak-counter'\nfaults = [{ at = '1s', partition.isolate = '0..2' }]
        workload.updates = { at = '2s', from = 'all', count = 4, every = '1s', timeout = '2s' }";
    assert_metric(&report(split, ""), "riak.lost_with_disks", 0.0);
    let counter = report(split, "--set protocol=g-counter");
    assert_eq!(["crdt.missing", "updates.lost"].map(|name| &counter["qualifiers"][name]["is"]), ["held-back"; 2]);
}

#[test]
fn a_refused_update_is_no_unit_of_work() {
    let refused = report(
        "duration = '20s'\nnodes = 5\nprotocol = 'coordination-pattern'\nfaults = [{ at = '5s', crash = 4 }]
        workload.updates = [{ at = '1s', from = 1 }, { at = '6s', from = 4, count = 9, every = '1s' }]",
        "",
    );
    assert_metric(&refused, "pattern.messages", 8.0);
    assert_metric(&refused, "pattern.reached", 1.0);
    assert_eq!(refused["qualifiers"]["messages.per_op"], serde_json::json!({ "is": "includes-refusals", "count": 9, "of": 10 }));
}

#[test]
fn a_check_that_compared_nothing_is_undecided() {
    let paxos = "duration = '3s'\nnodes = 4\nprotocol = 'multi-paxos'\nworkload.updates = { at = '1s', from = 0 }
        expect.safe = 'state-machine-safety'\n";
    assert_eq!(run(paxos, "").status, 0);
    assert_eq!(run(paxos, "--set network.loss=1").status, 3);
    let dead = format!("{paxos}faults = [{{ at = '0s', crash = 'all' }}]");
    assert_eq!(run(&dead, "").status, 3);
    let started = report("duration = '3s'\nnodes = 4\nprotocol = 'tendermint'\nfaults = [{ at = '0s', crash = 'all' }]", "");
    assert!(items(&started["checks"]).iter().all(|check| check["status"] != "held"), "{}", started["checks"]);
}

#[test]
fn replicas_that_read_different_values_have_not_simply_converged() {
    let hybrid = "duration = '10s'\nnodes = 3\nprotocol = 'hybrid-counter'\nworkload.updates = { at = '1s', from = 0, count = 5, every = '1s' }";
    assert_contains(&text(hybrid, "--seeds 1 --columns convergence.time"), &["0s*", "still read different values"]);
}

#[test]
fn a_cost_includes_the_repair_of_losses_or_says_that_it_does_not() {
    let chain = "duration = '8s'\nnodes = 4\nprotocol = 'chained-hotstuff'\nnetwork.latency = '5ms'
        workload.updates = { at = '1s', from = 1, count = 10, every = '300ms' }";
    let [whole, lossy] = ["", "--set network.loss=0.3"].map(|flags| report(chain, flags));
    assert!(whole["metrics"]["cost.messages"].as_f64() < lossy["metrics"]["cost.messages"].as_f64());
    let qualifiers = [&whole, &lossy].map(|report| report["qualifiers"]["byzantine.messages_per_decision"]["is"].as_str());
    assert_eq!(qualifiers, [None, Some("omits-repairs")]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_closed_loop_without_a_queue_is_not_overloaded() {
    let contended = "duration = '2s'\nnodes = 8\nnetwork.latency = '500us'\ndisks.sync = '1ms'
        protocol.three-phase-commit.object = 'list-append'
        workload.clients = [{ count = 32, until = '1s', think = '0s', mix.transactions = 1, keys = { count = 10000, zipf = 0.9 } }]";
    assert_eq!(report(contended, "--seeds 3")["metrics"]["ops.overloaded"]["max"], 0);
}

#[test]
fn a_disk_that_nothing_uses_gets_a_warning() {
    let output = run("duration = '1s'\nnodes = 3\nprotocol = 'swim'\ndisks.sync = '1ms'", "");
    assert_contains(&output.stderr, &["disks.sync: this has no effect, because swim writes nothing to disk"]);
}
