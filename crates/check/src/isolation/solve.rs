//! Decides whether the versions of each key can be ordered so that the dependency graph has no cycle.
//!
//! A [`Chain`] is a sequence of versions of one key that are known to be consecutive. A *choice* is the order of two chains of
//! the same key. The solver first checks that the known edges have no cycle, and then tries increasingly expensive methods:
//!
//! 1. For registers, [`witness`] searches for a concrete execution, which confirms most correct histories.
//! 2. A greedy guess orders the chains of each key by time.
//! 3. A few rounds of unit propagation fix every choice that has only one possible order. Each round guesses again.
//! 4. A SAT search decides the remaining choices. If there is no solution, the result is a small set of contradictory choices.

use super::Level;
use super::edges::{Certainty, Edge, Edges, Layout, edges_between_chains, known_edges};
use super::graph::Graph;
use super::read::TracedHistory;
use super::versions::{Chain, Versions};
use super::witness;
use crate::budget::{Budget, Exhausted};
use crate::history::Model;
use search::SatSearch;

mod acyclic_graph;
mod guess;
mod parallel;
mod search;

/// Whether the choices can be made without a cycle.
pub(super) enum Solution {
    Satisfiable,
    Refuted(Refutation),
}

/// The evidence that every combination of choices creates a cycle.
#[derive(Default)]
pub(super) struct Refutation {
    /// The forced chain orders, as (earlier, later). Each is the only option given the known edges and the preceding forced
    /// orders.
    pub(super) forced: Vec<(Chain, Chain)>,
    /// Pairs of chains for which every combination of orders creates a cycle, given the forced orders. The list is short unless
    /// the budget ran out, and empty if the forced orders already form a cycle.
    pub(super) undecided: Vec<(Chain, Chain)>,
}

/// Searches for an order of all chains that creates no cycle.
pub(super) fn solve(
    trace: &TracedHistory<'_>,
    versions: &Versions,
    level: Level,
    budget: &mut Budget<'_>,
) -> Result<Solution, Exhausted> {
    let layout = Layout::for_level(level);
    let mut edges = known_edges(trace, versions, level, layout);
    budget.spend(edges.list.len() as u64)?;
    check_edge_memory(&edges, budget)?;
    let graph = match level {
        // This level allows cycles with several anti-dependencies, so `parallel` checks those edges separately.
        Level::ParallelSnapshotIsolation => Graph::new(edges.node_count, &parallel::without_anti_dependencies(&edges.list)),
        _ => Graph::new(edges.node_count, &edges.list),
    };
    if graph.topological_order().is_none() {
        return Ok(Solution::Refuted(Refutation::default()));
    }
    let encoder = ChainEncoder { versions, layout, level };
    if level == Level::ParallelSnapshotIsolation {
        return parallel::solve(trace, encoder, &edges, budget);
    }
    if !level.forbids_lost_updates() || versions.chains_to_order().next().is_none() {
        return Ok(Solution::Satisfiable);
    }
    if trace.history.model == Model::RwRegister && witness::find_execution(trace.history, level, trace.key_order, budget) {
        return Ok(Solution::Satisfiable);
    }
    let positions = guess::initial_positions(trace, versions, &graph, layout, budget)?;
    if encoder.is_acyclic_with(&positions, &edges, budget)? {
        return Ok(Solution::Satisfiable);
    }
    let undecided = encoder.undecided_pairs(&positions, budget)?;
    let mut propagation = UnitPropagation { encoder, forced: Vec::new(), undecided, is_at_fixpoint: false };
    let round_count = if propagation.cost(&edges) > ROUND_COST_MAX { 0 } else { ROUNDS_MAX };
    for _ in 0..round_count {
        if let Some(refutation) = propagation.run_round(&mut edges, budget)? {
            return Ok(Solution::Refuted(refutation));
        }
        let graph = Graph::new(edges.node_count, &edges.list);
        if graph.topological_order().is_some() {
            let positions = guess::initial_positions(trace, versions, &graph, layout, budget)?;
            if encoder.is_acyclic_with(&positions, &edges, budget)? {
                return Ok(Solution::Satisfiable);
            }
            encoder.sort_pairs(&positions, &mut propagation.undecided);
            if propagation.is_at_fixpoint {
                break;
            }
        }
    }
    if let Some(refutation) = propagation.refute_forced(&edges) {
        return Ok(Solution::Refuted(refutation));
    }
    if encoder.new_search(&edges, &propagation.undecided).run(budget)? {
        return Ok(Solution::Satisfiable);
    }
    Ok(Solution::Refuted(minimize_refutation(propagation, edges, budget)))
}

