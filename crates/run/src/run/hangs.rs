//! Says when a hang ends the job. Each run in which the user's code hangs takes its whole limit of real time.

use super::RunSummary;
use crate::judge::has_only_rate_expectations;
use quorate_scenario::expect::RunResults;
use quorate_scenario::expect::checks::{HANG_CHECKS, has_hung};
use quorate_scenario::plan::Plan;

/// Whether the run has hung, and so has failed the plan. Only a bound on the rate of that check tolerates a hang.
pub fn is_fatal_hang(plan: &Plan, run: &impl RunResults) -> bool {
    has_hung(run.findings()) && !HANG_CHECKS.iter().any(|check| has_only_rate_expectations(&plan.expectations, check))
}

/// Whether [`has_hung`] is true of any of the runs.
pub fn has_any_run_hung(report: &RunSummary<'_>) -> bool {
    report.checks.iter().any(|check| HANG_CHECKS.contains(&check.name) && check.failed > 0)
}
