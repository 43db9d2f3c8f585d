//! Converts the scenario's own faults into time intervals, so that the random faults of a nemesis can avoid them.

use super::admission::count_isolated;
use super::planned_fault::Aspect;
use crate::base::collections::{ChunkMap, CompactSort};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::fault::{Fault, Partition, ScheduledFault};
use crate::config::setup::Setup;

/// The scenario's faults whose times and nodes are known in advance. Each tuple begins with the start and end time.
#[derive(Clone, Debug, Default)]
pub(super) struct ScenarioFaults {
    states: Vec<(Time, Time, Aspect, NodeSet)>,
    partitions: Vec<(Time, Time, Partition)>,
    /// How many nodes each fault with a dynamic target makes unavailable.
    targeted: Vec<(Time, Time, u64)>,
}

/// The end time of a fault that is never repaired.
const FOREVER: Time = Time(u64::MAX);

impl ScenarioFaults {
    pub(super) fn new(faults: &[ScheduledFault]) -> ScenarioFaults {
        let mut builder = IntervalBuilder::default();
        let mut fixed: Vec<_> = faults.iter().filter(|fault| fault.trigger.is_none() && fault.target.is_none()).collect();
        fixed.compact_sort_by_key(|fault| fault.at);
        fixed.into_iter().for_each(|fault| builder.add(fault));
        let IntervalBuilder { closed: mut intervals, open_states, open_partitions } = builder;
        intervals.states.extend(open_states.into_iter().map(|(start, aspect, nodes)| (start, FOREVER, aspect, nodes)));
        intervals.partitions.extend(open_partitions.into_iter().map(|(start, _, partition)| (start, FOREVER, partition.clone())));
        intervals
    }

    /// The faults of a run with only its first `branch_count` branches, including those with a dynamic target.
    pub(super) fn of_run(run: &Setup, branch_count: usize) -> ScenarioFaults {
        let faults = run.faults_with_branches(branch_count);
        ScenarioFaults::new(faults).with_targeted(faults, run.nodes)
    }

    /// Adds the faults that have a fixed time but a dynamic target. Each lasts until the last fault with the same target.
    fn with_targeted(mut self, faults: &[ScheduledFault], node_count: u32) -> ScenarioFaults {
        let mut by_target: ChunkMap<u32, (Time, Time, u64)> = ChunkMap::new();
        for ScheduledFault { at, target, fault, .. } in faults.iter().filter(|fault| fault.trigger.is_none()) {
            let Some(target) = target else { continue };
            let unavailable_count = || match fault.with_target(target, NodeId(0), node_count) {
                Fault::Partition(_, partition) => count_isolated(&partition),
                Fault::Crash(nodes, _) | Fault::Pause(nodes) | Fault::Leave(nodes) | Fault::Byzantine(nodes, _) => nodes.len(),
                _ => 0,
            };
            by_target
                .entry(target.number)
                .and_modify(|(_, end, _)| *end = *at)
                .or_insert_with(|| (*at, FOREVER, unavailable_count()));
        }
        self.targeted.extend(by_target.into_values());
        self
    }

    /// Adds a fault of a triggered pattern.
    pub(super) fn add(&mut self, start: Time, end: Time, fault: Fault) {
        match (state_of(&fault), fault) {
            (Some((aspect, nodes)), _) => self.states.push((start, end, aspect, nodes)),
            (_, Fault::Partition(_, partition)) => self.partitions.push((start, end, partition)),
            _ => {}
        }
    }

    pub(super) fn forget_ended(&mut self, now: Time) {
        self.states.retain(|(_, end, ..)| *end > now);
        self.partitions.retain(|(_, end, _)| *end > now);
        self.targeted.retain(|(_, end, _)| *end > now);
    }

    /// The nodes that are faulty in `aspect` at some time in `start..end`.
    pub(super) fn nodes(&self, aspect: Aspect, start: Time, end: Time) -> NodeSet {
        let states = self.states(start, end).filter(|(other, _)| *other == aspect);
        NodeSet::from_ranges(states.flat_map(|(_, nodes)| nodes.ranges()).copied())
    }

    /// An upper bound on the nodes that faults with a dynamic target make unavailable in `start..end`.
    pub(super) fn targeted_count(&self, start: Time, end: Time) -> u64 {
        self.targeted.iter().filter(|(from, to, _)| *from < end && *to > start).map(|(.., count)| count).sum()
    }

    /// The faulty nodes and the affected aspect, for each fault that overlaps `start..end`.
    pub(super) fn states(&self, start: Time, end: Time) -> impl Iterator<Item = (Aspect, &NodeSet)> {
        let overlaps = move |(from, to, ..): &&(Time, Time, Aspect, NodeSet)| *from < end && *to > start;
        self.states.iter().filter(overlaps).map(|(_, _, aspect, nodes)| (*aspect, nodes))
    }

    /// The partitions that overlap `start..end`.
    pub(super) fn partitions(&self, start: Time, end: Time) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().filter(move |&&(from, to, _)| from < end && to > start).map(|(_, _, partition)| partition)
    }
}

