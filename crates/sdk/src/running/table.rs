//! Runs the jobs of a table on all cores. The results do not depend on the number of threads.

use super::seeds::PoolSimulator;
use crate::loading::Parser;
use crate::loading::table_plan::{LoadedTable, scenario_path};
use crate::resources::parallel::{check_job_count, run_jobs};
use crate::terminal::{CliError, SourceTexts, classify_failure, hide_caught_panics};
use indicatif::ProgressBar;
use quorate_lab_core::figures::{Chart, claims_figure, comparison_figure, costs_figure};
use quorate_lab_core::search::tuning::tune;
use quorate_lab_core::search::{SearchError, Tuning};
use quorate_lab_core::table::{Job, TablePlan, TableReport, TableSearch};
use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::text::Override;
use std::path::Path;

/// A table of known bugs shrinks its failing runs only if it has at least this many runs. Shrinking takes minutes, so
/// quick runs with few seeds skip it.
const SHRINKING_RUNS_MIN: u64 = 20_000;

/// Runs all jobs of the table. For a table of known bugs, also shrinks the first run that found each bug. `label` follows
/// the number of runs in the progress bar.
pub(crate) fn run_plan(plan: &LoadedTable, threads: Option<u16>, label: &str) -> Result<TableReport, CliError> {
    let jobs = plan.jobs();
    super::repetition::warn_unless_repeating(plan.plans());
    let results: Vec<RunRow> = run_jobs(threads, jobs.len() as u64, label, |index| {
        let job = jobs[index as usize];
        plan.run(job).map_err(|failure| run_error(plan, job, &failure))
    })?;
    let mut report = plan.report(&results);
    let mut bugs = plan.bugs_in(&results);
    bugs.retain(|_| results.len() as u64 >= SHRINKING_RUNS_MIN);
    let shrunk_faults = hide_caught_panics(|| {
        run_jobs(threads, bugs.len() as u64, "bugs", |index| {
            plan.shrink(bugs[index as usize]).map_err(|failure| CliError::Input(format!("{}: {failure}", plan.name())))
        })
    })?;
    bugs.into_iter().zip(shrunk_faults).for_each(|(bug, faults)| report.add_shrunk_faults(bug, faults));
    let bug_searches = plan.bug_searches();
    let explored = run_jobs(threads, bug_searches.len() as u64, "exhaustive searches", |index| {
        let result = plan.search_bug(bug_searches[index as usize]);
        result.map_err(|failure| classify_failure(&failure, format!("{}: {failure}", plan.name())))
    })?;
    bug_searches.into_iter().zip(&explored).for_each(|(search, results)| report.add_bug_search(search, results));
    let searches = plan.searches();
    if !searches.is_empty() {
        check_job_count(searches.iter().map(|search| u64::from(search.budget.runs)).sum(), "runs")?;
        let results = run_jobs(threads, searches.len() as u64, "searches", |index| run_search(plan, &searches[index as usize]))?;
        plan.add_searches(&mut report, &results);
    }
    Ok(report)
}

fn run_search(table: &LoadedTable, search: &TableSearch<'_>) -> Result<Tuning, CliError> {
    let scenario = search.scenario;
    let path = scenario_path(&table.folder, &scenario.path);
    let texts = SourceTexts::read(&path)?;
    let load = |setting: &[Override]| {
        let override_folder = &|path: &str| if scenario.sets_path(path) { &*table.folder } else { Path::new("") };
        let overrides = [&scenario.overrides, setting].concat();
        Parser { loader: &table.loader, path: &path, overrides: &overrides, override_folder }.parse_and_check(texts.clone())
    };
    tune(&search.question, search.budget, &PoolSimulator { load: &load, progress: ProgressBar::hidden() }).map_err(|error| {
        let message = format!("{}: {}: {error}", table.name(), scenario.path);
        if matches!(error, SearchError::Panic(..)) { CliError::System(message) } else { CliError::Input(message) }
    })
}

/// Builds the error for a job that produced no result.
pub(crate) fn run_error(plan: &TablePlan, job: Job, failure: &RunFailure) -> CliError {
    let path = plan.scenarios().nth(job.scenario).map_or("", |(scenario, _)| &scenario.path);
    classify_failure(failure, format!("{}: {path}, seed {}: {failure}", plan.name(), job.seed))
}

pub(crate) fn default_figure(plan: &TablePlan, report: &TableReport, name_filter: &str) -> Result<Chart, String> {
    match &report.comparison {
        Some(comparison) => comparison_figure(report, comparison, name_filter),
        None if report.has_growth() => costs_figure(plan, report, name_filter),
        None => claims_figure(report, name_filter),
    }
}

/// Adds to a figure of the rows whose names contain `name_filter` their parameters, and what is amiss with their values.
pub(crate) fn with_caveats(mut chart: Chart, table: &TableReport, name_filter: &str) -> Chart {
    chart.note.extend(table.setting.sentence().map(|sentence| format!(" {sentence}")));
    chart.add_caveats(table.caveats(name_filter));
    chart
}
