//! Stands in for the checks of a run in the oldest sweeps, which store only its verdict and its metrics.

use quorate_harness::job::Findings;
use quorate_harness::judge::Finding;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{Claim, Expectation, VerdictStatus};
use std::sync::Arc;

/// Stands for all checks of a run whose evidence is missing.
const ALL_CHECKS: &str = "checks";
pub(super) const NOT_STORED: &str = "the release that wrote this sweep did not store enough to tell";

/// Infers the checks of a run from the verdict of its row, which combines them with the bounds that one run can decide.
pub(super) fn infer_checks(expectations: &[Expectation], run: &RunRow) -> Findings {
    let claims = || expectations.iter().map(|expectation| &expectation.claim);
    let may_explain_failure = |claim: &Claim| {
        let is_missed_bound = claim.metric().is_some() && claim.judge_run(run) == VerdictStatus::Failed;
        needs_evidence(claim, run) || is_missed_bound && !claim.needs_several_runs()
    };
    let each_check = if run.verdict == VerdictStatus::Held { Finding::default() } else { Finding::undecided(NOT_STORED) };
    let all_checks = match run.verdict == VerdictStatus::Failed && !claims().any(may_explain_failure) {
        true => Finding::violated("a check failed"),
        false => each_check.clone(),
    };
    let named = |(check, mut finding): (&'static str, Finding)| {
        finding.check = check;
        finding
    };
    claims()
        .filter_map(Claim::check)
        .map(|name| (name, each_check.clone()))
        .chain([(ALL_CHECKS, all_checks)])
        .map(named)
        .collect()
}

/// Whether the metrics of a row alone say nothing about the claim.
pub(super) fn needs_evidence(claim: &Claim, run: &RunRow) -> bool {
    let is_stored = |name: &Arc<str>| run.slices.iter().any(|(stored, _)| stored == name);
    matches!(claim, Claim::Compare(_)) && !claim.metric().is_some_and(|metric| is_stored(&metric.name))
}
