//! A small SAT solver with conflict-driven clause learning (Marques-Silva and Sakallah, GRASP, 1996). Each variable is a choice
//! between the two orders of a pair of version chains, and each side adds edges to a graph. A cycle in the graph is a conflict.
//! Cobra and PolySI use the same approach with MonoSAT.

use super::acyclic_graph::AcyclicGraph;
use crate::budget::{Budget, Exhausted};
use crate::isolation::edges::Edges;
use crate::isolation::read::NONE;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// One side of a choice: `2 * choice` for the first side and `2 * choice + 1` for the second. `literal ^ 1` is the negation.
pub(super) type Literal = u32;

/// The number of conflicts before the first restart. The threshold grows by half at each restart.
const CONFLICTS_BEFORE_RESTART: u64 = 256;

/// The solver's state. The field names follow the usual terminology of SAT solvers.
pub(super) struct SatSearch {
    graph: AcyclicGraph,
    /// The edges that each literal adds.
    literal_edges: Vec<Vec<(u32, u32)>>,
    /// The literal assigned to each choice; [`NONE`] while the choice is unassigned.
    assigned: Vec<Literal>,
    /// The decision level of each assignment.
    level: Vec<u32>,
    /// The clause that implied each assignment; [`NONE`] for decisions.
    reason: Vec<u32>,
    /// All assigned literals, in order.
    trail: Vec<Literal>,
    /// The number of literals on the trail whose edges have been added to the graph.
    propagated_count: usize,
    /// For each propagated literal, the graph's number of added edges just before it. Backtracking truncates to this count.
    edge_counts: Vec<usize>,
    /// The position in the trail at which each decision level starts.
    level_starts: Vec<usize>,
    /// Invariant: the first two literals of each clause are watched.
    clauses: Vec<Vec<Literal>>,
    /// For each literal, the clauses that watch it.
    watches: Vec<Vec<u32>>,
    /// Scores how often each choice took part in conflicts. Recent conflicts weigh more.
    activity: Vec<u64>,
    /// The unassigned choices by activity. May contain stale entries.
    queue: BinaryHeap<(u64, Reverse<u32>)>,
    /// The saved phase: the last literal assigned to each choice, which is tried first next time.
    phase: Vec<Literal>,
    conflict_count: u64,
    /// The next restart happens when the conflict count reaches this value.
    restart_at: u64,
    /// Marks choices during conflict analysis. Invariant: all `false` at other times.
    is_seen: Vec<bool>,
}

impl SatSearch {
    /// Creates a search over the known `edges`. Each item of `sides` is a choice between two lists of (from, to) edges.
    pub(super) fn new(edges: &Edges, sides: impl Iterator<Item = [Vec<(u32, u32)>; 2]>) -> SatSearch {
        let literal_edges: Vec<Vec<(u32, u32)>> = sides.flatten().collect();
        let choice_count = literal_edges.len() / 2;
        SatSearch {
            graph: AcyclicGraph::new(edges),
            literal_edges,
            assigned: vec![NONE; choice_count],
            level: vec![0; choice_count],
            reason: vec![NONE; choice_count],
            trail: Vec::new(),
            propagated_count: 0,
            edge_counts: Vec::new(),
            level_starts: Vec::new(),
            clauses: Vec::new(),
            watches: vec![Vec::new(); 2 * choice_count],
            activity: vec![0; choice_count],
            queue: (0..choice_count as u32).map(|choice| (0, Reverse(choice))).collect(),
            phase: (0..choice_count as u32).map(|choice| 2 * choice).collect(),
            conflict_count: 0,
            restart_at: CONFLICTS_BEFORE_RESTART,
            is_seen: vec![false; choice_count],
        }
    }

    /// Returns whether all choices can be made without a cycle. Each edge or clause visited costs one step of the budget.
    pub(super) fn run(mut self, budget: &mut Budget<'_>) -> Result<bool, Exhausted> {
        loop {
            if let Some(conflict) = self.propagate(budget)? {
                if self.level_starts.is_empty() {
                    return Ok(false);
                }
                self.conflict_count += 1;
                self.learn(conflict);
                if self.conflict_count >= self.restart_at {
                    self.restart_at += self.restart_at / 2;
                    self.backtrack_to(0);
                }
                continue;
            }
            let Some(choice) = self.pop_unassigned_choice() else { return Ok(true) };
            self.level_starts.push(self.trail.len());
            self.assign(self.phase[choice as usize], NONE);
        }
    }

