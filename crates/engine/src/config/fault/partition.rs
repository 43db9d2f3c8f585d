//! Network partitions, and the test of whether a partition blocks a message.

use super::format_set;
use crate::base::id::{NodeId, NodeSet};
use std::fmt;

/// A set of node pairs that cannot communicate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Partition {
    /// Nodes can communicate if they share a group. A node in two groups reaches both; a node in no group is unaffected.
    Groups(Vec<NodeSet>),
    /// Messages from the first set to the second are lost; the other direction works.
    OneWay(NodeSet, NodeSet),
}

impl Partition {
    /// The number of bits that [`Partition::containing_sets`] uses.
    pub(crate) fn set_count(&self) -> usize {
        match self {
            Partition::Groups(groups) => groups.len(),
            Partition::OneWay(..) => 2,
        }
    }

    /// The groups, or the senders followed by the receivers. Set `i` corresponds to bit `i` of [`Partition::containing_sets`].
    pub fn sets(&self) -> Vec<&NodeSet> {
        match self {
            Partition::Groups(groups) => groups.iter().collect(),
            Partition::OneWay(from, to) => vec![from, to],
        }
    }

    /// A bit mask of the sets in [`Partition::sets`] that contain the node.
    pub fn containing_sets(&self, node: NodeId) -> u64 {
        let set_bit = |bit: usize, set: &NodeSet| u64::from(set.contains(node)) << bit;
        match self {
            Partition::Groups(groups) => groups.iter().enumerate().fold(0, |bits, (index, set)| bits | set_bit(index, set)),
            Partition::OneWay(from, to) => set_bit(0, from) | set_bit(1, to),
        }
    }

    /// Whether at least two sides have nodes. A side may be empty if its nodes are looked up during the run.
    pub(crate) fn has_two_sides(&self) -> bool {
        match self {
            Partition::Groups(groups) => groups.iter().filter(|group| !group.is_empty()).count() > 1,
            Partition::OneWay(from, to) => !from.is_empty() && !to.is_empty(),
        }
    }

    /// Whether the partition drops the messages from one node to another.
    pub fn separates(&self, from: NodeId, to: NodeId) -> bool {
        self.blocks(self.containing_sets(from), self.containing_sets(to))
    }

    /// Whether the partition drops a message. The arguments are the [`Partition::containing_sets`] masks of sender and receiver.
    pub fn blocks(&self, sender_sets: u64, receiver_sets: u64) -> bool {
        match self {
            Partition::Groups(_) => sender_sets != 0 && receiver_sets != 0 && sender_sets & receiver_sets == 0,
            Partition::OneWay(..) => sender_sets & 1 != 0 && receiver_sets & 2 != 0,
        }
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Partition::Groups(groups) => {
                let sides: Vec<String> = groups.iter().map(|group| format_set(group, f)).collect();
                write!(f, "partition {}", sides.join(" | "))
            }
            Partition::OneWay(from, to) => write!(f, "one-way partition {} -/-> {}", format_set(from, f), format_set(to, f)),
        }
    }
}
