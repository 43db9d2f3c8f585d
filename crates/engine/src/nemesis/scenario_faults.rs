//! Converts the scenario's own faults into time intervals, so that the random faults of a nemesis can avoid them.

use super::planned_fault::Aspect;
use crate::fault::{Fault, Partition, ScheduledFault};
use crate::id::NodeSet;
use crate::time::Time;

/// The scenario's faults whose times and nodes are known in advance. Each tuple begins with the start and end time.
#[derive(Debug, Default)]
pub(super) struct ScenarioFaults<'a> {
    states: Vec<(Time, Time, Aspect, NodeSet)>,
    partitions: Vec<(Time, Time, &'a Partition)>,
}

/// The end time of a fault that is never repaired.
const FOREVER: Time = Time(u64::MAX);

impl<'a> ScenarioFaults<'a> {
    pub(super) fn new(faults: &'a [ScheduledFault]) -> ScenarioFaults<'a> {
        let mut builder = IntervalBuilder::default();
        for scheduled_fault in faults.iter().filter(|fault| fault.trigger.is_none() && fault.target.is_none()) {
            builder.add(scheduled_fault);
        }
        let IntervalBuilder { closed: mut intervals, open_states, open_partitions } = builder;
        intervals.states.extend(open_states.into_iter().map(|(start, aspect, nodes)| (start, FOREVER, aspect, nodes)));
        intervals.partitions.extend(open_partitions.into_iter().map(|(start, _, partition)| (start, FOREVER, partition)));
        intervals
    }

    /// The faulty nodes and the affected aspect, for each fault that overlaps `start..end`.
    pub(super) fn states(&self, start: Time, end: Time) -> impl Iterator<Item = (Aspect, &NodeSet)> {
        let overlaps = move |(from, to, ..): &&(Time, Time, Aspect, NodeSet)| *from < end && *to > start;
        self.states.iter().filter(overlaps).map(|(_, _, aspect, nodes)| (*aspect, nodes))
    }

    /// The partitions that overlap `start..end`.
    pub(super) fn partitions(&self, start: Time, end: Time) -> impl Iterator<Item = &'a Partition> {
        self.partitions.iter().filter(move |&&(from, to, _)| from < end && to > start).map(|&(_, _, partition)| partition)
    }
}

/// Pairs start and end faults into intervals. Faults must be added in time order.
#[derive(Default)]
struct IntervalBuilder<'a> {
    /// The intervals whose end is known.
    closed: ScenarioFaults<'a>,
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
                self.closed.partitions.extend(healed.map(|(start, _, partition)| (start, at, partition)));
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
