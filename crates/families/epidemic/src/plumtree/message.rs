//! The messages, timers, facts and metrics of Plumtree.

use super::id_set::IdRange;
use super::summary::Summary;
use quorate::prelude::*;

/// A value that a client has asked to broadcast.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Entry {
    pub(super) id: UpdateId,
    pub(super) operation: OpId,
    #[wire(value)]
    pub(super) payload: u64,
    /// A Lamport time: above that of all entries that the sender had delivered.
    pub(super) time: u32,
    /// The links that this copy has crossed.
    pub(super) hops: u32,
}

pub(super) const REPAIR_KINDS: &[&str] = &["ask-ids", "ids"];

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    Gossip(Entry),
    #[kind("ihave")]
    Announce(UpdateId),
    /// Makes the link eager, and asks for this entry.
    Graft(UpdateId),
    /// Makes the link lazy.
    Prune,
    #[kind(heartbeat)]
    Heartbeat(Summary),
    /// Follows a heartbeat whose summary differs from the own one.
    #[kind(recovery)]
    AskIds,
    /// All ids that the sender has delivered.
    #[kind(recovery)]
    Ids(Vec<IdRange>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    Graft,
    Heartbeat,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// A node has missed too many heartbeats of a neighbour.
    #[story("took {0} for down")]
    NeighbourDown(NodeId),
    /// A node heard from a neighbour that it took for down, and made their link eager.
    #[story("heard from {0} again")]
    NeighbourUp(NodeId),
}

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Links that a payload crossed until a node other than its sender delivered it.
    #[metric("plumtree.hops")]
    Hops,
}
