//! One obligation, which is due at 1 s and late from 3 s on, under the crash of each role.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_harness::job::Report;
use quorate_testkit::script::{Key, ToNode, assert_passed, crash_at, metric, restart_at, setup_with_faults, verdict, write_at};

fn run(scheduled_ms: u64, faults: Vec<ScheduledFault>) -> Report {
    SUITE.run_protocol("obligations", &[], &setup_with_faults(4, faults), &[write_at(scheduled_ms, ToNode(0), Key(0))])
}

#[test]
fn only_a_long_outage_of_the_recipient_makes_work_late() {
    let names = ["done", "missed", "escalated", "false_alarms"];
    for (role, node, until_ms, expected) in [
        ("registry", 0, 2_000, [1.0, 0.0, 0.0, 0.0]),
        ("registry", 0, 5_000, [1.0, 0.0, 1.0, 1.0]),
        ("worker", 1, 5_000, [1.0, 0.0, 0.0, 0.0]),
        ("recipient", 3, 2_000, [1.0, 0.0, 0.0, 0.0]),
        ("recipient", 3, 5_000, [1.0, 1.0, 1.0, 0.0]),
    ] {
        let report = run(0, vec![crash_at(500, node), restart_at(until_ms, node)]);
        assert_passed(&report, role);
        assert_eq!(names.map(|name| metric(&report, &format!("obligation.{name}"))), expected, "{role} until {until_ms} ms");
    }
}

#[test]
fn a_run_that_cannot_show_the_work_does_not_pass() {
    assert!(verdict(&run(19_500, vec![]), "obligations-honoured").starts_with("unknown"));
    assert!(verdict(&run(0, vec![crash_at(500, 3)]), "obligations-honoured").starts_with("not-judged"));
}
