//! `quorate sweep`: runs a scenario over a grid of settings and many seeds, and writes Parquet files. A *point* is one
//! combination of settings, and each run is one *row*. A *part* is a file of consecutive rows, and a *shard* is a range of parts.
//! Intact parts are kept, so the same command resumes an interrupted sweep.

#[cfg(feature = "parquet")]
mod columns;
pub(crate) mod folder;
pub(crate) mod judge;
pub(crate) mod merge;
pub(crate) mod overhead;
#[cfg(feature = "parquet")]
mod part;
#[cfg(not(feature = "parquet"))]
#[path = "plain_part.rs"]
mod part;
mod part_error;
#[cfg(feature = "parquet")]
mod part_rows;
pub(crate) mod read;
mod resume;
pub(crate) mod scenario_copy;
mod summary;
mod work;

use crate::command_line::{program, shell_quoted};
use crate::flags::SweepFlags;
use crate::library;
use crate::output::{CliError, Status, print, print_to_stderr};
use crate::parallel::{progress_bar, thread_pool};
use crate::run;
use crate::scenario_file::{self, SourceTexts};
use folder::Folder;
use part::PartError;
use quorate_harness::registry::Registry;
use quorate_lab::plan::Plan;
use quorate_lab::run::RunFailure;
use quorate_lab::sweep::{Axis, Manifest, Shard, Sweep, format_ranges, grid, settings};
use quorate_lab::text::{Origin, Override, idle_options, risky_options, unused_settings};
use rayon::prelude::*;
use resume::Earlier;
use std::ops::Range;
use std::path::Path;
use work::WorkError;

/// Runs the missing parts of the sweep or of a shard, or with `--missing` lists the incomplete shards.
pub(crate) fn run_sweep(registry: &Registry, flags: &SweepFlags) -> Result<Status, CliError> {
    let mut sweep = plan_sweep(registry, flags)?;
    let folder = Folder::new(&flags.out);
    summary::check_flags(flags, &sweep)?;
    let pool = thread_pool(flags.threads)?;
    let earlier = Earlier::find(registry, &folder, &sweep)?;
    let manifest = earlier.as_ref().map_or(&sweep.manifest, |earlier| &earlier.manifest);
    if let Some(shard_count) = flags.missing {
        let missing = incomplete_shards(manifest, &folder, shard_count, &pool)?;
        let text = format_ranges(missing);
        if !text.is_empty() {
            print(&format!("{text}\n"))?;
        }
        return Ok(Status::Held);
    }
    // Only an equal hash proves that the stored rows came from this text.
    let scenario = scenario_copy::read(&flags.file)?.filter(|_| manifest.plan == sweep.manifest.plan);
    folder.claim(manifest, scenario.as_deref())?;
    let partitioning = manifest.partitioning;
    let parts = flags.shard.map_or(0..partitioning.parts(), |shard| partitioning.parts_of(shard));
    let parts_to_run = missing_parts(manifest, &folder, parts.clone(), &pool)?;
    if let Some(earlier) = earlier {
        sweep = earlier.resume(sweep, !parts_to_run.is_empty(), &pool)?;
    }
    run_with_progress(flags, &sweep, &folder, parts.clone(), &parts_to_run, &pool)?;
    match flags.shard {
        None => return summary::merge_and_print(registry, &flags.summary, &flags.out),
        Some(Shard { number, of }) => {
            let rows: u64 = parts.clone().map(|part| partitioning.rows_of(part)).map(|rows| rows.end - rows.start).sum();
            let (part_count, total_parts) = (parts.end - parts.start, partitioning.parts());
            print(&format!(
                "shard {number} of {of}: {rows} rows in {part_count} of {total_parts} parts are complete\n\
                 when all shards are complete: quorate merge {}\n",
                shell_quoted(&flags.out.display().to_string())
            ))?;
        }
    }
    Ok(Status::Held)
}

/// Checks the file of a part. Returns `None` if it is present and intact.
fn part_error(manifest: &Manifest, folder: &Folder, part: u64) -> Result<Option<PartError>, CliError> {
    Ok(folder.read_part(manifest, part)?.err())
}

/// Splits the sweep into `shard_count` shards, and returns the numbers of the shards with missing or damaged parts.
fn incomplete_shards(
    manifest: &Manifest,
    folder: &Folder,
    shard_count: u64,
    pool: &rayon::ThreadPool,
) -> Result<Vec<u64>, CliError> {
    let is_intact: Vec<bool> = match folder.manifest()? {
        None => vec![false; manifest.partitioning.parts() as usize],
        Some(existing) => {
            folder.check_same_sweep(manifest, &existing)?;
            let is_intact_part = |part: u64| Ok(part_error(manifest, folder, part)?.is_none());
            pool.install(|| {
                (0..manifest.partitioning.parts()).into_par_iter().map(is_intact_part).collect::<Result<_, CliError>>()
            })?
        }
    };
    let is_incomplete = |number: &u64| {
        manifest.partitioning.parts_of(Shard { number: *number, of: shard_count }).any(|part| !is_intact[part as usize])
    };
    Ok((1..=shard_count).filter(is_incomplete).collect())
}

