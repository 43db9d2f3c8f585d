//! Tests that a comparison of protocols measures the protocols, and not the timers or counters of their implementations.

use crate::common::{TestFolder, assert_contains, assert_says, check, collapse_whitespace, effort, run, sample, words};
use serde_json::Value;

fn scenario(keys: &str) -> TestFolder {
    TestFolder::with("s.toml", format!("schema = 2\nname = 's'\n{keys}"))
}

fn report(folder: &TestFolder, flags: &str) -> Value {
    let output = folder.run(&words(&format!("run s.toml --format json {flags}")));
    serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{flags}: {}", output.stderr))
}

#[track_caller]
fn metric(report: &Value, name: &str) -> f64 {
    report["metrics"][name].as_f64().unwrap_or_else(|| panic!("no {name} in {}", report["metrics"]))
}

const SIX_WRITES: &str = "nodes = 5\nduration = '40s'\nprotocol = 'epaxos'\n\
    workload.updates = { at = '1s', from = 0, count = 6, every = '6s' }\n";

#[test]
fn slow_links_cost_few_more_messages() {
    let folder = scenario(SIX_WRITES);
    for protocol in ["epaxos", "isis-broadcast"] {
        // Both need three messages for each peer. Only a round trip above 1s outlasts the first timeout.
        for (latency, messages_max) in [("260ms", 12.0), ("700ms", 18.0)] {
            let run = report(&folder, &format!("--set protocol={protocol} --set network.latency={latency}"));
            assert_eq!(metric(&run, "ops.ok"), 6.0, "{protocol} at {latency}");
            assert!(metric(&run, "cost.messages") <= messages_max, "{protocol} at {latency}: {}", run["metrics"]);
        }
    }
}

