//! Verifies that all parts (Parquet files) of a sweep are present and intact, and judges and summarises each point
//! (combination of parameter values). The summary files are written only after all parts have been read.

use super::comparisons::add_comparisons;
use super::folder::VERDICTS_FILE;
use super::judge::PointExpectations;
use super::measures::add_distributions;
use super::read::{Fresh, Results};
use super::request::key_of;
use super::{failures, judge, replay_command, run_command, varied_set_args};
use crate::loading::Loader;
use crate::resources::parallel::progress_bar;
use crate::resources::spill;
use crate::terminal::{CliError, PathText, shell_quoted};
use quorate_engine::outcome::Digest;
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::sweep::print::to_csv;
use quorate_lab_core::sweep::{
    FailureGroups, PointSummariser, PointSummary, PointVerdict, RowDigest, count_verdicts, missing_evidence_note, rows_agree,
    to_markdown, verdicts_to_csv, verdicts_to_text,
};
use quorate_scenario::expect::VerdictStatus;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) struct Merged {
    pub(crate) results: Results,
    /// The digest of all rows.
    pub(crate) digest: Digest,
    pub(crate) points: Vec<PointSummary>,
    /// Empty if the expectations are unknown.
    pub(crate) verdicts: Vec<PointVerdict>,
    /// The verdicts include these.
    pub(crate) comparisons: Vec<ComparisonVerdict>,
    failures: FailureGroups,
    summary_paths: Vec<PathBuf>,
}

/// Reads all parts and writes the summary files. With the `fresh` sweep, no class is imported again from its copy.
pub(crate) fn merge_folder(loader: &Loader, path: &Path, fresh: Option<Fresh>) -> Result<Merged, CliError> {
    let results = Results::open(loader, path).map_err(|error| with_stored_runs(loader, path, error))?;
    merge_results(Results { fresh: fresh.map(Arc::new), ..results })
}

pub(crate) fn merge_results(results: Results) -> Result<Merged, CliError> {
    results.folder.refuse_foreign_summaries()?;
    let merged = summarise_points(results)?;
    let folder = &merged.results.folder;
    let summary_paths = merged.summaries().iter().map(|(name, text)| folder.write_text(name, text)).collect::<Result<_, _>>()?;
    crate::files::remove_leftovers(&folder.path);
    Ok(Merged { summary_paths, ..merged })
}

/// Adds to the error about an incomplete sweep what it has found so far.
fn with_stored_runs(loader: &Loader, path: &Path, error: CliError) -> CliError {
    match Results::open_unchecked(loader, path).and_then(|results| failures::describe_stored_runs(&results)) {
        Ok(stored_runs) => CliError::Rendered(format!("{}\n{stored_runs}", error.text())),
        Err(_) => error,
    }
}

/// Reads all rows, and summarises and judges each point. Writes nothing.
pub(crate) fn summarise_points(whole: Results) -> Result<Merged, CliError> {
    let (results, manifest) = (&whole, &whole.manifest);
    let progress = progress_bar(manifest.rows(), "rows");
    let mut reader = results.reader((0..manifest.columns.len()).collect());
    let (mut digest, mut part_digest) = (RowDigest::EMPTY, RowDigest::EMPTY);

    let mut summariser = PointSummariser::new(manifest, 0);
    let (mut points, mut verdicts, mut failures) = (Vec::new(), Vec::new(), FailureGroups::default());
    for point in 0..manifest.points() {
        summariser.start_point(manifest, point);
        let expectations = PointExpectations::read(results, &mut reader, point)?;
        let mut judge = expectations.as_ref().map(|expectations| judge::point_judge(results, point, &expectations.applied));
        while let Some(block) = reader.next(manifest.rows_of(point).end)? {
            summariser.add_rows(manifest, &block);
            failures.add_rows(manifest, &block, reader.evidence()?);
            if let Some(judge) = &mut judge {
                judge.add_block(reader.stored(&block)?).map_err(spill::error)?;
            }
            part_digest.add(manifest, &block);
            let part = manifest.partitioning.part_of(block.first);
            // At the end of a part, verify the digest of its rows against the part's metadata.
            if block.first + block.len() as u64 == manifest.partitioning.rows_of(part).end {
                let complete_digest = std::mem::replace(&mut part_digest, RowDigest::EMPTY);
                reader.check_digest(complete_digest.finish(manifest))?;
                digest.merge(&complete_digest);
            }
        }
        let summary = finish_summary(results, &mut summariser, point)?;
        let mut verdict = judge.map(|judge| judge.finish()).transpose().map_err(spill::error)?;
        if let Some((verdict, expectations)) = verdict.as_mut().zip(expectations.as_ref()) {
            expectations.add_measured(results, verdict)?;
        }
        verdicts.push(verdict.map(|verdict| verdict.with_unanswered(manifest, &summary)));
        points.push(summary);
        progress.inc(manifest.seeds);
    }
    progress.finish_and_clear();
    let mut verdicts: Vec<PointVerdict> = verdicts.into_iter().collect::<Option<_>>().unwrap_or_default();
    add_distributions(results, &mut verdicts)?;
    let comparisons = add_comparisons(results, &mut verdicts)?;
    Ok(Merged {
        digest: digest.finish(manifest),
        results: whole,
        points,
        verdicts,
        comparisons,
        failures,
        summary_paths: Vec::new(),
    })
}

