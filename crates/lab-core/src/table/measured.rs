//! Puts the [`Estimate`] of each cell into a [`TableReport`], once for people and once as data.

use super::print::CellText;
use super::{Cell, CellVerdict, LabelledReport, RowReport, TablePlan, TableReport};
use quorate_run::measure::{Estimate, MARK};
use quorate_run::report::grid::Footnotes;
use std::ops::Deref;

#[derive(Clone, Debug)]
pub struct CellEstimate {
    pub(super) row: usize,
    pub(super) column: usize,
    pub(super) estimate: Estimate,
    pub(super) verdict: Option<CellVerdict>,
}

/// Dereferences to the report that is shown.
pub struct MeasuredTable {
    /// The source of CSV and JSON. A value that falls on an unfinished run is missing.
    pub data: TableReport,
    /// A value with a mark, or one that falls on an unfinished run, has its text as its `word`.
    shown: TableReport,
    estimates: Vec<CellEstimate>,
}

impl MeasuredTable {
    pub fn new(plan: &TablePlan, mut data: TableReport, estimates: Vec<CellEstimate>) -> MeasuredTable {
        let mut shown = data.clone();
        for CellEstimate { row, column, estimate, verdict } in &estimates {
            let cell = &mut shown.rows[*row].cells[*column];
            cell.verdict = *verdict;
            if estimate.differs_from(cell.measured) {
                (cell.measured, cell.interval) = (estimate.reading().number(), estimate.statistics.interval);
            }
            cell.word = (!estimate.suffix().is_empty()).then(|| CellText::of_estimate(cell, estimate));
            let datum = &mut data.rows[*row].cells[*column];
            let has_number = estimate.of_all_runs().value.is_some_and(f64::is_finite);
            datum.verdict = cell.verdict;
            datum.measured = cell.measured.filter(|_| has_number);
            datum.interval = cell.interval.filter(|_| has_number);
        }
        for report in [&mut shown, &mut data] {
            report.answer =
                plan.table.answer.as_ref().and_then(|answer| answer.fill(|row, column| report.cell(row, column).cloned()));
        }
        MeasuredTable { data, shown, estimates }
    }

    /// `plan` must be that of the report.
    pub fn labelled<'a>(&'a self, plan: &'a TablePlan) -> LabelledReport<'a> {
        LabelledReport { data: &self.data, estimates: &self.estimates, ..plan.label(&self.shown) }
    }

    /// What a figure of the rows whose names contain `name_filter` must say about their values.
    pub fn caveats(&self, name_filter: &str) -> Vec<String> {
        let mut footnotes = Footnotes::default();
        for cells in self.estimates.chunk_by(|one, other| one.row == other.row) {
            let name = &self.shown.rows[cells[0].row].name;
            let estimates: Vec<Estimate> =
                cells.iter().map(|cell| cell.estimate.clone()).filter(|_| name.contains(name_filter)).collect();
            let unfinished = estimates.iter().filter(|estimate| estimate.reading().is_never());
            unfinished.for_each(|estimate| footnotes.add(name, format!("{} is not drawn", estimate.text())));
            Estimate::pooled_notes(&estimates).into_iter().for_each(|note| footnotes.add(name, note));
        }
        footnotes.lines()
    }
}

impl Deref for MeasuredTable {
    type Target = TableReport;

    fn deref(&self) -> &TableReport {
        &self.shown
    }
}

impl LabelledReport<'_> {
    pub(super) fn estimate(&self, row: &RowReport, column: usize) -> Option<&Estimate> {
        let is_wanted = |cell: &&CellEstimate| cell.column == column && self.rows[cell.row].name == row.name;
        self.estimates.iter().find(is_wanted).map(|cell| &cell.estimate)
    }

    /// What precedes a note of the row: a mark and a space, if it explains one.
    pub(super) fn mark_before(&self, row: &RowReport, note: &String) -> String {
        let is_marked = |(column, cell): (usize, &Cell)| {
            cell.word.is_some() && self.estimate(row, column).is_some_and(|estimate| estimate.notes().contains(note))
        };
        if row.cells.iter().enumerate().any(is_marked) { format!("{MARK} ") } else { String::new() }
    }
}
