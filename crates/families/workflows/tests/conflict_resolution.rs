//! What each strategy of `conflict-resolution` loses in one known conflict.

use crate::SUITE;
use quorate_engine::operation_status::OperationStatus;
use quorate_harness::job::{ClientOperation, Report, ScheduledOperation};
use quorate_harness::options::OptionValue::{Choice, Integer};
use quorate_testkit::script::{FaultFree, Key, Overrides, ToNode, assert_no_violation, metric, operation_at, statuses, write_at};

fn run(options: &Overrides, workload: &[ScheduledOperation]) -> Report {
    let setup = FaultFree { seed: 1, node_count: 2, duration_sec: 5, latency_ms: 50 }.setup();
    let report = SUITE.run_protocol("conflict-resolution", options, &setup, workload);
    assert_no_violation(&report);
    report
}

fn add(at_ms: u64, node: u32) -> ScheduledOperation {
    write_at(at_ms, ToNode(node), Key(0))
}

/// Both sites have one item. Site 0 adds two and removes the old one, while site 1 adds one.
#[test]
fn each_strategy_loses_the_expected_edits() {
    let remove = operation_at(220, 0, ClientOperation::Remove { key: 0, amount: 1 });
    let workload = [add(0, 0), add(200, 0), add(210, 0), remove, add(230, 1)];
    let names = ["rate", "lost_additions", "lost_removals", "rejected", "escalations"];
    for (strategy, expected) in [
        ("last-writer", [0.8, 0.5, 1.0, 0.0, 0.0]),
        ("first-writer", [0.8, 0.25, 0.0, 0.0, 0.0]),
        ("union", [0.8, 0.0, 1.0, 0.0, 0.0]),
        ("intersection", [0.8, 0.75, 0.0, 0.0, 0.0]),
        ("custom", [0.8, 0.5, 0.0, 0.0, 0.0]),
        ("crdt", [0.8, 0.0, 0.0, 0.0, 0.0]),
        ("reject", [0.0, 0.0, 0.0, 0.2, 0.0]),
        ("escalate", [0.8, 0.0, 0.0, 0.0, 1.0]),
    ] {
        let report = run(&[("strategy", Choice(strategy))], &workload);
        assert_eq!(names.map(|name| metric(&report, &format!("conflict.{name}"))), expected, "{strategy}");
    }
}

#[test]
fn an_old_schema_is_migrated_or_rejected() {
    for (choice, status) in [("migrate", OperationStatus::Ok), ("reject", OperationStatus::Refused)] {
        let report = run(&[("upgraded-nodes", Integer(1)), ("old-schema", Choice(choice))], &[add(0, 0), add(200, 1)]);
        assert_eq!((statuses(&report)[1], metric(&report, "conflict.schema")), (status, 1.0), "{choice}");
    }
}
