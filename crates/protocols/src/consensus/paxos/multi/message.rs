//! Messages ("Paxos made simple", §3) and log records.

use crate::consensus::paxos::ballot::{Ballot, Proposal};
use crate::replication::machine::{Command, Machine};
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::{NodeId, OpId, SharedContent, Wire};

/// The 1-based index of an instance in the log. 0 means "before the first slot".
pub type Slot = u64;

/// A value that is proposed or chosen in a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Value {
    /// "A special 'no-op' command that leaves the state unchanged" (§3), for a gap in the log.
    Noop,
    Command(Command),
}

impl Value {
    fn command(&self) -> Option<&Command> {
        match self {
            Value::Noop => None,
            Value::Command(command) => Some(command),
        }
    }

    /// The client's operation, if the value is a command.
    pub(super) fn operation(&self) -> Option<OpId> {
        self.command().map(|command| command.operation)
    }

    /// The digest for the monitor; `None` for a no-op.
    pub(super) fn digest(&self) -> Option<u64> {
        self.command().map(Command::wire_digest)
    }
}

/// A snapshot, which replaces the log up to a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Snapshot {
    /// The last slot that the snapshot includes.
    pub last: Slot,
    /// The state machine after that slot.
    pub machine: Machine,
}

/// Values for consecutive slots.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Batch {
    pub ballot: Ballot,
    /// The slot of the first value.
    pub first: Slot,
    pub values: SharedContent<Vec<Value>>,
    /// The sender's commit index: it knows the chosen values of all slots up to this one.
    pub commit: Slot,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Phase 1a, for all slots from this one on.
    Prepare(Ballot, Slot),
    /// Phase 1b: a promise, with the proposals accepted in these slots.
    Promise(Ballot, Vec<(Slot, Proposal<Value>)>),
    /// Phase 2a.
    #[kind("accept")]
    #[kind("accept-again", retry, again: true)]
    Accept {
        batch: Batch,
        /// Whether this is a retry.
        #[wire(skip)]
        again: bool,
    },
    /// Phase 2b: the values of `count` slots from `first` on are accepted.
    Accepted { ballot: Ballot, first: Slot, count: u32 },
    /// Rejects a ballot, because a higher one was promised.
    Refuse { ballot: Ballot, promised: Ballot },
    /// Shows that the leader is alive.
    #[kind(heartbeat)]
    Heartbeat {
        ballot: Ballot,
        /// Numbers the leader's rounds of heartbeats. A server that answers a round still accepted the leader after the round
        /// began.
        round: u64,
        /// The leader knows the chosen values of all slots up to here.
        commit: Slot,
    },
    /// The response to a heartbeat, to chosen values or to a snapshot.
    #[kind(heartbeat)]
    Heard {
        ballot: Ballot,
        /// The round that this answers; 0 for none.
        round: u64,
        /// The sender knows the chosen values of all slots up to here.
        chosen_upto: Slot,
        /// Whether the sender may lack values that the leader knows.
        is_behind: bool,
    },
    /// Chosen values for a server that lacks them.
    #[kind(recovery)]
    Chosen(Batch),
    /// A snapshot for a server that lacks values which the log no longer has.
    #[kind(recovery)]
    InstallSnapshot(Ballot, SharedContent<Snapshot>),
    /// Rejects a request for a promise, because the sender hears from this leader.
    Keeps(NodeId),
    /// Asks a peer for the chosen values from this slot on. The sender cannot hear the leader, and has clients to answer.
    #[kind(recovery)]
    CatchUp(Slot),
    /// The response to `CatchUp`.
    #[kind(recovery)]
    CaughtUp {
        /// Set if the sender has compacted the first slot that was requested.
        snapshot: Option<SharedContent<Snapshot>>,
        /// The chosen proposals of consecutive slots.
        chosen: Vec<(Slot, Proposal<Value>)>,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// The server started a ballot in this round: "each proposer remembers (in stable storage) the highest-numbered proposal it
    /// has attempted to issue" (§2.5).
    Attempted(u64),
    /// The acceptor promised a ballot, for all slots.
    Promised(Ballot),
    /// The acceptor accepted a proposal.
    Accepted(Slot, Proposal<Value>),
    /// The server learned that this value was chosen.
    Chosen(Slot, Proposal<Value>),
    /// The commit index: the logged values of all slots up to this one are chosen.
    ChosenUpto(Slot),
    /// Replaces the log up to the snapshot's last slot.
    Snapshot(SharedContent<Snapshot>),
    /// Marks that earlier records were lost, so the acceptor may have forgotten promises.
    DiskLost,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// No leader was heard for an election timeout.
    Election,
    /// No leader was heard for the shortest election timeout, so the acceptor may promise others.
    Silence,
    /// The leader sends heartbeats.
    Heartbeat,
    /// The leader checks whether it has heard from a majority.
    Quorum,
}
