//! Converts the verdicts of many runs to test cases, one per expectation or check. `quorate check` writes the cases to the
//! terminal, to JUnit files and to CI annotations.

use crate::judge::CheckSummary;
use crate::run::RunSummary;
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, VerdictStatus};
use quorate_scenario::numbers::{count_with_noun, format_number, format_value};
use quorate_scenario::statistics::Interval;

/// An expectation or a check, with its verdict.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    /// The expectation as written in the scenario, or the name of the check.
    pub text: String,
    /// Name of the expectation, or `None` for a check that no expectation refers to.
    pub expectation: Option<String>,
    /// Whether the case held, failed or is undecided.
    pub standing: VerdictStatus,
    /// The measured value with its interval, such as `2.31s [2.2s, 2.5s]`, or the evidence of a check.
    pub observed: String,
    /// The seed to replay: the one with the worst value, or else the first that failed. `None` if the case held.
    pub seed: Option<u64>,
}

/// Takes a check and the number of runs.
type DescribeCheck = fn(&CheckSummary, u64) -> String;

impl RunSummary<'_> {
    /// Returns a case for each expectation, in file order, followed by the checks that no expectation refers to.
    pub fn cases(&self) -> Vec<Case> {
        self.cases_with(describe_check)
    }

    /// Like [`RunSummary::cases`], but the checks of a single run do not count runs.
    pub fn cases_for_page(&self) -> Vec<Case> {
        if self.seeds > 1 { self.cases() } else { self.cases_with(|check, _| check.evidence.clone()) }
    }

    fn cases_with(&self, describe_check: DescribeCheck) -> Vec<Case> {
        let mut cases: Vec<Case> = self
            .expectations()
            .map(|(expectation, verdict)| self.expectation_case(expectation, verdict, describe_check))
            .collect();
        let has_expectation =
            |name: &str| self.plan.expectations.iter().any(|expectation| expectation.claim.check() == Some(name));
        // Skip checks that were not evaluated in any run.
        let checks = self.checks.iter().filter(|check| !has_expectation(check.name) && check.not_judged < self.seeds);
        cases.extend(checks.map(|check| Case {
            text: check.name.to_string(),
            expectation: None,
            standing: check.standing,
            observed: describe_check(check, self.seeds),
            seed: check.first_failed_seed,
        }));
        cases
    }

    /// The value that an expectation bounds, with its mark.
    pub(crate) fn bounded_value(
        &self,
        expectation: &Expectation,
        verdict: &ExpectationVerdict,
        has_interval: bool,
    ) -> Option<String> {
        let Claim::Compare(comparison) = &expectation.claim else { return None };
        let format = |value: f64| format_value(value, comparison.subject.unit());
        let (value, interval) = match self.estimate_of(&expectation.name) {
            Some(estimate) => {
                let period = if estimate.period.is_empty() { expectation.claim.period_suffix() } else { estimate.period };
                (
                    estimate.value_text(|value| format_value(value, estimate.unit) + period) + &estimate.suffix(),
                    estimate.statistics.interval,
                )
            }
            None => (format(verdict.value?) + expectation.claim.period_suffix(), verdict.interval),
        };
        let has_interval = has_interval && verdict.value != Some(f64::INFINITY);
        let interval =
            interval.filter(|_| has_interval).map(|Interval { low, high }| format!(" [{}, {}]", format(low), format(high)));
        Some(value + &interval.unwrap_or_default())
    }

    fn expectation_case(&self, expectation: &Expectation, verdict: &ExpectationVerdict, describe_check: DescribeCheck) -> Case {
        let observed = match &expectation.claim {
            Claim::Check(name) => match self.checks.iter().find(|check| check.name == *name) {
                Some(check) if verdict.standing == VerdictStatus::Held => describe_check(check, self.seeds),
                // Only the check's evidence names the seed.
                Some(check) if verdict.standing == VerdictStatus::Undecided && check.undecided == verdict.undecided => {
                    describe_check(check, self.seeds)
                }
                _ => verdict.observed.clone(),
            },
            claim if claim.is_condition() => verdict.observed.clone(),
            Claim::Compare(_) => {
                let remarks: String = verdict.remarks.iter().map(|remark| format!("; {remark}")).collect();
                // The reason why a missing value decides nothing is in `observed`.
                let value = verdict.value.filter(|value| value.is_finite() || verdict.standing != VerdictStatus::Undecided);
                let value = value.and(self.bounded_value(expectation, verdict, true)).map(|value| value + &remarks);
                value.unwrap_or_else(|| verdict.observed.clone())
            }
        };
        let seed_to_replay = if verdict.standing == VerdictStatus::Held { None } else { verdict.worst.or(verdict.first_failed) };
        Case {
            text: expectation.text.trim().to_string(),
            expectation: Some(expectation.name.clone()),
            standing: verdict.standing,
            observed,
            seed: seed_to_replay.map(|index| self.first_seed + index as u64),
        }
    }
}

/// Describes how often a check failed or was undecided, with the first evidence. For a check that always held, gives an upper
/// confidence bound on its failure rate.
fn describe_check(check: &CheckSummary, run_count: u64) -> String {
    if let Some(reach) = check.describe_reach(run_count) {
        return reach;
    }
    let judged_runs = run_count - check.not_judged;
    match check.failures_below {
        _ if check.name == TESTED => check.evidence.clone(),
        Some(failure_rate_max) => {
            let runs = count_with_noun(judged_runs, "run");
            format!("0 failures in {runs}: probability < {} (95 % confidence){}", format_number(failure_rate_max), check.caveat())
        }
        None => check.describe_with_example(judged_runs),
    }
}
