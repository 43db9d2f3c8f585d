//! The messages and log records of two-phase commit, in its central, linear and decentralised forms.

use crate::commit::{AbortReason, Decision, Reads, Transaction, Tx, Value, Work};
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
    /// BeginCommit: a participant that a client contacted votes yes, and asks a coordinator to handle the others.
    Begin {
        tx: Tx,
        transaction: Transaction,
        /// The values that the participant has read.
        values: Vec<Value>,
    },
    /// Asks a participant to do its work before anybody votes. With optimistic concurrency, it only reads, without locks.
    Work(Tx, Box<Work>),
    /// The response to `Work`, with the values read.
    Worked(Tx, Vec<Value>),
    /// Asks a participant to vote. In the linear form, all earlier participants can commit, and `Reads` are their values.
    Prepare(Tx, Box<Work>, Reads),
    Vote(Tx, Vote),
    #[kind("decision")]
    #[kind("decision-again", recovery, again: true)]
    Decision {
        tx: Tx,
        /// The reason for an abort is only known in the linear form.
        decision: Decision,
        /// Whether this repeats a decision or answers an inquiry.
        #[wire(skip)]
        again: bool,
        /// Empty unless the receiver needs them for the client's answer.
        reads: Reads,
    },
    /// The sender has the decision on disk.
    Acknowledge(Tx),
    #[kind(recovery)]
    Inquire(Tx),
    /// An older transaction waits for this one: the coordinator should abort it, unless it is decided.
    Wound(Tx),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// A coordinator will ask these participants to vote (presumed commit).
    Collecting(Tx, Vec<NodeId>),
    /// A participant votes yes.
    Prepared(Tx, Box<Work>),
    Decision {
        tx: Tx,
        commit: bool,
        /// The participants that must learn the decision.
        receivers: Vec<NodeId>,
    },
    /// All participants know the decision, so the coordinator has nothing left to do.
    End(Tx),
    /// A participant has committed or aborted its part.
    Ended { tx: Tx, commit: bool },
    /// A participant has made a heuristic decision.
    Guessed { tx: Tx, commit: bool },
}
