//! The shrinker's search state: tries candidate changes to a failing scenario, and keeps those that preserve the failure.

use super::{Shrunk, property_fails};
use crate::plan::Plan;
use crate::run::{ReportDetail, Verify, run_seed_with_detail};
use crate::schedule::rebuild;
use crate::text::RIGHT_VARIANT;
use quorate_engine::wire::Wire;
use std::collections::BTreeSet;
use std::ops::Range;

/// Returns the lowest index in `0..count` that satisfies a predicate. Implementations may evaluate the predicate in parallel.
pub type FindFirst<'a> = dyn Fn(u64, &(dyn Fn(u64) -> bool + Sync)) -> Option<u64> + 'a;

/// The sequential implementation of [`FindFirst`].
pub fn find_in_order(count: u64, predicate: &(dyn Fn(u64) -> bool + Sync)) -> Option<u64> {
    (0..count).find(|index| predicate(*index))
}

/// The smallest failing scenario found so far, and the budget for improving on it.
pub(super) struct Shrinker<'a> {
    pub(super) plan: Plan,
    /// The name of the check or expectation that must keep failing.
    pub(super) property: String,
    /// Number of runs used so far.
    runs: u64,
    runs_max: u64,
    find_first: &'a FindFirst<'a>,
    /// The `(scenario digest, number of seeds)` of each candidate tried so far, so that no candidate is run twice.
    already_tried: BTreeSet<(u64, u64)>,
}

impl<'a> Shrinker<'a> {
    pub(super) fn new(plan: Plan, property: String, runs_max: u64, find_first: &'a FindFirst<'a>) -> Shrinker<'a> {
        Shrinker { plan, property, runs: 0, runs_max, find_first, already_tried: BTreeSet::new() }
    }

    pub(super) fn finish(self) -> Shrunk {
        Shrunk { plan: self.plan, property: self.property, runs: self.runs }
    }

    pub(super) fn has_budget(&self) -> bool {
        self.runs < self.runs_max
    }

    /// Applies `change` and keeps the result if the property still fails with one of `seed_count` seeds, starting with the current
    /// seed. Returns whether the change was kept.
    pub(super) fn try_change(&mut self, seed_count: u64, change: impl FnOnce(&mut Plan)) -> bool {
        let mut candidate = self.plan.clone();
        change(&mut candidate);
        if candidate == self.plan {
            return false;
        }
        // A change may make the scenario invalid, for example by leaving a restart without its crash.
        let Ok(candidate) = rebuild(&candidate) else { return false };
        let seed_count = seed_count.min(self.runs_max.saturating_sub(self.runs));
        let digest = candidate.to_json().to_string().wire_digest();
        if seed_count == 0 || !self.already_tried.insert((digest, seed_count)) {
            return false;
        }
        let seed_of = |index: u64| if index == 0 { candidate.seed } else { index };
        let property = &self.property;
        let found = (self.find_first)(seed_count, &|index| reproduces_failure(&candidate, seed_of(index), property));
        self.runs += found.map_or(seed_count, |index| index + 1);
        let Some(index) = found else { return false };
        let seed = seed_of(index);
        self.plan = Plan { seed, ..candidate };
        true
    }

    /// Returns the first of `seeds` with which the property fails.
    pub(super) fn find_seed(&mut self, plan: &Plan, seeds: Range<u64>) -> Option<u64> {
        let count = (seeds.end - seeds.start).min(self.runs_max.saturating_sub(self.runs));
        let property = &self.property;
        let found = (self.find_first)(count, &|index| reproduces_failure(plan, seeds.start + index, property));
        self.runs += found.map_or(count, |index| index + 1);
        found.map(|index| seeds.start + index)
    }

    /// Adopts the first of `scenario(0)` to `scenario(count - 1)` in which the property fails. Returns whether one was found.
    pub(super) fn try_scenarios(&mut self, count: u64, scenario: &(dyn Fn(u64) -> Plan + Sync)) -> bool {
        let count = count.min(self.runs_max.saturating_sub(self.runs));
        let property = &self.property;
        let predicate = |index: u64| rebuild(&scenario(index)).is_ok_and(|plan| reproduces_failure(&plan, plan.seed, property));
        let found = (self.find_first)(count, &predicate);
        self.runs += found.map_or(count, |index| index + 1);
        let Some(plan) = found.and_then(|index| rebuild(&scenario(index)).ok()) else { return false };
        self.plan = plan;
        true
    }

    /// Delta debugging: tries to remove all items, then chunks of half the size, down to single items (after A. Zeller and R.
    /// Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", IEEE TSE 28(2), 2002). Returns whether any were removed.
    pub(super) fn remove_items(
        &mut self,
        seed_count: u64,
        count: impl Fn(&Plan) -> usize,
        remove: impl Fn(&mut Plan, Range<usize>),
    ) -> bool {
        let mut has_changed = false;
        let mut chunk_size = count(&self.plan);
        while chunk_size > 0 {
            let mut start = 0;
            while start < count(&self.plan) && self.has_budget() {
                let range = start..(start + chunk_size).min(count(&self.plan));
                if self.try_change(seed_count, |plan| remove(plan, range)) {
                    has_changed = true;
                } else {
                    start += chunk_size;
                }
            }
            // Halve the chunk size, rounding up; after single items it becomes 0.
            chunk_size = chunk_size.min(count(&self.plan)).div_ceil(2).min(chunk_size - 1);
        }
        has_changed
    }
}

/// Whether the run reproduces the failure. If the plan's variant has a deliberate bug, the correct protocol must pass.
/// Otherwise the shrinker could settle on a run that fails merely because it ends before the replicas can agree.
fn reproduces_failure(plan: &Plan, seed: u64, property: &str) -> bool {
    fails_in(plan, seed, property)
        && (plan.variant == RIGHT_VARIANT || !fails_in(&Plan { variant: RIGHT_VARIANT, ..plan.clone() }, seed, property))
}

/// Whether the check or expectation named `property` fails in the run with this seed.
pub(crate) fn fails_in(plan: &Plan, seed: u64, property: &str) -> bool {
    run_seed_with_detail(plan, seed, Verify::IfExpected, ReportDetail::Metrics)
        .is_ok_and(|report| property_fails(&report, property))
}
