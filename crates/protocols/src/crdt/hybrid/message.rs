//! The hybrid counter's client requests and responses, messages between replicas, timers and log records. A *tally* is the
//! running total of one *origin*, which is a replica's id until the replica loses its disk.

use super::tally::{Tallies, register_key};
use crate::consensus::raft;
use crate::crdt::types::dot::Origin;
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::{Message as _, OpId, Sink, Wire};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Request {
    Increment(u32),
    Read,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The increment is durable at the replica that the client contacted.
    Done,
    Value(u64),
}

/// A compare-and-set command that raises the committed tally of one origin.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Proposal {
    /// Identifies this attempt to Raft. A retransmission uses a new number.
    pub number: OpId,
    /// The origin whose tally to raise.
    pub origin: Origin,
    /// The committed tally as last known to the proposer. If Raft has since committed another value, the proposal has no effect.
    pub expected_tally: Option<u64>,
    pub new_tally: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge = Message::forged, own_wire)]
pub enum Message {
    #[kind(embedded)]
    Raft(raft::message::Message),
    /// Asks the leader to submit a proposal to Raft.
    Propose(Proposal),
    /// Answers an outdated proposal with the agreed tallies.
    #[kind(recovery)]
    Agreed(Tallies),
    /// Asks all replicas to have their tallies agreed on, for a linearizable read. Contains the sender's number for the read.
    Contribute(u32),
    /// Answers [`Message::Contribute`] after the agreement on this tally.
    Contributed { read_number: u32, origin: Origin, tally: u64 },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Raft(raft::message::Record),
    /// `(id of the client request, amount)` of an increment.
    Counted(OpId, u32),
    /// A snapshot of the committed tallies known to the replica.
    Agreed(Tallies),
    /// The first record on a replacement disk: the generation that makes the replica's new origin unique.
    Generation(u8),
    /// Overwrites the replica's tally. Only the planted mistake `reset-loses` writes this record.
    Reset(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    #[timer(embedded)]
    Raft(raft::message::Timer),
    /// Starts the slow path.
    Sync,
    Retry,
}

impl Message {
    /// The forged version of this message that a Byzantine node sends: an altered Raft message, or a tally inflated by
    /// `1..=1024`. Returns `None` if the message has nothing to forge.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Raft(inner) => return inner.forge(random).map(Message::Raft),
            Message::Propose(Proposal { new_tally: tally, .. }) | Message::Contributed { tally, .. } => {
                *tally = tally.wrapping_add(1 + random % 1024);
            }
            Message::Agreed(_) | Message::Contribute(_) => return None,
        }
        Some(forged)
    }
}

impl Wire for Message {
    /// Written by hand, to encode each origin as its 4-byte register key instead of the usual 8 bytes.
    fn encode(&self, sink: &mut impl Sink) {
        let kind = self.kind() as u8;
        match self {
            Message::Raft(inner) => inner.encode(sink),
            Message::Propose(Proposal { number, origin, expected_tally, new_tally }) => {
                (kind, ((number, register_key(*origin)), (expected_tally, new_tally))).encode(sink);
            }
            Message::Agreed(tallies) => (kind, tallies).encode(sink),
            Message::Contribute(read_number) => (kind, read_number).encode(sink),
            Message::Contributed { read_number, origin, tally } => {
                (kind, (read_number, (register_key(*origin), tally))).encode(sink);
            }
        }
    }
}
