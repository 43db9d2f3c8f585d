//! Tests rumor mongering in synchronous cycles (rounds). Compares message counts with exact formulas. Compares mean values with
//! the tables of Demers et al. (1987, §1.4), as reproduced by an independent simulation of the same model. The paper's metrics
//! are *residue* (the fraction of nodes that never hear the rumor), *traffic* (messages per node), and `t_ave` and `t_last` (the
//! mean and the maximum number of cycles until a node hears the rumor).

use crate::rounds::spread_update;
use quorate_engine::outcome::StopReason;
use quorate_engine::setup::StopCondition;
use quorate_harness::job::Report;
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{Overrides, assert_passed, metric, sent_count};

/// Spreads one rumor among `node_count` nodes, and asserts that all checks pass.
fn spread_rumor(node_count: u32, seed: u64, duration_sec: u64, options: &Overrides) -> Report {
    let report = spread_update("rumor-mongering", node_count, seed, duration_sec, StopCondition::Duration, options);
    assert_passed(&report, format_args!("{node_count} nodes, seed {seed}"));
    report
}

/// The number of nodes that heard the rumor.
fn informed_count(report: &Report) -> u64 {
    u64::from(report.outcome.convergence.updates[0].holders)
}

// Options that differ from the defaults. By default, a node pushes the rumor and learns whether the recipient already knew it at
// the start of the cycle. If so, the contact was unnecessary. The node stops spreading after k unnecessary contacts in a row.
const WITHOUT_FEEDBACK: (&str, OptionValue) = ("feedback", OptionValue::Flag(false));
const REMOVAL_BY_COIN: (&str, OptionValue) = ("removal", OptionValue::Choice("coin"));
/// The recipient's feedback reflects its state when the rumor arrives, not at the start of the cycle.
const FEEDBACK_ON_ARRIVAL: (&str, OptionValue) = ("judged", OptionValue::Choice("live"));
/// The k unnecessary contacts need not be consecutive.
const WITHOUT_COUNTER_RESET: (&str, OptionValue) = ("reset", OptionValue::Flag(false));
const MODE_PULL: (&str, OptionValue) = ("mode", OptionValue::Choice("pull"));

/// The paper's `k`: a node stops spreading after `k` contacts or, with removal by coin, with probability `1/k` per contact. With
/// feedback, only unnecessary contacts count.
fn k(k: u64) -> (&'static str, OptionValue) {
    ("k", OptionValue::Integer(k))
}

#[test]
fn message_counts_match_the_removal_rules() {
    for (node_count, k_value, seed) in (0..effort(15, 120)).map(|seed| (2 + seed as u32 * 7 % 60, 1 + seed % 5, seed)) {
        let case = format!("{node_count} nodes, k = {k_value}, seed {seed}");
        // Without feedback ("blind"), every node that hears the rumor sends it exactly k times.
        let blind = spread_rumor(node_count, seed, 200, &[WITHOUT_FEEDBACK, k(k_value)]);
        let expected = k_value * informed_count(&blind);
        assert_eq!((sent_count(&blind, "rumor"), sent_count(&blind, "feedback")), (expected, 0), "{case}");
        // With feedback, informing each node except the origin takes one contact, and every informed node then makes k
        // unnecessary contacts.
        let with_feedback = spread_rumor(node_count, seed, 1_000, &[FEEDBACK_ON_ARRIVAL, WITHOUT_COUNTER_RESET, k(k_value)]);
        let expected = informed_count(&with_feedback) - 1 + k_value * informed_count(&with_feedback);
        assert_eq!((sent_count(&with_feedback, "rumor"), sent_count(&with_feedback, "feedback")), (expected, expected), "{case}");
        for report in [&blind, &with_feedback] {
            assert_eq!(report.outcome.stopped, StopReason::Quiet, "{case}: nodes must fall silent once they lose interest");
            let residue = 1.0 - informed_count(report) as f64 / f64::from(node_count);
            assert_eq!(metric(report, "rumor.residue"), residue, "{case}");
            assert_eq!(metric(report, "rumor.traffic"), sent_count(report, "rumor") as f64 / f64::from(node_count), "{case}");
            assert!(metric(report, "rumor.t_ave") <= metric(report, "rumor.t_last"), "{case}");
        }
    }
}

