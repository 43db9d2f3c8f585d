//! Sequential testing: collects runs in seed order until every expectation is decided or the budget is spent. The report covers
//! exactly those runs, so it does not depend on how far parallel workers had run ahead.

use super::RunSummary;
use super::hangs::is_fatal_hang;
use crate::judge::has_only_rate_expectations;
use crate::value::RunRow;
use quorate_harness::hosted::PYTHON_CONDUCT;
use quorate_harness::judge::Status;
use quorate_scenario::expect::checks::NO_STORM;
use quorate_scenario::expect::{DEFAULT_SEEDS_MAX, RunResults, SequentialTest, StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;

/// A statistic that is close to its bound gets up to this many times the default number of seeds.
const EXTENSION_FACTOR_MAX: u64 = 16;

/// Decides when a plan has had enough runs. It keeps no results.
#[derive(Debug)]
pub struct StoppingTest<'p> {
    plan: &'p Plan,
    tests: Vec<SequentialTest<'p>>,
    runs: u64,
    budget: u64,
    /// Disables early stopping: the whole budget is run and then tested once.
    is_fixed_sample: bool,
    /// One certain failure decides the points.
    has_lost_points: bool,
    /// A hang ends even a fixed sample, because each further one would take its whole time limit.
    has_hung: bool,
    /// After a storm, the scenario cannot hold, and each further storm would take long.
    has_storm: bool,
}

impl<'p> StoppingTest<'p> {
    /// `budget` is the maximum number of runs, at least 1. `is_fixed_sample` disables early stopping.
    pub fn new(plan: &'p Plan, budget: u64, is_fixed_sample: bool) -> StoppingTest<'p> {
        let tests = plan.expectations.iter().map(|expectation| SequentialTest::new(expectation, budget)).collect();
        StoppingTest { plan, tests, runs: 0, budget, is_fixed_sample, has_hung: false, has_lost_points: false, has_storm: false }
    }

    /// The maximum number of runs.
    pub fn budget(&self) -> u64 {
        self.budget
    }

    /// Whether no more runs are needed.
    pub fn is_decided(&self) -> bool {
        // If every expectation is certain to hold, the verdict rests on the checks, which any later run can violate.
        let rests_on_checks = self.tests.iter().all(|test| test.final_verdict() == Some(VerdictStatus::Held));
        let may_stop_early = !self.is_fixed_sample && !rests_on_checks;
        self.runs >= self.budget
            || may_stop_early && self.tests.iter().all(SequentialTest::can_stop)
            || self.has_lost_points
            || self.has_storm
            || self.has_hung
    }

    /// Doubles the budget if its runs have not failed, but a statistic is close to its bound. Returns whether it did. The caller must
    /// have left the number of seeds to the scenario.
    pub fn extend_if_close(&mut self, report: &RunSummary<'_>) -> bool {
        let plan = report.plan;
        let limit = (u64::from(plan.ci.seeds) * EXTENSION_FACTOR_MAX).min(DEFAULT_SEEDS_MAX.into());
        let may_extend = plan.has_default_seeds && self.runs == self.budget && self.budget < limit;
        let is_close = report.expectations().any(|(expectation, verdict)| expectation.is_close(verdict));
        if !may_extend || !is_close || report.verdict == VerdictStatus::Failed {
            return false;
        }
        self.budget = limit.min(2 * self.budget);
        self.tests.iter_mut().for_each(|test| test.extend(self.budget));
        true
    }

    /// Adds the run of the next seed.
    pub fn add_run(&mut self, run: &RunRow) {
        self.tests.iter_mut().for_each(|test| test.add_run(run));
        self.runs += 1;
        self.has_storm |= !self.is_fixed_sample && run.check(NO_STORM).is_some();
        self.has_hung |= is_fatal_hang(self.plan, run);
        if self.plan.points > 0 && !self.is_fixed_sample {
            self.has_lost_points |= self.tests.iter().any(SequentialTest::has_failed_for_good)
                || PYTHON_CONDUCT.iter().any(|check| run.checks.has(check.name, Status::Violated));
        }
    }

    /// The rule by which the runs must be summarised. The whole budget is judged as a fixed sample, like `quorate run --seeds`.
    pub fn rule(&self) -> StoppingRule {
        // After a hang, the remaining seeds could still have changed the verdict on a statistic.
        if self.is_fixed_sample || self.runs >= self.budget || self.has_hung {
            StoppingRule::FixedSample
        } else {
            StoppingRule::Sequential { budget: self.budget }
        }
    }

    /// Whether all runs of the budget fail the plan, whatever follows `last_run`, which was added last.
    pub fn has_failed_for_good(&self, last_run: &RunRow) -> bool {
        let mut violations = last_run.checks.violations();
        violations.any(|finding| !has_only_rate_expectations(&self.plan.expectations, finding.check))
            || self.tests.iter().any(SequentialTest::has_failed_for_good)
    }
}
