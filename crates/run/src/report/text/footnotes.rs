//! Marks the values of one run that leave something out, and explains the marks.

use crate::report::grid::Footnotes;
use crate::run::RunReport;
use crate::value::MARK;
use crate::value::note_on;
use std::sync::Arc;

/// The notes on the marked metrics.
#[derive(Default)]
pub(super) struct Marks(Vec<(Arc<str>, String)>);

impl Marks {
    pub(super) fn of_run(run: &RunReport<'_>) -> Marks {
        Marks(run.notes.notes.iter().filter_map(|entry| Some((entry.metric()?.clone(), note_on(entry.note)))).collect())
    }

    fn remarks(&self, metric: &str) -> impl Iterator<Item = &String> {
        self.0.iter().filter(move |(name, _)| **name == *metric).map(|(_, remark)| remark)
    }

    pub(super) fn notes_on(&self, metric: &str) -> Vec<String> {
        self.remarks(metric).cloned().collect()
    }

    /// What follows the value of this metric.
    pub(super) fn of(&self, metric: &str) -> &'static str {
        if self.remarks(metric).next().is_some() { MARK } else { "" }
    }

    /// One line for each remark on these metrics, without its mark.
    pub(super) fn explain<'m>(&self, metrics: impl IntoIterator<Item = &'m str>) -> Vec<String> {
        let mut footnotes = Footnotes::default();
        for metric in metrics {
            self.remarks(metric).for_each(|remark| footnotes.add(metric, remark.clone()));
        }
        footnotes.lines()
    }
}
