//! Judges the expectations and checks of one point with the seeds that they get without a base, however many the gate has run.

use crate::resources::spill;
use crate::sweeps::read::{Reader, Results};
use crate::terminal::CliError;
use quorate_run::run::StoppingTest;
use quorate_run::run::{PlanRuns, RunSummary};
use quorate_scenario::expect::{StoppingRule, VerdictStatus};
use quorate_scenario::plan::Plan;

/// How many seeds a scenario gets for its own sake.
#[derive(Clone, Copy)]
pub(super) struct OwnSeeds {
    pub(super) budget: u64,
    /// Whether it stops as soon as it is decided.
    pub(super) is_sequential: bool,
    /// Whether the budget grows while a statistic is close to its bound.
    pub(super) may_grow: bool,
}

pub(super) struct OwnRuns<'p> {
    pub(super) runs: PlanRuns<'p>,
    pub(super) report: RunSummary<'p>,
    /// More than have run, unless the report is final.
    pub(super) seeds_wanted: u64,
    /// Says that some of the gate's further runs miss a bound, and do not count.
    pub(super) warning: Option<String>,
}

impl OwnSeeds {
    /// A violation in a further run always counts. So does a missed bound, unless the base misses one too: among thousands of
    /// seeds, that would fail every change.
    pub(super) fn judge<'p>(
        self,
        plan: &'p Plan,
        (results, point): (&Results, u64),
        reader: &mut Reader<'_>,
        has_base_failed: bool,
    ) -> Result<OwnRuns<'p>, CliError> {
        let sweep = results.fresh_sweep().expect("the experiment has just run");
        let mut runs = spill::accumulator(plan);
        let mut stopping = StoppingTest::new(plan, self.budget, !self.is_sequential);
        let (mut decided, mut must_count_all, mut missing_count) = (None, false, 0);
        let rows = results.manifest.rows_of(point);
        reader.seek(rows.start);
        while let Some(block) = reader.next(rows.end)? {
            let stored = reader.evidence()?.and_then(|evidence| sweep.stored_runs(&block, evidence));
            for run in stored.ok_or_else(|| CliError::System("the stored runs lack the verdicts of their checks".to_string()))? {
                runs.add_run(&run).map_err(spill::error)?;
                if decided.is_none() {
                    stopping.add_run(&run);
                    decided = stopping.is_decided().then(|| runs.summarise(stopping.rule())).transpose().map_err(spill::error)?;
                    decided.take_if(|report| self.may_grow && stopping.extend_if_close(report));
                } else if run.verdict == VerdictStatus::Failed {
                    let is_violation = run.checks.violations().next().is_some();
                    must_count_all |= is_violation || !has_base_failed;
                    missing_count += u64::from(!is_violation);
                }
            }
        }
        let seeds_wanted = if decided.is_some() { 0 } else { stopping.budget() };
        let report = match decided {
            None => runs.summarise(StoppingRule::Sequential { budget: stopping.budget() }),
            Some(report) if must_count_all && report.verdict != VerdictStatus::Failed => {
                runs.summarise(StoppingRule::FixedSample)
            }
            Some(report) => Ok(report),
        };
        let report = report.map_err(spill::error)?;
        let warning = (missing_count > 0 && report.verdict != VerdictStatus::Failed)
            .then(|| format!("{missing_count} of the gate's further runs miss an expectation, as runs of the base do; see them with --seeds {}", rows.end - rows.start));
        Ok(OwnRuns { runs, report, seeds_wanted, warning })
    }
}
