//! The messages and log records of Paxos Commit (Gray and Lamport, "Consensus on transaction commit", 2006). One Paxos instance
//! decides each participant's vote (§4). Ballot 0 is the normal case; later ballots recover from failures.

use crate::{AbortReason, Decision, Reads, Transaction, TxId, Value, Work};
use quorate::prelude::*;
use quorate_consensus::paxos::ballot::{Ballot, Proposal};

/// The value that Paxos chooses for each participant (§4).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Vote {
    Aborted,
    Prepared,
}

/// The proposal that an acceptor has accepted for each participant.
pub type Proposals = Vec<(NodeId, Proposal<Vote>)>;

/// In reports, the `#[kind]` attribute names a message; `recovery` marks messages that only failures or timeouts cause.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// The paper's BeginCommit, which doubles as a yes vote. The participant that the client contacted asks the leader to prepare
    /// the other participants. `values` are the sender's read results.
    Begin { tx: TxId, transaction: Transaction, values: Vec<Value> },
    /// The leader asks a participant to vote.
    Prepare(TxId, Box<Work>),
    /// A yes vote: phase 2a of ballot 0 in the sender's instance. `values` are the sender's read results.
    Vote { tx: TxId, participants: Vec<NodeId>, values: Vec<Value> },
    /// A participant refuses to commit. Only the leader receives a no vote.
    #[kind("refuse")]
    NoVote(TxId, AbortReason),
    /// Phase 2b of ballot 0 for all instances: every participant voted yes. Carries the read results only if the receiver is the
    /// node that answers the client.
    Accepted(TxId, Reads),
    #[kind("decision")]
    #[kind("decision-again", recovery, is_recovery: true)]
    Decision {
        tx: TxId,
        decision: Decision,
        /// Whether this message answers an `Inquire` or announces the result of a later ballot.
        #[wire(skip)]
        is_recovery: bool,
        /// The read results. Empty unless the receiver answers the client.
        reads: Reads,
    },
    /// Asks for the decision, and lists the participants. An acceptor that does not know the decision starts a new ballot.
    #[kind(recovery)]
    Inquire(TxId, Vec<NodeId>),
    /// Phase 1a of a later ballot, for all instances. Lists the participants.
    #[kind("phase-1a", recovery)]
    Phase1a(TxId, Ballot, Vec<NodeId>),
    /// Phase 1b: a promise, with the votes accepted in earlier ballots.
    #[kind("phase-1b", recovery)]
    Phase1b(TxId, Ballot, Proposals),
    /// Phase 2a: the vote that the leader proposes for each participant.
    #[kind("phase-2a", recovery)]
    Phase2a(TxId, Ballot, Vec<(NodeId, Vote)>),
    /// Phase 2b: the acceptor has accepted all proposed votes.
    #[kind("phase-2b", recovery)]
    Phase2b(TxId, Ballot),
    /// Rejects a phase 1a or 2a request. Holds the higher ballot that the acceptor has promised.
    #[kind(recovery)]
    Preempted(TxId, Ballot),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// A participant's yes vote.
    Prepared(TxId, Box<Work>),
    /// A participant has aborted the transaction locally.
    Aborted(TxId),
    /// A participant has committed the transaction locally.
    Committed(TxId),
    /// An acceptor's complete state for a transaction. Supersedes earlier `Acceptor` records for that transaction.
    Acceptor { tx: TxId, participants: Vec<NodeId>, promised: Ballot, accepted: Proposals },
}
