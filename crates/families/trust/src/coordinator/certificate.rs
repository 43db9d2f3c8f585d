//! The certificate of a round: the evidence of each stage, and the root of a Merkle tree (RFC 6962) with one leaf for each.

use super::ledger::Decision;
use super::market::{Share, UnitValues};
use super::messages::Deal;
use super::proofs::{Block, Pair, RangeProof};
use super::{Ctx, Mistake};
use ct_merkle::mem_backed_tree::MemoryBackedTree;
use quorate::prelude::*;
use sha2::Sha256;
use std::fmt;

/// A participant's statement that it would not trade the committed share at this price.
#[derive(Clone, PartialEq, Eq, Hash, Wire)]
pub(super) struct Acceptance {
    pub(super) deal: Deal,
    pub(super) price: UnitValues,
    pub(super) commitments: Pair,
}

impl fmt::Debug for Acceptance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.deal.fmt(f)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Wire)]
pub(super) struct Evidence {
    pub(super) pool: u32,
    /// The number of the allocation, which reads return.
    pub(super) value: u64,
    pub(super) supply: Share,
    pub(super) deal: Deal,
    /// The allocation that was in force when the round was opened.
    pub(super) previous: Option<u64>,
    pub(super) price: UnitValues,
    /// In ascending order of the signers.
    pub(super) acceptances: Vec<Signed<Acceptance>>,
    pub(super) proof: RangeProof,
    /// The organiser's statement. A verifier would need all shares and values to check it.
    pub(super) is_envy_free: bool,
    pub(super) attempts: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Wire)]
pub(super) struct Certificate {
    pub(super) evidence: Evidence,
    pub(super) root: Block,
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificate").field("round", &self.evidence.deal.round).field("bytes", &self.wire_len()).finish()
    }
}

/// Why a certificate is rejected. Stories show the names as sentences.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Flaw {
    RootDoesNotMatch,
    StateWasNotAgreed,
    MajorityHasNotAccepted,
    SharesDoNotAddUp,
    ShareIsOutOfRange,
}

impl Evidence {
    pub(super) fn participants(&self) -> Vec<NodeId> {
        self.acceptances.iter().map(Signed::signer).collect()
    }

    fn commitments(&self) -> Vec<Pair> {
        self.acceptances.iter().map(|acceptance| acceptance.commitments).collect()
    }

    pub(super) fn root(&self) -> Block {
        let stages = [
            encode("state", &(self.pool, self.value, self.supply)),
            encode("consensus", &(self.deal, self.previous)),
            encode("equilibrium", &(self.price, &self.acceptances)),
            encode("efficiency", &(self.commitments(), &self.proof)),
            encode("fairness", &self.is_envy_free),
            encode("availability", &self.participants()),
            encode("liveness", &self.attempts),
        ];
        let mut tree = MemoryBackedTree::<Sha256, Vec<u8>>::new();
        stages.into_iter().for_each(|leaf| tree.push(leaf));
        Block((*tree.root().as_bytes()).into())
    }

    pub(super) fn compose(self) -> Certificate {
        Certificate { root: self.root(), evidence: self }
    }
}

impl Certificate {
    /// `opening` is the log's decision on the round. Returns the multiplications that verifying the proofs took.
    pub(super) fn verify(&self, ctx: &mut Ctx<'_>, opening: Decision) -> Result<u64, Flaw> {
        let require = |holds: bool, flaw| if holds { Ok(()) } else { Err(flaw) };
        let (settings, evidence) = (ctx.options(), &self.evidence);
        let Evidence { supply, deal, previous, price, .. } = *evidence;
        require(self.root == evidence.root(), Flaw::RootDoesNotMatch)?;
        let is_agreed = supply == settings.supply() && opening == Decision::Opened { round: deal.round, previous };
        require(is_agreed, Flaw::StateWasNotAgreed)?;
        let participants = evidence.participants();
        let is_majority = participants.is_sorted_by(|a, b| a < b) && participants.len() >= majority(ctx.nodes()) as usize;
        let is_valid = |signed: &Signed<Acceptance>| (signed.deal, signed.price) == (deal, price) && ctx.verify(signed);
        require(is_majority && evidence.acceptances.iter().all(is_valid), Flaw::MajorityHasNotAccepted)?;
        let proved = settings.proofs.verify(&evidence.commitments(), supply, &evidence.proof);
        require(proved.adds_up || settings.has(Mistake::IgnoresConstraints), Flaw::SharesDoNotAddUp)?;
        require(proved.is_in_range || settings.has(Mistake::IgnoresRangeProof), Flaw::ShareIsOutOfRange)?;
        Ok(proved.multiplications)
    }
}

fn encode(stage: &str, evidence: &impl Wire) -> Vec<u8> {
    let mut leaf = Leaf(Vec::new());
    (stage, evidence).encode(&mut leaf);
    leaf.0
}

struct Leaf(Vec<u8>);

impl Sink for Leaf {
    fn u8(&mut self, value: u8) {
        self.0.push(value);
    }

    fn u32(&mut self, value: u32) {
        self.0.extend(value.to_le_bytes());
    }

    fn u64(&mut self, value: u64) {
        self.0.extend(value.to_le_bytes());
    }

    fn bytes(&mut self, value: &[u8]) {
        self.u32(value.len() as u32);
        self.0.extend(value);
    }

    /// An ideal signature has no bytes, so its digest stands in.
    fn add_size_and_digest(&mut self, length: u64, digest: u64) {
        self.u64(length);
        self.u64(digest);
    }
}
