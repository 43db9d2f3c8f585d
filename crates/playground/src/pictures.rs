//! What the pictures of the playground and of the command need both from a run's report and from its trace.

use quorate_engine::trace::TraceSelection;
use quorate_lab::figures::{Chart, RunGroup};
use quorate_lab::internal::{BilledRun, draw_with_operation_names};
use quorate_lab::plan::Plan;
use quorate_lab::run::{RunReport, trace_seed};
use quorate_trace::RunInfo;
use quorate_trace::internal::describe_exchange;
use serde_json::{Value, json};

/// Collects the captions of a diagram: the scenario, protocol and seed, and the checks and expectations that failed.
pub fn describe_run(plan: &Plan, report: &RunReport<'_>) -> RunInfo {
    RunInfo {
        name: plan.name.to_string(),
        summary: plan.summary.clone(),
        protocol: plan.protocol.name.to_string(),
        seed: report.seed,
        failures: report.explained_failures(),
    }
}

/// The bill of an operation as the viewer shows it. `operation` is written as for `why --operation`.
pub fn bill_json(run: &BilledRun<'_>, operation: &str) -> Value {
    let bill = operation.parse().and_then(|subject| {
        let bill = run.bill(&subject)?;
        let path = bill.segments().into_iter().map(|segment| [segment.start, segment.end].map(|(node, at)| (node.0, at.0)));
        Ok(json!({ "text": bill.to_text(), "path": Vec::from_iter(path) }))
    });
    bill.unwrap_or_else(|reason| json!({ "text": format!("There is no bill: {reason}."), "path": [] }))
}

/// The default figure, in which single operations are named by their requests and answers.
pub fn default_chart(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    draw_with_operation_names(plan, groups, &|seed| {
        let traced = trace_seed(plan, seed, TraceSelection { events_max: 0, ..TraceSelection::default() }).ok();
        // A program in real time does not repeat.
        let repeated = traced.filter(|(run, _)| run.outcome.digest == groups[0].1[0].digest);
        let operations = repeated.into_iter().flat_map(|(_, trace)| trace.operations);
        operations.map(|operation| format!("{}: {}", operation.to, describe_exchange(&operation))).collect()
    })
}
