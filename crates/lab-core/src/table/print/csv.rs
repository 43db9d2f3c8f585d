//! Formats a table's report as CSV, with one line per cell. Values are in the unit of their metric; missing values are empty.

use super::verdict_name;
use crate::escape;
use crate::metrics::unit_name;
use crate::table::{Cell, LabelledReport};

const HEADER: &str =
    "table,row,column,claimed,closed_form,measured,low,high,unit,tolerance,verdict,seeds,first_seed,digest,note,basis";

impl LabelledReport<'_> {
    pub fn to_csv(&self) -> String {
        let mut text = format!("{HEADER}\n");
        for row in &self.rows {
            for (column, cell) in self.named_cells(row) {
                let names = [&*self.name, &row.name, column].map(escape::csv);
                let basis = self.cell_basis(row, cell).name().to_string();
                let line: Vec<String> = names.into_iter().chain(cell_fields(cell)).chain([basis]).collect();
                text += &format!("{}\n", line.join(","));
            }
        }
        text
    }
}

/// The fields of a cell after the names of its table, row and column.
fn cell_fields(cell: &Cell) -> [String; 12] {
    let number = |value: Option<f64>| value.filter(|value| value.is_finite()).map(|value| value.to_string()).unwrap_or_default();
    let provenance = cell.provenance.as_ref();
    [
        number(cell.claimed.as_ref().map(|(value, _)| *value)),
        number(cell.closed_form),
        cell.word.as_deref().map_or_else(|| number(cell.measured), escape::csv),
        number(cell.interval.map(|interval| interval.low)),
        number(cell.interval.map(|interval| interval.high)),
        cell.unit.map_or("", unit_name).to_string(),
        cell.tolerance.as_deref().map(escape::csv).unwrap_or_default(),
        verdict_name(cell).to_string(),
        provenance.map(|runs| runs.seeds.to_string()).unwrap_or_default(),
        provenance.map(|runs| runs.first_seed.to_string()).unwrap_or_default(),
        provenance.map(|runs| runs.digest.to_string()).unwrap_or_default(),
        escape::csv(&cell.notes.join("; ")),
    ]
}
