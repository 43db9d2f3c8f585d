//! The last step of a nemesis: turns admitted fault intervals into the scheduled faults that start and end them, such as a crash
//! and a restart. If intervals overlap on a node, the most severe state applies, and the latest start breaks ties. At equal
//! times, ends come before starts.

use super::admission::{AdmittedEffect, AdmittedFault};
use super::planned_fault::{Aspect, DiskDamage, NodeState};
use super::{Absence, FAULT_KINDS_MAX, NemesisContext};
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::random::{Purpose, RandomStreams, StreamKey};
use crate::base::time::Time;
use crate::config::clock_draws::configured_drift;
use crate::config::fault::{DynamicTarget, Fault, ScheduledFault, TargetSelector};

/// Returns the scheduled faults in order of time.
pub(super) fn build(intervals: &[AdmittedFault], context: &NemesisContext<'_>, seed: u64) -> Vec<ScheduledFault> {
    let starts = intervals.iter().enumerate().map(|(index, interval)| (interval.start, Boundary::Start, index));
    // Instantaneous faults have no end.
    let lasting = intervals.iter().enumerate().filter(|(_, interval)| interval.end > interval.start);
    let ends = lasting.map(|(index, interval)| (interval.end, Boundary::End, index));
    let mut boundaries: Vec<(Time, Boundary, usize)> = starts.chain(ends).collect();
    boundaries.sort_unstable();
    let clock_key = RandomStreams::from_seed(seed).stream(Purpose::Clock);
    let mut builder = TimelineBuilder { intervals, context, clock_key, active: ChunkMap::new(), faults: Vec::new() };
    for simultaneous in boundaries.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)) {
        let (at, boundary, _) = simultaneous[0];
        builder.add_boundaries(at, boundary, simultaneous.iter().map(|(.., index)| *index));
    }
    builder.faults
}

/// The start or end of an interval. `End` is declared first so that ends sort before simultaneous starts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Boundary {
    End,
    Start,
}

struct TimelineBuilder<'a> {
    intervals: &'a [AdmittedFault],
    context: &'a NemesisContext<'a>,
    /// The random stream that determines each node's initial drift.
    clock_key: StreamKey,
    /// The indices of the intervals that currently affect each aspect of each node, in order of start.
    active: ChunkMap<(Aspect, NodeId), Vec<usize>>,
    faults: Vec<ScheduledFault>,
}

impl<'a> TimelineBuilder<'a> {
    /// Adds the faults for all intervals that start, or all that end, at one point in time.
    fn add_boundaries(&mut self, at: Time, boundary: Boundary, intervals: impl Iterator<Item = usize>) {
        let mut previous_states: ChunkMap<(Aspect, NodeId), Option<&'a NodeState>> = ChunkMap::new();
        for index in intervals {
            let interval = &self.intervals[index];
            let AdmittedEffect::SetState(state, nodes) = &interval.effect else {
                self.add_independent_faults(at, boundary, interval);
                continue;
            };
            for &node in nodes {
                let key = (state.aspect(), node);
                let previous = self.effective_state(key);
                previous_states.entry(key).or_insert(previous);
                let active_intervals = self.active.entry(key).or_default();
                match boundary {
                    Boundary::Start => active_intervals.push(index),
                    Boundary::End => active_intervals.retain(|other| *other != index),
                }
            }
        }
        let (mut ends, mut starts) = (Vec::new(), Vec::new());
        for (key, old_state) in previous_states {
            let (end, start) = self.transition(key.1, old_state, self.effective_state(key));
            merge_node_into(&mut ends, end, key.1);
            merge_node_into(&mut starts, start, key.1);
            if self.active[&key].is_empty() {
                self.active.remove(&key);
            }
        }
        let changes = ends.into_iter().chain(starts);
        self.faults.extend(changes.map(|(fault, nodes)| ScheduledFault::new(at, with_nodes(fault, &nodes))));
    }

