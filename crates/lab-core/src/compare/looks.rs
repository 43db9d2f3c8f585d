//! The numbers of seeds after which a check against a base looks at its comparisons, and the confidence that each look needs.

use quorate_scenario::expect::{DEFAULT_LEVEL, RelativeBound, Rule};
use quorate_scenario::plan::Plan;
use std::ops::RangeInclusive;

/// The gate passes a change that misses a margin at most this often, and as rarely fails one that keeps them all.
pub const GATE_ERROR_RATE: f64 = 0.05;

/// The gate may fail after these numbers of seeds, before it may pass.
const EARLY_LOOKS: [u64; 2] = [20, 80];
/// The seeds from which it may pass, and its budget. 320 seeds miss a change in 1 run of 50 in 0.16 % of the checks.
const PASSING_SEEDS: RangeInclusive<u64> = 320..=5_120;
const PASSING_SEEDS_OF_PROGRAMS: RangeInclusive<u64> = 80..=320;
/// Fewer pairs of runs decide no comparison at 95 %.
const COMPARED_SEEDS_MIN: u64 = 6;

#[derive(Clone, Debug)]
pub struct Looks {
    /// In ascending order. The last is the limit.
    seeds: Vec<u64>,
    pub passing_seeds: u64,
}

impl Looks {
    /// `limit` replaces that of the scenario. With `is_single`, the only look is at the limit.
    pub fn new(plan: &Plan, limit: Option<u64>, is_single: bool) -> Looks {
        let usual = if plan.protocol.is_slow { PASSING_SEEDS_OF_PROGRAMS } else { PASSING_SEEDS };
        let written = (!plan.has_default_seeds).then_some(u64::from(plan.ci.seeds));
        let limit = limit.or(written.filter(|seeds| *seeds >= COMPARED_SEEDS_MIN)).unwrap_or(*usual.end());
        let doublings = std::iter::successors(Some(*usual.start()), |seeds| Some(2 * seeds));
        let all = EARLY_LOOKS.into_iter().filter(|seeds| seeds < usual.start()).chain(doublings);
        let earlier = all.take_while(|seeds| *seeds < limit && !is_single);
        Looks { seeds: earlier.chain([limit]).collect(), passing_seeds: limit.min(*usual.start()) }
    }

    pub fn limit(&self) -> u64 {
        self.seeds[self.seeds.len() - 1]
    }

    /// The first look with more seeds, or else the limit.
    pub fn after(&self, seeds: u64) -> u64 {
        self.seeds.iter().copied().find(|look| *look > seeds).unwrap_or(self.limit())
    }

    /// Raises the confidence of a bound, so that all looks together err at most twice as often on one side as a single one did. If a
    /// failure has a level of its own, only the looks at which the gate may pass count.
    pub(super) fn adjust(&self, bound: RelativeBound, has_level_of_failure: bool) -> RelativeBound {
        let count = self.seeds.iter().filter(|seeds| !has_level_of_failure || **seeds >= self.passing_seeds).count();
        let level = 1.0 - (1.0 - bound.rule.level) / (count as f64 / 2.0).max(1.0);
        RelativeBound { rule: Rule { level: libm::round(level * 1e9) / 1e9, ..bound.rule }, ..bound }
    }

    /// The confidence that a failure needs, if any of `count` comparisons fails the gate.
    pub(super) fn level_of_failure(&self, count: usize) -> f64 {
        (1.0 - 2.0 * GATE_ERROR_RATE / (self.seeds.len() * count.max(1)) as f64).max(DEFAULT_LEVEL)
    }
}

/// A change in a larger share of runs shows in at least one of so many seeds, except with the gate's error rate.
pub fn share_that_may_be_missed(seeds: u64) -> f64 {
    assert!(seeds > 0, "a gate compares at least one seed");
    1.0 - libm::pow(GATE_ERROR_RATE, 1.0 / seeds as f64)
}
