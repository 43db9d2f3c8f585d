//! Tests one `workflow` with two workers. A message takes 2 ms, and a forced write 1 ms.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::latency::RandomDuration;
use quorate_engine::time::SECOND;
use quorate_harness::job::{ClientOperation, Report};
use quorate_harness::options::OptionValue;
use quorate_harness::options::OptionValue::{Duration, Flag, Integer};
use quorate_testkit::script::*;

fn run(options: &Overrides, faults: &[ScheduledFault], cancel_at_ms: Option<u64>) -> Report {
    let mut workload = vec![write_at(100, ToNode(0), Key(0))];
    workload.extend(cancel_at_ms.map(|at_ms| operation_at(at_ms, 0, ClientOperation::Remove { key: 0, amount: 1 })));
    let report = SUITE.run_protocol("workflow", options, &setup_with_faults(4, faults.to_vec()), &workload);
    assert_no_violation(&report);
    report
}

fn whole_seconds_until_closed(report: &Report) -> u64 {
    report.outcome.operations[0].completed().unwrap().0 / SECOND
}

#[test]
fn retries_follow_the_policy() {
    for (interval_max, backoff_sec) in [(0, 1 + 2 + 4), (2 * SECOND, 1 + 2 + 2)] {
        let report =
            run(&[("maximum-attempts", Integer(4)), ("maximum-interval", Duration(interval_max))], &[crash_at(50, 1)], None);
        assert_eq!((metric(&report, "workflow.failed"), metric(&report, "workflow.attempts")), (1.0, 4.0));
        assert_eq!(whole_seconds_until_closed(&report), 4 + backoff_sec);
    }
}

#[test]
fn a_lost_checkpoint_repeats_the_charges_of_its_activity_without_keys() {
    let lost = LinkFault { id: 0, from: 3, to: 0, during_ms: 0..500 }.drop_messages();
    for (has_keys, every, expected) in [(true, 0, 0.0), (false, 1, 1.0), (false, 2, 2.0), (false, 0, 3.0)] {
        let report = run(&[("idempotency-keys", Flag(has_keys)), ("checkpoint-every", Integer(every))], &lost, None);
        assert_eq!((metric(&report, "workflow.completed"), metric(&report, "workflow.double_charges")), (1.0, expected));
    }
}

#[test]
fn a_sleep_survives_a_restart_and_ends_on_a_signal() {
    for (cancel_at_ms, ending, expected_sec) in [(None, "workflow.completed", 10), (Some(7_000), "workflow.cancelled", 7)] {
        let report = run(&[("sleep", Duration(5 * SECOND))], &[crash_at(1_000, 0), restart_at(3_000, 0)], cancel_at_ms);
        assert_eq!((metric(&report, ending), whole_seconds_until_closed(&report)), (1.0, expected_sec));
    }
}

#[test]
fn a_sleep_beyond_the_run_is_undecided() {
    let report = run(&[("sleep", Duration(3_600 * SECOND))], &[], None);
    let text = finding(&report, "workflows-close");
    assert!(text.starts_with("too-short: ") && text.contains("workflow 0 has waited for its timer"), "{text}");
}

#[test]
fn only_a_worker_without_a_cache_replays() {
    for (is_sticky, event_count) in [(true, 0.0), (false, 3.0 + 5.0 + 7.0)] {
        assert_eq!(metric(&run(&[("sticky-execution", Flag(is_sticky))], &[], None), "workflow.replay_sum"), event_count);
    }
}

/// One step of 3 s without an idempotency key.
fn run_slow_step(options: &Overrides, faults: &[ScheduledFault]) -> Report {
    let mut values =
        SUITE.options_with("workflow", &[&[("steps", Integer(1)), ("idempotency-keys", Flag(false))], options].concat());
    values.set_value("step-time", OptionValue::Distribution(RandomDuration::constant(3 * SECOND)));
    let (setup, workload) = (setup_with_faults(4, faults.to_vec()), [write_at(100, ToNode(0), Key(0))]);
    let report = (SUITE.protocol_named("workflow").run)(&job(&setup, &values, &workload)).expect("the job must be valid");
    assert_no_violation(&report);
    report
}

#[test]
fn an_attempt_that_has_timed_out_charges_unless_a_heartbeat_stops_it() {
    for (heartbeat_timeout, charge_count) in [(0, 3), (SECOND, 0)] {
        let options = [
            ("start-to-close-timeout", Duration(2 * SECOND)),
            ("maximum-attempts", Integer(3)),
            ("heartbeat-timeout", Duration(heartbeat_timeout)),
        ];
        let report = run_slow_step(&options, &[]);
        assert_eq!((metric(&report, "workflow.failed"), sent_count(&report, "charge")), (1.0, charge_count));
    }
}

/// The worker is down from 1 s to 2 s. The backoff takes 1 s, and the second attempt 3 s.
#[test]
fn the_server_learns_of_a_crash_from_a_report_a_missing_heartbeat_or_the_timeout() {
    for (reports, heartbeat_sec, noticed_sec) in [(true, 0, 2), (false, 0, 10), (false, 5, 5), (false, 1, 1)] {
        let options = [
            ("start-to-close-timeout", Duration(10 * SECOND)),
            ("report-restarts", Flag(reports)),
            ("heartbeat-timeout", Duration(heartbeat_sec * SECOND)),
        ];
        let report = run_slow_step(&options, &[crash_at(1_000, 3), restart_at(2_000, 3)]);
        assert_eq!((metric(&report, "workflow.completed"), whole_seconds_until_closed(&report)), (1.0, noticed_sec + 4));
    }
}

/// Attempts run from 0 s to 2 s, 3 s to 5 s, and 7 s to 9 s.
#[test]
fn an_activity_fails_once_no_retry_fits_into_its_schedule() {
    for (timeout_sec, attempts, closed_sec) in [(1, 1.0, 1), (6, 2.0, 5), (8, 3.0, 8)] {
        let options =
            [("start-to-close-timeout", Duration(2 * SECOND)), ("schedule-to-close-timeout", Duration(timeout_sec * SECOND))];
        let report = run_slow_step(&options, &[]);
        assert_eq!((metric(&report, "workflow.failed"), metric(&report, "workflow.attempts")), (1.0, attempts));
        assert_eq!(whole_seconds_until_closed(&report), closed_sec);
    }
    let options = [("start-to-close-timeout", Duration(2 * SECOND)), ("schedule-to-close-timeout", Duration(8 * SECOND))];
    let report = run_slow_step(&options, &[crash_at(2_500, 0), restart_at(9_000, 0)]);
    assert_eq!((metric(&report, "workflow.failed"), metric(&report, "workflow.attempts")), (1.0, 1.0));
}
