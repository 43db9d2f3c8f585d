//! The messages that CRDT replicas exchange, the records that they log, and the events (*facts*) that they report to the monitor.
//! A *dot* is an operation's id: the issuing replica (its *origin*) and a sequence number.

use super::super::data::{AnyCrdt, AnyOperation};
use super::super::types::dot::{Dot, Origin, VersionVector};
use super::super::types::{self, Crdt, CrdtConfig};
use quorate_check::list::Change;
use quorate_derive::{Fact, Message, Wire};
use quorate_engine::{NodeId, OpId, SharedContent, Sink, Wire};
use std::rc::Rc;

/// A full or partial state, with a version vector for the monitor. State-based and delta-based replication do not rely on the
/// version vector, so it is not encoded and does not count towards message sizes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct VersionedState {
    pub data: AnyCrdt,
    /// The operations that `data` includes. For a partial state, the operations that the receiver will have after merging it.
    #[wire(skip)]
    pub version_vector: VersionVector,
}

/// Lets messages, log records and buffers share one copy of a state.
pub type SharedState = SharedContent<VersionedState>;

/// An operation with its id and its causal dependencies, as sent between replicas.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Envelope {
    pub dot: Dot,
    /// The operations that the issuing replica had already applied. Every replica must apply them before this operation.
    pub causal_past: VersionVector,
    pub operation: AnyOperation,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// The sender's state.
    Push(SharedState),
    /// Requests the receiver's state.
    Pull,
    /// The answer to [`Message::Pull`]: the sender's state.
    PullReply(SharedState),
    /// The sender's state, and a request for the receiver's.
    PushPull(SharedState),
    /// The answer to [`Message::PushPull`]: the sender's state.
    PushPullReply(SharedState),
    /// The join of the sender's deltas with sequence numbers `after + 1..=up_to`. If `after` is 0, the whole state.
    Delta {
        sessions: Sessions,
        /// The receiver must already have the sender's deltas up to this sequence number.
        after: u64,
        up_to: u64,
        /// `None` if all of these deltas came from the receiver.
        delta: Option<SharedState>,
    },
    /// Acknowledges the receiver's deltas up to sequence number `up_to`, and requests the later ones.
    Acknowledge { sessions: Sessions, up_to: u64 },
    /// Requests the whole state. The sender has restarted and may have lost deltas.
    #[kind("want", recovery)]
    StateRequest,
    /// Operations that the receiver may lack, for operation-based replication.
    Operations(Rc<Vec<Rc<Envelope>>>),
    /// The version vector of the operations that the sender has. The receiver answers with the missing ones.
    #[kind("have")]
    VersionVector {
        vector: Rc<VersionVector>,
        /// If true, the receiver also answers with its own version vector when it lacks some of the sender's operations.
        wants_reply: bool,
    },
    /// The digest of the sender's state, for anti-entropy.
    #[kind("compare")]
    Digest(u64),
    /// The sender's Merkle tree nodes whose digests differ from the receiver's, each with the digests of its children.
    #[kind("nodes")]
    MerkleNodes(MerkleProgress, Rc<Vec<MerkleNode>>),
    /// The parts of the sender's state (its pieces) that belong to the Merkle leaves where the two states differ.
    Pieces {
        progress: MerkleProgress,
        leaves: Rc<Vec<u32>>,
        pieces: SharedState,
        /// If true, the receiver answers with its own pieces.
        wants_reply: bool,
    },
}

/// The session numbers of a message's sender and receiver. Delta sequence numbers are valid only within a session. Every start of
/// a replica begins a new session, because a crash loses the delta buffer and the acknowledgements.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Sessions {
    pub sender: u32,
    /// The receiver's session as last known to the sender. If this number is stale, the receiver has restarted and must
    /// reject a partial delta: the sender omits data that came from the receiver, and the restart may have lost that data.
    pub receiver: u32,
}

/// The progress of a descent through two Merkle trees. The digests name the two snapshots that are compared.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct MerkleProgress {
    pub sender_digest: u64,
    /// The digest of the receiver's state when the comparison began.
    pub receiver_digest: u64,
    /// The level of the tree nodes in this message. The root has level 0.
    pub level: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MerkleNode {
    /// The node's index in its level.
    pub index: u32,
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
    MergedState(SharedState),
    /// Starts a *generation*: the replica takes a new origin and numbers its operations from 1 again. Every intact log begins
    /// with this record. If the record is missing, the start of the log was lost, and recovery ignores all records.
    Generation {
        number: u8,
        /// Whether the records before this one are still valid.
        continues_log: bool,
    },
}

impl Record {
    pub(super) fn apply_to(&self, state: &mut AnyCrdt, config: &CrdtConfig) {
        match self {
            Record::OwnOperation(_, envelope) | Record::ReceivedOperation(envelope) => {
                state.apply(config, envelope.dot, &envelope.operation);
            }
            Record::MergedState(merged) => state.merge(config, &merged.data),
            Record::Generation { .. } => {}
        }
    }
}

/// A client request: an operation on the data type and, for a recorded text edit, its causal dependencies.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Request {
    pub data_request: types::Request,
    /// For each author, the number of that author's edits that causally precede this edit. The replica delays the request until
    /// those edits have arrived. Set only when the scenario replays a recorded editing session.
    #[wire(skip)]
    pub seen_counts: Option<Rc<Vec<u32>>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Response {
    /// The operation is durable at the replica that received the request.
    Done,
    Value(types::Value),
}

/// An event that a replica reports for checks, triggers and traces.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A replica applied a local operation after it became durable.
    #[fact("did")]
    #[story("applied its update {dot}")]
    TookEffect(Rc<Envelope>, Option<OpId>),
    /// A restarted replica replayed one of its own operations from the log. If the replica crashed before it reported
    /// [`Fact::TookEffect`], this is the first report of the operation.
    #[fact(monitor_only)]
    #[story("replayed its update {dot}")]
    Replayed(Rc<Envelope>, Option<OpId>),
    /// A replica's state changed. The hash and the count identify the set of operations that the state includes.
    #[fact(monitor_only)]
    #[story(skip)]
    StateChanged { version_vector_hash: u64, operation_count: u64, digest: u64 },
    /// A replica answered a read.
    #[fact(not_stored)]
    #[story("answered a read of key {key}: {value}")]
    Read {
        key: u32,
        value: types::Value,
        /// The operations that the state included.
        version_vector: Rc<VersionVector>,
    },
    /// A replica's counter changed because the replica merged a peer's state or delta.
    #[story(skip)]
    Merged {
        from: NodeId,
        /// The first few changed entries of the counter, as `(origin, old value, new value)`.
        changes: Vec<(Origin, i64, i64)>,
    },
    /// A replica refused a request.
    #[fact(not_stored)]
    Refused(&'static str),
    /// A replica prepared a text edit, which is not durable yet. The list of changes is `None` if the text is too long to check.
    #[fact(monitor_only)]
    #[story(skip)]
    EditPrepared(Dot, Option<Rc<Vec<Change>>>),
    /// The text that a replica displays after a change or a restart.
    #[fact(monitor_only)]
    #[story(skip)]
    TextShown {
        /// The operations that the text includes.
        version_vector: Rc<VersionVector>,
        /// The hashed ids of the characters, in document order. `None` if the text is too long to be checked.
        character_ids: Option<Rc<Vec<u64>>>,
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
