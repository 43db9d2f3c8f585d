//! Builds the HTML reports for scenarios and for results of `quorate run`.

use super::{TracedRun, figures_html, reject_run_flags, render_page};
use crate::check::{self, Seeds};
use crate::command_line::shell_quoted;
use crate::flags::ReportFlags;
use crate::output::{CliError, Status};
use crate::parallel::thread_pool;
use crate::plot::runs::{RunResult, run_seeds};
use crate::reproduction::Reproduction;
use crate::run::run_error;
use crate::scenario_file;
use crate::spill;
use quorate_harness::registry::Registry;
use quorate_lab::describe::plan_to_toml;
use quorate_lab::expect::VerdictStatus;
use quorate_lab::figures::{RunData, default_kind, draw};
use quorate_lab::plan::Plan;
use quorate_lab::report::cases::Case;
use quorate_lab::report::html::{Source, verdicts};
use quorate_lab::report::section::Section;
use quorate_lab::report::text::describe_setting;
use quorate_lab::run::{MultiRunReport, RunFailure};
use std::path::Path;

/// Runs a scenario in the same way as `quorate check`.
pub(super) fn scenario_page(registry: &Registry, flags: &ReportFlags, path: &Path) -> Result<(String, Status), CliError> {
    let mut plan = scenario_file::load(registry, path, &flags.set)?;
    plan.seed = flags.seed.unwrap_or(plan.seed);
    // With --seed alone, only that seed runs.
    let seeds = Seeds::UntilDecided(flags.seeds.or(flags.seed.map(|_| 1)).unwrap_or(plan.ci.seeds).into());
    let run_error = |seed, failure: &RunFailure| run_error(path, &flags.set, seed, failure);
    let (report, _) = thread_pool(flags.threads)?.install(|| check::run_seeds(&plan, seeds, false, path, &run_error))?;
    let origin = ScenarioSource::File { path, sets: &flags.set };
    Ok((page(&plan, &report, &origin, flags.threads, &run_error)?, report.verdict.into()))
}

/// Repeats the runs of a result, because the page shows more than the result contains.
pub(super) fn result_page(registry: &Registry, flags: &ReportFlags, path: &Path) -> Result<(String, Status), CliError> {
    reject_run_flags(flags, "this is a stored result")?;
    let mut result = RunResult::read(registry, path)?;
    result.plan.seed = result.first_seed;
    let run_error = |seed, failure: &RunFailure| result.run_error(seed, failure);
    let seeds = Seeds::All(result.seeds.unwrap_or(1));
    let (report, runs) =
        thread_pool(flags.threads)?.install(|| check::run_seeds(&result.plan, seeds, false, path, &run_error))?;
    let digest = if result.seeds.is_some() { report.digest } else { runs.digest_of(report.first_seed).map_err(spill::error)? };
    result.check_digest(digest)?;
    Ok((page(&result.plan, &report, &ScenarioSource::Page, flags.threads, &run_error)?, report.verdict.into()))
}

/// Where a reader of the page can find the scenario. This determines the replay commands.
pub(crate) enum ScenarioSource<'a> {
    /// A file, with the values of `--set`.
    File { path: &'a Path, sets: &'a [String] },
    /// The copy of the scenario embedded in the page.
    Page,
}

impl ScenarioSource<'_> {
    fn replay(&self, plan: &Plan, runs: &Reproduction) -> String {
        let words = match self {
            ScenarioSource::File { path, sets } => runs.command("run", path, sets),
            ScenarioSource::Page => runs.command("run", Path::new(&format!("{}.toml", safe_file_name(&plan.name))), &[]),
        };
        words.join(" ")
    }
}

/// Returns the file name that the page suggests for saving the embedded scenario.
fn saved_file_name(name: &str) -> String {
    shell_quoted(&format!("{}.toml", safe_file_name(name)))
}

/// Removes special characters from a name, for use in a file name.
pub(crate) fn safe_file_name(name: &str) -> String {
    name.chars().filter(|letter| letter.is_ascii_alphanumeric() || *letter == '-').take(80).collect()
}

/// Maximum number of runs in a figure. These runs are repeated, because the report does not keep the data that figures need.
const DRAWN_RUNS_MAX: u64 = 1_000;

