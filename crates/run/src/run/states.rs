//! Traces a run with the states of its nodes.

use super::{RunFailure, RunReport, trace_adjusted_seed};
use quorate_engine::Time;
use quorate_engine::state::log::StateDetail;
use quorate_engine::trace::{Trace, TraceSelection};
use quorate_scenario::metrics::Horizon;
use quorate_scenario::plan::Plan;

/// Like [`super::trace_seed`], with the states of the nodes. Programs have none.
///
/// # Errors
/// Like [`super::run_seed`].
pub fn trace_with_states(
    plan: &Plan,
    seed: u64,
    selection: TraceSelection,
    detail: StateDetail,
) -> Result<(RunReport<'_>, Trace), RunFailure> {
    trace_adjusted_seed(plan, seed, selection, Horizon::Rest, |settings| {
        if !plan.protocol.is_opaque {
            settings.traced_states = Some(detail);
        }
    })
}

/// Like [`trace_with_states`], with all state, but only in these periods.
pub fn trace_periods(plan: &Plan, seed: u64, selection: TraceSelection, periods: Vec<(Time, Time)>) -> Result<Trace, RunFailure> {
    let mut plan = plan.for_seed(seed).into_owned();
    plan.settings.state_periods = periods;
    trace_with_states(&plan, seed, selection, StateDetail::Private).map(|(_, trace)| trace)
}
