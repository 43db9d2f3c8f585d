//! Regression tests for writes that are in flight when a Raft or Multi-Paxos leader is replaced. The client never retries and
//! no other client writes, so the servers must decide the write's outcome without further requests.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;
use std::ops::Range;

const NODE_COUNT: u32 = 5;
/// When the client sends its write to node 0.
const WRITE_AT_MS: u64 = 3_000;

/// Drops all messages from the nodes `senders` to the nodes `receivers`.
fn cut_links(faults: &mut Vec<ScheduledFault>, during_ms: Range<u64>, senders: &[u32], receivers: &[u32]) {
    for &from in senders {
        for &to in receivers.iter().filter(|to| **to != from) {
            faults.extend(LinkFault { id: faults.len() as u32, from, to, during_ms: during_ms.clone() }.drop_messages());
        }
    }
}

/// Makes node 0 the leader, and sends node 0 a write at [`WRITE_AT_MS`]. Asserts that the write succeeds by `deadline_ms` and
/// that all checks hold.
fn assert_write_succeeds(protocol: &str, overrides: &Overrides, mut faults: Vec<ScheduledFault>, deadline_ms: u64) {
    // Isolate the other nodes from each other at first, so that only node 0 can win the election.
    cut_links(&mut faults, 0..WRITE_AT_MS - 500, &[1, 2, 3, 4], &[1, 2, 3, 4]);
    let mut write = write_at(WRITE_AT_MS, ToNode(0), Key(0));
    write.timeout = Some((deadline_ms - WRITE_AT_MS) * MILLISECOND);
    // A warm-up write makes the leader finish probing its followers' logs before the write under test.
    let workload = [write_at(WRITE_AT_MS - 200, ToNode(0), Key(1)), write];
    let report = SUITE.run_protocol(protocol, overrides, &setup_with_faults(NODE_COUNT, faults), &workload);
    assert_eq!(report.outcome.operations[1].status, OperationStatus::Ok, "{overrides:?}");
    assert_no_violation(&report);
}

/// The leader acknowledges the write and crashes before any follower learns that the write is committed.
#[test]
fn an_idle_raft_leader_commits_the_entries_of_its_predecessor() {
    let mut faults = vec![crash_at(WRITE_AT_MS + 100, 0)];
    cut_links(&mut faults, WRITE_AT_MS + 3..WRITE_AT_MS + 100, &[0], &[1, 2, 3, 4]);
    assert_write_succeeds("raft", &[("noop", OptionValue::Flag(false))], faults, WRITE_AT_MS + 100);
}

/// The leader is isolated when it appends the write, so its successor never sees the entry.
#[test]
fn a_deposed_raft_leader_redirects_the_client_of_an_overwritten_entry() {
    for (noop, snapshot_every) in [(true, 1_000), (false, 1_000), (true, 1)] {
        let mut faults = Vec::new();
        cut_links(&mut faults, WRITE_AT_MS - 1..5_000, &[0], &[1, 2, 3, 4]);
        cut_links(&mut faults, WRITE_AT_MS - 1..5_000, &[1, 2, 3, 4], &[0]);
        let options = [("noop", OptionValue::Flag(noop)), ("snapshot-every", OptionValue::Integer(snapshot_every))];
        assert_write_succeeds("raft", &options, faults, 6_000);
    }
}

/// The followers accept the write, but the leader is isolated before their replies arrive. After two seconds, the old leader can
/// reach every server except one. The test tries each choice of that server, so one run cuts the old leader off from the new one.
#[test]
fn a_deposed_paxos_leader_learns_the_outcome_from_its_peers() {
    for (unreachable, snapshot_every) in (1..NODE_COUNT).flat_map(|node| [(node, 1_000), (node, 1)]) {
        let mut faults = Vec::new();
        cut_links(&mut faults, WRITE_AT_MS..5_000, &[1, 2, 3, 4], &[0]);
        cut_links(&mut faults, WRITE_AT_MS + 10..5_000, &[0], &[1, 2, 3, 4]);
        cut_links(&mut faults, 4_000..10_000, &[unreachable], &[0]);
        cut_links(&mut faults, 4_000..10_000, &[0], &[unreachable]);
        let options = [("check-quorum", OptionValue::Flag(true)), ("snapshot-every", OptionValue::Integer(snapshot_every))];
        assert_write_succeeds("multi-paxos", &options, faults, 6_000);
    }
}

/// The leader and one follower (`minority`) accept a write, while `majority` chooses another value for the same slot. A seventh
/// node (`bridge`) installs the majority's snapshot without promising the majority's ballot, and later sends the snapshot to the
/// old leader. The follower in the minority must not apply the write.
#[test]
fn a_paxos_leader_does_not_commit_its_own_proposals_by_installing_a_snapshot() {
    let overrides = [("snapshot-every", OptionValue::Integer(1))];
    let warm_up = || write_at(WRITE_AT_MS - 200, ToNode(0), Key(1));
    let leader =
        SUITE.run_protocol("multi-paxos", &overrides, &setup_with_faults(7, Vec::new()), &[warm_up()]).outcome.operations[0].to.0;
    let nodes: Vec<u32> = (leader..leader + 7).map(|node| node % 7).collect();
    let (minority, majority, bridge) = (&nodes[..2], &nodes[2..6], &nodes[6..]);

    let mut faults = Vec::new();
    cut_links(&mut faults, WRITE_AT_MS - 1..8_000, minority, majority);
    cut_links(&mut faults, WRITE_AT_MS - 1..8_000, majority, minority);
    cut_links(&mut faults, WRITE_AT_MS - 1..5_500, majority, bridge);
    cut_links(&mut faults, WRITE_AT_MS - 1..6_000, bridge, minority);
    let workload = [warm_up(), write_at(WRITE_AT_MS, ToNode(leader), Key(0)), write_at(5_000, ToNode(majority[0]), Key(2))];
    assert_no_violation(&SUITE.run_protocol("multi-paxos", &overrides, &setup_with_faults(7, faults), &workload));
}
