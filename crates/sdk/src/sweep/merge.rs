//! `quorate merge`: verifies that all parts (Parquet files) of a sweep are present and intact, and summarises each point
//! (combination of parameter values). The summary files are written only after all parts have been read.

use super::read::Results;
use super::{replay_command, varied_set_args};
use crate::command_line::shell_quoted;
use crate::flags::MergeFlags;
use crate::output::{CliError, Status, print_as};
use crate::parallel::progress_bar;
use quorate_engine::outcome::Digest;
use quorate_lab::sweep::{Manifest, PointSummariser, PointSummary, RowDigest, to_csv, to_markdown};
use serde_json::json;
use std::path::{Path, PathBuf};

pub(crate) struct Merged {
    pub(crate) manifest: Manifest,
    /// The digest of all rows.
    pub(crate) digest: Digest,
    pub(crate) points: Vec<PointSummary>,
    /// The paths of the CSV and Markdown summaries.
    summary_paths: [PathBuf; 2],
}

pub(crate) fn print_summary(flags: &MergeFlags) -> Result<Status, CliError> {
    let merged = merge_folder(&flags.folder)?;
    print_as(flags.format, || merged.to_text(&flags.folder), || merged.to_json())
}

/// Reads all parts and writes the summary files.
pub(crate) fn merge_folder(path: &Path) -> Result<Merged, CliError> {
    let results = Results::open(path)?;
    let folder = super::folder::Folder::new(path);
    folder.refuse_foreign_summaries()?;
    let (digest, points) = summarise_points(&results)?;
    let manifest = &results.manifest;
    let csv = folder.write_text("summary.csv", &to_csv(manifest, &points))?;
    let markdown = folder.write_text("summary.md", &to_markdown(manifest, &points, &digest.to_string()))?;
    folder.remove_leftovers()?;
    Ok(Merged { manifest: results.manifest, digest, points, summary_paths: [csv, markdown] })
}

/// Reads all rows, and returns their digest and a summary of each point.
pub(crate) fn summarise_points(results: &Results) -> Result<(Digest, Vec<PointSummary>), CliError> {
    let manifest = &results.manifest;
    let progress = progress_bar(manifest.rows(), "rows");
    let mut reader = results.reader((0..manifest.columns.len()).collect());
    let (mut digest, mut part_digest) = (RowDigest::EMPTY, RowDigest::EMPTY);
    let all_columns: Vec<usize> = (0..manifest.columns.len()).collect();
    let mut summariser = PointSummariser::new(manifest, 0);
    let mut points = Vec::new();
    for point in 0..manifest.points() {
        summariser.start_point(manifest, point);
        while let Some(block) = reader.next(manifest.rows_of(point).end)? {
            summariser.add_rows(manifest, &block);
            part_digest.add(manifest, &block);
            let part = manifest.partitioning.part_of(block.first);
            // At the end of a part, verify the digest of its rows against the part's metadata.
            if block.first + block.len() as u64 == manifest.partitioning.rows_of(part).end {
                let complete_digest = std::mem::replace(&mut part_digest, RowDigest::EMPTY);
                reader.check_digest(complete_digest.finish(manifest))?;
                digest.merge(&complete_digest);
            }
        }
        points.push(finish_summary(results, &mut summariser, point, &all_columns)?);
        progress.inc(manifest.seeds);
    }
    progress.finish_and_clear();
    Ok((digest.finish(manifest), points))
}

/// Completes the summary of a point after the first pass over its rows. Columns with many distinct values need further passes
/// until their quantiles are exact. `columns` maps the summariser's column indices to those of the sweep.
pub(crate) fn finish_summary(
    results: &Results,
    summariser: &mut PointSummariser,
    point: u64,
    columns: &[usize],
) -> Result<PointSummary, CliError> {
    let rows = results.manifest.rows_of(point);
    loop {
        let columns_left = summariser.end_pass();
        if columns_left.is_empty() {
            return Ok(summariser.finish());
        }
        let mut reader = results.reader(columns_left.iter().map(|column| columns[*column]).collect());
        reader.seek(rows.start);
        while let Some(values) = reader.values(rows.end)? {
            summariser.add_columns(&values, &columns_left);
        }
    }
}

impl Merged {
    /// Sums a count over all points.
    fn total(&self, count: impl Fn(&PointSummary) -> u64) -> u64 {
        self.points.iter().map(count).sum()
    }

    /// The point and seed of the first failing run.
    fn first_failed(&self) -> Option<(u64, u64)> {
        self.points.iter().find_map(|point| Some((point.point, point.first_failed_seed?)))
    }

    pub(crate) fn to_text(&self, folder: &Path) -> String {
        let manifest = &self.manifest;
        let last_seed = manifest.first_seed + (manifest.seeds - 1);
        let mut text = format!(
            "{}: {} rows in {} parts ({} points, seeds {} to {last_seed})\ndigest {} over all rows\n",
            manifest.scenario,
            manifest.rows(),
            manifest.partitioning.parts(),
            manifest.points(),
            manifest.first_seed,
            self.digest
        );
        let (failed, undecided) = (self.total(|point| point.failed), self.total(|point| point.undecided));
        let held = manifest.rows() - failed - undecided;
        text += &format!("runs: {held} held, {failed} failed, {undecided} undecided\n");
        if let Some((point, seed)) = self.first_failed() {
            text += &format!("first failure: {}\n", replay_command(manifest, point, seed));
        }
        let [csv, markdown] = self.summary_paths.each_ref().map(|path| shell_quoted(&path.display().to_string()));
        let rows = shell_quoted(&folder.join("part-*.parquet").display().to_string());
        text + &format!("summaries: {csv}, {markdown}\nrows: {rows}\n")
    }

    fn to_json(&self) -> serde_json::Value {
        let manifest = &self.manifest;
        let first_failure = self.first_failed().map(|(point, seed)| {
            json!({ "seed": seed, "vary": varied_set_args(manifest, point), "replay": replay_command(manifest, point, seed) })
        });
        json!({
            "digest": self.digest.to_string(),
            "rows": manifest.rows(),
            "plan": manifest.plan.to_string(),
            "parts": manifest.partitioning.parts(),
            "points": manifest.points(),
            "failed": self.total(|point| point.failed),
            "undecided": self.total(|point| point.undecided),
            "first_failed": first_failure,
            "summaries": self.summary_paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>(),
        })
    }
}
