//! Admission control for a nemesis (a generator of random faults): drops or shrinks planned faults that conflict with earlier
//! faults, with the scenario's own faults, or with the limit on unavailable nodes. Admission uses no randomness.
//!
//! A *dynamic target* is a node that is looked up only when the fault starts, such as the current leader.

use super::NemesisContext;
use super::partitions::PlannedPartition;
use super::planned_fault::{Aspect, DiskDamage, FaultEffect, NodeState, PlannedFault};
use super::scenario_faults::{ScenarioFaults, state_of};
use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::fault::{Degradation, Fault, Partition};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

#[derive(Debug)]
pub(super) struct AdmittedFault {
    pub(super) start: Time,
    pub(super) end: Time,
    /// The id of the fault kind that planned this fault.
    pub(super) kind: u32,
    pub(super) index_in_kind: u32,
    /// See [`PlannedFault::repetition`].
    pub(super) repetition: u32,
    pub(super) effect: AdmittedEffect,
}

/// What an admitted fault does: see [`FaultEffect`].
#[derive(Debug)]
pub(super) enum AdmittedEffect {
    SetState(NodeState, Vec<NodeId>),
    Partition(Partition),
    Degrade(Degradation),
    DamageDisks(DiskDamage, Vec<NodeId>),
    /// The offset of each clock in ns, and whether the clocks jump back at the end.
    JumpClocks(Vec<(NodeId, i64)>, bool),
    /// An effect on the node that last stated the named fact.
    OnDynamicTarget(&'static str, Box<AdmittedEffect>),
}

/// Returns the admitted faults. Both the input and the result are sorted by start time.
///
/// `known` has the faults to avoid, each with the moment after which it replaces the entry before. An admitted fault that
/// conflicts with a new entry ends at that moment.
pub(super) fn admit_faults(
    faults: Vec<PlannedFault>,
    context: &NemesisContext<'_>,
    known: &[(Time, ScenarioFaults)],
    max_unavailable: Option<u32>,
) -> Vec<AdmittedFault> {
    let mut faults = faults.into_iter().peekable();
    let mut admitted: Vec<AdmittedFault> = Vec::new();
    for (index, (moment, scenario)) in known.iter().enumerate() {
        let mut admission = Admission::new(scenario, (context.node_count, context.has_clients), max_unavailable);
        for fault in admitted.iter_mut().filter(|fault| fault.end > *moment) {
            if !admission.readmit(*moment, fault.end, fault.kind, &fault.effect) {
                fault.end = (*moment).max(fault.start + 1);
            }
        }
        while let Some(planned) = faults.next_if(|planned| known.get(index + 1).is_none_or(|(next, _)| planned.start <= *next)) {
            admission.expire(planned.start);
            let PlannedFault { start, end, kind, index_in_kind, repetition, effect } = planned;
            let effect = admission.admit(start, end, kind, effect);
            admitted.extend(effect.map(|effect| AdmittedFault { start, end, kind, index_in_kind, repetition, effect }));
        }
    }
    admitted
}

/// Whether a fault of a triggered pattern, with its start and end, may join the `known` faults as a whole. `cluster` is the number
/// of nodes, and whether there are clients.
pub(super) fn admits(
    known: &ScenarioFaults,
    cluster: (u32, bool),
    max_unavailable: Option<u32>,
    (start, end, fault): &(Time, Time, Fault),
) -> bool {
    let mut admission = Admission::new(known, cluster, max_unavailable);
    match (state_of(fault), fault) {
        (Some((aspect, nodes)), _) => {
            let admitted = admission.claim(*start, *end, 0, aspect, nodes.iter().collect(), true);
            !admitted.is_empty() && admitted.len() as u64 == nodes.len()
        }
        (_, Fault::Partition(_, partition)) => admission.has_room_for(*start, *end, partition),
        _ => true,
    }
}

/// Tracks the admitted faults that are still active.
struct Admission<'a> {
    node_count: u32,
    has_clients: bool,
    max_unavailable: Option<u64>,
    scenario: &'a ScenarioFaults,
    /// A min-heap of active node states as (end time, fault kind, node, whether the state makes the node unavailable).
    expiries: BinaryHeap<Reverse<(Time, u32, NodeId, bool)>>,
    /// The (fault kind, node) pairs with an active fault. A kind affects each node at most once at a time.
    claimed: ChunkSet<(u32, NodeId)>,
    /// How many faults currently make each node unavailable.
    unavailable: ChunkMap<NodeId, u32>,
    /// The active partitions with their end times.
    partitions: Vec<(Time, Partition)>,
    /// For each active fault with a dynamic target: its end time, and the maximum number of nodes that it can make unavailable.
    dynamic_reservations: Vec<(Time, u64)>,
}

