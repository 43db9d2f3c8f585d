//! Says what steering has changed in the verdict and the cost of a run.

use crate::one_seed::formatted_metrics;
use crate::scenario::Steering;
use quorate_lab::internal::{describe_steps, run_seed_for_summary};
use quorate_lab::run::{ReportDetail, RunFailure, RunReport, Verify};
use serde_json::{Value, json};

/// The page shows a change of these, and of the key metrics, without being asked.
const COSTS: [&str; 4] = ["messages.total", "bytes.total", "convergence.time", "op.latency_max"];

pub(crate) fn changes(steering: &Steering, steered: &RunReport<'_>) -> Result<Value, RunFailure> {
    let plan = steering.unsteered.for_seed(steered.seed);
    let unsteered = run_seed_for_summary(&plan, steered.seed, Verify::IfExpected, ReportDetail::Evidence)?;
    let [before, after] = [&unsteered, steered].map(formatted_metrics);
    let key_metrics = [&unsteered, steered].map(|run| run.overview().metrics).concat();
    let changed = steered.metrics.iter().map(|(name, _)| *name).filter(|name| before.get(*name) != after.get(*name));
    // What the protocol is about comes before the general costs.
    let (costs, own): (Vec<_>, Vec<_>) =
        changed.partition(|name| ["messages.", "bytes."].iter().any(|cost| name.starts_with(cost)));
    let metrics = own.into_iter().chain(costs).map(|name| {
        let is_main = COSTS.contains(&name) || key_metrics.iter().any(|metric| *metric.name == *name);
        json!({ "name": name, "before": before.get(name), "after": after.get(name), "isMain": is_main })
    });
    let steps = describe_steps(steered.plan, &steered.outcome).map(|steps| format!("Steps: {steps}."));
    Ok(json!({
        "verdict": unsteered.verdict.name(),
        "metrics": Vec::from_iter(metrics),
        "notes": Vec::from_iter(steering.notes.iter().chain(&steps)),
    }))
}
