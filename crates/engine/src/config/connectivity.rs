//! Finds the connected nodes. Two running nodes are *linked* unless they are [cut off](crate::cuts) from each other. The connected nodes
//! are the largest group that links hold together; of equal groups, the one with the lowest node. A *side* is a group of running
//! nodes that links hold together if one working direction suffices. This works on the classes of [`Partitions`], so a crash takes no time
//! in proportion to the nodes.

use crate::base::activations::EndedActivations;
use crate::base::id::{NodeId, NodeSet};
use crate::config::cuts::{as_cut, dead_links, reverse_cut};
use crate::config::fault::Fault;
use crate::config::partitions::{Classes, Partitions};
use crate::config::setup::Network;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Group {
    /// The running nodes of the classes in this bitmask.
    Classes(Classes),
    /// A node without any link, even within its class.
    Alone(NodeId),
}

#[derive(Clone)]
pub struct Connectivity {
    cuts: Partitions,
    is_running: Vec<bool>,
    absent_count: u32,
    /// For each class, its running nodes, and a bitmask of the classes to which it is linked.
    running_counts: Vec<u32>,
    links: Vec<Classes>,
    /// For each class, the lowest class of its side; `None` if its nodes have no link at all. Empty while nothing is cut.
    sides: Vec<Option<u8>>,
    connected: Group,
}

fn classes_in(mut mask: Classes) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let class = (mask != 0).then(|| mask.trailing_zeros() as usize)?;
        mask &= mask - 1;
        Some(class)
    })
}

/// The classes that `links` between running nodes join to this one. Empty if its nodes have no link at all.
fn group_of(links: &[Classes], class: usize, inhabited: Classes) -> Classes {
    let mut group = links[class] & inhabited;
    loop {
        let grown = classes_in(group).fold(group, |grown, member| grown | links[member] & inhabited);
        if grown == group {
            return group;
        }
        group = grown;
    }
}

impl Connectivity {
    /// `absent` are the nodes that have yet to join.
    pub(crate) fn at_start(network: &Network, nodes: u32, absent: &NodeSet) -> Connectivity {
        let mut connectivity = Connectivity::new(nodes, absent.len() as u32);
        for node in absent.iter() {
            connectivity.set_running(node, false);
        }
        for cut in dead_links(network, nodes) {
            connectivity.apply_cut(Some(cut), EndedActivations::All);
        }
        connectivity
    }

    pub fn new(nodes: u32, absent_count: u32) -> Connectivity {
        Connectivity {
            cuts: Partitions::new(nodes as usize),
            is_running: vec![true; nodes as usize],
            absent_count,
            running_counts: vec![nodes],
            links: vec![1],
            sides: Vec::new(),
            connected: Group::Classes(1),
        }
    }

    pub(crate) fn nodes(&self) -> Range<u32> {
        0..self.is_running.len() as u32
    }

    pub fn has_cut(&self) -> bool {
        self.cuts.any_active
    }

    pub(crate) fn is_running(&self, node: NodeId) -> bool {
        self.is_running[node.index()]
    }

    pub(crate) fn is_connected(&self, node: NodeId) -> bool {
        match self.connected {
            Group::Classes(mask) => self.is_running[node.index()] && mask >> self.cuts.class_of(node) & 1 == 1,
            Group::Alone(alone) => node == alone,
        }
    }

    /// `None` while nothing is cut, because the connected nodes are then the only side.
    pub(crate) fn side_of(&self, node: NodeId) -> Option<u8> {
        let side = self.sides.get(self.cuts.class_of(node)).copied().flatten();
        side.filter(|_| self.is_running[node.index()])
    }

    /// May repeat a side.
    pub(crate) fn sides(&self) -> impl Iterator<Item = u8> {
        self.sides.iter().copied().flatten()
    }

    pub(crate) fn running_count(&self) -> u32 {
        self.running_counts.iter().sum()
    }

    /// The smallest majority of the members.
    pub(crate) fn majority(&self) -> u32 {
        (self.nodes().end - self.absent_count) / 2 + 1
    }

    pub(crate) fn reaches(&self, node: NodeId, other: NodeId) -> bool {
        self.is_running(other) && self.cuts.are_linked(node, other)
    }

    /// The number of running nodes that are linked to this running node, and the node itself.
    pub fn reached_by(&self, node: NodeId) -> u32 {
        let class = self.cuts.class_of(node);
        self.running_in(self.links[class]) + u32::from(self.links[class] >> class & 1 == 0)
    }

