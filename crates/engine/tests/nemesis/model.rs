//! A reference model of the cluster's state. It applies a fault schedule, and panics on any fault that is invalid in the current
//! state.

use quorate_engine::NodeId;
use quorate_engine::fault::{Fault, Partition, ScheduledFault};
use quorate_engine::id::NodeSet;
use std::collections::{BTreeMap, BTreeSet};

/// The status of a node, in ascending order of severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Presence {
    Up,
    Paused,
    Down,
    Removed,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Model {
    pub(crate) presence: Vec<Presence>,
    pub(crate) partitions: BTreeMap<u32, Partition>,
    degradations: BTreeSet<u32>,
    /// The factor by which each host and each disk is slowed down, in thousandths.
    host_factors: Vec<u32>,
    disk_factors: Vec<u32>,
    is_disk_full: Vec<bool>,
    drifts_ppb: Vec<i64>,
    is_byzantine: Vec<bool>,
    /// The active faults whose targets are chosen at run time, by target number.
    pub(crate) dynamic_faults: BTreeMap<u32, Fault>,
}

impl Model {
    pub(crate) fn new(nodes: u32) -> Model {
        let nodes = nodes as usize;
        Model {
            presence: vec![Presence::Up; nodes],
            partitions: BTreeMap::new(),
            degradations: BTreeSet::new(),
            host_factors: vec![1000; nodes],
            disk_factors: vec![1000; nodes],
            is_disk_full: vec![false; nodes],
            drifts_ppb: vec![0; nodes],
            is_byzantine: vec![false; nodes],
            dynamic_faults: BTreeMap::new(),
        }
    }

    /// Whether all nodes are in their initial state and no fault is in force.
    pub(crate) fn is_initial(&self) -> bool {
        *self == Model::new(self.presence.len() as u32)
    }

    /// Applies a fault. Panics if it changes nothing or is invalid in the current state.
    pub(crate) fn apply(&mut self, entry: &ScheduledFault) {
        if let Some(target) = &entry.target {
            match self.dynamic_faults.remove(&target.number) {
                None => _ = self.dynamic_faults.insert(target.number, entry.fault.clone()),
                Some(start) => assert!(is_ended_by(&start, &entry.fault), "{entry:?} does not end {start:?}"),
            }
            return;
        }
        use Presence::{Down, Paused, Removed, Up};
        match &entry.fault {
            Fault::Partition(number, partition) => {
                assert_eq!(self.partitions.insert(*number, partition.clone()), None, "{number} is already in force");
            }
            Fault::Heal(number) => assert!(self.partitions.remove(number).is_some(), "{number} is not in force"),
            Fault::Degrade(number, _) => assert!(self.degradations.insert(*number)),
            Fault::Mend(number) => assert!(self.degradations.remove(number)),
            Fault::Crash(nodes, _) => self.set_presence(nodes, &[Up, Paused], Down, entry),
            Fault::Restart(nodes) => self.set_presence(nodes, &[Down], Up, entry),
            Fault::Pause(nodes) => self.set_presence(nodes, &[Up], Paused, entry),
            Fault::Resume(nodes) => self.set_presence(nodes, &[Paused], Up, entry),
            Fault::Leave(nodes) => self.set_presence(nodes, &[Up, Paused, Down], Removed, entry),
            Fault::Join(nodes) => self.set_presence(nodes, &[Removed], Up, entry),
            Fault::Slow(nodes, factor) => set_value(&mut self.host_factors, nodes, *factor, entry),
            Fault::SlowDisk(nodes, factor) => set_value(&mut self.disk_factors, nodes, *factor, entry),
            Fault::FullDisk(nodes) => set_value(&mut self.is_disk_full, nodes, true, entry),
            Fault::RoomOnDisk(nodes) => set_value(&mut self.is_disk_full, nodes, false, entry),
            Fault::Drift(nodes, ppb) => set_value(&mut self.drifts_ppb, nodes, *ppb, entry),
            Fault::UsualDrift(nodes) => set_value(&mut self.drifts_ppb, nodes, 0, entry),
            Fault::Byzantine(nodes, _) => set_value(&mut self.is_byzantine, nodes, true, entry),
            Fault::Honest(nodes) => set_value(&mut self.is_byzantine, nodes, false, entry),
            Fault::Corrupt(..) | Fault::Wipe(_) | Fault::ClockJump(..) => {}
        }
    }

    fn set_presence(&mut self, nodes: &NodeSet, allowed_before: &[Presence], to: Presence, entry: &ScheduledFault) {
        for node in nodes.iter() {
            let presence = &mut self.presence[node.index()];
            assert!(allowed_before.contains(presence), "{entry:?}: {node} is {presence:?}");
            *presence = to;
        }
    }

    /// Whether no active partition blocks messages from `from` to `to`.
    pub(crate) fn can_send(&self, from: NodeId, to: NodeId) -> bool {
        from == to || self.partitions.values().all(|partition| can_send(partition, from, to))
    }

    /// The number of nodes that the best-connected available node cannot reach, plus one for each active fault with a dynamic
    /// target.
    pub(crate) fn count_unavailable(&self) -> usize {
        let nodes = self.presence.len() as u32;
        let is_available = |node: &NodeId| self.presence[node.index()] == Presence::Up && !self.is_byzantine[node.index()];
        let all_nodes = || (0..nodes).map(NodeId);
        let count_reachable = |node: NodeId| {
            all_nodes().filter(is_available).filter(|other| self.can_send(node, *other) && self.can_send(*other, node)).count()
        };
        nodes as usize - all_nodes().filter(is_available).map(count_reachable).max().unwrap_or(0) + self.dynamic_faults.len()
    }

    /// The number of equivalence classes of nodes: two nodes share a class if every partition has them in the same sets.
    pub(crate) fn count_classes(&self) -> usize {
        let sets: Vec<&NodeSet> = self.partitions.values().flat_map(Partition::sets).collect();
        let membership = |node: u32| sets.iter().map(|set| set.contains(NodeId(node))).collect::<Vec<bool>>();
        (0..self.presence.len() as u32).map(membership).collect::<BTreeSet<_>>().len()
    }
}

fn set_value<T: PartialEq + Copy + std::fmt::Debug>(values: &mut [T], nodes: &NodeSet, to: T, entry: &ScheduledFault) {
    for node in nodes.iter() {
        assert_ne!(values[node.index()], to, "{entry:?} changes nothing for {node}");
        values[node.index()] = to;
    }
}

/// Whether a partition lets messages pass from one node to another. Nodes in no group are not affected.
pub(crate) fn can_send(partition: &Partition, from: NodeId, to: NodeId) -> bool {
    match partition {
        Partition::OneWay(senders, receivers) => !(senders.contains(from) && receivers.contains(to)),
        Partition::Groups(groups) => {
            let has_group = |node: NodeId| groups.iter().any(|group| group.contains(node));
            let share_group = groups.iter().any(|group| group.contains(from) && group.contains(to));
            share_group || !has_group(from) || !has_group(to)
        }
    }
}

fn is_ended_by(start: &Fault, end: &Fault) -> bool {
    matches!(
        (start, end),
        (Fault::Crash(..), Fault::Restart(_)) | (Fault::Pause(_), Fault::Resume(_)) | (Fault::Partition(..), Fault::Heal(_))
    )
}
