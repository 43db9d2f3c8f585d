//! The messages, log records, timers and facts of the quorum store.

use super::paxos::{Ballot, Proposal};
use super::row::Row;
use quorate::prelude::*;
use std::fmt;
use std::rc::Rc;

/// Matches answers with a coordinator's request. The number is unique at that coordinator, even across restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(super) struct RoundId {
    pub number: u64,
    pub operation: OpId,
}

/// Diagrams show only the count since the last restart.
impl fmt::Debug for RoundId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.number as u32)
    }
}

/// Why a coordinator sends a row to the replicas.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Cause {
    Write,
    WriteBack,
    Commit,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    Read {
        key: u32,
        round: RoundId,
    },
    Data {
        value: Row,
        key: u32,
        round: RoundId,
    },
    #[kind("write")]
    #[kind("write-back", cause: Cause::WriteBack)]
    #[kind("commit", cause: Cause::Commit)]
    Write {
        value: Row,
        key: u32,
        round: RoundId,
        #[wire(skip)]
        cause: Cause,
    },
    /// A write for a node that stands in for `replica`.
    Hint {
        value: Row,
        replica: NodeId,
        key: u32,
        round: RoundId,
    },
    /// The write or hint with this timestamp is on disk, or a later one is.
    Ack {
        key: u32,
        round: RoundId,
        timestamp: Option<i64>,
    },
    Prepare {
        key: u32,
        ballot: Ballot,
        round: RoundId,
    },
    Promise {
        key: u32,
        ballot: Ballot,
        accepted: Option<Rc<Proposal>>,
        round: RoundId,
    },
    Propose {
        proposal: Rc<Proposal>,
        key: u32,
        round: RoundId,
    },
    Accept {
        key: u32,
        ballot: Ballot,
        round: RoundId,
    },
    Reject {
        promised: Ballot,
        round: RoundId,
    },
    #[kind(recovery)]
    ReadRepair {
        value: Row,
        key: u32,
    },
    #[kind(recovery)]
    Handoff {
        rows: ChunkMap<u32, Row>,
    },
    /// The key, timestamp and hash of each hint that the replica has stored. An expired hint gets no timestamp.
    #[kind(recovery)]
    HandoffAck {
        receipts: Vec<(u32, Option<i64>, u64)>,
    },
    /// The hash of all keys that sender and receiver share.
    #[kind(recovery)]
    RootHash {
        digest: u64,
    },
    /// The hash of each range of those keys.
    #[kind(recovery)]
    RangeHashes {
        digests: ChunkMap<u32, u64>,
    },
    #[kind(recovery)]
    Repair {
        rows: ChunkMap<u32, Row>,
    },
    #[kind(heartbeat)]
    Heartbeat,
}

/// Each `u32` is a key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Record {
    Row(u32, Row),
    Purged(u32),
    Hint(NodeId, u32, Row),
    HintDelivered(NodeId, u32),
    Promised(u32, Ballot),
    Accepted(u32, Rc<Proposal>),
    HintExpired(NodeId, u32),
}

impl Record {
    pub(super) fn key(&self) -> u32 {
        match *self {
            Record::Row(key, _) | Record::Purged(key) | Record::Promised(key, _) | Record::Accepted(key, _) => key,
            Record::Hint(_, key, _) | Record::HintDelivered(_, key) | Record::HintExpired(_, key) => key,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    /// The earliest round is due.
    Round,
    Maintenance,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// The node keeps a write for a silent replica.
    #[story("kept a hint for {replica}")]
    Hinted { replica: NodeId },
    /// The node has dropped a tombstone whose grace period is over.
    #[story("purged the tombstone of key {key}")]
    Purged { key: u32 },
    /// The node has given up an operation that it coordinated.
    #[story("timed out on key {key}")]
    TimedOut { key: u32 },
    /// The node's ballot has lost to a higher one.
    #[story("lost its ballot for key {key}")]
    Preempted { key: u32 },
    /// A read has found concurrent versions.
    #[fact(not_stored)]
    #[story("found the siblings {siblings}")]
    Conflict { siblings: Row },
    /// The answer of this replica is one of those that a plain read waited for.
    #[fact(monitor_only)]
    #[story(skip)]
    Counted { operation: OpId, replica: NodeId },
    /// The node has dropped a hint that is older than gc-grace.
    #[story("dropped an expired hint for key {key}")]
    HintExpired { key: u32 },
    /// The node has left a tombstone out of an answer or a repair, because it is older than gc-grace.
    #[story("withheld the expired tombstone of key {key}")]
    Withheld { key: u32 },
}
