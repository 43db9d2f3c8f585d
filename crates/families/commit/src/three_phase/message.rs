//! The messages and log records of three-phase commit and its termination protocol (Skeen, "Nonblocking commit protocols", 1981).
//! In a *termination attempt*, one node leads the others to a decision without the coordinator. To *precommit* is to record that
//! all participants voted yes. To *preabort* is to promise never to precommit.

use crate::{AbortReason, TxId, Value, Work};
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
    /// True if the leader has not crashed since it voted. Under Skeen's rule, nodes that never crashed and nodes that recovered
    /// each follow only a leader of their own kind. Under other rules, true for every termination attempt.
    pub leader_stayed_up: bool,
    /// One more than the highest attempt number that the leader had seen.
    pub number: u32,
    pub leader: NodeId,
    /// The leader's restart count. Together with `leader`, it makes the epoch unique.
    pub restart_count: u32,
}

/// The epoch of the original coordinator. It is lower than the epoch of every termination attempt.
pub const COORDINATOR_EPOCH: Epoch = Epoch { leader_stayed_up: false, number: 0, leader: NodeId(0), restart_count: 0 };

/// The state of a node that does not know the decision. The letters in parentheses are the paper's names for the states (§3).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum State {
    /// The node is the former coordinator and stores none of the transaction's keys.
    NotParticipant,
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
    Prepare(TxId, Box<Work>),
    /// The response to `Prepare`.
    Vote(TxId, Vote),
    /// Tells a participant that all participants have voted yes.
    Precommit(TxId),
    /// The response to `Precommit`: the sender has durably precommitted.
    Acknowledge(TxId),
    #[kind("decision")]
    #[kind("decision-again", recovery, is_recovery: true)]
    Decision {
        tx: TxId,
        commit: bool,
        /// `false` when the coordinator first announces its own decision. `true` when a node repeats or forwards a decision, or
        /// announces the result of a termination attempt; such a message counts as recovery traffic.
        #[wire(skip)]
        is_recovery: bool,
    },
    /// The leader of a termination attempt requests a node's state, and lists the participants. A node that joins the attempt
    /// rejects lower epochs from then on.
    #[kind("ask", recovery)]
    StateRequest(TxId, Epoch, Vec<NodeId>),
    /// The response to the `StateRequest` of `epoch`. The leader gives up if the sender has joined a later attempt (`highest`).
    #[kind(recovery)]
    State { tx: TxId, epoch: Epoch, highest: Epoch, report: StateReport },
    /// Asks a participant to precommit (if `commit`) or to preabort. The coordinator also uses this to resend `Precommit`.
    #[kind("move", recovery)]
    Predecide { tx: TxId, epoch: Epoch, commit: bool },
    /// The response to `Predecide`: the sender has durably moved to the requested state.
    #[kind("moved", recovery)]
    Predecided { tx: TxId, epoch: Epoch, commit: bool },
    /// Asks for the decision, and lists the participants.
    #[kind(recovery)]
    Inquire(TxId, Vec<NodeId>),
    /// The coordinator's response to `Inquire` if votes are still outstanding.
    #[kind("voting", recovery)]
    StillVoting(TxId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// A participant's yes vote.
    Prepared(TxId, Box<Work>),
    /// A participant has learned that all participants voted yes.
    Precommitted(TxId),
    /// A participant has promised never to precommit.
    Preaborted(TxId),
    /// The decision of the coordinator, or of the leader of a termination attempt.
    Decision { tx: TxId, commit: bool },
    /// A participant has committed or aborted the transaction locally.
    Applied { tx: TxId, commit: bool },
}
