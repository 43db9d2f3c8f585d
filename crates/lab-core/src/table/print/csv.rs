//! Formats a table's report as CSV, with one line per cell. Values are in the unit of their metric; missing values are empty.

use super::verdict_name;
use crate::table::{Cell, CellSetting, TableReport};
use quorate_run::estimate::Estimate;
use quorate_run::report::grid::{Grid, finite_cell};
use quorate_scenario::metrics::unit_name;

const HEADER: &str =
    "table,row,column,claimed,closed_form,measured,low,high,unit,tolerance,verdict,seeds,first_seed,digest,note,basis";

impl TableReport {
    /// RFC 4180, but with `\n` as line ending.
    pub fn to_csv(&self) -> String {
        let mut grid = Grid::new(HEADER.split(',').chain(Estimate::CSV_FIELDS).chain(["caveats"]).chain(CellSetting::CSV_FIELDS));
        for row in &self.to_data().rows {
            for (column, cell) in self.named_cells(row) {
                let names = [&*self.name, &row.name, column].map(String::from);
                let basis = row.basis_of(cell).name().to_string();
                let estimate = cell.estimate.as_ref();
                let gaps = estimate.map(Estimate::csv_fields).unwrap_or_default();
                let caveats = estimate.map(|estimate| estimate.notes().join("; ")).unwrap_or_default();
                let setting = cell.provenance.as_ref().map(|runs| runs.setting.csv_fields()).unwrap_or_default();
                grid.add_row(
                    names.into_iter().chain(cell_fields(cell)).chain([basis]).chain(gaps).chain([caveats]).chain(setting),
                );
            }
        }
        grid.to_csv()
    }
}

/// The fields of a cell after the names of its table, row and column.
fn cell_fields(cell: &Cell) -> [String; 12] {
    let infinite = cell.estimate.as_ref().filter(|estimate| estimate.is_unfinished()).map(Estimate::csv_value);
    let provenance = cell.provenance.as_ref();
    [
        finite_cell(cell.claimed.as_ref().map(|(value, _)| *value)),
        finite_cell(cell.closed_form),
        cell.word.clone().or(infinite).unwrap_or_else(|| finite_cell(cell.measured)),
        finite_cell(cell.interval.map(|interval| interval.low)),
        finite_cell(cell.interval.map(|interval| interval.high)),
        cell.unit.map_or("", unit_name).to_string(),
        cell.tolerance.clone().unwrap_or_default(),
        verdict_name(cell).to_string(),
        provenance.map(|runs| runs.seeds.to_string()).unwrap_or_default(),
        provenance.map(|runs| runs.first_seed.to_string()).unwrap_or_default(),
        provenance.map(|runs| runs.digest.to_string()).unwrap_or_default(),
        cell.notes.join("; "),
    ]
}
