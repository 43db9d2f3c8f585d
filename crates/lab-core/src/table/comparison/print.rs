//! Formats a comparison (a table of protocols against quantities) as text, Markdown, HTML or LaTeX, and adds its claims to JSON.

use super::claims::ClaimVerdict;
use super::grid::{Block, format_cell};
use super::{ComparisonReport, QuantityReport};
use crate::table::{Basis, TableReport};
use quorate_run::report::grid::Grid;
use quorate_run::report::html::escape_markup;
use quorate_run::report::latex::Tabular;
use quorate_run::report::text::layout::{WIDTH, paragraph};
use quorate_scenario::escape::{markdown, one_line};
use quorate_scenario::numbers::count_with_noun;
use serde_json::{Value, json};

impl ComparisonReport {
    pub(in crate::table) fn to_text(&self, report: &TableReport) -> String {
        let mut text = paragraph(&format!("{}: ", report.name), report.question.as_ref().unwrap_or(&report.summary));
        text.extend(report.setting.describe().map(|setting| paragraph("Parameters: ", &setting)));
        text += &self.matrix_text();
        if !self.claims.is_empty() {
            text += "\nCommon claims\n";
        }
        let width = self.claims.iter().map(|claim| claim.outcome.name().len()).max().unwrap_or(0);
        for claim in &self.claims {
            text += &paragraph(&format!("  {:width$}  ", claim.outcome.name()), &claim_text(claim));
        }
        text.push('\n');
        text.extend(report.answer().iter().map(|answer| paragraph("Answer: ", answer) + "\n"));
        text.extend(notes(report).iter().map(|note| paragraph("", note)));
        text + &paragraph("", &describe_runs(report))
    }

    /// Formats the blocks of columns, each preceded by an empty line. Columns that exceed the line width continue below.
    pub fn matrix_text(&self) -> String {
        let mut text = String::new();
        for block in &self.blocks {
            text.push('\n');
            text.extend(block.heading.iter().map(|heading| paragraph("", heading)));
            let grid = with_two_heading_lines(&block.grid);
            let (widths, mut columns) = (grid.column_widths(), vec![0]);
            // The headings may leave their first line empty.
            let format = |columns: &[usize]| grid.with_columns(columns).to_text().trim_start_matches('\n').to_string();
            // A closed form or a claim stays beside its measured values.
            for group in Vec::from_iter(1..widths.len()).chunk_by(|_, &next| block.quantities[next].is_none()) {
                if columns.len() > 1 && columns.iter().chain(group).map(|&column| 2 + widths[column]).sum::<usize>() > WIDTH {
                    text += &(format(&columns) + "\n");
                    columns.truncate(1);
                }
                columns.extend(group);
            }
            text += &format(&columns);
        }
        text
    }

    /// Formats one cell as [`ComparisonReport::matrix_text`] does. Returns `None` if there is no such cell.
    pub fn cell_text(&self, report: &TableReport, row: usize, column: &str) -> Option<String> {
        let column = report.columns.iter().position(|name| name == column)?;
        Some(format_cell(report.rows.get(row)?.cells.get(column)?, self.quantities.get(column)?.kind))
    }

    pub(in crate::table) fn to_markdown(&self, report: &TableReport) -> String {
        let mut text = format!("**{}**: {}\n", report.name, markdown(report.question.as_ref().unwrap_or(&report.summary)));
        text.extend(report.setting.sentence().map(|sentence| format!("\n{}\n", markdown(&sentence))));
        for block in &self.blocks {
            text.extend(block.heading.iter().map(|heading| format!("\n{}\n", markdown(heading))));
            text += &format!("\n{}", block.grid.to_markdown());
        }
        text.push('\n');
        for claim in &self.claims {
            text += &format!("- Common claim, **{}**: {}\n", claim.outcome.name(), markdown(&claim_text(claim)));
        }
        for note in report.answer().into_iter().chain(notes(report)).chain([describe_runs(report)]) {
            text += &format!("- {}\n", markdown(&note.split_whitespace().collect::<Vec<_>>().join(" ")));
        }
        text
    }