/// Checks that the edges and a graph of them fit into the memory limit.
fn check_edge_memory(edges: &Edges, budget: &Budget<'_>) -> Result<(), Exhausted> {
    const GRAPH_BYTES_PER_EDGE: usize = 8;
    budget.check_memory((edges.list.len() * (size_of::<Edge>() + GRAPH_BYTES_PER_EDGE)) as u64)
}

/// Shrinks a refutation to a few choices. If the budget runs out, the result is still correct, but not minimal.
fn minimize_refutation(mut propagation: UnitPropagation<'_>, mut edges: Edges, budget: &Budget<'_>) -> Refutation {
    let mut minimization_budget = budget.sub_budget(MINIMIZATION_STEPS_MAX);
    while !propagation.is_at_fixpoint {
        if propagation.cost(&edges) > ROUND_COST_MAX {
            return Refutation { forced: propagation.forced, undecided: propagation.undecided };
        }
        match propagation.run_round(&mut edges, &mut minimization_budget) {
            Ok(Some(refutation)) => return refutation,
            Ok(None) => {}
            Err(_) => return Refutation { forced: propagation.forced, undecided: propagation.undecided },
        }
    }
    let undecided = propagation.encoder.minimize(&edges, propagation.undecided, &mut minimization_budget);
    Refutation { forced: propagation.forced, undecided }
}

/// Translates orders of chains into graph edges. In its methods, `positions` maps each graph node to its position in a candidate
/// order of the transactions.
#[derive(Clone, Copy)]
struct ChainEncoder<'v> {
    versions: &'v Versions,
    layout: Layout,
    level: Level,
}

