//! Refuses a class whose handlers change state outside the nodes (`_sharing.py`). Properties may remember states there.

use crate::abort::Abort;
use crate::class::Class;
use crate::node::Node;
use crate::session::{Mode, Shared};
use crate::worker::Access;
use quorate_engine::outcome::Outcome;
use quorate_harness::job::{Job, JobError};

/// `change` names what the run has changed, with the remedy.
pub(crate) fn refuse_shared_state(job: &Job<'_>, session: &Shared, mut change: String, outcome: &Outcome) {
    let description = session.class.description;
    let mut culprit = "a handler changed";
    if !description.invariants.is_empty() || !description.eventually.is_empty() {
        match run_without_properties(session.class, job, session.mode.get()) {
            (_, Some(of_handlers)) => change = of_handlers,
            // A violation is an event of the run.
            (repeated, None) if repeated.digest == outcome.digest || !outcome.violations.is_empty() => return,
            (_, None) => culprit = "the handlers depend on a change of",
        }
    }
    // This run ends at the first handler that changes a global, if it has one, and names that handler.
    run_without_properties(session.class, job, Mode { watches_globals: true, ..session.mode.get() });
    Abort::Input(format!("{culprit} {change}")).raise();
}

fn run_without_properties(class: &'static Class, job: &Job<'_>, mode: Mode) -> (Outcome, Option<String>) {
    let configure = |session: &Shared| {
        session.mode.set(Mode { ignores_properties: true, ..mode });
        session.access.set(Access::Repeat);
    };
    let repeated = crate::run::attempt(class, job, configure, &|engine, _, session| {
        let run = engine.simulate::<Node>().map_err(JobError::Run)?;
        Ok((run.outcome, session.end().1))
    });
    repeated.unwrap_or_else(|error| Abort::Job(error).raise())
}
