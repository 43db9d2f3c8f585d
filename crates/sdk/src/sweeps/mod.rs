//! Runs a scenario over a grid of settings and many seeds, and stores the results as Parquet files. A *point* is one combination
//! of settings, and each run is one *row*. A *part* is a file of consecutive rows, and a *shard* is a range of parts.

#[cfg(feature = "parquet")]
mod columns;
pub(crate) mod comparisons;
mod decoded;
mod earlier_comparisons;
pub(crate) mod failures;
pub(crate) mod folder;
pub(crate) mod judge;
pub(crate) mod measures;
pub(crate) mod merge;
#[cfg(feature = "parquet")]
mod part;
#[cfg(not(feature = "parquet"))]
#[path = "plain_part.rs"]
mod part;
pub(crate) mod part_error;
#[cfg(feature = "parquet")]
mod part_rows;
pub(crate) mod read;
pub(crate) mod request;
pub(crate) mod resume;
pub(crate) mod scenario_copy;
pub(crate) mod stored_result;
pub(crate) mod summary;
pub(crate) mod work;

use crate::built_in::library;
use crate::loading::{Loader, Parser, ScenarioInput, scenario_file};
use crate::resources::parallel::{progress_bar, thread_pool};
use crate::terminal::{CliError, PathText, SourceTexts, print_to_stderr, program, set_flags, shell_quoted};
use folder::Folder;
use quorate_lab_core::figures::sweep::source::SweepSource;
use quorate_lab_core::sweep::{Axis, Manifest, Sweep, settings};
use quorate_program::folders::TemporaryFolder;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{idle_options, risky_options, unused_settings};
use quorate_scenario::text::axes::CASE;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::text::{Origin, Override};
use read::{Fresh, Results};
use request::SweepRequest;
use scenario_copy::originals_of_sweep;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use work::{Halt, WorkError};

/// Runs these parts even if they exist, without a progress bar. Used by `bench`.
pub(crate) fn run_parts(sweep: &Sweep, path: &Path, parts: Range<u64>, pool: &rayon::ThreadPool) -> Result<(), CliError> {
    let folder = Folder::new(path);
    folder.claim(sweep, &sweep.manifest, None)?;
    let parts: Vec<u64> = parts.collect();
    let result = work::run_and_write(sweep, &folder, &parts, pool, &indicatif::ProgressBar::hidden(), work::NEVER);
    result.map(drop).map_err(|error| match error {
        WorkError::Other(error) => error,
        WorkError::Run(_, failure) => CliError::Input(failure.to_string()),
    })
}

/// Runs all parts, into a folder that lasts as long as the result.
pub(crate) fn run_whole(
    loader: &Loader,
    request: &SweepRequest,
    sweep: Arc<Sweep>,
    threads: Option<u16>,
) -> Result<Results, CliError> {
    let results = run_until_halt(loader, request, sweep, threads, None, work::NEVER)?;
    Ok(results.unwrap_or_else(|_| unreachable!("no run halts this sweep")))
}

/// Like [`run_whole`], but into `out` if there is one, and only until a run `halts`.
pub(crate) fn run_until_halt(
    loader: &Loader,
    request: &SweepRequest,
    sweep: Arc<Sweep>,
    threads: Option<u16>,
    out: Option<&Path>,
    halts: work::Halts,
) -> Result<Result<Results, Halt>, CliError> {
    let temporary =
        TemporaryFolder::create().map_err(|error| CliError::System(format!("cannot create a folder for the runs: {error}")))?;
    let sweep = if out.is_some() { Arc::new(Arc::unwrap_or_clone(sweep).with_sized_parts()) } else { sweep };
    let (path, manifest) = (out.unwrap_or(temporary.path()), &sweep.manifest);
    let folder = Folder::new(path);
    folder.claim(&sweep, manifest, out.map(|_| originals_of_sweep(loader, request, &sweep)).as_ref())?;
    folder.store_columns(request)?;
    let (parts, progress) = (Vec::from_iter(0..manifest.partitioning.parts()), progress_bar(manifest.rows(), "runs"));
    let result = work::run_and_write(&sweep, &folder, &parts, &thread_pool(threads)?, &progress, halts);
    progress.finish_and_clear();
    if let Some(halt) = result.map_err(|error| describe_work_error(loader, request, manifest, error))? {
        return Ok(Err(halt));
    }
    let results = Results::open(loader, path)?;
    let text = String::from_utf8_lossy(&request.texts.bytes).into_owned();
    Ok(Ok(Results { fresh: Some(Arc::new(Fresh { sweep, text, _folder: Some(temporary) })), ..results }))
}

