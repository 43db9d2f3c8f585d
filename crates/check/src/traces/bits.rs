//! Bit matrices and graph algorithms for the causal and session checkers. When a matrix represents a graph, row `n` holds the
//! set of direct predecessors of node `n`.

use crate::budget::{Budget, Exhausted};
use std::collections::VecDeque;

/// A matrix of bits, packed into words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BitMatrix {
    words_per_row: usize,
    rows: Vec<u64>,
}

impl BitMatrix {
    /// Creates a matrix of zeros, if the budget has enough memory.
    pub(crate) fn new(rows: usize, columns: usize, budget: &Budget<'_>) -> Result<BitMatrix, Exhausted> {
        let words_per_row = columns.div_ceil(64);
        budget.check_memory(8 * rows as u64 * words_per_row as u64)?;
        Ok(BitMatrix { words_per_row, rows: vec![0; rows * words_per_row] })
    }

    /// The number of words per row. Callers charge this many budget steps for an operation on a row.
    pub(crate) fn words_per_row(&self) -> u64 {
        self.words_per_row as u64
    }

    pub(crate) fn set(&mut self, row: usize, column: usize) {
        self.rows[row * self.words_per_row + column / 64] |= 1 << (column % 64);
    }

    pub(crate) fn contains(&self, row: usize, column: usize) -> bool {
        self.rows[row * self.words_per_row + column / 64] >> (column % 64) & 1 == 1
    }

    pub(crate) fn row(&self, row: usize) -> &[u64] {
        &self.rows[row * self.words_per_row..(row + 1) * self.words_per_row]
    }

    /// ORs row `source` into row `target`. Returns whether `target` changed.
    pub(crate) fn merge_rows(&mut self, target: usize, source: usize) -> bool {
        if target == source {
            return false;
        }
        let words = self.words_per_row;
        let (low, high) = self.rows.split_at_mut(words * target.max(source));
        let (lower, higher) = (&mut low[words * target.min(source)..][..words], &mut high[..words]);
        let (target_row, source_row) = if target < source { (lower, higher) } else { (higher, lower) };
        let mut added = 0;
        for (into, from) in target_row.iter_mut().zip(source_row) {
            added |= *from & !*into;
            *into |= *from;
        }
        added != 0
    }

    /// ORs `bits`, a row of a matrix with the same number of columns, into `row`.
    pub(crate) fn merge_bits(&mut self, row: usize, bits: &[u64]) {
        let row = &mut self.rows[row * self.words_per_row..(row + 1) * self.words_per_row];
        row.iter_mut().zip(bits).for_each(|(into, from)| *into |= from);
    }

    /// The columns set in a row, in order.
    pub(crate) fn columns_in(&self, row: usize) -> impl Iterator<Item = usize> + '_ {
        let words = self.row(row).iter().enumerate();
        words.flat_map(|(index, word)| set_bits(*word).map(move |bit| 64 * index + bit))
    }

    /// Finds a node on a cycle and returns the shortest cycle through that node, in the direction of the edges. The matrix must
    /// be square.
    pub(crate) fn find_cycle(&self, budget: &mut Budget<'_>) -> Result<Option<Vec<usize>>, Exhausted> {
        let Some(start) = self.find_node_on_cycle(budget)? else { return Ok(None) };
        // Search breadth-first along predecessor edges from `start`, and record each node's next hop on the shortest path back.
        let mut next_on_path: Vec<Option<usize>> = vec![None; 64 * self.words_per_row];
        let mut unvisited = vec![u64::MAX; self.words_per_row];
        let mut queue = VecDeque::from([start]);
        while next_on_path[start].is_none() {
            budget.spend(1 + self.words_per_row())?;
            let node = queue.pop_front().expect("the start lies on a cycle");
            for (word, unvisited_word) in unvisited.iter_mut().enumerate() {
                let new_nodes = self.row(node)[word] & *unvisited_word;
                *unvisited_word &= !new_nodes;
                for predecessor in set_bits(new_nodes).map(|bit| 64 * word + bit) {
                    next_on_path[predecessor] = Some(node);
                    queue.push_back(predecessor);
                }
            }
        }
        let next_before_start = |node: &usize| next_on_path[*node].filter(|next| *next != start);
        Ok(Some(std::iter::successors(Some(start), next_before_start).collect()))
    }

    /// Finds a node on a cycle by depth-first search: a cycle leads back to a node on the current path.
    fn find_node_on_cycle(&self, budget: &mut Budget<'_>) -> Result<Option<usize>, Exhausted> {
        let nodes = self.rows.len().checked_div(self.words_per_row).unwrap_or(0);
        let mut unvisited = vec![u64::MAX; self.words_per_row];
        let mut on_path = vec![0u64; self.words_per_row];
        for start in 0..nodes {
            if unvisited[start / 64] >> (start % 64) & 1 == 0 {
                continue;
            }
            let mut path = vec![start];
            flip(&mut unvisited, start);
            flip(&mut on_path, start);
            while let Some(&node) = path.last() {
                budget.spend(1 + self.words_per_row())?;
                if let Some(node_on_path) = first_common_bit(self.row(node), &on_path) {
                    return Ok(Some(node_on_path));
                }
                match first_common_bit(self.row(node), &unvisited) {
                    Some(next) => {
                        flip(&mut unvisited, next);
                        flip(&mut on_path, next);
                        path.push(next);
                    }
                    None => {
                        flip(&mut on_path, node);
                        path.pop();
                    }
                }
            }
        }
        Ok(None)
    }
}

