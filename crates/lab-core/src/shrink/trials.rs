//! The shrinker's search state: tries candidate changes to a failing scenario, and keeps those that preserve the failure.

use super::Shrunk;
use super::cause::Cause;
use quorate_engine::collections::ChunkSet;
use quorate_engine::wire::Wire;
use quorate_run::schedule::rebuild;
use quorate_scenario::plan::Plan;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// The most parts into which delta debugging splits a list if the failure is a missed bound.
const CHUNKS_FOR_BOUND_MAX: usize = 64;

/// Returns the lowest index in `0..count` that satisfies a predicate. Implementations may evaluate the predicate in parallel.
pub type FindFirst<'a> = dyn Fn(u64, &(dyn Fn(u64) -> bool + Sync)) -> Option<u64> + 'a;

/// The sequential implementation of [`FindFirst`].
pub fn find_in_order(count: u64, predicate: &(dyn Fn(u64) -> bool + Sync)) -> Option<u64> {
    (0..count).find(|index| predicate(*index))
}

/// The smallest failing scenario found so far, and the budget for improving on it.
pub(super) struct Shrinker<'a> {
    pub(super) plan: Plan,
    pub(super) cause: &'a Cause,
    /// If set, the planned reads must begin at most this long after the last update.
    pub(super) read_gap_max: Option<u64>,
    /// Once this is true, the budget is spent.
    pub(super) stop: Option<&'a AtomicBool>,
    /// Number of runs used so far.
    runs: u64,
    runs_max: u64,
    find_first: &'a FindFirst<'a>,
    on_progress: &'a dyn Fn(&Shrunk),
    /// The `(scenario digest, number of seeds)` of each candidate tried so far, so that no candidate is run twice.
    already_tried: ChunkSet<(u64, u64)>,
}

impl<'a> Shrinker<'a> {
    pub(super) fn new(
        plan: Plan,
        cause: &'a Cause,
        runs_max: u64,
        find_first: &'a FindFirst<'a>,
        on_progress: &'a dyn Fn(&Shrunk),
    ) -> Shrinker<'a> {
        let shrinker = Shrinker {
            plan,
            cause,
            read_gap_max: None,
            stop: None,
            runs: 0,
            runs_max,
            find_first,
            on_progress,
            already_tried: ChunkSet::new(),
        };
        on_progress(&shrinker.to_shrunk());
        shrinker
    }

    pub(super) fn finish(mut self) -> Shrunk {
        self.lengthen_for_controls();
        self.lengthen_for_deliveries();
        self.to_shrunk()
    }

    fn to_shrunk(&self) -> Shrunk {
        Shrunk { plan: self.plan.clone(), property: self.cause.failure.property.clone(), runs: self.runs }
    }

    fn adopt(&mut self, plan: Plan) {
        self.plan = plan;
        (self.on_progress)(&self.to_shrunk());
    }

    fn spend(&mut self, runs: u64) {
        self.runs += runs;
        if self.stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            self.runs_max = self.runs;
        }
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
        if candidate == self.plan || !self.cause.admits(&candidate) {
            return false;
        }
        if self.read_gap_max.is_some_and(|gap| super::programs::read_gap(&candidate) > gap) {
            return false;
        }
        let seed_count = seed_count.min(self.runs_max.saturating_sub(self.runs));
        let digest = candidate.to_json().to_string().wire_digest();
        if seed_count == 0 || !self.already_tried.insert((digest, seed_count)) {
            return false;
        }
        let seed_of = |index: u64| if index == 0 { candidate.seed } else { index };
        let cause = self.cause;
        let found = (self.find_first)(seed_count, &|index| cause.explains(&candidate, seed_of(index)));
        self.spend(found.map_or(seed_count, |index| index + 1));
        let Some(index) = found else { return false };
        let seed = seed_of(index);
        self.adopt(Plan { seed, ..candidate });
        true
    }

    /// Like [`Shrinker::try_change`] with the current seed, for a last step that is due even if the budget is spent.
    pub(super) fn try_last_change(&mut self, change: impl FnOnce(&mut Plan)) -> bool {
        self.runs_max = self.runs_max.max(self.runs + 1);
        self.try_change(1, change)
    }

    /// Returns the first of `seeds` with which the property fails.
    pub(super) fn find_seed(&mut self, plan: &Plan, seeds: Range<u64>) -> Option<u64> {
        let count = (seeds.end - seeds.start).min(self.runs_max.saturating_sub(self.runs));
        let cause = self.cause;
        let found = (self.find_first)(count, &|index| cause.explains(plan, seeds.start + index));
        self.spend(found.map_or(count, |index| index + 1));
        found.map(|index| seeds.start + index)
    }

    /// Adopts the first of `scenario(0)` to `scenario(count - 1)` in which the property fails. Returns whether one was found.
    pub(super) fn try_scenarios(&mut self, count: u64, scenario: &(dyn Fn(u64) -> Plan + Sync)) -> bool {
        let count = count.min(self.runs_max.saturating_sub(self.runs));
        let cause = self.cause;
        let predicate =
            |index: u64| rebuild(&scenario(index)).is_ok_and(|plan| cause.admits(&plan) && cause.explains(&plan, plan.seed));
        let found = (self.find_first)(count, &predicate);
        self.spend(found.map_or(count, |index| index + 1));
        let Some(plan) = found.and_then(|index| rebuild(&scenario(index)).ok()) else { return false };
        self.adopt(plan);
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
            // A bound that needs hundreds of items is no clearer with a few less, and each attempt runs them all.
            if self.cause.failure.is_bound && count(&self.plan) > CHUNKS_FOR_BOUND_MAX * chunk_size {
                break;
            }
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
