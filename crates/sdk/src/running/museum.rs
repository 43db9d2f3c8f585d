//! Measures an entry of the museum of servers: how soon a seed shows its finding, and whether its control holds.

use crate::built_in::library;
use crate::built_in::museum::Entry;
use crate::loading::{Loader, ScenarioInput};
use crate::resources::executor;
use crate::resources::parallel::progress_bar;
use crate::resources::processor::ProcessorTime;
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_program::INSTALL;
use quorate_run::run::{RunFailure, Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;

use serde::Serialize;

/// Runs end at the first of these limits.
#[derive(Clone, Copy)]
pub(crate) struct Budget {
    pub(crate) seeds: u64,
    pub(crate) processor_seconds: f64,
}

/// The results of consecutive seeds.
#[derive(Default, Serialize)]
pub(crate) struct Tally {
    pub(crate) seeds: u64,
    /// Seeds that failed for any reason.
    pub(crate) failed: u64,
    pub(crate) undecided: u64,
    pub(crate) first_failed_seed: Option<u64>,
    /// The first seed that violated the entry's check.
    pub(crate) found_in_seed: Option<u64>,
    /// That of `found_in_seed`.
    pub(crate) digest: Option<String>,
    pub(crate) processor_seconds: f64,
}

pub(crate) enum Measurement {
    /// Says what to install.
    Missing(String),
    Ran {
        search: Tally,
        control: Option<Tally>,
    },
}

/// The search goes on to the entry's own seed, whatever the budget. `sets` apply to both the search and the control.
pub(crate) fn measure(
    loader: &Loader,
    entry: &Entry,
    sets: &[String],
    budget: Budget,
    pool: &rayon::ThreadPool,
) -> Result<Measurement, CliError> {
    let (path, control_sets) = (library::entry_path(&entry.name), [&entry.control(), sets].concat());
    let (failing, holding) = (ScenarioInput::new(loader, &path, sets), ScenarioInput::new(loader, &path, &control_sets));
    let (plan, control_plan) = (failing.load()?, (!entry.control().is_empty()).then(|| holding.load()).transpose()?);
    let seeds_left = |tally: &Tally| match tally.processor_seconds < budget.processor_seconds {
        true => budget.seeds.saturating_sub(tally.seeds),
        false => 0,
    };
    // One seed at a time, so that the processor time includes no later seed.
    let search_size =
        |tally: &Tally| u64::from(tally.found_in_seed.is_none() && (seeds_left(tally) > 0 || tally.seeds < entry.seed));
    let control_size = |tally: &Tally| seeds_left(tally).min(pool.current_num_threads() as u64);
    let progress = progress_bar(budget.seeds, &format!("seeds of {}", entry.name));
    let tally_of = |scenario, plan: &Plan, batch_size: &dyn Fn(&Tally) -> u64| {
        let (mut tally, start) = (Tally::default(), ProcessorTime::now().map_err(Stop::Error)?);
        while let size @ 1.. = batch_size(&tally) {
            progress.set_position(tally.seeds);
            let seed_of = |index: u64| plan.seed.wrapping_add(tally.seeds + index);
            let runs = pool.install(|| executor::map(size, |index| (seed_of(index), judge(plan, seed_of(index), &entry.check))));
            for (seed, run) in runs {
                tally.add(seed, run.map_err(|failure| Stop::of(scenario, seed, failure))?);
            }
            tally.processor_seconds = start.elapsed().map_err(Stop::Error)?.seconds();
        }
        Ok(tally)
    };
    let measurement = tally_of(failing, &plan, &search_size).and_then(|search| {
        let control = control_plan.map(|plan| tally_of(holding, &plan, &control_size)).transpose()?;
        Ok(Measurement::Ran { search, control })
    });
    progress.finish_and_clear();
    measurement.or_else(|stop| match stop {
        Stop::Missing(advice) => Ok(Measurement::Missing(advice)),
        Stop::Error(error) => Err(error),
    })
}

enum Stop {
    Missing(String),
    Error(CliError),
}

impl Stop {
    fn of(scenario: ScenarioInput<'_>, seed: u64, failure: RunFailure) -> Stop {
        match failure.path.strip_prefix("protocol.program.") {
            Some(INSTALL) => Stop::Missing(failure.message),
            _ => Stop::Error(scenario.run_error(seed, &failure)),
        }
    }
}

/// The verdict of a seed, and its digest if it violates the check.
fn judge(plan: &Plan, seed: u64, check: &str) -> Result<(VerdictStatus, Option<Digest>), RunFailure> {
    let plan = plan.for_seed(seed);
    let report = run_seed(&plan, seed, Verify::IfExpected)?;
    let is_found = report.explained_failures().iter().any(|(name, _)| name == check);
    Ok((report.verdict, is_found.then_some(report.outcome.digest)))
}

impl Tally {
    fn add(&mut self, seed: u64, (verdict, finding): (VerdictStatus, Option<Digest>)) {
        self.seeds += 1;
        self.undecided += u64::from(verdict == VerdictStatus::Undecided);
        if verdict == VerdictStatus::Failed {
            self.failed += 1;
            self.first_failed_seed.get_or_insert(seed);
        }
        if let Some(digest) = finding.filter(|_| self.found_in_seed.is_none()) {
            (self.found_in_seed, self.digest) = (Some(seed), Some(digest.to_string()));
        }
    }
}
