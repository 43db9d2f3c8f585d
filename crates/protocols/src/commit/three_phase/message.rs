//! Messages and log records.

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
    /// Only matters with `skeen`: `true` if the leader has not crashed since it voted. Such a leader is followed only by nodes
    /// that have not crashed either; a recovered leader is followed only by recovered nodes.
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
    /// The node is not a participant, but the former coordinator.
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
    /// The sender is precommitted, on disk.
    Acknowledge(Tx),
    #[kind("decision")]
    #[kind("decision-again", recovery, again: true)]
    Decision {
        tx: Tx,
        commit: bool,
        /// `false` only for the coordinator's decision in its normal course.
        #[wire(skip)]
        again: bool,
    },
    /// The leader of an attempt asks for a node's state, and names the participants. From then on, the node obeys this attempt.
    #[kind(recovery)]
    Ask(Tx, Epoch, Vec<NodeId>),
    /// The response to `Ask`.
    #[kind(recovery)]
    State {
        tx: Tx,
        /// The attempt that asked.
        epoch: Epoch,
        /// The attempt that the sender obeys.
        newest: Epoch,
        report: StateReport,
    },
    /// Asks a participant to precommit if `commit`, or else to preabort. The coordinator uses this to repeat `Precommit`.
    #[kind(recovery)]
    Move { tx: Tx, epoch: Epoch, commit: bool },
    /// The response to `Move`: the sender is precommitted or preaborted, on disk.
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
