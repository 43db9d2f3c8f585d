//! PBFT checkpoints. A checkpoint is stable once a quorum has signed the digest of its state. The log up to that state can then
//! be discarded, and a lagging replica can fetch the state from any peer.

use super::message::{CheckpointProof, Record, Snapshot, StableCheckpoint};
use super::replica::{Ctx, Replica};
use crate::monitor::Fact;
use crate::vote::{Digest, Phase, Vote, verify_votes};
use quorate_engine::SharedContent;

fn checkpoint_vote(sequence: u32, digest: Digest) -> Vote {
    Vote { phase: Phase::Checkpoint, view: 0, sequence, digest }
}

/// Whether a quorum has signed the checkpoint. The initial state, at sequence number 0, needs no signatures.
pub(super) fn verify_checkpoint(ctx: &mut Ctx<'_>, proof: &CheckpointProof) -> bool {
    proof.sequence == 0 || verify_votes(ctx, &proof.votes, checkpoint_vote(proof.sequence, proof.digest), ctx.options().quorum())
}

impl Replica {
    /// Takes a snapshot of the state machine and broadcasts a vote for its digest.
    pub(super) fn take_checkpoint(&mut self, ctx: &mut Ctx<'_>) {
        let snapshot = Snapshot::new(self.service.machine.clone());
        self.broadcast_vote(ctx, checkpoint_vote(self.last_executed, Digest::of(&snapshot)));
        self.slot_mut(self.last_executed).snapshot = Some(snapshot);
    }

    /// Makes this replica's checkpoint at `sequence` stable if a quorum has voted for the same digest.
    pub(super) fn try_stabilise_checkpoint(&mut self, ctx: &mut Ctx<'_>, sequence: u32) {
        let slot = self.slot_mut(sequence);
        let Some(snapshot) = slot.snapshot.clone() else { return };
        let digest = Digest::of(&snapshot);
        if let Some(votes) = slot.votes.matching_votes(checkpoint_vote(sequence, digest), ctx.options().quorum()) {
            let proof = CheckpointProof { sequence, digest, votes };
            // Log the state only if it is smaller than the records that it replaces, so that a growing state does not make the
            // writes quadratic. Otherwise a restart replays those records from an earlier checkpoint.
            let is_worth_logging = ctx.value_size().wire_len(&snapshot) <= self.bytes_since_logged_checkpoint;
            let checkpoint = SharedContent::new(StableCheckpoint { proof, snapshot });
            if is_worth_logging {
                self.log_and_apply(ctx, Record::Stable(checkpoint));
            } else {
                self.adopt_checkpoint(checkpoint);
            }
            ctx.fact(Fact::Checkpoint { sequence });
        }
    }

    /// Makes `checkpoint` the stable one, and discards the earlier checkpoints and slots.
    pub(super) fn adopt_checkpoint(&mut self, checkpoint: SharedContent<StableCheckpoint>) {
        self.slots = self.slots.split_off(&(checkpoint.proof.sequence + 1));
        self.stable_checkpoint = checkpoint;
    }

    /// Adopts a peer's stable checkpoint if it is valid and newer than the local one.
    pub(super) fn handle_state_transfer(&mut self, ctx: &mut Ctx<'_>, checkpoint: SharedContent<StableCheckpoint>) {
        let StableCheckpoint { proof, snapshot } = &*checkpoint;
        let sequence = proof.sequence;
        // Reject a state that conflicts with the local snapshot (more than f byzantine replicas can certify one). If this replica
        // adopted that state and restarted, it would contradict its own checkpoint votes.
        let matches_own_snapshot =
            self.slots.get(&sequence).and_then(|slot| slot.snapshot.as_ref()).is_none_or(|own| own == snapshot);
        if sequence > self.stable_sequence()
            && matches_own_snapshot
            && proof.digest == Digest::of(snapshot)
            && verify_checkpoint(ctx, proof)
        {
            ctx.fact(if sequence > self.last_executed { Fact::Transferred { sequence } } else { Fact::Checkpoint { sequence } });
            self.log_and_apply(ctx, Record::Stable(checkpoint));
            self.execute_committed(ctx);
        }
    }
}
