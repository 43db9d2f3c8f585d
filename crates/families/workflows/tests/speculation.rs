//! The time of each path of `speculation`.

use crate::SUITE;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue::{Choice, Duration};
use quorate_testkit::script::{FaultFree, Key, Overrides, ToNode, assert_passed, metric, write_at};
use quorate_testkit::seeds::{assert_fails, assert_holds};

/// A round trip takes 40 ms, the work 10 ms and a rollback 5 ms. `updates` are (time in ms, node).
fn run(options: &Overrides, updates: &[(u64, u32)]) -> Report {
    let setup = FaultFree { seed: 1, node_count: 4, duration_sec: 5, latency_ms: 20 }.setup();
    let workload: Vec<_> = updates.iter().map(|&(at_ms, node)| write_at(at_ms, ToNode(node), Key(0))).collect();
    let report = SUITE.run_protocol("speculation", options, &setup, &workload);
    assert_passed(&report, format_args!("{options:?}"));
    report
}

#[test]
fn a_right_prediction_saves_a_round_trip_and_a_wrong_one_repeats_the_work() {
    for (predictor, expected_ms, accuracy) in
        [("pessimistic", [90, 90, 90, 90], 0.75), ("optimistic", [50, 105, 105, 105], 0.25), ("history", [50, 105, 105, 90], 0.5)]
    {
        let report = run(&[("predictor", Choice(predictor))], &[(0, 1), (200, 2), (400, 1), (600, 2)]);
        let times = report.outcome.operations.iter().map(|op| (op.completed().unwrap() - op.invoked().unwrap()) / MILLISECOND);
        assert_eq!(times.collect::<Vec<_>>(), expected_ms, "{predictor}");
        assert_eq!(metric(&report, "speculation.accuracy"), accuracy, "{predictor}");
    }
}

#[test]
fn transactions_finish_although_every_lock_expires() {
    let report = run(&[("predictor", Choice("pessimistic")), ("lock-timeout", Duration(MILLISECOND))], &[(0, 1), (0, 2), (0, 3)]);
    assert_eq!((metric(&report, "speculation.open"), metric(&report, "speculation.rollbacks")), (0.0, 3.0));
}

#[test]
fn a_restarted_worker_releases_the_locks_of_its_lost_transactions() {
    let (scenario, seed) = ("workflows/speculation-lost-locks", 1);
    assert_fails(&SUITE, &format!("{scenario} variant=keeps-lost-locks"), seed, "soon");
    assert_holds(&SUITE, scenario, seed);
}
