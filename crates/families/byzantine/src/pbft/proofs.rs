//! The [proofs](crate::proofs) of PBFT. A replica logs each proposal and certificate before it acts on it.

use super::message::{CheckpointProof, Committed, Message, NewView, PrePrepare, Prepared, Record};
use super::replica::Replica;
use crate::proofs::{StoredFlaws, Validity, check_proposal, check_requests, leader, require};
use crate::vote::{Digest, Phase, Vote, empty_batch};
use quorate::invariants::{Input, Invariant};
use quorate::prelude::*;

type Step<'a> = quorate::invariants::Step<'a, Replica>;

#[derive(Default)]
pub(super) struct Proofs(StoredFlaws);

impl Invariant<Replica> for Proofs {
    fn note(&mut self, step: &Step<'_>, input: &Input<'_, Replica>) {
        if let Input::Durable(record) = input {
            self.0.note(step.node, check_record(step, record));
        }
    }

    fn check_message(&mut self, step: &Step<'_>, _: NodeId, _: &Message) -> Result<(), String> {
        self.0.check(step.node)
    }
}

fn check_record(step: &Step<'_>, record: &Record) -> Validity {
    match record {
        Record::Accepted(pre_prepare) => check_pre_prepare(step, pre_prepare).and(check_requests(step, &pre_prepare.batch)),
        Record::Prepared(prepared) => check_prepared(step, prepared),
        Record::Committed(Committed { view, sequence, batch, commits }) => {
            let commit = Vote { phase: Phase::Commit, view: *view, sequence: *sequence, digest: Digest::of(batch) };
            require(signers(step, commits, commit).len() >= quorum(step), "a decision without a quorum of commits")
        }
        Record::Stable(checkpoint) => {
            require(checkpoint.proof.digest == Digest::of(&checkpoint.snapshot), "a state that its checkpoint does not name")?;
            check_checkpoint(step, &checkpoint.proof)
        }
        Record::ViewChangeStarted(_) => Ok(()),
        Record::ViewEntered(new_view) => check_new_view(step, new_view),
    }
}

fn quorum(step: &Step<'_>) -> usize {
    step.options.quorum() as usize
}

/// The replicas that have really signed `expected`.
fn signers(step: &Step<'_>, votes: &[Signed<Vote>], expected: Vote) -> ChunkSet<NodeId> {
    votes.iter().filter(|vote| ***vote == expected && step.verify(vote)).map(Signed::signer).collect()
}

fn check_pre_prepare(step: &Step<'_>, PrePrepare { vote, batch }: &PrePrepare) -> Validity {
    check_proposal(step, vote, Vote { phase: Phase::Proposal, digest: Digest::of(batch), ..**vote }, leader(step, vote.view))
}

fn check_prepared(step: &Step<'_>, Prepared { pre_prepare, prepares }: &Prepared) -> Validity {
    check_pre_prepare(step, pre_prepare)?;
    let mut signers = signers(step, prepares, Vote { phase: Phase::Prepare, ..*pre_prepare.vote });
    signers.insert(pre_prepare.vote.signer());
    require(signers.len() >= quorum(step), "a prepared certificate without a quorum")
}

fn check_checkpoint(step: &Step<'_>, CheckpointProof { sequence, digest, votes }: &CheckpointProof) -> Validity {
    let vote = Vote { phase: Phase::Checkpoint, view: 0, sequence: *sequence, digest: *digest };
    require(*sequence == 0 || signers(step, votes, vote).len() >= quorum(step), "a checkpoint without a quorum")
}

fn check_new_view(step: &Step<'_>, new_view: &Signed<NewView>) -> Validity {
    let NewView { view, view_changes, pre_prepares } = &**new_view;
    require(new_view.signer() == leader(step, *view) && step.verify(new_view), "a new view that its primary has not signed")?;
    let asking = view_changes.iter().filter(|view_change| view_change.view == *view && step.verify(view_change));
    let asking: ChunkSet<NodeId> = asking.map(Signed::signer).collect();
    require(asking.len() >= quorum(step), "a new view that no quorum has asked for")?;
    // For each sequence number, the digests that were prepared, by view.
    let mut prepared_digests: ChunkMap<u32, ChunkSet<(u32, Digest)>> = ChunkMap::new();
    let mut stable_sequence = 0;
    for view_change in view_changes {
        check_checkpoint(step, &view_change.checkpoint)?;
        stable_sequence = stable_sequence.max(view_change.checkpoint.sequence);
        for prepared in &view_change.prepared {
            check_prepared(step, prepared)?;
            let vote = &prepared.pre_prepare.vote;
            prepared_digests.entry(vote.sequence).or_default().insert((vote.view, vote.digest));
        }
    }
    let sequence_max = prepared_digests.keys().copied().fold(stable_sequence, u32::max);
    let sequences = pre_prepares.iter().map(|pre_prepare| pre_prepare.vote.sequence);
    require(sequences.eq(stable_sequence + 1..=sequence_max), "a new view that does not propose each open sequence number once")?;
    for pre_prepare in pre_prepares {
        check_pre_prepare(step, pre_prepare)?;
        let vote = &pre_prepare.vote;
        let is_implied = match prepared_digests.get(&vote.sequence) {
            // Too many liars can prepare two batches in one view.
            Some(digests) => digests.last().is_some_and(|(highest_view, _)| digests.contains(&(*highest_view, vote.digest))),
            None => pre_prepare.batch == empty_batch(),
        };
        require(vote.view == *view && is_implied, "a new view with a proposal that its view changes do not imply")?;
    }
    Ok(())
}