/// Builds the page of a scenario, with a diagram of a failing run or else of the first run.
pub(crate) fn page(
    plan: &Plan,
    report: &MultiRunReport<'_>,
    origin: &ScenarioSource<'_>,
    threads: Option<u16>,
    run_error: &(impl Fn(u64, &RunFailure) -> CliError + Sync),
) -> Result<String, CliError> {
    let cases: Vec<Case> =
        report.cases().into_iter().map(|case| Case { observed: describe_observation(report.seeds, &case), ..case }).collect();
    let failed_cases = cases.iter().filter(|case| case.standing == VerdictStatus::Failed);
    let failing_run = failed_cases.map(|case| Reproduction::of_case(report, case)).find(|runs| runs.seeds == 1);
    let failing_seed = failing_run.as_ref().map(|run| run.seed);
    let seed = failing_seed.unwrap_or(report.first_seed);
    let drawn_plan = plan.for_seed(seed);
    let traced_run = TracedRun::record(&drawn_plan, seed).map_err(|failure| run_error(seed, &failure))?;
    let last_seed = report.first_seed + (report.seeds - 1);
    let seeds_text = if report.seeds == 1 {
        format!("seed {last_seed}")
    } else {
        format!("{} seeds, {} to {last_seed}", report.seeds, report.first_seed)
    };

    let mut drawn_runs = vec![vec![RunData::of(&traced_run.run)]];
    if report.seeds > 1 {
        let drawn_seeds = report.seeds.min(DRAWN_RUNS_MAX);
        drawn_runs.insert(0, run_seeds(plan, report.first_seed, drawn_seeds, threads, run_error)?);
    }
    let (mut figures, mut kinds) = (Vec::new(), Vec::new());
    for runs in drawn_runs {
        let kind = default_kind(plan, &runs);
        // Skip the traced run's figure if the figure of all runs is of the same kind, because that already includes its curve.
        if !kinds.contains(&kind) {
            figures.extend(draw(kind, plan, &[(String::new(), runs)]));
            kinds.push(kind);
        }
    }

    let mut above = verdicts(report.verdict, &seeds_text, &cases);
    above += &figures_html(&figures);
    let mut below = String::new();
    if report.seeds > 1 {
        let reason = match cases.iter().find(|case| case.seed.is_some()).map(|case| case.standing) {
            Some(VerdictStatus::Failed) => "which fails",
            Some(VerdictStatus::Undecided) => "the worst for an undecided expectation",
            _ => "the first one",
        };
        above +=
            &format!("<section id=\"of\"><p>The sections below describe the run with seed {seed}, {reason}.</p></section>\n");
        below += &Section { heading: "Metrics of all seeds", ..report.metrics() }.to_html();
    }
    above += &format!("<div class=\"parts\">\n{}</div>\n", traced_run.sections());

    let mut saved_plan = plan.clone();
    saved_plan.seed = seed;
    let mut commands =
        vec![(format!("seed {seed}"), origin.replay(plan, &failing_run.unwrap_or(Reproduction::of_seeds(seed, 1))))];
    if report.seeds > 1 {
        let all_seeds_command = origin.replay(plan, &Reproduction::of_seeds(report.first_seed, report.seeds));
        commands.insert(0, ("all seeds".to_string(), all_seeds_command));
    }
    let caption = match origin {
        ScenarioSource::File { .. } => "The scenario as it was run".to_string(),
        ScenarioSource::Page => format!("The scenario as it was run: save it as {}", saved_file_name(&plan.name)),
    };
    let run_digest = traced_run.run.outcome.digest.to_string();
    let (digest, facts) = match report.seeds {
        1 => (run_digest, Vec::new()),
        _ => (report.digest.to_string(), vec![("digest of the run shown", run_digest)]),
    };
    let source = Source {
        version: crate::version::version_text(),
        subject: format!("scenario {}, {seeds_text}", plan.name),
        digest,
        commands,
        facts,
        text: (caption, plan_to_toml(&saved_plan)),
    };
    let subtitle = format!("{} {}", plan.summary, describe_setting(&drawn_plan, Some(seed)));
    Ok(render_page(&plan.name, subtitle.trim(), &above, &(below + &source.to_html()), Some(&traced_run)))
}

/// Returns the observed value of an expectation or check. For a single seed, strips the phrases that count runs.
fn describe_observation(seeds: u64, case: &Case) -> String {
    match (seeds, case.observed.split_once("in the first: ")) {
        (1, Some((_, evidence))) => evidence.to_string(),
        (1, None) if case.observed.starts_with("0 failures") => String::new(),
        _ => case.observed.clone(),
    }
}
