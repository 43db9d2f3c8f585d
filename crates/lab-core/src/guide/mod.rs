//! Guided runs: a search for a failing run. Half of its runs are new seeds. The others branch from an earlier run, at or shortly
//! before a moment at which that run reached a rare *feature*: a kind of situation, as the engine records them.
//!
//! The caller runs each batch, in parallel if it likes, and adds the results in order. A batch depends only on the batches before
//! it, so the search does not depend on the number of threads.

mod features;
mod report;

use features::FeatureTable;
use quorate_engine::random::{Draw, Purpose, RandomStreams, StreamKey, lane};
use quorate_engine::setup::Branch;
use quorate_engine::time::Time;
use quorate_run::run::{MarkTally, RunFailure, Verify, judge_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::{Plan, branch_off};
use std::sync::Arc;

/// A batch has an eighth as many runs as all earlier ones, within these bounds.
const BATCH_RUNS_MIN: u32 = 8;
const BATCH_RUNS_MAX: u32 = 256;

/// A run with this many branches gets no more, so that the command that repeats it stays readable.
const BRANCHES_MAX: usize = 16;

/// The lanes of a run's draw.
const PRIORITIES_LANE: u32 = 0;
const FEATURE_LANE: u32 = 1;
const LEAD_LANE: u32 = 2;

/// One run of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Trial {
    pub seed: u64,
    pub branches: Vec<Branch>,
}

/// What a search learns from one run.
#[derive(Clone, Debug)]
pub struct TrialResult {
    pub verdict: VerdictStatus,
    features: Vec<(u64, Time)>,
    marks: Vec<(&'static str, u64)>,
}

/// The state of a search.
#[derive(Debug)]
pub struct Guide<'p> {
    plan: &'p Plan,
    first_seed: u64,
    key: StreamKey,
    budget: u32,
    runs: u32,
    /// The number of runs that had a new seed.
    seeds: u32,
    features: FeatureTable,
    marks: MarkTally,
    undecided_runs: u32,
    verdict: VerdictStatus,
    /// The first run with that verdict, unless all runs held.
    example: Option<Trial>,
}

impl Trial {
    /// The scenario whose run with [`Trial::seed`] is this run.
    pub fn plan(&self, scenario: &Plan) -> Plan {
        let mut plan = scenario.for_seed(self.seed).into_owned();
        plan.set_branches(self.branches.clone());
        plan
    }

    /// Runs the trial, and records its features.
    ///
    /// # Errors
    /// Like [`quorate_run::run::run_seed`].
    pub fn run(&self, scenario: &Plan, verify: Verify) -> Result<TrialResult, RunFailure> {
        let mut plan = scenario.for_seed(self.seed).into_owned();
        plan.set_branches(self.branches.clone());
        plan.settings.records_features = true;
        let report = judge_seed(&plan, self.seed, verify)?;
        let observations = &report.outcome.observations;
        let (features, marks) = (observations.features().to_vec(), observations.marks().to_vec());
        Ok(TrialResult { verdict: report.verdict_without_statistics(), features, marks })
    }
}

impl TrialResult {
    /// Whether a check or an expectation on single runs failed. The search then ends.
    pub fn has_failed(&self) -> bool {
        self.verdict == VerdictStatus::Failed
    }
}

impl<'p> Guide<'p> {
    /// Prepares a search of at most `budget` runs. New seeds count up from `first_seed`.
    pub fn new(plan: &'p Plan, first_seed: u64, budget: u32) -> Guide<'p> {
        Guide {
            plan,
            first_seed,
            key: RandomStreams::from_seed(first_seed).stream(Purpose::Order),
            budget,
            runs: 0,
            seeds: 0,
            features: FeatureTable::default(),
            marks: MarkTally::default(),
            undecided_runs: 0,
            verdict: VerdictStatus::Held,
            example: None,
        }
    }

    /// Chooses the next runs, once all results of the previous batch are added. Empty if a run has failed or the budget is spent.
    pub fn next_batch(&mut self) -> Vec<Trial> {
        let runs_left = if self.verdict == VerdictStatus::Failed { 0 } else { self.budget - self.runs };
        let numbers = self.runs..self.runs + (self.runs / 8).clamp(BATCH_RUNS_MIN, BATCH_RUNS_MAX).min(runs_left);
        let lottery = self.features.lottery();
        let mut next_seed = self.next_seed();
        let trial = |number: u32| {
            let draw = self.key.draw(u32::MAX - 1, number);
            let branch_at = |at| Branch::new(at, u64::from(number) + 1).with_priorities(lane(draw, PRIORITIES_LANE) & 1 == 1);
            let origin = (number % 2 == 1).then(|| self.features.pick(&lottery, lane(draw, FEATURE_LANE))).flatten();
            if let Some((parent, reached)) = origin {
                let branch = branch_at(moment_near(reached, self.plan.duration, lane(draw, LEAD_LANE)));
                return Trial { seed: parent.seed, branches: branch_off(&parent.branches, branch) };
            }
            let seed = next_seed;
            next_seed = seed.wrapping_add(1);
            match (self.plan.branches(), branch_at(Time::ZERO)) {
                ([], start) if start.has_priorities => Trial { seed, branches: vec![start] },
                (own, _) => Trial { seed, branches: own.to_vec() },
            }
        };
        numbers.map(trial).collect()
    }

    fn next_seed(&self) -> u64 {
        self.first_seed.wrapping_add(self.seeds.into())
    }

    /// Adds the result of the batch's next run.
    pub fn add_run(&mut self, trial: Trial, result: &TrialResult) {
        self.runs += 1;
        self.seeds += u32::from(trial.seed == self.next_seed());
        self.marks.add_run(&result.marks);
        self.undecided_runs += u32::from(result.verdict == VerdictStatus::Undecided);
        if result.verdict > self.verdict {
            (self.verdict, self.example) = (result.verdict, Some(trial.clone()));
        }
        self.features.add_run(&result.features, (trial.branches.len() < BRANCHES_MAX).then(|| Arc::new(trial)));
    }

    /// The worst verdict on a run so far. Expectations that only several runs can decide do not count, because guided runs are no
    /// fair sample.
    pub fn verdict(&self) -> VerdictStatus {
        self.verdict
    }

    /// The run that failed, or else the first that was undecided.
    pub fn example(&self) -> Option<&Trial> {
        self.example.as_ref()
    }
}

/// Half of the branches build on a feature, and begin just after it was `reached`. The others try the lead-up to it again, and
/// begin 1/16 to 1/2048 of the run earlier. Moments are rounded to about five digits.
fn moment_near(reached: Time, duration: u64, draw: u64) -> Time {
    let halvings = Draw(draw).below(16);
    let lead = if halvings < 8 { duration >> (4 + halvings) } else { 0 };
    let step = 10_u64.pow(duration.ilog10().saturating_sub(5));
    Time(((reached.0.saturating_sub(lead) / step + 1) * step).min(duration - 1))
}
