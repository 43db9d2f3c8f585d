//! Sequential testing: collects runs in seed order until every expectation is decided or the budget is spent. The report covers
//! exactly those runs, so it does not depend on how far parallel workers had run ahead.

use super::{MultiRunReport, SeedResult, summarise};
use crate::expect::{SequentialTest, StoppingRule};
use crate::plan::Plan;

/// The runs so far, and the state of the test for each expectation.
#[derive(Debug)]
pub struct SequentialRuns<'p> {
    plan: &'p Plan,
    tests: Vec<SequentialTest<'p>>,
    runs: Vec<SeedResult>,
    budget: u64,
    /// Disables early stopping: the whole budget is run and then tested once.
    is_fixed_sample: bool,
}

impl<'p> SequentialRuns<'p> {
    /// `budget` is the maximum number of runs, at least 1. `is_fixed_sample` disables early stopping.
    pub fn new(plan: &'p Plan, budget: u64, is_fixed_sample: bool) -> SequentialRuns<'p> {
        let tests = plan.expectations.iter().map(|expectation| SequentialTest::new(expectation, budget)).collect();
        SequentialRuns { plan, tests, runs: Vec::new(), budget, is_fixed_sample }
    }

    /// Whether no more runs are needed.
    pub fn is_decided(&self) -> bool {
        let has_spent_budget = self.runs.len() as u64 >= self.budget;
        // A scenario without expectations has only checks, which get the whole budget.
        let may_stop_early = !self.is_fixed_sample && !self.tests.is_empty();
        has_spent_budget || may_stop_early && self.tests.iter().all(SequentialTest::is_decided)
    }

    /// Adds the run of the next seed.
    pub fn add_run(&mut self, run: SeedResult) {
        self.tests.iter_mut().for_each(|test| test.add_run(&run));
        self.runs.push(run);
    }

    /// Summarises the runs.
    ///
    /// # Panics
    /// If there are no runs.
    pub fn finish(self) -> (MultiRunReport<'p>, Vec<SeedResult>) {
        let rule =
            if self.is_fixed_sample { StoppingRule::FixedSample } else { StoppingRule::Sequential { budget: self.budget } };
        (summarise(self.plan, &self.runs, rule), self.runs)
    }
}
