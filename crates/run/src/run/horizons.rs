//! A run that has gone on after its duration has two outcomes. This module gives each metric the one of its [`Horizon`].

use super::RunReport;
use super::rest::WholeRun;
use quorate_engine::Time;
use quorate_engine::event_queries::Query;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::{Extension, Setup};
use quorate_harness::job::Report;
use quorate_scenario::metrics::{self, Horizon};
use quorate_scenario::plan::Plan;

#[derive(Clone, Copy)]
pub(crate) struct Outcomes<'r> {
    pub(super) plan: &'r Plan,
    pub(super) at_duration: &'r Outcome,
    /// `None` if the run has not gone on.
    pub(super) at_rest: Option<&'r Outcome>,
}

impl<'r> Outcomes<'r> {
    pub(super) fn whole(self) -> &'r Outcome {
        self.at_rest.unwrap_or(self.at_duration)
    }

    pub(super) fn of_query(self, query: &Query) -> &'r Outcome {
        if Horizon::of_query(query) == Horizon::Rest { self.whole() } else { self.at_duration }
    }
}

impl RunReport<'_> {
    /// The outcome when the run had come to rest, on which its checks were judged. Its totals include the time after the duration, but
    /// its digest does not.
    pub fn whole(&self) -> &Outcome {
        self.outcomes().whole()
    }

    pub(crate) fn outcomes(&self) -> Outcomes<'_> {
        Outcomes { plan: self.plan, at_duration: &self.outcome, at_rest: self.at_rest.as_deref() }
    }
}

/// The setup of the whole run that has ended at `end`.
pub(super) fn setup_until(setup: &Setup, end: Time) -> Setup {
    let mut whole = setup.clone();
    whole.settings.extensions = vec![Extension::until(end)];
    whole
}

/// The report with the outcome at the duration, and with each of the protocol's metrics from its horizon. The outcome at rest follows,
/// if the run has gone on.
pub(super) fn merge(plan: &Plan, run: WholeRun) -> (Report, Option<Box<Outcome>>) {
    let WholeRun { mut report, at_duration: Some(earlier), .. } = run else { return (run.report, None) };
    let mut at_rest = std::mem::replace(&mut report.outcome, earlier.outcome);
    let reaches_rest =
        |name: &str| metrics::find(plan.protocol.0, name).is_some_and(|metric| metric.meaning.horizon == Horizon::Rest);
    // The order of the parts stays that of the protocol.
    report.metrics.retain_mut(|(name, value)| {
        let of_duration = earlier.metrics.iter().find(|(earlier, _)| earlier == name).map(|(_, value)| *value);
        reaches_rest(name) || of_duration.map(|earlier| *value = earlier).is_some()
    });
    let is_missing = |name: &str| !reaches_rest(name) && report.metrics.iter().all(|(known, _)| *known != name);
    let missing = Vec::from_iter(earlier.metrics.iter().copied().filter(|(name, _)| is_missing(name)));
    report.metrics.extend(missing);
    let outcome = &mut report.outcome;
    outcome.notes.retain(|(name, _)| !reaches_rest(name));
    outcome.notes.extend(at_rest.notes.iter().filter(|(name, _)| reaches_rest(name)));
    at_rest.digest = outcome.digest;
    (report, Some(Box::new(at_rest)))
}
