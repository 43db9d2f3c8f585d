//! Compares Raft's election time and split-vote rate with chapter 9 of Ongaro's thesis. A correct implementation fails each
//! comparison with probability 1e-6. `quorate table raft-elections` and `split-votes` repeat the comparisons over 10,000 seeds.

use crate::SUITE;
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{NodeSet, Time};
use quorate_harness::job::{Job, ReportDetail};
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{job, metric};

const SERVER_COUNT: u32 = 5;
/// 4.9 standard errors give a two-sided significance level of 1e-6.
const TOLERANCE_STANDARD_ERRORS: f64 = 4.9;

/// The number of runs for each measurement.
fn run_count() -> u64 {
    effort(50, 1_000)
}

/// Runs [`run_count`] Raft clusters, with election timeouts of 300 to 600 ms and `down_count` crashed servers. Returns the value
/// of `metric_name` in each run.
fn measure(metric_name: &str, down_count: u32, latency: &Distribution) -> Vec<f64> {
    let mut options = SUITE.options_with("raft", &[("pre-vote", OptionValue::Flag(false))]);
    for (name, duration_ms) in [("election-min", 300), ("election-max", 600), ("heartbeat", 100)] {
        options.set_value(name, OptionValue::Duration(duration_ms * MILLISECOND));
    }
    let run = |seed| {
        let mut setup = Setup::plain(seed, SERVER_COUNT, effort(3, 10) * SECOND, latency.clone());
        if down_count > 0 {
            let crash = Fault::Crash(NodeSet::range(SERVER_COUNT - down_count, SERVER_COUNT), UnsyncedTail::Lost);
            setup.faults = vec![ScheduledFault::new(Time::ZERO, crash)];
        }
        let job = Job { keep: ReportDetail::Metrics, ..job(&setup, &options, &[]) };
        metric(&(SUITE.protocol_named("raft").run)(&job).expect("the job must be valid"), metric_name)
    };
    (0..run_count()).map(run).collect()
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

fn assert_close(quantity: &str, measured: f64, expected: f64, standard_error: f64) {
    let tolerance = TOLERANCE_STANDARD_ERRORS * standard_error;
    println!("{quantity}: {measured:.4}, expected {expected} ± {tolerance:.4}");
    assert!((measured - expected).abs() <= tolerance, "{quantity}: {measured}, expected {expected} ± {tolerance}");
}

#[test]
fn mean_election_time_matches_the_thesis() {
    let latency = Distribution::Uniform { low_ns: 30 * MILLISECOND, high_ns: 40 * MILLISECOND };
    for (down_count, expected_sec) in [(0, 0.430), (1, 0.469), (2, 0.632)] {
        let times = measure("raft.election_time", down_count, &latency);
        let mean = mean(&times);
        let variance = times.iter().map(|time| (time - mean) * (time - mean)).sum::<f64>() / (times.len() - 1) as f64;
        let standard_error = (variance / run_count() as f64).sqrt();
        assert_close(&format!("seconds until there is a leader, {down_count} down"), mean, expected_sec, standard_error);
    }
}

#[test]
fn split_vote_rate_matches_the_formula() {
    for (down_count, latency_ms, expected_rate) in [(1, 30, 0.0523), (1, 60, 0.1808), (2, 60, 0.488)] {
        let rate = mean(&measure("raft.split_votes", down_count, &Distribution::Constant { ns: latency_ms * MILLISECOND }));
        let standard_error = (expected_rate * (1.0 - expected_rate) / run_count() as f64).sqrt();
        let quantity = format!("share of first terms without a leader, {down_count} down, {latency_ms} ms");
        assert_close(&quantity, rate, expected_rate, standard_error);
    }
}