    /// The most severe active state of one aspect of a node.
    fn effective_state(&self, key: (Aspect, NodeId)) -> Option<&'a NodeState> {
        let states = self.active.get(&key)?.iter().filter_map(|&index| match &self.intervals[index].effect {
            AdmittedEffect::SetState(state, _) => Some(state),
            _ => None,
        });
        // On ties, `max_by_key` returns the last state, which started most recently.
        states.max_by_key(|state| severity(state))
    }

    /// Returns the fault that ends a node's `old` state and the fault that starts its `new` state, each only if needed.
    fn transition(&self, node: NodeId, old: Option<&NodeState>, new: Option<&NodeState>) -> (Option<Fault>, Option<Fault>) {
        let severity_of = |state: Option<&NodeState>| state.map_or(0, severity);
        match (old, new) {
            (Some(NodeState::Unavailable(_)), _) | (_, Some(NodeState::Unavailable(_)))
                if severity_of(old) == severity_of(new) =>
            {
                (None, None)
            }
            (Some(NodeState::Unavailable(absence)), _) if severity_of(new) < severity_of(old) => {
                (Some(recovery_fault(*absence)), new.map(start_fault))
            }
            _ if old == new => (None, None),
            // The new state overrides the old state without an end fault: a crash ends a pause, and leaving ends both.
            (_, Some(new)) => (None, Some(start_fault(new))),
            (old, None) => (old.map(|old| self.restoring_fault(old, node)), None),
        }
    }

    /// The fault that ends a state on a specific node. For drift, the fault sets the node's initial drift explicitly.
    fn restoring_fault(&self, state: &NodeState, node: NodeId) -> Fault {
        match state {
            NodeState::Drift(_) => Fault::Drift(NodeSet::default(), configured_drift(self.context.clocks, self.clock_key, node)),
            state => end_fault(state),
        }
    }

    /// Adds the faults for an interval that cannot conflict with others, such as a partition.
    fn add_independent_faults(&mut self, at: Time, boundary: Boundary, interval: &AdmittedFault) {
        let (effect, target_fact) = match &interval.effect {
            AdmittedEffect::OnDynamicTarget(fact, effect) => (&**effect, Some(*fact)),
            effect => (effect, None),
        };
        // The id must be unique and must not change when other kinds are added. Repetitions of a fault with a dynamic target
        // reuse the first fault's id, and therefore its target.
        let fault_index = interval.index_in_kind - if target_fact.is_some() { interval.repetition } else { 0 };
        let index = u64::from(fault_index) * u64::from(FAULT_KINDS_MAX) + u64::from(interval.kind);
        let id =
            u32::try_from(u64::from(self.context.first_number) + index).expect("a nemesis plans fewer than 16 million faults");
        for mut fault in faults_for_effect(effect, id, boundary) {
            let target = target_fact.map(|fact| {
                let members = fault.sets_mut().into_iter().map(std::mem::take).collect();
                DynamicTarget { selector: TargetSelector::LastToState(fact), number: id, members }
            });
            self.faults.push(ScheduledFault { at, trigger: None, target, fault });
        }
    }
}

/// Adds `node` to the entry for an equal fault, or appends a new entry, so that one fault covers many nodes.
fn merge_node_into(faults: &mut Vec<(Fault, Vec<NodeId>)>, fault: Option<Fault>, node: NodeId) {
    let Some(fault) = fault else { return };
    match faults.iter_mut().find(|(other, _)| *other == fault) {
        Some((_, nodes)) => nodes.push(node),
        None => faults.push((fault, vec![node])),
    }
}

fn with_nodes(mut fault: Fault, nodes: &[NodeId]) -> Fault {
    *fault.affected_nodes_mut().expect("a fault that changes a node's state has a node set") = nodes.iter().copied().collect();
    fault
}

