//! Compares Raft's election time and split-vote rate with chapter 9 of Ongaro's thesis. A correct implementation fails each
//! comparison with probability 1e-6. The tables `raft-elections` and `split-votes` repeat the comparison over 10,000 seeds.

use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::time::{MILLISECOND, Nanos, SECOND};
use quorate_engine::{NodeSet, Time};
use quorate_protocols::options::{Value, Values};
use quorate_protocols::registry::{Job, ReportDetail, find};

const SERVER_COUNT: u32 = 5;
/// The number of runs for each measurement.
const RUN_COUNT: u64 = 1_000;
/// 4.9 standard errors give a two-sided significance level of 1e-6.
const TOLERANCE_STANDARD_ERRORS: f64 = 4.9;

/// Starts [`RUN_COUNT`] clusters with election timeouts of 300 to 600 ms and `down_count` crashed servers. Returns the value of
/// `metric` in each run.
fn measure(metric: &str, down_count: u32, latency: &Distribution) -> Vec<f64> {
    let raft = find("raft").expect("raft must be registered");
    let mut options = Values::defaults(raft.options);
    options.set("election-min", Value::Duration(300 * MILLISECOND));
    options.set("election-max", Value::Duration(600 * MILLISECOND));
    options.set("heartbeat", Value::Duration(100 * MILLISECOND));
    options.set("pre-vote", Value::Flag(false));
    let run = |seed| {
        let mut setup = Setup::plain(seed, SERVER_COUNT, 10 * SECOND, latency.clone());
        if down_count > 0 {
            let crash = Fault::Crash(NodeSet::range(SERVER_COUNT - down_count, SERVER_COUNT), UnsyncedTail::Lost);
            setup.faults = vec![ScheduledFault::new(Time::ZERO, crash)];
        }
        let job =
            Job { setup: &setup, options: &options, variant: "right", workload: &[], text: None, keep: ReportDetail::Metrics };
        let report = (raft.run)(&job).expect("the job must be valid");
        report.metrics.iter().find(|(name, _)| *name == metric).unwrap_or_else(|| panic!("seed {seed} has no {metric}")).1
    };
    (0..RUN_COUNT).map(run).collect()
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
    for (down_count, expected) in [(0, 0.430), (1, 0.469), (2, 0.632)] {
        let times = measure("raft.election_time", down_count, &latency);
        let mean = mean(&times);
        let variance = times.iter().map(|time| (time - mean) * (time - mean)).sum::<f64>() / (times.len() - 1) as f64;
        assert_close(
            &format!("seconds until there is a leader, {down_count} down"),
            mean,
            expected,
            (variance / RUN_COUNT as f64).sqrt(),
        );
    }
}

#[test]
fn split_vote_rate_matches_the_formula() {
    for (down_count, latency_ms, expected) in [(1, 30, 0.0523), (1, 60, 0.1808), (2, 60, 0.488)] {
        let ns: Nanos = latency_ms * MILLISECOND;
        let rate = mean(&measure("raft.split_votes", down_count, &Distribution::Constant { ns }));
        let standard_error = (expected * (1.0 - expected) / RUN_COUNT as f64).sqrt();
        assert_close(
            &format!("share of first terms without a leader, {down_count} down, {latency_ms} ms"),
            rate,
            expected,
            standard_error,
        );
    }
}
