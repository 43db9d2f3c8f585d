//! Directed graphs with shortest paths and strongly connected components.

use crate::budget::{Budget, Exhausted};
use std::collections::VecDeque;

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

/// Finds the shortest path of at least one edge by breadth-first search. The result includes both endpoints.
pub(crate) fn shortest_path(
    graph: &impl Graph,
    from: usize,
    to: usize,
    budget: &mut Budget<'_>,
) -> Result<Option<Vec<usize>>, Exhausted> {
    shortest_path_to_any(graph, from, |node| node == to, budget)
}

/// Like [`shortest_path`], but ends at the nearest node for which `is_target` holds.
pub(crate) fn shortest_path_to_any(
    graph: &impl Graph,
    from: usize,
    is_target: impl Fn(usize) -> bool,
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
            if is_target(next) {
                let mut path = vec![next];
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

/// The strongly connected components of a graph. Each component follows all components that it reaches.
pub(crate) struct Components(CompactGraph);

impl Components {
    /// Runs Tarjan's algorithm (1972) with an explicit stack. The implementations in `petgraph` do not fit: they either recurse,
    /// which overflows the stack on long histories, or double the time to check a history with a violation.
    pub(crate) fn new(graph: &impl Graph) -> Components {
        const UNVISITED: u32 = 0;
        const FINISHED: u32 = u32::MAX;
        let mut components = CompactGraph::default();
        // The visited nodes that belong to no component yet.
        let mut stack: Vec<u32> = Vec::new();
        // For each node on `stack`, the lowest 1-based position on `stack` that the node is known to reach.
        let mut low_links = vec![UNVISITED; graph.node_count()];
        // The path of the depth-first search, as (1-based position on `stack`, number of edges visited).
        let mut path: Vec<(u32, u32)> = Vec::new();
        for root in 0..graph.node_count() as u32 {
            let mut entered = (low_links[root as usize] == UNVISITED).then_some(root);
            loop {
                if let Some(node) = entered.take() {
                    stack.push(node);
                    low_links[node as usize] = stack.len() as u32;
                    path.push((stack.len() as u32, 0));
                }
                let Some((position, visited_count)) = path.last_mut() else { break };
                let node = stack[*position as usize - 1] as usize;
                match graph.successors(node).get(*visited_count as usize) {
                    // The search returns to this edge after visiting its target.
                    Some(next) if low_links[*next as usize] == UNVISITED => entered = Some(*next),
                    Some(next) => {
                        low_links[node] = low_links[node].min(low_links[*next as usize]);
                        *visited_count += 1;
                    }
                    None => {
                        if low_links[node] == *position {
                            let first = *position as usize - 1;
                            stack[first..].iter().for_each(|member| low_links[*member as usize] = FINISHED);
                            components.add_node(stack.drain(first..).map(|member| member as usize));
                        }
                        path.pop();
                    }
                }
            }
        }
        Components(components)
    }

    /// The nodes of each component, in the order of their discovery.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &[u32]> {
        (0..self.0.node_count()).map(|component| self.0.successors(component))
    }

    /// The nodes that lie on a cycle through several nodes.
    pub(crate) fn nodes_on_cycles(&self) -> impl Iterator<Item = usize> {
        self.iter().filter(|nodes| nodes.len() > 1).flatten().map(|node| *node as usize)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::testing::{Random, unlimited_budget};
    use quorate_effort::effort;

    /// Whether each node reaches each other by at least one edge (Warshall's algorithm).
    pub(in crate::traces) fn transitive_closure(graph: &impl Graph) -> Vec<Vec<bool>> {
        let nodes = graph.node_count();
        let mut closure = vec![vec![false; nodes]; nodes];
        (0..nodes).for_each(|node| graph.successors(node).iter().for_each(|next| closure[node][*next as usize] = true));
        for middle in 0..nodes {
            let reachable_from_middle = closure[middle].clone();
            for row in closure.iter_mut().filter(|row| row[middle]) {
                row.iter_mut().zip(&reachable_from_middle).for_each(|(to, beyond)| *to |= *beyond);
            }
        }
        closure
    }

    #[test]
    fn small_graphs_agree_with_the_transitive_closure() {
        for seed in 0..effort(200, 2_000) {
            let mut random = Random::new(seed);
            let nodes = 1 + random.below(40);
            let mut graph = vec![Vec::new(); nodes as usize];
            for _ in 0..random.below(2 * nodes) {
                graph[random.below(nodes) as usize].push(random.below(nodes) as u32);
            }
            let closure = transitive_closure(&graph);
            let mut component_of = vec![None; graph.len()];
            for (component, members) in Components::new(&graph).iter().enumerate() {
                members.iter().for_each(|node| assert_eq!(component_of[*node as usize].replace(component), None));
            }
            for (from, to) in (0..graph.len()).flat_map(|from| (0..from).flat_map(move |to| [(from, to), (to, from)])) {
                assert_eq!(component_of[from] == component_of[to], closure[from][to] && closure[to][from], "seed {seed}");
                assert!(!closure[from][to] || component_of[from] >= component_of[to], "seed {seed}");
            }
            let (from, to) = (random.below(nodes) as usize, random.below(nodes) as usize);
            let path = shortest_path(&graph, from, to, &mut unlimited_budget()).expect("the budget is unlimited");
            assert_eq!(path.is_some(), closure[from][to]);
            assert!(path.unwrap_or_default().windows(2).all(|pair| graph[pair[0]].contains(&(pair[1] as u32))));
        }
    }
}
