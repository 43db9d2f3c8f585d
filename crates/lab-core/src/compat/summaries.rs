//! [`MetricSummary`] and a table's [`Cell`] have only public fields, so their methods must work from those alone.

use crate::sweep::MetricSummary;
use crate::table::Cell;
use quorate_run::run::{Overloaded, Unanswered};
use quorate_scenario::compat::mean_method::recognise_method;
use quorate_scenario::statistics::{MeanMethod, Moments};

impl MetricSummary {
    /// The method of `interval`. A summary lacks the third moment, so the two extreme runs stand in for it.
    pub(crate) fn method(&self) -> Option<MeanMethod> {
        let MetricSummary { values: count, mean, min, max, .. } = *self;
        let sum_of_squares = self.stddev.map_or(0.0, |stddev| stddev * stddev * (count as f64 - 1.0));
        let sum_of_cubes = [min - mean, max - mean].map(|deviation| deviation * deviation * deviation).iter().sum();
        let moments = Moments { count, mean, sum_of_squares, sum_of_cubes, min, max, is_binary: false };
        recognise_method(self.interval, count, mean, [min, max], moments.rough_below().is_some())
    }
}

impl Cell {
    /// Whether at least half of the cell's runs are overloaded.
    pub fn is_overloaded(&self) -> bool {
        self.notes.iter().any(|note| note.starts_with(Overloaded::PHRASE_START))
    }

    /// The [`Unanswered::percentage`] of the cell's latency, if it is large.
    pub(crate) fn unanswered_percentage(&self) -> Option<&str> {
        self.notes.iter().find_map(|note| Some(note.strip_suffix(Unanswered::PHRASE_END)?.rsplit_once('(')?.1))
    }
}
