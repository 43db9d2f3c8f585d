//! Checks strong eventual consistency after every step (Shapiro, Preguiça, Baquero and Zawirski, "Conflict-free replicated data
//! types", SSS 2011, definition 2.2):
//!
//! - **strong convergence**: replicas that have delivered the same updates have the same state immediately
//!   ([`ConvergenceMonitor::record_state`]);
//! - **eventual delivery**: all live replicas eventually deliver every acknowledged update, and every update that a correct
//!   replica delivered ([`ConvergenceMonitor::judge`]);
//! - **valid outcome**: the data type allows the final state ([`judge_outcome`]), since replicas can agree on a wrong state.
//!
//! A set of delivered updates is identified by the sum of their 128-bit hashes, so a delivery takes logarithmic time and a
//! comparison is one lookup. Two different sets with the same sum would count as equal, which is expected once in about 2^64
//! sets. The caller must report a delivery before the state that reflects it. Whether a state reflects its updates is checked
//! only by comparison with other replicas and by the outcome.

use crate::verdict::Verdict;
use crate::wording::{list_first, pluralize};
use quorate_collections::{ChunkMap, ChunkSet};
use std::fmt::Display;

/// Checks the deliveries and states that replicas report. Stores each replica's delivered updates, and one digest for each
/// distinct set of updates.
#[derive(Clone, Debug, Default)]
pub struct ConvergenceMonitor {
    delivered: ChunkMap<u32, DeliveredSet>,
    /// The first state observed for each set of updates, keyed by [`DeliveredSet::sum`].
    states: ChunkMap<u128, ObservedState>,
    steps: u64,
    violation: Option<String>,
}

/// The updates that a replica has delivered, and the sum of their hashes.
#[derive(Clone, Debug, Default)]
struct DeliveredSet {
    updates: ChunkSet<u64>,
    sum: u128,
}

/// The digest of a replica's state. `step` is the 1-based number of the observation.
#[derive(Clone, Copy, Debug)]
struct ObservedState {
    digest: u128,
    replica: u32,
    step: u64,
}

impl ConvergenceMonitor {
    /// Records that a replica delivered an update. This is idempotent.
    pub fn record_delivery(&mut self, replica: u32, update: u64) {
        let delivered = self.delivered.entry(replica).or_default();
        if delivered.updates.insert(update) {
            delivered.sum = delivered.sum.wrapping_add(hash(update));
        }
    }

    /// Records that a replica restarted and recovered only `updates`, for example from its disk.
    pub fn record_restart(&mut self, replica: u32, updates: impl IntoIterator<Item = u64>) {
        self.delivered.remove(&replica);
        self.delivered.entry(replica).or_default();
        updates.into_iter().for_each(|update| self.record_delivery(replica, update));
    }

    /// Records the digest of a replica's state. Returns `false` only for the first violation; later violations are ignored.
    pub fn record_state(&mut self, replica: u32, digest: u128) -> bool {
        self.steps += 1;
        if self.violation.is_some() {
            return true;
        }
        let delivered = self.delivered.entry(replica).or_default();
        let current = ObservedState { digest, replica, step: self.steps };
        let first_observed = *self.states.entry(delivered.sum).or_insert(current);
        if first_observed.digest == digest {
            return true;
        }
        let updates = pluralize(delivered.updates.len() as u64, "update");
        self.violation = Some(if first_observed.replica == replica {
            format!(
                "the state of n{replica} changed between steps {} and {}, although it had delivered the same {updates}",
                first_observed.step, self.steps
            )
        } else {
            format!(
                "n{replica} at step {} and n{} at step {} had delivered the same {updates}, but their states differ",
                self.steps, first_observed.replica, first_observed.step
            )
        });
        false
    }

