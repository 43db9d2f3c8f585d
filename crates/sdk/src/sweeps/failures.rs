//! Lists the kinds of failure in a sweep, each with a run that shows it.

use super::read::Results;
use super::{replay_command, varied_set_args};
use crate::loading::Loader;
use crate::terminal::CliError;
use quorate_check::wording::pluralize;
use quorate_lab_core::sweep::{FailureGroup, FailureGroups};
use quorate_run::report::grid::Grid;
use quorate_scenario::escape::one_line;
use quorate_scenario::expect::VerdictStatus;
use serde_json::{Value, json};
use std::ops::Range;
use std::path::Path;

/// The text lists at most this many groups.
const LISTED_GROUPS_MAX: usize = 20;

const MIXED: &str = "with messages of any kind";

fn first_line(group: &FailureGroup) -> &str {
    group.message.lines().next().unwrap_or_default()
}

/// Empty if no run is in a group.
pub(super) fn to_text(results: &Results, failures: &FailureGroups) -> String {
    let (groups, mut text) = (failures.sorted(), String::new());
    for group in groups.iter().take(LISTED_GROUPS_MAX) {
        let (point, seed) = results.manifest.point_and_seed(group.first_row);
        let (verdict, check, runs) = (group.verdict.name(), one_line(&group.check), pluralize(group.run_count, "run"));
        let mixed = if group.is_mixed { format!(", {MIXED}") } else { String::new() };
        text += &format!("  {check}: {runs} {verdict}{mixed}\n    seed {seed}: {}\n", one_line(first_line(group)));
        text += &format!("    {}\n", replay_command(&results.loader, &results.manifest, point, seed));
    }
    if groups.len() > LISTED_GROUPS_MAX {
        text += &format!("  and {} more, which summary.md of the complete sweep lists\n", groups.len() - LISTED_GROUPS_MAX);
    }
    if !text.is_empty() && failures.ungrouped_count > 0 {
        text += &format!("  and {} that an earlier release stored without checks\n", pluralize(failures.ungrouped_count, "run"));
    }
    if text.is_empty() { text } else { format!("runs by check and message:\n{text}") }
}

/// A section of `summary.md`. It has no commands, because they depend on how quorate was called.
pub(super) fn to_markdown(results: &Results, failures: &FailureGroups) -> String {
    let mut grid = Grid::new(["check", "verdict", "runs", "first run", "its message"]).with_numbers_in([2]);
    for group in failures.sorted() {
        let (point, seed) = results.manifest.point_and_seed(group.first_row);
        let run = [vec![format!("seed {seed}")], varied_set_args(&results.manifest, point)].concat().join(", ");
        let runs = if group.is_mixed { format!("{}, {MIXED}", group.run_count) } else { group.run_count.to_string() };
        grid.add_row([&group.check, group.verdict.name(), &runs, &run, first_line(group)]);
    }
    if grid.rows.is_empty() { String::new() } else { format!("\n## Runs by check and message\n\n{}", grid.to_markdown()) }
}

pub(super) fn to_json(results: &Results, failures: &FailureGroups) -> Value {
    let group_json = |group: &FailureGroup| {
        let (point, seed) = results.manifest.point_and_seed(group.first_row);
        json!({
            "check": group.check,
            "verdict": group.verdict.name(),
            "runs": group.run_count,
            "mixed": group.is_mixed,
            "seed": seed,
            "vary": varied_set_args(&results.manifest, point),
            "message": group.message,
            "replay": replay_command(&results.loader, &results.manifest, point, seed),
        })
    };
    failures.sorted().into_iter().map(group_json).collect()
}

/// Says what the stored parts of an incomplete sweep have found.
pub(super) fn describe_stored_runs(results: &Results) -> Result<String, CliError> {
    let manifest = &results.manifest;
    let stored_parts = (0..manifest.partitioning.parts()).filter(|part| results.folder.part_path(*part).exists());
    let (failures, run_count) = group_runs(results, stored_parts)?;
    let groups = to_text(results, &failures);
    let is_clean = run_count > 0 && groups.is_empty() && failures.ungrouped_count == 0;
    let ending = if is_clean { ", and none of them fails by itself" } else { "" };
    Ok(format!("{run_count} of {} runs are stored{ending}\n{groups}", manifest.rows()))
}

/// Judges each run of a shard by itself, since statistics and comparisons need all shards. Also lists the runs that did not hold.
pub(crate) fn judge_shard(loader: &Loader, path: &Path, parts: Range<u64>) -> Result<(VerdictStatus, String), CliError> {
    let results = Results::open_unchecked(loader, path)?;
    let (failures, _) = group_runs(&results, parts)?;
    let of_ungrouped = if failures.ungrouped_count > 0 { VerdictStatus::Undecided } else { VerdictStatus::Held };
    let verdict = failures.sorted().first().map_or(of_ungrouped, |worst| worst.verdict);
    Ok((verdict, to_text(&results, &failures)))
}

/// Also returns the number of all runs in these parts.
fn group_runs(results: &Results, parts: impl Iterator<Item = u64>) -> Result<(FailureGroups, usize), CliError> {
    let manifest = &results.manifest;
    let mut reader = results.reader((0..manifest.columns.len()).collect());
    let (mut failures, mut run_count) = (FailureGroups::default(), 0);
    for rows in parts.map(|part| manifest.partitioning.rows_of(part)) {
        reader.seek(rows.start);
        while let Some(block) = reader.next(rows.end)? {
            failures.add_rows(manifest, &block, reader.evidence()?);
            run_count += block.len();
        }
    }
    Ok((failures, run_count))
}
