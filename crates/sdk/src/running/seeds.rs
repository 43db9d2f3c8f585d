//! Runs many seeds on all cores, for a verdict, a figure or a search.

use super::seed_tally::SeedRange;
use crate::resources::executor::{self, RESULTS_PER_THREAD, run_until, stop_if};
use crate::resources::parallel::{check_job_count, stream_jobs};
use crate::resources::spill;
use crate::terminal::{CliError, PathText};
use indicatif::ProgressBar;
use quorate_lab_core::search::runner::Runner;
use quorate_run::run::hangs::is_fatal_hang;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{PhaseProbe, run_seed_row};
use quorate_run::run::{PlanRuns, RunSummary};
use quorate_run::value::RunRow;
use quorate_scenario::expect::StoppingRule;

use quorate_run::run::{ReportDetail, RunFailure, RunReport, StoppingTest, Verify, run_seed_with_detail};
use quorate_scenario::plan::Plan;

use quorate_scenario::text::Override;

use std::ops::ControlFlow;
use std::path::Path;

/// How many seeds to run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seeds {
    /// One run, which judges no statistic over seeds.
    Single,
    All(u64),
    /// Stop as soon as every expectation is decided, or at this limit.
    UntilDecided(u64),
    /// Likewise, with the scenario's own limit. If that is a default, it grows while a statistic is close to its bound.
    OfScenario,
}

/// The runs of a scenario.
pub(crate) struct SeedRuns<'p> {
    pub(crate) summary: RunSummary<'p>,
    pub(crate) runs: PlanRuns<'p>,
    /// The most seeds that could have run.
    pub(crate) budget: u64,
}

/// Runs the seeds of a scenario. `run_error` builds the error for a seed that produces no report.
pub(crate) fn run_seeds<'p>(
    plan: &'p Plan,
    seeds: Seeds,
    wanted: &WantedMetrics,
    stops_at_failure: bool,
    file: &Path,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<SeedRuns<'p>, CliError> {
    let first_budget = match seeds {
        Seeds::Single => 1,
        Seeds::All(count) | Seeds::UntilDecided(count) => count,
        Seeds::OfScenario => plan.ci.seeds.into(),
    };
    // Results are added in seed order, so the stopping point does not depend on the number of threads.
    let mut stopping = StoppingTest::new(plan, first_budget, matches!(seeds, Seeds::All(_)));
    let mut runs = spill::accumulator(plan).with_metrics(wanted);
    let has_statistic = plan.expectations.iter().any(|expectation| expectation.claim.is_over_seeds());
    let shows_statistics = has_statistic || matches!(wanted, WantedMetrics::All);
    let mut done = 0;
    loop {
        let budget = stopping.budget();
        if plan.seed.checked_add(budget - 1).is_none() {
            let message =
                format!("{}: {budget} seeds starting at {} exceed the largest possible seed", file.to_text(), plan.seed);
            return Err(CliError::Input(message));
        }
        let run = |index: u64| {
            let seed = plan.seed + done + index;
            let probe = PhaseProbe::new(plan, done + index, if shows_statistics { budget } else { 1 });
            probe.run(seed, wanted).map_err(|failure| run_error(seed, &failure))
        };
        let add_run = |run: RunRow| {
            stopping.add_run(&run);
            let is_last = stopping.is_decided() || stops_at_failure && stopping.has_failed_for_good(&run);
            runs.add_run(&run).map_err(spill::error)?;
            Ok(stop_if(is_last))
        };
        run_until(budget - done, RESULTS_PER_THREAD, run, |run| is_fatal_hang(plan, run), add_run)?;
        let rule = if seeds == Seeds::Single { StoppingRule::SingleRun } else { stopping.rule() };
        let summary = runs.summarise(rule).map_err(spill::error)?;
        if seeds != Seeds::OfScenario || !stopping.extend_if_close(&summary) {
            return Ok(SeedRuns { summary, runs, budget });
        }
        done = budget;
    }
}

pub(crate) type RunError<'a> = dyn Fn(u64, &RunFailure) -> CliError + Sync + 'a;

/// Runs consecutive seeds in parallel. On failure, returns the error of the lowest failing seed.
pub(crate) fn extract_from_seeds<T: Send>(
    plan: &Plan,
    first_seed: u64,
    seeds: u64,
    threads: Option<u16>,
    run_error: &RunError<'_>,
    extract: impl Fn(&RunReport<'_>) -> T + Sync,
) -> Result<Vec<T>, CliError> {
    check_job_count(seeds, "seeds")?;
    let mut extracts = Vec::new();
    let range = SeedRange { first: first_seed, count: seeds };
    stream_seeds(
        plan,
        range,
        false,
        threads,
        run_error,
        |report, _| extract(report),
        |extract| {
            extracts.push(extract);
            Ok(())
        },
    )?;
    Ok(extracts)
}

/// Like [`extract_from_seeds`], but passes the extracts to `consume` in the order of their seeds, and keeps none. With `makes_rows`,
/// `extract` also gets the row of each run. Otherwise the reports have only the metrics of the verdicts.
pub(crate) fn stream_seeds<T: Send>(
    plan: &Plan,
    SeedRange { first: first_seed, count: seeds }: SeedRange,
    makes_rows: bool,
    threads: Option<u16>,
    run_error: &RunError<'_>,
    extract: impl Fn(&RunReport<'_>, Option<RunRow>) -> T + Sync,
    mut consume: impl FnMut(T) -> Result<(), CliError> + Send,
) -> Result<(), CliError> {
    if first_seed.checked_add(seeds.saturating_sub(1)).is_none() {
        return Err(CliError::Input(format!(
            "{seeds} seeds starting at {first_seed} exceed the largest possible seed, {}",
            u64::MAX
        )));
    }
    let wanted = if makes_rows { WantedMetrics::All } else { WantedMetrics::for_verdicts(plan) };
    let run = |index| {
        let seed = first_seed + index;
        let probe = PhaseProbe::new(plan, index, if makes_rows { seeds } else { 1 });
        let plan = probe.plan_for(seed);
        let report = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &wanted);
        report.map(|report| extract(&report, makes_rows.then(|| probe.row(&report)))).map_err(|failure| run_error(seed, &failure))
    };
    stream_jobs(threads, seeds, "seeds", run, |extract| consume(extract).map(ControlFlow::Continue))
}

/// Runs a search on the current thread pool.
pub(crate) struct PoolSimulator<'a> {
    /// Loads the scenario with the values of the varied keys.
    pub(crate) load: &'a (dyn Fn(&[Override]) -> Result<Plan, CliError> + Sync),
    pub(crate) progress: ProgressBar,
}

impl Runner for PoolSimulator<'_> {
    fn load(&self, setting: &[Override]) -> Result<Plan, String> {
        (self.load)(setting).map_err(|error| match &error {
            CliError::InvalidFile(errors, _) if !errors.problems.is_empty() => {
                format!("{}: {}", errors.problems[0].path, errors.problems[0].message)
            }
            _ => error.reason(),
        })
    }

    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<RunRow, RunFailure>> {
        executor::map(jobs.len() as u64, |index| {
            let (plan, seed) = jobs[index as usize];
            let result = run_seed_row(plan, seed);
            self.progress.inc(1);
            result
        })
    }
}