/// The faults that start or end an effect. `id` pairs a partition or degradation with the fault that ends it.
fn faults_for_effect(effect: &AdmittedEffect, id: u32, boundary: Boundary) -> Vec<Fault> {
    let no_nodes = NodeSet::default();
    match (effect, boundary) {
        (AdmittedEffect::OnDynamicTarget(..), _) => unreachable!("dynamic targets are not nested"),
        (AdmittedEffect::SetState(state, nodes), Boundary::Start) => vec![with_nodes(start_fault(state), nodes)],
        (AdmittedEffect::SetState(state, nodes), Boundary::End) => vec![with_nodes(end_fault(state), nodes)],
        (AdmittedEffect::Partition(partition), Boundary::Start) => vec![Fault::Partition(id, partition.clone())],
        (AdmittedEffect::Partition(_), Boundary::End) => vec![Fault::Heal(id)],
        (AdmittedEffect::Degrade(degradation), Boundary::Start) => vec![Fault::Degrade(id, degradation.clone())],
        (AdmittedEffect::Degrade(_), Boundary::End) => vec![Fault::Mend(id)],
        (AdmittedEffect::DamageDisks(DiskDamage::Corrupt(bits), nodes), _) => {
            vec![with_nodes(Fault::Corrupt(no_nodes, *bits), nodes)]
        }
        (AdmittedEffect::DamageDisks(DiskDamage::Wiped, nodes), _) => vec![with_nodes(Fault::Wipe(no_nodes), nodes)],
        (AdmittedEffect::JumpClocks(jumps, _), Boundary::Start) => {
            jumps.iter().map(|&(node, by_ns)| Fault::ClockJump(NodeSet::one(node), by_ns)).collect()
        }
        (AdmittedEffect::JumpClocks(jumps, jumps_back), Boundary::End) => {
            let jumps = jumps.iter().filter(|_| *jumps_back);
            jumps.map(|&(node, by_ns)| Fault::ClockJump(NodeSet::one(node), -by_ns)).collect()
        }
    }
}

/// If a node is unavailable for several reasons, the most severe applies. All other states are equally severe.
fn severity(state: &NodeState) -> u8 {
    match state {
        NodeState::Unavailable(Absence::Left) => 3,
        NodeState::Unavailable(Absence::Crashed(_)) => 2,
        _ => 1,
    }
}

/// The fault that starts a state, without its nodes.
fn start_fault(state: &NodeState) -> Fault {
    let no_nodes = NodeSet::default();
    match state {
        NodeState::Unavailable(Absence::Paused) => Fault::Pause(no_nodes),
        NodeState::Unavailable(Absence::Crashed(tail)) => Fault::Crash(no_nodes, *tail),
        NodeState::Unavailable(Absence::Left) => Fault::Leave(no_nodes),
        NodeState::Slow(factor) => Fault::Slow(no_nodes, *factor),
        NodeState::SlowDisk(factor) => Fault::SlowDisk(no_nodes, *factor),
        NodeState::FullDisk => Fault::FullDisk(no_nodes),
        NodeState::Drift(ppb) => Fault::Drift(no_nodes, *ppb),
        NodeState::Byzantine(behaviour) => Fault::Byzantine(no_nodes, behaviour.clone()),
    }
}

/// The fault that ends a state, without its nodes.
fn end_fault(state: &NodeState) -> Fault {
    let no_nodes = NodeSet::default();
    match state {
        NodeState::Unavailable(absence) => recovery_fault(*absence),
        NodeState::Slow(_) => Fault::Slow(no_nodes, 1000),
        NodeState::SlowDisk(_) => Fault::SlowDisk(no_nodes, 1000),
        NodeState::FullDisk => Fault::RoomOnDisk(no_nodes),
        NodeState::Drift(_) => Fault::UsualDrift(no_nodes),
        NodeState::Byzantine(_) => Fault::Honest(no_nodes),
    }
}

fn recovery_fault(absence: Absence) -> Fault {
    let no_nodes = NodeSet::default();
    match absence {
        Absence::Paused => Fault::Resume(no_nodes),
        Absence::Crashed(_) => Fault::Restart(no_nodes),
        Absence::Left => Fault::Join(no_nodes),
    }
}
