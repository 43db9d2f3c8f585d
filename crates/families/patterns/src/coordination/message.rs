//! Messages, log records and the timer of the coordination patterns, which spread an update to all nodes and confirm delivery.
//! A *holder* is a node that has the update on disk.

use super::node_bit_set::NodeBitSet;
use quorate::prelude::*;

/// An update, which adds `amount` to the counter at `key`. The client's operation id identifies the update at all nodes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct CounterUpdate {
    pub operation: OpId,
    pub key: u32,
    pub amount: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// An update, which the receiver must acknowledge. In a tree, the receiver first forwards the update to its other neighbours,
    /// and waits for their acknowledgements. Reports count this message as `tell`, and its retransmissions as `tell-again`.
    #[kind("tell")]
    #[kind("tell-again", retry, is_retry: true)]
    Update {
        update: CounterUpdate,
        #[wire(skip)]
        is_retry: bool,
    },
    /// Reports that the nodes in `holders` have the update of `operation`.
    #[kind("ack")]
    #[kind("ack-again", retry, is_retry: true)]
    Ack {
        operation: OpId,
        holders: NodeBitSet,
        /// Whether this acknowledges a retransmission.
        #[wire(skip)]
        is_retry: bool,
    },
    /// Gossip: an update, with the holders that the sender knows of.
    Rumor(CounterUpdate, NodeBitSet),
}

impl Message {
    /// Returns a copy for a Byzantine node to send, with the update's amount raised by a random number in `1..=1024`.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        let (Message::Update { update, .. } | Message::Rumor(update, _)) = &mut corrupted else { return None };
        update.amount = update.amount.wrapping_add(1 + (random % 1024) as u32);
        Some(corrupted)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// This node has stored the update.
    Update {
        update: CounterUpdate,
        /// Whether the update came from a client, which makes this node responsible for spreading the update.
        is_from_client: bool,
    },
    /// All nodes have the update. This record is not forced to disk: if a crash loses the record, the node resends the update.
    HeldByAll(OpId),
}

/// The timer that starts the next gossip round or, in the other patterns, retransmits unacknowledged updates.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Tick;