    /// The number of states recorded.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    /// Checks that replicas with equal updates always had equal states. If the replicas had time to converge (`settled`), also
    /// checks that each `live` replica delivered every acknowledged update, and every update that another live replica delivered.
    pub fn judge(&self, live: &[u32], acknowledged: &[u64], settled: bool) -> Verdict {
        if let Some(text) = &self.violation {
            return Verdict::Violation(text.clone());
        }
        if self.steps == 0 {
            return Verdict::Unknown("no state was observed".to_string());
        }
        if !settled {
            return Verdict::Unknown("all states agreed, but the replicas had not settled at the end".to_string());
        }
        let no_updates = ChunkSet::new();
        let updates_of = |replica: &u32| self.delivered.get(replica).map_or(&no_updates, |delivered| &delivered.updates);
        let acknowledged: ChunkSet<u64> = acknowledged.iter().copied().collect();
        let required: ChunkSet<u64> = live.iter().flat_map(updates_of).copied().chain(acknowledged.iter().copied()).collect();
        for replica in live {
            let missing: Vec<u64> = required.difference(updates_of(replica)).copied().collect();
            let lost: Vec<u64> = missing.iter().copied().filter(|update| acknowledged.contains(update)).collect();
            if !lost.is_empty() {
                let lost = list_updates(&lost);
                return Verdict::Violation(format!("n{replica} never delivered the acknowledged {lost}"));
            }
            if !missing.is_empty() {
                let missing = list_updates(&missing);
                return Verdict::Violation(format!("n{replica} never delivered {missing}, which other replicas did"));
            }
        }
        Verdict::Ok
    }
}

/// The final value of a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinalValue<V> {
    pub replica: u32,
    pub value: V,
}

/// Checks that all replicas have the same final value and that `allowed` accepts it. The allowed values depend on the data type;
/// they may be, for example, the results of all causal orders of the updates.
pub fn judge_outcome<V: Eq + Display>(outcomes: &[FinalValue<V>], allowed: impl Fn(&V) -> bool, settled: bool) -> Verdict {
    let Some(first_outcome) = outcomes.first() else {
        return Verdict::Unknown("no replica was up at the end".to_string());
    };
    if !settled {
        return Verdict::Unknown("the replicas had not settled at the end".to_string());
    }
    if let Some(different) = outcomes.iter().find(|other| other.value != first_outcome.value) {
        return Verdict::Violation(format!(
            "n{} ended with {}, but n{} with {}",
            first_outcome.replica, first_outcome.value, different.replica, different.value
        ));
    }
    if allowed(&first_outcome.value) {
        return Verdict::Ok;
    }
    let count = outcomes.len();
    Verdict::Violation(format!(
        "all {count} replicas ended with {}, which no order of the updates can produce",
        first_outcome.value
    ))
}

fn list_updates(updates: &[u64]) -> String {
    list_first(updates, |update| format!("update {update}"))
}

