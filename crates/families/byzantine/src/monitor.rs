//! The facts (events) that BFT replicas report, and a monitor that checks two properties during the run: agreement (honest
//! replicas decide the same batches) and accountability (no honest replica is caught equivocating: signing conflicting votes).

use super::BftActor;
use super::durable_locks::{DurableLocks, Quorum};
use super::options::{Algorithm, Options};
use super::vote::{Batch, Digest, Phase, Vote, operation_id};
use quorate::prelude::*;

pub const AGREEMENT: &str = "agreement";
pub const VALIDITY: &str = "validity";
pub const TERMINATION: &str = "termination";
pub const ACCOUNTABILITY: &str = "accountability";

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub enum Fact {
    /// A replica became the leader of a view.
    #[fact(becomes_leader, term_field = view)]
    #[story("became the leader of view {view}")]
    Leads { view: u32 },
    /// A replica suspected its leader and asked for a later view.
    #[story("suspected its leader and asked for view {view}")]
    Suspects { view: u32 },
    /// A replica entered a view because a quorum had asked for that view.
    #[story("entered view {view}")]
    ViewChanged { view: u32 },
    /// A replica decided the batch of requests for a sequence number.
    #[fact(not_stored)]
    #[story("decided {batch} for sequence {sequence}")]
    Decided { sequence: u32, digest: Digest, batch: Batch },
    /// A replica made a checkpoint stable and discarded the log up to that checkpoint (PBFT only).
    Checkpoint { sequence: u32 },
    /// A replica caught up by fetching a checkpoint from a peer (PBFT only).
    Transferred { sequence: u32 },
    /// A replica verified a vote.
    #[fact(monitor_only)]
    #[story("verified a {phase} vote of view {view}")]
    Verified(Signed<Vote>),
    /// A replica restarted from a new or damaged disk and could read `readable_count` records.
    #[fact(monitor_only)]
    #[story("could read {readable_count} records of its disk")]
    DiskDamaged { readable_count: usize },
}

/// The batch that the honest replica `node` decided for a sequence number.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Decision {
    pub node: NodeId,
    pub digest: Digest,
    pub batch: Batch,
}

/// A signed vote, and an honest replica that has verified the vote.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct WitnessedVote {
    pub witness: NodeId,
    pub vote: Signed<Vote>,
}

/// Two votes of one signer that differ only in their digests: the proof of an equivocation.
pub type EquivocationProof = [WitnessedVote; 2];

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct AgreementMonitor {
    /// Used to ignore the facts of byzantine replicas and to excuse their equivocations. Equivocations are detected without it.
    byzantine_replicas: ChunkSet<NodeId>,
    /// How many records each replica has made durable.
    durable_record_counts: ChunkMap<NodeId, usize>,
    /// Replicas that have lost durable records. They may have forgotten their votes, so they count as faulty and may equivocate.
    replicas_with_lost_records: ChunkSet<NodeId>,
    /// The first decision on each sequence number.
    pub(super) decisions: ChunkMap<u32, Decision>,
    /// The first vote seen for each (view, sequence number, phase, signer), pooled over all honest replicas.
    first_votes: ChunkMap<(u32, u32, Phase, NodeId), WitnessedVote>,
    /// The first proof of equivocation found against each signer.
    pub(super) equivocation_proofs: ChunkMap<NodeId, EquivocationProof>,
    pub(super) locks: DurableLocks,
}

impl AgreementMonitor {
    /// The replicas that have lied or lost durable records.
    pub(super) fn faulty_count(&self) -> usize {
        self.byzantine_replicas.len() + self.replicas_with_lost_records.difference(&self.byzantine_replicas).count()
    }

    /// Fails if another honest replica has decided a different batch for `sequence`.
    fn check_decision(&mut self, sequence: u32, decision: Decision) -> Result<(), PropertyViolation> {
        let first = self.decisions.entry(sequence).or_insert_with(|| decision.clone());
        if first.digest == decision.digest {
            return Ok(());
        }
        let (conflicting, original) = (describe_decision(&decision), describe_decision(first));
        let evidence =
            format!("{} decides {conflicting} for sequence {sequence}, but {} decided {original}", decision.node, first.node);
        Err(PropertyViolation { property: AGREEMENT, evidence })
    }

