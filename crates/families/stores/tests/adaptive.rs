//! Tests the modes and the two paths of `adaptive-store`.

use crate::SUITE;
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition};
use quorate_engine::operation_status::OperationStatus::{Ok, Refused};
use quorate_engine::setup::Setup;
use quorate_harness::job::{ClientOperation, ScheduledOperation};
use quorate_testkit::script::*;

fn setup() -> Setup {
    FaultFree { seed: 1, node_count: 5, duration_sec: 12, latency_ms: 10 }.setup()
}

fn change(at_ms: u64, to: u32, amount: i64) -> ScheduledOperation {
    operation_at(at_ms, to, ClientOperation::Update { key: 0, amount })
}

#[test]
fn only_the_minority_degrades_and_its_buffer_counts_once() {
    let sides = Partition::Groups(vec![NodeSet::range(0, 3), NodeSet::range(3, 5)]);
    let setup = Setup { faults: vec![fault_at(1_100, Fault::Partition(0, sides)), fault_at(6_100, Fault::Heal(0))], ..setup() };
    let workload = [
        change(100, 0, 10),
        change(4_000, 4, 7),
        change(5_000, 4, -1),
        change(5_000, 0, -10),
        change(9_000, 1, -7),
        change(10_000, 4, -1),
    ];
    let report = SUITE.run_protocol("adaptive-store", &[], &setup, &workload);
    assert_no_violation(&report);
    assert_eq!(statuses(&report), [Ok, Ok, Refused, Ok, Ok, Ok]);
    let counts = ["degradations", "replayed", "denied", "behind"].map(|name| metric(&report, &format!("adaptive.{name}")));
    assert_eq!(counts, [2.0, 1.0, 1.0, 0.0]);
    // The last versions arrive at 1.01 s, three silent intervals end at 3 s, and the next versions arrive at 6.51 s.
    assert!((metric(&report, "adaptive.degraded_time") - 3.51).abs() < 1e-9);
    assert_eq!((sent_count(&report, "deposit"), sent_count(&report, "replay")), (4, 4));
}

#[test]
fn concurrent_withdrawals_take_exactly_what_is_there() {
    for covered in 0..=5 {
        let workload: Vec<_> =
            [change(100, 0, 10 * covered + 9)].into_iter().chain((0..5).map(|to| change(2_000, to, -10))).collect();
        let report = SUITE.run_protocol("adaptive-store", &[], &setup(), &workload);
        assert_no_violation(&report);
        assert_eq!((metric(&report, "adaptive.denied"), metric(&report, "adaptive.local_latency")), ((5 - covered) as f64, 0.0));
    }
}
