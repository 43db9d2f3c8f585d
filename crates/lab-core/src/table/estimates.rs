//! What the [`Estimate`]s of its cells mean for the outputs of a [`TableReport`].

use super::{Cell, RowReport, TableReport};
use quorate_run::estimate::Estimate;
use quorate_run::report::grid::Footnotes;
use quorate_run::value::MARK;

impl TableReport {
    /// The source of CSV and JSON. Values have no marks, and one that falls on an unfinished run is missing.
    #[must_use]
    pub fn to_data(&self) -> TableReport {
        let mut data = self.clone();
        for cell in data.rows.iter_mut().flat_map(|row| &mut row.cells) {
            let Some(estimate) = &cell.estimate else { continue };
            cell.word = None;
            if !estimate.of_all_runs().value.is_some_and(f64::is_finite) {
                cell.measured = None;
                cell.interval = None;
            }
        }
        data
    }

    /// What a figure of the rows whose names contain `name_filter` must say about their values.
    pub fn caveats(&self, name_filter: &str) -> Vec<String> {
        let mut footnotes = Footnotes::default();
        for RowReport { name, cells, .. } in self.rows.iter().filter(|row| row.name.contains(name_filter)) {
            let estimates: Vec<Estimate> = cells.iter().filter_map(|cell| cell.estimate.clone()).collect();
            let unfinished = estimates.iter().filter(|estimate| estimate.is_unfinished());
            unfinished.for_each(|estimate| footnotes.add(name, format!("{} is not drawn", estimate.text())));
            Estimate::pooled_notes(&estimates).into_iter().for_each(|note| footnotes.add(name, note));
        }
        footnotes.lines()
    }
}

impl RowReport {
    /// What precedes a note of the row: a mark and a space, if it explains one.
    pub(super) fn mark_before(&self, note: &String) -> String {
        let is_marked =
            |cell: &Cell| cell.word.is_some() && cell.estimate.as_ref().is_some_and(|estimate| estimate.notes().contains(note));
        if self.cells.iter().any(is_marked) { format!("{MARK} ") } else { String::new() }
    }
}