/// Returns those of `parts` that are missing or damaged.
fn missing_parts(
    manifest: &Manifest,
    folder: &Folder,
    parts: Range<u64>,
    pool: &rayon::ThreadPool,
) -> Result<Vec<u64>, CliError> {
    let error_of_part = |part: u64| Ok((part, part_error(manifest, folder, part)?));
    let errors: Vec<(u64, Option<PartError>)> =
        pool.install(|| parts.into_par_iter().map(error_of_part).collect::<Result<_, CliError>>())?;
    let mut parts_to_run = Vec::new();
    for (part, error) in errors {
        let Some(error) = error else { continue };
        let message = format!("{}: {}", folder.part_path(part).display(), error.describe());
        match error {
            PartError::Missing => {}
            PartError::Damaged => print_to_stderr(&format!("{message}; running it again\n")),
            PartError::Foreign(_) | PartError::Misplaced(_) => {
                return Err(CliError::Input(format!("{message}; move it elsewhere")));
            }
        }
        parts_to_run.push(part);
    }
    Ok(parts_to_run)
}

/// Runs `parts_to_run`. The progress bar counts the rest of `parts` as done.
fn run_with_progress(
    flags: &SweepFlags,
    sweep: &Sweep,
    folder: &Folder,
    parts: Range<u64>,
    parts_to_run: &[u64],
    pool: &rayon::ThreadPool,
) -> Result<(), CliError> {
    let manifest = &sweep.manifest;
    let row_count = |part: u64| manifest.partitioning.rows_of(part).end - manifest.partitioning.rows_of(part).start;
    let total_runs: u64 = parts.map(row_count).sum();
    let remaining_runs: u64 = parts_to_run.iter().copied().map(row_count).sum();
    let progress = progress_bar(total_runs, "runs");
    progress.set_position(total_runs - remaining_runs);
    progress.reset_eta();
    let result = work::run_and_write(sweep, folder, parts_to_run, pool, &progress);
    progress.finish_and_clear();
    result.map_err(|error| match error {
        WorkError::Other(error) => error,
        WorkError::Run(row, failure) => error_for_failed_row(flags, manifest, row, &failure),
    })
}

/// Runs these parts even if they exist, without a progress bar. Used by `bench` and `plot`.
pub(crate) fn run_parts(sweep: &Sweep, path: &Path, parts: Range<u64>, pool: &rayon::ThreadPool) -> Result<(), CliError> {
    let folder = Folder::new(path);
    folder.claim(&sweep.manifest, None)?;
    let parts: Vec<u64> = parts.collect();
    let result = work::run_and_write(sweep, &folder, &parts, pool, &indicatif::ProgressBar::hidden());
    result.map_err(|error| match error {
        WorkError::Other(error) => error,
        WorkError::Run(_, failure) => CliError::Input(failure.to_string()),
    })
}

/// Sums the file sizes of all parts. A missing part counts as 0 bytes.
pub(crate) fn total_part_size_bytes(sweep: &Sweep, path: &Path) -> u64 {
    let folder = Folder::new(path);
    let size = |part| std::fs::metadata(folder.part_path(part)).map_or(0, |file| file.len());
    (0..sweep.manifest.partitioning.parts()).map(size).sum()
}

/// Parses the scenario at every point of the grid, so that errors are reported before anything runs.
pub(crate) fn plan_sweep(registry: &Registry, flags: &SweepFlags) -> Result<Sweep, CliError> {
    let overrides = scenario_file::overrides(&flags.set)?;
    let axes = grid(&flags.vary, &overrides).map_err(CliError::Input)?;
    let texts = SourceTexts::read(&flags.file)?;
    let points = axes.iter().try_fold(1u64, |points, axis| points.checked_mul(axis.values.len() as u64));
    let points = points.filter(|points| *points <= POINTS_MAX);
    let Some(points) = points else {
        return Err(CliError::Input(format!("the grid has more than {POINTS_MAX} points; vary fewer keys or values")));
    };
    let plans = (0..points)
        .map(|point| plan_point(registry, flags, &texts, &overrides, &axes, point))
        .collect::<Result<Vec<Plan>, CliError>>()?;
    warn_about_unused_settings(&texts, &overrides, &axes, &plans);
    let first_seed = flags.seed.unwrap_or(plans[0].seed);
    Sweep::new(&flags.file.display().to_string(), &flags.set, axes, plans, flags.seeds, first_seed).map_err(CliError::Input)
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
        crate::scenario_file::warn_once(&risky_options(plan, &texts.source(), &overrides));
    }
}

