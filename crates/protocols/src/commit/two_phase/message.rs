//! The messages and log records of two-phase commit, in its central, linear and decentralised forms.

use crate::commit::{AbortReason, Decision, Reads, Transaction, TxId, Value, Work};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Vote {
    /// The participant can commit. Holds its read results.
    Yes(Vec<Value>),
    /// The participant's part is read-only, so it needs no decision. Holds its read results.
    ReadOnly(Vec<Value>),
    No(AbortReason),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// BeginCommit: the participant that the client contacted votes yes, and asks a coordinator to prepare the others. `values`
    /// are its read results.
    Begin {
        tx: TxId,
        transaction: Transaction,
        values: Vec<Value>,
    },
    /// Asks a participant to execute its accesses before the vote. With optimistic concurrency, it only reads and takes no locks.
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
        /// Includes the reason for an abort only in the linear form.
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
    /// Wound-wait: an older transaction waits for this one, so the coordinator should abort it unless it is already decided.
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
    /// A participant has committed or aborted its part.
    Applied { tx: TxId, commit: bool },
    /// A participant has made a heuristic decision.
    Guessed { tx: TxId, commit: bool },
}
