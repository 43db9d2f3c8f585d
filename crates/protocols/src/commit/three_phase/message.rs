//! The messages and log records of three-phase commit and its termination protocol.

use crate::commit::{AbortReason, Tx, Value, Work};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Vote {
    /// The participant can commit. Holds its read results.
    Yes(Vec<Value>),
    No(AbortReason),
}

/// Uniquely identifies an attempt of the termination protocol. A higher epoch preempts a lower one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub struct Epoch {
    /// Under the `skeen` termination rule: whether the leader has stayed up since it voted. Nodes that have stayed up follow only
    /// such a leader, and recovered nodes follow only a recovered leader. Under the `quorum` rule, every attempt sets `true`.
    pub steady: bool,
    /// One more than the highest attempt number that the leader had seen.
    pub number: u32,
    /// The leader. Together with its restart count, this makes the epoch unique.
    pub node: NodeId,
    pub restarts: u32,
}

/// The epoch of the original coordinator. Every termination attempt preempts it.
pub const COORDINATOR_EPOCH: Epoch = Epoch { steady: false, number: 0, node: NodeId(0), restarts: 0 };

/// The state of a node that does not know the decision. The letters in parentheses are Skeen's (1981, §3).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum State {
    /// The node is the former coordinator and does not take part in the transaction as a participant.
    Apart,
    /// The node has voted yes (w).
    Ready,
    /// The node has durably precommitted (p).
    Precommitted,
    /// The node has durably preaborted.
    Preaborted,
}

/// A node's response to the leader of a termination attempt.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct StateReport {
    pub state: State,
    /// Whether the node has crashed since it voted.
    pub has_crashed: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Asks a participant to vote.
    Prepare(Tx, Box<Work>),
    /// The response to `Prepare`.
    Vote(Tx, Vote),
    /// Tells a participant that all have voted yes.
    Precommit(Tx),
    /// The response to `Precommit`: the sender has durably precommitted.
    Acknowledge(Tx),
    #[kind("decision")]
    #[kind("decision-again", recovery, again: true)]
    Decision {
        tx: Tx,
        commit: bool,
        /// `false` when the coordinator first announces its own decision. `true` when a node repeats or forwards a decision, or
        /// announces the result of a termination attempt; such a message counts as recovery traffic.
        #[wire(skip)]
        again: bool,
    },
    /// The leader of a termination attempt requests a node's state, and names the participants. A node that joins the attempt
    /// rejects lower epochs from then on.
    #[kind(recovery)]
    Ask(Tx, Epoch, Vec<NodeId>),
    /// The response to `Ask`.
    #[kind(recovery)]
    State {
        tx: Tx,
        /// The epoch of the `Ask` that this message answers.
        epoch: Epoch,
        /// The highest epoch that the sender has adopted. If it exceeds `epoch`, the leader abandons its attempt.
        newest: Epoch,
        report: StateReport,
    },
    /// Asks a participant to precommit if `commit`, or else to preabort. The coordinator uses this to repeat `Precommit`.
    #[kind(recovery)]
    Move { tx: Tx, epoch: Epoch, commit: bool },
    /// The response to `Move`: the sender has durably precommitted or preaborted.
    #[kind(recovery)]
    Moved { tx: Tx, epoch: Epoch, commit: bool },
    /// Asks for the decision, and names the participants.
    #[kind(recovery)]
    Inquire(Tx, Vec<NodeId>),
    /// The coordinator answers that it still waits for votes.
    #[kind(recovery)]
    Voting(Tx),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// A participant votes yes.
    Prepared(Tx, Box<Work>),
    /// A participant knows that all have voted yes.
    Precommitted(Tx),
    /// A participant will not precommit.
    Preaborted(Tx),
    /// The decision of the coordinator, or of the leader of a termination attempt.
    Decision { tx: Tx, commit: bool },
    /// A participant has committed or aborted its part.
    Ended { tx: Tx, commit: bool },
}