#[test]
fn two_nodes_exchange_the_expected_messages() {
    let report = spread_rumor(2, 1, 100, &[]);
    // In cycle 1 the origin informs the other node. In cycle 2 each node makes one unnecessary contact.
    assert_eq!((sent_count(&report, "rumor"), sent_count(&report, "feedback")), (3, 3));
    assert_eq!([metric(&report, "rumor.t_last"), metric(&report, "rumor.t_ave")], [1.0, 0.5]);
    let pulled = spread_rumor(2, 1, 100, &[MODE_PULL]);
    assert_eq!((sent_count(&pulled, "pull-reply"), sent_count(&pulled, "feedback")), (3, 3));
    assert_eq!(sent_count(&pulled, "pull"), 2 * 99, "nodes that pull never stop asking");
    assert_eq!(pulled.outcome.stopped, StopReason::Duration);
    let push_pull = spread_rumor(2, 1, 100, &[("mode", OptionValue::Choice("push-pull"))]);
    // In cycle 1 the origin both pushes the rumor and returns it in a pull reply. Later replies omit the rumor, because the
    // requesting node pushes it too.
    assert_eq!((sent_count(&push_pull, "rumor"), sent_count(&push_pull, "pull-reply")), (3, 1));
}

/// Runs 1,000 nodes `run_count` times, and compares the means of metrics with the expected means at a significance level of 1e-6.
/// Each entry of `expected_means` is `(metric, expected mean, standard deviation of a single run)`.
fn assert_means(options: &Overrides, duration_sec: u64, run_count: u64, expected_means: &[(&str, f64, f64)]) {
    let reports: Vec<Report> = (0..run_count).map(|seed| spread_rumor(1_000, seed, duration_sec, options)).collect();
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
    assert_means(&[k(1)], 200, effort(1, 200), &means_for_k_1);
    let means_for_k_2 = [("rumor.residue", 0.037, 0.007), ("rumor.traffic", 3.299, 0.033), ("rumor.t_last", 16.96, 1.2)];
    assert_means(&[k(2)], 200, effort(1, 100), &means_for_k_2);
}

#[test]
fn feedback_on_arrival_without_counter_reset_matches_the_closed_form() {
    // For n → ∞, the residue s satisfies s = e^(-(k+1)(1-s)).
    assert_means(&[FEEDBACK_ON_ARRIVAL, WITHOUT_COUNTER_RESET, k(1)], 200, effort(1, 200), &[("rumor.residue", 0.2032, 0.017)]);
    assert_means(&[FEEDBACK_ON_ARRIVAL, WITHOUT_COUNTER_RESET, k(2)], 200, effort(1, 100), &[("rumor.residue", 0.0595, 0.009)]);
}

#[test]
fn blind_push_with_a_coin_matches_the_closed_form() {
    // For n → ∞, the residue s and the traffic m satisfy s = e^(-k(1-s)) and m = k(1-s).
    let expected_means = [("rumor.residue", 0.0595, 0.01), ("rumor.traffic", 2.82, 0.1)];
    assert_means(&[WITHOUT_FEEDBACK, REMOVAL_BY_COIN, k(3)], 200, effort(1, 200), &expected_means);
}

#[test]
fn pull_with_feedback_and_a_counter_matches_table_3() {
    assert_means(
        &[MODE_PULL, k(1)],
        effort(25, 45),
        effort(1, 40),
        &[("rumor.residue", 0.0316, 0.0062), ("rumor.traffic", 2.699, 0.031)],
    );
}
