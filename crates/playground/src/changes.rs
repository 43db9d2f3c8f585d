//! Says what steering has changed in the verdict and the cost of a run.

use crate::one_seed::formatted_metrics;
use crate::scenario::Steering;
use quorate_run::report::steps::describe_steps;
use quorate_run::run::{RunFailure, RunReport, Verify, run_seed};
use serde_json::{Value, json};

#[inline(never)]
pub(crate) fn changes(steering: &Steering, steered: &RunReport<'_>) -> Result<Value, RunFailure> {
    let plan = steering.unsteered.for_seed(steered.seed);
    let unsteered = run_seed(&plan, steered.seed, Verify::IfExpected)?;
    let [before, after] = [&unsteered, steered].map(formatted_metrics);
    let changed = steered.metrics.iter().map(|(name, _)| *name).filter(|name| before.get(*name) != after.get(*name));
    let metrics = changed.map(|name| json!({ "name": name, "before": before.get(name), "after": after.get(name) }));
    let steps = describe_steps(steered.plan, &steered.outcome).map(|steps| format!("Steps: {steps}."));
    Ok(json!({
        "verdict": unsteered.verdict.name(),
        "metrics": Vec::from_iter(metrics),
        "notes": Vec::from_iter(steering.notes.iter().chain(&steps)),
    }))
}
