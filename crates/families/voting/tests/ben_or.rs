use crate::{Overrides, assert_mean, choice, integer, run};
use quorate_harness::job::Report;
use quorate_testkit::effort;
use quorate_testkit::script::{FaultFree, Key, ToNode, metric, sent_count, verdict, write_at};

/// A round takes 4 ms, so a run has 250.
fn run_hostile(process_count: u32, seed: u64, options: &Overrides) -> Report {
    let setup = FaultFree { seed, node_count: process_count + 1, duration_sec: 1, latency_ms: 1 }.setup();
    run("ben-or", &[options, &[("scheduler", choice("hostile"))]].concat(), &setup, &[write_at(0, ToNode(0), Key(0))]).unwrap()
}

#[test]
fn the_scheduler_stalls_a_deterministic_protocol_that_tolerates_any_crash() {
    for (count, quorum) in (3..=effort(5, 8)).flat_map(|count| (count / 2 + 1..count).map(move |quorum| (count, quorum))) {
        let report = run_hostile(count, 1, &[("coin", choice("none")), ("quorum", integer(quorum))]);
        let results = (metric(&report, "instances.decided"), metric(&report, "instances.round_max"), sent_count(&report, "ask"));
        assert_eq!(results, (0.0, 250.0, 0), "{quorum} of {count}");
        assert!(verdict(&report, "termination").starts_with("not-judged"));
    }
}

#[test]
fn coins_escape_after_the_expected_number_of_rounds() {
    for (coin, count, expected) in [("local", 3, 5.0), ("local", 4, 9.0), ("common", 3, 3.0), ("common", 6, 3.0)] {
        assert_mean(
            (0..effort(50, 300)).map(|seed| metric(&run_hostile(count, seed, &[("coin", choice(coin))]), "instances.rounds")),
            expected,
        );
    }
}

#[test]
#[ignore = "slow: needs 29 nodes, so that their coins differ in every round"]
fn coins_that_may_still_agree_leave_termination_undecided() {
    assert!(verdict(&run_hostile(29, 1, &[]), "termination").starts_with("unknown"));
}
