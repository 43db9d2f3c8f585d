//! Prepares a run for a page that has no simulator, and so must bring bills and states along.

use quorate_engine::collections::CompactSort;
use quorate_engine::trace::Trace;
use quorate_lab_core::why::bill::BilledRun;
use quorate_playground::pictures::{bill_json, synopsis_json, viewed_run};
use quorate_run::run::RunReport;
use quorate_run::run::states::trace_periods;
use quorate_trace::RunInfo;
use quorate_trace::describe::describe_request;
use quorate_trace::viewer::{further_recording, instants_without_states};
use serde_json::Value;

const BILLS_MAX: usize = 200;
/// Bills need a further run, which keeps all its events in memory.
const EVENTS_MAX: u64 = 1_000_000;

/// Prefers the bills of the operations in the opening view.
pub(crate) fn embedded_run(run: &RunReport<'_>, trace: &Trace, run_info: &RunInfo) -> Value {
    let mut data = viewed_run(run, trace, run_info);
    data["synopsis"] = synopsis_json(run);
    let (plan, mut operations) = (run.plan.for_seed(run.seed), Vec::from_iter(&trace.operations));
    let periods = Vec::from_iter(instants_without_states(trace, run_info).into_iter().map(|at| (at, at)));
    let again = (!periods.is_empty()).then(|| trace_periods(&plan, run.seed, trace.selection.clone(), periods).ok()).flatten();
    // `--past` has removed events.
    if let Some(again) = again.filter(|again| again.events.len() == trace.events.len()) {
        data["recordings"] = vec![data["recordings"][0].take(), further_recording(&again, run_info)].into();
    }
    if operations.is_empty() || run.outcome.events > EVENTS_MAX || plan.protocol.starts_programs {
        return data;
    }
    let opens_at = data["opening"]["from"].as_u64().unwrap_or(0);
    operations.compact_sort_by_key(|operation| (operation.completed.is_some_and(|at| at.0 < opens_at), operation.invoked));
    if let Ok(billed) = BilledRun::new(&plan, run.seed, describe_request) {
        let numbers = operations.iter().take(BILLS_MAX).map(|operation| operation.id.0.to_string());
        data["bills"] = numbers.map(|number| (number.clone(), bill_json(&billed, &number))).collect();
    }
    data
}
