//! Tests when the check `nothing-left-over` judges a run, and the faults that it has found in built-in protocols.

use crate::common::{TestFolder, words};

/// `expected` is the verdict of the check, as JSON names it.
#[track_caller]
fn check(keys: &str, expected: &str) -> serde_json::Value {
    let folder = TestFolder::with("s.toml", format!("name = 's'\nnetwork.latency = '5ms'\n{keys}"));
    let report = folder.run(&words("run s.toml --format json")).json();
    let checks = report["checks"].as_array().expect("a list of checks");
    let leftovers = checks.iter().find(|check| check["name"] == "nothing-left-over").expect("the protocol has the check");
    assert_eq!(leftovers["verdict"], expected, "{keys}\n{leftovers}");
    report
}

#[test]
fn a_leak_fails_only_a_run_that_has_come_to_rest() {
    let broadcast = "duration = '2s'\nnodes = 3\nprotocol = 'best-effort-broadcast'";
    let update = |at: &str| format!("workload.updates = {{ at = '{at}', from = 0 }}");
    check(&format!("{broadcast}\n{}", update("1s")), "ok");
    let leaking = format!("{broadcast}\nvariant = 'never-forgets'");
    check(&format!("{leaking}\n{}", update("1s")), "violation");
    check(&format!("{leaking}\n{}", update("1900ms")), "not-judged");
    check(&format!("{leaking}\n{}\nexpect.clean = 'nothing-left-over'", update("1900ms")), "violation");
}

#[test]
fn work_that_ends_after_several_timeouts_is_no_leftover() {
    let keys = "duration = '20s'\nnodes = 3\nprotocol = 'paxos-commit'\nworkload.updates = { at = '2s', from = 0 }
        faults = [{ at = '1s', crash = 1 }]";
    assert_eq!(check(keys, "not-judged")["verdict"], "held");
}

#[test]
fn a_node_that_joins_excuses_those_that_wait_for_it() {
    let keys = "duration = '5s'\nnodes = 2\nprotocol = 'paxos'\nworkload.updates = { at = '500ms', from = 0 }
        faults = [{ at = '1s', join = 1 }]";
    check(keys, "not-judged");
}

#[test]
fn a_lone_node_keeps_nothing_for_peers() {
    for protocol in ["protocol = 'reliable-broadcast'", "protocol = 'uniform-broadcast'", "protocol.or-set.replication = 'delta'"]
    {
        let keys = "duration = '5s'\nnodes = 1\nfaults = [{ at = '2s', for = '1s', crash = 0 }]
            workload.updates = [{ at = '1s', from = 0 }, { at = '3500ms', from = 0 }]";
        check(&format!("{protocol}\n{keys}"), "ok");
    }
}

#[test]
fn a_client_learns_of_an_abort_that_its_coordinator_never_heard_of() {
    let keys = "duration = '3s'\nnodes = 3\nprotocol.two-phase-commit = { participants = 2, commit-timeout = '100ms' }
        faults = [{ at = '500ms', for = '1s', partition = { isolate = 2 } }]
        workload.clients = [{ sends = [{ at = '1s', to = 0, transaction = [{ update = 0 }, { update = 1 }] }] }]";
    assert_eq!(check(keys, "ok")["metrics"]["ops.refused"], 1);
}

#[test]
fn a_client_gets_the_values_that_follow_a_peers_word_of_the_commit() {
    let keys = "duration = '5s'\nnodes = 3
        protocol.two-phase-commit = { participants = 2, presumption = 'remember', commit-timeout = '100ms' }
        faults = [{ at = '1008ms', for = '2s', degrade = { from = 2, to = 0, delay = '1s' } }]
        workload.clients = [{ timeout = '3s', sends = [{ at = '1s', to = 0, transaction = [{ read = 0 }, { update = 1 }] }] }]";
    assert_eq!(check(keys, "ok")["metrics"]["ops.ok"], 1);
}

#[test]
fn a_deposed_leader_redirects_the_client_whose_command_was_lost() {
    for protocol in ["multi-paxos", "raft"] {
        let keys =
            "duration = '10s'\nnodes = 3\nfirst-leader = 0\nfaults = [{ at = '1s', for = '3s', partition = { isolate = 0 } }]
            workload.clients = [
                { timeout = '8s', sends = [{ at = '1010ms', to = 0, update = 0 }] },
                { sends = [{ at = '3s', to = 1, update = 1 }] },
            ]";
        assert_eq!(check(&format!("protocol = '{protocol}'\n{keys}"), "ok")["metrics"]["ops.ok"], 2, "{protocol}");
    }
}
