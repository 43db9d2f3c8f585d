//! Each invariant catches a planted mistake.

use crate::SUITE;
use quorate_engine::fault::Fault;
use quorate_engine::time::SECOND;
use quorate_harness::job::{ClientOperation, Job, Report};
use quorate_harness::judge::Status;
use quorate_harness::options::OptionValue::{Flag, Integer};
use quorate_testkit::script::*;
use quorate_testkit::worlds::FAULTY_WORLDS;

fn violates(report: &Report, name: &str) -> bool {
    report.checks.has(name, Status::Violated)
}

#[test]
fn invariants_catch_planted_mistakes() {
    for (name, mistake, check) in [
        ("saga", "answer-before-sync", "steps-in-order"),
        ("outbox", "dual-write", "answers-complete"),
        ("outbox", "mark-first", "relay-in-order"),
        ("speculation", "trusts-prediction", "versions-true"),
        ("workflow", "fire-on-restart", "changes-caused"),
        ("workflow", "charge-before-record", "charges-in-order"),
        ("conflict-resolution", "clock-never-learns", "clocks-learn"),
        ("conflict-resolution", "retry-bypasses-policy", "decisions-caused"),
    ] {
        let overrides: &Overrides = if check == "decisions-caused" { &[("protected-keys", Integer(2))] } else { &[] };
        let (protocol, options) = (SUITE.protocol_named(name), SUITE.options_with(name, overrides));
        let mut runs = (0..100).flat_map(|seed| FAULTY_WORLDS.map(|world| (world, seed)));
        assert!(runs.any(|(world, seed)| violates(&world.run(protocol, seed, &options, mistake), check)), "{mistake}");
    }
}

#[test]
fn an_update_of_a_key_that_another_saga_has_read_breaks_its_lock() {
    let reads = ClientOperation::Transaction([1, 2, 3].map(|key| ClientOperation::Read { key }).into());
    let workload = [operation_at(10, 1, reads), write_at(11, ToNode(1), Key(1))];
    let (setup, options) = (setup_with_faults(4, Vec::new()), SUITE.options_with("saga", &[("semantic-locks", Flag(true))]));
    for (variant, expected) in [("right", false), ("no-read-locks", true)] {
        let report = (SUITE.protocol_named("saga").run)(&Job { variant, ..job(&setup, &options, &workload) }).unwrap();
        assert_eq!(violates(&report, "services-true"), expected, "{variant}");
    }
}

#[test]
fn a_worker_whose_wall_clock_is_ahead_must_still_wait() {
    let setup = setup_with_faults(3, vec![fault_at(5, Fault::ClockJump(single_node(1), 5 * SECOND as i64))]);
    let (options, workload) = (SUITE.options_with("obligations", &[]), [write_at(10, ToNode(0), Key(0))]);
    for (variant, expected) in [("right", false), ("waits-by-wall-clock", true)] {
        let report = (SUITE.protocol_named("obligations").run)(&Job { variant, ..job(&setup, &options, &workload) }).unwrap();
        assert_eq!(violates(&report, "steps-caused"), expected, "{variant}");
    }
}
