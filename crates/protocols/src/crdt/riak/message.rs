//! Client requests and responses, messages between nodes, and log records of the Riak-style counters. A *vnode* is a replica of a
//! key, and the key's *preference list* names the nodes that host its vnodes.

use crate::crdt::types::PnCounter;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::OpId;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    Add {
        key: u32,
        /// Negative to subtract.
        amount: i64,
    },
    Read(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// A write quorum of vnodes has the increment on disk.
    Done,
    /// The value of the counter, merged from a read quorum of vnodes.
    Value(i64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged)]
pub enum Message {
    /// Forwards an increment to a vnode of the key's preference list.
    Forward {
        operation: OpId,
        key: u32,
        amount: i64,
        /// The receiver's generation, as far as the sender knows. A node starts a new generation when it loses its disk. The
        /// receiver rejects any other generation than its own, because it may have counted the increment before the loss.
        generation: u8,
    },
    /// Answers [`Message::Forward`]: a write quorum of vnodes (the option `w`) has stored the increment.
    Done(OpId),
    /// Rejects a [`Message::Forward`] that names an outdated generation. Carries the rejecting node's current generation.
    #[kind("life")]
    Outdated(u8),
    /// Asks the receiver to merge the counter of a key. If an operation is given, the receiver answers with [`Message::Stored`]
    /// when the counter is on its disk.
    Store(u32, PnCounter, Option<OpId>),
    Stored(OpId),
    /// Requests a counter.
    Get {
        /// The sender's number for the read.
        read_number: u32,
        key: u32,
    },
    #[kind("got")]
    GetReply {
        read_number: u32,
        counter: PnCounter,
    },
    /// For anti-entropy: the keys stored by both nodes, with the digests of the sender's counters.
    #[kind(recovery)]
    Summary(Vec<(u32, u64)>),
    /// Asks the receiver to merge the counter of a key, and to send its own counter back if that contains more.
    #[kind(recovery)]
    Exchange(u32, PnCounter),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// The node applied a client's increment to its own entry of the counter.
    Counted { operation: OpId, key: u32, amount: i64, generation: u8 },
    /// The node merged a received counter into its own counter for this key.
    Merged(u32, PnCounter),
    /// The first record on a replacement disk: the generation that makes the node's new actor id unique.
    Generation(u8),
}

/// Starts the next anti-entropy exchange and repeats unanswered messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Tick;

impl Message {
    /// The forged version of this message that a Byzantine node sends: adds `1..=1024` to the amount of a forwarded increment.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        let Message::Forward { amount, .. } = &mut forged else { return None };
        *amount = amount.wrapping_add(1 + (random % 1024) as i64);
        Some(forged)
    }
}