    /// Returns the nodes whose connection may have changed.
    #[inline(never)]
    pub fn set_running(&mut self, node: NodeId, is_running: bool) -> Range<u32> {
        if self.is_running[node.index()] != is_running {
            self.is_running[node.index()] = is_running;
            let count = &mut self.running_counts[self.cuts.class_of(node)];
            *count = if is_running { *count + 1 } else { *count - 1 };
        }
        if self.regroup() { self.nodes() } else { node.0..node.0 + 1 }
    }

    /// `absent_count` is the number of nodes that are not members after the fault. Returns the nodes whose connection may have changed.
    #[inline(never)]
    pub(crate) fn apply_fault(&mut self, fault: &Fault, ended: EndedActivations, absent_count: u32) -> Range<u32> {
        self.absent_count = absent_count;
        // This comes only with a cut in the first direction, which reports the changed nodes.
        self.apply_cut(reverse_cut(fault), ended);
        self.apply_cut(as_cut(fault), ended)
    }

    /// Applies a cut among the [changes of a timeline](crate::fault::timeline::FaultTimeline::reachability_changes).
    pub fn replay_cut(&mut self, cut: Fault) {
        self.apply_cut(Some(cut), EndedActivations::All);
    }

    /// Divides all nodes, running or not, into the sets that every cut treats alike.
    pub fn classes(&self) -> Vec<NodeSet> {
        let mut ranges = vec![Vec::new(); self.links.len()];
        let mut nodes = self.nodes().peekable();
        while let Some(first) = nodes.next() {
            let class = self.cuts.class_of(NodeId(first));
            while nodes.next_if(|node| self.cuts.class_of(NodeId(*node)) == class).is_some() {}
            ranges[class].push((first, nodes.peek().copied().unwrap_or(self.nodes().end)));
        }
        ranges.into_iter().map(NodeSet::from_ranges).collect()
    }

    /// `cut` is a result of [`as_cut`]. Returns the nodes whose connection may have changed.
    fn apply_cut(&mut self, cut: Option<Fault>, ended: EndedActivations) -> Range<u32> {
        if !cut.is_some_and(|cut| self.cuts.apply_cut(cut, ended)) {
            return 0..0;
        }
        self.links = (0..self.cuts.class_count()).map(|class| self.cuts.linked_classes(class)).collect();
        self.running_counts = vec![0; self.links.len()];
        for node in self.nodes().map(NodeId) {
            self.running_counts[self.cuts.class_of(node)] += u32::from(self.is_running[node.index()]);
        }
        self.regroup();
        self.nodes()
    }

    /// Returns whether the connected classes or the sides have changed.
    fn regroup(&mut self) -> bool {
        let (connected, sides) = (self.largest_group(), self.find_sides());
        let has_changed = connected != self.connected || sides != self.sides;
        self.connected = connected;
        self.sides = sides;
        has_changed
    }

    /// A bitmask of the classes that have a running node.
    fn inhabited(&self) -> Classes {
        let classes = (0..self.links.len()).filter(|class| self.running_counts[*class] > 0);
        classes.fold(0, |mask, class| mask | 1 << class)
    }

    fn find_sides(&self) -> Vec<Option<u8>> {
        if !self.cuts.any_active {
            return Vec::new();
        }
        let classes = 0..self.links.len();
        let adjacent = Vec::from_iter(classes.clone().map(|class| self.cuts.adjacent_classes(class)));
        let inhabited = self.inhabited();
        // A class counts as inhabited for itself, so that the crash of an isolated node changes no side.
        let sides = classes.map(|class| group_of(&adjacent, class, inhabited | 1 << class));
        sides.map(|side| classes_in(side).next().map(|lowest| lowest as u8)).collect()
    }

    fn running_in(&self, classes: Classes) -> u32 {
        classes_in(classes).map(|class| self.running_counts[class]).sum()
    }

    fn largest_group(&self) -> Group {
        if !self.cuts.any_active {
            return Group::Classes(1);
        }
        let inhabited = self.inhabited();
        let mut largest_size = 0;
        let mut largest_classes: Classes = 0;
        for class in classes_in(inhabited) {
            let size = self.running_in(group_of(&self.links, class, inhabited)).max(1);
            if size > largest_size {
                (largest_size, largest_classes) = (size, 0);
            }
            largest_classes |= Classes::from(size == largest_size) << class;
        }
        let is_in_largest =
            |node: &NodeId| self.is_running[node.index()] && largest_classes >> self.cuts.class_of(*node) & 1 == 1;
        let Some(lowest) = self.nodes().map(NodeId).find(is_in_largest) else { return Group::Classes(0) };
        match group_of(&self.links, self.cuts.class_of(lowest), inhabited) {
            0 => Group::Alone(lowest),
            classes => Group::Classes(classes),
        }
    }
}