/// For a row that produced no report, the error has a command that replays the row.
pub(crate) fn describe_work_error(loader: &Loader, request: &SweepRequest, manifest: &Manifest, error: WorkError) -> CliError {
    let ((point, seed), failure) = match error {
        WorkError::Other(error) => return error,
        WorkError::Run(row, failure) => (manifest.point_and_seed(row), failure),
    };
    match ScenarioInput::new(loader, &request.file, &all_set_args(manifest, point)).run_error(seed, &failure) {
        located @ CliError::InvalidFile(..) => {
            CliError::Rendered(format!("{}to replay it: {}\n", located.text(), replay_command(loader, manifest, point, seed)))
        }
        error => error,
    }
}

/// Sums the file sizes of all parts. A missing part counts as 0 bytes.
pub(crate) fn total_part_size_bytes(sweep: &Sweep, path: &Path) -> u64 {
    let folder = Folder::new(path);
    let size = |part| std::fs::metadata(folder.part_path(part)).map_or(0, |file| file.len());
    (0..sweep.manifest.partitioning.parts()).map(size).sum()
}

/// Parses the scenario at every point of the grid, so that errors are reported before anything runs. The runs also measure what the
/// lists of `measures` need. That takes further overrides, so that the manifest records how to repeat the sweep.
pub(crate) fn plan_sweep(loader: &Loader, request: &SweepRequest, measures: &[String]) -> Result<Sweep, CliError> {
    let overrides = scenario_file::overrides(&request.set)?;
    let sweep = plan_grid(loader, request, &request.set)?;
    warn_about_unused_settings(&request.texts, &overrides, &sweep.manifest.axes, sweep.plans());
    let added = with_source(&sweep, |source| source.settings_to_measure(&[measures, &request.drawn_measures].concat()));
    if added.is_empty() {
        return Ok(sweep);
    }
    plan_grid(loader, request, &[&request.set[..], &added].concat()).map_err(|error| match error {
        CliError::Rendered(text) => CliError::Rendered(
            text + "note: that --set stands for a measure that you have asked for, which must be valid at every point. If it differs \
                    between cases, give it one name in each, as in cases.CASE.measures.NAME = \"…\"\n",
        ),
        error => error,
    })
}

