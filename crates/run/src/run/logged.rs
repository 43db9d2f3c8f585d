//! Runs one seed with a log of all its events.

use super::RunFailure;
use super::notes::Ending;
use super::traced::{TracedRun, trace_run};
use crate::value::Caveats;
use quorate_engine::Time;
use quorate_engine::event_log::EventLog;
use quorate_engine::event_queries::Query;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Settings;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_scenario::metrics::Horizon;
use quorate_scenario::metrics::analysis::window::WindowedRun;
use quorate_scenario::plan::Plan;

/// A finished run with its event log, or with its wait graph.
pub struct LoggedRun<'p> {
    pub plan: &'p Plan,
    pub seed: u64,
    /// Of the whole run. Each query has the answer of its horizon.
    pub outcome: Outcome,
    pub(crate) ending: Ending,
    /// What the run did other than planned.
    pub caveats: Caveats,
    /// Has the log and the operations, but no events of its own.
    pub trace: Trace,
    /// The end of the warm-up, and the start of the cool-down.
    pub margins: (Time, Time),
    pub(crate) window_periods: Vec<(Time, Time)>,
    /// The queries that the outcome answers.
    pub queries: Vec<Query>,
}

impl LoggedRun<'_> {
    /// `None` if the protocol's own function for traces drops the settings of its job.
    pub(crate) fn log(&self) -> Option<&EventLog> {
        self.trace.event_log()
    }
}

/// `plan` must have drawn the values of this seed.
///
/// # Errors
/// Like [`super::run_seed`].
pub fn log_seed(plan: &Plan, seed: u64) -> Result<LoggedRun<'_>, RunFailure> {
    record_whole_seed(plan, seed, |settings| settings.logs_events = true)
}

/// `request` chooses what the run records.
pub fn record_whole_seed(plan: &Plan, seed: u64, request: fn(&mut Settings)) -> Result<LoggedRun<'_>, RunFailure> {
    let nothing = TraceSelection { until: Time::ZERO, ..TraceSelection::default() };
    let TracedRun { run: report, trace, setup, at_rest } = trace_run(plan, seed, nothing, Horizon::Rest, &request)?;
    let WindowedRun { window, periods, .. } = plan.windowed(&setup, &report.outcome);
    let (ending, caveats, queries) = (report.ending(), report.caveats(), setup.settings.queries().to_vec());
    let mut outcome = report.outcome;
    if let Some(at_rest) = at_rest {
        let earlier = std::mem::replace(&mut outcome, at_rest).event_answers;
        let answers = queries.iter().zip(earlier).zip(&mut outcome.event_answers);
        for ((_, earlier), answer) in answers.filter(|((query, _), _)| Horizon::of_query(query) == Horizon::Duration) {
            *answer = earlier;
        }
    }
    Ok(LoggedRun {
        plan,
        seed,
        ending,
        caveats,
        outcome,
        trace,
        margins: (window.opens, window.closes),
        window_periods: periods,
        queries,
    })
}
