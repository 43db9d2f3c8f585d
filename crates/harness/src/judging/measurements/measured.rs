//! Values that know what they leave out, and the set in which a function with `#[metrics]` returns them.

use super::{Measurements, MetricValue, add_measurement};
use crate::jobs::job::Report;
use quorate_engine::notes::Note;
use quorate_engine::outcome::Outcome;

/// No rule of this module adds more to one value.
const NOTES_MAX: usize = 3;

/// The value of a metric, with what it leaves out. It comes from [`Waits`](super::Waits) or [`Units`](super::Units).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Measured {
    value: Option<f64>,
    notes: [Option<Note>; NOTES_MAX],
}

impl Measured {
    /// The number alone; `None` if there was nothing to measure.
    pub fn value(self) -> Option<f64> {
        self.value
    }

    /// Converts the number, and keeps what it leaves out.
    #[must_use]
    pub fn map(self, convert: impl FnOnce(f64) -> f64) -> Measured {
        Measured { value: self.value.map(convert), ..self }
    }

    pub(crate) fn and(mut self, note: Option<Note>) -> Measured {
        let free = self.notes.iter_mut().find(|slot| slot.is_none());
        *free.expect("a value has room for its notes") = note;
        self
    }
}

/// A value with a note, if there is one.
pub fn noting(value: impl MetricValue, note: Option<Note>) -> Measured {
    Measured { value: value.into_value(), notes: [None; NOTES_MAX] }.and(note)
}

pub fn notes_of(measured: Measured) -> impl Iterator<Item = Note> {
    measured.notes.into_iter().flatten()
}

/// Like [`Measurements`], but it also takes [`Measured`] values. Pass it to [`Report::add_metrics`].
#[derive(Clone, Default, Debug)]
pub struct MetricSet {
    /// The names and numbers.
    pub values: Measurements,
    notes: Vec<(&'static str, Note)>,
}

impl Report {
    /// Adds metrics, and what they leave out.
    pub fn add_metrics(&mut self, metrics: MetricSet) {
        self.metrics.extend(metrics.values);
        self.outcome.notes.extend(metrics.notes);
    }
}

/// Says what a metric leaves out that the protocol does not compute itself.
pub fn add_notes(report: &mut Report, metric: &'static str, notes: impl IntoIterator<Item = Note>) {
    report.outcome.notes.extend(notes.into_iter().map(|note| (metric, note)));
}

/// The value of `fact_count!`.
pub fn count_facts(outcome: &Outcome, kind: &str) -> u64 {
    let counted = outcome.fact_counts.iter().find(|(name, _)| *name == kind);
    counted.unwrap_or_else(|| panic!("fact_count! names {kind:?}, which is no kind of fact of the protocol")).1
}

/// The result of a function with `#[metrics]`, which can take values of the type `V`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot hold a metric of the type `{V}`",
    note = "a value is a number, a flag or an `Option` of one; for that of `Waits` or `Units`, the function must return `MetricSet`"
)]
pub trait TakesValue<V> {
    fn take_value(&mut self, name: &'static str, value: V);
}

impl<V: MetricValue> TakesValue<V> for Measurements {
    fn take_value(&mut self, name: &'static str, value: V) {
        add_measurement(self, name, value);
    }
}

impl<V: MetricValue> TakesValue<V> for MetricSet {
    fn take_value(&mut self, name: &'static str, value: V) {
        add_measurement(&mut self.values, name, value);
    }
}

impl TakesValue<Measured> for MetricSet {
    fn take_value(&mut self, name: &'static str, measured: Measured) {
        add_measurement(&mut self.values, name, measured.value);
        self.notes.extend(notes_of(measured).map(|note| (name, note)));
    }
}

/// Like [`TakesValue`], for the result of another such function.
pub trait TakesGroup<G> {
    fn take_group(&mut self, group: G);
}

impl<G> TakesGroup<G> for Measurements
where
    G: IntoIterator,
    Measurements: Extend<G::Item>,
{
    fn take_group(&mut self, group: G) {
        self.extend(group);
    }
}

impl TakesGroup<Measurements> for MetricSet {
    fn take_group(&mut self, group: Measurements) {
        self.values.extend(group);
    }
}

impl TakesGroup<MetricSet> for MetricSet {
    fn take_group(&mut self, group: MetricSet) {
        self.values.extend(group.values);
        self.notes.extend(group.notes);
    }
}
