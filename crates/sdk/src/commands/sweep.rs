//! `quorate sweep`: runs the missing parts of a sweep. Intact parts are kept, so the same command resumes an interrupted one.

use super::figures::{Destination, check_figures, plan_figures, store_figures};
use super::plot::JoinedRuns;
use crate::flags::SweepFlags;
use crate::loading::Loader;
use crate::resources::parallel::{progress_bar, thread_pool};
use crate::running::repetition::warn_unless_repeating;
use crate::sweeps::failures::judge_shard;
use crate::sweeps::folder::Folder;
use crate::sweeps::part_error::PartError;
use crate::sweeps::read::Fresh;
use crate::sweeps::request::SweepRequest;
use crate::sweeps::resume::Earlier;
use crate::sweeps::scenario_copy::originals_of_sweep;
use crate::sweeps::{describe_work_error, plan_sweep, summary, work};
use crate::terminal::{CliError, PathText, Status, print, print_to_stderr, shell_quoted};
use quorate_lab_core::sweep::{Manifest, Shard, format_ranges};
use rayon::prelude::*;
use std::ops::Range;

/// Runs the missing parts of the sweep or of a shard, or with `--missing` lists the incomplete shards.
pub(crate) fn run_sweep(loader: &Loader, flags: &SweepFlags) -> Result<Status, CliError> {
    let request = SweepRequest::read(&flags.file, &flags.set, &flags.vary, &flags.summary.columns)?;
    let (mut request, out) = (SweepRequest { seed: flags.seed, seeds: flags.seeds, ..request }, flags.folder());
    let figures = plan_figures(&mut request, &out)?;
    let sweep = plan_sweep(loader, &request, &[&request.design.columns[..], &flags.summary.columns].concat())?;
    check_figures(&figures, &request, &sweep)?;
    let mut sweep = sweep.with_sized_parts();
    let folder = Folder::new(&out);
    summary::check_flags(flags, &request.columns, &sweep)?;
    let pool = thread_pool(flags.threads)?;
    let earlier = Earlier::find(loader, &folder, &sweep)?;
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
    let has_same_hash = manifest.plan == sweep.manifest.plan;
    let originals = has_same_hash.then(|| originals_of_sweep(loader, &request, &sweep));
    folder.claim(&sweep, manifest, originals.as_ref())?;
    folder.store_columns(&request)?;
    let partitioning = manifest.partitioning;
    let parts = flags.shard.map_or(0..partitioning.parts(), |shard| partitioning.parts_of(shard));
    let parts_to_run = missing_parts(manifest, &folder, parts.clone(), &pool)?;
    if let Some(earlier) = earlier {
        sweep = earlier.resume(sweep, !parts_to_run.is_empty(), &pool)?;
    }
    let drawn_here = figures.iter().filter(|_| flags.shard.is_none());
    let joined = Vec::from_iter(drawn_here.map(|figure| JoinedRuns::join(&figure.flags, &mut sweep)));
    // Of several shards, only the first spends runs on this.
    if parts_to_run.first() == Some(&0) {
        warn_unless_repeating(sweep.plans());
    }
    let count_rows = |part: u64| partitioning.rows_of(part).end - partitioning.rows_of(part).start;
    let rows: u64 = parts.clone().map(count_rows).sum();
    // The progress bar counts the intact parts as done.
    let progress = progress_bar(rows, "runs");
    progress.set_position(rows - parts_to_run.iter().copied().map(count_rows).sum::<u64>());
    progress.reset_eta();
    let result = work::run_and_write(&sweep, &folder, &parts_to_run, &pool, &progress, work::NEVER);
    progress.finish_and_clear();
    result.map_err(|error| describe_work_error(loader, &request, &sweep.manifest, error))?;
    let Some(Shard { number, of }) = flags.shard else {
        let fresh = has_same_hash.then(|| Fresh::new(sweep, &request.texts.bytes));
        let status = summary::merge_and_print(loader, flags.summary.format, &request.columns, &out, fresh)?;
        let destination =
            Destination { folder: &out, threads: flags.threads, format: flags.summary.format, is_sweep: true, joined: &joined };
        return store_figures(loader, figures, destination, status);
    };
    let (part_count, total_parts) = (parts.end - parts.start, partitioning.parts());
    let (verdict, failures) = judge_shard(loader, &out, parts)?;
    print(&format!(
        "shard {number} of {of}: {rows} rows in {part_count} of {total_parts} parts are complete\n\
         {failures}when all shards are complete: quorate merge {}\n",
        shell_quoted(&out.to_text())
    ))?;
    Ok(verdict.into())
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
            let is_intact_part = |part: u64| Ok(folder.read_part(manifest, part)?.is_ok());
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
    let error_of_part = |part: u64| Ok((part, folder.read_part(manifest, part)?.err()));
    let errors: Vec<(u64, Option<PartError>)> =
        pool.install(|| parts.into_par_iter().map(error_of_part).collect::<Result<_, CliError>>())?;
    let mut parts_to_run = Vec::new();
    for (part, error) in errors {
        let Some(error) = error else { continue };
        let message = format!("{}: {}", folder.part_path(part).to_text(), error.describe());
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
