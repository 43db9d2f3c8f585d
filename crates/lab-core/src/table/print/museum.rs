//! Formats a *museum*, a table of published bugs,  with one line per bug.

use super::CellText;
use crate::table::museum::COLUMNS;
use quorate_run::report::grid::Grid;
use quorate_scenario::numbers::count_with_noun;

use crate::table::{Cell, TableReport};

impl TableReport {
    pub(super) fn bugs_grid(&self) -> Grid {
        let mut grid =
            Grid::new(["bug"].into_iter().chain(COLUMNS.map(|(_, heading)| heading))).with_numbers_in(1..=COLUMNS.len());
        self.rows.iter().for_each(|row| grid.add_row([row.name.clone()].into_iter().chain(row.cells.iter().map(cell_text))));
        grid.without_empty_columns()
    }
}

/// Returns the measured value, the number of seeds if none found the bug, or the published value for a cell without runs.
pub(super) fn cell_text(cell: &Cell) -> String {
    let CellText { claimed, measured, .. } = CellText::of(cell);
    match &cell.provenance {
        Some(runs) if measured.is_empty() => format!("not in {}", count_with_noun(runs.seeds.into(), "seed")),
        _ if measured.is_empty() => claimed,
        _ => measured,
    }
}
