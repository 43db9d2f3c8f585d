//! A directed graph in compressed sparse row form, with topological sorting and strongly connected components.

use super::edges::Edge;
use super::groups::Groups;
use super::read::NONE;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Stores the edges grouped by source node.
pub(super) struct Graph {
    /// For each node, the indices of its outgoing edges in the edge list passed to [`Graph::new`].
    edges: Groups,
    /// The target node of each edge, parallel to `edges.items`.
    targets: Vec<u32>,
}

impl Graph {
    pub(super) fn new(node_count: u32, edge_list: &[Edge]) -> Graph {
        let edges = Groups::new(node_count as usize, edge_list.iter().zip(0..).map(|(edge, index)| (edge.from, index)));
        let targets = edges.items.iter().map(|index| edge_list[*index as usize].to).collect();
        Graph { edges, targets }
    }

    pub(super) fn node_count(&self) -> u32 {
        self.edges.count()
    }

    pub(super) fn targets(&self, node: u32) -> &[u32] {
        &self.targets[self.edges.range(node)]
    }

    /// The outgoing edges of a node, as indices into the original edge list.
    pub(super) fn edges(&self, node: u32) -> &[u32] {
        self.edges.group(node)
    }

    /// The number of incoming edges of each node.
    pub(super) fn in_degrees(&self) -> Vec<u32> {
        let mut degrees = vec![0; self.node_count() as usize];
        for target in &self.targets {
            degrees[*target as usize] += 1;
        }
        degrees
    }

    /// Returns a topological order, or `None` if there is a cycle (Kahn 1962).
    pub(super) fn topological_order(&self) -> Option<Vec<u32>> {
        let mut in_degrees = self.in_degrees();
        let mut order: Vec<u32> = (0..self.node_count()).filter(|node| in_degrees[*node as usize] == 0).collect();
        let mut visited_count = 0;
        while visited_count < order.len() {
            for target in self.targets(order[visited_count]) {
                in_degrees[*target as usize] -= 1;
                if in_degrees[*target as usize] == 0 {
                    order.push(*target);
                }
            }
            visited_count += 1;
        }
        (order.len() == self.node_count() as usize).then_some(order)
    }

    /// Like [`Graph::topological_order`], but always takes the ready node with the smallest `time` next.
    pub(super) fn topological_order_by(&self, time: impl Fn(u32) -> i64) -> Option<Vec<u32>> {
        let mut in_degrees = self.in_degrees();
        let ready = (0..self.node_count()).filter(|node| in_degrees[*node as usize] == 0);
        let mut heap: BinaryHeap<Reverse<(i64, u32)>> = ready.map(|node| Reverse((time(node), node))).collect();
        let mut order = Vec::with_capacity(self.node_count() as usize);
        while let Some(Reverse((_, node))) = heap.pop() {
            order.push(node);
            for target in self.targets(node) {
                in_degrees[*target as usize] -= 1;
                if in_degrees[*target as usize] == 0 {
                    heap.push(Reverse((time(*target), *target)));
                }
            }
        }
        (order.len() == self.node_count() as usize).then_some(order)
    }

    /// Returns the strongly connected component of each node, or [`NONE`] if the node is on no cycle (Tarjan 1972). The
    /// implementations in `petgraph` do not fit: they either recurse, which overflows the stack on long histories, or double the
    /// time to check a history with a violation.
    pub(super) fn components(&self) -> Vec<u32> {
        let mut search = ComponentSearch {
            discovery_index: vec![NONE; self.node_count() as usize],
            low_link: vec![0; self.node_count() as usize],
            component: vec![NONE; self.node_count() as usize],
            is_on_stack: vec![false; self.node_count() as usize],
            stack: Vec::new(),
            discovered_count: 0,
        };
        let mut path: Vec<(u32, u32)> = Vec::new();
        for root in 0..self.node_count() {
            if search.discovery_index[root as usize] == NONE {
                search.enter(root, &mut path);
                search.run(self, &mut path);
            }
        }
        search.component
    }
}

/// Tarjan's algorithm with an explicit stack, because long histories would overflow the call stack.
struct ComponentSearch {
    /// The discovery index of each node; [`NONE`] if the node is not visited yet.
    discovery_index: Vec<u32>,
    /// The low-link of each node: the smallest discovery index of any node on the stack that it is known to reach.
    low_link: Vec<u32>,
    component: Vec<u32>,
    is_on_stack: Vec<bool>,
    /// The visited nodes that are not yet assigned to a component.
    stack: Vec<u32>,
    discovered_count: u32,
}

impl ComponentSearch {
    fn enter(&mut self, node: u32, path: &mut Vec<(u32, u32)>) {
        (self.discovery_index[node as usize], self.low_link[node as usize]) = (self.discovered_count, self.discovered_count);
        self.is_on_stack[node as usize] = true;
        self.stack.push(node);
        self.discovered_count += 1;
        path.push((node, 0));
    }

    /// Runs the depth-first search until `path` is empty. Each entry of `path` is (node, number of its edges already visited).
    fn run(&mut self, graph: &Graph, path: &mut Vec<(u32, u32)>) {
        while let Some((node, next_edge)) = path.last_mut() {
            let node = *node;
            if let Some(target) = graph.targets(node).get(*next_edge as usize) {
                *next_edge += 1;
                if self.discovery_index[*target as usize] == NONE {
                    self.enter(*target, path);
                } else if self.is_on_stack[*target as usize] {
                    self.low_link[node as usize] = self.low_link[node as usize].min(self.discovery_index[*target as usize]);
                }
                continue;
            }
            path.pop();
            if let Some((parent, _)) = path.last() {
                self.low_link[*parent as usize] = self.low_link[*parent as usize].min(self.low_link[node as usize]);
            }
            if self.low_link[node as usize] == self.discovery_index[node as usize] {
                self.finish_component(node);
            }
        }
    }

    /// Pops a complete component off the stack. A component of one node is not a cycle, because the graph has no self-loops.
    fn finish_component(&mut self, root: u32) {
        let is_singleton = self.stack.last() == Some(&root);
        while let Some(node) = self.stack.pop() {
            self.is_on_stack[node as usize] = false;
            if !is_singleton {
                self.component[node as usize] = root;
            }
            if node == root {
                return;
            }
        }
    }
}