/// Hashes an update: two rounds of splitmix64 with different seeds.
fn hash(update: u64) -> u128 {
    let mix = |start: u64| {
        let word = update.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(start);
        let word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        word ^ word >> 31
    };
    u128::from(mix(0x6a09_e667_f3bc_c908)) << 64 | u128::from(mix(0xbb67_ae85_84ca_a73b))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, SETTLED, UNSETTLED, assert_verdict, test_many_seeds};

    /// Parses observations: `a+1` means that replica a delivers update 1, `a=7` that it has state 7, `a!12` that it restarts with
    /// updates 1 and 2.
    fn monitor(text: &str) -> ConvergenceMonitor {
        let mut monitor = ConvergenceMonitor::default();
        for word in text.split_whitespace() {
            let replica = u32::from(word.as_bytes()[0] - b'a');
            let digits = word[2..].bytes().map(|digit| u64::from(digit - b'0'));
            match word.as_bytes()[1] {
                b'+' => digits.for_each(|update| monitor.record_delivery(replica, update)),
                b'=' => drop(monitor.record_state(replica, digits.sum::<u64>().into())),
                _ => monitor.record_restart(replica, digits),
            }
        }
        monitor
    }

    fn check(text: &str, acknowledged: &[u64], settled: bool, expected: &str) {
        assert_verdict(&monitor(text).judge(&[0, 1], acknowledged, settled), expected);
    }

    #[test]
    fn converging_replicas_pass() {
        check("", &[], SETTLED, "unknown: no state was observed");
        check("a=0 b=0 a+1 a=5 b+2 b=6 a+2 a=9 b+1 b=9 b+1 b=9", &[1, 2], SETTLED, "ok");
        check("a=0 a+1 a=5 b=0", &[1], UNSETTLED, "unknown: all states agreed");
        check("a+12 a=3 a! a=0 b=0 a+1 a=1 b+1 b=1", &[], SETTLED, "ok");
        check("a+12 a=3 b+12 b=3 a!12 a=3", &[1, 2], SETTLED, "ok");
    }

    #[test]
    fn divergence_and_missing_deliveries_are_violations() {
        let expected = "violation: n1 at step 2 and n0 at step 1 had delivered the same 1 update, but their states differ";
        check("a+1 a=5 b+1 b=6", &[], UNSETTLED, expected);
        // The replicas agree in the end, but not in between.
        check("a+12 a=5 b+21 b=6 a+3 a=7 b+3 b=7", &[], SETTLED, "violation: n1 at step 2");
        // A repeated delivery changed the state.
        let expected = "violation: the state of n0 changed between steps 1 and 2, although it had delivered the same 1 update";
        check("a+1 a=5 a+1 a=6", &[], UNSETTLED, expected);
        check("a+1 a=5 b=0", &[1], SETTLED, "violation: n1 never delivered the acknowledged update 1");
        check("a+1 a=5 b=0", &[], SETTLED, "violation: n1 never delivered update 1, which other replicas did");
        let expected =
            "violation: n0 never delivered the acknowledged update 1, update 2, update 3, update 4, update 5 and 1 more";
        check("a=0 b=0", &[1, 2, 3, 4, 5, 6], SETTLED, expected);
        check("a+1 a=5 b+1 b=5 b! b=0", &[1], SETTLED, "violation: n1 never delivered the acknowledged update 1");
    }

    #[test]
    fn wrong_outcomes_are_violations() {
        let check = |values: &[i64], settled: bool, expected: &str| {
            let outcomes: Vec<FinalValue<i64>> =
                values.iter().zip(0..).map(|(&value, replica)| FinalValue { replica, value }).collect();
            assert_verdict(&judge_outcome(&outcomes, |value| [3, 5].contains(value), settled), expected);
        };
        check(&[3, 3], SETTLED, "ok");
        check(&[3, 5], SETTLED, "violation: n0 ended with 3, but n1 with 5");
        check(&[4, 4], SETTLED, "violation: all 2 replicas ended with 4, which no order");
        check(&[4, 5], UNSETTLED, "unknown");
        check(&[], SETTLED, "unknown");
    }

    /// Returns the number of inconsistent and of consistent runs.
    fn compare_with_all_pairs(seeds: std::ops::Range<u64>) -> [u64; 2] {
        let mut counts = [0; 2];
        for seed in seeds {
            let mut random = Random::new(seed);
            let is_faulty = random.one_in(2);
            let (mut monitor, mut delivered_sets) = (ConvergenceMonitor::default(), [const { ChunkSet::new() }; 3]);
            let mut observed_states: Vec<(ChunkSet<u64>, u128)> = Vec::new();
            let mut is_consistent = true;
            for _ in 0..30 {
                let replica = random.below(3) as usize;
                if random.one_in(20) {
                    delivered_sets[replica].pop_last();
                    monitor.record_restart(replica as u32, delivered_sets[replica].iter().copied());
                } else {
                    let update = random.below(4);
                    delivered_sets[replica].insert(update);
                    monitor.record_delivery(replica as u32, update);
                }
                let digest = delivered_sets[replica].iter().map(|update| 1u128 << update).sum::<u128>()
                    + u128::from(is_faulty && random.one_in(60)) * 100;
                let agrees_with_earlier =
                    observed_states.iter().all(|(set, other)| *set != delivered_sets[replica] || *other == digest);
                observed_states.push((delivered_sets[replica].clone(), digest));
                assert_eq!(monitor.record_state(replica as u32, digest), agrees_with_earlier || !is_consistent, "seed {seed}");
                is_consistent &= agrees_with_earlier;
            }
            assert_eq!(matches!(monitor.judge(&[], &[], UNSETTLED), Verdict::Violation(_)), !is_consistent, "seed {seed}");
            let union: ChunkSet<u64> = delivered_sets.iter().flatten().copied().collect();
            let acknowledged: Vec<u64> = union.iter().copied().filter(|_| random.one_in(3)).collect();
            let all_delivered = delivered_sets.iter().all(|set| *set == union);
            assert_eq!(
                monitor.judge(&[0, 1, 2], &acknowledged, SETTLED) == Verdict::Ok,
                is_consistent && all_delivered,
                "seed {seed}"
            );
            counts[usize::from(is_consistent)] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_all_pairs, each_count_above 300);
}
