//! Sequential testing: decides after each run whether an expectation needs more runs, so that a command can stop early. There are
//! two independent reasons to stop:
//!
//! - **The verdict is final.** A run failed a condition that must hold in every run, or so many runs are on one side of the bound
//!   that the remaining runs cannot move the quantile, minimum, maximum or rate across it. All runs would give the same verdict.
//! - **The confidence level is reached.** If the expectation states a level, a [`ConfidenceSequence`] decides. Its error
//!   probability remains valid even though it is tested after every run.
//!
//! Means, standard deviations and pooled quantiles can change until the last run, so they are tested only once, at the end.

use super::verdict::{RunResults, VerdictStatus};
use super::{Claim, Comparator, Comparison, Expectation, Statistic, Subject};
use crate::statistics::ConfidenceSequence;

#[derive(Clone, Debug)]
pub struct SequentialTest<'p> {
    claim: &'p Claim,
    /// Neither of these counts the runs that lack the subject of the claim.
    budget: u64,
    runs: u64,
    idle_runs: u64,
    /// The number of runs that held when judged individually. For a rate, the runs that do not count against it.
    held_runs: u64,
    failed_runs: u64,
    is_decided: bool,
}

impl<'p> SequentialTest<'p> {
    /// Starts the test. `budget` is the maximum number of runs.
    pub fn new(expectation: &'p Expectation, budget: u64) -> SequentialTest<'p> {
        SequentialTest {
            claim: &expectation.claim,
            budget,
            runs: 0,
            idle_runs: 0,
            held_runs: 0,
            failed_runs: 0,
            is_decided: false,
        }
    }

    /// Allows more runs.
    pub fn extend(&mut self, budget: u64) {
        let budget = budget - self.idle_runs;
        assert!(budget > self.budget, "a budget of {budget} does not extend one of {}", self.budget);
        self.budget = budget;
        self.is_decided = false;
    }

    pub fn is_decided(&self) -> bool {
        self.is_decided
    }

    /// Adds the next run in seed order. Once decided, the test stays decided.
    pub fn add_run(&mut self, run: &impl RunResults) {
        if self.claim.lacks_subject(run) {
            self.idle_runs += 1;
            self.budget = self.budget.saturating_sub(1);
            self.is_decided |= self.runs >= self.budget;
            return;
        }
        let status = self.claim.judge_run(run);
        self.runs += 1;
        self.held_runs += u64::from(status == VerdictStatus::Held);
        self.failed_runs += u64::from(status == VerdictStatus::Failed);
        self.is_decided = self.is_decided || self.runs >= self.budget || self.can_stop();
    }

    /// The numerator of a rate. An undecided run is counted in whichever way is worse for the expectation.
    fn matching_runs(&self, comparison: &Comparison) -> u64 {
        if comparison.comparator.is_upper_bound() { self.runs - self.held_runs } else { self.held_runs }
    }

    fn has_reached_confidence(&self) -> bool {
        let Claim::Compare(comparison) = self.claim else { return false };
        let is_upper_bound = comparison.comparator.is_upper_bound();
        match (&comparison.subject, comparison.confidence) {
            (_, _) if comparison.comparator == Comparator::Equal => false,
            (Subject::Statistic(Statistic::Quantile(quantile), _), Some(level)) => {
                // The fraction of runs that must satisfy the bound: q for an upper bound on the q-quantile, 1 - q for a lower
                // bound.
                let share = if is_upper_bound { quantile.to_f64() } else { 1.0 - quantile.to_f64() };
                ConfidenceSequence::tuned_for(share).rules_out(share, self.held_runs, self.runs, level)
            }
            (Subject::Rate(_), Some(level)) => {
                // This also stops for a bound of 0 or 1, although the reported interval may then still contain the bound.
                let share = comparison.bound;
                (0.0..=1.0).contains(&share)
                    && ConfidenceSequence::tuned_for(share).rules_out(share, self.matching_runs(comparison), self.runs, level)
            }
            _ => false,
        }
    }

    /// Whether the runs so far decide the expectation. Unlike [`SequentialTest::is_decided`], this can become false again, because
    /// a confidence interval can move back across the bound.
    pub fn can_stop(&self) -> bool {
        // One run decides no rate, even if no further run could change its verdict.
        let has_enough_runs = self.runs > 1 || !self.claim.needs_several_runs();
        has_enough_runs && (self.final_verdict().is_some() || self.has_reached_confidence())
    }

    /// Whether the whole budget fails, whatever the remaining runs and the undecided ones are.
    pub fn has_failed_for_good(&self) -> bool {
        let best_case = SequentialTest { held_runs: self.runs - self.failed_runs, ..self.clone() };
        self.can_stop() && best_case.final_verdict() == Some(VerdictStatus::Failed)
    }

    /// The verdict on the whole budget, if the remaining runs cannot change it.
    pub fn final_verdict(&self) -> Option<VerdictStatus> {
        let failure = (self.failed_runs > 0).then_some(VerdictStatus::Failed);
        let Claim::Compare(comparison) = self.claim else { return failure };
        let remaining_runs = self.budget.saturating_sub(self.runs);
        // The verdicts if none and if all of the remaining runs count in favour.
        let extremes = match &comparison.subject {
            Subject::EachRun(_) => return failure,
            _ if comparison.comparator == Comparator::Equal || comparison.confidence.is_some() => return None,
            _ if self.budget < comparison.runs_needed() => return None,
            Subject::Statistic(Statistic::Mean | Statistic::StandardDeviation, _) | Subject::Operations(..) => return None,

            Subject::Statistic(statistic, _) => {
                let rank = match statistic {
                    Statistic::Min => 1,
                    Statistic::Quantile(quantile) => quantile.rank(self.budget),
                    _ => self.budget,
                };
                let required_runs = if comparison.comparator.is_upper_bound() { rank } else { self.budget - rank + 1 };
                [0, remaining_runs].map(|more| self.held_runs + more >= required_runs)
            }
            Subject::Rate(_) => [0, remaining_runs]
                .map(|more| comparison.accepts((self.matching_runs(comparison) + more) as f64 / self.budget as f64)),
        };
        (extremes[0] == extremes[1]).then_some(VerdictStatus::from_bool(extremes[0]))
    }
}
