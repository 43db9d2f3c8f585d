//! Tests what `commit-wait` costs, and what it does at and beyond the bound of its clocks.

use crate::{MS, SUITE, assert_ms, ms, with_offsets};
use quorate_engine::fault::Fault;
use quorate_engine::latency::Distribution;
use quorate_engine::operation_status::OperationStatus::{Ok, Refused, Unknown};
use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{Job, Report, ScheduledOperation};
use quorate_harness::options::OptionValue::Choice;
use quorate_testkit::script::*;

/// Runs with a bound of 100 ms.
fn run(options: &Overrides, setup: &Setup, workload: &[ScheduledOperation]) -> Report {
    SUITE.run_protocol("commit-wait", &[&[("epsilon", ms(100))], options].concat(), setup, workload)
}

/// Writes at the owner, node 0, and reads at node 1.
fn write_then_read(write_ms: u64, read_ms: u64) -> [ScheduledOperation; 2] {
    [write_at(write_ms, ToNode(0), Key(0)), read_at(read_ms, ToNode(1), Key(0))]
}

#[test]
fn the_wait_overlaps_the_forced_write() {
    for (uncertainty, disk_ms, wait_ms) in [("commit-wait", 50, 200.0), ("commit-wait", 300, 300.0), ("read-restart", 50, 50.0)] {
        let setup = with_disks(with_offsets(&[30, 0], 2), Distribution::Constant { ns: disk_ms * MILLISECOND });
        assert_ms(&run(&[("uncertainty", Choice(uncertainty))], &setup, &write_then_read(1_000, 1_500)), "commit.wait", wait_ms);
    }
}

#[test]
fn reads_are_fresh_at_the_bound_and_stale_just_beyond_it() {
    for (uncertainty, read_ms) in [("commit-wait", 1_201), ("read-restart", 1_001)] {
        for (offset_ms, stale, expected) in [(-100, 0.0, "held: "), (-102, 1.0, "unpromised: ")] {
            let setup = with_offsets(&[100, offset_ms], 2);
            let report = run(&[("uncertainty", Choice(uncertainty))], &setup, &write_then_read(1_000, read_ms));
            assert_eq!(metric(&report, "timestamp.stale_reads"), stale, "{uncertainty}");
            assert!(finding(&report, "linearizable").starts_with(expected), "{}", finding(&report, "linearizable"));
        }
    }
}

#[test]
fn a_later_bad_clock_does_not_excuse_a_mistake() {
    let faults = vec![fault_at(1_500, Fault::ClockJump(single_node(2), 900 * MS))];
    let setup = Setup { faults, ..with_offsets(&[100, -100, 0], 3) };
    let (options, workload) = (SUITE.options_with("commit-wait", &[("epsilon", ms(100))]), write_then_read(1_000, 1_101));
    let job = Job { variant: "half-wait", ..job(&setup, &options, &workload) };
    assert!(verdict(&(SUITE.protocol_named("commit-wait").run)(&job).unwrap(), "linearizable").starts_with("violation"));
}

#[test]
fn invariants_catch_mistakes_in_single_steps() {
    let cases = [
        ("half-wait", "commit-wait", 1_500, "stamps-bound-time"),
        ("read-during-wait", "commit-wait", 1_100, "stamps-bound-time"),
        ("read-no-uncertainty", "read-restart", 1_001, "versions-visible"),
    ];
    for (variant, uncertainty, read_ms, check) in cases {
        let options = SUITE.options_with("commit-wait", &[("epsilon", ms(100)), ("uncertainty", Choice(uncertainty))]);
        let (setup, workload) = (with_offsets(&[100, 50], 2), write_then_read(1_000, read_ms));
        let job = Job { variant, ..job(&setup, &options, &workload) };
        let report = (SUITE.protocol_named("commit-wait").run)(&job).unwrap();
        assert!(verdict(&report, check).starts_with("violation"), "{variant}: {}", verdict(&report, check));
    }
}

/// The peers are at the edge of their bound, and half a round trip adds 10 ms.
#[test]
fn an_error_of_three_bounds_can_go_unnoticed() {
    for (offset_ms, alarms) in [(310, 0.0), (311, 1.0), (-111, 1.0)] {
        assert_eq!(metric(&run(&[], &with_offsets(&[offset_ms, 100, 100], 3), &[]), "clock.alarms"), alarms, "{offset_ms}");
    }
}

#[test]
fn a_node_with_a_bad_clock_stops_or_corrects_it() {
    let run = |reaction| run(&[("on-violation", Choice(reaction))], &with_offsets(&[5_000, 0, 0], 3), &write_then_read(500, 900));
    assert_eq!(metric(&run("ignore"), "timestamp.stale_reads"), 1.0);
    assert_eq!(statuses(&run("stop")), [Refused, Unknown]);
    let corrected = run("correct");
    assert_passed(&corrected, "correct");
    assert_eq!(statuses(&corrected), [Ok, Ok]);
    assert!((0.220..0.221).contains(&metric(&corrected, "commit.wait")), "the wait grows by a round trip and the drift");
}

#[test]
fn a_read_after_the_alarm_waits_for_a_write_that_was_stamped_in_the_future() {
    let jump = |at_ms, by_ms: i64| fault_at(at_ms, Fault::ClockJump(single_node(0), by_ms * MS));
    let setup = Setup { faults: vec![jump(100, 5_000), jump(1_500, -5_000)], ..with_offsets(&[0, 0, 0], 8) };
    for reaction in ["stop", "correct"] {
        let mut report = run(&[("on-violation", Choice(reaction))], &setup, &write_then_read(200, 1_100));
        let stamps = finding(&report, "stamps-bound-time");
        assert!(stamps.starts_with("unpromised: ") && stamps.contains("off by 5s"), "{stamps}");
        report.checks.retain(|finding| finding.check != "stamps-bound-time");
        assert_passed(&report, reaction);
        assert_eq!(report.outcome.operations[1].completed().unwrap().0 / MILLISECOND, 5_410, "{reaction}");
    }
}
