//! Formats a table as text of at most 80 columns. Each row becomes a block with one line per cell.

use super::{CellText, verdict_name};
use crate::table::report::RowReport;
use crate::table::{Cell, CellVerdict, TableReport};
use quorate_engine::groups::group_in_order;
use quorate_run::report::grid::Grid;
use quorate_run::report::text::layout::{WIDTH, paragraph};
use quorate_scenario::escape::one_line;
use quorate_scenario::numbers::{count_with_noun, format_count};

impl TableReport {
    pub fn to_text(&self) -> String {
        if let Some(comparison) = &self.comparison {
            return comparison.to_text(self);
        }
        let mut text = paragraph(&format!("{}: ", self.name), &self.summary);
        text += &paragraph("Source: ", &self.source);
        text.extend(self.setting.describe().map(|setting| paragraph("Parameters: ", &setting)));
        text += &self.note.as_ref().map_or_else(String::new, |note| paragraph("Note: ", note));
        if self.is_museum {
            return format!("{text}\n{}", self.bugs_grid().to_text_after(""));
        }
        for row in &self.rows {
            text.push('\n');
            text += &self.format_row(row);
        }
        text.push('\n');
        text += &self.format_growth();
        text += &self.format_answer();
        text += &paragraph("", &self.format_totals());
        text
    }

    /// The question with its answer, followed by an empty line. Empty if there is no answer.
    fn format_answer(&self) -> String {
        let Some(answer) = &self.answer() else { return String::new() };
        let question = self.question.as_ref().map_or_else(String::new, |question| paragraph("", question));
        format!("{question}{}\n", paragraph("Answer: ", answer))
    }

    /// Formats a row: its name, its measure, a line for each cell, and the notes.
    fn format_row(&self, row: &RowReport) -> String {
        let mut text = paragraph("", &row.title());
        let seeds = join_distinct(row, |cell| cell.provenance.as_ref().map(|runs| count_with_noun(runs.seeds.into(), "seed")));
        let tolerance = join_distinct(row, |cell| cell.tolerance.clone().filter(|tolerance| tolerance != "exact"));
        let has_exact_cells = row.cells.iter().any(|cell| cell.tolerance.as_deref() == Some("exact"));
        let tolerance = match (tolerance.is_empty(), has_exact_cells) {
            (true, true) => "exact".to_string(),
            (true, false) => String::new(),
            (false, _) => format!("within {tolerance}"),
        };
        let details = [row.measure.clone(), tolerance, seeds].into_iter().filter(|detail| !detail.is_empty());
        text += &paragraph("  ", &details.collect::<Vec<_>>().join(", "));
        text.extend(row.formula.iter().map(|formula| paragraph("  Formula: ", formula)));
        text += &format_cells(self, row);
        for (columns, note) in notes(self, row) {
            text += &paragraph(&format!("  {}{columns}: ", row.mark_before(&note)), &note);
        }
        text += &row.note.as_ref().map_or_else(String::new, |note| paragraph("  Note: ", note));
        text
    }

    /// Formats the closing line with the numbers of cells, runs and verdicts.
    fn format_totals(&self) -> String {
        let cells = self.rows.iter().map(|row| self.named_cells(row).count() as u64).sum();
        let verdicts = [
            (CellVerdict::Agrees, "agree"),
            (CellVerdict::Differs, "differ"),
            (CellVerdict::Undecided, "undecided"),
            (CellVerdict::NotBuilt, "not built"),
            (CellVerdict::Skipped, "skipped"),
        ];
        let counts = verdicts.into_iter().map(|(verdict, word)| (self.count(verdict), word)).filter(|(count, _)| *count > 0);
        let verdicts: Vec<String> = counts.map(|(count, word)| format!("{count} {word}")).collect();
        let verdicts = if verdicts.is_empty() { String::new() } else { format!(": {}", verdicts.join(", ")) };
        format!("{}, {}{verdicts}.", count_with_noun(cells, "cell"), count_with_noun(self.runs, "run"))
    }
}

/// Joins the distinct values that a field has in the row's cells with "or".
fn join_distinct(row: &RowReport, field: impl Fn(&Cell) -> Option<String>) -> String {
    let mut distinct_values: Vec<String> = Vec::new();
    for value in row.cells.iter().filter_map(field) {
        if !distinct_values.contains(&value) {
            distinct_values.push(value);
        }
    }
    distinct_values.join(" or ")
}

/// Formats one line per cell of the row, omitting fields that are empty in all cells.
fn format_cells(table: &TableReport, row: &RowReport) -> String {
    let mut values = Grid::new([row.basis().heading(), "closed form", "measured", "95 % interval", ""]).with_numbers_in(0..4);
    let mut names = vec![String::new()];
    for (column, cell) in table.columns.iter().zip(&row.cells).filter(|(_, cell)| **cell != Cell::default()) {
        let CellText { claimed, closed_form, measured, interval } = CellText::of(cell);
        values.add_row([&*claimed, &closed_form, &measured, &interval, verdict_name(cell)]);
        names.push(one_line(column).into_owned());
    }
    let values = values.without_empty_columns();
    let room = (WIDTH - 4).saturating_sub(values.column_widths().iter().map(|width| width + 2).sum());
    // A name wider than this goes on a line of its own.
    let name_width = names.iter().map(|name| name.chars().count()).max().unwrap_or(0).min(room).max(8);
    let mut text = String::new();
    for (mut name, line) in names.into_iter().zip(values.to_text().lines()) {
        if name.chars().count() > name_width {
            text += &format!("    {}\n", std::mem::take(&mut name));
        }
        text += &format!("{}\n", format!("    {name:name_width$}{line}").trim_end());
    }
    text
}

/// The distinct notes of a row's cells, each with the columns that it applies to.
pub(super) fn notes(table: &TableReport, row: &RowReport) -> Vec<(String, String)> {
    let cells = table.columns.iter().zip(&row.cells);
    let columns_by_note =
        group_in_order(cells.flat_map(|(column, cell)| cell.notes.iter().map(move |note| (note, column.as_str()))));
    let column_count = table.columns.len();
    let describe_columns = |columns: &[&str]| match columns {
        columns if columns.len() == column_count && column_count > 1 => "all columns".to_string(),
        // Longer lists would not fit at the start of a line.
        [first, .., last] if columns.len() > 2 => {
            format!("{} columns, {first} to {last}", format_count(columns.len() as u64))
        }
        columns => columns.join(", "),
    };
    columns_by_note.into_iter().map(|(note, columns)| (describe_columns(&columns), note.clone())).collect()
}