/// The first bit that is set in both rows.
fn first_common_bit(row: &[u64], other: &[u64]) -> Option<usize> {
    let (word, bits) = row.iter().zip(other).map(|(word, other)| word & other).enumerate().find(|(_, bits)| *bits != 0)?;
    Some(64 * word + bits.trailing_zeros() as usize)
}

fn flip(words: &mut [u64], bit: usize) {
    words[bit / 64] ^= 1 << (bit % 64);
}

/// The indices of the bits set in a word, in increasing order.
fn set_bits(word: u64) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(word), |rest| Some(rest & rest.wrapping_sub(1)))
        .take_while(|rest| *rest != 0)
        .map(|rest| rest.trailing_zeros() as usize)
}

/// A directed graph with numbered nodes.
pub(crate) trait Graph {
    fn node_count(&self) -> usize;
    fn successors(&self, node: usize) -> &[u32];
}

/// Adjacency lists, for a graph to which edges are added in any order.
impl Graph for Vec<Vec<u32>> {
    fn node_count(&self) -> usize {
        self.len()
    }

    fn successors(&self, node: usize) -> &[u32] {
        &self[node]
    }
}

/// A graph in compressed sparse row form. Nodes must be added in order, each with all its edges.
#[derive(Clone, Default, Debug)]
pub(crate) struct CompactGraph {
    /// The successors of all nodes, grouped by node.
    targets: Vec<u32>,
    /// The end of each node's successors in `targets`.
    offsets: Vec<u32>,
}

impl CompactGraph {
    /// Adds the next node, with its successors.
    pub(crate) fn add_node(&mut self, successors: impl IntoIterator<Item = usize>) {
        self.targets.extend(successors.into_iter().map(|node| node as u32));
        self.offsets.push(self.targets.len() as u32);
    }
}

impl Graph for CompactGraph {
    fn node_count(&self) -> usize {
        self.offsets.len()
    }

    fn successors(&self, node: usize) -> &[u32] {
        let first = node.checked_sub(1).map_or(0, |before| self.offsets[before]);
        &self.targets[first as usize..self.offsets[node] as usize]
    }
}

/// Computes reachability as a bit matrix with one row per node. `column` maps a node to its column; a node without a column is
/// traversed but not recorded. A path needs at least one edge, so a node reaches itself only if it lies on a cycle.
pub(crate) fn reachable(
    graph: &impl Graph,
    column: impl Fn(usize) -> Option<usize>,
    columns: usize,
    budget: &mut Budget<'_>,
) -> Result<BitMatrix, Exhausted> {
    let mut reached = BitMatrix::new(graph.node_count(), columns, budget)?;
    let order = postorder(graph);
    let mut is_done = vec![false; graph.node_count()];
    loop {
        // Iterate to a fixed point. In an acyclic graph, postorder visits successors first, so one round is enough.
        let (mut has_changed, mut has_back_edge) = (false, false);
        for &node in &order {
            for &next in graph.successors(node) {
                budget.spend(1 + reached.words_per_row())?;
                has_back_edge |= !is_done[next as usize];
                has_changed |= reached.merge_rows(node, next as usize);
                if let Some(column) = column(next as usize)
                    && !reached.contains(node, column)
                {
                    reached.set(node, column);
                    has_changed = true;
                }
            }
            is_done[node] = true;
        }
        if !has_changed || !has_back_edge {
            return Ok(reached);
        }
        is_done.fill(false);
    }
}

