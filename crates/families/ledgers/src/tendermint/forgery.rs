//! The lies of byzantine validators. All liars derive the same rival from a block, so their proposals and votes match.

use super::message::{Block, BlockContent, Commit, Message, Proposal, Step, Vote};
use quorate::prelude::*;
use quorate_byzantine::forgery::tamper_with_requests;
use quorate_byzantine::vote::Digest;

const FORGED_ROUND_OFFSET: u32 = 100;

/// Returns a forged replacement for `message`, or `None` to send the original. Liars tell each other the truth.
pub(super) fn forge(message: &Message, random: u64, forger: &Forger<'_>) -> Option<Message> {
    if forger.has_key_of(forger.recipient()) {
        return None;
    }
    Some(match message {
        Message::Proposal(proposal) => Message::Proposal(forge_proposal(proposal, forger)),
        Message::Vote(vote) => Message::Vote(forger.sign_as(forger.sender(), rival_vote(**vote, forger))),
        Message::Status { height, round, .. } => {
            let ahead = Vote { height: *height, round: round + FORGED_ROUND_OFFSET, step: Step::Precommit, block: None };
            forger.also_send(forger.recipient(), Message::Vote(forger.sign_as(forger.sender(), ahead)));
            return None;
        }
        Message::Gossip { votes, proposal } => Message::Gossip {
            votes: forge_quorum(rival_vote(**votes.last()?, forger), random, forger),
            proposal: proposal.as_ref().map(|proposal| forge_proposal(proposal, forger)),
        },
        Message::Commits(commits) => Message::Commits(vec![forge_commit(commits.first()?, random, forger)]),
        Message::Requests(requests) => Message::Requests(tamper_with_requests(requests, forger)),
    })
}

fn validators(forger: &Forger<'_>) -> impl Iterator<Item = NodeId> {
    (0..forger.nodes()).map(NodeId)
}

/// Half of the rivals are valid blocks without the requests. The others have invented requests, signers or evidence, or a short commit.
fn rival_block(original: &Block, forger: &Forger<'_>) -> Block {
    let mut rival = BlockContent { nonce: !original.nonce, requests: Vec::new(), ..(**original).clone() };
    match (forger.shared_choice(original) % 10, original.last_commit.first()) {
        (0, _) => rival.requests = tamper_with_requests(&original.requests, forger),
        (1 | 4, Some(vote)) => {
            let absent = validators(forger).filter(|node| original.last_commit.iter().all(|listed| listed.signer() != *node));
            rival.last_commit.extend(absent.map(|node| forger.sign_as(node, **vote)));
        }
        (2, _) => {
            let frame = |vote: &Signed<Vote>| (vote.clone(), forger.sign_as(vote.signer(), Vote { block: None, ..**vote }));
            rival.evidence.extend(original.last_commit.last().map(frame));
        }
        (3, _) => rival.last_commit.truncate(1),
        _ => {}
    }
    Block::new(rival)
}

fn forge_proposal(original: &Proposal, forger: &Forger<'_>) -> Proposal {
    let block = rival_block(&original.block, forger);
    let vote = Vote { block: Some(Digest::of(&block)), ..*original.vote };
    let earlier_prevote = vote.round.checked_sub(1).map(|round| Vote { round, step: Step::Prevote, ..vote });
    let prevotes = earlier_prevote.map(|prevote| forge_quorum(prevote, forger.shared_choice(&vote), forger)).unwrap_or_default();
    Proposal { vote: forger.sign_as(forger.sender(), vote), block, prevotes }
}

/// Supports the rival of a liar's proposal. Otherwise swaps nil and the proposed block.
fn rival_vote(original: Vote, forger: &Forger<'_>) -> Vote {
    let proposal = forger.seen_messages::<Message>().into_iter().find_map(|message| match message {
        Message::Proposal(seen) if (seen.vote.height, seen.vote.round) == (original.height, original.round) => Some(seen),
        _ => None,
    });
    let block = match proposal {
        Some(proposal) if forger.has_key_of(proposal.vote.signer()) => Some(Digest::of(&rival_block(&proposal.block, forger))),
        Some(proposal) if original.block.is_none() => proposal.vote.block,
        _ => None,
    };
    Vote { block, ..original }
}

/// The genuine signatures that liars have for `vote`: alone, repeated, or among counterfeits.
fn forge_quorum(vote: Vote, choice: u64, forger: &Forger<'_>) -> Vec<Signed<Vote>> {
    let genuine = forger.possible_signers(&vote);
    let signers = match choice % 3 {
        0 => genuine,
        1 => genuine.into_iter().cycle().take(forger.nodes() as usize).collect(),
        _ => validators(forger).collect(),
    };
    signers.into_iter().map(|signer| forger.sign_as(signer, vote)).collect()
}

/// A rival block, with forged precommits or with the genuine ones of the decided block.
fn forge_commit(original: &Commit, random: u64, forger: &Forger<'_>) -> Commit {
    let block = rival_block(&original.block, forger);
    let vote = Vote { block: Some(Digest::of(&block)), ..*original.precommits[0] };
    let precommits = if random.is_multiple_of(4) { original.precommits.clone() } else { forge_quorum(vote, random / 4, forger) };
    Commit { block, precommits }
}
