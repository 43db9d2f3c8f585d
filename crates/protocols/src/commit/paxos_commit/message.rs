//! Messages and log records.

use crate::commit::{AbortReason, Decision, Reads, Transaction, Tx, Value, Work};
use crate::consensus::paxos::ballot::{Ballot, Proposal};
use quorate::prelude::*;

/// The value that Paxos chooses for each participant (Gray and Lamport 2006, §4).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Vote {
    Aborted,
    Prepared,
}

/// The proposal that an acceptor has accepted for each participant.
pub type Proposals = Vec<(NodeId, Proposal<Vote>)>;

/// Each participant's vote is an instance of Paxos, whose phases and ballots are meant here (Gray and Lamport 2006, §4).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// BeginCommit: the participant that a client contacted votes yes, and asks the leader to handle the others.
    Begin {
        tx: Tx,
        transaction: Transaction,
        /// The values that the participant has read.
        values: Vec<Value>,
    },
    Prepare(Tx, Box<Work>),
    /// A participant is prepared: phase 2a of its instance, in the first ballot.
    Vote {
        tx: Tx,
        participants: Vec<NodeId>,
        /// The values that the participant has read.
        values: Vec<Value>,
    },
    /// A participant will never be prepared. Only the leader needs to know.
    Refuse(Tx, AbortReason),
    /// Phase 2b of all first ballots: all participants are prepared. With the values read if the receiver answers the client.
    Accepted(Tx, Reads),
    #[kind("decision")]
    #[kind("decision-again", recovery, again: true)]
    Decision {
        tx: Tx,
        decision: Decision,
        /// Whether this answers an inquiry, or comes from a later ballot.
        #[wire(skip)]
        again: bool,
        /// Empty unless the receiver answers the client.
        reads: Reads,
    },
    /// A participant asks for the decision, and names all participants. An acceptor that does not know it starts a new ballot.
    #[kind(recovery)]
    Inquire(Tx, Vec<NodeId>),
    /// Phase 1a of all instances, in a later ballot. Names the participants.
    #[kind("phase-1a", recovery)]
    Phase1a(Tx, Ballot, Vec<NodeId>),
    /// Phase 1b: a promise, with the votes accepted in earlier ballots.
    #[kind("phase-1b", recovery)]
    Phase1b(Tx, Ballot, Proposals),
    /// Phase 2a: the vote that the leader proposes for each participant.
    #[kind("phase-2a", recovery)]
    Phase2a(Tx, Ballot, Vec<(NodeId, Vote)>),
    /// Phase 2b: all proposed votes are accepted.
    #[kind("phase-2b", recovery)]
    Phase2b(Tx, Ballot),
    /// The acceptor has promised this ballot and rejects a lower one.
    #[kind(recovery)]
    Preempted(Tx, Ballot),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// A participant votes yes.
    Prepared(Tx, Box<Work>),
    /// A participant has aborted its part.
    Aborted(Tx),
    /// A participant has committed its part.
    Committed(Tx),
    /// The whole state of an acceptor for a transaction. Replaces earlier records.
    Acceptor { tx: Tx, participants: Vec<NodeId>, promised: Ballot, accepted: Proposals },
}
