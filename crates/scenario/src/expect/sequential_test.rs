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
    budget: u64,
    runs: u64,
    /// The number of runs that held when judged individually. For a rate, the runs that do not count against it.
    held_runs: u64,
    failed_runs: u64,
    is_decided: bool,
}

impl<'p> SequentialTest<'p> {
    /// Starts the test. `budget` is the maximum number of runs.
    pub fn new(expectation: &'p Expectation, budget: u64) -> SequentialTest<'p> {
        SequentialTest { claim: &expectation.claim, budget, runs: 0, held_runs: 0, failed_runs: 0, is_decided: false }
    }

    /// Allows more runs.
    pub fn extend(&mut self, budget: u64) {
        assert!(budget > self.budget, "a budget of {budget} does not extend one of {}", self.budget);
        self.budget = budget;
        self.is_decided = false;
    }

    pub fn is_decided(&self) -> bool {
        self.is_decided
    }

    /// Adds the next run in seed order. Once decided, the test stays decided.
    pub fn add_run(&mut self, run: &impl RunResults) {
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

#[cfg(test)]
mod tests {
    use super::super::tests::{Run, expectation};
    use super::*;
    use crate::expect::StoppingRule;
    use quorate_check::Verdict;
    use quorate_effort::effort;
    use quorate_engine::random::{Draw, Purpose, RandomStreams};

    /// Creates a run that converges after `time` seconds. Its check fails if `time` is 9 or more.
    fn run(time: f64) -> Run {
        let verdict = if time < 9.0 { Verdict::Ok } else { Verdict::Violation("late".to_string()) };
        Run { time: Some(time), verdict: Some(verdict) }
    }

    /// Returns the number of runs after which the test stopped, and the verdict.
    fn runs_until_decided(text: &str, times: &[f64]) -> (u64, &'static str) {
        let expectation = expectation(text);
        let budget = times.len() as u64;
        let mut test = SequentialTest::new(&expectation, budget);
        let runs: Vec<Run> = times.iter().copied().map(run).collect();
        let mut count = 0;
        while !test.is_decided() {
            test.add_run(&runs[count]);
            count += 1;
        }
        (count as u64, expectation.judge_many(&runs[..count], StoppingRule::Sequential { budget }).standing.name())
    }

    #[test]
    fn stops_as_soon_as_the_verdict_is_final() {
        // The times cycle through 1, 2, …, 9, 0, so a tenth of the runs take 9 s.
        let times: Vec<f64> = (1..=100).map(|index| f64::from(index % 10)).collect();
        for (text, expected) in [
            ("converges", (9, "failed")),
            ("convergence.time <= 5s", (6, "failed")),
            ("convergence.time <= 10s", (100, "held")),
            ("max(convergence.time) <= 5s", (6, "failed")),
            ("max(convergence.time) >= 5s", (5, "held")),
            ("min(convergence.time) <= 2s", (1, "held")),
            ("min(convergence.time) >= 1s", (10, "failed")),
            // Exactly half of the runs take at most 4 s, so only the last run decides. 6 in 10 take longer than 3 s.
            ("p50(convergence.time) <= 4s", (100, "held")),
            ("p50(convergence.time) <= 3s", (86, "failed")),
            ("p90(convergence.time) >= 9s", (100, "failed")),
            ("rate(converges) >= 95%", (59, "failed")),
            ("rate(converges) >= 90%", (100, "held")),
            ("rate(converges) >= 85%", (94, "held")),
            ("rate(convergence.time < 9s) < 80%", (88, "failed")),
            ("mean(convergence.time) <= 1s", (100, "failed")),
            ("stddev(convergence.time) <= 1s", (100, "failed")),
            ("p50(convergence.time) == 4s", (100, "held")),
        ] {
            assert_eq!(runs_until_decided(text, &times), expected, "{text}");
        }
    }

    /// Unless a confidence level is stated, stopping early must give the same verdict as judging all runs.
    #[test]
    fn stopping_early_does_not_change_the_verdict() {
        for seed in 0..effort(10, 300) {
            let key = RandomStreams::from_seed(seed).stream(Purpose::Workload);
            let count = 1 + Draw(key.draw(1, 0)).below(60) as u32;
            let times: Vec<f64> = (0..count).map(|index| Draw(key.draw(0, index)).below(11) as f64).collect();
            let runs: Vec<Run> = times.iter().copied().map(run).collect();
            for text in [
                "converges",
                "convergence.time <= 8s",
                "p50(convergence.time) <= 5s",
                "p50(convergence.time) > 5s",
                "p90(convergence.time) < 9s",
                "p99(convergence.time) >= 9s",
                "min(convergence.time) <= 1s",
                "max(convergence.time) < 10s",
                "rate(converges) >= 80%",
                "rate(converges) < 85%",
                "rate(convergence.time <= 4s) > 40%",
                "mean(convergence.time) <= 5s",
            ] {
                let full_verdict = expectation(text).judge_many(&runs, StoppingRule::FixedSample).standing;
                let (count, status) = runs_until_decided(text, &times);
                assert!(status == full_verdict.name(), "{text} over {times:?}: {status} after {count}");
            }
        }
    }

    #[test]
    fn a_failure_for_good_is_that_of_all_runs_and_of_those_so_far() {
        let statistics = ["mean", "stddev", "min", "max", "p50", "p90"].map(|statistic| format!("{statistic}(convergence.time)"));
        let subjects = statistics.into_iter().chain(["convergence.time".to_string()]);
        let of_times = subjects.flat_map(|subject| ["<=", ">", "=="].map(|comparator| format!("{subject} {comparator} 2s")));
        let of_rates =
            [">= 60%", "< 30%", "== 50%", ">= 60% with 80% confidence"].map(|bound| format!("rate(converges) {bound}"));
        let mut stopped_count = 0;
        for text in of_times.chain(of_rates).chain(["converges".to_string()]) {
            let expectation = expectation(&text);
            let budget = effort(5, 7);
            for choice in 0..3_u32.pow(budget) {
                let undecided = || Run { time: None, verdict: Some(Verdict::Unknown("cut off".to_string())) };
                let pick =
                    |index| [run(1.0), run(9.0), undecided()].into_iter().nth((choice / 3_u32.pow(index) % 3) as usize).unwrap();
                let runs = Vec::from_iter((0..budget).map(pick));
                let mut test = SequentialTest::new(&expectation, budget.into());
                let stops = |run: &Run| {
                    test.add_run(run);
                    test.has_failed_for_good()
                };
                let Some(last) = runs.iter().position(stops) else { continue };
                stopped_count += 1;
                let sequential = StoppingRule::Sequential { budget: budget.into() };
                let fixed = StoppingRule::FixedSample;
                for (runs, rule) in [(&runs[..], fixed), (&runs[..=last], fixed), (&runs[..=last], sequential)] {
                    assert_eq!(expectation.judge_many(runs, rule).standing, VerdictStatus::Failed, "{text}, {choice}, {last}");
                }
            }
        }
        assert!(stopped_count > 1_000, "{stopped_count}");
    }

    #[test]
    fn a_fixed_sample_confirms_every_verdict_of_a_confidence_sequence() {
        for text in [
            "rate(converges) >= 50% with 80% confidence",
            "rate(converges) < 95% with 95% confidence",
            "p50(convergence.time) <= 2s with 95% confidence",
            "p90(convergence.time) > 2s with 99% confidence",
        ] {
            let (expectation, mut decided) = (expectation(text), 0);
            for (count, late) in (2..=effort(16, 40)).flat_map(|count| (0..=count).map(move |late| (count, late))) {
                let runs: Vec<Run> = (0..count).map(|index| run(if index < late { 9.0 } else { 1.0 })).collect();
                let verdict = expectation.judge_many(&runs, StoppingRule::Sequential { budget: 100 }).standing;
                if verdict != VerdictStatus::Undecided {
                    decided += 1;
                    let fixed = expectation.judge_many(&runs, StoppingRule::FixedSample).standing;
                    assert_eq!(fixed, verdict, "{text}: {late} of {count} runs are late");
                }
            }
            assert!(decided > 0, "{text}");
        }
    }

    #[test]
    fn confidence_sequences_stop_early_and_agree_with_the_interval() {
        let times =
            |late_every: u64| -> Vec<f64> { (1..=2_000).map(|index| if index % late_every == 0 { 9.0 } else { 1.0 }).collect() };
        for (text, late_every, status, runs_max) in [
            ("p90(convergence.time) <= 2s with 99% confidence", 100, "held", 200),
            ("p90(convergence.time) <= 2s with 99% confidence", 5, "failed", 200),
            ("p90(convergence.time) <= 2s with 99% confidence", 10, "undecided", 2_000),
            ("p10(convergence.time) >= 1s with 99% confidence", 10, "held", 200),
            ("rate(converges) >= 95% with 99% confidence", 100, "held", 500),
            ("rate(converges) >= 95% with 99% confidence", 7, "failed", 300),
            ("rate(converges) <= 95% with 99% confidence", 7, "held", 300),
            ("rate(converges) >= 100% with 99% confidence", 500, "failed", 500),
        ] {
            let (count, found) = runs_until_decided(text, &times(late_every));
            assert!(found == status && count <= runs_max, "{text}, every {late_every}: {found} after {count}");
        }
    }
}