/// Lends what the measures of a sweep can refer to. The expectations are those of the first point.
pub(crate) fn with_source<T>(sweep: &Sweep, action: impl FnOnce(SweepSource<'_>) -> T) -> T {
    let plan_at = &|point: u64| sweep.plans().get(point as usize).cloned();
    let expectations = &sweep.plans()[0].measured_expectations();
    action(SweepSource { manifest: &sweep.manifest, expectations, plan_at })
}

fn plan_grid(loader: &Loader, request: &SweepRequest, set: &[String]) -> Result<Sweep, CliError> {
    let (axes, plans) = plan_points(loader, request, set)?;
    let seeds = request.seeds.unwrap_or(plans[0].ci.seeds.into());
    let first_seed = request.seed.unwrap_or(plans[0].seed);
    Sweep::new(&request.file.to_text(), set, axes, plans, seeds, first_seed).map_err(CliError::Input)
}

fn plan_points(loader: &Loader, request: &SweepRequest, set: &[String]) -> Result<(Vec<Axis>, Vec<Plan>), CliError> {
    let overrides = scenario_file::overrides(set)?;
    let axes = request.grid(&overrides)?;
    let points = count_points(&axes)?;
    let plan_point = |point| {
        let varied = varied_overrides(&axes, point);
        let plan = Parser::new(loader, &request.file, &[&overrides[..], &varied].concat()).parse_and_check(request.texts.clone());
        plan.map_err(|error| describe_error_at_point(request, &varied, error))
    };
    let plans = (0..points).map(plan_point).collect::<Result<Vec<Plan>, CliError>>()?;
    Ok((axes, plans))
}

/// Prints each warning once. Which settings take effect depends on the protocol, so the first point of each protocol stands for
/// the others.
fn warn_about_unused_settings(texts: &SourceTexts, fixed: &[Override], axes: &[Axis], plans: &[Plan]) {
    let (mut protocols, mut first_points) = (Vec::new(), Vec::new());
    for (point, plan) in plans.iter().enumerate() {
        if !protocols.contains(&plan.protocol.name) {
            protocols.push(plan.protocol.name);
            first_points.push(point);
        }
    }
    let mut printed = Vec::new();
    for point in first_points {
        let overrides = [fixed, &varied_overrides(axes, point as u64)].concat();
        let mut idle = idle_options(&plans[point], &texts.source(), &overrides);
        // An option is worth setting if it has an effect at any point.
        for (other, plan) in plans.iter().enumerate().filter(|(_, plan)| plan.protocol.name == plans[point].protocol.name) {
            if !idle.is_empty() {
                let idle_there = idle_options(plan, &texts.source(), &[fixed, &varied_overrides(axes, other as u64)].concat());
                idle.retain(|(path, _)| idle_there.iter().any(|(other, _)| other == path));
            }
        }
        let idle = idle.into_iter().map(|(_, warning)| warning);
        for warning in unused_settings(&plans[point], &texts.source(), &overrides, &protocols).into_iter().chain(idle) {
            if !printed.contains(&warning) {
                print_to_stderr(&format!("{warning}\n"));
                printed.push(warning);
            }
        }
    }
    for (point, plan) in plans.iter().enumerate() {
        let overrides = [fixed, &varied_overrides(axes, point as u64)].concat();
        crate::terminal::warn_once(&risky_options(plan, &texts.source(), &overrides));
    }
}

fn count_points(axes: &[Axis]) -> Result<u64, CliError> {
    let points = axes.iter().try_fold(1u64, |points, axis| points.checked_mul(axis.values.len() as u64));
    let too_many = || CliError::Input(format!("the grid has more than {POINTS_MAX} points; vary fewer keys or values"));
    points.filter(|points| *points <= POINTS_MAX).ok_or_else(too_many)
}

/// The `--set` arguments of each point. A plain scenario has one.
pub(crate) fn sets_of_points(request: &SweepRequest) -> Result<Vec<Vec<String>>, CliError> {
    let axes = request.axes()?;
    let varied = |point| settings(&axes, point).into_iter().map(|(key, value)| format!("{key}={value}"));
    Ok((0..count_points(&axes)?).map(|point| request.set.iter().cloned().chain(varied(point)).collect()).collect())
}

fn varied_overrides(axes: &[Axis], point: u64) -> Vec<Override> {
    settings(axes, point).into_iter().map(|(key, value)| Override { key: key.to_string(), value: value.to_string() }).collect()
}

/// Maximum number of grid points, because the plans of all points are kept in memory.
const POINTS_MAX: u64 = 1_000_000;

/// Reports an error at a point of the grid, and names the --vary flag that caused it.
fn describe_error_at_point(request: &SweepRequest, varied: &[Override], error: CliError) -> CliError {
    let mut text = String::new();
    if let CliError::InvalidFile(errors, _) = &error {
        for problem in &errors.problems {
            let Origin::Flag(flag) = &problem.origin else { continue };
            let axis_index = varied.iter().position(|setting| *flag == format!("{}={}", setting.key, setting.value));
            let Some(axis_index) = axis_index else { continue };
            let path = if problem.path.is_empty() { String::new() } else { format!("{}: ", problem.path) };
            let value = &varied[axis_index].value;
            text += &format!("error: --vary {}: {value}: {path}{}\n", request.vary[axis_index], problem.message);
            if let Some(help) = bare_range_help(&varied[axis_index]).as_ref().or(problem.help.as_ref()) {
                text += &format!("      = help: {help}\n");
            }
            let key = &varied[axis_index].key;
            let is_bare_option = problem.path == *key && stands_for(key, &format!("protocol.NAME.{key}"));
            if is_bare_option && request.design.has_open_axis() && !request.chooses_cases(&request.vary[axis_index]) {
                text += &format!("      = help: to vary it only in the cases of one protocol, write protocol.NAME.{key}\n");
            }
        }
    }
    // The value may be invalid only in combination with others.
    let combination_note = if varied.len() > 1 { format!("this occurs with {}\n", vary_flags(varied)) } else { String::new() };
    if !text.is_empty() {
        return CliError::Rendered(text + &combination_note);
    }
    match error {
        CliError::InvalidFile(..) if !varied.is_empty() => {
            CliError::Rendered(format!("{}this occurs with {}\n", error.text(), vary_flags(varied)))
        }
        error => error,
    }
}

/// Says how to write a range, if the value is a bare `A..B`.
fn bare_range_help(Override { key, value }: &Override) -> Option<String> {
    let (start, end) = value.split_once("..")?;
    [start, end].iter().all(|end| end.starts_with(|first: char| first.is_ascii_digit())).then(|| {
        format!("{value} is one value; for a range, write --vary '{key}={value} step STEP' or --vary '{key}={value} log COUNT'")
    })
}

/// The values at a point as flags: `--vary nodes=3 --vary network.loss=0.1`.
fn vary_flags(varied: &[Override]) -> String {
    let flag = |Override { key, value }: &Override| {
        if key == CASE { format!("--case {value}") } else { format!("--vary {key}={value}") }
    };
    varied.iter().map(flag).collect::<Vec<_>>().join(" ")
}

/// The varied keys at a point, as `KEY=VALUE` arguments for `--set`.
pub(crate) fn varied_set_args(manifest: &Manifest, point: u64) -> Vec<String> {
    manifest.settings(point).into_iter().map(|(key, value)| format!("{key}={value}")).collect()
}

/// All `--set` arguments needed to reproduce a point with `quorate run`.
pub(crate) fn all_set_args(manifest: &Manifest, point: u64) -> Vec<String> {
    [&manifest.set[..], &varied_set_args(manifest, point)].concat()
}

fn scenario_arguments(loader: &Loader, manifest: &Manifest) -> String {
    let permission = loader.permission.flag().map(|flag| format!(" {flag}")).unwrap_or_default();
    shell_quoted(&library::display_name(Path::new(&manifest.file))) + &permission
}

pub(crate) fn replay_command(loader: &Loader, manifest: &Manifest, point: u64, seed: u64) -> String {
    run_command(loader, manifest, &all_set_args(manifest, point), seed)
}

fn run_command(loader: &Loader, manifest: &Manifest, sets: &[String], seed: u64) -> String {
    [vec![format!("{} run {} --seed {seed}", program(), scenario_arguments(loader, manifest))], set_flags(sets)]
        .concat()
        .join(" ")
}

/// The command that runs the missing parts of a sweep.
pub(crate) fn resume_command(loader: &Loader, manifest: &Manifest, folder: &Path) -> String {
    let mut line = format!("{} sweep {}", program(), scenario_arguments(loader, manifest));
    manifest.axes.iter().for_each(|axis| line += &format!(" --vary {}", shell_quoted(&axis.text())));
    line += &format!(" --seeds {} --seed {}", manifest.seeds, manifest.first_seed);
    manifest.set.iter().for_each(|set| line += &format!(" --set {}", shell_quoted(set)));
    line + &format!(" --out {}", shell_quoted(&folder.to_text()))
}
