//! Draws figures of tables: published claims beside measurements, or costs by cluster size.

use super::{Drawn, NAMED_BOUND, no_figure, reject_flags};
use crate::flags::{PlotFlags, PlotKind};
use crate::loading::Loader;
use crate::loading::table_plan::{LoadedTable, TableChanges, load_plan};
use crate::running::table::{default_figure, run_plan, with_caveats};
use crate::sweeps::request::key_of;
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{Chart, Place, claims_figure, combined_digest, costs_figure, place_points};
use quorate_lab_core::sweep::{grid, settings};
use quorate_lab_core::table::TableReport;
use std::path::Path;

/// Runs a table and draws its claims or costs. With `--panel`, it runs once for each value of that key.
pub(super) fn draw_table(loader: &Loader, flags: &PlotFlags, path: &Path) -> Result<Drawn, CliError> {
    let rejected = ["--seed", "--x", "--by", "--at", "--fit", "--over", NAMED_BOUND];
    reject_flags(flags, "this is a table, which defines its own parameters", &rejected)?;
    let options = flags.options();
    if options.has_panel_for_each_measure() {
        return Err(no_figure(flags, "a table has a plot for each unit already; give --panel a varied key"));
    }
    let (of_panels, of_columns): (Vec<String>, Vec<String>) =
        flags.vary.iter().cloned().partition(|list| options.panel_keys().any(|key| key == key_of(list)));
    let axes = grid(&of_panels, &[]).map_err(CliError::Input)?;
    let (mut charts, mut data, mut digests) = (Vec::new(), Some(Vec::new()), Vec::new());
    for (point, Place { panel, .. }) in place_points(&axes, &options).map_err(CliError::Input)? {
        let varied = settings(&axes, point).into_iter().map(|(key, value)| format!("{key}={value}"));
        let set = Vec::from_iter(flags.set.iter().cloned().chain(varied));
        let changes = TableChanges { set: &set, vary: &of_columns, seeds: flags.seeds, is_quick: false };
        let drawn = draw_one(flags, &load_plan(loader, path, changes)?, &mut digests)?;
        charts.push((panel.clone(), drawn.0));
        data = data.zip(drawn.1).map(|(charts, chart)| [charts, vec![(panel, chart)]].concat());
    }
    Ok(Drawn { chart: Chart::of_panels(charts), data: data.map(Chart::of_panels), digest: combined_digest(&digests) })
}

/// Returns the figure and the source of its CSV, and adds the digests of the cells.
fn draw_one(flags: &PlotFlags, plan: &LoadedTable, digests: &mut Vec<Digest>) -> Result<(Chart, Option<Chart>), CliError> {
    let name_filter = match &flags.y[..] {
        [] => "",
        [text] => text,
        _ => return Err(CliError::Input("--y: a table takes one text, which the names of its rows must contain".to_string())),
    };
    let table = run_plan(plan, flags.threads, "runs")?;
    let draw = |report: &TableReport| match flags.kind {
        None => default_figure(plan, report, name_filter),
        Some(_) if report.comparison.is_some() => Err(format!("{} has only one kind of figure; remove --kind", report.name)),
        Some(PlotKind::Claims) => claims_figure(report, name_filter),
        Some(PlotKind::Costs) => costs_figure(plan, report, name_filter),
        Some(_) => Err("a table supports only --kind claims and --kind costs".to_string()),
    };
    let chart_of = |report| draw(report).map(|figure| with_caveats(figure, &table, name_filter)).map_err(CliError::Input);
    let cells = table.rows.iter().flat_map(|row| &row.cells);
    digests.extend(cells.filter_map(|cell| Some(cell.provenance.as_ref()?.digest)));
    Ok((chart_of(&table)?, chart_of(&table.to_data()).ok()))
}
