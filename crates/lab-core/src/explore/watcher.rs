//! Collects the values that a question takes in any state of a search. A value counts once a run of its schedule has shown it.

use super::outcomes::FoundValue;
use super::plans::{self, Continuation};
use crate::outcomes::moments::{MomentQuestion, OUTCOMES_MAX, Occurrence};
use quorate_engine::Time;
use quorate_engine::collections::ChunkMap;
use quorate_engine::moment_watcher::MomentWatcher;
use quorate_engine::state::log::Snapshot;
use quorate_engine::timetable::Timetable;
use quorate_run::run::RunFailure;
use quorate_run::schedule::rebuild;
use quorate_scenario::plan::Plan;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The number of schedules that are run for one value.
const ATTEMPTS_MAX: u32 = 16;
const NAMED_VALUES_MAX: usize = 3;

pub(super) struct Watcher {
    plan: Plan,
    continuation: Continuation,
    question: MomentQuestion,
    seen: Mutex<Seen>,
}

#[derive(Default)]
pub(super) struct Seen {
    pub(super) values: Vec<FoundValue>,
    /// By a value that the search has met, and whether its state was lasting.
    attempts: ChunkMap<(String, bool), u32>,
    is_full: bool,
    pub(super) panic: Option<RunFailure>,
}

impl Seen {
    fn position(&self, value: &str) -> Option<usize> {
        self.values.iter().position(|found| found.value == value)
    }

    /// Whether a run with this value would be kept. A lasting occurrence replaces one within an instant.
    fn admit(&mut self, value: &str, is_lasting: bool) -> bool {
        if let Some(index) = self.position(value) {
            return is_lasting && !self.values[index].occurrence.is_some_and(Occurrence::is_lasting);
        }
        self.is_full |= self.values.len() == OUTCOMES_MAX;
        !self.is_full
    }

    /// Why values may be missing, although the search has visited their states.
    pub(super) fn gap(&self) -> Option<String> {
        if self.is_full {
            return Some(format!("The list is full, with {OUTCOMES_MAX} values; ask for less."));
        }
        let met = self.attempts.keys().map(|(value, _)| value.as_str());
        let mut unshown = Vec::from_iter(met.filter(|value| self.position(value).is_none()));
        unshown.dedup();
        unshown.truncate(NAMED_VALUES_MAX);
        (!unshown.is_empty()).then(|| format!("The search met values that no run has shown, such as {}.", unshown.join(" and ")))
    }
}

impl Watcher {
    pub(super) fn new(plan: Plan, continuation: Continuation, question: MomentQuestion) -> Watcher {
        Watcher { plan, continuation, question, seen: Mutex::default() }
    }

    pub(super) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the values of a run before `until`. The scenario's own run only adds values that no path has.
    pub(super) fn add_run(&self, plan: &Plan, until: Time, is_own_run: bool) -> Result<(), RunFailure> {
        let (run, _) = self.question.run(plan, plan.seed, until)?;
        let mut seen = self.seen();
        for (value, occurrence) in run.values {
            if seen.admit(&value, occurrence.is_lasting() && !is_own_run) {
                seen.values.retain(|found| found.value != value);
                seen.values.push(FoundValue { value, plan: plan.clone(), occurrence: Some(occurrence), is_own_run });
            }
        }
        Ok(())
    }
}

impl MomentWatcher for Watcher {
    fn reads(&self, variable: &str) -> bool {
        self.question.reads(variable)
    }

    fn begins_at(&self, snapshot: &Snapshot) -> bool {
        self.question.begins_at(snapshot)
    }

    fn needs_path(&self, snapshot: &Snapshot, is_lasting: bool) -> bool {
        let value = self.question.value(snapshot);
        let mut seen = self.seen();
        if seen.panic.is_some() || !seen.admit(&value, is_lasting) {
            return false;
        }
        let attempts = seen.attempts.entry((value, is_lasting)).or_insert(0);
        *attempts += 1;
        *attempts <= ATTEMPTS_MAX
    }

    /// If the path cannot be run, [`Seen::gap`] names its value.
    fn take_path(&self, timetable: &Timetable) {
        let Ok(schedule) = rebuild(&plans::for_path(&self.plan, timetable, self.continuation)) else { return };
        if let Err(failure) = self.add_run(&schedule, timetable.end, false)
            && failure.is_panic
        {
            self.seen().panic = Some(failure);
        }
    }
}
