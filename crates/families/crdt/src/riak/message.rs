//! Client requests and responses, messages between nodes, and log records of the Riak-style counters. A *vnode* is a replica of a
//! key, and the key's *preference list* names the nodes that host those vnodes. A counter has one entry per *actor id*, which
//! consists of a node id and a *generation*. A node starts a new generation whenever it loses its disk.

use crate::types::PnCounter;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::OpId;

/// A client request. `Add` with a negative `amount` decrements the counter.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    Add { key: u32, amount: i64 },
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
        request_id: OpId,
        key: u32,
        amount: i64,
        /// The receiver's generation, as last known to the sender. If the generation has changed, the receiver rejects the
        /// message, because the increment may already have been counted before the disk loss.
        generation: u8,
    },
    /// Answers [`Message::Forward`]: a write quorum of vnodes has stored the increment.
    #[kind("done")]
    ForwardReply(OpId),
    /// Rejects a [`Message::Forward`] with a stale generation. Contains the rejecting node's current generation.
    #[kind("life")]
    StaleGeneration(u8),
    /// `(key, counter, request id)`: asks the receiver to merge the counter. If a request id is given, the receiver answers with
    /// [`Message::Stored`] once the counter is durable.
    Store(u32, PnCounter, Option<OpId>),
    /// Acknowledges [`Message::Store`].
    Stored(OpId),
    /// Requests the receiver's counter for a key.
    Get { read_number: u32, key: u32 },
    #[kind("got")]
    GetReply { read_number: u32, counter: PnCounter },
    /// Starts anti-entropy: `(key, digest of the sender's counter)` for each key that both nodes store.
    #[kind("summary", recovery)]
    Digests(Vec<(u32, u64)>),
    /// `(key, counter)`: asks the receiver to merge the counter, and to send back the merged counter if the sender lacks updates.
    #[kind(recovery)]
    Exchange(u32, PnCounter),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// The node applied a client's increment to its own entry of the counter.
    Increment { request_id: OpId, key: u32, amount: i64, generation: u8 },
    /// The node merged a received counter into its own counter for this key.
    Merged(u32, PnCounter),
    /// The first record on a replacement disk: the generation that makes the node's new actor id unique.
    Generation(u8),
}

/// The periodic timer that starts an anti-entropy exchange and retransmits unanswered messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub struct Tick;

/// Names a message that is repeated until it is answered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Call {
    Forward(OpId),
    Store(OpId),
    Get(u32),
}

impl Message {
    pub(super) fn answered_call(&self) -> Option<Call> {
        match *self {
            Message::ForwardReply(request_id) => Some(Call::Forward(request_id)),
            Message::Stored(request_id) => Some(Call::Store(request_id)),
            Message::GetReply { read_number, .. } => Some(Call::Get(read_number)),
            _ => None,
        }
    }

    /// Falsifies this message for a Byzantine sender: adds `1..=1024` to the amount of a forwarded increment.
    fn forged(&self, random: u64) -> Option<Message> {
        let Message::Forward { request_id, key, amount, generation } = *self else { return None };
        Some(Message::Forward { request_id, key, amount: amount.wrapping_add(1 + (random % 1024) as i64), generation })
    }
}
