//! The task scheduler's timing, and its recovery from crashes.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::latency::RandomDuration;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::script::*;

/// Short enough for the last jobs of the shared worlds to survive several losses.
pub(crate) const SHORT_LEASES: &Overrides = &[
    ("lease", OptionValue::Duration(150 * MILLISECOND)),
    ("renew-every", OptionValue::Duration(50 * MILLISECOND)),
    ("probe-timeout", OptionValue::Duration(50 * MILLISECOND)),
];

const SCHEDULINGS: [&str; 5] = ["shared-queue", "work-stealing", "per-task-sampling", "batch-sampling", "random"];

/// Four workers get one job of 16 tasks, which take a second each. A lease lasts 3 s, so waiting tasks need renewals.
fn run(scheduling: &'static str, faults: Vec<ScheduledFault>) -> Report {
    let overrides = [("scheduling", OptionValue::Choice(scheduling)), ("tasks-per-job", OptionValue::Integer(16))];
    let mut options = SUITE.options_with("task-scheduler", &overrides);
    options.set_value("task-time", OptionValue::Distribution(RandomDuration::constant(SECOND)));
    let (setup, workload) = (setup_with_faults(5, faults), [read_at(100, ToNode(0), Key(0))]);
    let report = (SUITE.protocol_named("task-scheduler").run)(&job(&setup, &options, &workload)).expect("the job must be valid");
    assert_no_violation(&report);
    assert_eq!(metric(&report, "tasks.completed"), 16.0, "{scheduling}");
    report
}

#[test]
fn informed_scheduling_spreads_a_job_evenly() {
    for scheduling in SCHEDULINGS {
        let report = run(scheduling, Vec::new());
        assert_eq!(metric(&report, "tasks.repeated"), 0.0, "{scheduling}");
        assert_eq!((4.0..4.5).contains(&metric(&report, "tasks.makespan")), scheduling != "random", "{scheduling}");
    }
}

#[test]
fn only_the_running_task_of_a_dead_worker_is_repeated() {
    for scheduling in SCHEDULINGS {
        assert_eq!(metric(&run(scheduling, vec![crash_at(700, 2)]), "tasks.repeated"), 1.0, "{scheduling}");
    }
}

#[test]
fn a_restarted_scheduler_leaves_workers_their_tasks() {
    for scheduling in SCHEDULINGS {
        assert_eq!(metric(&run(scheduling, vec![crash_at(600, 0), restart_at(700, 0)]), "tasks.repeated"), 0.0, "{scheduling}");
    }
}

#[test]
fn a_run_that_ends_within_a_lease_is_too_short() {
    let options = [("lease", OptionValue::Duration(3_600 * SECOND)), ("scheduling", OptionValue::Choice("random"))];
    let setup = setup_with_faults(2, vec![crash_at(50, 1), restart_at(200, 1)]);
    let report = SUITE.run_protocol("task-scheduler", &options, &setup, &[read_at(100, ToNode(0), Key(0))]);
    let text = finding(&report, "tasks-complete");
    assert!(text.starts_with("too-short: "), "{text}");
}
