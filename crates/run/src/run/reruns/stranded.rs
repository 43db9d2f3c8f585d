//! Compares the replicas that have not converged with the links that still work. A finding without final states says little here.

use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::convergence::UpdateCoverage;
use quorate_engine::fault::timeline::Paths;
use quorate_engine::outcome::Outcome;
use quorate_engine::{NodeId, Time};
use quorate_harness::judge::Finding;

/// Following an update takes a search through the whole network.
const FOLLOWED_UPDATES_MAX: usize = 32;

/// Whether two replicas differ although they reach each other, or one lacks an update of a node that reaches it.
pub(super) fn is_stranded_among_connected(finding: &Finding, outcome: &Outcome, paths: &Paths) -> bool {
    let states = &finding.final_states;
    let mut state_by_group = ChunkMap::new();
    let mut grouped = states.iter().filter_map(|(node, state)| Some((paths.group_of(*node)?, *state)));
    let could_spread = |update: &UpdateCoverage| {
        let reached = paths.reached_from(update.update.origin);
        states.iter().filter(|(node, _)| reached.contains(*node)).count() > update.holders as usize
    };
    grouped.any(|(group, state)| *state_by_group.entry(group).or_insert(state) != state)
        || missing_updates(finding, outcome).take(FOLLOWED_UPDATES_MAX).any(could_spread)
}

/// Whether nothing that is missing ever had a way: the replicas lack only updates that came after the last fault, or all nodes have
/// been alone since before the first request.
pub(super) fn is_explained_by_separation(finding: &Finding, outcome: &Outcome, paths: &Paths) -> bool {
    let faults = outcome.faults();
    let first_request = outcome.operations.iter().filter_map(|operation| operation.invoked()).min().unwrap_or(Time::ZERO);
    let mut seen_groups = ChunkSet::new();
    let mut groups = (0..faults.node_count()).filter_map(|node| paths.group_of(NodeId(node)));
    missing_updates(finding, outcome).next().is_some_and(|oldest| oldest.at >= faults.calm_since())
        || first_request >= faults.calm_since() && groups.all(|group| seen_groups.insert(group))
}

fn missing_updates<'a>(finding: &Finding, outcome: &'a Outcome) -> impl Iterator<Item = &'a UpdateCoverage> {
    let replica_count = finding.final_states.len();
    let required = outcome.convergence.updates.iter().filter(|update| update.owed && !update.superseded && !update.gone);
    required.filter(move |update| (update.holders as usize) < replica_count)
}
