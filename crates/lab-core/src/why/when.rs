//! Finds out when a failure became inevitable. Branches the failing run at many moments, each time with several seeds, and counts
//! the branches that still fail. After an even grid of moments, bisection locates the steepest rises of that share.

use crate::shrink::{Failure, Recurrence};
use quorate_engine::collections::ChunkMap;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Branch;
use quorate_engine::time::{Nanos, Time};
use quorate_run::run::{RunFailure, Verify, judge_seed};
use quorate_scenario::plan::{Plan, branch_off};

const GRID_INTERVALS: u64 = 8;

/// The seeds of the experiment's branches begin here, above those that guided runs use.
const FIRST_SEED: u64 = 1 << 40;

/// The experiment of `quorate why --when`. The caller runs the branches of each moment that [`Inevitability::next_moment`] names.
#[derive(Clone, Debug)]
pub struct Inevitability {
    failure: Failure,
    pub(crate) plan: Plan,
    pub(crate) seed: u64,
    /// The failing run.
    pub(crate) outcome: Outcome,
    /// `None` if the failure is found only when the run has ended.
    pub(crate) violated_at: Option<Time>,
    final_check: Option<&'static str>,
    /// The last moment, at which the failure has happened.
    pub(crate) end: Time,
    /// All moments are multiples of this.
    step: Nanos,
    pub(crate) branch_count: u64,
    pub(crate) moments: ChunkMap<Time, Counts>,
}

/// What became of the branches of one moment. The rest held.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Counts {
    pub(crate) failed: u64,
    pub(crate) undecided: u64,
}

/// Two neighbouring moments, each with its number of failing branches.
pub(crate) type Interval = [(Time, u64); 2];

impl Inevitability {
    /// The most moments that the experiment tries.
    pub const MOMENTS_MAX: usize = 32;

    /// Prepares the experiment for a failing seed, with `branch_count` branches at each moment. `property` names the failing check
    /// or expectation, and defaults to the first failure.
    ///
    /// # Errors
    /// If the run cannot finish, if the property holds in it, or if `branch_count` is 0.
    pub fn new(plan: &Plan, seed: u64, property: Option<&str>, branch_count: u64) -> Result<Inevitability, RunFailure> {
        if branch_count == 0 {
            return Err(RunFailure::new("--seeds", "--when needs at least one branch at each moment; raise --seeds"));
        }
        let (failure, plan) = Failure::find(plan, seed, property)?;
        let outcome = judge_seed(&plan, seed, Verify::IfExpected)?.whole().clone();
        let expectation = plan.expectations.iter().find(|expectation| expectation.name == failure.property);
        let check = expectation.map_or(Some(failure.property.as_str()), |expectation| expectation.claim.check());
        let violation = outcome.violations.iter().find(|violation| Some(violation.broken.property) == check);
        let violated_at = violation.map(|violation| violation.at);
        // A branch precedes the events of its own instant.
        let last = (violated_at.unwrap_or(outcome.ended).0 + 1).min(outcome.end().0);
        // No later event undoes such a violation, so a branch ends with it.
        let final_check = violation.map(|violation| violation.broken.property);
        let step = 10_u64.pow(last.ilog10().saturating_sub(4));
        let end = Time(last.next_multiple_of(step));
        Ok(Inevitability {
            failure,
            plan,
            seed,
            outcome,
            violated_at,
            final_check,
            end,
            step,
            branch_count,
            moments: ChunkMap::new(),
        })
    }

    /// The moment to try next: first those of the grid, from the last to the first. `None` when the experiment is complete.
    pub fn next_moment(&self) -> Option<Time> {
        let steps = self.end.0 / self.step;
        let mut grid = (0..=GRID_INTERVALS).rev().map(|index| Time(steps * index / GRID_INTERVALS * self.step));
        grid.find(|at| !self.moments.contains_key(at)).or_else(|| {
            // A steep rise gets most of the moments, and a wide interval goes before an equally steep narrow one.
            let width = |[(from, _), (until, _)]: &Interval| until.since(*from) / self.step;
            let squared_rise = |[(_, before), (_, after)]: &Interval| before.abs_diff(*after).pow(2);
            // The variance of a count is at most a quarter of the number of branches.
            let exceeds_noise = |interval: &Interval| 4 * squared_rise(interval) > self.branch_count;
            let candidates = self.intervals().filter(|interval| width(interval) > 1 && exceeds_noise(interval));
            let interval = candidates.max_by_key(|interval| squared_rise(interval) * u64::from(width(interval).ilog2()))?;
            (self.moments.len() < Self::MOMENTS_MAX).then(|| interval[0].0 + width(&interval) / 2 * self.step)
        })
    }

    /// Runs the branch with this index at a moment.
    pub fn recurrence(&self, at: Time, index: u64) -> Recurrence {
        let mut plan = self.plan.clone();
        plan.set_branches(branch_off(self.plan.branches(), Branch::new(at, FIRST_SEED + index)));
        plan.settings.final_check = self.final_check;
        self.failure.recurrence(&plan, self.seed)
    }

    /// Adds the results of all branches of a moment.
    pub fn add_moment(&mut self, at: Time, results: &[Recurrence]) {
        let count = |wanted: Recurrence| results.iter().filter(|result| **result == wanted).count() as u64;
        let failed = count(Recurrence::Fails);
        self.moments.insert(at, Counts { failed, undecided: results.len() as u64 - failed - count(Recurrence::Holds) });
    }

    pub(crate) fn property(&self) -> &str {
        &self.failure.property
    }

    fn intervals(&self) -> impl Iterator<Item = Interval> + '_ {
        let failures = self.moments.iter().map(|(at, counts)| (*at, counts.failed));
        failures.clone().zip(failures.skip(1)).map(Interval::from)
    }

    /// The earliest moment from which on every branch failed.
    pub(crate) fn inevitable_from(&self) -> Option<Time> {
        self.moments.iter().rev().take_while(|(_, counts)| counts.failed == self.branch_count).last().map(|(at, _)| *at)
    }

    /// The neighbouring moments between which the number of failing branches grows most.
    pub(crate) fn largest_rise(&self) -> Option<Interval> {
        self.intervals().filter(|[(_, before), (_, after)]| after > before).max_by_key(|[(_, before), (_, after)]| after - before)
    }

    /// A short period around the largest rise, for a diagram.
    pub fn decisive_period(&self) -> Option<(Time, Time)> {
        let [(from, _), (until, _)] = self.largest_rise()?;
        let margin = self.end.0 / self.step / 50 * self.step;
        Some((Time(from.0.saturating_sub(margin)), until + margin))
    }
}
