//! Tests what a leader needs in order to count as one, in `failover.leader` and the metrics `leader.*`.

use crate::headlines::{TEN_UPDATES, five_nodes, metric, report};

#[test]
fn a_leader_needs_its_configured_quorum() {
    let gaps = |quorums: [u32; 2], fault: &str| {
        let keys = format!("first-leader = 0\n{TEN_UPDATES}faults = [{{ at = '3s', for = '3s', {fault} }}]\n");
        let quorums = format!("--set phase-1-quorum={} --set phase-2-quorum={}", quorums[0], quorums[1]);
        let report = report(&five_nodes(&keys), &format!("--set protocol=multi-paxos {quorums}"));
        ["failover.leader", "leader.longest_gap"].map(|name| report["metrics"][name].as_f64().unwrap_or(0.0))
    };
    let with_one_follower = "partition = { groups = [[0, 1], [2, 3, 4]] }";
    assert!(gaps([4, 2], with_one_follower).iter().all(|gap| *gap < 0.5));
    let with_two_followers = "partition = { groups = [[0, 1, 2], [3, 4]] }";
    assert!(gaps([2, 4], with_two_followers).iter().all(|gap| (3.0..3.5).contains(gap)));
}

#[test]
fn crashes_of_followers_cost_a_leader_only_its_quorum() {
    let gaps = |protocol: &str, crashed: &str| {
        let folder = five_nodes(&format!("faults = [{{ at = '3s', for = '3s', crash = '{crashed}' }}]"));
        let first_leader = if protocol == "multi-paxos" { "--set first-leader=0" } else { "" };
        let report = report(&folder, &format!("--set protocol={protocol} --set duration=10s {first_leader}"));
        (report["metrics"]["failover.leader"].as_f64(), metric(&report, "leader.longest_gap"))
    };
    // Five replicas of PBFT tolerate one failure.
    for (protocol, crashed) in [("multi-paxos", "1..4"), ("fixed-sequencer", "1..4"), ("pbft", "1..3")] {
        assert_eq!(gaps(protocol, crashed), (Some(3.0), 3.0), "{protocol}");
    }
    for (protocol, crashed) in [("multi-paxos", "1..3"), ("register", "1..4"), ("payments", "1..4"), ("bully", "1..4")] {
        let (failover, longest_gap) = gaps(protocol, crashed);
        assert!(failover.is_none() && longest_gap < 1.0, "{protocol}: {failover:?}, {longest_gap}");
    }
}

#[test]
fn a_leader_of_raft_needs_a_majority_of_its_voters() {
    let gaps = |keys: &str, members: u32, crashed: &str| {
        let folder = five_nodes(&format!("first-leader = 0\n{keys}faults = [{{ at = '3s', for = '3s', crash = {crashed} }}]"));
        let report = report(&folder, &format!("--set duration=10s --set check-quorum=false --set members={members}"));
        (report["metrics"]["failover.leader"].as_f64().unwrap_or(0.0), metric(&report, "leader.recovery"))
    };
    assert_eq!(gaps("", 5, "[2, 3, 4]"), (3.0, 3.0));
    assert_eq!(gaps("", 3, "[2, 3, 4]"), (0.0, 0.0));
    assert_eq!(gaps("", 3, "[1, 2]"), (3.0, 3.0));
    let shrink = "workload.changes = { at = '1s', from = 0, remove = [3, 4] }\n";
    assert_eq!(gaps(shrink, 5, "[2, 3, 4]"), (0.0, 0.0));
}

#[test]
fn the_turn_of_a_dead_node_is_time_without_a_leader() {
    let keys = "workload.updates = { at = '1s', from = 0, count = 80, every = '100ms' }\nfaults = [{ at = '3s', crash = 2 }]";
    // A view times out after 500 ms. A token is sent five times, 100 ms apart, and then regenerated.
    for protocol in ["hotstuff", "chained-hotstuff", "token-ring"] {
        let report = report(&five_nodes(keys), &format!("--set protocol={protocol} --set duration=20s"));
        assert!((0.5..1.5).contains(&metric(&report, "failover.leader")), "{protocol}");
        assert_eq!(metric(&report, "failover.leader"), metric(&report, "leader.longest_gap"), "{protocol}");
    }
}

#[test]
fn a_leader_with_a_lower_term_ends_a_gap_if_no_quorum_orders_the_terms() {
    let folder = five_nodes("faults = [{ at = '3s', for = '3s', partition.isolate = 4 }]");
    let report = report(&folder, "--set protocol=bully --set duration=10s");
    assert!(metric(&report, "failover.leader") < 1.0);
    assert_eq!(metric(&report, "leader.recovery"), metric(&report, "failover.leader"));
}