/// The state into which a fault of a triggered pattern puts nodes, if any.
pub(super) fn state_of(fault: &Fault) -> Option<(Aspect, NodeSet)> {
    match fault {
        Fault::Crash(nodes, _) | Fault::Pause(nodes) => Some((Aspect::Presence, nodes.clone())),
        Fault::SlowDisk(nodes, _) => Some((Aspect::DiskSpeed, nodes.clone())),
        _ => None,
    }
}

/// An id above those of all partitions, degradations and dynamic targets among the faults.
pub(super) fn first_free_number(faults: &[ScheduledFault]) -> u32 {
    let highest = |scheduled: &ScheduledFault| match scheduled.fault {
        Fault::Partition(id, _) | Fault::Degrade(id, _) => Some(id),
        _ => scheduled.target.as_ref().map(|target| target.number),
    };
    faults.iter().filter_map(highest).max().map_or(0, |highest| highest + 1)
}

/// Pairs start and end faults into intervals. Faults must be added in time order.
#[derive(Default)]
struct IntervalBuilder<'a> {
    /// The intervals whose end is known.
    closed: ScenarioFaults,
    /// The node states that have not ended yet, with their start times.
    open_states: Vec<(Time, Aspect, NodeSet)>,
    /// The partitions that have not healed yet, with their start times and ids.
    open_partitions: Vec<(Time, u32, &'a Partition)>,
}

impl<'a> IntervalBuilder<'a> {
    fn add(&mut self, scheduled_fault: &'a ScheduledFault) {
        let at = scheduled_fault.at;
        match &scheduled_fault.fault {
            Fault::Partition(id, partition) => self.open_partitions.push((at, *id, partition)),
            Fault::Heal(id) => {
                let healed = self.open_partitions.extract_if(.., |(_, open_id, _)| open_id == id);
                self.closed.partitions.extend(healed.map(|(start, _, partition)| (start, at, partition.clone())));
            }
            Fault::Crash(nodes, _) | Fault::Pause(nodes) | Fault::Leave(nodes) => self.start(at, Aspect::Presence, nodes),
            Fault::Restart(nodes) | Fault::Resume(nodes) => self.end(at, Aspect::Presence, nodes),
            Fault::Join(nodes) => {
                // Nodes that no earlier fault stopped or removed were absent from the start.
                let open_nodes = self.open_states.iter().map(|(_, aspect, nodes)| (aspect, nodes));
                let previous = open_nodes.chain(self.closed.states.iter().map(|(_, _, aspect, nodes)| (aspect, nodes)));
                let nodes_affected_before = previous.filter(|(aspect, _)| **aspect == Aspect::Presence);
                let absent_from_start =
                    nodes_affected_before.fold(nodes.clone(), |absent_from_start, (_, nodes)| absent_from_start.without(nodes));
                self.closed.states.push((Time::ZERO, at, Aspect::Presence, absent_from_start));
                self.end(at, Aspect::Presence, nodes);
            }
            // Factors are in thousandths, so 1000 restores normal speed.
            Fault::Slow(nodes, 1000) => self.end(at, Aspect::HostSpeed, nodes),
            Fault::Slow(nodes, _) => self.start(at, Aspect::HostSpeed, nodes),
            Fault::SlowDisk(nodes, 1000) => self.end(at, Aspect::DiskSpeed, nodes),
            Fault::SlowDisk(nodes, _) => self.start(at, Aspect::DiskSpeed, nodes),
            Fault::FullDisk(nodes) => self.start(at, Aspect::DiskSpace, nodes),
            Fault::RoomOnDisk(nodes) => self.end(at, Aspect::DiskSpace, nodes),
            // The interval lasts until the scenario resets the drift, because the nemesis can only restore the initial drift.
            Fault::Drift(nodes, _) => self.start(at, Aspect::Clock, nodes),
            Fault::Byzantine(nodes, _) => self.start(at, Aspect::Honesty, nodes),
            Fault::Honest(nodes) => self.end(at, Aspect::Honesty, nodes),
            Fault::UsualDrift(nodes) => self.end(at, Aspect::Clock, nodes),
            Fault::Degrade(..) | Fault::Mend(_) | Fault::Corrupt(..) | Fault::Wipe(_) | Fault::ClockJump(..) => {}
        }
    }

    /// Opens an interval in which `nodes` are faulty in `aspect`.
    fn start(&mut self, at: Time, aspect: Aspect, nodes: &NodeSet) {
        self.open_states.push((at, aspect, nodes.clone()));
    }

    /// Closes the open intervals of `nodes` in `aspect`. The intervals of other nodes stay open.
    fn end(&mut self, at: Time, aspect: Aspect, nodes: &NodeSet) {
        for (start, _, open_nodes) in self.open_states.iter_mut().filter(|(_, open_aspect, _)| *open_aspect == aspect) {
            let remaining = open_nodes.without(nodes);
            let ended = open_nodes.without(&remaining);
            *open_nodes = remaining;
            if !ended.is_empty() {
                self.closed.states.push((*start, at, aspect, ended));
            }
        }
        self.open_states.retain(|(_, _, open_nodes)| !open_nodes.is_empty());
    }
}
