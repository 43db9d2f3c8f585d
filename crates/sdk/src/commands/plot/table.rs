//! Draws figures of tables: published claims beside measurements, or costs by cluster size.

use super::{Drawn, NAMED_BOUND, reject_flags};
use crate::flags::{PlotFlags, PlotKind};
use crate::loading::Loader;
use crate::loading::table_plan::{TableChanges, load_plan};
use crate::running::table::{default_figure, run_plan, with_caveats};
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{claims_figure, combined_digest, costs_figure};
use quorate_lab_core::table::TableReport;
use std::path::Path;

/// Runs a table and draws its claims or costs.
pub(super) fn draw_table(loader: &Loader, flags: &PlotFlags, path: &Path) -> Result<Drawn, CliError> {
    let rejected = ["--seed", "--x", "--by", "--at", "--fit", NAMED_BOUND];
    reject_flags(flags, "this is a table, which defines its own parameters", &rejected)?;
    let name_filter = match &flags.y[..] {
        [] => "",
        [text] => text,
        _ => return Err(CliError::Input("--y: a table takes one text, which the names of its rows must contain".to_string())),
    };
    let plan = load_plan(loader, path, TableChanges { set: &flags.set, vary: &flags.vary, seeds: flags.seeds, is_quick: false })?;
    let table = run_plan(&plan, flags.threads, "runs")?;
    let draw = |report: &TableReport| match flags.kind {
        None => default_figure(&plan, report, name_filter),
        Some(_) if report.comparison.is_some() => Err(format!("{} has only one kind of figure; remove --kind", report.name)),
        Some(PlotKind::Claims) => claims_figure(report, name_filter),
        Some(PlotKind::Costs) => costs_figure(&plan, report, name_filter),
        Some(_) => Err("a table supports only --kind claims and --kind costs".to_string()),
    };
    let chart_of = |report| draw(report).map(|figure| with_caveats(figure, &table, name_filter)).map_err(CliError::Input);
    let cells = table.rows.iter().flat_map(|row| &row.cells);
    let digests: Vec<Digest> = cells.filter_map(|cell| Some(cell.provenance.as_ref()?.digest)).collect();

    Ok(Drawn { chart: chart_of(&table)?, data: chart_of(&table.to_data()).ok(), digest: combined_digest(&digests) })
}
