//! What a scenario meant to test, and its runs did not.

use super::kinds::{Withholds, info_of};
use super::notes::{RunNote, Subject};

/// The notes that withhold a pass, and that every run so far has, with the reasons of the first run.
#[derive(Default)]
pub(crate) struct UntestedTally(Option<Vec<RunNote>>);

impl UntestedTally {
    pub(crate) fn add_run(&mut self, notes: &[RunNote]) {
        let untested = || notes.iter().filter(|entry| info_of(entry.note.kind).withholds == Withholds::PassIfInAllRuns);
        let common = self.0.get_or_insert_with(|| untested().cloned().collect());
        common.retain(|known| untested().any(|own| own.subject == known.subject));
    }

    pub(crate) fn reason_against(&self, expectation: &str) -> Option<&str> {
        self.reason_for(|subject| matches!(subject, Subject::Expectation(name) if name == expectation))
    }

    /// The reason for the first untested part of the scenario.
    pub(crate) fn reason_against_scenario(&self) -> Option<&str> {
        self.reason_for(|subject| matches!(subject, Subject::Part(_)))
    }

    fn reason_for(&self, is_wanted: impl Fn(&Subject) -> bool) -> Option<&str> {
        self.0.iter().flatten().find(|entry| is_wanted(&entry.subject)).map(|entry| &*entry.detail)
    }
}
