//! The verdict on the runs of one point. The reports of `run`, `check`, `sweep` and `search` each hold one.

use super::CheckSummary;
use crate::estimate::Estimate;
use crate::value::Caveats;
use quorate_scenario::expect::{Claim, Expectation, ExpectationVerdict, VerdictStatus};

/// The verdicts on runs with consecutive seeds.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Judgement {
    pub first_seed: u64,
    /// The number of runs.
    pub seeds: u64,
    pub verdict: VerdictStatus,
    /// The lowest seed whose run violates a check or an expectation that failed.
    pub first_failed_seed: Option<u64>,
    /// Each expectation, followed by the other checks that did not hold.
    pub findings: Vec<ExpectationResult>,
    pub checks: Vec<CheckSummary>,
    /// The check `tested`, if no run has tested some part of the scenario. It counts after [`Judgement::into_test`].
    pub untested: Option<CheckSummary>,
    /// Those that concern the expectations and the measures.
    pub caveats: Caveats,
}

/// The verdict on one expectation or check.
#[derive(Clone, PartialEq, Debug)]
pub struct ExpectationResult {
    /// A check that the scenario does not name appears as an expectation with the name of the check.
    pub expectation: Expectation,
    /// Whether the expectation is an entry of `[expect]`.
    pub is_declared: bool,
    pub verdict: ExpectationVerdict,
    /// The value that the expectation bounds; `None` for a check.
    pub estimate: Option<Estimate>,
}

impl Judgement {
    /// Also sets the overall verdict and the first failed seed.
    pub(super) fn add_checks(&mut self, checks: Vec<CheckSummary>) {
        for check in checks {
            let is_named = self.expectations().any(|(expectation, _)| expectation.claim.check() == Some(check.name));
            if check.standing != VerdictStatus::Held && !is_named {
                self.findings.push(check.to_finding(self.first_seed, self.seeds));
            }
            self.checks.push(check);
        }
        let statuses = self.expectation_verdicts().map(|verdict| verdict.standing);
        self.verdict = combine_statuses(statuses.chain(self.required_checks().map(|check| check.standing)));
        self.first_failed_seed = self.first_failed_seed_of_findings();
    }

    /// Takes the runs as a test, which is undecided if it has left a part of its scenario untested.
    #[must_use]
    pub fn into_test(mut self) -> Judgement {
        let untested = self.untested.take().filter(|_| self.verdict == VerdictStatus::Held);
        self.add_checks(Vec::from_iter(untested));
        self
    }

    /// The entries of `[expect]`, in the plan's order.
    pub fn expectations(&self) -> impl Iterator<Item = (&Expectation, &ExpectationVerdict)> + Clone {
        self.findings.iter().filter(|finding| finding.is_declared).map(|finding| (&finding.expectation, &finding.verdict))
    }

    pub fn expectation_verdicts(&self) -> impl Iterator<Item = &ExpectationVerdict> {
        self.expectations().map(|(_, verdict)| verdict)
    }

    /// If the scenario only bounds how often a check holds, an individual violation does not fail the scenario.
    pub fn required_checks(&self) -> impl Iterator<Item = &CheckSummary> {
        self.checks.iter().filter(|check| !has_only_rate_expectations(self.expectations().map(|(it, _)| it), check.name))
    }

    pub fn first_failed_seed_of_findings(&self) -> Option<u64> {
        let failed = self.findings.iter().filter(|finding| finding.verdict.standing == VerdictStatus::Failed);
        failed.filter_map(|finding| finding.verdict.first_failed).min().map(|index| self.first_seed + index as u64)
    }

    pub fn finding(&self, expectation: &str) -> Option<&ExpectationResult> {
        self.findings.iter().find(|finding| finding.is_declared && finding.expectation.name == expectation)
    }

    /// The value that the expectation of this name bounds.
    pub fn estimate_of(&self, expectation: &str) -> Option<&Estimate> {
        self.finding(expectation)?.estimate.as_ref()
    }
}

/// Whether expectations bound how often the check holds, but none requires it to hold in every run.
pub fn has_only_rate_expectations<'e>(expected: impl IntoIterator<Item = &'e Expectation>, check: &str) -> bool {
    let claims = expected.into_iter().map(|expectation| &expectation.claim);
    let mut claims = claims.filter(|claim| claim.check() == Some(check)).peekable();
    claims.peek().is_some() && claims.all(|claim| !matches!(claim, Claim::Check(_)))
}

/// Returns the worst of the statuses, or `Held` if there are none.
pub(crate) fn combine_statuses(statuses: impl Iterator<Item = VerdictStatus>) -> VerdictStatus {
    statuses.max().unwrap_or(VerdictStatus::Held)
}
