//! What a validator must have verified before it passes something on, or votes for it.

use super::message::{Block, Commit, Message, Proposal, Step as Phase, Vote};
use super::validator::Validator;
use crate::common::ensure;
use crate::stakes::Rotation;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;
use quorate_byzantine::vote::{Digest, SignedRequest};

pub(super) const MESSAGES_VERIFIED: ActionCheck<Validator> = ActionCheck::invariant::<Verified>(
    "messages-verified",
    "a validator passes on only genuine signatures, true evidence and commits with a quorum, and prevotes only for a block from the round's proposer",
);

#[derive(Default)]
pub(super) struct Verified {
    /// The receiver, the signer and the statement of each genuine proposal.
    proposals: ChunkSet<(NodeId, NodeId, Vote)>,
    /// The rotation at the start of each height.
    rotations: Vec<Rotation>,
    /// The validators that have lost records. They replay the rest at the wrong heights.
    damaged: ChunkSet<NodeId>,
}

impl Verified {
    fn check_votes(&mut self, step: &Step<'_, Validator>, votes: &[Signed<Vote>]) -> Result<(), String> {
        let counterfeit = votes.iter().find(|vote| !step.verify(vote));
        counterfeit.map_or(Ok(()), |vote| Err(format!("{} has not signed {}", vote.signer(), **vote)))
    }

    fn check_requests(&mut self, step: &Step<'_, Validator>, requests: &[SignedRequest]) -> Result<(), String> {
        let is_signed = requests.iter().all(|request| request.signer().0 >= step.nodes && step.verify(request));
        ensure(is_signed, "no client has signed one of the requests")
    }

    fn check_block(&mut self, step: &Step<'_, Validator>, block: &Block) -> Result<(), String> {
        self.check_votes(step, &block.last_commit)?;
        for (first, second) in &block.evidence {
            let is_conflict = first.signer() == second.signer() && first.conflicts_with(**second);
            ensure(is_conflict, format_args!("its evidence against {} shows no conflict", first.signer()))?;
            self.check_votes(step, &[first.clone(), second.clone()])?;
        }
        self.check_requests(step, &block.requests)
    }

    fn check_commit(&mut self, step: &Step<'_, Validator>, Commit { block, precommits }: &Commit) -> Result<(), String> {
        let round = precommits.first().map_or(0, |vote| vote.round);
        let expected = Vote { height: block.height, round, step: Phase::Precommit, block: Some(Digest::of(block)) };
        let signers: ChunkSet<NodeId> = precommits.iter().filter(|vote| ***vote == expected).map(Signed::signer).collect();
        self.check_votes(step, precommits)?;
        let stakes = &step.options.stakes;
        ensure(3 * stakes.sum(signers) > 2 * stakes.total, format_args!("the commit of block {} has no quorum", block.height))?;
        self.check_block(step, block)
    }

    fn check_prevote(&mut self, step: &Step<'_, Validator>, vote: Vote) -> Result<(), String> {
        let stakes = &step.options.stakes;
        while self.rotations.len() < vote.height as usize {
            let mut next = self.rotations.last().cloned();
            next.iter_mut().for_each(|rotation| _ = rotation.advance(stakes));
            self.rotations.push(next.unwrap_or_else(|| Rotation::new(step.nodes)));
        }
        let proposer = self.rotations[vote.height as usize - 1].proposer(stakes, vote.round);
        let is_proposed = self.proposals.contains(&(step.node, proposer, Vote { step: Phase::Propose, ..vote }));
        ensure(is_proposed, format_args!("it has no such proposal from {proposer}, the proposer of that round"))
    }
}

impl Invariant<Validator> for Verified {
    fn note(&mut self, step: &Step<'_, Validator>, input: &Input<'_, Validator>) {
        match input {
            Input::Message(_, Message::Proposal(proposal) | Message::Gossip { proposal: Some(proposal), .. }) => {
                let Proposal { vote, block, .. } = proposal;
                if vote.block == Some(Digest::of(block)) && vote.height == block.height && step.verify(vote) {
                    self.proposals.insert((step.node, vote.signer(), **vote));
                }
            }
            Input::Restart { has_lost_records: true } => _ = self.damaged.insert(step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Validator>, to: NodeId, message: &Message) -> Result<(), String> {
        // A validator sends each of its statements to itself too, so that copy stands for all.
        if message.own_vote().is_some() && to != step.node || !step.is_honest() || self.damaged.contains(&step.node) {
            return Ok(());
        }
        match message {
            Message::Vote(vote) if vote.step == Phase::Prevote && vote.block.is_some() => self.check_prevote(step, **vote),
            Message::Vote(_) | Message::Status { .. } => Ok(()),
            Message::Proposal(proposal) => {
                self.check_votes(step, &proposal.prevotes).and(self.check_block(step, &proposal.block))
            }
            // The prevotes of a relayed proposal are hints, which each receiver verifies one by one.
            Message::Gossip { votes, proposal } => {
                self.check_votes(step, votes)?;
                proposal.iter().try_for_each(|proposal| self.check_block(step, &proposal.block))
            }
            Message::Commits(commits) => commits.iter().try_for_each(|commit| self.check_commit(step, commit)),
            Message::Requests(requests) => self.check_requests(step, requests),
        }
    }
}
