//! `recovery`: who may do what, and what each kind of restore loses.

use crate::{SUITE, millis};
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

/// Four servers. Each of the eight chunks gets a write in the first second, and node 1 gets one more for each after 5 s.
fn run(options: &Overrides, faults: Vec<ScheduledFault>) -> Report {
    let writes = |(at_ms, node)| (0..8).map(move |key| write_at(at_ms, ToNode(node), Key(key)));
    let workload: Vec<_> = [(500, 0), (5_000, 1)].into_iter().flat_map(writes).collect();
    let report = SUITE.run_protocol("recovery", options, &setup_with_faults(5, faults), &workload);
    assert_no_violation(&report);
    report
}

fn isolation(node: u32) -> Vec<ScheduledFault> {
    let sides = vec![single_node(node), NodeSet::range(0, 5).without(&single_node(node))];
    vec![fault_at(2_000, Fault::Partition(0, Partition::Groups(sides)))]
}

#[test]
fn each_strategy_does_only_its_share_before_the_operator_acts() {
    for (strategy, expected) in [
        ("restart", [false, false, false]),
        ("automatic", [true, true, false]),
        ("mixed", [true, false, true]),
        ("manual", [false, false, true]),
    ] {
        let report = run(&[("strategy", OptionValue::Choice(strategy))], vec![crash_at(2_000, 1)]);
        let actions = ["recovery.failovers", "recovery.copies", "recovery.pages"].map(|name| metric(&report, name) > 0.0);
        assert_eq!(actions, expected, "{strategy}");
    }
}

#[test]
fn an_isolated_controller_changes_nothing() {
    let report = run(&[], isolation(0));
    assert_passed(&report, "isolated controller");
    assert_eq!(sent_count(&report, "assign"), 0);
}

#[test]
fn an_isolated_primary_loses_writes_only_without_fencing() {
    for fencing in [true, false] {
        let report = run(&[("fencing", OptionValue::Flag(fencing))], isolation(1));
        let failovers = metric(&report, "recovery.failovers");
        assert!(failovers > 0.0);
        assert_eq!(metric(&report, "recovery.lost_writes"), if fencing { 0.0 } else { failovers });
    }
}

#[test]
fn a_restore_loses_the_writes_that_were_not_shipped() {
    let servers = NodeSet::range(1, 5);
    for (restore, backup_ms, expected) in [("rollback", 1 << 30, 16.0), ("rollback", 500, 0.0), ("reconstruction", 1 << 30, 0.0)]
    {
        let options =
            [("restore", OptionValue::Choice(restore)), ("backup-every", millis(backup_ms)), ("governance-delay", millis(3_000))];
        let report =
            run(&options, vec![fault_at(6_000, Fault::Leave(servers.clone())), fault_at(7_000, Fault::Join(servers.clone()))]);
        let measured = ["recovery.restores", "recovery.lost_chunks", "recovery.lost_writes"].map(|name| metric(&report, name));
        assert_eq!(measured, [8.0, 0.0, expected], "{options:?}");
    }
}
