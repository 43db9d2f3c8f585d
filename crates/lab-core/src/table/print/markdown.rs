//! Formats a table's report as Markdown: one line per cell, followed by the notes.

use super::{CellText, verdict_name};
use crate::escape;
use crate::table::LabelledReport;

impl LabelledReport<'_> {
    pub fn to_markdown(&self) -> String {
        if let Some(comparison) = &self.comparison {
            return comparison.to_markdown(self);
        }
        let mut text =
            format!("**{}**: {}\n\nSource: {}\n\n", self.name, escape::markdown(&self.summary), escape::markdown(&self.source));
        if self.is_museum {
            return text + &self.bugs_to_markdown();
        }
        text += &format!(
            "| row | column | {} | closed form | measured | 95 % interval | verdict | basis |\n",
            self.claimed_heading()
        );
        text += "|---|---|---:|---:|---:|---:|---|---|\n";
        for row in &self.rows {
            for (column, cell) in self.named_cells(row) {
                let CellText { claimed, closed_form, measured, interval } = CellText::of(cell);
                let basis = self.cell_basis(row, cell).label();
                let line = [&*row.name, column, &claimed, &closed_form, &measured, &interval, verdict_name(cell), basis];
                text += &format!("| {} |\n", line.map(escape::markdown).join(" | "));
            }
        }
        let notes = self.notes();
        if !notes.is_empty() {
            text.push('\n');
        }
        for note in notes {
            let line = note.split_whitespace().collect::<Vec<_>>().join(" ");
            text += &format!("- {}\n", escape::markdown(&line));
        }
        text
    }

    /// The notes of the table, of its rows and of its cells.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.note.iter().cloned().collect();
        for row in &self.rows {
            notes.extend(row.note.iter().map(|note| format!("{}: {note}", row.name)));
            for (column, cell) in self.named_cells(row) {
                notes.extend(cell.notes.iter().map(|note| format!("{}, {column}: {note}", row.name)));
            }
        }
        notes
    }
}
