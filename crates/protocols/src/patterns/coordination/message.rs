//! Messages, log records and the timer of the coordination patterns.

use super::node_bit_set::NodeBitSet;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::OpId;

/// An update that adds `amount` to the counter at `key`. The client's operation id identifies it at all nodes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Addition {
    pub operation: OpId,
    pub key: u32,
    pub amount: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::corrupt)]
pub enum Message {
    /// An update, which the receiver must acknowledge. In a tree, the receiver acknowledges only once every node on its side of
    /// the edge has the update.
    #[kind("tell")]
    #[kind("tell-again", retry, is_retry: true)]
    Update {
        addition: Addition,
        /// Whether this is a retry.
        #[wire(skip)]
        is_retry: bool,
    },
    /// Reports that the nodes in `holders` have the update of `operation`.
    #[kind("ack")]
    #[kind("ack-again", retry, is_retry: true)]
    Ack {
        operation: OpId,
        holders: NodeBitSet,
        /// Whether this answers a retry.
        #[wire(skip)]
        is_retry: bool,
    },
    /// Gossip: an update, with the nodes that are known to have it.
    Rumor(Addition, NodeBitSet),
}

impl Message {
    /// Returns the message as a Byzantine node would send it: increases an update's amount by 1 to 1024.
    fn corrupt(&self, choice: u64) -> Option<Message> {
        let mut corrupted = self.clone();
        match &mut corrupted {
            Message::Update { addition, .. } | Message::Rumor(addition, _) => {
                addition.amount = addition.amount.wrapping_add(1 + (choice % 1024) as u32);
            }
            Message::Ack { .. } => return None,
        }
        Some(corrupted)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// This node has stored the update.
    Update {
        addition: Addition,
        /// Whether the update came from a client, which makes this node responsible for spreading it.
        is_own: bool,
    },
    /// All nodes have the update. This record is not forced to disk: if a crash loses the record, the node resends the update.
    AllHave(OpId),
}

/// The next round of gossip or, in the other patterns, a check for missing acknowledgements.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Round;
