//! The hybrid counter's client requests and responses, messages between replicas, timers and log records. Each replica sums its
//! increments in a *tally*, which it periodically commits through Raft. Tallies are keyed by *origin*: a node id and a generation
//! number that changes when the node loses its disk.

use super::tally::{Tallies, register_key};
use crate::types::dot::Origin;
use quorate_consensus::raft;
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
    /// The request id under which the leader submits this attempt to Raft. Each retransmission gets a new id.
    pub request_id: OpId,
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
    /// Answers a proposal whose `expected_tally` is out of date. Contains the committed tallies.
    #[kind("agreed", recovery)]
    Committed(Tallies),
    /// Asks a replica to commit and report its tally, for a linearizable read. Contains the read's number at the requester.
    #[kind("contribute")]
    TallyRequest(u32),
    /// Answers [`Message::TallyRequest`] once Raft has committed `tally`.
    #[kind("contributed")]
    TallyResponse { read_number: u32, origin: Origin, tally: u64 },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Raft(raft::message::Record),
    /// A client's increment: `(request id, amount)`.
    Increment(OpId, u32),
    /// A snapshot of the committed tallies known to the replica.
    Committed(Tallies),
    /// The first record on a replacement disk. Contains the generation number of the replica's new origin.
    Generation(u8),
    /// Overwrites the replica's tally. Only the deliberately buggy variant `reset-loses` writes this record.
    Reset(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    #[timer(embedded)]
    Raft(raft::message::Timer),
    /// Fires every `sync-interval` to propose the replica's tally to Raft. Unrelated to disk syncs.
    Sync,
    /// Retransmits the pending proposal and the requests of unfinished reads.
    Retry,
}

impl Message {
    /// Falsifies this message for a Byzantine sender: alters a Raft message, or inflates a tally by `1..=1024`.
    fn forged(&self, random: u64) -> Option<Message> {
        let mut forged = self.clone();
        match &mut forged {
            Message::Raft(inner) => return inner.forge(random).map(Message::Raft),
            Message::Propose(Proposal { new_tally: tally, .. }) | Message::TallyResponse { tally, .. } => {
                *tally = tally.wrapping_add(1 + random % 1024);
            }
            Message::Committed(_) | Message::TallyRequest(_) => return None,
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
            Message::Propose(Proposal { request_id, origin, expected_tally, new_tally }) => {
                (kind, ((request_id, register_key(*origin)), (expected_tally, new_tally))).encode(sink);
            }
            Message::Committed(tallies) => (kind, tallies).encode(sink),
            Message::TallyRequest(read_number) => (kind, read_number).encode(sink),
            Message::TallyResponse { read_number, origin, tally } => {
                (kind, (read_number, (register_key(*origin), tally))).encode(sink);
            }
        }
    }
}