impl ChainEncoder<'_> {
    /// The edges that hold if `first` precedes `second`.
    fn edges(self, first: Chain, second: Chain) -> Vec<Edge> {
        edges_between_chains(self.versions, first, second, self.level, self.layout, Certainty::Forced)
    }

    /// The position of a chain's first writer in the order.
    fn position(self, positions: &[u32], chain: &Chain) -> u32 {
        positions[self.layout.commit_node(self.versions.writer[chain.head as usize]) as usize]
    }

    /// Whether the graph stays acyclic if the chains of each key are ordered by `positions`.
    fn is_acyclic_with(self, positions: &[u32], edges: &Edges, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        let mut list = edges.list.clone();
        for chains in self.versions.chains_to_order() {
            let mut chains = chains.to_vec();
            chains.sort_unstable_by_key(|chain| self.position(positions, chain));
            list.extend(chains.windows(2).flat_map(|pair| self.edges(pair[0], pair[1])));
        }
        budget.spend(list.len() as u64)?;
        Ok(Graph::new(edges.node_count, &list).topological_order().is_some())
    }

    /// The pairs of chains whose order matters, each ordered by `positions`.
    fn undecided_pairs(self, positions: &[u32], budget: &mut Budget<'_>) -> Result<Vec<(Chain, Chain)>, Exhausted> {
        // At serializable levels, the relative order of two versions that were never read does not matter.
        let is_never_read = |chain: &Chain| chain.head == chain.tail && self.versions.readers(chain.tail).is_empty();
        let mut pairs = Vec::new();
        for chains in self.versions.chains_to_order() {
            budget.spend((chains.len() * (chains.len() - 1) / 2) as u64)?;
            budget.check_memory(((pairs.len() + chains.len() * chains.len() / 2) * size_of::<(Chain, Chain)>() * 4) as u64)?;
            for (index, chain) in chains.iter().enumerate() {
                for other_chain in &chains[index + 1..] {
                    if self.layout == Layout::StartAndCommit || !is_never_read(chain) || !is_never_read(other_chain) {
                        pairs.push((*chain, *other_chain));
                    }
                }
            }
        }
        self.sort_pairs(positions, &mut pairs);
        Ok(pairs)
    }

    /// Orders the two chains of each pair by `positions`. Also sorts the pairs, so that the search decides pairs that are close
    /// in time consecutively and finds a conflict near its cause.
    fn sort_pairs(self, positions: &[u32], pairs: &mut [(Chain, Chain)]) {
        let position_of = |chain: &Chain| self.position(positions, chain);
        for pair in pairs.iter_mut().filter(|(first, second)| position_of(first) > position_of(second)) {
            *pair = (pair.1, pair.0);
        }
        pairs.sort_by_cached_key(|(first, second)| (position_of(second), position_of(first)));
    }

    /// Creates a SAT search with one choice for each pair.
    fn new_search(self, edges: &Edges, pairs: &[(Chain, Chain)]) -> SatSearch {
        let edges_if = |first, second| self.edges(first, second).iter().map(|edge| (edge.from, edge.to)).collect();
        SatSearch::new(edges, pairs.iter().map(|(first, second)| [edges_if(*first, *second), edges_if(*second, *first)]))
    }

    /// Removes pairs while the rest stays unsatisfiable (delta debugging).
    fn minimize(self, edges: &Edges, undecided: Vec<(Chain, Chain)>, budget: &mut Budget<'_>) -> Vec<(Chain, Chain)> {
        let mut remaining = undecided;
        let mut chunk_size = remaining.len().div_ceil(2);
        // Remove large chunks first. If the budget runs out, the result is correct but not minimal.
        while chunk_size > 0 && remaining.len() > 1 {
            let mut start = 0;
            while start < remaining.len() && remaining.len() > 1 {
                let reduced: Vec<(Chain, Chain)> =
                    remaining.iter().take(start).chain(remaining.iter().skip(start + chunk_size)).copied().collect();
                // Creating the search takes about as long as visiting each edge.
                let is_solvable =
                    budget.spend(edges.list.len() as u64).and_then(|()| self.new_search(edges, &reduced).run(budget));
                match is_solvable {
                    Ok(false) => remaining = reduced,
                    Ok(true) => start += chunk_size,
                    Err(_) => return remaining,
                }
            }
            chunk_size /= 2;
        }
        remaining
    }
}

/// Fixes the order of each pair whose opposite order would create a cycle. `forced` and `undecided` are as in [`Refutation`].
struct UnitPropagation<'v> {
    encoder: ChainEncoder<'v>,
    forced: Vec<(Chain, Chain)>,
    undecided: Vec<(Chain, Chain)>,
    /// Whether the last round fixed no further order.
    is_at_fixpoint: bool,
}

/// One of the two orders of an undecided pair.
struct PairOrder {
    first: Chain,
    second: Chain,
    /// An index into [`UnitPropagation::undecided`].
    pair: usize,
    is_reversed: bool,
}

/// The maximum number of propagation rounds before the SAT search starts.
const ROUNDS_MAX: usize = 6;

/// The step budget for minimizing a refutation.
const MINIMIZATION_STEPS_MAX: u64 = 50_000_000;

/// Propagation is skipped if a round would visit more edges than this. On large graphs with few choices, SAT is much faster.
const ROUND_COST_MAX: usize = 30_000_000;

/// One pass over the graph computes reachability from this many chain heads (first versions). Each head uses two bits of a `u64`:
/// one for its writer's start node and one for its commit node.
const HEADS_PER_PASS: usize = 32;

