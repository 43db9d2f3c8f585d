//! Messages, quorum certificates (QCs) and log records of HotStuff (Yin et al. 2019).

use crate::vote::{Batch, Digest, Phase, SignedRequest, Vote};
use quorate::prelude::*;
use quorate_engine::SharedContent;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
#[message(forge_signed = super::forgery::forge)]
pub enum Message {
    /// Tells the leader of a view that the sender has entered that view, and carries the sender's highest QC.
    NewView { view: u32, high_qc: Qc },
    /// The paper's `prepare` message, or its `generic` message in chained HotStuff.
    Propose(Proposal),
    /// A replica's vote, sent to the replica that aggregates the votes of the view.
    Vote(Signed<Vote>),
    /// The leader broadcasts the QC of one phase to start the next phase. Basic HotStuff only.
    #[kind("decide")]
    #[kind("pre-commit", 0: qc, if qc.phase() == Phase::Prepare)]
    #[kind("commit", 0: qc, if qc.phase() == Phase::PreCommit)]
    Certified(Qc),
    /// The sender has timed out and asks to move to `requested_view` or a later view.
    Timeout { requested_view: u32 },
    #[kind(heartbeat)]
    Status(Status),
    /// Forwards client requests that have been pending for a whole status interval, in case the recipient missed them.
    #[kind(retry)]
    Requests(Vec<SignedRequest>),
    /// Retransmits a message that the recipient is missing, according to the recipient's `Status`.
    #[kind("again", retry)]
    Retransmitted(Box<Message>),
    /// The block that `qc` certifies and its ancestors, newest first.
    #[kind(recovery)]
    Chain { qc: Qc, blocks: Vec<Block> },
}

pub type Block = SharedContent<BlockContent>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct BlockContent {
    pub view: u32,
    pub parent: Digest,
    pub batch: Batch,
}

/// The digest of the genesis block, the root of the block tree. That block has view 0 and needs no votes.
pub const GENESIS: Digest = Digest(0);

/// A quorum certificate: proof that a quorum has cast the same vote. Only [`Qc::GENESIS`] has no votes.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct Qc(pub Option<Certificate<Vote>>);

impl Qc {
    pub const GENESIS: Qc = Qc(None);

    pub fn view(&self) -> u32 {
        self.0.as_ref().map_or(0, |vote| vote.view)
    }

    pub fn phase(&self) -> Phase {
        self.0.as_ref().map_or(Phase::Commit, |vote| vote.phase)
    }

    /// The digest of the certified block.
    pub fn block(&self) -> Digest {
        self.0.as_ref().map_or(GENESIS, |vote| vote.digest)
    }

    /// Orders QCs by view and phase. A QC of a later phase implies the QCs of the earlier phases in the same view.
    pub fn rank(&self) -> (u32, Phase) {
        (self.view(), self.phase())
    }
}

/// A leader's proposal of a new block. `vote` is the leader's signature on the block.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Proposal {
    pub vote: Signed<Vote>,
    pub block: Block,
    /// The QC of the block's parent.
    pub justify: Qc,
}

pub fn vote_for_block(phase: Phase, block: &Block) -> Vote {
    Vote { phase, view: block.view, sequence: 0, digest: Digest::of(block) }
}

/// A replica's progress, from which its peers work out what to retransmit.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Status {
    pub view: u32,
    /// The highest view that the replica has requested in a `Timeout`.
    pub requested_view: u32,
    pub high_qc: Qc,
    /// Whether the replica has the block that `high_qc` certifies.
    pub has_high_qc_block: bool,
    /// The view of the last decided block.
    pub decided_view: u32,
}

/// The state that must be durable before the replica sends a vote, a proposal or a timeout.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct HardState {
    pub view: u32,
    /// The highest view that the replica has requested in a `Timeout`. Invariant: at least `view`.
    pub requested_view: u32,
    /// The latest view in which the replica has proposed a block.
    pub proposed_view: u32,
    /// The view and phase of the last vote. Each new vote must have a greater (view, phase).
    pub last_voted: (u32, Phase),
    /// The view of the QC on which the replica is locked (the paper's *lockedQC*).
    pub locked_view: u32,
    pub high_qc: Qc,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub enum Record {
    State(HardState),
    Block(Block),
    /// A QC that caused at least one block to be decided.
    Decided(Qc),
}
