//! The faults that a nemesis (a generator of random faults) has planned, before `admission` decides which of them happen.

use super::Absence;
use super::partitions::PlannedPartition;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::fault::{Behaviour, Degradation};

/// A fault that happens unless `admission` rejects it.
#[derive(Clone, Debug)]
pub(super) struct PlannedFault {
    pub(super) start: Time,
    /// Equal to `start` for instantaneous faults.
    pub(super) end: Time,
    /// The id of the `FaultKind` that planned the fault.
    pub(super) kind: u32,
    /// The position among the faults of this kind, in order of start time.
    pub(super) index_in_kind: u32,
    /// How many faults back this fault's series began, such as the failures of one flapping link; 0 for the first. All faults of
    /// a series share one dynamic target (a node that is looked up during the run, such as the leader).
    pub(super) repetition: u32,
    pub(super) effect: FaultEffect,
}

#[derive(Clone, Debug)]
pub(super) enum FaultEffect {
    /// Puts nodes into a state for the fault's duration. With `atomic`, the unavailability limit admits all nodes or none.
    SetState { state: NodeState, nodes: Vec<NodeId>, atomic: bool },
    /// Partitions the network for the duration of the fault.
    Partition(PlannedPartition),
    /// Degrades links for the duration of the fault.
    Degrade(Degradation),
    /// Damages disks at the start.
    DamageDisks(DiskDamage, Vec<NodeId>),
    /// Moves wall clocks by an offset in ns at the start, and with `jumps_back` moves them back at the end.
    JumpClocks { by_ns: Vec<(NodeId, i64)>, jumps_back: bool },
    /// Applies the inner effect to the node that last reported the named fact. Node ids in that effect are offsets from that node
    /// (see [`DynamicTarget::members`](crate::fault::DynamicTarget::members)).
    OnDynamicTarget(&'static str, Box<FaultEffect>),
}

impl FaultEffect {
    /// A non-atomic [`FaultEffect::SetState`]: admission may drop some nodes and keep the rest.
    pub(super) fn set_state(state: NodeState, nodes: Vec<NodeId>) -> FaultEffect {
        FaultEffect::SetState { state, nodes, atomic: false }
    }
}

/// An abnormal state of a node. Slowdowns are in thousandths, and drift is in parts per billion.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum NodeState {
    Unavailable(Absence),
    Slow(u32),
    SlowDisk(u32),
    FullDisk,
    Drift(i64),
    Byzantine(Behaviour),
}

/// The property of a node that a [`NodeState`] changes. A node has at most one state per aspect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Aspect {
    /// Whether the node runs at all.
    Presence,
    HostSpeed,
    DiskSpeed,
    DiskSpace,
    Clock,
    /// Whether the node is byzantine.
    Honesty,
}

impl NodeState {
    pub(super) fn aspect(&self) -> Aspect {
        match self {
            NodeState::Unavailable(_) => Aspect::Presence,
            NodeState::Slow(_) => Aspect::HostSpeed,
            NodeState::SlowDisk(_) => Aspect::DiskSpeed,
            NodeState::FullDisk => Aspect::DiskSpace,
            NodeState::Drift(_) => Aspect::Clock,
            NodeState::Byzantine(_) => Aspect::Honesty,
        }
    }
}

impl Aspect {
    /// Whether a fault in this aspect makes the node count as unavailable.
    pub(super) fn affects_availability(self) -> bool {
        matches!(self, Aspect::Presence | Aspect::Honesty)
    }
}

/// Damage to a disk: a number of flipped bits, or the loss of all records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DiskDamage {
    Corrupt(u32),
    Wiped,
}
