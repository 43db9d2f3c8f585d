//! The numbers of seeds after which a check against a base looks at its comparisons, and the confidence that each look needs.

use crate::expect::{DEFAULT_LEVEL, RelativeBound, Rule};
use crate::methods::*;
use crate::plan::Plan;

/// The gate passes a change that misses a margin at most this often, and as rarely fails one that keeps them all.
pub const GATE_ERROR_RATE: f64 = 0.05;

const LOOKS: [u64; 5] = [20, 80, 320, 1_280, 5_120];
/// Fewer pairs of runs decide no comparison at 95 %.
const COMPARED_SEEDS_MIN: u64 = 6;

#[derive(Clone, Debug)]
pub struct Looks {
    /// In ascending order. The last is the limit.
    seeds: Vec<u64>,
    /// The gate may fail earlier, but passes only with so many seeds. 320 miss a change in 1 run of 50 in 0.16 % of the checks.
    pub passing_seeds: u64,
}

impl Looks {
    /// `limit` replaces that of the scenario. With `is_single`, the only look is at the limit.
    pub fn new(plan: &Plan, limit: Option<u64>, is_single: bool) -> Looks {
        let (passing_seeds, budget) = if plan.entry().capabilities.is_slow { (LOOKS[1], LOOKS[2]) } else { (LOOKS[2], LOOKS[4]) };
        let written = (!plan.additions().has_default_seeds).then_some(u64::from(plan.ci.seeds));
        let limit = limit.or(written.filter(|seeds| *seeds >= COMPARED_SEEDS_MIN)).unwrap_or(budget);
        let earlier = LOOKS.into_iter().filter(|seeds| *seeds < limit && !is_single);
        Looks { seeds: earlier.chain([limit]).collect(), passing_seeds: passing_seeds.min(limit) }
    }

    pub fn limit(&self) -> u64 {
        self.seeds[self.seeds.len() - 1]
    }

    /// The first look with more seeds, or else the limit.
    pub fn after(&self, seeds: u64) -> u64 {
        self.seeds.iter().copied().find(|look| *look > seeds).unwrap_or(self.limit())
    }

    /// Raises the confidence of a bound, so that all looks together err at most twice as often on one side as a single one did.
    pub(super) fn adjust(&self, bound: RelativeBound) -> RelativeBound {
        let level = 1.0 - (1.0 - bound.rule.level) / (self.seeds.len() as f64 / 2.0).max(1.0);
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
