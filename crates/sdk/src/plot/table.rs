//! Draws figures of tables: published claims beside measurements, or costs by cluster size.

use super::{NAMED_BOUND, reject_flags};
use crate::files::write_file;
use crate::flags::{PlotFlags, PlotKind};
use crate::output::CliError;
use crate::table::{load_plan, run_plan};
use quorate_engine::outcome::Digest;
use quorate_harness::registry::Registry;
use quorate_lab::figures::{Chart, Figure, Width, claims_figure, combined_digest, comparison_figure, costs_figure};
use quorate_lab::table::{TablePlan, TableReport};
use std::path::Path;

/// Runs a table and draws its claims or costs.
pub(super) fn draw_table(registry: &Registry, flags: &PlotFlags, path: &Path) -> Result<(Chart, Digest), CliError> {
    let rejected = ["--seed", "--vary", "--x", "--by", "--at", NAMED_BOUND];
    reject_flags(flags, "this is a table, which defines its own parameters", &rejected)?;
    let name_filter = match &flags.y[..] {
        [] => "",
        [text] => text,
        _ => return Err(CliError::Input("--y: a table takes one text, which the names of its rows must contain".to_string())),
    };
    let plan = load_plan(registry, path, &flags.set, flags.seeds)?;
    let report = run_plan(&plan, flags.threads)?;
    let figure = match flags.kind {
        None => default_figure(&plan, &report, name_filter),
        Some(_) if report.comparison.is_some() => Err(format!("{} has only one kind of figure; remove --kind", report.name)),
        Some(PlotKind::Claims) => claims_figure(&report, name_filter),
        Some(PlotKind::Costs) => costs_figure(&plan, &report, name_filter),
        Some(_) => Err("a table supports only --kind claims and --kind costs".to_string()),
    };
    let cells = report.rows.iter().flat_map(|row| &row.cells);
    let digests: Vec<Digest> = cells.filter_map(|cell| Some(cell.provenance.as_ref()?.digest)).collect();
    Ok((figure.map_err(CliError::Input)?.into(), combined_digest(&digests)))
}

/// Writes the figure for `quorate table --plot`.
pub(crate) fn write_default_figure(plan: &TablePlan, report: &TableReport, file: &Path) -> Result<(), CliError> {
    let figure = default_figure(plan, report, "").map_err(|reason| CliError::Input(format!("--plot: {reason}")))?;
    write_file(file, &Figure { width: Width::Double, ..figure }.to_svg())
}

pub(crate) fn default_figure(plan: &TablePlan, report: &TableReport, name_filter: &str) -> Result<Figure, String> {
    match &report.comparison {
        Some(comparison) => comparison_figure(report, comparison, name_filter),
        None if report.has_growth() => costs_figure(plan, report, name_filter),
        None => claims_figure(report, name_filter),
    }
}
