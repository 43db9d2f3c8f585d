//! Messages forged by a byzantine PBFT replica. Most forgeries replace the batch with the null request (an empty batch), so that
//! forgeries by different replicas have matching digests.

use super::message::*;
use crate::forgery::{forge_vote, is_recipient_byzantine, select_forgery, tamper_with_batch, tamper_with_requests};
use crate::options::quorum;
use crate::vote::{Batch, Digest, Phase, Vote, empty_batch};
use quorate::machine::Machine;
use quorate::prelude::{Forger, NodeId, Signed};
use quorate_engine::SharedContent;

/// Returns a forged replacement for `message`, or `None` to send the original. `random` varies the forgery.
pub(super) fn forge(message: &Message, random: u64, forger: &Forger<'_>) -> Option<Message> {
    if is_recipient_byzantine(forger) {
        return None;
    }
    Some(match message {
        Message::PrePrepare(pre_prepare) => {
            // One pre-prepare in four gets altered requests; the others get the null request.
            let batch =
                if select_forgery(pre_prepare, 4) == 0 { tamper_with_batch(&pre_prepare.batch, forger) } else { empty_batch() };
            Message::PrePrepare(replace_batch(pre_prepare, batch, forger))
        }
        Message::Vote(vote) => Message::Vote(forge_vote(**vote, Digest::of(&empty_batch()), random, forger)),
        Message::ViewChange(view_change) => {
            Message::ViewChange(forger.sign_as(forger.sender(), forge_view_change(view_change, forger)))
        }
        Message::NewView(new_view) => {
            let pre_prepares =
                new_view.pre_prepares.iter().map(|original| replace_batch(original, empty_batch(), forger)).collect();
            Message::NewView(forger.sign_as(new_view.signer(), NewView { pre_prepares, ..(**new_view).clone() }))
        }
        Message::Status(status) => Message::Status(Status { view: status.view + 1, ..*status }),
        Message::Requests(requests) => Message::Requests(tamper_with_requests(requests, forger)),
        Message::Retransmitted(message) => Message::Retransmitted(Box::new(forge(message, random, forger)?)),
        Message::Decisions(decisions) => {
            Message::Decisions(decisions.iter().map(|original| forge_decision(original, forger)).collect())
        }
        Message::State(checkpoint) => {
            let snapshot = Snapshot::new(Machine::default());
            // Send an empty state machine. If the real snapshot has the same digest, it is empty too, and the original is sent.
            let snapshot = Some(snapshot).filter(|snapshot| Digest::of(snapshot) != checkpoint.proof.digest)?;
            Message::State(SharedContent::new(StableCheckpoint { proof: checkpoint.proof.clone(), snapshot }))
        }
    })
}

fn replace_batch(PrePrepare { vote, .. }: &PrePrepare, batch: Batch, forger: &Forger<'_>) -> PrePrepare {
    PrePrepare { vote: forger.sign_as(vote.signer(), Vote { digest: Digest::of(&batch), ..**vote }), batch }
}

/// Returns `signature_count` signatures on `vote`, none by `excluded_signer`. Uses valid signatures as far as the byzantine
/// replicas can make or replay them. The remaining signatures are counterfeits, which fail verification.
fn forge_certificate(
    vote: Vote,
    signature_count: u32,
    excluded_signer: Option<NodeId>,
    forger: &Forger<'_>,
) -> Vec<Signed<Vote>> {
    let valid_signers = forger.possible_signers(&vote);
    let counterfeit_signers = (0..forger.nodes()).map(NodeId).filter(|node| !valid_signers.contains(node));
    let signers = valid_signers.iter().copied().chain(counterfeit_signers).filter(|signer| Some(*signer) != excluded_signer);
    signers.take(signature_count as usize).map(|signer| forger.sign_as(signer, vote)).collect()
}

fn forge_decision(original: &Committed, forger: &Forger<'_>) -> Committed {
    let batch = empty_batch();
    let commit = Vote { phase: Phase::Commit, view: original.view, sequence: original.sequence, digest: Digest::of(&batch) };
    Committed { batch, commits: forge_certificate(commit, quorum(forger.nodes()), None, forger), ..*original }
}

/// Asks for a later view, claims that null requests were prepared in the previous view, or omits the prepared certificates.
fn forge_view_change(original: &ViewChange, forger: &Forger<'_>) -> ViewChange {
    let previous_view = original.view - 1;
    let invent_null_certificate = |prepared: &Prepared| {
        // Primaries rotate, so the signer of any pre-prepare tells the primary of every view.
        let (known, nodes) = (&prepared.pre_prepare.vote, forger.nodes());
        let primary = NodeId((known.signer().0 + previous_view % nodes + nodes - known.view % nodes) % nodes);
        let batch = empty_batch();
        let proposal = Vote { view: previous_view, digest: Digest::of(&batch), ..*prepared.pre_prepare.vote };
        let prepares =
            forge_certificate(Vote { phase: Phase::Prepare, ..proposal }, quorum(forger.nodes()) - 1, Some(primary), forger);
        Prepared { pre_prepare: PrePrepare { vote: forger.sign_as(primary, proposal), batch }, prepares }
    };
    let (view, prepared) = match select_forgery(original, 4) {
        // Primaries rotate, so adding the number of replicas to the view selects the same primary.
        0 => (original.view + forger.nodes(), original.prepared.clone()),
        1 => (original.view, original.prepared.iter().map(invent_null_certificate).collect()),
        _ => (original.view, Vec::new()),
    };
    ViewChange { view, checkpoint: original.checkpoint.clone(), prepared }
}
