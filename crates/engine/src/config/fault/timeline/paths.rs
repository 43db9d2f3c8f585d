//! Tells which nodes can still reach each other at the end of a run. A node may pass on what it hears, so a cut between two nodes does
//! not separate them while a third reaches both.

use super::{FaultTimeline, Impairment};
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::fault::Partition;

/// The directed graph of the links that deliver messages between the nodes that are neither down nor paused.
#[derive(Clone, Debug)]
pub struct Paths {
    /// By node; `None` if the node is stopped. In a full mesh, the nodes that all cuts treat alike share a vertex.
    vertices: Vec<Option<usize>>,
    successors: Vec<Vec<usize>>,
    /// The strongly connected component of each vertex; `None` if no cycle passes through the vertex.
    components: Vec<Option<usize>>,
}

impl FaultTimeline {
    /// The paths at the end of the run. Takes time in proportion to the number of nodes in a full mesh, and otherwise of links.
    pub fn final_paths(&self) -> Paths {
        let cuts = self.lasting_cuts();
        let paused: NodeSet = self.lasting(&[Impairment::Paused]).filter_map(|episode| episode.node).collect();
        let is_running = |node: NodeId| self.is_up(node, Time::NEVER) && !paused.contains(node);
        let is_open = |from: NodeId, to: NodeId| !cuts.iter().any(|cut| cut.separates(from, to));
        let nodes = (0..self.node_count).map(NodeId);
        if let Some(graph) = &self.links.final_graph {
            let successors_of = |from: NodeId| {
                let reached = graph.neighbours(from).iter().filter(|to| is_running(**to) && is_open(from, **to));
                reached.map(|to| to.index()).collect()
            };
            let vertices = nodes.clone().map(|node| is_running(node).then_some(node.index())).collect();
            return Paths::new(vertices, nodes.map(successors_of).collect());
        }
        let (vertices, samples) = classify(nodes.map(|node| is_running(node).then_some(node)), &cuts);
        let successors_of = |from: &NodeId| (0..samples.len()).filter(|to| is_open(*from, samples[*to])).collect();
        Paths::new(vertices, samples.iter().map(successors_of).collect())
    }
}

/// Numbers the classes of nodes that the cuts treat alike. Returns the class of each node, and one node of each class.
fn classify(nodes: impl Iterator<Item = Option<NodeId>>, cuts: &[Partition]) -> (Vec<Option<usize>>, Vec<NodeId>) {
    let mut classes: ChunkMap<Vec<u64>, usize> = ChunkMap::new();
    let mut samples = Vec::new();
    let mut class_of = |node: NodeId| {
        let class = *classes.entry(cuts.iter().map(|cut| cut.containing_sets(node)).collect()).or_insert(samples.len());
        if class == samples.len() {
            samples.push(node);
        }
        class
    };
    let node_classes = nodes.map(|node| node.map(&mut class_of)).collect();
    (node_classes, samples)
}

impl Paths {
    fn new(vertices: Vec<Option<usize>>, successors: Vec<Vec<usize>>) -> Paths {
        let mut predecessors = vec![Vec::new(); successors.len()];
        for (from, targets) in successors.iter().enumerate() {
            targets.iter().for_each(|to| predecessors[*to].push(from));
        }
        let mut components = vec![None; successors.len()];
        for root in 0..successors.len() {
            if components[root].is_some() {
                continue;
            }
            let ahead = search(&successors, root, |vertex| components[vertex].is_none());
            for vertex in search(&predecessors, root, |vertex| ahead.contains(&vertex)).iter() {
                components[*vertex] = Some(root);
            }
        }
        Paths { vertices, successors, components }
    }

    /// Names the group of nodes that the node reaches, and that reach it. `None` if the node is stopped.
    pub fn group_of(&self, node: NodeId) -> Option<usize> {
        let alone = self.successors.len() + node.index();
        Some(self.components[self.vertices[node.index()]?].unwrap_or(alone))
    }

    /// Whether some running node cannot reach another.
    pub fn is_split(&self) -> bool {
        let mut groups = self.nodes().filter_map(|node| self.group_of(node));
        groups.next().is_some_and(|first| groups.any(|group| group != first))
    }

    /// The nodes that `origin` reaches, itself included. Empty if it is stopped.
    pub fn reached_from(&self, origin: NodeId) -> NodeSet {
        let Some(start) = self.vertices[origin.index()] else { return NodeSet::default() };
        let reached = search(&self.successors, start, |_| true);
        let is_reached = |node: &NodeId| self.vertices[node.index()].is_some_and(|vertex| reached.contains(&vertex));
        self.nodes().filter(|node| *node == origin || is_reached(node)).collect()
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.vertices.len() as u32).map(NodeId)
    }
}

/// The vertices at the ends of the paths from `start` that have at least one edge, and only allowed vertices.
fn search(edges: &[Vec<usize>], start: usize, is_allowed: impl Fn(usize) -> bool) -> ChunkSet<usize> {
    let mut reached = ChunkSet::new();
    let mut frontier = vec![start];
    while let Some(from) = frontier.pop() {
        frontier.extend(edges[from].iter().copied().filter(|to| is_allowed(*to) && reached.insert(*to)));
    }
    reached
}
