//! Messages forged by a byzantine HotStuff replica. A byzantine leader proposes a conflicting (rival) block, and then tries to
//! build a quorum certificate (QC) from the votes for that block.

use super::message::*;
use crate::forgery::{forge_vote, is_recipient_byzantine, select_forgery, tamper_with_batch, tamper_with_requests};
use crate::options::quorum;
use crate::vote::{Digest, Phase, Vote, empty_batch};
use quorate::prelude::{Forger, NodeId};

/// The number of views that a forged timeout or status adds to the real view.
const FORGED_VIEW_OFFSET: u32 = 100;

/// Returns a forged replacement for `message`, or `None` to send the original. `random` varies the forgery.
pub(super) fn forge(message: &Message, random: u64, forger: &Forger<'_>) -> Option<Message> {
    if is_recipient_byzantine(forger) {
        return None;
    }
    Some(match message {
        Message::NewView { view, .. } => Message::NewView { view: *view, high_qc: Qc::GENESIS },
        Message::Propose(proposal) => Message::Propose(forge_proposal(proposal, forger)),
        Message::Vote(vote) => {
            Message::Vote(forge_vote(**vote, find_rival_block(vote, forger).unwrap_or(GENESIS), random, forger))
        }
        Message::Certified(qc) => Message::Certified(forge_rival_qc(qc, forger)?),
        Message::Timeout { requested_view } => Message::Timeout { requested_view: requested_view + FORGED_VIEW_OFFSET },
        Message::Status(status) => {
            Message::Status(Status { view: status.view + FORGED_VIEW_OFFSET, high_qc: Qc::GENESIS, ..status.clone() })
        }
        Message::Requests(requests) => Message::Requests(tamper_with_requests(requests, forger)),
        Message::Retransmitted(message) => Message::Retransmitted(Box::new(forge(message, random, forger)?)),
        Message::Chain { qc, blocks } => match forge_rival_qc(qc, forger) {
            Some(qc) => Message::Chain { qc, blocks: Vec::new() },
            None => {
                let without_requests = |block: &Block| Block::new(BlockContent { batch: empty_batch(), ..**block });
                Message::Chain { qc: qc.clone(), blocks: blocks.iter().map(without_requests).collect() }
            }
        },
    })
}

/// Returns one of three forged proposals: a fork from genesis, a block with altered requests, or an empty block. If the original
/// block's parent has a rival, the empty block extends that rival.
fn forge_proposal(original: &Proposal, forger: &Forger<'_>) -> Proposal {
    let (justify, batch) = match select_forgery(original, 8) {
        0 => (Qc::GENESIS, empty_batch()),
        1 => (original.justify.clone(), tamper_with_batch(&original.block.batch, forger)),
        _ => (forge_rival_qc(&original.justify, forger).unwrap_or_else(|| original.justify.clone()), empty_batch()),
    };
    let block = Block::new(BlockContent { view: original.block.view, parent: justify.block(), batch });
    Proposal { vote: forger.sign_as(forger.sender(), vote_for_block(Phase::Proposal, &block)), block, justify }
}

/// Returns the digest of another block for which some replica voted in the view of `original`.
fn find_rival_block(original: &Vote, forger: &Forger<'_>) -> Option<Digest> {
    let is_rival = |vote: &&Vote| vote.view == original.view && vote.digest != original.digest;
    forger.overheard::<Vote>().find(is_rival).map(|vote| vote.digest)
}

/// Returns a QC for a rival block. The QC is valid if the byzantine replicas have a quorum of signatures. Otherwise it has too
/// few signers (in even views) or counterfeit signatures (in odd views).
fn forge_rival_qc(original: &Qc, forger: &Forger<'_>) -> Option<Qc> {
    let original: &Vote = original.0.as_ref()?;
    let vote = Vote { digest: find_rival_block(original, forger)?, ..*original };
    let mut signers = forger.possible_signers(&vote);
    if signers.len() < quorum(forger.nodes()) as usize && vote.view % 2 == 1 {
        signers = (0..forger.nodes()).map(NodeId).collect();
    }
    Some(Qc(Some(forger.certify(signers, vote))))
}
