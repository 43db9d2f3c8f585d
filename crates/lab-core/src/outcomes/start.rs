//! What `[initial]` assumes beyond the values that it gives.

use quorate_engine::event_queries::Query;
use quorate_engine::state::{Datum, State};
use quorate_engine::{NodeId, NodeSet, Time};
use quorate_run::estimate::Measure;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunFailure, Verify, run_seed_with_detail};
use quorate_scenario::plan::Plan;

const GROUPS_MAX: usize = 6;

/// `None` for a scenario without `[initial]`.
pub fn describe_assumed_start(plan: &Plan, seed: u64) -> Option<String> {
    let plan = plan.for_seed(seed);
    let initial = plan.settings.initial.as_ref()?;
    let mut text = "[initial] assumes a restart of all nodes: no earlier message is in flight, and no client waits.".to_string();
    // The caller's own runs report a failure.
    let states = states_at(Plan { duration: 1, ..Plan::clone(&plan) }, seed, Time::ZERO).unwrap_or_default();
    let mut groups: Vec<(String, Vec<NodeId>)> = Vec::new();
    let mut has_more = false;
    for variable in plan.protocol.state.iter().filter(|variable| variable.is_initial) {
        for (node, value) in states.iter().filter_map(|(node, state)| Some((*node, state.as_ref()?.get(variable.name)))) {
            if value.is_empty() || is_given(value, initial.state(node).get(variable.name)) {
                continue;
            }
            let phrase = format!("{} {value:.6}", variable.name);
            match groups.iter().position(|(known, _)| *known == phrase) {
                Some(index) => groups[index].1.push(node),
                None if groups.len() == GROUPS_MAX => has_more = true,
                None => groups.push((phrase, vec![node])),
            }
        }
    }
    if !groups.is_empty() {
        let phrases =
            groups.into_iter().map(|(phrase, nodes)| format!("{phrase} at {}", describe_nodes(&NodeSet::from_iter(nodes))));
        let phrases = Vec::from_iter(phrases.chain(has_more.then(|| "and more".to_string())));
        text += &format!(" Its defaults and the nodes' start add: {}.", phrases.join("; "));
    }
    Some(text)
}

fn describe_nodes(nodes: &NodeSet) -> String {
    let describe = |&(low, end): &(u32, u32)| if low + 1 == end { format!("n{low}") } else { format!("n{low} to n{}", end - 1) };
    Vec::from_iter(nodes.ranges().iter().map(describe)).join(", ")
}

/// A scenario may write a value without its key 0, and a node without its letter.
fn is_given(value: &Datum, given: &Datum) -> bool {
    let entries = |value: &Datum| Vec::from_iter(value.numbered(0).into_iter().map(|(key, entry)| (key, entry.to_string())));
    entries(value) == entries(given) || value.to_string() == format!("n{given}")
}

pub(crate) fn states_at(mut plan: Plan, seed: u64, at: Time) -> Result<Vec<(NodeId, Option<State>)>, RunFailure> {
    let Some(variable) = plan.protocol.state.first() else { return Ok(Vec::new()) };
    let call = format!("state({}, at = {at})", variable.name);
    Measure::for_plan(&call, &mut plan).map_err(|error| RunFailure::new("", error.message))?;
    let run = run_seed_with_detail(&plan, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All)?;
    Ok(run.answer_to(&Query::States(at)).map(|answer| answer.states.states.clone()).unwrap_or_default())
}
