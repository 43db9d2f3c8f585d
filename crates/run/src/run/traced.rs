//! Runs one seed with a trace.

use super::wanted::WantedMetrics;
use super::{RunFailure, RunReport, Verify, horizons, measure_run, run_protocol};
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::{Settings, Setup};
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_harness::job::{Job, ReportDetail};
use quorate_scenario::metrics::Horizon;
use quorate_scenario::plan::Plan;

pub(super) struct TracedRun<'p> {
    /// Lacks the verdicts.
    pub(super) run: RunReport<'p>,
    pub(super) trace: Trace,
    /// The setup until the duration.
    pub(super) setup: Setup,
    /// If the trace goes beyond the duration: the outcome with what only a traced run records.
    pub(super) at_rest: Option<Outcome>,
}

/// `plan` must have drawn the values of this seed. `adjust` chooses what the run records.
pub(super) fn trace_run<'p>(
    plan: &'p Plan,
    seed: u64,
    selection: TraceSelection,
    horizon: Horizon,
    adjust: &dyn Fn(&mut Settings),
) -> Result<TracedRun<'p>, RunFailure> {
    let mut traced = None;
    let run = measure_run(plan, seed, Verify::IfExpected, ReportDetail::Evidence, &WantedMetrics::All, None, |job| {
        let mut setup = job.setup.clone();
        adjust(&mut setup.settings);
        let (report, trace) = (plan.protocol.trace)(&Job { setup: &setup, ..job.clone() }, selection.clone())?;
        traced = Some((setup, trace));
        Ok(report)
    })?;
    let (setup, trace) = traced.expect("a successful traced run sets the trace");
    if horizon == Horizon::Duration || run.at_rest.is_none() {
        return Ok(TracedRun { run, trace, setup, at_rest: None });
    }
    // Only the judged run tells how far the trace must go.
    drop(trace);
    let (whole_setup, options) = (horizons::setup_until(&setup, run.whole().end()), plan.options_of(seed));
    let (report, trace) = run_protocol(plan, || (plan.protocol.trace)(&plan.job(&whole_setup, &options), selection))?;
    let mut at_rest = report.outcome;
    at_rest.digest = run.outcome.digest;
    Ok(TracedRun { run, trace, setup, at_rest: Some(at_rest) })
}
