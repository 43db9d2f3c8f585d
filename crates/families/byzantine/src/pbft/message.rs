//! Messages, certificates and log records of PBFT, which tolerates f byzantine replicas among 3f+1.

use crate::vote::{Batch, Digest, Phase, SignedRequest, Vote};
use quorate::machine::Machine;
use quorate::prelude::*;
use quorate_engine::SharedContent;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge_signed = super::forgery::forge)]
pub enum Message {
    PrePrepare(PrePrepare),
    // Reports count a vote under the name of its phase. `0: vote` binds the first field.
    #[kind("prepare")]
    #[kind("commit", 0: vote, if vote.phase == Phase::Commit)]
    #[kind("checkpoint", 0: vote, if vote.phase == Phase::Checkpoint)]
    Vote(Signed<Vote>),
    ViewChange(Signed<ViewChange>),
    NewView(Signed<NewView>),
    #[kind(heartbeat)]
    Status(Status),
    /// Forwards client requests that have been pending for a whole status interval, in case the recipient missed them.
    #[kind(retry)]
    Requests(Vec<SignedRequest>),
    /// Retransmits a message that the recipient is missing, according to the recipient's `Status`.
    #[kind("again", retry)]
    Retransmitted(Box<Message>),
    /// Committed batches that the recipient has not executed, each with its commit certificate.
    #[kind(recovery)]
    Decisions(Vec<Committed>),
    /// State transfer: the sender's stable checkpoint, for a recipient whose own stable checkpoint is older.
    #[kind(recovery)]
    State(SharedContent<StableCheckpoint>),
}

/// The primary's proposal of a batch. `vote` names the view, the sequence number and the digest of the batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct PrePrepare {
    pub vote: Signed<Vote>,
    pub batch: Batch,
}

/// A prepared certificate: a pre-prepare and 2f matching prepares from backups. It proves that no other batch can be prepared
/// for the same view and sequence number.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Prepared {
    pub pre_prepare: PrePrepare,
    pub prepares: Vec<Signed<Vote>>,
}

/// A commit certificate: a batch and 2f+1 matching commits. Any replica can verify it, whatever its current view.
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

/// A request to move to `view`. Reports every batch that the sender has prepared, because such a batch may have committed.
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
    /// Derived deterministically from `view_changes`, so every backup can verify these pre-prepares.
    pub pre_prepares: Vec<PrePrepare>,
}

/// A replica's progress, from which its peers work out what to retransmit.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Status {
    pub view: u32,
    /// False during a view change.
    pub is_view_active: bool,
    pub stable_sequence: u32,
    pub last_executed: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    /// The replica has accepted (or, as primary, created) this pre-prepare.
    Accepted(PrePrepare),
    Prepared(Prepared),
    Committed(Committed),
    Stable(SharedContent<StableCheckpoint>),
    /// The replica has asked for this view, and no longer takes part in earlier views.
    ViewChangeStarted(u32),
    /// The replica has entered the view that this message starts.
    ViewEntered(Signed<NewView>),
}
