//! Says what steering has changed in the verdict and the cost of a run.

use crate::one_seed::formatted_metrics;
use crate::scenario::Steering;
use quorate_engine::collections::CompactSort;
use quorate_lab::internal::{describe_steps, is_headline};
use quorate_lab::run::{RunFailure, RunReport, Verify, run_seed};
use serde_json::{Value, json};

/// The page shows a change of these, and of the key metrics, without being asked.
const MAIN_METRICS: [&str; 7] =
    ["propagation.max", "failover.time", "failover.leader", "catchup.time", "cost.messages", "messages.total", "op.latency_max"];

pub(crate) fn changes(steering: &Steering, steered: &RunReport<'_>) -> Result<Value, RunFailure> {
    let plan = steering.unsteered.for_seed(steered.seed);
    let unsteered = run_seed(&plan, steered.seed, Verify::IfExpected)?;
    let [before, after] = [&unsteered, steered].map(formatted_metrics);
    let key_metrics = [&unsteered, steered].map(|run| run.overview().metrics).concat();
    let changed = steered.metrics.iter().map(|(name, _)| *name).filter(|name| before.get(*name) != after.get(*name));
    // The headline measures come first, and what the protocol is about before the general totals.
    let mut changed: Vec<&str> = changed.collect();
    let rank = |name: &&str| match MAIN_METRICS.iter().position(|main| main == name).filter(|_| is_headline(name)) {
        Some(position) => position,
        None => MAIN_METRICS.len() + usize::from(["messages.", "bytes."].iter().any(|total| name.starts_with(total))),
    };
    changed.compact_sort_by_key(rank);
    let metrics = changed.into_iter().map(|name| {
        let is_main = MAIN_METRICS.contains(&name) || key_metrics.iter().any(|metric| *metric.name == *name);
        json!({ "name": name, "before": before.get(name), "after": after.get(name), "isMain": is_main })
    });
    let steps = describe_steps(steered.plan, &steered.outcome).map(|steps| format!("Steps: {steps}."));
    Ok(json!({
        "verdict": unsteered.verdict.name(),
        "metrics": Vec::from_iter(metrics),
        "notes": Vec::from_iter(steering.notes.iter().chain(&steps)),
    }))
}
