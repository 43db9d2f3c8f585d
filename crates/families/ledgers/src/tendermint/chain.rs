//! Builds, verifies and executes blocks.

use super::consensus::STEP_TIMEOUTS;
use super::message::{Block, BlockContent, Commit, Evidence, Record, Step, Vote};
use super::monitor::Event;
use super::options::{Mistake, Settings};
use super::validator::{Ctx, Timeout, Validator};
use super::votes::is_quorum;
use quorate::machine::{Command, Response, UPDATE_ORIGIN};
use quorate::prelude::*;
use quorate_byzantine::vote::{Digest, SignedRequest, operation_id};

impl Validator {
    pub(super) fn add_to_mempool(&mut self, ctx: &mut Ctx<'_>, request: SignedRequest) {
        if !self.machine.has_applied(operation_id(&request)) && self.verify_request(ctx, &request) {
            self.mempool.insert(operation_id(&request), request);
        }
    }

    /// Clients have the ids from `ctx.nodes()` upwards.
    fn verify_request(&self, ctx: &mut Ctx<'_>, request: &SignedRequest) -> bool {
        self.mempool.get(&operation_id(request)) == Some(request) || request.signer().0 >= ctx.nodes() && ctx.verify(request)
    }

    pub(super) fn oldest_requests(&self, settings: &Settings) -> Vec<SignedRequest> {
        self.mempool.values().take(settings.batch_size_max as usize).cloned().collect()
    }

    pub(super) fn build_block(&self, ctx: &Ctx<'_>) -> Block {
        let last_commit = self.chain.last().map(|commit| self.previous_votes.signatures_of(*commit.precommits[0]));
        Block::new(BlockContent {
            height: self.height(),
            proposer: ctx.node(),
            nonce: self.current.round,
            requests: self.oldest_requests(ctx.options()),
            last_commit: last_commit.unwrap_or_default(),
            evidence: self.evidence.values().cloned().collect(),
        })
    }

    /// Returns whether the vote is genuine and belongs to this height or the one before.
    pub(super) fn verify_and_store(&mut self, ctx: &mut Ctx<'_>, vote: &Signed<Vote>) -> bool {
        if self.current.votes.contains(vote) || self.previous_votes.contains(vote) {
            return true;
        }
        let is_valid = (self.height() - 1..=self.height()).contains(&vote.height) && ctx.verify(vote);
        if is_valid {
            self.journal.append(ctx, Record::Vote(vote.clone()));
            self.store_vote(ctx.options(), vote);
        }
        is_valid
    }

    pub(super) fn store_vote(&mut self, settings: &Settings, vote: &Signed<Vote>) {
        let votes = match self.height().checked_sub(vote.height) {
            Some(0) => &mut self.current.votes,
            Some(1) => &mut self.previous_votes,
            _ => return,
        };
        if let Some(conflicting) = votes.insert(settings, vote).filter(|_| !self.convicted.contains(&vote.signer())) {
            self.evidence.entry(vote.signer()).or_insert((conflicting, vote.clone()));
        }
    }

    pub(super) fn verify_block(&mut self, ctx: &mut Ctx<'_>, block: &Block) -> bool {
        let is_linked = match self.chain.last().map(|commit| commit.block.clone()) {
            Some(parent) => self.verify_commit(ctx, &parent, &block.last_commit),
            None => block.last_commit.is_empty(),
        };
        is_linked
            && block.height == self.height()
            && block.requests.iter().all(|request| self.verify_request(ctx, request))
            && block.evidence.iter().all(|evidence| verify_evidence(ctx, evidence))
    }

    /// Whether `precommits` are genuine votes of one round for `block`, from distinct validators that form a quorum.
    pub(super) fn verify_commit(&mut self, ctx: &mut Ctx<'_>, block: &Block, precommits: &[Signed<Vote>]) -> bool {
        let (mut signers, mut stake) = (ChunkSet::new(), 0);
        for vote in precommits {
            if ctx.options().has_mistake(Mistake::FalseWitness) && is_quorum(ctx.options(), stake) {
                break;
            }
            let expected = Vote { height: block.height, step: Step::Precommit, block: Some(Digest::of(block)), ..*precommits[0] };
            if **vote != expected || !signers.insert(vote.signer()) || !self.verify_and_store(ctx, vote) {
                return false;
            }
            stake += ctx.options().stakes.of(vote.signer());
        }
        is_quorum(ctx.options(), stake)
    }

    /// Executes a block, answers its clients, and moves to the next height.
    pub(super) fn decide(&mut self, ctx: &mut Ctx<'_>, commit: Commit) {
        let (height, round, content) = (self.height(), commit.precommits[0].round, commit.block.clone());
        ctx.fact(Event::Decided { height, round, block: Digest::of(&content), content });
        self.journal.append(ctx, Record::Commit(commit.clone()));
        let early_messages = std::mem::take(&mut self.current.early_messages);
        for (operation, response) in self.extend_chain(ctx, commit) {
            ctx.reply(operation, response);
        }
        ctx.report_digest(self.machine.digest());
        STEP_TIMEOUTS.into_iter().for_each(|timeout| ctx.cancel_timer(timeout));
        if ctx.options().timeout_commit > 0 {
            self.current.is_in_commit_wait = true;
            ctx.set_timer(Timeout::Commit, ctx.options().timeout_commit);
        }
        early_messages.into_iter().for_each(|(from, message)| self.handle_message(ctx, from, message));
    }

    /// The part of a decision that recovery repeats. Returns the responses to the block's new requests.
    pub(super) fn extend_chain(&mut self, ctx: &mut Ctx<'_>, commit: Commit) -> Vec<(OpId, Response)> {
        let mut responses = Vec::new();
        for (operation, request) in commit.block.requests.iter().map(|signed| (**signed).clone()) {
            if !self.machine.has_applied(operation) {
                self.mempool.remove(&operation);
                responses.push((operation, self.machine.execute(ctx, &Command { operation, request }, UPDATE_ORIGIN)));
            }
        }
        for (vote, _) in &commit.block.evidence {
            self.evidence.remove(&vote.signer());
            self.convicted.insert(vote.signer());
        }
        self.previous_votes = std::mem::take(&mut self.current).votes;
        self.rotation.advance(&ctx.options().stakes);
        self.chain.push(commit);
        responses
    }
}

fn verify_evidence(ctx: &mut Ctx<'_>, (first, second): &Evidence) -> bool {
    let is_conflict = first.signer() == second.signer() && first.conflicts_with(**second);
    is_conflict && (ctx.options().has_mistake(Mistake::UncheckedEvidence) || ctx.verify(first) && ctx.verify(second))
}
