//! A Paxos acceptor whose disk is wiped or corrupted forgets its promises and accepted values. In this test, only that acceptor
//! and a crashed node knew the chosen value. That acceptor must not help the third node to choose a different value.

use crate::SUITE;
use quorate_engine::NodeId;
use quorate_engine::fault::Fault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::setup::Setup;
use quorate_engine::workload::AdminCommand;
use quorate_harness::job::{ClientOperation, Report};
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::*;

/// Runs three nodes. Node 2 starts out down, and `disk_fault` damages the disk of node 1. Nodes 0 and 1 then crash. Node 1
/// restarts and crashes again `extra_restarts` times. Finally nodes 1 and 2 restart and stay up, and a client writes to node 2.
fn run_with_damaged_disk(protocol: &str, seed: u64, disk_fault: &Fault, extra_restarts: u64) -> Report {
    let mut faults = vec![crash_at(0, 2), fault_at(1_500, disk_fault.clone()), crash_at(2_000, 0), crash_at(2_000, 1)];
    for restart in 1..=extra_restarts {
        // Crash 1 ms after each restart, to interrupt any forced write that recovery has started.
        faults.extend([restart_at(2_000 + 10 * restart, 1), crash_at(2_001 + 10 * restart, 1)]);
    }
    faults.extend([restart_at(2_900, 1), restart_at(3_000, 2)]);
    // The writes to key 1 come after the disk fault, so that the damaged record is not the last in the log.
    let writes = [(1_000, ToNode(0), Key(0)), (1_600, ToNode(0), Key(1)), (1_700, ToNode(0), Key(1)), (5_000, ToNode(2), Key(0))];
    let setup = Setup { faults, ..FaultFree { seed, node_count: 3, duration_sec: 10, latency_ms: 1 }.setup() };
    SUITE.run_protocol(protocol, &[], &setup, &writes.map(|(at_ms, to, key)| write_at(at_ms, to, key)))
}

#[test]
fn an_acceptor_that_lost_its_promises_does_not_vote() {
    let disk_faults = [Fault::Wipe(single_node(1)), Fault::Corrupt(single_node(1), 1)];
    for (protocol, disk_fault) in
        ["paxos", "multi-paxos"].into_iter().flat_map(|name| disk_faults.iter().map(move |fault| (name, fault)))
    {
        for (extra_restarts, seed) in
            (0..3).flat_map(|extra_restarts| (1..=effort(2, 10)).map(move |seed| (extra_restarts, seed)))
        {
            let report = run_with_damaged_disk(protocol, seed, disk_fault, extra_restarts);
            let case = format!("{protocol}, {disk_fault:?}, {extra_restarts} extra restarts, seed {seed}");
            // The run cannot converge, because the only node that still holds the acknowledged writes is down.
            for finding in report.checks.iter().filter(|finding| finding.check != "converges") {
                assert!(!finding.is_violated(), "{case}: {finding:?}");
            }
            let statuses = statuses(&report);
            assert_eq!(statuses[..3], [OperationStatus::Ok; 3], "{case}");
            assert_eq!(statuses[3], OperationStatus::Unknown, "{case}: one acceptor of three is not a majority");
        }
    }
}

/// The leader has removed the old server 3 and not yet added the new one, so one follower and the leader are a majority.
#[test]
fn raft_may_confirm_a_read_with_fewer_than_voters_min_while_it_replaces_a_disk() {
    let mut faults =
        vec![fault_at(1_000, Fault::Wipe(single_node(3))), fault_at(1_000, Fault::SlowDisk(single_node(0), 100_000))];
    faults.extend([crash_at(1_000, 2), crash_at(1_000, 3), restart_at(1_001, 3), crash_at(1_050, 3)]);
    let mut setup = setup_with_faults(4, faults);
    setup.settings.first_leader = Some(NodeId(0));
    let options = [("voters-min", OptionValue::Integer(4)), ("membership", OptionValue::Choice("single-server"))];
    let replace = operation_at(1_010, 0, ClientOperation::Administer(AdminCommand::AddMembers(single_node(3))));
    let report = SUITE.run_protocol("raft", &options, &setup, &[replace, read_at(1_060, ToNode(0), Key(0))]);
    assert_eq!(statuses(&report)[1], OperationStatus::Ok);
    assert_eq!(verdict(&report, "leader-actions"), "ok: ");
}
