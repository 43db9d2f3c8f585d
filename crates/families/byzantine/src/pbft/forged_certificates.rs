//! The certificates that byzantine PBFT replicas assemble from their own keys and from the genuine votes that they have seen.

use super::message::{Committed, Message, PrePrepare};
use crate::forgery::{Padding, select};
use crate::options::quorum;
use crate::vote::{Batch, Digest, Phase, Vote};
use quorate::prelude::{Forger, NodeId, Signed};

/// The messages that byzantine replicas have seen, with retransmissions unwrapped.
pub(super) fn seen_messages<'f>(forger: &'f Forger<'_>) -> impl Iterator<Item = &'f Message> {
    forger.seen_messages().into_iter().map(|seen| if let Message::Retransmitted(inner) = seen { &**inner } else { seen })
}

pub(super) fn seen_pre_prepares<'f>(forger: &'f Forger<'_>) -> impl Iterator<Item = &'f PrePrepare> {
    seen_messages(forger).flat_map(|seen| match seen {
        Message::PrePrepare(pre_prepare) => std::slice::from_ref(pre_prepare),
        Message::NewView(new_view) => &new_view.pre_prepares,
        _ => &[],
    })
}

/// Returns a pre-prepare of `batch`, with the signer, view and sequence number of `proposal`.
pub(super) fn replace_batch(proposal: &Signed<Vote>, batch: Batch, forger: &Forger<'_>) -> PrePrepare {
    PrePrepare { vote: forger.sign_as(proposal.signer(), Vote { digest: Digest::of(&batch), ..**proposal }), batch }
}

/// Returns up to `count` votes for `vote`, none by `excluded_signer`. If the byzantine replicas cannot make or replay that many,
/// `choice` selects a [`Padding`], or genuine votes that differ from `vote` in one field.
pub(super) fn forge_certificate(
    vote: Vote,
    count: u32,
    excluded_signer: Option<NodeId>,
    choice: u64,
    forger: &Forger<'_>,
) -> Vec<Signed<Vote>> {
    let is_allowed = |signer: &NodeId| Some(*signer) != excluded_signer;
    let signers_of = |vote: &Vote| -> Vec<NodeId> { forger.possible_signers(vote).into_iter().filter(is_allowed).collect() };
    let genuine = signers_of(&vote);
    if genuine.len() < count as usize && choice.is_multiple_of(2) {
        let similar_votes = forger.overheard::<Vote>().filter(|other| differs_in_one_field(other, &vote));
        if let Some(similar) = select(similar_votes, choice / 2) {
            let borrowed = signers_of(similar).into_iter().filter(|signer| !genuine.contains(signer));
            let votes = genuine.iter().map(|signer| (*signer, vote)).chain(borrowed.map(|signer| (signer, *similar)));
            return votes.take(count as usize).map(|(signer, vote)| forger.sign_as(signer, vote)).collect();
        }
    }
    let signers = Padding::select(choice / 2).apply(&genuine, count, (0..forger.nodes()).map(NodeId).filter(is_allowed));
    signers.into_iter().map(|signer| forger.sign_as(signer, vote)).collect()
}

fn differs_in_one_field(one: &Vote, other: &Vote) -> bool {
    let differences =
        [one.phase != other.phase, one.view != other.view, one.sequence != other.sequence, one.digest != other.digest];
    differences.into_iter().filter(|differs| *differs).count() == 1
}

pub(super) fn forge_decision(view: u32, sequence: u32, batch: Batch, choice: u64, forger: &Forger<'_>) -> Committed {
    let commit = Vote { phase: Phase::Commit, view, sequence, digest: Digest::of(&batch) };
    Committed { view, sequence, batch, commits: forge_certificate(commit, quorum(forger.nodes()), None, choice, forger) }
}
