//! Tests that overload causes a cascading failure exactly when the service times predict one, and never with load shedding.
//!
//! Each of five servers can handle 200 requests per second. When a server crashes, the next server takes over its requests, and
//! survives only if two fifths of the total load is at most 200 requests per second.

use crate::common::parse_scenario;
use quorate_effort::{effort, is_thorough, sample};
use quorate_run::run::{Verify, run_seed};

const SCENARIO: &str = include_str!("../../../scenarios/world/overload.toml");
const CRASH_ON_OVERFLOW: [&str; 2] = ["hosts.inbox=200", "hosts.overflow=crash"];

/// Returns the number of hosts that crashed from overload, and the availability.
fn crashes_and_availability(rate: u32, seed: u64, flags: &[&str]) -> (f64, f64) {
    let rate = format!("parameters.rate={rate}/s");
    let shortened: &[&str] = effort(&["duration=7s", "faults[0].at=100ms"], &[]);
    let plan = parse_scenario(SCENARIO, &[&[rate.as_str()], shortened, flags].concat()).unwrap();
    let run = run_seed(&plan, seed, Verify::IfExpected).unwrap();
    let metric = |name| run.metrics.iter().find(|(metric, _)| *metric == name).unwrap().1.unwrap();
    (metric("hosts.overrun"), metric("availability"))
}

#[test]
#[ignore = "slow: the cascade takes thousands of requests on each side of the threshold"]
fn servers_crash_if_and_only_if_they_cannot_handle_twice_their_load() {
    for seed in 1..=effort(1, 3) {
        for rate in sample(2, [200, 300, 400, 440, 560, 600, 700, 800]) {
            let (crashed, availability) = crashes_and_availability(rate, seed, &CRASH_ON_OVERFLOW);
            let is_expected =
                if 2 * rate <= 5 * 200 { crashed == 0.0 && availability > 0.99 } else { crashed == 4.0 && availability < 0.9 };
            assert!(is_expected, "{rate}/s, seed {seed}: {crashed} crashed, availability {availability}");
        }
    }
}

#[test]
fn servers_that_shed_load_do_not_crash() {
    for rate in sample(1, [700, 560, 400]) {
        let (crashed, availability) = crashes_and_availability(rate, 1, &[]);
        assert!(crashed == 0.0 && availability > 0.99, "{rate}/s: {crashed} crashed, availability {availability}");
    }
    if is_thorough() {
        // This load exceeds the capacity of all five servers together. They drop requests, but none crashes.
        let (crashed, availability) = crashes_and_availability(1_500, 1, &[]);
        assert!(crashed == 0.0 && availability > 0.4, "{crashed} crashed, availability {availability}");
    }
}

#[test]
fn restarted_servers_crash_again_under_the_same_load() {
    let (crashed, _) = crashes_and_availability(700, 1, &["hosts.inbox=200", "hosts.overflow={crash={restart-after='2s'}}"]);
    assert!(crashed > 4.0, "{crashed} crashed");
}
