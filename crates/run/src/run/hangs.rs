//! Says when a hang ends the job. Each run in which the user's code hangs takes its whole limit of real time.

use super::RunSummary;
use super::has_only_rate_expectations;
use quorate_check::Verdict;
use quorate_harness::job::Report;
use quorate_scenario::expect::RunResults;
use quorate_scenario::expect::checks::{HANG_CHECKS, has_hung};
use quorate_scenario::plan::Plan;

/// Whether the run has hung, and so has failed the plan. Only a bound on the rate of that check tolerates a hang.
pub fn is_fatal_hang(plan: &Plan, run: &impl RunResults) -> bool {
    has_hung(run) && !HANG_CHECKS.iter().any(|check| has_only_rate_expectations(&plan.expectations, check))
}

/// [`has_hung`], before the run has its metrics.
pub(super) fn has_report_hung(report: &Report) -> bool {
    has_hung(&OnlyChecks(report))
}

/// Whether [`has_hung`] is true of any of the runs.
pub fn has_any_run_hung(report: &RunSummary<'_>) -> bool {
    report.checks.iter().any(|check| HANG_CHECKS.contains(&check.name) && check.failed > 0)
}

struct OnlyChecks<'r>(&'r Report);

impl RunResults for OnlyChecks<'_> {
    fn metric(&self, _: &str) -> Option<f64> {
        None
    }

    fn check(&self, name: &str) -> Option<&Verdict> {
        self.0.checks.iter().find(|check| check.name == name).map(|check| &check.verdict)
    }
}
