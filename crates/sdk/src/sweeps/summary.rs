//! Prints the summary of a sweep in the format that `sweep` and `merge` were asked for.

use super::measures::tabulate;
use super::merge::merge_folder;
use super::read::{Fresh, Results};
use crate::flags::{SweepFlags, TableFormat};
use crate::loading::Loader;
use crate::terminal::{CliError, Status, print, print_json};
use quorate_lab_core::compare::verdict::ComparisonVerdict;
use quorate_lab_core::figures::SweepTable;
use quorate_lab_core::sweep::Sweep;
use std::path::Path;

/// With more points, the text has a table only if its columns are chosen.
const TABULATED_POINTS_MAX: u64 = 100;

/// Rejects flags that do not fit the sweep, before anything runs.
pub(crate) fn check_flags(flags: &SweepFlags, columns: &[String], sweep: &Sweep) -> Result<(), CliError> {
    let given = [("--format", flags.summary.format != TableFormat::Text), ("--columns", !flags.summary.columns.is_empty())];
    if let Some((flag, _)) = given.iter().find(|(_, is_given)| *is_given && (flags.shard.is_some() || flags.missing.is_some())) {
        return Err(CliError::Input(format!("{flag}: --shard and --missing print no summary; give it to quorate merge")));
    }
    check_columns(columns, sweep)
}

pub(crate) fn check_columns(columns: &[String], sweep: &Sweep) -> Result<(), CliError> {
    super::with_source(sweep, |source| SweepTable::new(source, columns)).map(drop).map_err(CliError::Input)
}

/// Merges the parts in a folder, and prints their summary.
pub(crate) fn merge_and_print(
    loader: &Loader,
    format: TableFormat,
    columns: &[String],
    folder: &Path,
    fresh: Option<Fresh>,
) -> Result<Status, CliError> {
    let merged = merge_folder(loader, folder, fresh)?;
    let results: &Results = &merged.results;
    let columns = if columns.is_empty() { results.written_columns() } else { columns.to_vec() };
    let table = || tabulate(results, &columns, &merged.verdicts);
    match format {
        TableFormat::Text if columns.is_empty() && results.manifest.points() > TABULATED_POINTS_MAX => {
            print(&merged.to_text(folder, ""))?
        }
        TableFormat::Text => print(&merged.to_text(folder, &format!("\n{}", table()?.grid().to_text())))?,
        TableFormat::Json => {
            let mut document = merged.to_json();
            if !columns.is_empty() {
                document["table"] = table()?.to_json();
            }
            if !merged.comparisons.is_empty() {
                document["comparisons"] = merged.comparisons.iter().map(ComparisonVerdict::to_json).collect();
            }
            print_json(&document)?
        }
        TableFormat::Md => print(&table()?.grid().to_markdown())?,
        TableFormat::Csv => print(&table()?.to_csv())?,
        TableFormat::Latex => print(&table()?.to_latex())?,
    }
    Ok(merged.verdict().into())
}
