//! The gossip report: checks the final register values, and shows how updates spread from round to round. A *holder* is a node
//! that has an update.

use super::ROUNDS_METRIC;
use super::actor::Replica;
use super::monitor::Fact;
use super::options::Mode;
use crate::costs::closed_form_of_rounds;
use quorate::objects::register::Request;
use quorate::prelude::*;
use quorate_check::register;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::operation_status::OperationStatus;
use serde_json::{Value, json};

/// The maximum number of updates that the report lists individually.
const UPDATES_SHOWN_MAX: usize = 10;

pub(super) fn report(run: &RunView<'_, Replica>, report: &mut Report) {
    let (rounds, convergence) = (&run.options.rounds, &report.outcome.convergence);
    report.evidence =
        run.details_if_requested(|| describe_spreading(rounds.mode, rounds.fanout, run.job.setup.nodes, convergence));
    report.metrics.extend(rounds_metric(convergence));
    report.set_closed_form(closed_form_of_rounds(rounds, run.job.setup.nodes, report));
}

/// The number of rounds until the last update reached all live replicas, or `None` if it never did.
pub fn rounds_metric(convergence: &ConvergenceOutcome) -> Option<(&'static str, f64)> {
    let rounds = rounds_to_reach_all(last_update(convergence)?, convergence.live)?;
    Some((ROUNDS_METRIC, rounds as f64))
}

/// Builds the JSON details of the report: how the last update converged, and the coverage of recent updates by round.
pub fn describe_spreading(mode: Mode, fanout: usize, node_count: u32, convergence: &ConvergenceOutcome) -> Value {
    let latest_update = last_update(convergence);
    let holder_count = latest_update.map_or(0, |update| update.holders);
    let first_shown = convergence.updates.len().saturating_sub(UPDATES_SHOWN_MAX);
    let describe_update = |update: &UpdateCoverage| {
        json!({
            "update": update.update.to_string(),
            "operation": update.operation.0,
            "superseded": update.superseded,
            "rounds": rounds_to_reach_all(update, convergence.live),
            "round_by_round": round_by_round(update, node_count),
        })
    };
    json!({
        "gossip_protocol": mode.name().replace('-', "_"),
        "network_size": node_count,
        "fanout": fanout,
        "convergence_analysis": {
            // Two predictions: the holders double in each round, or they multiply by `fanout + 1`.
            "theoretical_rounds": theoretical_rounds(u64::from(node_count), 2),
            "theoretical_rounds_fanout": theoretical_rounds(u64::from(node_count), fanout as u64 + 1),
            "actual_rounds": latest_update.and_then(|update| rounds_to_reach_all(update, convergence.live)),
            // The share of the nodes that have the last update.
            "final_consistency": f64::from(holder_count) / f64::from(node_count),
            "nodes_updated": holder_count,
            "nodes_total": node_count,
        },
        "round_by_round": latest_update.map_or_else(Vec::new, |update| round_by_round(update, node_count)),
        "updates": convergence.updates[first_shown..].iter().map(describe_update).collect::<Vec<Value>>(),
        "propagation_guarantee": convergence.since.map(|_| "probabilistic_eventual_consistency"),
    })
}

/// The latest surviving update. Falls back to the latest update if all were overwritten or lost.
fn last_update(convergence: &ConvergenceOutcome) -> Option<&UpdateCoverage> {
    let updates = &convergence.updates;
    updates.iter().rfind(|update| !update.superseded && !update.gone).or(updates.last())
}

/// The first round after which at least `live_count` replicas had the update.
fn rounds_to_reach_all(update: &UpdateCoverage, live_count: u32) -> Option<u64> {
    update.by_round.iter().position(|holders| *holders >= live_count).map(|round| round as u64)
}

/// The number and fraction of nodes that had the update after each round.
fn round_by_round(update: &UpdateCoverage, node_count: u32) -> Vec<Value> {
    let describe_round = |(round, holders): (u64, &u32)| json!({ "round": round, "nodes_with_update": holders, "coverage": f64::from(*holders) / f64::from(node_count) });
    (0..).zip(&update.by_round).map(describe_round).collect()
}

/// The rounds until all nodes have an update if its holders multiply by `growth` in each round: a logarithm, rounded up.
fn theoretical_rounds(node_count: u64, growth: u64) -> u32 {
    let reaches_all = |rounds: &u32| growth.checked_pow(*rounds).is_none_or(|holders| holders >= node_count);
    (0..).find(reaches_all).expect("the growth factor must exceed 1")
}

pub(super) fn check_registers(run: &RunView<'_, Replica>, report: &Report) -> Verdict {
    let outcome = &report.outcome;
    let operation_indices: ChunkMap<UpdateId, usize> =
        outcome.convergence.updates.iter().map(|update| (update.update, update.operation.index())).collect();
    let written_value = |update: &UpdateId| match run.client_calls[*operation_indices.get(update)?] {
        (Request::Write(_, value), _) => Some(value),
        (Request::Read(_), _) => None,
    };
    let mut update_counts = vec![0; outcome.operations.len()];
    operation_indices.values().for_each(|index| update_counts[*index] += 1);
    // A client's retry writes the same value again, which may then rightly win against what overwrote the first attempt.
    let is_only_attempt = |update: &UpdateId| operation_indices.get(update).is_some_and(|index| update_counts[*index] == 1);
    let overwritten_value = |fact: &Fact| match fact {
        Fact::Wrote { update, overwritten: Some(old) } if is_only_attempt(old) => {
            Some((*operation_indices.get(update)?, written_value(old)?))
        }
        _ => None,
    };
    // Maps each operation's index to the value that its write overwrote.
    let overwritten_values: ChunkMap<usize, u64> = run.facts.iter().filter_map(|(_, _, fact)| overwritten_value(fact)).collect();
    // A write that only replicas which are down have seen cannot have replaced anything on the others.
    let is_any_down = run.replicas.iter().any(Option::is_none);
    let unheld = outcome.convergence.updates.iter().filter(|update| is_any_down && update.holders == 0 && !update.lost);
    let stranded: ChunkSet<usize> = unheld.map(|update| update.operation.index()).collect();
    let mut writes = Vec::new();

    for (index, ((request, _), operation)) in run.client_calls.iter().zip(&outcome.operations).enumerate() {
        if let (Request::Write(key, value), OperationStatus::Ok | OperationStatus::Unknown) = (*request, operation.status) {
            let acknowledged = operation.status == OperationStatus::Ok && !stranded.contains(&index);
            writes.push(register::Write { key, value, previous: overwritten_values.get(&index).copied(), acknowledged });
        }
    }
    let mut final_values = Vec::new();
    for (replica, actor) in run.live() {
        for (key, entry) in actor.store().entries() {
            final_values.push(register::FinalValue { replica, key, value: entry.value });
        }
    }
    let has_converged = outcome.convergence.states <= 1;
    register::judge(&writes, &final_values, has_converged)
}

#[cfg(test)]
mod tests {
    use super::theoretical_rounds;

    #[test]
    fn theoretical_rounds_are_rounded_up_logarithms() {
        for (nodes, growth, rounds) in [(100, 2, 7), (100, 4, 4), (1, 2, 0), (2, 2, 1), (u64::from(u32::MAX), 2, 32)] {
            assert_eq!(theoretical_rounds(nodes, growth), rounds, "{nodes} nodes, growth {growth}");
        }
    }
}
