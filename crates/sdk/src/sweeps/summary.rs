//! Prints the summary of a sweep in the format that `sweep` and `merge` were asked for.

use super::judge;
use super::measures::summarise_measure;
use super::merge::merge_folder;
use super::read::Results;
use crate::flags::{SummaryFlags, SummaryFormat, SweepFlags};
use crate::loading::Loader;
use crate::terminal::{CliError, Status, print, print_json};
use quorate_lab::internal::{SweepSource, sweep_table};
use quorate_lab::sweep::Sweep;
use std::path::Path;

/// Rejects flags that do not fit the sweep, before anything runs.
pub(crate) fn check_flags(flags: &SweepFlags, sweep: &Sweep) -> Result<(), CliError> {
    let SummaryFlags { format, columns } = &flags.summary;
    if *format != SummaryFormat::Text && (flags.shard.is_some() || flags.missing.is_some()) {
        return Err(CliError::Input("--format: --shard and --missing print no summary; give it to quorate merge".to_string()));
    }
    check_columns(&flags.summary)?;
    super::with_source(sweep, |source| sweep_table(source, columns)).map(drop).map_err(CliError::Input)
}

fn check_columns(flags: &SummaryFlags) -> Result<(), CliError> {
    match flags.format == SummaryFormat::Latex || flags.columns.is_empty() {
        true => Ok(()),
        false => Err(CliError::Input("--columns chooses the columns of a LaTeX table; add --format latex".to_string())),
    }
}

/// Merges the parts in a folder, and prints their summary.
pub(crate) fn merge_and_print(loader: &Loader, flags: &SummaryFlags, folder: &Path) -> Result<Status, CliError> {
    check_columns(flags)?;
    match flags.format {
        SummaryFormat::Text => print(&merge_folder(loader, folder)?.to_text(folder))?,
        SummaryFormat::Json => print_json(&merge_folder(loader, folder)?.to_json())?,
        SummaryFormat::Latex => print(&latex_table(loader, &flags.columns, folder)?)?,
    }
    Ok(Status::Held)
}

fn latex_table(loader: &Loader, columns: &[String], folder: &Path) -> Result<String, CliError> {
    let results = Results::open(loader, folder)?;
    let expectations = judge::expectations(&results, &mut results.reader(Vec::new()), 0)?.unwrap_or_default();
    let source = SweepSource { manifest: &results.manifest, expectations: &expectations, plan_at: &|point| results.plan(point) };
    let (probes, table) = sweep_table(source, columns).map_err(CliError::Input)?;
    let points = Vec::from_iter(0..results.manifest.points());
    let mut verdicts = merge_folder(loader, folder)?.verdicts;
    judge::add_probes(&results, &probes, &mut verdicts)?;
    table.to_latex(&verdicts, |measure| summarise_measure(&results, measure, &points))
}
