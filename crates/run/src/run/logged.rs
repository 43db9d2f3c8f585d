//! Runs one seed with a log of all its events.

use super::notes::Ending;
use super::wanted::WantedMetrics;
use super::{RunFailure, Verify, WindowedRun, measure_run};
use crate::measure::Caveats;
use quorate_engine::Time;
use quorate_engine::event_log::EventLog;
use quorate_engine::event_queries::Query;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Settings;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_harness::job::{Job, ReportDetail};
use quorate_scenario::plan::Plan;

/// A finished run with its event log, or with its wait graph.
pub struct LoggedRun<'p> {
    pub plan: &'p Plan,
    pub seed: u64,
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
    let mut traced = None;
    let report = measure_run(plan, seed, Verify::IfExpected, ReportDetail::Evidence, &WantedMetrics::All, |job| {
        let mut setup = job.setup.clone();
        request(&mut setup.settings);
        let nothing = TraceSelection { until: Time::ZERO, ..TraceSelection::default() };
        let (report, trace) = (plan.protocol.trace)(&Job { setup: &setup, ..job.clone() }, nothing)?;
        traced = Some((setup, trace));
        Ok(report)
    })?;
    let (setup, trace) = traced.expect("a successful traced run sets the trace");
    let WindowedRun { window, periods, .. } = WindowedRun::new(plan, &setup, &report.outcome);
    Ok(LoggedRun {
        plan,
        seed,
        ending: report.ending(),
        caveats: report.caveats(),
        outcome: report.outcome,
        trace,
        margins: (window.opens, window.closes),
        window_periods: periods,
        queries: setup.settings.queries().to_vec(),
    })
}
