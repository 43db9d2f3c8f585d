//! Tests `outbox` with two consumers, each of which is due six events at the first fetch.

use crate::SUITE;
use quorate_engine::fault::ScheduledFault;
use quorate_engine::time::SECOND;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue::{Choice, Duration, Flag, Integer};
use quorate_testkit::script::*;

fn run(options: &Overrides, faults: &[ScheduledFault]) -> Report {
    let workload = Vec::from_iter((0..12).map(|index| write_at(10, ToNode(0), Key(index % 2))));
    let report = SUITE.run_protocol("outbox", options, &setup_with_faults(4, faults.to_vec()), &workload);
    assert_no_violation(&report);
    report
}

#[test]
fn the_sizes_of_batches_and_requests_decide_the_messages() {
    for (batch_size, request_size, expected) in [(100, 100, [2, 2]), (100, 1, [12, 2]), (4, 3, [6, 4])] {
        let report = run(&[("batch-size", Integer(batch_size)), ("request-size", Integer(request_size))], &[]);
        assert_eq!(["deliver", "mark"].map(|kind| sent_count(&report, kind)), expected);
        assert!(metric(&report, "outbox.lag_p99") < 0.15, "a full batch must not wait for another window");
    }
}

#[test]
fn a_replay_takes_effect_only_without_deduplication() {
    for (deduplicates, expected) in [(true, [12.0, 0.0]), (false, [0.0, 12.0])] {
        let options = [("deduplicate", Flag(deduplicates)), ("replay-at", Duration(SECOND))];
        let report = run(&options, &[crash_at(2_000, 0), restart_at(2_100, 0)]);
        assert_eq!(["outbox.deduplicated", "outbox.duplicates"].map(|name| metric(&report, name)), expected);
    }
}

#[test]
fn a_dead_node_holds_up_only_the_events_that_need_it() {
    for (delivery, crashed, undelivered) in [("webhook", 2, 6.0), ("webhook", 1, 12.0), ("polling", 1, 0.0)] {
        assert_eq!(metric(&run(&[("delivery", Choice(delivery))], &[crash_at(5, crashed)]), "outbox.undelivered"), undelivered);
    }
}
