//! Formats the blocks of a comparison for LaTeX.

use super::ComparisonReport;
use super::grid::{Block, TextColumn};
use super::print::{claim_text, notes};
use crate::table::TableReport;
use quorate_run::report::latex::{Column, Tabular, Text};

impl ComparisonReport {
    pub(in crate::table) fn tabulars(&self, report: &TableReport) -> Vec<Tabular> {
        let column = |TextColumn { name, is_numeric, cells, .. }: &TextColumn| {
            let text = |cell: &String| match cell.as_str() {
                "-" => Text::plain("–"),
                cell if *is_numeric => Text::quantity(cell),
                cell => Text::plain(cell),
            };
            Column::new(name, *is_numeric, cells.iter().map(text))
        };
        let tabular = |block: &Block| {
            let names = Column::new("mechanism", false, report.rows.iter().map(|row| Text::plain(&row.name)));
            let columns = [names].into_iter().chain(block.columns.iter().map(column)).collect();
            Tabular { title: block.heading.clone(), columns, key_count: 1, headings: Vec::new() }
        };
        self.blocks.iter().map(tabular).collect()
    }

    pub(in crate::table) fn latex_notes(&self, report: &TableReport) -> Vec<String> {
        let claims = self.claims.iter().map(|claim| format!("Common claim ({}): {}", claim.outcome.name(), claim_text(claim)));
        claims.chain(notes(report)).collect()
    }
}