/// The first point that failed, with a seed that contributes to the failure and a command that shows it.
pub(crate) struct FirstFailure {
    pub(crate) point: u64,
    pub(crate) seed: Option<u64>,
    pub(crate) command: String,
}

pub(crate) fn first_failure(results: &Results, points: &[PointSummary], verdicts: &[PointVerdict]) -> Option<FirstFailure> {
    let Results { manifest, loader, .. } = results;
    let of_run = |point, seed| FirstFailure { point, seed: Some(seed), command: replay_command(loader, manifest, point, seed) };
    if verdicts.is_empty() {
        return points.iter().find_map(|point| Some(of_run(point.point, point.first_failed_seed?)));
    }
    let failed = verdicts.iter().find(|point| point.verdict == VerdictStatus::Failed)?;
    Some(match failed.decisive_run() {
        Some(index) => of_run(failed.point, manifest.first_seed + index as u64),
        // Only all seeds together show that a statistic fails, and only all cases that a comparison does.
        None => {
            let mut varied = varied_set_args(manifest, failed.point);
            varied.retain(|set| !manifest.axes.iter().any(|axis| axis.is_named() && axis.key == key_of(set)));
            let command = run_command(loader, manifest, &[&manifest.set[..], &varied].concat(), manifest.first_seed);
            FirstFailure {
                point: failed.point,
                seed: failed.first_failed_seed,
                command: format!("{command} --seeds {}", manifest.seeds),
            }
        }
    })
}

/// Completes the summary of a point after the first pass over its rows. Columns with many distinct values need further passes
/// until their quantiles are exact.
fn finish_summary(results: &Results, summariser: &mut PointSummariser, point: u64) -> Result<PointSummary, CliError> {
    let rows = results.manifest.rows_of(point);
    loop {
        let columns_left = summariser.end_pass();
        if columns_left.is_empty() {
            return Ok(summariser.finish());
        }
        let mut reader = results.reader(columns_left.clone());
        reader.seek(rows.start);
        while let Some(values) = reader.values(rows.end)? {
            summariser.add_columns(&values, &columns_left);
        }
    }
}

impl Merged {
    /// The name and the text of each summary file.
    pub(crate) fn summaries(&self) -> Vec<(&'static str, String)> {
        let Merged { results: results @ Results { manifest, .. }, digest, points, verdicts, failures, .. } = self;
        let markdown = to_markdown(manifest, points, verdicts, &digest.to_string()) + &failures::to_markdown(results, failures);
        let mut summaries = vec![("summary.csv", to_csv(manifest, points, verdicts)), ("summary.md", markdown)];
        summaries.extend((!verdicts.is_empty()).then(|| (VERDICTS_FILE, verdicts_to_csv(manifest, verdicts))));
        summaries
    }

    /// The worst verdict on a point. Without the expectations, the rows can show a failure, but not that all of them held.
    pub(crate) fn verdict(&self) -> VerdictStatus {
        let of_rows = if self.total(|point| point.failed) > 0 { VerdictStatus::Failed } else { VerdictStatus::Undecided };
        self.verdicts.iter().map(|point| point.verdict).max().unwrap_or(of_rows)
    }

    /// Sums a count over all points.
    fn total(&self, count: impl Fn(&PointSummary) -> u64) -> u64 {
        self.points.iter().map(count).sum()
    }

    pub(crate) fn to_text(&self, folder: &Path, table: &str) -> String {
        let manifest = &self.results.manifest;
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
        text.extend(missing_evidence_note(&self.verdicts).map(|note| format!("{note}\n")));
        text += table;
        if !self.verdicts.is_empty() {
            text += &format!("\n{}\npoints: {}\n", verdicts_to_text(manifest, &self.verdicts), count_verdicts(&self.verdicts));
        }
        if rows_agree(&self.points, &self.verdicts) {
            let (failed, undecided) = (self.total(|point| point.failed), self.total(|point| point.undecided));
            let held = manifest.rows() - failed - undecided;
            text += &format!("runs: {held} held, {failed} failed, {undecided} undecided\n");
        }
        if let Some(failure) = first_failure(&self.results, &self.points, &self.verdicts) {
            text += &format!("first failure: {}\n", failure.command);
        }
        let groups = failures::to_text(&self.results, &self.failures);
        text.extend((!groups.is_empty()).then(|| format!("\n{groups}\n")));
        let summaries: Vec<String> = self.summary_paths.iter().map(|path| shell_quoted(&path.to_text())).collect();
        let rows = shell_quoted(&folder.join("part-*.parquet").to_text());
        text + &format!("summaries: {}\nrows: {rows}\n", summaries.join(", "))
    }

    pub(super) fn to_json(&self) -> serde_json::Value {
        let Results { manifest, loader, .. } = &self.results;
        let first_failed_run = self.points.iter().find_map(|point| Some((point.point, point.first_failed_seed?)));
        let first_failure = first_failed_run.map(|(point, seed)| {
            json!({ "seed": seed, "vary": varied_set_args(manifest, point), "replay": replay_command(loader, manifest, point, seed) })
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
            "groups": failures::to_json(&self.results, &self.failures),
            "verdict": self.verdict().name(),
            "verdicts": self.verdicts.iter().map(|point| point.to_json(manifest)).collect::<Vec<_>>(),
            "summaries": self.summary_paths.iter().map(|path| path.to_text()).collect::<Vec<_>>(),
        })
    }
}
