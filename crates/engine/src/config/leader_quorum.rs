//! The nodes that a leader needs in order to serve.

use crate::base::id::{NodeId, NodeSet};

/// The nodes that a leader must reach in order to serve. The time in which it reaches too few counts as time without a leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum LeaderQuorum {
    /// The leader must be connected, and reach a majority, or as many nodes as when it announced itself.
    #[default]
    Unknown,
    /// The leader serves however many others are down, as a single server does. A partition can still cut it off.
    NotNeeded,
    /// More than half of the members, the leader included.
    Majority,
    /// This many nodes, the leader included.
    Nodes(u32),
}

/// The nodes that vote, in a protocol that chooses them itself. A leader needs a majority of each set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Voters(pub(crate) Vec<NodeSet>);

impl Voters {
    pub(crate) fn has_quorum(&self, is_reached: impl Fn(NodeId) -> bool) -> bool {
        self.0.iter().all(|set| set.iter().filter(|node| is_reached(*node)).count() as u64 > set.len() / 2)
    }
}
