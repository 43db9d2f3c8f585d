//! Tests the swarm mode of the nemesis: it disables each fault kind in half of all runs, and otherwise scales the kind's
//! intervals by one of five factors.

use super::common::{fault_kind, nemesis_until, plain_context};
use quorate_effort::effort;
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{FaultKind, Nemesis, Pattern};
use quorate_engine::time::SECOND;
use std::collections::BTreeMap;

/// The two-sided critical z value at significance level 1e-6.
const Z_CRITICAL: f64 = 4.9;

fn assert_frequency(subject: &str, count: u32, total: u32, probability: f64) {
    let (mean, deviation) = (f64::from(total) * probability, (f64::from(total) * probability * (1.0 - probability)).sqrt());
    assert!((f64::from(count) - mean).abs() <= Z_CRITICAL * deviation, "{subject}: {count} of {total} instead of {mean}");
}

#[test]
fn kinds_are_disabled_independently_and_have_five_rates() {
    // The base interval is a constant 4 s, so the number of wipes reveals the factor by which the swarm scaled it.
    let wipe = |number| FaultKind { interval: RandomDuration::constant(4 * SECOND), ..fault_kind(number, 3, Pattern::Wipe) };
    let swarm = Nemesis { swarm: true, ..nemesis_until(105 * SECOND, vec![wipe(0), wipe(1), wipe(2)]) };
    let run_count: u32 = effort(400, 8_000);
    let (mut disabled_counts, mut both_disabled_count, mut runs_by_fault_count) = ([0; 3], 0, BTreeMap::new());
    for seed in 0..run_count {
        let count_faults = |index: usize| {
            let single_kind = Nemesis { kinds: vec![swarm.kinds[index].clone()], ..swarm.clone() };
            single_kind.schedule(u64::from(seed), &[], &plain_context(3)).len()
        };
        let fault_counts = [count_faults(0), count_faults(1), count_faults(2)];
        for (disabled_count, count) in disabled_counts.iter_mut().zip(fault_counts) {
            *disabled_count += u32::from(count == 0);
            *runs_by_fault_count.entry(count).or_insert(0) += 1;
        }
        both_disabled_count += u32::from(fault_counts[0] == 0 && fault_counts[2] == 0);
    }
    for disabled_count in disabled_counts {
        assert_frequency("disabled", disabled_count, run_count, 0.5);
    }
    assert_frequency("both disabled", both_disabled_count, run_count, 0.25);
    // The intervals are 1, 2, 4, 8 or 16 s, within 100 s.
    assert_eq!(runs_by_fault_count.keys().copied().collect::<Vec<_>>(), [0, 6, 12, 24, 49, 99]);
    for (count, runs) in runs_by_fault_count.into_iter().filter(|(count, _)| *count > 0) {
        assert_frequency(&format!("{count} faults"), runs, 3 * run_count, 0.1);
    }
}
