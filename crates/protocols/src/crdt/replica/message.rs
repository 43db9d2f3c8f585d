//! The messages that CRDT replicas exchange, the records that they log, and the events (facts) that they report to the monitor.

use super::super::data::{AnyCrdt, AnyOperation};
use super::super::types;
use super::super::types::dot::{Dot, Origin, VersionVector};
use quorate_check::list::Change;
use quorate_derive::{Fact, Message, Wire};
use quorate_engine::{NodeId, OpId, SharedContent, Sink, Wire};
use std::rc::Rc;

/// A full or partial state, with the version vector of the operations that it includes.
///
/// The version vector exists for the monitor. State and delta replication do not rely on it, so it is not encoded and does not
/// count towards message sizes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct VersionedData {
    pub data: AnyCrdt,
    /// The operations that `data` includes. For a partial state, the operations that the receiver will have after merging it.
    #[wire(skip)]
    pub history: VersionVector,
}

/// An operation with its id and its causal dependencies, as sent between replicas.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    /// The operation's unique id.
    pub dot: Dot,
    /// The causal past: the operations that the source replica had already applied. Every replica must apply them first.
    pub past: VersionVector,
    pub operation: AnyOperation,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// The sender's state.
    Push(SharedContent<VersionedData>),
    /// Requests the receiver's state.
    Pull,
    /// The answer to [`Message::Pull`]: the sender's state.
    PullReply(SharedContent<VersionedData>),
    /// The sender's state, and a request for the receiver's.
    PushPull(SharedContent<VersionedData>),
    /// The answer to [`Message::PushPull`]: the sender's state.
    PushPullReply(SharedContent<VersionedData>),
    /// The join of the sender's deltas with sequence numbers `from + 1..=upto`. If `from` is 0, the whole state.
    Delta {
        sessions: Sessions,
        /// Exclusive lower bound. The receiver must already have the sender's deltas up to this sequence number.
        from: u64,
        upto: u64,
        /// `None` if all of these deltas came from the receiver.
        delta: Option<SharedContent<VersionedData>>,
    },
    /// Acknowledges the receiver's deltas up to sequence number `upto`, and requests the later ones.
    Acknowledge {
        sessions: Sessions,
        upto: u64,
    },
    /// Requests the whole state. The sender has restarted and may lack anything.
    #[kind("want", recovery)]
    StateRequest,
    Operations(Rc<Vec<Rc<Envelope>>>),
    /// The version vector of the operations that the sender has. The receiver answers with the missing ones.
    #[kind("have")]
    VersionVector {
        vector: Rc<VersionVector>,
        /// Whether the receiver also answers with its own version vector if it lacks some of the operations.
        wants_reply: bool,
    },
    /// The digest of the sender's state, for anti-entropy.
    Compare(u64),
    /// The inner nodes of Merkle trees below which the two states differ.
    #[kind("nodes")]
    MerkleNodes(Descent, Rc<Vec<MerkleNode>>),
    /// The parts of the sender's state (its pieces) that belong to the Merkle leaves where the two states differ.
    Pieces {
        descent: Descent,
        leaves: Rc<Vec<u32>>,
        pieces: SharedContent<VersionedData>,
        /// Whether the receiver answers with its own pieces.
        wants_reply: bool,
    },
}

/// The session numbers of a message's sender and receiver. Delta sequence numbers are valid only within a session. Every start of
/// a replica begins a new session, because a crash loses the delta buffer and the acknowledgements.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Sessions {
    pub sender: u32,
    /// The receiver's session as last known to the sender. A stale number means that the receiver has restarted, and may have
    /// lost deltas that the sender omits because they came from the receiver.
    pub receiver: u32,
}

/// The progress of a level-by-level comparison of two Merkle trees. The comparison is aborted if either replica's state changes,
/// because it could then miss differences.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Descent {
    /// The digest of the sender's state.
    pub sender_digest: u64,
    /// The digest of the receiver's state when the descent began.
    pub receiver_digest: u64,
    /// The level of the tree nodes in this message. The root has level 0.
    pub level: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MerkleNode {
    /// The node's index in its level.
    pub index: u32,
    /// The digests of the node's children.
    pub children: [u64; 16],
}

/// A record in a replica's write-ahead log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// An operation issued by this replica, with the id of the client request that caused it, if any.
    OwnOperation(Option<OpId>, Rc<Envelope>),
    /// An operation received from another replica.
    ReceivedOperation(Rc<Envelope>),
    /// The new part of a state or delta received from another replica.
    MergedState(SharedContent<VersionedData>),
    /// Starts a generation, in which the replica numbers its operations from 1 again. Every intact log begins with this record.
    /// If it is missing, the log has lost its head and recovery ignores all records.
    Generation {
        number: u8,
        /// Whether the records before this one are still valid.
        continues_log: bool,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Request {
    pub data_request: types::Request,
    /// For each author, the number of that author's edits that causally precede this edit. The replica delays the request until
    /// it has those edits. Set only when replaying a recorded editing session.
    #[wire(skip)]
    pub seen_counts: Option<Rc<Vec<u32>>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The operation is durable at the replica that received the request.
    Done,
    Value(types::Value),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A client's operation took effect.
    #[fact("did")]
    TookEffect(Rc<Envelope>, Option<OpId>),
    /// A restarted replica has read one of its own operations from the log. If the replica crashed before it stated
    /// [`Fact::TookEffect`], this is the first statement about the operation.
    #[fact(unnamed, unkept)]
    Replayed(Rc<Envelope>, Option<OpId>),
    #[fact(unnamed, unkept)]
    StateChanged {
        /// A hash of the set of included operations.
        history_hash: u64,
        /// The number of included operations.
        operation_count: u64,
        digest: u64,
    },
    /// A read was answered.
    #[fact(unkept)]
    Read {
        key: u32,
        value: types::Value,
        /// The operations that the state included.
        history: Rc<VersionVector>,
    },
    /// A message of another replica changed a counter.
    Merged {
        from: NodeId,
        /// The first few changed contributions: origin, old value, new value.
        changes: Vec<(Origin, i64, i64)>,
    },
    /// A replica could not carry out a request.
    #[fact(unkept)]
    Refused(&'static str),
    /// A replica is about to edit a text; the operation is not durable yet. Contains the edits as the user sees them, or `None`
    /// if the text is too long to be checked as a list.
    #[fact(unnamed, unkept)]
    EditPrepared(Dot, Option<Rc<Vec<Change>>>),
    /// A replica shows a new text, or has restarted.
    #[fact(unnamed, unkept)]
    TextShown {
        /// The operations that the text includes.
        history: Rc<VersionVector>,
        /// The hashed ids of the characters. `None` if there are too many.
        list: Option<Rc<Vec<u64>>>,
        /// Whether the replica has just restarted, and has only what was on its disk.
        has_restarted: bool,
    },
}

impl Wire for MerkleNode {
    /// Omits the length of `children`, which is always 16.
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.index);
        self.children.iter().for_each(|digest| sink.u64(*digest));
    }
}