    fn is_true(&self, literal: Literal) -> bool {
        self.assigned[literal as usize / 2] == literal
    }

    fn is_false(&self, literal: Literal) -> bool {
        self.assigned[literal as usize / 2] == literal ^ 1
    }

    fn pop_unassigned_choice(&mut self) -> Option<u32> {
        while let Some((_, Reverse(choice))) = self.queue.pop() {
            if self.assigned[choice as usize] == NONE {
                return Some(choice);
            }
        }
        None
    }

    fn assign(&mut self, literal: Literal, reason: u32) {
        let choice = literal as usize / 2;
        self.assigned[choice] = literal;
        self.level[choice] = self.level_starts.len() as u32;
        self.reason[choice] = reason;
        self.phase[choice] = literal;
        self.trail.push(literal);
    }

    /// Adds the edges of all assigned literals and propagates clauses. Returns a conflicting clause, if any.
    fn propagate(&mut self, budget: &mut Budget<'_>) -> Result<Option<Vec<Literal>>, Exhausted> {
        while self.propagated_count < self.trail.len() {
            let literal = self.trail[self.propagated_count];
            self.edge_counts.push(self.graph.added_count());
            self.propagated_count += 1;
            for index in 0..self.literal_edges[literal as usize].len() {
                let (from, to) = self.literal_edges[literal as usize][index];
                let cycle = self.graph.add_edge(from, to, literal);
                budget.spend(self.graph.take_steps())?;
                if let Some(cycle) = cycle {
                    return Ok(Some(cycle.into_iter().map(|literal| literal ^ 1).collect()));
                }
            }
            if let Some(conflict) = self.propagate_clauses(literal ^ 1, budget)? {
                return Ok(Some(conflict));
            }
        }
        Ok(None)
    }

    /// Visits the clauses that watch a literal that became false. Returns a conflicting clause, if any.
    fn propagate_clauses(&mut self, false_literal: Literal, budget: &mut Budget<'_>) -> Result<Option<Vec<Literal>>, Exhausted> {
        let watching = std::mem::take(&mut self.watches[false_literal as usize]);
        budget.spend(watching.len() as u64)?;
        let mut conflict = None;
        for clause_index in watching {
            if conflict.is_some() || !self.move_watch(clause_index, false_literal) {
                self.watches[false_literal as usize].push(clause_index);
                let clause = &self.clauses[clause_index as usize];
                let first_literal = clause[0];
                if conflict.is_some() || self.is_true(first_literal) {
                    continue;
                }
                if self.is_false(first_literal) {
                    conflict = Some(clause.clone());
                } else {
                    self.assign(first_literal, clause_index);
                }
            }
        }
        Ok(conflict)
    }

    /// Moves a clause's watch from `false_literal` to another literal. Returns `false` if the watch stays, because the first
    /// literal is true or no other literal can become true.
    fn move_watch(&mut self, clause_index: u32, false_literal: Literal) -> bool {
        let mut clause = std::mem::take(&mut self.clauses[clause_index as usize]);
        if clause[0] == false_literal {
            clause.swap(0, 1);
        }
        let replacement =
            if self.is_true(clause[0]) { None } else { (2..clause.len()).find(|position| !self.is_false(clause[*position])) };
        if let Some(position) = replacement {
            clause.swap(1, position);
            self.watches[clause[1] as usize].push(clause_index);
        }
        self.clauses[clause_index as usize] = clause;
        replacement.is_some()
    }