impl UnitPropagation<'_> {
    /// The approximate number of edges visited in a round.
    fn cost(&self, edges: &Edges) -> usize {
        self.undecided.len().min(self.encoder.versions.unordered_chains.len()).div_ceil(HEADS_PER_PASS) * edges.list.len()
    }

    /// Fixes every order that the current edges force, and adds the resulting edges. Returns a refutation if it finds one.
    fn run_round(&mut self, edges: &mut Edges, budget: &mut Budget<'_>) -> Result<Option<Refutation>, Exhausted> {
        let graph = Graph::new(edges.node_count, &edges.list);
        let Some(order) = graph.topological_order() else { return Ok(self.refute_forced(edges)) };
        let impossible_orders = self.find_impossible_orders(&graph, &order, budget)?;
        let (mut still_undecided, mut newly_forced) = (Vec::new(), Vec::new());
        for (pair, is_impossible) in self.undecided.iter().zip(impossible_orders) {
            match is_impossible {
                [true, true] => {
                    // Leave out the choices forced in this round, because this contradiction does not depend on them.
                    return Ok(Some(Refutation { forced: std::mem::take(&mut self.forced), undecided: vec![*pair] }));
                }
                [true, false] => newly_forced.push((pair.1, pair.0)),
                [false, true] => newly_forced.push(*pair),
                [false, false] => still_undecided.push(*pair),
            }
        }
        self.is_at_fixpoint = newly_forced.is_empty();
        self.undecided = still_undecided;
        edges.list.extend(newly_forced.iter().flat_map(|(first, second)| self.encoder.edges(*first, *second)));
        self.forced.extend(newly_forced);
        check_edge_memory(edges, budget)?;
        Ok(None)
    }

    /// Returns a refutation if the forced orders form a cycle.
    fn refute_forced(&mut self, edges: &Edges) -> Option<Refutation> {
        let has_cycle = Graph::new(edges.node_count, &edges.list).topological_order().is_none();
        has_cycle.then(|| Refutation { forced: std::mem::take(&mut self.forced), undecided: Vec::new() })
    }

    /// For each undecided pair, returns `[the given order creates a cycle, the reverse order creates a cycle]`. `order` is a
    /// topological order of `graph`.
    fn find_impossible_orders(&self, graph: &Graph, order: &[u32], budget: &mut Budget<'_>) -> Result<Vec<[bool; 2]>, Exhausted> {
        let ChainEncoder { versions, layout, .. } = self.encoder;
        let first_writer = |chain: &Chain| versions.writer[chain.head as usize];
        let mut pair_orders: Vec<PairOrder> = Vec::with_capacity(2 * self.undecided.len());
        for ((first, second), pair) in self.undecided.iter().zip(0..) {
            pair_orders.push(PairOrder { first: *first, second: *second, pair, is_reversed: false });
            pair_orders.push(PairOrder { first: *second, second: *first, pair, is_reversed: true });
        }
        pair_orders.sort_unstable_by_key(|order| (order.second.head, order.first.head));
        let groups_by_head: Vec<&[PairOrder]> =
            pair_orders.chunk_by(|order, next| order.second.head == next.second.head).collect();
        let mut impossible_orders = vec![[false; 2]; self.undecided.len()];
        let mut reached_from: Vec<u64> = vec![0; order.len()];
        for groups_in_pass in groups_by_head.chunks(HEADS_PER_PASS) {
            reached_from.fill(0);
            for (group, bit) in groups_in_pass.iter().zip(0..) {
                let head = first_writer(&group[0].second);
                reached_from[layout.start_node(head) as usize] |= 1 << (2 * bit);
                reached_from[layout.commit_node(head) as usize] |= 2 << (2 * bit);
            }
            // In topological order, one visit of each edge finds everything that the heads reach.
            for node in order {
                let bits = reached_from[*node as usize];
                for target in graph.targets(*node) {
                    reached_from[*target as usize] |= bits;
                }
            }
            budget.spend(order.len() as u64)?;
            for (group, bit) in groups_in_pass.iter().zip(0..) {
                for PairOrder { first, second, pair, is_reversed } in *group {
                    let edges = self.encoder.edges(*first, *second);
                    budget.spend(edges.len() as u64)?;
                    // An edge closes a cycle if its source is reachable from its target, which is the writer's start or commit
                    // node.
                    let closes_cycle = |edge: &Edge| {
                        let mask = if edge.to == layout.start_node(first_writer(second)) { 1 } else { 2 };
                        reached_from[edge.from as usize] >> (2 * bit) & mask != 0
                    };
                    impossible_orders[*pair][usize::from(*is_reversed)] = edges.iter().any(closes_cycle);
                }
            }
        }
        Ok(impossible_orders)
    }
}
