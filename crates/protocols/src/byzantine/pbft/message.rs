//! Messages, certificates and log records of PBFT.

use crate::byzantine::vote::{Batch, Digest, Phase, SignedRequest, Vote};
use crate::replication::machine::Machine;
use quorate::prelude::*;
use quorate_engine::SharedContent;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge_signed = super::forgery::forge)]
pub enum Message {
    PrePrepare(PrePrepare),
    #[kind("prepare")]
    #[kind("commit", 0: vote, if vote.phase == Phase::Commit)]
    #[kind("checkpoint", 0: vote, if vote.phase == Phase::Checkpoint)]
    Vote(Signed<Vote>),
    ViewChange(Signed<ViewChange>),
    NewView(Signed<NewView>),
    #[kind(heartbeat)]
    Status(Status),
    /// Forwards client requests that have been pending for a whole status interval, in case the receiver lacks them.
    #[kind(retry)]
    Requests(Vec<SignedRequest>),
    /// Retransmits a message that the receiver's status showed to be missing.
    #[kind("again", retry)]
    Retransmitted(Box<Message>),
    /// Decisions that the receiver has not executed, each with its commit certificate.
    #[kind(recovery)]
    Decisions(Vec<Committed>),
    /// State transfer to a replica whose stable checkpoint is older.
    #[kind(recovery)]
    State(SharedContent<StableCheckpoint>),
}

/// The primary assigns a sequence number to a batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct PrePrepare {
    pub vote: Signed<Vote>,
    pub batch: Batch,
}

/// A pre-prepare with 2f matching prepares from backups. No other batch can be prepared for the same view and sequence number.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Prepared {
    pub pre_prepare: PrePrepare,
    pub prepares: Vec<Signed<Vote>>,
}

/// A batch with 2f+1 matching commits, which prove the decision to a replica in any view.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Committed {
    pub view: u32,
    pub sequence: u32,
    pub batch: Batch,
    pub commits: Vec<Signed<Vote>>,
}

pub type Snapshot = SharedContent<Machine>;

/// 2f+1 matching checkpoint votes. `votes` is empty for the initial state.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct CheckpointProof {
    pub sequence: u32,
    pub digest: Digest,
    pub votes: Vec<Signed<Vote>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct StableCheckpoint {
    pub proof: CheckpointProof,
    pub snapshot: Snapshot,
}

/// A request to move to `view`. It reports every batch that may have committed in an earlier view.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct ViewChange {
    pub view: u32,
    pub checkpoint: CheckpointProof,
    /// For each sequence number above the checkpoint, the prepared certificate with the highest view.
    pub prepared: Vec<Prepared>,
}

/// The new primary's proof that a quorum has asked for `view`, with the proposals that carry over from earlier views.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct NewView {
    pub view: u32,
    pub view_changes: Vec<Signed<ViewChange>>,
    /// Derived deterministically from `view_changes`, so every backup can verify them.
    pub pre_prepares: Vec<PrePrepare>,
}

/// A replica's progress, from which its peers work out what to retransmit.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Status {
    pub view: u32,
    /// False during a view change.
    pub is_active: bool,
    /// The sequence number of the stable checkpoint.
    pub stable: u32,
    /// The highest executed sequence number.
    pub executed: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    Accepted(PrePrepare),
    Prepared(Prepared),
    Committed(Committed),
    Stable(SharedContent<StableCheckpoint>),
    /// The replica has asked for this view, and no longer takes part in earlier views.
    ViewChangeStarted(u32),
    /// The replica has entered the view that this message starts.
    ViewEntered(Signed<NewView>),
}
