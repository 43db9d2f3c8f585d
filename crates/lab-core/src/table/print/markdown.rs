//! Formats a table's report as Markdown: one line per cell, followed by the notes.

use super::{CellText, verdict_name};
use crate::table::TableReport;
use quorate_run::report::grid::Grid;
use quorate_run::value::MARK;
use quorate_scenario::escape;

impl TableReport {
    pub fn to_markdown(&self) -> String {
        if let Some(comparison) = &self.comparison {
            return comparison.to_markdown(self);
        }
        let mut text =
            format!("**{}**: {}\n\nSource: {}\n\n", self.name, escape::markdown(&self.summary), escape::markdown(&self.source));
        text.extend(self.setting.sentence().map(|sentence| escape::markdown(&sentence) + "\n\n"));
        if self.is_museum {
            return text + &self.bugs_grid().to_markdown();
        }
        let headings = ["row", "column", self.claimed_heading(), "closed form", "measured", "95 % interval", "verdict", "basis"];
        let mut grid = Grid::new(headings).with_numbers_in(2..6);
        for row in &self.rows {
            for (column, cell) in self.named_cells(row) {
                let CellText { claimed, closed_form, measured, interval } = CellText::of(cell);
                let basis = row.basis_of(cell).label();
                grid.add_row([&*row.name, column, &claimed, &closed_form, &measured, &interval, verdict_name(cell), basis]);
            }
        }
        text += &grid.to_markdown();
        let notes = self.notes();
        if !notes.is_empty() {
            text.push('\n');
        }
        for note in notes {
            let line = note.split_whitespace().collect::<Vec<_>>().join(" ");
            // A mark would begin a nested list.
            text += &format!("- {}{}\n", if line.starts_with(MARK) { "\\" } else { "" }, escape::markdown(&line));
        }
        text
    }

    /// The notes of the table, of its rows and of its cells.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.note.iter().cloned().collect();
        for row in &self.rows {
            notes.extend(row.note.iter().map(|note| format!("{}: {note}", row.name)));
            for (column, cell) in self.named_cells(row) {
                notes.extend(cell.notes.iter().map(|note| format!("{}{}, {column}: {note}", row.mark_before(note), row.name)));
            }
        }
        notes
    }
}
