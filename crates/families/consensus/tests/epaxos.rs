//! Tests the costs, quorums and recoveries of EPaxos in runs whose results can be worked out on paper.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{Report, ScheduledOperation};
use quorate_testkit::script::*;

/// A message takes 10 ms, and a forced write 1 ms.
fn run(node_count: u32, mut faults: Vec<ScheduledFault>, workload: &[ScheduledOperation]) -> Report {
    let mut setup = FaultFree { seed: 1, node_count, duration_sec: 5, latency_ms: 10 }.setup();
    faults.sort_by_key(|fault| fault.at);
    setup.faults = faults;
    let report = SUITE.run_protocol("epaxos", &[], &with_disks(setup, Distribution::Constant { ns: MILLISECOND }), workload);
    assert_no_violation(&report);
    report
}

fn commits(report: &Report) -> [u64; 4] {
    let count = |name| report.outcome.fact_counts.iter().find(|(kind, _)| *kind == name).map_or(0, |(_, count)| *count);
    ["fast-commit", "slow-commit", "recovered", "aborted"].map(count)
}

/// Drops what `from` sends to the nodes `to`.
fn mute(from: u32, to: &[u32], during_ms: std::ops::Range<u64>) -> Vec<ScheduledFault> {
    let link = |&to: &u32| LinkFault { id: 10 * from + to, from, to, during_ms: during_ms.clone() };
    to.iter().map(link).flat_map(LinkFault::drop_messages).collect()
}

#[test]
fn the_fast_path_takes_one_round_trip_and_three_forced_writes() {
    for nodes in 2..=7 {
        let report = run(nodes, Vec::new(), &[write_at(10, ToNode(1), Key(0))]);
        let peers = u64::from(nodes - 1);
        let sent = ["pre-accept", "pre-accept-ok", "accept", "catch-up"].map(|kind| sent_count(&report, kind));
        assert_eq!((sent, sent_count(&report, "commit")), ([peers, peers, 0, 0], peers));
        assert_eq!(report.outcome.ledger.forced_writes, peers + 2);
        assert!((metric(&report, "epaxos.commit_latency") - 0.023).abs() < 1e-9);
    }
}

#[test]
fn only_a_write_conflicts_and_only_on_its_key() {
    let [read, write] = [read_at, write_at];
    for (first, second, key, slow) in [(read, read, 0, 0), (write, write, 1, 0), (read, write, 0, 2), (write, write, 0, 2)] {
        let report = run(2, Vec::new(), &[first(10, ToNode(0), Key(0)), second(10, ToNode(1), Key(key))]);
        assert_eq!(commits(&report), [2 - slow, slow, 0, 0]);
    }
}

/// EPaxos* tolerates f crashes, and stays fast with e ≤ f of them, if n ≥ max(2e + f − 1, 2f + 1).
#[test]
fn the_paths_tolerate_as_many_crashes_as_the_bound_allows() {
    for nodes in 1..=9 {
        let tolerated = (nodes - 1) / 2;
        for down in 0..nodes.min(tolerated + 2) {
            let report = run(nodes, (1..=down).map(|node| crash_at(1, node)).collect(), &[write_at(10, ToNode(0), Key(0))]);
            let is_live = down <= tolerated;
            let is_fast = is_live && nodes + 1 >= 2 * down + tolerated;
            assert_eq!(commits(&report), [is_fast, is_live && !is_fast, false, false].map(u64::from), "{down} of {nodes}");
        }
    }
}

#[test]
fn a_fast_commit_survives_with_a_single_witness() {
    let faults = [mute(0, &[3, 4], 1..100), mute(0, &[1, 2], 25..100), vec![crash_at(50, 0), crash_at(50, 1)]];
    let report = run(5, faults.concat(), &[write_at(10, ToNode(0), Key(0)), read_at(60, ToNode(4), Key(0))]);
    assert_eq!(commits(&report), [1, 1, 1, 0]);
    assert_eq!(statuses(&report), [OperationStatus::Ok; 2]);
}

#[test]
fn a_restarted_coordinator_remembers_its_fast_commit() {
    let faults = [mute(0, &[1, 2], 25..100), vec![crash_at(50, 0), restart_at(200, 0)]];
    assert_eq!(commits(&run(3, faults.concat(), &[write_at(10, ToNode(0), Key(0))])), [1, 0, 1, 0]);
}

#[test]
fn rivals_are_finished_without_their_coordinators() {
    let faults = [mute(0, &[1, 3, 4], 1..100), mute(1, &[0, 2, 4], 1..100), vec![crash_at(25, 0), crash_at(25, 1)]];
    let workload = [write_at(10, ToNode(0), Key(0)), write_at(10, ToNode(1), Key(0)), read_at(60, ToNode(4), Key(0))];
    let report = run(5, faults.concat(), &workload);
    assert!(commits(&report)[3] >= 1, "one of the writes must give way");
    assert_eq!(statuses(&report)[2], OperationStatus::Ok);
}

#[test]
fn a_returning_replica_fetches_its_gap_in_batches() {
    let workload: Vec<_> = (0..300).map(|index| write_at(10 + u64::from(index), ToNode(0), Key(index))).collect();
    let report = run(3, vec![crash_at(1, 2), restart_at(1_000, 2)], &workload);
    assert_eq!(["catch-up", "recover"].map(|kind| sent_count(&report, kind)), [2, 0]);
    assert!(verdict(&report, "converges").starts_with("ok"));
}

/// n2 recovers the write of n0, which has two fast votes, and never hears from n0. n4 recovers its rival together with n0.
#[test]
fn of_two_recoveries_that_wait_for_each_other_the_one_with_fewer_votes_yields() {
    let of_coordinators =
        [mute(0, &[1, 4], 1..700), mute(0, &[2], 15..2_000), mute(1, &[0, 2, 3], 1..100), vec![crash_at(25, 1)]];
    let of_acceptors = [mute(2, &[0], 1..600), mute(3, &[0], 1..700), mute(3, &[4], 1..2_000)];
    let faults = [of_coordinators.concat(), of_acceptors.concat()].concat();
    let report = run(5, faults, &[write_at(10, ToNode(0), Key(0)), write_at(10, ToNode(1), Key(0))]);
    assert_eq!(commits(&report), [0, 0, 1, 1]);
    assert_eq!((metric(&report, "epaxos.recoveries"), sent_count(&report, "waiting")), (2.0, 4));
    assert_eq!(statuses(&report)[0], OperationStatus::Ok);
}