impl Admission<'_> {
    fn new(scenario: &ScenarioFaults, (node_count, has_clients): (u32, bool), max_unavailable: Option<u32>) -> Admission<'_> {
        Admission {
            node_count,
            has_clients,
            max_unavailable: max_unavailable.map(u64::from),
            scenario,
            expiries: BinaryHeap::new(),
            claimed: ChunkSet::new(),
            unavailable: ChunkMap::new(),
            partitions: Vec::new(),
            dynamic_reservations: Vec::new(),
        }
    }

    /// Forgets the faults that end at or before `now`.
    fn expire(&mut self, now: Time) {
        while let Some(Reverse((end, kind, node, makes_unavailable))) = self.expiries.pop() {
            if end > now {
                self.expiries.push(Reverse((end, kind, node, makes_unavailable)));
                break;
            }
            self.claimed.remove(&(kind, node));
            if makes_unavailable {
                self.release(node);
            }
        }
        self.partitions.retain(|(end, _)| *end > now);
        self.dynamic_reservations.retain(|(end, _)| *end > now);
    }

    fn release(&mut self, node: NodeId) {
        let count = self.unavailable.get_mut(&node).expect("only an unavailable node can be released");
        *count -= 1;
        if *count == 0 {
            self.unavailable.remove(&node);
        }
    }

    /// Admits a fault or the part of it that can happen; `None` if nothing remains.
    fn admit(&mut self, start: Time, end: Time, kind: u32, effect: FaultEffect) -> Option<AdmittedEffect> {
        match effect {
            FaultEffect::SetState { state, nodes, atomic } => {
                let nodes = self.claim(start, end, kind, state.aspect(), nodes, atomic);
                (!nodes.is_empty()).then_some(AdmittedEffect::SetState(state, nodes))
            }
            FaultEffect::Partition(planned) => self.admit_partition(start, end, &planned).map(AdmittedEffect::Partition),
            FaultEffect::Degrade(degradation) => Some(AdmittedEffect::Degrade(degradation)),
            FaultEffect::DamageDisks(damage, nodes) => Some(AdmittedEffect::DamageDisks(damage, nodes)),
            FaultEffect::JumpClocks { by_ns, jumps_back } => Some(AdmittedEffect::JumpClocks(by_ns, jumps_back)),
            FaultEffect::OnDynamicTarget(fact, effect) => {
                let effect = self.admit_dynamic(start, end, kind, *effect)?;
                Some(AdmittedEffect::OnDynamicTarget(fact, Box::new(effect)))
            }
        }
    }

    /// Admits the rest of a fault that has begun, if all of it fits.
    fn readmit(&mut self, now: Time, end: Time, kind: u32, effect: &AdmittedEffect) -> bool {
        match effect {
            AdmittedEffect::SetState(state, nodes) => self.claim(now, end, kind, state.aspect(), nodes.clone(), true) == *nodes,
            AdmittedEffect::Partition(partition) => {
                let has_room = self.has_room_for(now, end, partition);
                self.partitions.extend(has_room.then(|| (end, partition.clone())));
                has_room
            }
            AdmittedEffect::OnDynamicTarget(_, effect) => match &**effect {
                AdmittedEffect::SetState(state, nodes) if state.aspect().affects_availability() => {
                    self.reserve_dynamic(now, end, nodes.len() as u64)
                }
                AdmittedEffect::Partition(partition) => self.reserve_dynamic(now, end, count_isolated(partition)),
                _ => true,
            },
            AdmittedEffect::Degrade(_) | AdmittedEffect::DamageDisks(..) | AdmittedEffect::JumpClocks(..) => true,
        }
    }

    /// Admits a fault with a dynamic target. The target is not known yet, so the unavailability limit assumes the worst case.
    fn admit_dynamic(&mut self, start: Time, end: Time, kind: u32, effect: FaultEffect) -> Option<AdmittedEffect> {
        match effect {
            FaultEffect::SetState { state, nodes, .. } => {
                let is_admitted = !state.aspect().affects_availability() || self.reserve_dynamic(start, end, nodes.len() as u64);
                is_admitted.then_some(AdmittedEffect::SetState(state, nodes))
            }
            FaultEffect::Partition(planned) => {
                let partition = planned.partition(self.node_count, self.unavailability_budget(start, end))?;
                self.reserve_dynamic(start, end, count_isolated(&partition)).then_some(AdmittedEffect::Partition(partition))
            }
            effect => self.admit(start, end, kind, effect),
        }
    }

    /// Claims and returns as many unclaimed `nodes` as the unavailability limit allows. With `atomic`, claims all or none.
    fn claim(&mut self, start: Time, end: Time, kind: u32, aspect: Aspect, nodes: Vec<NodeId>, atomic: bool) -> Vec<NodeId> {
        let scenario_nodes = self.scenario.nodes(aspect, start, end);
        let is_free = |node: &NodeId| !self.claimed.contains(&(kind, *node)) && !scenario_nodes.contains(*node);
        let free_nodes: Vec<NodeId> = nodes.into_iter().filter(is_free).collect();
        let makes_unavailable = aspect.affects_availability();
        let mut admitted = Vec::with_capacity(free_nodes.len());
        for &node in &free_nodes {
            if makes_unavailable {
                *self.unavailable.entry(node).or_insert(0) += 1;
                // With `atomic`, the limit is checked once, after the loop.
                if !atomic && self.exceeds_limit(start, end, None) {
                    self.release(node);
                    continue;
                }
            }
            admitted.push(node);
        }
        if atomic && makes_unavailable && self.exceeds_limit(start, end, None) {
            admitted.drain(..).for_each(|node| self.release(node));
        }
        for &node in &admitted {
            self.claimed.insert((kind, node));
            self.expiries.push(Reverse((end, kind, node, makes_unavailable)));
        }
        admitted
    }

    /// Counts `node_count` unknown nodes as unavailable until `end`. Returns `false` if that would exceed the limit.
    fn reserve_dynamic(&mut self, start: Time, end: Time, node_count: u64) -> bool {
        self.dynamic_reservations.push((end, node_count));
        let is_admitted = !self.exceeds_limit(start, end, None);
        if !is_admitted {
            self.dynamic_reservations.pop();
        }
        is_admitted
    }

    /// How many more nodes may become unavailable.
    fn unavailability_budget(&self, start: Time, end: Time) -> u64 {
        self.max_unavailable.map_or(u64::MAX, |max| max.saturating_sub(self.count_unavailable(start, end, None)))
    }

    /// Admits a partition, shrinking its isolated side if the limit requires it.
    fn admit_partition(&mut self, start: Time, end: Time, planned_partition: &PlannedPartition) -> Option<Partition> {
        let partition = planned_partition.partition(self.node_count, self.unavailability_budget(start, end))?;
        if !self.has_room_for(start, end, &partition) {
            return None;
        }
        self.partitions.push((end, partition.clone()));
        Some(partition)
    }

    fn has_room_for(&self, start: Time, end: Time, partition: &Partition) -> bool {
        !self.exceeds_limit(start, end, Some(partition)) && !self.has_too_many_classes(start, end, partition)
    }

    /// Whether too many nodes could be unavailable at once during the interval, if `extra_partition` were admitted too.
    fn exceeds_limit(&self, start: Time, end: Time, extra_partition: Option<&Partition>) -> bool {
        self.max_unavailable.is_some_and(|max| self.count_unavailable(start, end, extra_partition) > max)
    }

    /// All known partitions that overlap with the interval, and `extra_partition`.
    fn partitions_during<'b>(&'b self, start: Time, end: Time, extra_partition: Option<&'b Partition>) -> Vec<&'b Partition> {
        let admitted = self.partitions.iter().map(|(_, partition)| partition);
        admitted.chain(self.scenario.partitions(start, end)).chain(extra_partition).collect()
    }

    /// An upper bound on the number of simultaneously unavailable nodes. Assumes that all known faults in the interval and
    /// `extra_partition` overlap.
    fn count_unavailable(&self, start: Time, end: Time, extra_partition: Option<&Partition>) -> u64 {
        let unavailable_states = self.scenario.states(start, end).filter(|(aspect, _)| aspect.affects_availability());
        let scenario_nodes = NodeSet::from_ranges(unavailable_states.flat_map(|(_, nodes)| nodes.ranges()).copied());
        let partitions = self.partitions_during(start, end, extra_partition);
        let node_count = u64::from(self.node_count);
        let is_available = |node| !scenario_nodes.contains(node) && !self.unavailable.contains_key(&node);
        let available_count = if partitions.is_empty() {
            let other_unavailable = self.unavailable.keys().filter(|node| !scenario_nodes.contains(**node));
            node_count - scenario_nodes.len() - other_unavailable.count() as u64
        } else {
            count_reachable(self.node_count, &partitions, is_available)
        };
        let reserved_count: u64 = self.dynamic_reservations.iter().map(|(_, nodes)| nodes).sum();
        node_count - available_count + reserved_count + self.scenario.targeted_count(start, end)
    }

    /// Whether the partition would create more classes (see [`group_by_sides`]) than random faults may.
    fn has_too_many_classes(&self, start: Time, end: Time, extra_partition: &Partition) -> bool {
        // One below the engine's limit. Another value would change the faults of a seed.
        const CLASSES_MAX: usize = 64;
        if (self.node_count as usize) < CLASSES_MAX {
            return false;
        }
        let partitions = self.partitions_during(start, end, Some(extra_partition));
        let mut classes = group_by_sides(self.node_count, &partitions);
        if self.has_clients {
            classes.entry(vec![0; partitions.len()]).or_default();
        }
        classes.len() > CLASSES_MAX
    }
}

