//! Tests `saga` on three services. A message takes 2 ms, and a forced write 1 ms.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::operation_status::OperationStatus::{Ok, Refused, Unknown};
use quorate_harness::job::{ClientOperation, Report, ScheduledOperation};
use quorate_harness::options::OptionValue::{Choice, Flag, Integer};
use quorate_testkit::script::*;

fn run(options: &Overrides, faults: &[ScheduledFault], workload: &[ScheduledOperation]) -> Report {
    let report = SUITE.run_protocol("saga", options, &setup_with_faults(3, faults.to_vec()), workload);
    assert_no_violation(&report);
    report
}

fn order(amounts: [i64; 3]) -> ScheduledOperation {
    let steps = (0..).zip(amounts).map(|(key, amount)| ClientOperation::Update { key, amount });
    operation_at(100, 0, ClientOperation::Transaction(steps.collect()))
}

#[test]
fn a_refusal_undoes_exactly_the_earlier_steps() {
    for coordination in ["orchestration", "choreography"] {
        for (amounts, status, compensations) in
            [([100, 100, 0], Ok, 0.0), ([101, 1, 0], Refused, 0.0), ([1, 101, 0], Refused, 1.0)]
        {
            let report = run(&[("coordination", Choice(coordination))], &[], &[order(amounts)]);
            assert_eq!((statuses(&report), metric(&report, "saga.compensations")), (vec![status], compensations), "{amounts:?}");
        }
    }
}

#[test]
fn only_an_orchestrator_gives_up_and_never_on_a_credit() {
    let cases = [
        (("step-attempts", Integer(4)), 1, Refused),
        (("step-attempts", Integer(4)), 2, Ok),
        (("step-attempts", Integer(0)), 1, Ok),
        (("coordination", Choice("choreography")), 1, Ok),
    ];
    for (option, crashed, status) in cases {
        let report = run(&[option], &[crash_at(50, crashed), restart_at(5_000, crashed)], &[order([1; 3])]);
        assert_eq!(statuses(&report), [status]);
    }
}

#[test]
fn semantic_locks_refuse_the_read_that_would_be_dirty() {
    for (has_locks, status, expected) in [(false, Ok, "unpromised: "), (true, Refused, "nothing-seen: ")] {
        let options = [("object", Choice("list-append")), ("semantic-locks", Flag(has_locks))];
        let report = run(&options, &[crash_at(50, 1), restart_at(5_000, 1)], &[order([1; 3]), read_at(200, ToNode(0), Key(0))]);
        assert_eq!(statuses(&report), [Refused, status]);
        assert!(finding(&report, "read-committed").starts_with(expected), "{}", finding(&report, "read-committed"));
    }
}

#[test]
fn a_saga_that_waits_for_a_dead_service_is_not_judged() {
    let report = run(&[], &[crash_at(50, 2)], &[order([1; 3])]);
    assert_eq!(statuses(&report), [Unknown]);
    assert!(finding(&report, "all-or-compensated").starts_with("unpromised: n2 is down"));
    assert_eq!(verdict(&report, "money-conserved"), "ok: ");
}
