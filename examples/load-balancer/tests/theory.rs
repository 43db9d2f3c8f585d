//! Compares the measurements with queueing theory. A job takes 1 ms on average.

#![allow(clippy::disallowed_methods, reason = "expected values need not be the same on every platform")]

use crate::json_of;
use quorate_effort::{effort, sample};

const SERVICE_S: f64 = 1e-3;

/// The half-width of a confidence interval at the level 1e-6, as a multiple of that at 5 %: Student's t with 39 degrees of freedom.
const WIDENING: f64 = 5.8 / 2.02;

/// The factor by which all runs are shortened. Confidence intervals widen with its square root.
fn shortening() -> f64 {
    effort(10.0, 1.0)
}

/// Runs 40 seeds, and asserts that the mean of each metric agrees with its expected value. The interval must also be narrow
/// enough for the agreement to mean something.
#[track_caller]
fn check(full_duration_s: f64, overrides: &[&str], expected: &[(&str, f64)]) {
    let overrides: String = overrides.iter().map(|set| format!(" --set {set}")).collect();
    let duration_s = full_duration_s / shortening();
    let report = json_of(&format!("run tests/queue.toml --seeds 40 --set duration={duration_s}s{overrides}"));
    for (name, expected) in expected {
        let metric = &report["metrics"][name];
        let [mean, low, high] = [&metric["mean"], &metric["ci95"][0], &metric["ci95"][1]].map(|value| value.as_f64().unwrap());
        let margin = WIDENING * (high - low) / 2.0;
        println!("{name}: {mean} ± {margin}, expected {expected}");
        assert!((mean - expected).abs() <= margin, "{name} is {mean} ± {margin}, but should be {expected}");
        assert!(margin <= 0.15 * shortening().sqrt() * expected, "{name} is {mean} ± {margin}, which says too little");
    }
}

/// The time in an M/M/1 queue is exponential with the mean 1 / (μ - λ), and a job leaves ρ / (1 - ρ) others behind.
#[test]
#[ignore = "slow: the 99th percentile needs 40 runs of hundreds of jobs"]
fn one_server_is_an_mm1_queue() {
    let mean = SERVICE_S / (1.0 - 0.5);
    let quantile = |q: f64| -mean * (1.0 - q).ln();
    check(
        10.0,
        &[],
        &[
            ("job.time", mean),
            ("job.time_p50", quantile(0.5)),
            ("job.time_p90", quantile(0.9)),
            ("job.time_p99", quantile(0.99)),
            ("job.time_count", 5_000.0 / shortening()),
            ("server.queue", 1.0),
        ],
    );
}

/// The Pollaczek-Khinchine formula for M/D/1.
#[test]
fn a_constant_service_time_halves_the_wait() {
    let mean = SERVICE_S * (1.0 + 0.5 / (2.0 * (1.0 - 0.5)));
    check(4.0, &["hosts.service-by-kind.job=1ms"], &[("job.time", mean), ("server.queue", 500.0 * mean)]);
}

/// An M/M/1/K queue is full with the probability (1 - ρ) ρ^K / (1 - ρ^(K+1)).
#[test]
fn a_limit_refuses_as_many_jobs_as_in_an_mm1k_queue() {
    let full = (1.0 - 0.8) * 0.512 / (1.0 - 0.4096);
    check(
        2.0,
        &["parameters.load=0.8", "protocol.load-balancer.limit=3"],
        &[("job.refused", full), ("ops.refused", 1_600.0 / shortening() * full)],
    );
}

/// Random splitting keeps arrivals Poisson, so each server is an M/M/1 queue.
#[test]
#[ignore = "slow: four queues need 40 runs that outlast their warm-up"]
fn random_choice_gives_independent_queues() {
    check(1.0, &["parameters.servers=4"], &[("job.time", SERVICE_S / (1.0 - 0.5))]);
}

/// The mean time of a job at two servers, from the stationary distribution of the Markov chain of their queue lengths, and
/// Little's law. Queues longer than `LENGTHS` are too rare to matter.
fn exact_time_at_two_servers(load: f64, two_choices: f64) -> f64 {
    const LENGTHS: usize = 25;
    let mut shares = [[0.0; LENGTHS]; LENGTHS];
    shares[0][0] = 1.0;
    let (arrival, departure) = (load / (1.0 + load), 0.5 / (1.0 + load));
    for _ in 0..2_000 {
        let mut next = [[0.0; LENGTHS]; LENGTHS];
        for (first, second) in (0..LENGTHS * LENGTHS).map(|state| (state / LENGTHS, state % LENGTHS)) {
            // The two choices are the same server half of the time.
            let to_first = 0.5 + 0.25 * two_choices * f64::from(second.cmp(&first) as i8);
            let share = shares[first][second];
            next[(first + 1).min(LENGTHS - 1)][second] += share * arrival * to_first;
            next[first][(second + 1).min(LENGTHS - 1)] += share * arrival * (1.0 - to_first);
            next[first.saturating_sub(1)][second] += share * departure;
            next[first][second.saturating_sub(1)] += share * departure;
        }
        shares = next;
    }
    let jobs_at_first: f64 = (0..).zip(shares).map(|(length, row)| f64::from(length) * row.iter().sum::<f64>()).sum();
    SERVICE_S * jobs_at_first / load
}

#[test]
fn two_choices_shorten_the_queues_as_their_markov_chain_says() {
    assert!((exact_time_at_two_servers(0.5, 0.0) - 2.0 * SERVICE_S).abs() < 1e-8, "without choices, the chain is M/M/1");
    for share in sample(1, [1.0, 0.5]) {
        let set = format!("protocol.load-balancer.two-choices={share}");
        check(2.0, &["parameters.servers=2", &set], &[("job.time", exact_time_at_two_servers(0.5, share))]);
    }
}

/// A renewal process has t / m + (c² - 1) / 2 events up to the time t, if its intervals have the mean m and the coefficient of
/// variation c.
#[test]
fn reports_come_at_the_drawn_intervals() {
    for (intervals, variation_squared) in [("{exponential={mean='10ms'}}", 1.0), ("{uniform=['0s','20ms']}", 1.0 / 3.0)] {
        let set = format!("protocol.load-balancer.report-every={intervals}");
        // Without clients, all messages are reports.
        check(4.0, &[&set, "workload.clients=[]"], &[("messages.total", 400.0 / shortening() + (variation_squared - 1.0) / 2.0)]);
    }
}
