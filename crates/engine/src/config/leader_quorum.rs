//! The nodes that a leader needs in order to serve.

use crate::base::id::{NodeId, NodeSet};

/// The nodes that a leader must reach in order to serve. The time in which it reaches too few counts as time without a leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum LeaderQuorum {
    /// `failover.leader` then assumes a majority, and the metrics `leader.*` ignore followers that are down.
    #[default]
    Unknown,
    /// The leader serves however many others are down, as a single server does. A partition can still cut it off.
    NotNeeded,
    /// More than half of the members, the leader included.
    Majority,
    /// This many nodes, the leader included.
    Nodes(u32),
}

impl LeaderQuorum {
    /// `None` if the protocol declares no quorum.
    pub(crate) fn size(self, member_count: u32) -> Option<u32> {
        match self {
            LeaderQuorum::Unknown | LeaderQuorum::NotNeeded => None,
            LeaderQuorum::Majority => Some(member_count / 2 + 1),
            LeaderQuorum::Nodes(count) => Some(count),
        }
    }
}

/// The nodes that vote, in a protocol that chooses them itself. A leader needs a majority of each set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Voters(pub(crate) Vec<NodeSet>);

impl Voters {
    pub(crate) fn has_quorum(&self, is_reached: impl Fn(NodeId) -> bool) -> bool {
        self.0.iter().all(|set| set.iter().filter(|node| is_reached(*node)).count() as u64 > set.len() / 2)
    }
}
