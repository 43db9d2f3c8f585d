//! Tests that the durations of the nemesis's faults, and the intervals between them, follow the configured distributions. An
//! episode is one occurrence of a fault kind, from its first fault to its last repair.

use super::common::{churn, fault_kind, nemesis_until, patterns_with_duration, periodic, plain_context, uniform};
use quorate_effort::{effort, sample};
use quorate_engine::fault::{Fault, ScheduledFault, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{Absence, NemesisContext, Pattern};
use quorate_engine::time::{MILLISECOND, SECOND};
use std::collections::BTreeMap;

/// The end of most schedules in this file: late enough for thousands of samples.
const END_NS: u64 = 20_000 * SECOND;

/// A Kolmogorov-Smirnov test of `samples` against `cdf`, at significance level 1e-6. The bound is from P. Massart, "The tight
/// constant in the Dvoretzky-Kiefer-Wolfowitz inequality", Annals of Probability 18, 1990.
fn assert_matches_cdf(subject: &str, mut samples: Vec<u64>, cdf: impl Fn(u64) -> f64) {
    assert!(samples.len() > 1_000, "{subject}: only {} samples", samples.len());
    samples.sort_unstable();
    let count = samples.len() as f64;
    let distance_at = |(rank, &value): (usize, &u64)| {
        let (expected, low, high) = (cdf(value), rank as f64 / count, (rank + 1) as f64 / count);
        (expected - low).abs().max((high - expected).abs())
    };
    let distance = samples.iter().enumerate().map(distance_at).fold(0.0, f64::max);
    let bound = (libm::log(2.0 / 1e-6) / (2.0 * count)).sqrt();
    assert!(distance <= bound, "{subject}: the distance {distance} exceeds {bound} for {count} samples");
}

fn exponential_cdf(mean: u64) -> impl Fn(u64) -> f64 {
    move |value| 1.0 - libm::exp(-(value as f64) / mean as f64)
}

fn uniform_cdf(low: u64, high: u64) -> impl Fn(u64) -> f64 {
    move |value| (value.saturating_sub(low) as f64 / (high - low) as f64).min(1.0)
}

fn fault_times(faults: &[ScheduledFault]) -> Vec<u64> {
    let mut times: Vec<u64> = faults.iter().map(|entry| entry.at.0).collect();
    times.dedup();
    times
}

#[test]
fn durations_and_intervals_follow_their_distributions() {
    let regions = [NodeSet::range(0, 2), NodeSet::range(2, 5)];
    let context = NemesisContext { regions: &regions, ..plain_context(5) };
    for pattern in sample(2, patterns_with_duration()) {
        let name = pattern.name();
        let faults = nemesis_until(END_NS, vec![fault_kind(0, 5, pattern)]).schedule(11, &[], &context);
        // Starts and ends of a kind's episodes alternate. The last episode may be cut short.
        let times = fault_times(&faults);
        let durations = times.as_chunks().0.iter().map(|[from, until]| until - from);
        let complete_count = times.len() / 2 - 1;
        assert_matches_cdf(name, durations.take(complete_count).collect(), uniform_cdf(SECOND, 3 * SECOND));
        assert_matches_cdf(
            name,
            times[1..].as_chunks().0.iter().map(|[from, until]| until - from).collect(),
            exponential_cdf(2 * SECOND),
        );
    }
}

#[test]
fn instant_faults_follow_their_intervals() {
    for pattern in [Pattern::Wipe, Pattern::Corrupt(1)] {
        let times = fault_times(&nemesis_until(END_NS, vec![fault_kind(0, 5, pattern)]).schedule(3, &[], &plain_context(5)));
        assert_matches_cdf("intervals", times.windows(2).map(|pair| pair[1] - pair[0]).collect(), exponential_cdf(2 * SECOND));
    }
}

#[test]
fn churn_of_each_node_follows_its_distributions() {
    let faults = nemesis_until(END_NS, vec![fault_kind(0, 6, churn(Absence::Left))]).schedule(5, &[], &plain_context(6));
    let (mut up_durations, mut away_durations) = (Vec::new(), Vec::new());
    let mut last_changes: BTreeMap<u32, u64> = (0..6).map(|node| (node, 5 * SECOND)).collect();
    for entry in faults.iter().filter(|entry| entry.at.0 < END_NS) {
        let durations = if matches!(entry.fault, Fault::Leave(_)) { &mut up_durations } else { &mut away_durations };
        for node in entry.fault.affected_nodes().unwrap().iter() {
            durations.push(entry.at.0 - last_changes.insert(node.0, entry.at.0).unwrap());
        }
    }
    assert_matches_cdf("up", up_durations, exponential_cdf(10 * SECOND));
    assert_matches_cdf("away", away_durations, exponential_cdf(2 * SECOND));
}

#[test]
fn flapping_links_follow_their_distributions() {
    let down = uniform(50 * MILLISECOND, 90 * MILLISECOND);
    let pattern = Pattern::FlappingLink { down, up: uniform(10 * MILLISECOND, 20 * MILLISECOND) };
    // Episodes of 100 s at intervals of 10 s, so that few failures are cut short by the end of an episode.
    let flapping = periodic(10 * SECOND, 100 * SECOND, fault_kind(0, 5, pattern));
    let faults = nemesis_until(effort(END_NS / 50, END_NS), vec![flapping]).schedule(8, &[], &plain_context(5));
    let times = fault_times(&faults);
    let down_durations: Vec<u64> =
        times.as_chunks().0.iter().map(|[from, until]| until - from).filter(|down| *down >= 50 * MILLISECOND).collect();
    let cut_short_count = times.len() / 2 - down_durations.len();
    assert!(cut_short_count < effort(4, 200), "only the end of an episode may cut a failure short: {cut_short_count}");
    assert_matches_cdf("down", down_durations, uniform_cdf(50 * MILLISECOND, 90 * MILLISECOND));
    let up_durations = times[1..].as_chunks().0.iter().map(|[from, until]| until - from).filter(|up| *up < SECOND);
    assert_matches_cdf("up", up_durations.collect(), uniform_cdf(10 * MILLISECOND, 20 * MILLISECOND));
    // Each episode affects a single link.
    let mut pairs_by_episode: BTreeMap<u64, Vec<String>> = BTreeMap::new();
    for entry in &faults {
        if let Fault::Partition(_, partition) = &entry.fault {
            pairs_by_episode.entry((entry.at.0 - 5 * SECOND) / (110 * SECOND)).or_default().push(partition.to_string());
        }
    }
    assert!(
        pairs_by_episode.len() > effort(3, 150)
            && pairs_by_episode.values().all(|pairs| pairs.iter().all(|pair| *pair == pairs[0]))
    );
}

#[test]
fn crash_storms_follow_their_distributions() {
    let (gap, down) = (uniform(100 * MILLISECOND, 300 * MILLISECOND), uniform(10 * MILLISECOND, 700 * MILLISECOND));
    let storm_pattern = Pattern::CrashStorm { gap, down, tail: UnsyncedTail::Torn };
    let storm_kind = periodic(10 * SECOND, 20 * SECOND, fault_kind(0, 9, storm_pattern));
    let faults = nemesis_until(END_NS / 4, vec![storm_kind]).schedule(2, &[], &plain_context(9));
    let mut crash_times: BTreeMap<u32, u64> = BTreeMap::new();
    let (mut gaps, mut down_durations, mut last_crash, mut down_count_max) = (Vec::new(), Vec::new(), 0, 0);
    for entry in faults.iter().filter(|entry| entry.at.0 < END_NS / 4) {
        for node in entry.fault.affected_nodes().unwrap().iter() {
            if matches!(entry.fault, Fault::Crash(_, UnsyncedTail::Torn)) {
                gaps.push(entry.at.0 - last_crash);
                last_crash = entry.at.0;
                crash_times.insert(node.0, last_crash);
                down_count_max = down_count_max.max(crash_times.len());
            } else {
                down_durations.push(entry.at.0 - crash_times.remove(&node.0).unwrap());
            }
        }
    }
    assert!(down_count_max > 3, "several nodes must be down at once: {down_count_max}");
    gaps.retain(|gap| *gap < SECOND);
    assert_matches_cdf("gaps", gaps, uniform_cdf(100 * MILLISECOND, 300 * MILLISECOND));
    assert_matches_cdf("down", down_durations, uniform_cdf(10 * MILLISECOND, 700 * MILLISECOND));
}

#[test]
fn rolling_restarts_affect_each_node_once_in_order() {
    let rolling_pattern = Pattern::RollingRestart { gap: RandomDuration::constant(2 * SECOND), tail: UnsyncedTail::Lost };
    let rolling_kind = periodic(60 * SECOND, 500 * MILLISECOND, fault_kind(0, 5, rolling_pattern));
    let faults = nemesis_until(200 * SECOND, vec![rolling_kind]).schedule(1, &[], &plain_context(5));
    let lines: Vec<String> = faults.iter().map(|entry| format!("{} {}", entry.at.0 / MILLISECOND, entry.fault)).collect();
    let episode = |start_ms: u64| {
        (0..5).flat_map(move |node| {
            let crash_ms = start_ms + node * 2_500;
            [format!("{crash_ms} crash {{{node}}}"), format!("{} restart {{{node}}}", crash_ms + 500)]
        })
    };
    // The first episode starts 60 s after the nemesis does at 5 s, and the second 60 s after the last restart at 75.5 s.
    assert_eq!(lines, episode(65_000).chain(episode(135_500)).collect::<Vec<_>>());
}

#[test]
fn episodes_end_with_the_nemesis() {
    let long_pause = periodic(SECOND, END_NS, fault_kind(0, 3, Pattern::Pause));
    let faults = nemesis_until(30 * SECOND, vec![long_pause]).schedule(1, &[], &plain_context(3));
    assert_eq!(faults.iter().map(|entry| entry.at.0).collect::<Vec<_>>(), [6 * SECOND, 30 * SECOND]);
}