fn varied_overrides(axes: &[Axis], point: u64) -> Vec<Override> {
    settings(axes, point).into_iter().map(|(key, value)| Override { key: key.to_string(), value: value.to_string() }).collect()
}

/// Maximum number of grid points, because the plans of all points are kept in memory.
const POINTS_MAX: u64 = 1_000_000;

/// Parses and validates the scenario at one point of the grid.
fn plan_point(
    registry: &Registry,
    flags: &SweepFlags,
    texts: &SourceTexts,
    fixed: &[Override],
    axes: &[Axis],
    point: u64,
) -> Result<Plan, CliError> {
    let varied = varied_overrides(axes, point);
    let overrides: Vec<Override> = fixed.iter().chain(&varied).cloned().collect();
    scenario_file::parse_and_check(registry, texts.clone(), &flags.file, &overrides, |_| Path::new(""))
        .map_err(|error| describe_error_at_point(&flags.vary, &varied, error))
}

/// Reports an error at a point of the grid, and names the --vary flag that caused it.
fn describe_error_at_point(vary: &[String], varied: &[Override], error: CliError) -> CliError {
    let mut text = String::new();
    if let CliError::InvalidFile(errors, _) = &error {
        for problem in &errors.problems {
            let Origin::Flag(flag) = &problem.origin else { continue };
            let axis_index = varied.iter().position(|setting| *flag == format!("{}={}", setting.key, setting.value));
            let Some(axis_index) = axis_index else { continue };
            let path = if problem.path.is_empty() { String::new() } else { format!("{}: ", problem.path) };
            let value = &varied[axis_index].value;
            text += &format!("error: --vary {}: {value}: {path}{}\n", vary[axis_index], problem.message);
            if let Some(help) = bare_range_help(&varied[axis_index]).as_ref().or(problem.help.as_ref()) {
                text += &format!("      = help: {help}\n");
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
    varied.iter().map(|setting| format!("--vary {}={}", setting.key, setting.value)).collect::<Vec<_>>().join(" ")
}

/// Builds the error for a row that produced no report, with a command that replays the row.
fn error_for_failed_row(flags: &SweepFlags, manifest: &Manifest, row: u64, failure: &RunFailure) -> CliError {
    let (point, seed) = manifest.point_and_seed(row);
    match run::run_error(&flags.file, &all_set_args(manifest, point), seed, failure) {
        located @ CliError::InvalidFile(..) => {
            CliError::Rendered(format!("{}to replay it: {}\n", located.text(), replay_command(manifest, point, seed)))
        }
        error => error,
    }
}

/// The varied keys at a point, as `KEY=VALUE` arguments for `--set`.
pub(crate) fn varied_set_args(manifest: &Manifest, point: u64) -> Vec<String> {
    manifest.settings(point).into_iter().map(|(key, value)| format!("{key}={value}")).collect()
}

/// All `--set` arguments needed to reproduce a point with `quorate run`.
fn all_set_args(manifest: &Manifest, point: u64) -> Vec<String> {
    [&manifest.set[..], &varied_set_args(manifest, point)].concat()
}

fn scenario_argument(manifest: &Manifest) -> String {
    shell_quoted(&library::display_name(Path::new(&manifest.file)))
}

pub(crate) fn replay_command(manifest: &Manifest, point: u64, seed: u64) -> String {
    let line = format!("{} run {}{} --seed {seed}", program(), scenario_argument(manifest), permission());
    all_set_args(manifest, point).iter().fold(line, |line, set| line + " --set " + &shell_quoted(set))
}

/// The command that runs the missing parts of a sweep.
pub(crate) fn resume_command(manifest: &Manifest, folder: &Path) -> String {
    let mut line = format!("{} sweep {}{}", program(), scenario_argument(manifest), permission());
    manifest.axes.iter().for_each(|axis| line += &format!(" --vary {}", shell_quoted(&axis.text())));
    line += &format!(" --seeds {} --seed {}", manifest.seeds, manifest.first_seed);
    manifest.set.iter().for_each(|set| line += &format!(" --set {}", shell_quoted(set)));
    line + &format!(" --out {}", shell_quoted(&folder.display().to_string()))
}

fn permission() -> String {
    crate::programs::permission_flag().map(|flag| format!(" {flag}")).unwrap_or_default()
}
