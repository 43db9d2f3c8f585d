//! Judges what a run has changed outside its nodes (`_globals.py`). Properties may remember states there, but handlers may not.

use crate::abort::Abort;
use crate::node::Node;
use crate::session::{Mode, Shared};
use crate::worker::Access;
use quorate_engine::internal::HasAdditions;
use quorate_engine::outcome::Outcome;
use quorate_harness::registry::{Job, JobError};

#[derive(Default)]
pub(crate) struct Changes {
    /// The first collection or own object that has changed, with its remedy. Such a class is refused.
    pub(crate) global: Option<String>,
    /// The names of the other objects, which give the run a caveat.
    pub(crate) objects: Vec<String>,
}

pub(crate) fn judge(job: &Job<'_>, session: &Shared, mut changes: Changes, outcome: &mut Outcome) {
    let description = session.class.description;
    let has_properties = !description.invariants.is_empty() || !description.eventually.is_empty();
    if has_properties && (changes.global.is_some() || !changes.objects.is_empty()) {
        let (repeated, of_handlers) = run_without_properties(job, session.mode.get());
        // A violation is an event of the run.
        if repeated.digest == outcome.digest || !outcome.violations.is_empty() {
            changes = of_handlers;
        }
    }
    if let Some(change) = changes.global {
        // This run ends at the first handler that changes a global, if it has one.
        run_without_properties(job, Mode { watches_globals: true, ..session.mode.get() });
        Abort::Input(format!("the handlers depend on a change of {change}")).raise();
    }
    outcome.additions_mut().shared_objects = changes.objects;
}

fn run_without_properties(job: &Job<'_>, mode: Mode) -> (Outcome, Changes) {
    let configure = |session: &Shared| {
        session.mode.set(Mode { ignores_properties: true, ..mode });
        session.access.set(Access::Repeat);
    };
    let repeated = crate::run::attempt(job, configure, &|engine, _, session| {
        let run = engine.simulate::<Node>().map_err(JobError::Run)?;
        Ok((run.outcome, session.end().1))
    });
    repeated.unwrap_or_else(|error| Abort::Job(error).raise())
}
