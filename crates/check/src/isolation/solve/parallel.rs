//! Decides parallel snapshot isolation, which forbids cycles with at most one anti-dependency (Cerone and Gotsman, "Analysing
//! snapshot isolation", JACM 2018). So the write and read dependencies (ww, wr) must have no cycle, and no transaction may depend
//! on a transaction that overwrote a version that the first one read.
//!
//! A *chain* is a sequence of consecutive versions of one key. If the order of some chains is unknown, a backtracking search
//! tries both orders of each pair. Most histories need no search: they satisfy snapshot isolation, or ordering by time works.

use super::{ChainEncoder, Refutation, Solution, guess};
use crate::budget::{Budget, Exhausted};
use crate::history::Model;
use crate::isolation::edges::{Edge, EdgeKind, Edges};
use crate::isolation::graph::Graph;
use crate::isolation::read::{NONE, TracedHistory};
use crate::isolation::versions::Chain;
use crate::isolation::{Level, witness};
use quorate_collections::CompactSort;

/// Decides whether some order of all chains satisfies the level. The known dependencies must have no cycle.
pub(super) fn solve(
    trace: &TracedHistory<'_>,
    encoder: ChainEncoder<'_>,
    edges: &Edges,
    budget: &mut Budget<'_>,
) -> Result<Solution, Exhausted> {
    let mut search = PairOrderSearch { trace, encoder, node_count: edges.node_count, edges: edges.list.clone() };
    if !search.has_no_forbidden_cycle(budget)? {
        return Ok(Solution::Refuted(Refutation::default()));
    }
    if encoder.versions.chains_to_order().next().is_none() {
        return Ok(Solution::Satisfiable);
    }
    let is_register = trace.history.model == Model::RwRegister;
    if is_register && witness::find_execution(trace.history, Level::SnapshotIsolation, trace.key_order, budget) {
        return Ok(Solution::Satisfiable);
    }
    let dependencies = Graph::new(edges.node_count, &without_anti_dependencies(&edges.list));
    let positions = guess::initial_positions(trace, encoder.versions, &dependencies, encoder.layout, budget)?;
    let mut pairs: Vec<(Chain, Chain)> = Vec::new();
    for unordered_chains in encoder.versions.chains_to_order() {
        let mut unordered_chains = unordered_chains.to_vec();
        unordered_chains.compact_sort_by_key(|chain| encoder.position(&positions, chain));
        search.edges.extend(unordered_chains.windows(2).flat_map(|pair| encoder.edges(pair[0], pair[1])));
        let count = unordered_chains.len();
        budget.spend((count * count) as u64)?;
        budget.check_memory(((pairs.len() + count * count) * size_of::<(Chain, Chain)>()) as u64)?;
        // List adjacent chains first, because their order constrains the most.
        for distance in 1..count {
            pairs.extend((distance..count).map(|index| (unordered_chains[index - distance], unordered_chains[index])));
        }
    }
    if search.has_no_forbidden_cycle(budget)? {
        return Ok(Solution::Satisfiable);
    }
    search.edges.truncate(edges.list.len());
    if search.can_order(&pairs, budget)? {
        return Ok(Solution::Satisfiable);
    }
    // Minimize the refutation: drop each pair without which the rest is still unsatisfiable. If the budget runs out, the result
    // is correct but not minimal.
    let mut minimization_budget = budget.sub_budget(super::MINIMIZATION_STEPS_MAX);
    let mut index = 0;
    while index < pairs.len() && pairs.len() > 1 {
        let mut reduced = pairs.clone();
        reduced.remove(index);
        match search.can_order(&reduced, &mut minimization_budget) {
            Ok(false) => pairs = reduced,
            Ok(true) => index += 1,
            Err(_) => break,
        }
    }
    Ok(Solution::Refuted(Refutation { forced: Vec::new(), undecided: pairs }))
}

pub(super) fn without_anti_dependencies(edges: &[Edge]) -> Vec<Edge> {
    edges.iter().copied().filter(|edge| edge.kind != EdgeKind::Rw).collect()
}

/// A backtracking search that orders each pair of chains.
struct PairOrderSearch<'v> {
    trace: &'v TracedHistory<'v>,
    encoder: ChainEncoder<'v>,
    node_count: u32,
    edges: Vec<Edge>,
}

impl PairOrderSearch<'_> {
    /// Whether all pairs can be ordered without a forbidden cycle, given the edges so far.
    fn can_order(&mut self, pairs: &[(Chain, Chain)], budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        let Some(((first, second), others)) = pairs.split_first() else { return Ok(true) };
        let edge_count = self.edges.len();
        for (earlier, later) in [(*first, *second), (*second, *first)] {
            self.edges.extend(self.encoder.edges(earlier, later));
            let is_solved = self.has_no_forbidden_cycle(budget)? && self.can_order(others, budget)?;
            self.edges.truncate(edge_count);
            if is_solved {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the ww and wr dependencies have no cycle, and no single anti-dependency closes one.
    fn has_no_forbidden_cycle(&self, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        budget.spend(self.edges.len() as u64)?;
        let dependencies = Graph::new(self.node_count, &without_anti_dependencies(&self.edges));
        let Some(position) = guess::positions_by_time(self.trace, &dependencies, self.encoder.layout) else { return Ok(false) };
        // An anti-dependency closes a cycle if its target reaches its source, so only edges that point backwards in the
        // topological order need checking.
        let is_backward = |edge: &&Edge| edge.kind == EdgeKind::Rw && position[edge.to as usize] < position[edge.from as usize];
        let mut backward: Vec<&Edge> = self.edges.iter().filter(is_backward).collect();
        backward.compact_sort_by_key(|edge| edge.to);
        // For each node, the number of the last traversal that reached it. This avoids clearing the marks between traversals.
        let mut last_traversal = vec![NONE; position.len()];
        for (edges_with_same_target, traversal) in backward.chunk_by(|edge, next| edge.to == next.to).zip(0..) {
            let last_position = edges_with_same_target.iter().map(|edge| position[edge.from as usize]).max().unwrap_or(0);
            let mut pending = vec![edges_with_same_target[0].to];
            while let Some(node) = pending.pop() {
                budget.spend(1 + dependencies.targets(node).len() as u64)?;
                for target in dependencies.targets(node) {
                    if position[*target as usize] <= last_position && last_traversal[*target as usize] != traversal {
                        last_traversal[*target as usize] = traversal;
                        pending.push(*target);
                    }
                }
            }
            if edges_with_same_target.iter().any(|edge| last_traversal[edge.from as usize] == traversal) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
