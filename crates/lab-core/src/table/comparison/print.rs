//! Formats a comparison (a table of protocols against quantities) as text, Markdown or HTML, and adds its claims to the JSON.

use super::claims::ClaimVerdict;
use super::grid::{TextColumn, format_cell};
use super::{ComparisonReport, QuantityReport};
use crate::table::{Basis, TableReport};
use quorate_run::report::grid::Grid;
use quorate_run::report::html::escape_markup;
use quorate_run::report::text::layout::{WIDTH, paragraph};
use quorate_scenario::escape::{markdown, one_line};
use quorate_scenario::numbers::count_with_noun;
use serde_json::{Value, json};

const GAP: &str = "  ";

impl ComparisonReport {
    pub(in crate::table) fn to_text(&self, report: &TableReport) -> String {
        let mut text = paragraph(&format!("{}: ", report.name), report.question.as_ref().unwrap_or(&report.summary));
        text.extend(report.setting.describe().map(|setting| paragraph("Parameters: ", &setting)));
        text += &self.matrix_text(report);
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
    pub fn matrix_text(&self, report: &TableReport) -> String {
        let names = report.rows.iter().map(|row| row.name.clone()).collect();
        let names = TextColumn { name: String::new(), is_numeric: false, quantity: None, cells: names };
        let mut text = String::new();
        for block in &self.blocks {
            text.push('\n');
            text.extend(block.heading.iter().map(|heading| paragraph("", heading)));
            let mut columns = vec![&names];
            // A closed form or a claim stays beside its measured values.
            for group in block.columns.chunk_by(|_, next| next.quantity.is_none()) {
                let width: usize = columns.iter().copied().chain(group).map(|column| GAP.len() + column_width(column)).sum();
                if columns.len() > 1 && width > WIDTH {
                    text += &(format_columns(&columns) + "\n");
                    columns.truncate(1);
                }
                columns.extend(group);
            }
            text += &format_columns(&columns);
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
            let numeric = block.columns.iter().zip(1..).filter(|(column, _)| column.is_numeric).map(|(_, index)| index);
            let mut grid = Grid::new(["mechanism"].into_iter().chain(block.columns.iter().map(|column| &*column.name)))
                .with_numbers_in(numeric);
            for (index, row) in report.rows.iter().enumerate() {
                grid.add_row([&row.name].into_iter().chain(block.columns.iter().map(|column| &column.cells[index])));
            }
            text += &format!("\n{}", grid.to_markdown());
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
        for block in &self.blocks {
            text.extend(block.heading.iter().map(|heading| format!("<h3>{}</h3>\n", escape_markup(heading))));
            let cells = |tag: &str, content: &mut dyn FnMut(&TextColumn) -> String| -> String {
                let cell = |column: &TextColumn| {
                    let alignment = if column.is_numeric { "right" } else { "left" };
                    format!("<{tag} style=\"text-align:{alignment}\">{}</{tag}>", content(column))
                };
                block.columns.iter().map(cell).collect()
            };
            text += "<div class=\"figures\" tabindex=\"0\" role=\"region\" aria-label=\"Table\"><table class=\"cells\">";
            text += &format!(
                "<thead><tr><th>mechanism</th>{}</tr></thead>\n<tbody>",
                cells("th", &mut |column| escape_markup(&column.name))
            );
            for (index, row) in report.rows.iter().enumerate() {
                let name = escape_markup(&row.name);
                let mut content = |column: &TextColumn| {
                    let value = escape_markup(&column.cells[index]);
                    let target = column.quantity.and_then(|quantity| link(&row.name, quantity));
                    target.map_or(value.clone(), |id| format!("<a href=\"#{id}\">{value}</a>"))
                };
                text += &format!("<tr><th scope=\"row\">{name}</th>{}</tr>\n", cells("td", &mut content));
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

pub(super) fn claim_text(claim: &ClaimVerdict) -> String {
    format!("\"{}\" {}", claim.statement, claim.evidence)
}

/// Collects the cells' notes, then the lines of the table's note. Drops duplicates within a row, whose cells share runs.
pub(super) fn notes(report: &TableReport) -> Vec<String> {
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

/// Splits a column's name into two lines of similar length. A name that is no wider than the cells stays on the second line.
fn heading_lines(column: &TextColumn) -> [String; 2] {
    let name = one_line(&column.name);
    let splits = name.match_indices(' ').map(|(at, _)| [name[..at].to_string(), name[at + 1..].to_string()]);
    let best = splits.min_by_key(|lines| lines.iter().map(|line| line.chars().count()).max());
    best.filter(|_| name.chars().count() > cells_width(column)).unwrap_or_else(|| [String::new(), name.to_string()])
}

fn cells_width(column: &TextColumn) -> usize {
    column.cells.iter().map(|cell| one_line(cell).chars().count()).max().unwrap_or(0)
}

fn column_width(column: &TextColumn) -> usize {
    heading_lines(column).iter().map(|line| line.chars().count()).fold(cells_width(column), usize::max)
}

fn format_columns(columns: &[&TextColumn]) -> String {
    let mut lines = vec![String::new(); 2 + columns[0].cells.len()];
    for column in columns {
        let (heading, width) = (heading_lines(column), column_width(column));
        for (line, text) in lines.iter_mut().zip(heading.iter().chain(&column.cells)) {
            let text = one_line(text);
            *line += &if column.is_numeric { format!("{GAP}{text:>width$}") } else { format!("{GAP}{text:width$}") };
        }
    }
    lines.iter().map(|line| line.trim_end()).filter(|line| !line.is_empty()).map(|line| format!("{line}\n")).collect()
}