/// The maximum number of nodes that the partition can isolate for any dynamic target: the size of the smallest side, not
/// counting nodes that are on several sides.
pub(super) fn count_isolated(partition: &Partition) -> u64 {
    let sets = partition.sets();
    let exclusive_size = |side: usize| {
        let others = sets.iter().enumerate().filter(|(other, _)| *other != side).flat_map(|(_, set)| set.ranges()).copied();
        sets[side].without(&NodeSet::from_ranges(others)).len()
    };
    (0..sets.len()).map(exclusive_size).min().unwrap_or(0)
}

/// Groups the nodes into classes: nodes of one class are on the same sides of every partition. The key holds one
/// [`Partition::containing_sets`] mask per partition.
fn group_by_sides(node_count: u32, partitions: &[&Partition]) -> ChunkMap<Vec<u64>, Vec<NodeId>> {
    let mut classes: ChunkMap<Vec<u64>, Vec<NodeId>> = ChunkMap::new();
    for node in (0..node_count).map(NodeId) {
        classes.entry(partitions.iter().map(|partition| partition.containing_sets(node)).collect()).or_default().push(node);
    }
    classes
}

/// The size of the largest group of available nodes that one of them can reach in both directions, including that node itself.
fn count_reachable(node_count: u32, partitions: &[&Partition], is_available: impl Fn(NodeId) -> bool) -> u64 {
    let count = |nodes: Vec<NodeId>| nodes.into_iter().filter(|node| is_available(*node)).count() as u64;
    let counts: Vec<_> = group_by_sides(node_count, partitions).into_iter().map(|(class, nodes)| (class, count(nodes))).collect();
    let can_communicate = |one: &[u64], other: &[u64]| {
        let mut sides = partitions.iter().zip(one.iter().zip(other));
        sides.all(|(partition, (&one, &other))| !partition.blocks(one, other) && !partition.blocks(other, one))
    };
    let count_reachable_from = |class: &[u64]| {
        let other_counts =
            counts.iter().filter(|(other, _)| other != class && can_communicate(class, other)).map(|(_, count)| count);
        let own_count = counts.iter().find(|(other, _)| other == class).map_or(0, |(_, count)| *count);
        // A one-way partition can separate nodes of the same class, in which case a node reaches only itself.
        other_counts.sum::<u64>() + if can_communicate(class, class) { own_count } else { own_count.min(1) }
    };
    counts.iter().filter(|(_, count)| *count > 0).map(|(class, _)| count_reachable_from(class)).max().unwrap_or(0)
}
