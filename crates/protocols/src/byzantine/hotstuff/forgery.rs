//! Messages forged by a byzantine HotStuff replica. A byzantine leader proposes a conflicting (rival) block, and then tries to
//! build a quorum certificate (QC) from the votes for that block.

use super::message::*;
use crate::byzantine::forgery::{forge_vote, is_recipient_byzantine, select_forgery, tamper_with_batch, tamper_with_requests};
use crate::byzantine::options::quorum;
use crate::byzantine::vote::{Digest, Phase, Vote, empty_batch};
use quorate::prelude::{Forger, NodeId};

/// How far a forged timeout or status runs ahead of the real view.
const VIEWS_AHEAD: u32 = 100;

/// Returns a forged replacement for `message`, or `None` to send it unchanged.
pub(super) fn forge(message: &Message, choice: u64, forger: &Forger<'_>) -> Option<Message> {
    if is_recipient_byzantine(forger) {
        return None;
    }
    Some(match message {
        Message::NewView { view, .. } => Message::NewView { view: *view, high_qc: Qc::GENESIS },
        Message::Propose(proposal) => Message::Propose(forge_proposal(proposal, forger)),
        Message::Vote(vote) => {
            Message::Vote(forge_vote(**vote, find_rival_block(vote, forger).unwrap_or(GENESIS), choice, forger))
        }
        Message::Certified(qc) => Message::Certified(forge_rival_qc(qc, forger)?),
        Message::Timeout { wish } => Message::Timeout { wish: wish + VIEWS_AHEAD },
        Message::Status(status) => {
            Message::Status(Status { view: status.view + VIEWS_AHEAD, high_qc: Qc::GENESIS, ..status.clone() })
        }
        Message::Requests(requests) => Message::Requests(tamper_with_requests(requests, forger)),
        Message::Retransmitted(message) => Message::Retransmitted(Box::new(forge(message, choice, forger)?)),
        Message::Chain { qc, blocks } => match forge_rival_qc(qc, forger) {
            Some(qc) => Message::Chain { qc, blocks: Vec::new() },
            None => {
                let without_requests = |block: &Block| Block::new(BlockContent { batch: empty_batch(), ..**block });
                Message::Chain { qc: qc.clone(), blocks: blocks.iter().map(without_requests).collect() }
            }
        },
    })
}

/// Proposes a fork from genesis, a block with altered requests, or an empty block. The empty block extends an earlier rival block
/// if possible.
fn forge_proposal(original: &Proposal, forger: &Forger<'_>) -> Proposal {
    let (justify, batch) = match select_forgery(original, 8) {
        0 => (Qc::GENESIS, empty_batch()),
        1 => (original.justify.clone(), tamper_with_batch(&original.block.batch, forger)),
        _ => (forge_rival_qc(&original.justify, forger).unwrap_or_else(|| original.justify.clone()), empty_batch()),
    };
    let block = Block::new(BlockContent { view: original.block.view, parent: justify.block(), batch });
    Proposal { vote: forger.sign_as(forger.sender(), vote_for_block(Phase::Proposal, &block)), block, justify }
}

/// Returns the digest of a different block for which some replica voted in the same view.
fn find_rival_block(original: &Vote, forger: &Forger<'_>) -> Option<Digest> {
    let is_rival = |vote: &&Vote| vote.view == original.view && vote.digest != original.digest;
    forger.overheard::<Vote>().find(is_rival).map(|vote| vote.digest)
}

/// Returns a QC for a rival block. The QC is valid if the adversary has a quorum of signatures. Otherwise it has too few signers
/// (even views) or counterfeit signatures (odd views).
fn forge_rival_qc(original: &Qc, forger: &Forger<'_>) -> Option<Qc> {
    let original: &Vote = original.0.as_ref()?;
    let vote = Vote { digest: find_rival_block(original, forger)?, ..*original };
    let mut signers = forger.possible_signers(&vote);
    if signers.len() < quorum(forger.nodes()) as usize && vote.view % 2 == 1 {
        signers = (0..forger.nodes()).map(NodeId).collect();
    }
    Some(Qc(Some(forger.certify(signers, vote))))
}
