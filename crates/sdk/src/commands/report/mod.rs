//! `quorate report`: writes an HTML page about a run, a check, a sweep or a table. It opens with the answer: the story and the
//! diagram of a failure, the question of a table, or the verdicts. The commands that reproduce everything come last.

mod sweep;
mod table;

use crate::files::write_file;
use crate::flags::ReportFlags;
use crate::loading::subject::{self, Subject};
use crate::loading::{Loader, RunResult, ScenarioInput};
use crate::resources::parallel::thread_pool;
use crate::resources::spill;
use crate::running::page::{ScenarioSource, page};
use crate::running::repetition::warn_unless_repeating;
use crate::running::seeds::{SeedRuns, Seeds, run_seeds};
use crate::sweeps::read::Results;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::summary::check_columns;
use crate::sweeps::{plan_sweep, run_whole};
use crate::terminal::{CliError, Status};
use quorate_run::run::RunFailure;
use quorate_run::run::wanted::WantedMetrics;
use std::path::Path;

/// Writes the page. For a scenario or a stored result, the exit status reflects the verdict.
pub(crate) fn write_report(loader: &Loader, flags: &ReportFlags) -> Result<Status, CliError> {
    let subject = Subject::find(&flags.input)?;
    if !matches!(subject, Subject::Scenario(_)) {
        subject::reject_flags(&flags.input, "this is no scenario", &[("--vary", !flags.vary.is_empty())])?;
    }
    let (page, status) = match subject {
        Subject::Scenario(path) => scenario_page(loader, flags, &path)?,
        Subject::Result(path) => result_page(loader, flags, &path)?,
        Subject::Table(path) => (table::table_page(loader, flags, &path)?, Status::Held),
        Subject::Sweep(folder) => {
            reject_run_flags(flags, "this is the result of a sweep")?;
            (sweep::sweep_page(Results::open(loader, &folder)?, &folder)?.0, Status::Held)
        }
    };
    write_file(&flags.out, &page)?;
    Ok(status)
}

/// Rejects `--seed`, `--seeds` and `--set`, which cannot change a stored result.
fn reject_run_flags(flags: &ReportFlags, reason: &str) -> Result<(), CliError> {
    let given = [("--seeds", flags.seeds.is_some()), ("--seed", flags.seed.is_some()), ("--set", !flags.set.is_empty())];
    subject::reject_flags(&flags.input, reason, &given)
}

/// Runs a scenario in the same way as `quorate check`.
fn scenario_page(loader: &Loader, flags: &ReportFlags, path: &Path) -> Result<(String, Status), CliError> {
    let request = SweepRequest::read(path, &flags.set, &flags.vary, &[])?.with_seeds(flags.seed, flags.seeds);
    if !request.vary.is_empty() {
        let sweep = plan_sweep(loader, &request, &request.columns)?;
        check_columns(&request.columns, &sweep)?;
        warn_unless_repeating(sweep.plans());
        return sweep::sweep_page(run_whole(loader, &request, sweep.into(), flags.threads)?, Path::new("results"));
    }
    let scenario = ScenarioInput::new(loader, path, &flags.set).with_texts(&request.texts);
    let mut plan = scenario.load()?;
    plan.seed = flags.seed.unwrap_or(plan.seed);
    warn_unless_repeating([&plan]);
    let seeds = match (flags.seeds, flags.seed) {
        (None, Some(_)) => Seeds::Single,
        (None, None) => Seeds::OfScenario,
        (Some(count), _) => Seeds::UntilDecided(count.into()),
    };
    let run_error = |seed, failure: &RunFailure| scenario.run_error(seed, failure);
    let SeedRuns { summary: report, budget, .. } =
        thread_pool(flags.threads)?.install(|| run_seeds(&plan, seeds, &WantedMetrics::All, false, path, &run_error))?;
    Ok((page(&plan, &report, budget, &[], &ScenarioSource::File(scenario), flags.threads, &run_error)?, report.verdict.into()))
}

/// Repeats the runs of a result, because the page shows more than the result contains.
fn result_page(loader: &Loader, flags: &ReportFlags, path: &Path) -> Result<(String, Status), CliError> {
    reject_run_flags(flags, "this is a stored result")?;
    let mut result = RunResult::read(loader, path)?;
    result.plan.seed = result.first_seed;
    let run_error = |seed, failure: &RunFailure| result.run_error(seed, failure);
    let seeds = result.seeds.map_or(Seeds::Single, Seeds::All);
    let SeedRuns { summary: report, runs, .. } =
        thread_pool(flags.threads)?.install(|| run_seeds(&result.plan, seeds, &WantedMetrics::All, false, path, &run_error))?;
    let digest = if result.seeds.is_some() { report.digest } else { runs.digest_of(report.first_seed).map_err(spill::error)? };
    result.check_digest(digest)?;
    Ok((
        page(&result.plan, &report, report.seeds, &[], &ScenarioSource::Page(loader), flags.threads, &run_error)?,
        report.verdict.into(),
    ))
}
