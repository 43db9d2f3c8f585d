//! A Paxos acceptor whose disk is wiped or corrupted forgets its promises and accepted values. In this test, only that acceptor
//! and a crashed node knew the chosen value. The third node must not reach a majority for a different value.

use crate::script::{fault_at, operation_at};
use quorate_engine::fault::{Fault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::outcome::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{NodeId, NodeSet};
use quorate_protocols::options::Values;
use quorate_protocols::registry::{ClientOperation, Job, Report, ReportDetail, ScheduledOperation, find};

fn write(at_ms: u64, to: u32, key: u32) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key, amount: 1 })
}

/// Runs three nodes. Node 2 starts out down, and `disk_fault` damages the disk of node 1. Nodes 0 and 1 then crash. Node 1
/// restarts and crashes again `extra_restarts` times. Finally nodes 1 and 2 restart and stay up, and a client writes to node 2.
fn run(protocol: &str, seed: u64, disk_fault: fn(NodeSet) -> Fault, extra_restarts: u64) -> Report {
    let protocol = find(protocol).expect("the protocol must be registered");
    let node_set = |node| NodeSet::one(NodeId(node));
    let crash = |node| Fault::Crash(node_set(node), UnsyncedTail::Lost);
    // Each fault is `(time in ms, fault)`.
    let mut faults = vec![(0, crash(2)), (1_500, disk_fault(node_set(1))), (2_000, crash(0)), (2_000, crash(1))];
    for restart in 1..=extra_restarts {
        // Crash 1 ms after each restart, to interrupt any forced write that recovery has started.
        faults.extend([(2_000 + 10 * restart, Fault::Restart(node_set(1))), (2_001 + 10 * restart, crash(1))]);
    }
    faults.extend([(2_900, Fault::Restart(node_set(1))), (3_000, Fault::Restart(node_set(2)))]);
    let faults = faults.into_iter().map(|(at_ms, fault)| fault_at(at_ms, fault)).collect();
    let setup = Setup { clients: 1, faults, ..Setup::plain(seed, 3, 10 * SECOND, Distribution::Constant { ns: MILLISECOND }) };
    // The writes to key 1 come after the disk fault, so that the damaged record is not the last in the log.
    let workload = [write(1_000, 0, 0), write(1_600, 0, 1), write(1_700, 0, 1), write(5_000, 2, 0)];
    let options = Values::defaults(protocol.options);
    let job =
        Job { setup: &setup, options: &options, variant: "right", workload: &workload, text: None, keep: ReportDetail::Metrics };
    (protocol.run)(&job).expect("the job must be valid")
}

#[test]
fn an_acceptor_that_lost_its_promises_does_not_vote() {
    for protocol in ["paxos", "multi-paxos"] {
        for (disk_fault, extra_restarts, seed) in
            [Fault::Wipe, |nodes| Fault::Corrupt(nodes, 1)].into_iter().flat_map(|disk_fault: fn(NodeSet) -> Fault| {
                (0..3).flat_map(move |extra_restarts| (1..=10).map(move |seed| (disk_fault, extra_restarts, seed)))
            })
        {
            let report = run(protocol, seed, disk_fault, extra_restarts);
            let case = format!("{protocol}, {:?}, {extra_restarts} extra restarts, seed {seed}", disk_fault(NodeSet::default()));
            // The run cannot converge, because the only node that still holds the acknowledged writes is down.
            for check in report.checks.iter().filter(|check| check.name != "converges") {
                assert_ne!(check.verdict.name(), "violation", "{case}: {}: {}", check.name, check.verdict.evidence());
            }
            let statuses: Vec<OperationStatus> = report.outcome.operations.iter().map(|operation| operation.status).collect();
            assert_eq!(statuses[..3], [OperationStatus::Ok; 3], "{case}");
            assert_eq!(statuses[3], OperationStatus::Unknown, "{case}: one acceptor of three is not a majority");
        }
    }
}