    pub(crate) fn to_html(&self, report: &TableReport, link: &mut dyn FnMut(&str, usize) -> Option<String>) -> String {
        let mut text = String::new();
        for Block { heading, grid, quantities } in &self.blocks {
            text.extend(heading.iter().map(|heading| format!("<h3>{}</h3>\n", escape_markup(heading))));
            let cells = |tag: &str, content: &mut dyn FnMut(usize) -> String| -> String {
                let cell = |column: usize| {
                    let alignment = if grid.numeric_columns.contains(&column) { "right" } else { "left" };
                    format!("<{tag} style=\"text-align:{alignment}\">{}</{tag}>", content(column))
                };
                (1..grid.headings.len()).map(cell).collect()
            };
            text += "<div class=\"figures\" tabindex=\"0\" role=\"region\" aria-label=\"Table\"><table class=\"cells\">";
            let headings = cells("th", &mut |column| escape_markup(&grid.headings[column]));
            text += &format!("<thead><tr><th>mechanism</th>{headings}</tr></thead>\n<tbody>");
            for row in &grid.rows {
                let mut content = |column: usize| {
                    let value = escape_markup(&row[column]);
                    let target = quantities[column].and_then(|quantity| link(&row[0], quantity));
                    target.map_or(value.clone(), |id| format!("<a href=\"#{id}\">{value}</a>"))
                };
                text += &format!("<tr><th scope=\"row\">{}</th>{}</tr>\n", escape_markup(&row[0]), cells("td", &mut content));
            }
            text += "</tbody></table></div>\n";
        }
        text += "<ul>";
        for claim in &self.claims {
            text += &format!(
                "<li>Common claim, <strong>{}</strong>: {}</li>\n",
                claim.outcome.name(),
                escape_markup(&claim_text(claim))
            );
        }
        for note in notes(report).into_iter().chain([describe_runs(report)]) {
            text += &format!("<li>{}</li>\n", escape_markup(&note));
        }
        text + "</ul>\n"
    }

    pub(in crate::table) fn tabulars_and_notes(&self, report: &TableReport) -> (Vec<Tabular>, Vec<String>) {
        let tabulars = self.blocks.iter().map(|block| block.grid.to_tabular(block.heading.clone()));
        let claims = self.claims.iter().map(|claim| format!("Common claim ({}): {}", claim.outcome.name(), claim_text(claim)));
        (tabulars.collect(), claims.chain(notes(report)).collect())
    }

    pub(in crate::table) fn extend_json(&self, report: &TableReport, document: &mut Value) {
        let claim = |ClaimVerdict { statement, outcome, evidence }: &ClaimVerdict| json!({ "says": statement, "verdict": outcome.name(), "evidence": evidence, "basis": Basis::CommonClaim.name() });
        document["nodes"] = json!(self.nodes);
        document["shows"] = self.quantities.iter().map(|QuantityReport { kind, .. }| kind.name()).collect();
        document["guarantees"] = json!(self.guarantees);
        document["claims"] = self.claims.iter().map(claim).collect();
        for (row_index, row) in report.rows.iter().enumerate() {
            for (column, cell) in row.cells.iter().enumerate() {
                document["rows"][row_index]["cells"][column]["word"] = json!(cell.word);
            }
        }
    }
}

fn describe_runs(report: &TableReport) -> String {
    let has_intervals = report.rows.iter().flat_map(|row| &row.cells).any(|cell| cell.interval.is_some());
    let legend = if has_intervals { "; ± gives the 95 % interval of a mean over seeds" } else { "" };
    format!("{}{legend}.", count_with_noun(report.runs, "run"))
}

fn claim_text(claim: &ClaimVerdict) -> String {
    format!("\"{}\" {}", claim.statement, claim.evidence)
}

/// Collects the cells' notes, then the lines of the table's note. Drops duplicates within a row, whose cells share runs.
fn notes(report: &TableReport) -> Vec<String> {
    let mut notes = Vec::new();
    for row in &report.rows {
        let mut seen = Vec::new();
        for (column, note) in
            report.columns.iter().zip(&row.cells).flat_map(|(column, cell)| cell.notes.iter().map(move |note| (column, note)))
        {
            if !seen.contains(&note) {
                seen.push(note);
                notes.push(format!("{}, {column}: {note}.", row.name));
            }
        }
    }
    notes.extend(report.note.iter().flat_map(|note| note.lines()).map(str::to_string));
    notes
}

/// Splits each heading into two lines of similar length. A heading that is no wider than its cells stays on the second line.
fn with_two_heading_lines(grid: &Grid) -> Grid {
    let mut split = grid.clone();
    split.headings.fill(String::new());
    split.rows.insert(0, split.headings.clone());
    for (column, cells_width) in split.column_widths().into_iter().enumerate().skip(1) {
        let name = one_line(&grid.headings[column]);
        let splits = name.match_indices(' ').map(|(at, _)| [&name[..at], &name[at + 1..]]);
        let best = splits.min_by_key(|lines| lines.iter().map(|line| line.chars().count()).max());
        let [first, second] = best.filter(|_| name.chars().count() > cells_width).unwrap_or(["", &name]);
        (split.headings[column], split.rows[0][column]) = (first.to_string(), second.to_string());
    }
    split
}
