//! Marks the values of one run that leave something out, and explains the marks.

use crate::measure::MARK;
use crate::report::grid::Footnotes;
use crate::run::RunReport;
use std::sync::Arc;

/// The remark on each qualified metric.
#[derive(Default)]
pub(super) struct Marks(Vec<(Arc<str>, String)>);

impl Marks {
    pub(super) fn of_run(run: &RunReport<'_>) -> Marks {
        Marks(run.qualifiers().into_iter().filter_map(|(name, qualifier)| Some((name, qualifier.remark()?))).collect())
    }

    fn remark(&self, metric: &str) -> Option<&String> {
        self.0.iter().find(|(name, _)| **name == *metric).map(|(_, remark)| remark)
    }

    /// What follows the value of this metric.
    pub(super) fn of(&self, metric: &str) -> &'static str {
        if self.remark(metric).is_some() { MARK } else { "" }
    }

    /// One line for each remark on these metrics, without its mark.
    pub(super) fn explain<'m>(&self, metrics: impl IntoIterator<Item = &'m str>) -> Vec<String> {
        let mut footnotes = Footnotes::default();
        for metric in metrics {
            self.remark(metric).into_iter().for_each(|remark| footnotes.add(metric, remark.clone()));
        }
        footnotes.lines()
    }
}