    /// Learns the clause of the first unique implication point, and backtracks to the level at which it becomes unit.
    fn learn(&mut self, conflict: Vec<Literal>) {
        let current_level = self.level_starts.len() as u32;
        let mut marked_choices = Vec::new();
        let (mut learnt_clause, mut unresolved_count, mut clause) = (Vec::new(), 0, conflict);
        let mut position = self.trail.len();
        let implication_point = loop {
            for literal in &clause {
                let choice = *literal as usize / 2;
                if !self.is_seen[choice] && self.level[choice] > 0 && self.is_false(*literal) {
                    self.is_seen[choice] = true;
                    marked_choices.push(choice);
                    // Later conflicts weigh more.
                    self.activity[choice] += self.conflict_count;
                    match self.level[choice] == current_level {
                        true => unresolved_count += 1,
                        false => learnt_clause.push(*literal),
                    }
                }
            }
            position = self.trail[..position]
                .iter()
                .rposition(|literal| self.is_seen[*literal as usize / 2])
                .expect("the conflict involves the current level");
            let literal = self.trail[position];
            unresolved_count -= 1;
            if unresolved_count == 0 {
                break literal ^ 1;
            }
            clause = self.clauses[self.reason[literal as usize / 2] as usize].clone();
        };
        for choice in marked_choices {
            self.is_seen[choice] = false;
        }
        learnt_clause.sort_unstable_by_key(|literal| Reverse(self.level[*literal as usize / 2]));
        let backtrack_level = learnt_clause.first().map_or(0, |literal| self.level[*literal as usize / 2]);
        self.backtrack_to(backtrack_level as usize);
        learnt_clause.insert(0, implication_point);
        let mut reason = NONE;
        if let [first, second, ..] = learnt_clause[..] {
            reason = self.clauses.len() as u32;
            self.watches[first as usize].push(reason);
            self.watches[second as usize].push(reason);
            self.clauses.push(learnt_clause);
        }
        self.assign(implication_point, reason);
    }

    fn backtrack_to(&mut self, level: usize) {
        let Some(length) = self.level_starts.get(level).copied() else { return };
        self.level_starts.truncate(level);
        for literal in self.trail.drain(length..) {
            let choice = literal / 2;
            self.assigned[choice as usize] = NONE;
            self.queue.push((self.activity[choice as usize], Reverse(choice)));
        }
        if self.propagated_count > length {
            self.graph.truncate(self.edge_counts[length]);
            self.edge_counts.truncate(length);
            self.propagated_count = length;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::isolation::edges::{Certainty, Edge, EdgeKind};
    use crate::isolation::graph::Graph;
    use crate::test_random::TestRandom;
    use quorate_effort::effort;

    type Sides = Vec<[Vec<(u32, u32)>; 2]>;

    fn edge((from, to): (u32, u32)) -> Edge {
        Edge { from, to, key: NONE, kind: EdgeKind::Ww, certainty: Certainty::Known }
    }

    fn random_edge(random: &mut TestRandom, nodes: u64) -> (u32, u32) {
        let from = random.below(nodes);
        (from as u32, ((from + 1 + random.below(nodes - 1)) % nodes) as u32)
    }

    /// Whether some combination of choices creates no cycle. Tries every combination.
    fn is_satisfiable(edges: &Edges, sides: &Sides) -> bool {
        (0..1u32 << sides.len()).any(|combination| {
            let chosen_edges = sides.iter().enumerate().flat_map(|(choice, side)| &side[(combination >> choice & 1) as usize]);
            let list: Vec<Edge> = edges.list.iter().copied().chain(chosen_edges.map(|pair| edge(*pair))).collect();
            Graph::new(edges.node_count, &list).topological_order().is_some()
        })
    }

    #[test]
    fn the_search_agrees_with_enumeration() {
        let mut satisfiable_count = 0;
        for seed in 0..effort(100, 3_000) {
            let mut random = TestRandom::new(seed);
            let (nodes, choice_count) = (4 + random.below(9), 1 + random.below(10));
            let mut edges = Edges { node_count: nodes as u32, list: Vec::new() };
            for _ in 0..random.below(6) {
                let (from, to) = random_edge(&mut random, nodes);
                edges.list.push(edge((from.min(to), from.max(to))));
            }
            let mut random_side = || (0..1 + random.below(3)).map(|_| random_edge(&mut random, nodes)).collect();
            let sides: Sides = (0..choice_count).map(|_| [random_side(), random_side()]).collect();
            let expected = is_satisfiable(&edges, &sides);
            satisfiable_count += u64::from(expected);
            let actual = SatSearch::new(&edges, sides.iter().cloned()).run(&mut Budget::new(1_000_000, 0));
            assert_eq!(actual, Ok(expected), "{seed}");
        }
        assert!(effort(10..90, 300..2_700).contains(&satisfiable_count), "{satisfiable_count}");
    }
}
