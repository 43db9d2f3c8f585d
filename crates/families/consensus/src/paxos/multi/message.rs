//! The messages, log records and timers of Multi-Paxos (Lamport, "Paxos made simple", §3).

use crate::paxos::ballot::{Ballot, Proposal};
use quorate::machine::{Command, Machine};
use quorate_derive::{Message, Timer, Wire};
use quorate_engine::{NodeId, OpId, SharedContent, Wire};

/// The 1-based index of an instance in the log. 0 means "before the first slot".
pub type Slot = u64;
/// Proposals with their slots, in slot order.
pub type Proposals = Vec<(Slot, Proposal<Value>)>;
pub type SharedSnapshot = SharedContent<Snapshot>;

/// A value that is proposed or chosen in a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Value {
    /// "A special 'no-op' command that leaves the state unchanged" (§3). It fills a gap in the log.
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

    /// The hash by which the safety monitor compares values; `None` for a no-op.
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
    /// The leader's commit index: the last slot up to which the leader knows all chosen values.
    pub leader_commit: Slot,
}

/// The response to `Heartbeat`, `Chosen` or `InstallSnapshot`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct HeartbeatResponse {
    pub ballot: Ballot,
    /// The acknowledged heartbeat round; 0 in a response to `Chosen` or `InstallSnapshot`.
    pub round: u64,
    /// The sender's commit index.
    pub commit_index: Slot,
    /// Whether the sender may lack values that the leader knows.
    pub is_behind: bool,
}

/// A message between servers. `#[kind]` sets the name and the category under which reports count the message.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub enum Message {
    /// Phase 1a: requests a promise for the given slot and all later slots.
    Prepare(Ballot, Slot),
    /// Phase 1b: a promise, with the proposals accepted in the requested slots.
    Promise(Ballot, Proposals),
    /// Phase 2a: asks the acceptor to accept a batch of values.
    #[kind("accept")]
    #[kind("accept-again", retry, is_retry: true)]
    Accept {
        batch: Batch,
        /// Set on retransmissions, which reports count separately.
        #[wire(skip)]
        is_retry: bool,
    },
    /// Phase 2b: the sender has accepted the values of `count` slots, starting at `first`.
    Accepted { ballot: Ballot, first: Slot, count: u32 },
    /// Rejects a ballot, because a higher one was promised.
    Refuse { ballot: Ballot, promised: Ballot },
    /// Shows that the leader is alive.
    #[kind(heartbeat)]
    Heartbeat {
        ballot: Ballot,
        /// Numbers the leader's heartbeat broadcasts. A response proves that the follower still followed after the round began.
        round: u64,
        leader_commit: Slot,
    },
    #[kind("heard", heartbeat)]
    HeartbeatResponse(HeartbeatResponse),
    /// Chosen values for a server that lacks them.
    #[kind(recovery)]
    Chosen(Batch),
    /// A snapshot for a server that lacks values which have been compacted away.
    #[kind(recovery)]
    InstallSnapshot(Ballot, SharedSnapshot),
    /// Rejects a `Prepare`, because the sender still hears from the given leader.
    #[kind("keeps")]
    LeaderHint(NodeId),
    /// Asks a peer for the chosen values from the given slot on. Sent by a server that has waiting clients but no leader contact.
    #[kind(recovery)]
    CatchUp(Slot),
    /// The response to `CatchUp`: the snapshot if the first requested slot has been compacted, and consecutive chosen proposals.
    #[kind("caught-up", recovery)]
    CatchUpResponse { snapshot: Option<SharedSnapshot>, chosen: Proposals },
}

/// A record of the write-ahead log.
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
    CommitIndex(Slot),
    /// Replaces the log up to the snapshot's last slot.
    Snapshot(SharedSnapshot),
    /// Marks that earlier records were lost, so the acceptor may have forgotten promises.
    DiskLost,
}

impl Record {
    pub(super) fn snapshot_last_slot(&self) -> Option<Slot> {
        if let Record::Snapshot(snapshot) = self { Some(snapshot.last) } else { None }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// Fires when the server has not heard from a leader for a randomized election timeout.
    Election,
    /// Fires after the minimum election timeout without leader contact. The acceptor then stops refusing other candidates.
    LeaderSilence,
    /// Makes the leader send heartbeats.
    Heartbeat,
    /// Makes the leader check that it has heard from a majority.
    QuorumCheck,
}
