//! The messages and log records of two-phase commit. In the *central* form a coordinator decides; in the *linear* form, the last
//! participant of a chain; in the *decentralised* form, every participant.

use crate::{AbortReason, Decision, Reads, Transaction, TxId, Value, Work};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Vote {
    /// The participant can commit. Holds its read results.
    Yes(Vec<Value>),
    /// The participant only reads, so it needs no decision. Holds its read results.
    ReadOnly(Vec<Value>),
    No(AbortReason),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Doubles as a yes vote: the participant that the client contacted asks a coordinator to prepare the other participants.
    /// `values` are the sender's read results.
    Begin {
        tx: TxId,
        transaction: Transaction,
        values: Vec<Value>,
    },
    /// Asks a participant to execute its accesses before the vote. Under optimistic concurrency, no locks are taken yet.
    Work(TxId, Box<Work>),
    /// The response to `Work`, with the read results.
    #[kind("worked")]
    WorkDone(TxId, Vec<Value>),
    /// Asks a participant to vote. In the linear form, this also means that all earlier participants voted yes, and `Reads` holds
    /// their read results.
    Prepare(TxId, Box<Work>, Reads),
    Vote(TxId, Vote),
    #[kind("decision")]
    #[kind("decision-again", recovery, is_recovery: true)]
    Decision {
        tx: TxId,
        /// An abort carries its reason only in the linear form.
        decision: Decision,
        /// Whether this message is a retransmission or answers an `Inquire`.
        #[wire(skip)]
        is_recovery: bool,
        /// The read results. Empty unless the receiver needs them to answer the client.
        reads: Reads,
    },
    /// The sender has the decision on disk.
    Acknowledge(TxId),
    /// Asks for the decision.
    #[kind(recovery)]
    Inquire(TxId),
    /// Wound-wait: asks the coordinator to abort this transaction, if still undecided, because it blocks an older one.
    Wound(TxId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// Presumed commit only: the coordinator is about to ask these participants to vote.
    Collecting(TxId, Vec<NodeId>),
    /// A participant's yes vote.
    Prepared(TxId, Box<Work>),
    /// The coordinator's decision, which the `receivers` must learn.
    Decision { tx: TxId, commit: bool, receivers: Vec<NodeId> },
    /// All participants know the decision, so the coordinator has nothing left to do.
    End(TxId),
    /// A participant has committed or aborted the transaction locally.
    Applied { tx: TxId, commit: bool },
    /// A participant has committed or aborted without knowing the decision.
    HeuristicDecision { tx: TxId, commit: bool },
}
