//! Runs many seeds on all cores, for a verdict, a figure or a search.

use crate::resources::parallel::{run_jobs, run_until_error};
use crate::resources::spill;
use crate::terminal::{CliError, PathText};
use indicatif::ProgressBar;
use quorate_lab::expect::VerdictStatus;
use quorate_lab::internal::entry_of;
use quorate_lab::plan::Plan;
use quorate_lab::run::{
    MultiRunReport, ReportDetail, RunAccumulator, RunFailure, RunReport, SeedResult, StoppingTest, Verify, run_seed_result,
    run_seed_with_detail,
};
use quorate_lab::search::Simulator;
use quorate_lab::text::Override;
use rayon::prelude::*;
use std::path::Path;

/// How many seeds to run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seeds {
    All(u64),
    /// Stop as soon as every expectation is decided, or at this limit.
    UntilDecided(u64),
}

/// Runs the seeds of a scenario. `run_error` builds the error for a seed that produces no report.
pub(crate) fn run_seeds<'p>(
    plan: &'p Plan,
    seeds: Seeds,
    stops_at_failure: bool,
    file: &Path,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<(MultiRunReport<'p>, RunAccumulator<'p>), CliError> {
    /// Number of seeds that run in parallel before the expectations are tested again. Results after the deciding seed are
    /// discarded.
    const SEEDS_PER_BLOCK: u64 = 32;
    let (Seeds::All(seed_budget) | Seeds::UntilDecided(seed_budget)) = seeds;
    if plan.seed.checked_add(seed_budget - 1).is_none() {
        return Err(CliError::Input(format!(
            "{}: {seed_budget} seeds starting at {} exceed the largest possible seed",
            file.to_text(),
            plan.seed
        )));
    }
    // Results are added in seed order, so the stopping point does not depend on the number of threads.
    let mut stopping = StoppingTest::new(plan, seed_budget, matches!(seeds, Seeds::All(_)));
    let mut runs = spill::accumulator(plan);
    let (mut next_index, mut is_done) = (0, false);
    while !is_done {
        // A run of a real program is too expensive to discard many.
        let block_size =
            if entry_of(plan).capabilities.is_slow { 2 * rayon::current_num_threads() as u64 } else { SEEDS_PER_BLOCK };
        let block = next_index..seed_budget.min(next_index + block_size);
        next_index = block.end;
        let run = |index: u64| {
            let seed = plan.seed + index;
            run_seed_result(plan, seed).map_err(|failure| run_error(seed, &failure))
        };
        for run in run_until_error(block, run) {
            let run = run?;
            stopping.add_run(&run);
            is_done = stopping.is_decided() || stops_at_failure && run.verdict == VerdictStatus::Failed;
            runs.add_run(run).map_err(spill::error)?;
            if is_done {
                break;
            }
        }
    }
    Ok((runs.summarise(stopping.rule()).map_err(spill::error)?, runs))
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
    if first_seed.checked_add(seeds.saturating_sub(1)).is_none() {
        return Err(CliError::Input(format!(
            "{seeds} seeds starting at {first_seed} exceed the largest possible seed, {}",
            u64::MAX
        )));
    }
    run_jobs(threads, seeds, "seeds", |index| {
        let seed = first_seed + index;
        let plan = plan.for_seed(seed);
        let report = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics);
        report.map(|report| extract(&report)).map_err(|failure| run_error(seed, &failure))
    })
}

/// Runs a search on the current thread pool.
pub(crate) struct PoolSimulator<'a> {
    /// Loads the scenario with the values of the varied keys.
    pub(crate) load: &'a (dyn Fn(&[Override]) -> Result<Plan, CliError> + Sync),
    pub(crate) progress: ProgressBar,
}

impl Simulator for PoolSimulator<'_> {
    fn load(&self, setting: &[Override]) -> Result<Plan, String> {
        (self.load)(setting).map_err(|error| match &error {
            CliError::InvalidFile(errors, _) if !errors.problems.is_empty() => {
                format!("{}: {}", errors.problems[0].path, errors.problems[0].message)
            }
            _ => error.reason(),
        })
    }

    fn run(&self, jobs: &[(&Plan, u64)]) -> Vec<Result<SeedResult, RunFailure>> {
        let run = |(plan, seed): &(&Plan, u64)| {
            let result = run_seed_result(plan, *seed);
            self.progress.inc(1);
            result
        };
        jobs.par_iter().map(run).collect()
    }
}
