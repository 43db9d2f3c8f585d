//! Keeps a node down until the last of its overlapping crashes ends.

use crate::text::intervals::Intervals;
use quorate_engine::collections::ChunkMap;
use quorate_engine::id::{NodeId, NodeSet};
use quorate_engine::time::Time;

#[derive(Default)]
pub(super) struct Overlaps {
    /// For each node that several crashes hold down, their number less one.
    further_crashes: ChunkMap<u32, u32>,
    /// The nodes of crashes without a duration.
    without_end: Intervals,
    /// The same, and the nodes that those crashes have passed over.
    named_without_end: Intervals,
    /// The end and the written nodes of each active crash with a duration, by its entry.
    active: ChunkMap<usize, (Time, NodeSet)>,
    /// Whether a crash has met a node that was down, and does not hold it. Stored runs depend on that for a crash of all nodes,
    /// and where only the run shows which nodes are down.
    has_unheld_nodes: bool,
}

impl Overlaps {
    /// Notes a crash. `down` are those of its `nodes` that were down already.
    pub(super) fn start(&mut self, entry_index: usize, end: Option<Time>, nodes: &NodeSet, down: &NodeSet, holds_them: bool) {
        match end {
            Some(end) => drop(self.active.insert(entry_index, (end, nodes.clone()))),
            None if holds_them => self.without_end.insert(nodes),
            None => self.without_end.insert(&nodes.without(down)),
        }
        if end.is_none() {
            self.named_without_end.insert(nodes);
        }
        if holds_them {
            down.iter().for_each(|node| *self.further_crashes.entry(node.0).or_insert(0) += 1);
        }
        self.has_unheld_nodes |= !holds_them && !down.is_empty();
    }

    /// Whether a crash without a duration holds one of the nodes.
    pub(super) fn has_no_end(&self, nodes: &NodeSet) -> bool {
        !self.without_end.split(nodes).0.is_empty()
    }

    /// Ends a crash of these nodes, and returns those that no other crash holds.
    pub(super) fn end(&mut self, entry_index: usize, nodes: &NodeSet) -> NodeSet {
        self.active.remove(&entry_index);
        let held = self.held_among(nodes);
        for node in held.iter() {
            let further = self.further_crashes.remove(&node.0).unwrap_or(1) - 1;
            if further > 0 {
                self.further_crashes.insert(node.0, further);
            }
        }
        nodes.without(&held)
    }

    /// Forgets the crashes of nodes that restart or leave.
    pub(super) fn release(&mut self, nodes: &NodeSet) {
        self.without_end.remove(nodes);
        self.named_without_end.remove(nodes);
        for node in self.held_among(nodes).iter() {
            self.further_crashes.remove(&node.0);
        }
    }

    /// The first node that restarts at `at` although another crash names it, and the end of that crash, if it has one.
    pub(super) fn find_early_return(&mut self, restarted: &NodeSet, at: Time) -> Option<(NodeId, Option<Time>)> {
        if !self.has_unheld_nodes {
            return None;
        }
        let mut later = self.active.values().filter(|(end, _)| *end > at);
        let found = later
            .find_map(|(end, nodes)| Some((restarted.without(&restarted.without(nodes)).nth(0)?, Some(*end))))
            .or_else(|| Some((self.named_without_end.split(restarted).0.nth(0)?, None)));
        self.has_unheld_nodes = found.is_none();
        found
    }

    fn held_among(&self, nodes: &NodeSet) -> NodeSet {
        let held = nodes.ranges().iter().flat_map(|&(low, high)| self.further_crashes.range(low..high));
        NodeSet::from_ranges(held.map(|(node, _)| (*node, node + 1)))
    }
}