    /// Records a vote that `witness` has verified. Fails if the vote contradicts an earlier vote of an honest signer.
    fn check_vote(&mut self, witness: NodeId, vote: &Signed<Vote>) -> Result<(), PropertyViolation> {
        let signer = vote.signer();
        let witnessed = || WitnessedVote { witness, vote: vote.clone() };
        let first = self.first_votes.entry((vote.view, vote.sequence, vote.phase, signer)).or_insert_with(witnessed);
        if first.vote.digest == vote.digest || self.equivocation_proofs.contains_key(&signer) {
            return Ok(());
        }
        let proof = self.equivocation_proofs.entry(signer).or_insert([first.clone(), witnessed()]);
        if self.byzantine_replicas.contains(&signer) || self.replicas_with_lost_records.contains(&signer) {
            return Ok(());
        }
        let evidence = format!("{signer} is honest, but {}", describe_proof(proof));
        Err(PropertyViolation { property: ACCOUNTABILITY, evidence })
    }
}

fn describe_decision(Decision { digest, batch, .. }: &Decision) -> String {
    let operations: Vec<String> = batch.iter().map(|request| operation_id(request).0.to_string()).collect();
    match &operations[..] {
        [] => format!("{digest:?} (no request)"),
        [operation] => format!("{digest:?} (operation {operation})"),
        _ => format!("{digest:?} (operations {})", operations.join(", ")),
    }
}

pub(super) fn describe_proof([first_seen, second_seen]: &EquivocationProof) -> String {
    let Vote { phase, view, sequence, digest } = *first_seen.vote;
    let phase = match phase {
        Phase::Proposal => "proposal",
        Phase::Prepare => "prepare vote",
        Phase::PreCommit => "pre-commit vote",
        Phase::Commit => "commit vote",
        Phase::Checkpoint => "checkpoint",
    };
    let sequence_text = if sequence == 0 { String::new() } else { format!(" for sequence {sequence}") };
    let (signer, second_digest) = (first_seen.vote.signer(), second_seen.vote.digest);
    let first_text = format!("a {phase} of {signer}{sequence_text} in view {view} with digest {digest:?}");
    format!("{} holds {first_text}, and {} holds one with {second_digest:?}", first_seen.witness, second_seen.witness)
}

impl<A: BftActor> Monitor<A> for AgreementMonitor {
    const PROPERTIES: &'static [&'static str] = &[AGREEMENT, ACCOUNTABILITY];

    fn fact(&mut self, options: &Options, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            _ if self.byzantine_replicas.contains(&node) => Ok(()),
            Fact::Decided { sequence, digest, batch } => {
                let quorum = Quorum { size: options.quorum(), liars: &self.byzantine_replicas };
                match options.algorithm {
                    Algorithm::Pbft => self.locks.decide_slot(node, *sequence, *digest, &quorum),
                    Algorithm::HotStuff | Algorithm::ChainedHotStuff => self.locks.decide_block(node, *digest, &quorum),
                }
                self.check_decision(*sequence, Decision { node, digest: *digest, batch: batch.clone() })
            }
            Fact::Verified(vote) => self.check_vote(node, vote),
            // Count the replica as faulty only if durable records are missing. The damage may instead be a torn write, which
            // loses no durable record.
            Fact::DiskDamaged { readable_count }
                if self.durable_record_counts.get(&node).is_some_and(|count| count > readable_count) =>
            {
                self.replicas_with_lost_records.insert(node);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn durable(&mut self, node: NodeId, records: &[A::Record]) {
        *self.durable_record_counts.entry(node).or_default() += records.len();
        if !self.byzantine_replicas.contains(&node) {
            records.iter().for_each(|record| self.locks.add_record(node, record));
        }
    }

    fn byzantine(&mut self, node: NodeId) {
        self.byzantine_replicas.insert(node);
    }
}