#[test]
fn a_large_value_crosses_each_link_only_as_the_protocol_demands() {
    let folder =
        scenario(&format!("{SIX_WRITES}workload.value-size = '1MB'\nnetwork = {{ latency = '10ms', bandwidth = '10Mbit/s' }}"));
    for (protocol, copies) in [("epaxos", 8.0), ("isis-broadcast", 4.0)] {
        let bytes = metric(&report(&folder, &format!("--set protocol={protocol}")), "cost.bytes");
        assert_eq!((bytes / 1e6).floor(), copies, "{protocol}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn more_clients_do_not_lower_the_goodput_of_epaxos() {
    let folder = scenario(
        "nodes = 5\nduration = '8s'\nprotocol = 'epaxos'\nhosts.service = '5ms'\n\
         workload.clients = [{ count = 10, until = '6s', think = '0s', keys = 'fresh', mix = { updates = 1 } }]",
    );
    let [few, many] = [10, 60].map(|count| report(&folder, &format!("--set workload.clients.count={count}")));
    assert!(metric(&many, "ops.goodput") > 0.9 * metric(&few, "ops.goodput"), "{}", many["metrics"]);
    assert_eq!(metric(&many, "epaxos.recoveries"), 0.0);
}

#[test]
fn epaxos_waits_only_once_for_silent_replicas() {
    let folder = scenario(&format!("{SIX_WRITES}faults = [{{ at = '500ms', crash = [4, 5, 6] }}]"));
    for schema in [1, 2] {
        let run = report(&folder, &format!("--set nodes=7 --set network.latency=1ms --set schema={schema}"));
        assert_eq!(metric(&run, "op.latency_p50"), 0.004, "two round trips");
    }
}

#[test]
fn plumtree_has_heartbeats_of_one_size() {
    let folder = scenario(
        "nodes = 12\nduration = '4s'\nprotocol = 'plumtree'\nnetwork.topology = { random-regular.degree = 3 }\n\
         network.latency = { uniform = ['10ms', '50ms'] }\n\
         workload.clients = [{ count = 12, until = '3s', rate = '10/s', ask = 'any', mix = { updates = 1 } }]\n\
         [expect]\nsize = 'bytes(kind = heartbeat) / messages(kind = heartbeat) == 13B'\nrare = 'messages(kind = ids) <= 5'",
    );
    assert_says(&folder.run(&words("run s.toml")), 0, &["2 expectations"]);
}

#[test]
fn a_generation_is_never_used_twice() {
    // Node 0 loses its disk at the restarts 1, 256 and 257, and is the origin of an update in each generation.
    let crash = |index: u32| format!("{{ at = '{}ms', crash = 0, for = '1ms' }}", 3_000 + 2 * index);
    let wipe = |seconds| format!("{{ at = '{seconds}s', wipe = 0 }}, {{ at = '{seconds}s', crash = 0, for = '1ms' }}");
    let faults = Vec::from_iter([1, 5, 7].map(wipe).into_iter().chain((2..256).map(crash))).join(", ");
    let folder = scenario(&format!(
        "nodes = 3\nduration = '30s'\nprotocol = 'g-counter'\nfaults = [{faults}]\n\
         workload.updates = {{ at = '100ms', from = 0, count = 5, every = '2s' }}"
    ));
    // By default, `hybrid-counter` keeps an increment on one disk for a minute, so a wipe would lose it with any generation.
    for protocol in sample(2, ["g-counter", "riak-counter", "or-set", "hybrid-counter --set sync-interval=200ms"]) {
        assert_eq!(report(&folder, &format!("--set protocol={protocol}"))["verdict"], "held", "{protocol}");
    }
    assert_says(&folder.run(&words("run s.toml --set protocol=bounded-counter")), 3, &["n0 has used up its rising generations"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_without_a_further_generation_is_undecided() {
    let folder = scenario(
        "nodes = 2\nduration = '10s'\nprotocol = 'g-counter'\nworkload.updates = { at = '1ms', from = 0 }\n\
         nemesis = { spare = 'none', quiet = '1s', wipe.every = '1ms', crash = { every = '5ms', lasts = '1ms' } }\nexpect.cheap = 'messages.total < 1000000'",
    );
    let run = report(&folder, "");
    assert_eq!((&run["verdict"], &run["ended"]["because"]), (&"undecided".into(), &"counter used up".into()));
}

const COMMIT: &str = "nodes = 5\nduration = '60s'\nnetwork.latency = '10ms'\n";

/// The coordinator crashes for good after it has asked for the votes.
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_given_state_ends_like_the_same_state_reached_by_a_transaction() {
    let of_two_phase = ["nothing", "abort", "commit", "remember"].into_iter().flat_map(|presumption| {
        [false, true].map(|asks| format!("two-phase-commit = {{ cooperative = {asks}, presumption = '{presumption}'"))
    });
    let of_three_phase = ["none", "skeen", "quorum"].map(|rule| format!("three-phase-commit = {{ termination = '{rule}'"));
    for protocol in sample(effort(3, 11), of_two_phase.chain(of_three_phase)) {
        for (vote, stage) in [("", "prepared"), (", vote-no.nodes = 2", "aborted")] {
            let common = format!("{COMMIT}protocol.{protocol}, participants = 4, retries = 0");
            let given = format!(
                "{common} }}\nfaults = [{{ at = '0s', crash = 4 }}]\ninitial = {{ stage = 'prepared', n2.stage = '{stage}' }}"
            );
            let reached = format!(
                "{common}{vote} }}\nfaults = [{{ at = '15ms', crash = 4 }}]\nworkload.transactions = {{ at = '1ms', from = 4, updates = 4 }}"
            );
            let [given, reached] = [given, reached].map(|keys| metric(&report(&scenario(&keys), ""), "commit.undecided"));
            assert_eq!(given, reached, "{protocol}, and n2 is {stage}");
        }
    }
}

#[test]
fn a_participant_votes_no_as_planned_or_by_chance() {
    let folder = scenario(
        "nodes = 3\nduration = '30s'\nprotocol = 'two-phase-commit'\nparameters.p = 0.1\n\
         workload.transactions = { at = '1ms', from = 0, updates = 3, count = 200, every = '100ms' }\nexpect.used = 'ops.ok >= p'",
    );
    for protocol in sample(1, ["paxos-commit", "three-phase-commit", "two-phase-commit"]) {
        let refused = |table: &str| {
            let flags = format!("--set protocol={protocol} --set object=kv --set vote-no={table}");
            metric(&report(&folder, &flags), "ops.refused")
        };
        assert_eq!(refused("{nodes=[1,2],operations=[0,7]}"), 2.0, "{protocol}");
        // 1 - 0.9³ of 200 are 54, with a standard deviation of 6.3.
        assert!((23.0..=85.0).contains(&refused("{probability='p'}")), "{protocol}");
    }
    for (table, error) in [("{nodes=3}", "from 0 to 2"), ("{probability=2}", "from 0 to 1"), ("{node=1}", "unknown key")] {
        check(&folder.run(&words(&format!("run s.toml --set vote-no={table}"))), 2, &[error]);
    }
}

#[test]
fn any_broadcast_can_be_held_to_each_order() {
    let concurrent = "workload.updates = [{ at = '10ms', from = 0 }, { at = '10ms', from = 1 }]";
    // n1 answers a message of n0, which is slow on its way to n2.
    let overtaking = "workload.updates = [{ at = '10ms', from = 0 }, { at = '20ms', from = 1 }]\n\
        faults = [{ at = '0s', degrade = { from = [0, 1], to = 2, delay = '100ms' }, for = '15ms' }]";
    let reordered = "workload.updates = { at = '10ms', from = 0, count = 2, every = '10ms' }\n\
        faults = [{ at = '0s', degrade = { from = [0, 1], to = 2, delay = '100ms' }, for = '15ms' }]";
    for (protocol, workload, held) in [
        ("causal-broadcast", concurrent, [true, true, false]),
        ("isis-broadcast", concurrent, [true, true, true]),
        ("fifo-broadcast", overtaking, [true, false, false]),
        ("plumtree", overtaking, [true, false, false]),
        ("flooding-broadcast", reordered, [false, false, false]),
        ("fifo-broadcast", reordered, [true, true, true]),
    ] {
        let expect = "expect = { a = 'fifo-order', b = 'causal-order', c = 'total-order' }";
        let folder = scenario(&format!("nodes = 3\nduration = '3s'\nprotocol = '{protocol}'\n{workload}\n{expect}"));
        let run = report(&folder, "");
        assert_eq!([0, 1, 2].map(|index| run["expectations"][index]["verdict"] == "held"), held, "{protocol}: {run}");
    }
    let folder = scenario(&format!("nodes = 3\nduration = '1s'\nprotocol = 'causal-broadcast'\n{concurrent}"));
    assert_contains(&collapse_whitespace(&folder.run(&words("run s.toml")).success()), &["Order causal order held"]);
}

#[test]
fn a_varied_protocol_ignores_the_settings_that_it_lacks() {
    let folder = scenario(
        "nodes = 3\nduration = '2s'\nprotocol = 'raft'\nfirst-leader = 1\nworkload = { value-size = '1KB', updates = { at = '1s', from = 0 } }",
    );
    let output = folder.run(&words("run s.toml --seeds 1 --vary protocol=raft,epaxos,g-counter --set election-max=2s"));
    let notes = ["first-leader: epaxos ignores", "election-max: epaxos ignores", "workload.value-size: g-counter ignores"];
    check(&output, 0, &notes);
    check(&folder.run(&words("run s.toml --set protocol=epaxos --set election-mx=2s")), 2, &["unknown key"]);
    check(&run(&words("run epaxos/conflict --set first-leader=0")), 2, &["epaxos has no leader"]);
}

#[test]
fn a_coordinator_that_learns_of_the_abort_from_a_peer_retries() {
    // The request for a vote is lost, so n1 answers the inquiry of n0 with an abort.
    let folder = scenario(
        "nodes = 2\nduration = '60s'\nnetwork.latency = '5ms'\n\
         protocol.two-phase-commit = { prepare-timeout = '10s', commit-timeout = '1s' }\n\
         workload.transactions = { at = '100ms', from = 0, updates = 2 }\n\
         faults = [{ at = '50ms', partition.isolate = 1, for = '200ms' }]",
    );
    assert_eq!(metric(&report(&folder, ""), "ops.ok"), 1.0);
}
