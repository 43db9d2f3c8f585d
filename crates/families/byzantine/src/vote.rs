//! The signed votes of byzantine fault-tolerant (BFT) replicas, the signed requests of clients, and their verification.

use super::BftActor;
use super::monitor::Fact;
use super::options::Mistake;
use quorate::machine::Request;
use quorate::prelude::*;
use quorate_engine::SharedContent;
use quorate_engine::wire::FieldVisitor;
use std::fmt::{Debug, Formatter};

/// A request with the signature of its client.
pub type SignedRequest = Signed<(OpId, Request)>;

pub fn operation_id(request: &SignedRequest) -> OpId {
    request.0
}

/// The requests of one proposal. An empty batch is PBFT's null request.
pub type Batch = SharedContent<Vec<SignedRequest>>;

pub fn empty_batch() -> Batch {
    Batch::new(Vec::new())
}

/// Models a cryptographic hash: 64 bits in memory, but counted as `DIGEST_BYTES` on the wire.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub u64);

/// The size of a SHA-256 hash.
const DIGEST_BYTES: u64 = 32;

impl Digest {
    pub fn of<T>(content: &SharedContent<T>) -> Digest {
        Digest(content.digest())
    }
}

impl Wire for Digest {
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(DIGEST_BYTES, self.0);
    }

    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.word(self);
    }
}

impl Debug for Digest {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "#{:06x}", self.0 >> 40)
    }
}

/// The voting phases, in protocol order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Wire)]
pub enum Phase {
    /// The leader's proposal, which PBFT calls pre-prepare.
    Proposal,
    Prepare,
    /// Only in HotStuff.
    PreCommit,
    Commit,
    /// Only in PBFT. The view of such a vote is 0.
    Checkpoint,
}

/// A replica's support for the batch, block or checkpoint with this `digest`. An honest replica signs at most one digest for
/// each (phase, view, sequence number).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Vote {
    pub phase: Phase,
    pub view: u32,
    /// Always 0 in HotStuff, where a view has one proposal.
    pub sequence: u32,
    pub digest: Digest,
}

/// Verifies a replica's signature on a vote. Reports each valid vote to the monitor, which looks for conflicting votes.
pub fn verify_vote<A: BftActor>(ctx: &mut Context<'_, A>, vote: &Signed<Vote>) -> bool {
    let is_valid = vote.signer().0 < ctx.nodes() && (ctx.options().has_mistake(Mistake::UncheckedVote) || ctx.verify(vote));
    if is_valid {
        ctx.fact(Fact::Verified(vote.clone()));
    }
    is_valid
}

/// Whether all `votes` are valid votes for `expected`, from at least `quorum_size` distinct replicas.
pub fn verify_votes<A: BftActor>(ctx: &mut Context<'_, A>, votes: &[Signed<Vote>], expected: Vote, quorum_size: u32) -> bool {
    let signers: ChunkSet<NodeId> = votes.iter().map(Signed::signer).collect();
    let signer_count = if ctx.options().has_mistake(Mistake::RepeatedSigner) { votes.len() } else { signers.len() };
    signer_count >= quorum_size as usize && votes.iter().all(|vote| **vote == expected && verify_vote(ctx, vote))
}

/// Whether a client signed the request. Clients have the ids from `ctx.nodes()` upwards; a replica's signature is rejected.
pub fn verify_request<A: BftActor>(ctx: &mut Context<'_, A>, request: &SignedRequest) -> bool {
    ctx.options().has_mistake(Mistake::UncheckedRequest) || (request.signer().0 >= ctx.nodes() && ctx.verify(request))
}

/// The latest vote of each replica in each phase. A byzantine replica can overwrite only its own entries.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct VoteTable(ChunkMap<(Phase, NodeId), Signed<Vote>>);

impl VoteTable {
    /// Whether an identical vote is stored. Callers use this to avoid verifying a vote twice.
    pub fn contains(&self, vote: &Signed<Vote>) -> bool {
        self.get(vote.phase, vote.signer()) == Some(vote)
    }

    pub fn get(&self, phase: Phase, signer: NodeId) -> Option<&Signed<Vote>> {
        self.0.get(&(phase, signer))
    }

    /// Stores the vote, unless its signer has already voted in this phase of the same or a later view.
    pub fn insert(&mut self, vote: Signed<Vote>) {
        if self.get(vote.phase, vote.signer()).is_none_or(|stored| stored.view < vote.view) {
            self.0.insert((vote.phase, vote.signer()), vote);
        }
    }

    /// Returns `quorum_size` votes for `expected`, or `None` if there are fewer.
    pub fn matching_votes(&self, expected: Vote, quorum_size: u32) -> Option<Vec<Signed<Vote>>> {
        let in_phase = self.0.range((expected.phase, NodeId(0))..=(expected.phase, NodeId(u32::MAX)));
        let matching = in_phase.map(|(_, vote)| vote).filter(|vote| ***vote == expected).take(quorum_size as usize);
        (matching.clone().count() == quorum_size as usize).then(|| matching.cloned().collect())
    }
}

/// Given one view per replica, returns the highest view that `quorum_size` replicas have reached; 0 if there are too few views.
pub fn highest_view_reached_by(views: impl Iterator<Item = u32>, quorum_size: u32) -> u32 {
    let mut views: Vec<u32> = views.collect();
    views.compact_sort();
    views.len().checked_sub(quorum_size as usize).map_or(0, |index| views[index])
}
