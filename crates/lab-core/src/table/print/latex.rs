//! Formats a table's report as LaTeX: a line for each cell, grouped by the cell's row, followed by the notes.

use super::{CellText, DisplayUnit, text, verdict_name};
use crate::table::{Cell, GrowthFit, GrowthOrder, RowReport, TableReport};
use quorate_run::report::latex::{Column, Document, Tabular, Text};
use quorate_scenario::numbers::count_with_noun;

impl TableReport {
    /// The report as floats, which need the package `booktabs`.
    pub fn to_latex(&self) -> String {
        let (tabulars, mut notes) = match &self.comparison {
            Some(comparison) => comparison.tabulars_and_notes(self),
            None if self.is_museum => (vec![self.bugs_grid().to_tabular(None)], self.note.iter().cloned().collect()),
            None => ([self.cells_tabular()].into_iter().chain(self.growth_tabular()).collect(), self.grouped_notes()),
        };
        notes.extend(self.setting.sentence());
        notes.push(format!("{}. Source: {}", count_with_noun(self.runs, "run"), self.source));
        Document { name: self.name.clone(), caption: self.summary.clone(), tabulars, notes }.to_latex()
    }

    fn cells_tabular(&self) -> Tabular {
        let (mut lines, mut headings): (Vec<(String, &RowReport, &Cell)>, _) = (Vec::new(), Vec::new());
        let has_one_column = self.columns.len() == 1;
        for row in &self.rows {
            headings.extend((!has_one_column).then(|| (lines.len(), row.title())));
            let first = lines.len();
            for (column, cell) in self.columns.iter().zip(&row.cells).filter(|(_, cell)| **cell != Cell::default()) {
                lines.push((if has_one_column { row.title() } else { column.clone() }, row, cell));
            }
            headings.retain(|(start, _)| *start < first || lines.len() > first);
        }
        let values = |header: &str, value: fn(CellText) -> String| {
            Column::new(header, true, lines.iter().map(|(.., cell)| Text::quantity(&value(CellText::of(cell)))))
        };
        let mut columns = vec![
            values(self.claimed_heading(), |text| text.claimed),
            values("closed form", |text| text.closed_form),
            values("measured", |text| text.measured),
            Column::new("95 % interval", true, lines.iter().map(|(_, _, cell)| interval_text(cell))),
            Column::new("verdict", false, lines.iter().map(|(.., cell)| Text::plain(verdict_name(cell)))),
        ];
        columns.retain(|column| !column.is_empty());
        let header = if has_one_column { self.columns[0].as_str() } else { "" };
        columns.insert(0, Column::new(header, false, lines.iter().map(|(name, ..)| Text::plain(name))));
        Tabular { title: None, columns, key_count: 1, headings }
    }

    /// The claimed and fitted orders of growth, if a row has any.
    fn growth_tabular(&self) -> Option<Tabular> {
        let fits: Vec<(&RowReport, &GrowthFit)> = self.rows.iter().filter_map(|row| Some((row, row.growth.as_ref()?))).collect();
        let column = |header: &str, is_numeric: bool, text: &dyn Fn(&GrowthFit) -> Option<Text>| {
            Column::new(header, is_numeric, fits.iter().map(|(_, fit)| text(fit).unwrap_or_default()))
        };
        let end = |value: f64| value.is_finite().then(|| format!("{value:.3}"));
        let columns = vec![
            Column::new("growth in the number of nodes", false, fits.iter().map(|(row, _)| Text::plain(&row.name))),
            column(self.claimed_heading(), false, &|fit| Some(order_text(fit.claimed, "O(", ")"))),
            column("fitted", false, &|fit| Some(order_text(fit.fitted()?, "", ""))),
            column("95 % interval", true, &|fit| fit.cell.interval.map(|ends| Text::interval(end(ends.low), end(ends.high)))),
            column("verdict", false, &|fit| Some(Text::plain(verdict_name(&fit.cell)))),
        ];
        (!fits.is_empty()).then_some(Tabular { title: None, columns, key_count: 1, headings: Vec::new() })
    }

    /// Like [`TableReport::notes`], but a note that several cells of a row share appears once.
    fn grouped_notes(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.note.iter().cloned().collect();
        for row in &self.rows {
            let of_row = row.note.iter().chain(row.growth.iter().flat_map(|fit| &fit.cell.notes));
            notes.extend(of_row.map(|note| format!("{}: {note}", row.name)));
            notes.extend(
                text::notes(self, row)
                    .into_iter()
                    .map(|(columns, note)| format!("{}{}, {columns}: {note}", row.mark_before(&note), row.name)),
            );
        }
        notes
    }
}

/// Typesets the interval in the unit of the measured value.
fn interval_text(cell: &Cell) -> Text {
    let Some((low, high)) = cell.error_bar() else { return Text::default() };
    let unit = DisplayUnit::of(cell);
    let ends = [low, high].map(|end| unit.scaled(end));
    let [low, high] = ends.map(|end| end.is_finite().then(|| super::format_number(end, super::interval_places(ends))));
    Text::interval(low, high)
}

fn order_text(order: GrowthOrder, before: &str, after: &str) -> Text {
    let text = order.text();
    let code = text.split(' ').map(|word| match word.strip_prefix("n^") {
        Some(exponent) => format!("n^{{{exponent}}}"),
        None => word.replace("log", "\\log"),
    });
    let width = 0.44 * (before.len() + text.len() + after.len()) as f64 + 0.3;
    Text::math(&format!("{before}{}{after}", code.collect::<Vec<_>>().join(" ")), width)
}
