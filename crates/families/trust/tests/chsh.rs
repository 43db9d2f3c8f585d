use crate::SUITE;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::sample;
use quorate_testkit::script::{
    FaultFree, Key, Overrides, ToNode, assert_no_violation, metric, setup_with_faults, verdict, write_at,
};

const GAME_COUNT: u64 = 2_000;

/// Asserts that a share of `count` games is within five standard errors of `expected`.
#[track_caller]
fn assert_share(share: f64, count: u64, expected: f64) {
    let error = share - expected;
    assert!(error * error <= 25.0 * expected * (1.0 - expected) / count as f64, "the share is {share}, not {expected}");
}

#[track_caller]
fn assert_revealed(report: &Report, expected: f64) {
    assert_share(metric(report, "signal.revealed"), GAME_COUNT / 2, expected);
}

#[track_caller]
fn check(overrides: &Overrides, expected: f64) -> Report {
    let workload: Vec<_> = (0..GAME_COUNT).map(|game| write_at(game / 2, ToNode(1), Key(0))).collect();
    let report = SUITE.run_protocol("chsh", overrides, &setup_with_faults(3, Vec::new()), &workload);
    assert_no_violation(&report);
    assert_eq!(metric(&report, "games.played"), GAME_COUNT as f64);
    assert_share(metric(&report, "games.won"), GAME_COUNT, expected);
    report
}

#[test]
fn each_classical_strategy_wins_one_or_three_of_four_games() {
    for answers in sample(3, 0..16u64) {
        let wins = |&(x, y): &(u64, u64)| ((answers >> x) ^ (answers >> (2 + y))) & 1 == x & y;
        let win_count = [(0, 0), (0, 1), (1, 0), (1, 1)].into_iter().filter(wins).count();
        assert!(win_count == 1 || win_count == 3);
        check(
            &[("strategy", OptionValue::Choice("classical")), ("answers", OptionValue::Integer(answers))],
            win_count as f64 / 4.0,
        );
    }
}

#[test]
fn an_entangled_pair_reaches_the_quantum_bound_without_a_signal() {
    let report = check(&[], 0.853_55);
    assert!(metric(&report, "signal.margin") < 0.25);
    assert_revealed(&report, 0.5);
}

#[test]
fn too_few_games_are_not_judged() {
    for (count, expected) in [(4, "not-judged"), (250, "ok")] {
        let workload: Vec<_> = (0..count).map(|game| write_at(game, ToNode(1), Key(0))).collect();
        let report = SUITE.run_protocol("chsh", &[], &setup_with_faults(3, Vec::new()), &workload);
        for check in ["no-signalling", "wins-bounded"] {
            assert!(verdict(&report, check).starts_with(expected), "{count} games: {}", verdict(&report, check));
        }
    }
}

#[test]
fn seeds_are_independent() {
    let workload: Vec<_> = (0..64).map(|game| write_at(game, ToNode(1), Key(0))).collect();
    let won = |seed| {
        let setup = FaultFree { seed, node_count: 3, duration_sec: 1, latency_ms: 1 }.setup();
        metric(&SUITE.run_protocol("chsh", &[], &setup, &workload), "games.won")
    };
    assert!((1..20).any(|seed| won(seed) != won(0)));
}

#[test]
fn a_signal_helps_only_if_it_arrives_in_time() {
    for (wait_ns, won, revealed) in [(1_000_000_000, 1.0, 1.0), (1, 0.75, 0.5)] {
        let report =
            check(&[("strategy", OptionValue::Choice("signalling")), ("answer-within", OptionValue::Duration(wait_ns))], won);
        assert_revealed(&report, revealed);
    }
}
