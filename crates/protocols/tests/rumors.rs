//! Tests rumor mongering in synchronous cycles. Compares message counts with exact formulas, and means with the tables of Demers
//! et al. (1987, §1.4) as reproduced by an independent simulation of the same model.

use crate::rounds::spread_update;
use crate::script::{Overrides, assert_passed, metric, sent};
use quorate_engine::outcome::StopReason;
use quorate_engine::setup::StopCondition;
use quorate_protocols::options::Value;
use quorate_protocols::registry::Report;

/// Spreads one rumor among `nodes` nodes, and asserts that all checks pass.
fn run(nodes: u32, seed: u64, duration_sec: u64, options: &Overrides) -> Report {
    let report = spread_update("rumor-mongering", nodes, seed, duration_sec, StopCondition::Duration, options);
    assert_passed(&report, format_args!("{nodes} nodes, seed {seed}"));
    report
}

/// The number of nodes that heard the rumor.
fn heard_count(report: &Report) -> u64 {
    u64::from(report.outcome.convergence.updates[0].holders)
}

// Options that differ from the defaults. By default, a node pushes the rumor and gets feedback on whether the receiver needed it.
// It loses interest after k unnecessary contacts in a row. Necessity is judged by the receiver's state at the start of the cycle.
const WITHOUT_FEEDBACK: (&str, Value) = ("feedback", Value::Flag(false));
const REMOVAL_BY_COIN: (&str, Value) = ("removal", Value::Choice("coin"));
const JUDGED_LIVE: (&str, Value) = ("judged", Value::Choice("live"));
const WITHOUT_RESET: (&str, Value) = ("reset", Value::Flag(false));
const MODE_PULL: (&str, Value) = ("mode", Value::Choice("pull"));

/// The paper's `k`: a node loses interest after `k` counted contacts or, with removal by coin, with probability `1/k` each time.
fn k(k: u64) -> (&'static str, Value) {
    ("k", Value::Integer(k))
}

#[test]
fn message_counts_match_the_removal_rules() {
    for (nodes, k_value, seed) in (0..120).map(|seed| (2 + seed as u32 * 7 % 60, 1 + seed % 5, seed)) {
        let case = format!("{nodes} nodes, k = {k_value}, seed {seed}");
        // Without feedback ("blind"), every node that hears the rumor sends it exactly k times.
        let blind = run(nodes, seed, 200, &[WITHOUT_FEEDBACK, k(k_value)]);
        assert_eq!((sent(&blind, "rumor"), sent(&blind, "feedback")), (k_value * heard_count(&blind), 0), "{case}");
        // With feedback, every informed node except the origin takes one necessary contact, and every informed node makes k
        // unnecessary contacts.
        let live = run(nodes, seed, 1_000, &[JUDGED_LIVE, WITHOUT_RESET, k(k_value)]);
        let expected = heard_count(&live) - 1 + k_value * heard_count(&live);
        assert_eq!((sent(&live, "rumor"), sent(&live, "feedback")), (expected, expected), "{case}");
        for report in [&blind, &live] {
            assert_eq!(report.outcome.stopped, StopReason::Quiet, "{case}: nodes must fall silent once they lose interest");
            let residue = 1.0 - heard_count(report) as f64 / f64::from(nodes);
            assert_eq!(metric(report, "rumor.residue"), residue, "{case}");
            assert_eq!(metric(report, "rumor.traffic"), sent(report, "rumor") as f64 / f64::from(nodes), "{case}");
            assert!(metric(report, "rumor.t_ave") <= metric(report, "rumor.t_last"), "{case}");
        }
    }
}

#[test]
fn two_nodes_exchange_the_expected_messages() {
    let report = run(2, 1, 100, &[]);
    // In cycle 1 the origin informs the other node. In cycle 2 each node makes one unnecessary contact.
    assert_eq!((sent(&report, "rumor"), sent(&report, "feedback")), (3, 3));
    assert_eq!([metric(&report, "rumor.t_last"), metric(&report, "rumor.t_ave")], [1.0, 0.5]);
    let pulled = run(2, 1, 100, &[MODE_PULL]);
    assert_eq!((sent(&pulled, "pull-reply"), sent(&pulled, "feedback")), (3, 3));
    assert_eq!(sent(&pulled, "pull"), 2 * 99, "nodes that pull never stop asking");
    assert_eq!(pulled.outcome.stopped, StopReason::Duration);
    let push_pull = run(2, 1, 100, &[("mode", Value::Choice("push-pull"))]);
    // In cycle 1 the origin both pushes the rumor and returns it in a pull reply. Later replies omit the rumor, because the
    // requesting node pushes it too.
    assert_eq!((sent(&push_pull, "rumor"), sent(&push_pull, "pull-reply")), (3, 1));
}

/// Runs 1,000 nodes `run_count` times, and compares the means of metrics with the expected means at a significance level of 1e-6.
/// Each entry of `expected_means` is `(metric, expected mean, standard deviation of a single run)`.
fn assert_means(options: &Overrides, duration_sec: u64, run_count: u64, expected_means: &[(&str, f64, f64)]) {
    let reports: Vec<Report> = (0..run_count).map(|seed| run(1_000, seed, duration_sec, options)).collect();
    for (name, expected, run_stddev) in expected_means {
        let mean = reports.iter().map(|report| metric(report, name)).sum::<f64>() / run_count as f64;
        let tolerance = 4.9 * run_stddev / (run_count as f64).sqrt();
        println!("{options:?} {name}: {mean:.5}, expected {expected} ± {tolerance:.5}");
        assert!((mean - expected).abs() <= tolerance, "{options:?}: {name} is {mean:.5}, expected {expected} ± {tolerance:.5}");
    }
}

#[test]
fn push_with_feedback_and_a_counter_matches_table_1() {
    let means_for_k_1 = [("rumor.residue", 0.174, 0.016), ("rumor.traffic", 1.745, 0.036), ("rumor.t_last", 16.84, 1.2)];
    assert_means(&[k(1)], 200, 200, &means_for_k_1);
    let means_for_k_2 = [("rumor.residue", 0.037, 0.007), ("rumor.traffic", 3.299, 0.033), ("rumor.t_last", 16.96, 1.2)];
    assert_means(&[k(2)], 200, 100, &means_for_k_2);
}

#[test]
fn live_state_without_reset_matches_the_closed_form() {
    // For n → ∞, the residue s (the fraction of nodes that never hear the rumor) satisfies s = e^(-(k+1)(1-s)).
    assert_means(&[JUDGED_LIVE, WITHOUT_RESET, k(1)], 200, 200, &[("rumor.residue", 0.2032, 0.017)]);
    assert_means(&[JUDGED_LIVE, WITHOUT_RESET, k(2)], 200, 100, &[("rumor.residue", 0.0595, 0.009)]);
}

#[test]
fn blind_push_with_a_coin_matches_the_closed_form() {
    // For n → ∞, the residue s and the traffic m (messages per node) satisfy s = e^(-k(1-s)) and m = k(1-s).
    let expected_means = [("rumor.residue", 0.0595, 0.01), ("rumor.traffic", 2.82, 0.1)];
    assert_means(&[WITHOUT_FEEDBACK, REMOVAL_BY_COIN, k(3)], 200, 200, &expected_means);
}

#[test]
fn pull_with_feedback_and_a_counter_matches_table_3() {
    assert_means(&[MODE_PULL, k(1)], 45, 40, &[("rumor.residue", 0.0316, 0.0062), ("rumor.traffic", 2.699, 0.031)]);
}
