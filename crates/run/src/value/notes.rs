//! What a run says beyond its listed numbers: the values that are ranges, and its notes.

use super::kinds::{Concern, info_of};
use super::shifted::ShiftedRun;
use quorate_engine::collections::CompactSort;
use quorate_engine::notes::{Note, NoteKind};
use quorate_scenario::metrics::{Measurement, Range, Value};
use std::sync::Arc;

/// Empty for a run in which nothing is amiss.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct RunNotes {
    /// The values that are not exactly their listed numbers, in the order of their names. They do not repeat those numbers.
    pub(crate) values: Vec<(Arc<str>, Value)>,
    pub notes: Vec<RunNote>,
    /// Only some of many runs are repeated with later faults.
    pub shifted: Option<Box<ShiftedRun>>,
}

/// A note with its subject.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunNote {
    pub subject: Subject,
    pub note: Note,
    /// Names the faults, the steps or the check, or gives the reason. May be empty.
    pub detail: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Subject {
    /// A run has at most one note of each kind about itself.
    Run,
    Metric(Arc<str>),
    Expectation(String),
    /// A part of the scenario, such as `crash 2` for its second crash.
    Part(String),
}

impl RunNote {
    pub(crate) fn of_run(kind: NoteKind, detail: String) -> RunNote {
        RunNote { subject: Subject::Run, note: Note::of(kind), detail }
    }

    pub(crate) fn of_metric(name: Arc<str>, note: Note) -> RunNote {
        RunNote { subject: Subject::Metric(name), note, detail: String::new() }
    }

    pub(crate) fn untested(subject: Subject, reason: String) -> RunNote {
        RunNote { subject, note: Note::of(NoteKind::Untested), detail: reason }
    }

    pub(crate) fn metric(&self) -> Option<&Arc<str>> {
        if let Subject::Metric(name) = &self.subject { Some(name) } else { None }
    }
}

impl RunNotes {
    /// Keeps all of a measurement but its number, and returns that.
    pub(crate) fn add(&mut self, name: &str, measurement: Measurement) -> Option<f64> {
        let number = measurement.number();
        self.notes.extend(measurement.notes.into_iter().map(|note| RunNote::of_metric(name.into(), note)));
        if let Some(value) = measurement.value.filter(|value| !value.is_exact()) {
            self.set_value(name, Value { listed: value.listed.filter(|_| number.is_none()), ..value });
        }
        number
    }

    pub(crate) fn set_value(&mut self, name: &str, value: Value) {
        match self.values.binary_search_by(|(known, _)| (**known).cmp(name)) {
            Ok(index) => self.values[index].1 = value,
            Err(index) => self.values.insert(index, (name.into(), value)),
        }
    }

    /// Makes the listed number of a metric its whole value.
    pub fn make_exact(&mut self, name: &str) {
        self.values.retain(|(metric, _)| **metric != *name);
    }

    /// See [`RunResults::inexact_value`](quorate_scenario::expect::RunResults::inexact_value).
    pub fn value(&self, name: &str) -> Option<Value> {
        self.values.iter().find(|(metric, _)| **metric == *name).map(|(_, value)| *value)
    }

    /// The value of a metric, if the run ended while it was waiting for it.
    pub fn unfinished(&self, name: &str) -> Option<Value> {
        self.value(name).filter(|value| value.is_unfinished())
    }

    /// Whether the listed number of a metric leaves out operations, so that a bound judges another one.
    pub(crate) fn lists_only_answers(&self, name: &str, number: Option<f64>) -> bool {
        let value = self.value(name).filter(|value| value.unanswered.total > 0 && number.is_some());
        value.is_some_and(|value| Value { listed: number, ..value }.as_judged().listed != number)
    }

    pub fn notes_of(&self, name: &str) -> impl Iterator<Item = Note> {
        self.notes.iter().filter(move |entry| entry.metric().is_some_and(|metric| **metric == *name)).map(|entry| entry.note)
    }

    pub fn has(&self, name: &str, kind: NoteKind) -> bool {
        self.notes_of(name).any(|note| note.kind == kind)
    }

    /// The notes about the whole run.
    pub fn caveats(&self) -> impl Iterator<Item = &RunNote> {
        self.notes.iter().filter(|entry| entry.subject == Subject::Run)
    }

    /// The metrics that are unfinished or have a note, perhaps several times.
    pub fn noted_metrics(&self) -> impl Iterator<Item = &Arc<str>> {
        let unfinished = self.values.iter().filter(|(_, value)| value.listed.is_some()).map(|(name, _)| name);
        unfinished.chain(self.notes.iter().filter_map(RunNote::metric))
    }

    /// The metrics that later faults have changed.
    pub fn shifted_metrics(&self) -> impl Iterator<Item = &Arc<str>> {
        self.shifted.iter().flat_map(|shifted| shifted.values.iter().map(|(name, _)| name))
    }

    /// Puts the notes of each subject together, which is their order in JSON.
    pub fn group(&mut self) {
        self.notes.compact_sort_by(|one, other| one.metric().cmp(&other.metric()));
    }

    /// Visits the counts, times and ranges, in which runs differ even if their notes are of the same kinds.
    pub fn for_each_number(&mut self, mut visit: impl FnMut(&mut u64)) {
        for RunNote { note, .. } in &mut self.notes {
            if info_of(note.kind).has_counts() {
                visit(&mut note.count);
                visit(&mut note.total);
            }
            note.time.iter_mut().for_each(&mut visit);
        }
        for (_, value) in self.values.iter_mut().filter(|(_, value)| has_own_range(value)) {
            for end in [&mut value.range.low, &mut value.range.high] {
                let mut bits = end.to_bits();
                visit(&mut bits);
                *end = f64::from_bits(bits);
            }
            visit(&mut value.unanswered.count);
            visit(&mut value.unanswered.total);
        }
    }

    /// The kinds of the caveats, between spaces.
    pub fn caveat_names(&self) -> String {
        let kinds = self.caveats().map(|caveat| info_of(caveat.note.kind)).filter(|kind| kind.marks(Concern::ANY));
        kinds.map(|kind| kind.name).collect::<Vec<_>>().join(" ")
    }
}

/// Whether the range of an entry of [`RunNotes::values`] does not follow from what it lists.
pub(crate) fn has_own_range(value: &Value) -> bool {
    value.listed.is_none_or(|listed| value.range != Range::point(listed) || value.unanswered.count > 0)
}
