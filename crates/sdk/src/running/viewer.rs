//! Prepares a run for a page that has no simulator, and so must bring bills and states along.

use crate::loading::ScenarioInput;
use quorate_engine::collections::CompactSort;
use quorate_engine::trace::{Trace, TracedOperation};
use quorate_lab_core::why::bill::BilledRun;
use quorate_playground::pictures::{bill_json, synopsis_json, viewed_run};
use quorate_run::run::RunReport;
use quorate_run::run::states::trace_periods;
use quorate_trace::RunInfo;
use quorate_trace::describe::describe_request;
use quorate_trace::viewer::{further_recording, instants_without_states};
use serde_json::Value;
use std::cmp::Reverse;
use std::path::Path;

const BILLS_MAX: usize = 200;
const SLOWEST_BILLS_MAX: usize = 50;
/// Bills need a further run, which keeps all its events in memory.
const EVENTS_MAX: u64 = 1_000_000;

/// `None` for standard input, which no command can read again.
pub(crate) fn why_command(scenario: ScenarioInput<'_>, seed: u64) -> Option<String> {
    (scenario.path != Path::new("-")).then(|| scenario.command_words("why", seed).join(" "))
}

/// `why_command` prints a bill of this run once `--operation` is added, for those that the page lacks.
pub(crate) fn embedded_run(run: &RunReport<'_>, trace: &Trace, run_info: &RunInfo, why_command: Option<&str>) -> Value {
    let mut data = viewed_run(run, trace, run_info);
    data["synopsis"] = synopsis_json(run);
    data["whyCommand"] = why_command.into();
    let plan = run.plan.for_seed(run.seed);
    let periods = Vec::from_iter(instants_without_states(trace, run_info).into_iter().map(|at| (at, at)));
    let again = (!periods.is_empty()).then(|| trace_periods(&plan, run.seed, trace.selection.clone(), periods).ok()).flatten();
    // `--past` has removed events.
    if let Some(again) = again.filter(|again| again.events.len() == trace.events.len()) {
        data["recordings"] = vec![data["recordings"][0].take(), further_recording(&again, run_info)].into();
    }
    if trace.operations.is_empty() || run.outcome.events > EVENTS_MAX || plan.protocol.starts_programs {
        return data;
    }
    let opens_at = data["opening"]["from"].as_u64().unwrap_or(0);
    if let Ok(billed) = BilledRun::new(&plan, run.seed, describe_request) {
        let numbers = operations_to_bill(trace, opens_at).into_iter().map(|operation| operation.id.0.to_string());
        data["bills"] = numbers.map(|number| (number.clone(), bill_json(&billed, &number))).collect();
    }
    data
}

/// The slowest answered operations, and then those from the opening view on.
fn operations_to_bill(trace: &Trace, opens_at: u64) -> Vec<&TracedOperation> {
    let mut operations = Vec::from_iter(&trace.operations);
    operations.compact_sort_by_key(|operation| Reverse(operation.completed.map(|at| at.since(operation.invoked))));
    let mut others = operations.split_off(operations.len().min(SLOWEST_BILLS_MAX));
    others.compact_sort_by_key(|operation| (operation.completed.is_some_and(|at| at.0 < opens_at), operation.invoked));
    operations.extend(others);
    operations.truncate(BILLS_MAX);
    operations
}