/// Orders the nodes so that each follows its successors, except on cycles.
fn postorder(graph: &impl Graph) -> Vec<usize> {
    let mut order = Vec::with_capacity(graph.node_count());
    let mut is_seen = vec![false; graph.node_count()];
    let mut path = Vec::new();
    for start in 0..graph.node_count() {
        if std::mem::replace(&mut is_seen[start], true) {
            continue;
        }
        path.push((start, 0));
        while let Some((node, visited_count)) = path.last_mut() {
            if let Some(&next) = graph.successors(*node).get(*visited_count) {
                *visited_count += 1;
                if !std::mem::replace(&mut is_seen[next as usize], true) {
                    path.push((next as usize, 0));
                }
            } else {
                order.push(*node);
                path.pop();
            }
        }
    }
    order
}

/// Finds the shortest path of at least one edge by breadth-first search. The result includes both endpoints.
pub(crate) fn shortest_path(
    graph: &impl Graph,
    from: usize,
    to: usize,
    budget: &mut Budget<'_>,
) -> Result<Option<Vec<usize>>, Exhausted> {
    let mut previous: Vec<Option<usize>> = vec![None; graph.node_count()];
    let mut queue = VecDeque::from([from]);
    while let Some(node) = queue.pop_front() {
        budget.spend(1 + graph.successors(node).len() as u64)?;
        for next in graph.successors(node).iter().map(|next| *next as usize) {
            if previous[next].is_some() {
                continue;
            }
            previous[next] = Some(node);
            if next == to {
                let mut path = vec![to];
                let mut path_node = node;
                while path_node != from {
                    path.push(path_node);
                    path_node = previous[path_node].expect("every visited node but the first has a predecessor");
                }
                path.push(from);
                path.reverse();
                return Ok(Some(path));
            }
            queue.push_back(next);
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, unlimited_budget};

    /// Compares reachability and cycles with the transitive closure (Warshall's algorithm).
    #[test]
    fn small_graphs_agree_with_the_transitive_closure() {
        for seed in 0..2_000 {
            let mut random = Random::new(seed);
            let nodes = 1 + random.below(90) as usize;
            let edges = random.below(2 * nodes as u64);
            let random_node = |random: &mut Random| random.below(nodes as u64) as usize;
            let mut edges_from = vec![Vec::new(); nodes];
            let mut matrix = BitMatrix::new(nodes, nodes, &unlimited_budget()).expect("the budget is unlimited");
            for _ in 0..edges {
                let (from, to) = (random_node(&mut random), random_node(&mut random));
                edges_from[from].push(to);
                matrix.set(from, to);
            }
            let mut graph = CompactGraph::default();
            edges_from.iter().for_each(|to| graph.add_node(to.iter().copied()));
            let mut closure = vec![vec![false; nodes]; nodes];
            (0..nodes).for_each(|node| edges_from[node].iter().for_each(|next| closure[node][*next] = true));
            for middle in 0..nodes {
                let reachable_from_middle = closure[middle].clone();
                for row in closure.iter_mut().filter(|row| row[middle]) {
                    row.iter_mut().zip(&reachable_from_middle).for_each(|(to, beyond)| *to |= *beyond);
                }
            }
            let reached = reachable(&graph, Some, nodes, &mut unlimited_budget()).expect("the budget is unlimited");
            for (from, row) in closure.iter().enumerate() {
                assert!(row.iter().enumerate().all(|(to, is_reachable)| reached.contains(from, to) == *is_reachable));
            }
            let cycle = matrix.find_cycle(&mut unlimited_budget()).expect("the budget is unlimited");
            assert_eq!(cycle.is_some(), (0..nodes).any(|node| closure[node][node]));
            if let Some(cycle) = cycle {
                for (index, node) in cycle.iter().enumerate() {
                    assert!(matrix.contains(cycle[(index + 1) % cycle.len()], *node));
                }
            }
            let (from, to) = (random_node(&mut random), random_node(&mut random));
            let path = shortest_path(&graph, from, to, &mut unlimited_budget()).expect("the budget is unlimited");
            assert_eq!(path.is_some(), closure[from][to]);
            for pair in path.unwrap_or_default().windows(2) {
                assert!(matrix.contains(pair[0], pair[1]));
            }
        }
    }
}
