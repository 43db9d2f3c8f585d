//! Messages forged by a byzantine HotStuff replica. A byzantine leader proposes a conflicting (rival) block, and then tries to
//! build a quorum certificate (QC) from the votes for that block. In some views it [forks](super::fork) instead.

use super::fork::{invent_chain, is_forking_in, older_qc, postdate, propose_fork};
use super::message::*;
use super::replica::CHAINED_VIEWS_PER_LEADER;
use crate::forgery::{
    Padding, find_double_vote, forge_vote, is_recipient_byzantine, select_forgery, tamper_with_batch, tamper_with_requests,
};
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
        Message::Propose(proposal) if is_forking_in(proposal.block.view, forger) => {
            Message::Propose(propose_fork(proposal, forger)?)
        }
        Message::Vote(vote) if is_forking_in(vote.view, forger) => return None,
        Message::Certified(qc) if is_forking_in(qc.view(), forger) => return None,
        Message::NewView { view, high_qc } => {
            Message::NewView { view: *view, high_qc: forge_high_qc(high_qc, *view, random, forger) }
        }
        Message::Propose(proposal) => {
            if forger.shared_choice(proposal).is_multiple_of(4) {
                forger.also_send(forger.recipient(), message.clone());
            }
            Message::Propose(forge_proposal(proposal, forger))
        }
        Message::Vote(vote) => {
            let forged = Message::Vote(forge_vote(**vote, find_rival_block(vote, forger).unwrap_or(GENESIS), random, forger));
            forger.also_send(forger.recipient(), forged.clone());
            forged
        }
        Message::Certified(qc) => Message::Certified(forge_rival_qc(qc, forger).unwrap_or_else(|| older_qc(qc, random, forger))),
        Message::Timeout { requested_view } => Message::Timeout { requested_view: requested_view + FORGED_VIEW_OFFSET },
        Message::Status(status) => Message::Status(forge_status(status, random, forger)),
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

/// The messages that byzantine replicas have seen, with retransmissions unwrapped.
pub(super) fn seen_messages<'f>(forger: &'f Forger<'_>) -> impl Iterator<Item = &'f Message> {
    forger.seen_messages().into_iter().map(|seen| if let Message::Retransmitted(inner) = seen { &**inner } else { seen })
}

/// Returns an older QC in place of the highest. One in four claims to be of `view`.
fn forge_high_qc(high_qc: &Qc, view: u32, random: u64, forger: &Forger<'_>) -> Qc {
    let older = older_qc(high_qc, random / 4, forger);
    if random.is_multiple_of(4) { postdate(&older, view, random >> 32, forger) } else { older }
}

/// Claims a view far ahead and an older QC. Also passes on double votes, and sometimes sends an invented chain.
fn forge_status(status: &Status, random: u64, forger: &Forger<'_>) -> Status {
    let votes = seen_messages(forger).filter_map(|seen| if let Message::Vote(vote) = seen { Some(vote) } else { None });
    find_double_vote(votes, forger).into_iter().for_each(|vote| forger.also_send(forger.recipient(), Message::Vote(vote)));
    if random.is_multiple_of(4) {
        let base = older_qc(&status.high_qc, random >> 8, forger);
        forger.also_send(forger.recipient(), invent_chain(&base, status.view, random >> 32, forger));
    }
    let high_qc = forge_high_qc(&status.high_qc, status.view, random / 4, forger);
    Status { view: status.view + FORGED_VIEW_OFFSET, high_qc, ..status.clone() }
}

/// Returns one of three forged proposals: a fork from genesis, a block with altered requests, or an empty block. If the original
/// block's parent has a rival, the empty block extends that rival.
fn forge_proposal(original: &Proposal, forger: &Forger<'_>) -> Proposal {
    let (justify, batch) = match select_forgery(original, 8) {
        0 => (Qc::GENESIS, empty_batch()),
        1 | 2 => (original.justify.clone(), tamper_with_batch(&original.block.batch, forger)),
        _ => (forge_rival_qc(&original.justify, forger).unwrap_or_else(|| original.justify.clone()), empty_batch()),
    };
    sign_proposal(Block::new(BlockContent { view: original.block.view, parent: justify.block(), batch }), justify, forger)
}

pub(super) fn sign_proposal(block: Block, justify: Qc, forger: &Forger<'_>) -> Proposal {
    Proposal { vote: forger.sign_as(forger.sender(), vote_for_block(Phase::Proposal, &block)), block, justify }
}

/// Returns the digest of another block for which some replica voted in the view of `original`.
fn find_rival_block(original: &Vote, forger: &Forger<'_>) -> Option<Digest> {
    let is_rival = |vote: &&Vote| vote.view == original.view && vote.digest != original.digest;
    forger.overheard::<Vote>().find(is_rival).map(|vote| vote.digest)
}

/// Returns a QC for a rival block. All such QCs of a turn have the same padding, so a replica that accepts one accepts all.
fn forge_rival_qc(original: &Qc, forger: &Forger<'_>) -> Option<Qc> {
    let original: &Vote = original.0.as_ref()?;
    let vote = Vote { digest: find_rival_block(original, forger)?, ..*original };
    let turn = original.view.saturating_sub(1) / CHAINED_VIEWS_PER_LEADER;
    Some(forge_qc(vote, forger.shared_choice(&(turn, false)), forger))
}

/// Returns a QC for `vote`. It is valid if the byzantine replicas have a quorum of signatures, and otherwise has the [`Padding`]
/// that `choice` selects.
pub(super) fn forge_qc(vote: Vote, choice: u64, forger: &Forger<'_>) -> Qc {
    let (genuine, all) = (forger.possible_signers(&vote), (0..forger.nodes()).map(NodeId));
    Qc(Some(forger.certify(Padding::select(choice).apply(&genuine, quorum(forger.nodes()), all), vote)))
}
