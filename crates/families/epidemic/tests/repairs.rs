//! Tests what Plumtree and Scuttlebutt do after faults that last, which their swarms do not have.

use crate::SUITE;
use quorate_engine::fault::Fault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::MILLISECOND;
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::{
    Key, ToNode, assert_no_violation, assert_passed, crash_at, fault_at, restart_at, sent_count, setup_with_faults, single_node,
    statuses, write_at,
};

#[test]
fn plumtree_rebuilds_a_tree_without_its_root() {
    // In a mesh of five, the first broadcast takes 16 payloads, and leaves a star around n0. The second takes 4. Without n0, the
    // three receivers of the third graft their links to n1, and the fourth uses these.
    let workload = [(1_000, 0), (2_000, 1), (8_000, 1), (10_000, 2)].map(|(at_ms, node)| write_at(at_ms, ToNode(node), Key(0)));
    let report = SUITE.run_protocol("plumtree", &[], &setup_with_faults(5, vec![crash_at(3_000, 0)]), &workload);
    assert_passed(&report, "plumtree");
    assert_eq!(["gossip", "prune", "graft"].map(|kind| sent_count(&report, kind)), [16 + 4 + 3 + 3, 12, 3]);
}

#[test]
fn a_node_that_has_lost_its_disk_catches_up_and_refuses_writes() {
    let wipe = fault_at(6_100, Fault::Wipe(single_node(0)));
    let faults = vec![crash_at(6_000, 0), wipe, restart_at(6_200, 0), crash_at(8_000, 0), restart_at(8_200, 0)];
    let setup = setup_with_faults(3, faults);
    let workload = [1_000, 6_300, 9_000].map(|at_ms| write_at(at_ms, ToNode(0), Key(0)));
    for protocol in ["plumtree", "scuttlebutt"] {
        let report = SUITE.run_protocol(protocol, &[], &setup, &workload);
        assert_passed(&report, protocol);
        assert_eq!(statuses(&report), [OperationStatus::Ok, OperationStatus::Refused, OperationStatus::Refused], "{protocol}");
    }
}

#[test]
fn scuttlebutt_needs_an_owner_only_until_its_overwrite_has_spread() {
    let options = [("interval", OptionValue::Duration(200 * MILLISECOND))];
    let workload = [1_000, 3_000].map(|at_ms| write_at(at_ms, ToNode(0), Key(0)));
    for (crash_ms, is_held) in [(3_002, false), (5_000, true)] {
        let report = SUITE.run_protocol("scuttlebutt", &options, &setup_with_faults(3, vec![crash_at(crash_ms, 0)]), &workload);
        assert_no_violation(&report);
        assert_eq!(report.finding("converges").unwrap().status == Status::Held, is_held, "crash at {crash_ms} ms");
    }
}
