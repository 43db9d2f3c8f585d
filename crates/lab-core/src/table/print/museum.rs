//! Formats a *museum*, a table of published bugs, as text or Markdown, with one line per bug.

use super::CellText;
use crate::escape::{markdown, one_line};
use crate::numbers::count_with_noun;
use crate::table::museum::COLUMNS;
use crate::table::report::RowReport;
use crate::table::{Cell, TableReport};

impl TableReport {
    /// Returns the fields of the header line and of each bug's line. Omits columns without any value.
    pub(super) fn bug_lines(&self) -> Vec<Vec<String>> {
        let is_shown = |column: usize| self.rows.iter().any(|row| !cell_text(&row.cells[column]).is_empty());
        let shown: Vec<usize> = (0..COLUMNS.len()).filter(|&column| is_shown(column)).collect();
        let headings = shown.iter().map(|&column| COLUMNS[column].1.to_string());
        let bug_line = |row: &RowReport| {
            let values = shown.iter().map(|&column| cell_text(&row.cells[column]));
            [one_line(&row.name).into_owned()].into_iter().chain(values).collect()
        };
        [["bug".to_string()].into_iter().chain(headings).collect()].into_iter().chain(self.rows.iter().map(bug_line)).collect()
    }

    pub(super) fn format_bugs(&self) -> String {
        let lines = self.bug_lines();
        let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..lines[0].len()).map(width).collect();
        let format_line = |line: &Vec<String>| {
            let values = line.iter().zip(&widths).skip(1).map(|(value, &width)| format!("  {value:>width$}"));
            format!("{:width$}{}\n", line[0], values.collect::<String>(), width = widths[0])
        };
        lines.iter().map(format_line).collect()
    }

    pub(super) fn bugs_to_markdown(&self) -> String {
        let lines = self.bug_lines();
        let format_line = |line: &Vec<String>| {
            let cells: Vec<String> = line.iter().map(|cell| markdown(cell)).collect();
            format!("| {} |\n", cells.join(" | "))
        };
        let (headings, bugs) = (format_line(&lines[0]), lines[1..].iter().map(format_line).collect::<String>());
        format!("{headings}|---|{}\n{bugs}", "---:|".repeat(lines[0].len() - 1))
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
