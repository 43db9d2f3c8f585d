//! The messages, log records and timers of EPaxos.

use crate::ballot::{Ballot, Proposal};
use quorate::machine::Command;
use quorate::prelude::{Nanos, UpdateId, VersionVector};
use quorate_derive::{Message, Timer, Wire};

/// An instance: its coordinator (`origin`), and its number there. Numbers start at 1 and have no gaps.
pub(super) type Id = UpdateId;

/// The ballot of an instance's coordinator. All others belong to recoveries.
pub(super) const FIRST_BALLOT: Ballot = Ballot { round: 0, proposer: 0 };

/// The subject of consensus in an instance. The default is the no-op.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Value {
    pub(super) command: Option<Command>,
    /// The command depends on each conflicting command of a coordinator up to this number. So the size does not grow with the
    /// history.
    pub(super) deps: VersionVector,
}

impl Value {
    /// Meaningful only if the command in `other` conflicts with this one.
    pub(super) fn depends_on(&self, other: Id) -> bool {
        other.number <= self.deps.count(other.origin)
    }

    /// Whether this is a command that can be executed without the conflicting command in `other`.
    pub(super) fn misses(&self, other: Id) -> bool {
        self.command.is_some() && !self.depends_on(other)
    }
}

/// An acceptor's part in the earlier ballots of an instance.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Vote {
    /// It has accepted nothing, and is in no fast quorum.
    Neither,
    /// It has pre-accepted the coordinator's value without adding a dependency.
    Fast(Value),
    Accepted(Proposal<Value>),
}

/// The conflicting commands that miss a command in recovery, and that this command misses too.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Rivals {
    /// At least one is committed.
    Committed,
    /// These were proposed so, but may still gain the dependency.
    Open(Vec<Id>),
}

/// How long the others should wait before they recover the sender's instances, if `recovery-timeout` is less. 0 takes no bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Patience(pub(super) Nanos);

impl quorate_engine::Wire for Patience {
    fn encode(&self, sink: &mut impl quorate_engine::Sink) {
        if self.0 > 0 {
            sink.u64(self.0);
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
pub(super) enum Message {
    PreAccept {
        id: Id,
        value: Value,
    },
    PreAcceptOk {
        id: Id,
        deps: VersionVector,
    },
    Accept {
        id: Id,
        value: Value,
        ballot: Ballot,
    },
    AcceptOk {
        id: Id,
        ballot: Ballot,
    },
    /// Also answers any request about a committed instance.
    Commit {
        id: Id,
        value: Value,
    },
    #[kind(recovery)]
    Recover {
        id: Id,
        ballot: Ballot,
    },
    #[kind(recovery)]
    RecoverOk {
        id: Id,
        ballot: Ballot,
        vote: Vote,
    },
    #[kind(recovery)]
    Validate {
        id: Id,
        ballot: Ballot,
        value: Value,
    },
    #[kind(recovery)]
    ValidateOk {
        id: Id,
        ballot: Ballot,
        rivals: Rivals,
    },
    /// A recovery waits for rivals, and has found so many fast votes that none of its rivals can have a fast quorum.
    #[kind(recovery)]
    Waiting {
        id: Id,
    },
    /// The sender has committed all of these instances.
    #[kind(heartbeat)]
    Heartbeat {
        committed: VersionVector,
        patience: Patience,
    },
    #[kind(recovery)]
    CatchUp(Vec<Id>),
    #[kind(recovery)]
    CaughtUp(Vec<(Id, Value)>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Record {
    Instance(Id, Change),
    /// Earlier records were lost, so the acceptor may have forgotten promises.
    DiskLost,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) enum Change {
    /// The coordinator's value, and the dependencies in the answer.
    PreAccepted(Value, VersionVector),
    Promised(Ballot),
    /// The coordinator's value, as a recovery has passed it on.
    Validated(Value),
    Accepted(Proposal<Value>),
    /// The only change that is not forced, because a recovery would find the value again.
    Committed(Value),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(super) enum Timer {
    Resend,
    Recovery,
    Heartbeat,
    CatchUp,
}
