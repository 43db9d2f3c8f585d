//! The rounds of one height: algorithm 1 of Buchman, Kwon and Milosevic.

use super::message::{Block, Commit, Message, Proposal, Record, Step, Vote};
use super::monitor::Event;
use super::options::Mistake;
use super::validator::{Ctx, Timeout, Validator};
use super::votes::VoteSet;
use quorate::prelude::*;
use quorate_byzantine::vote::Digest;

/// Indexed by [`Step`].
pub(super) const STEP_TIMEOUTS: [Timeout; 3] = [Timeout::Propose, Timeout::Prevote, Timeout::Precommit];

/// Finding a round's proposer takes a step for each round, so a liar must not name any round. A validator that really lags this far
/// catches up by the votes, and then asks for the proposal.
const ROUNDS_AHEAD_MAX: u32 = 1_000;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct HeightState {
    pub(super) round: u32,
    /// The step of this round that the validator has entered, and for which it has signed if it had to. `None` before round 0.
    pub(super) step: Option<Step>,
    /// Whether `timeout-commit` still delays round 0.
    pub(super) is_in_commit_wait: bool,
    /// The validator's latest precommit for a block: the paper's *lockedValue* and *lockedRound*.
    pub(super) lock: Option<Vote>,
    pub(super) votes: VoteSet,
    /// The valid proposals, in order of arrival.
    pub(super) proposals: Vec<Proposal>,
    /// Proposals and votes for the next height.
    pub(super) early_messages: Vec<(NodeId, Message)>,
    /// For each step, whether its timeout has been started in this round.
    started_timeouts: [bool; 3],
}

impl HeightState {
    pub(super) fn note_signed(&mut self, vote: Vote) {
        (self.round, self.step) = (vote.round, Some(vote.step));
        if vote.step == Step::Precommit && vote.block.is_some() {
            self.lock = Some(vote);
        }
    }

    pub(super) fn proposal_of_round(&self) -> Option<&Proposal> {
        self.proposals.iter().find(|proposal| proposal.vote.round == self.round)
    }

    /// The quorums of `step` for blocks that the validator has, from the latest round down.
    fn quorums_for_blocks(&self, step: Step) -> impl Iterator<Item = (Vote, &Block)> {
        self.votes.quorums.iter().rev().filter(move |vote| vote.step == step).filter_map(|vote| {
            let proposal = self.proposals.iter().find(|proposal| proposal.vote.block == vote.block)?;
            Some((*vote, &proposal.block))
        })
    }

    /// A lock yields only to a quorum of prevotes from a later round, which shows that the locked block was not decided.
    fn lock_allows(&self, block: Digest) -> bool {
        let Some(lock) = self.lock.filter(|lock| lock.block != Some(block)) else { return true };
        let mut quorums = self.quorums_for_blocks(Step::Prevote);
        quorums.any(|(vote, _)| vote.block == Some(block) && (lock.round..self.round).contains(&vote.round))
    }
}

impl Validator {
    /// Takes every enabled step. Runs after each event.
    pub(super) fn make_progress(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(commit) = self.find_commit() {
            self.decide(ctx, commit);
            self.forward_overdue_requests(ctx);
        }
        let has_work = ctx.options().create_empty_blocks || !self.mempool.is_empty() || !self.current.votes.is_empty();
        let is_due = self.current.step.is_none() && !self.current.is_in_commit_wait && has_work;
        if is_due || self.current.votes.proven_round > self.current.round {
            self.start_round(ctx, self.current.votes.proven_round);
        }
        if self.current.step == Some(Step::Propose) {
            self.try_prevote(ctx);
        }
        if self.current.step == Some(Step::Prevote) {
            self.try_precommit(ctx);
        }
        if self.current.votes.has_any_quorum(ctx.options(), self.current.round, Step::Precommit) {
            self.start_timeout(ctx, Step::Precommit);
        }
    }

    fn find_commit(&self) -> Option<Commit> {
        let (vote, block) = self.current.quorums_for_blocks(Step::Precommit).next()?;
        Some(Commit { block: block.clone(), precommits: self.current.votes.signatures_of(vote) })
    }

    fn start_round(&mut self, ctx: &mut Ctx<'_>, round: u32) {
        (self.current.round, self.current.step) = (round, Some(Step::Propose));
        (self.current.is_in_commit_wait, self.current.started_timeouts) = (false, [false; 3]);
        if round > 0 {
            STEP_TIMEOUTS.into_iter().for_each(|timeout| ctx.cancel_timer(timeout));
            ctx.fact(Event::NewRound { height: self.height(), round });
        }
        if ctx.options().has_mistake(Mistake::Amnesia) {
            self.current.lock = None;
        }
        if self.rotation.proposer(&ctx.options().stakes, round) == ctx.node() {
            self.propose(ctx);
        }
    }

    /// Proposes the paper's *validValue*, which is the latest block with a quorum of prevotes, or else a new block.
    fn propose(&mut self, ctx: &mut Ctx<'_>) {
        let forgets = ctx.options().has_mistake(Mistake::NoValidValue) || ctx.options().has_mistake(Mistake::Amnesia);
        let (block, prevotes) = match self.current.quorums_for_blocks(Step::Prevote).next() {
            Some((vote, block)) if !forgets => (block.clone(), self.current.votes.signatures_of(vote)),
            _ => (self.build_block(ctx), Vec::new()),
        };
        ctx.fact(Event::Proposed { height: self.height(), round: self.current.round, block: Digest::of(&block) });
        let vote = self.sign(ctx, Step::Propose, Some(Digest::of(&block)));
        self.unsent.push(&self.journal, Message::Proposal(Proposal { vote, block, prevotes }));
    }

    pub(super) fn handle_proposal(&mut self, ctx: &mut Ctx<'_>, proposal: Proposal) {
        let Proposal { vote, block, prevotes } = &proposal;
        let expected = Vote { height: self.height(), round: vote.round, step: Step::Propose, block: Some(Digest::of(block)) };
        let is_authentic = **vote == expected
            && vote.round <= self.current.round.saturating_add(ROUNDS_AHEAD_MAX)
            && vote.signer() == self.rotation.proposer(&ctx.options().stakes, vote.round)
            && self.verify_and_store(ctx, vote);
        if !is_authentic || self.current.proposals.iter().any(|known| known.vote == *vote) {
            return;
        }
        prevotes.iter().for_each(|prevote| _ = self.verify_and_store(ctx, prevote));
        if self.verify_block(ctx, block) {
            self.journal.append(ctx, Record::Proposal(proposal.clone()));
            self.current.proposals.push(proposal);
        } else if (vote.round, Some(Step::Propose)) == (self.current.round, self.current.step) {
            self.vote(ctx, Step::Prevote, None);
        }
    }

    fn try_prevote(&mut self, ctx: &mut Ctx<'_>) {
        match self.current.proposal_of_round().map(|proposal| Digest::of(&proposal.block)) {
            Some(block) => self.vote(ctx, Step::Prevote, self.current.lock_allows(block).then_some(block)),
            None => self.start_timeout(ctx, Step::Propose),
        }
    }

    fn try_precommit(&mut self, ctx: &mut Ctx<'_>) {
        let (height, round) = (self.height(), self.current.round);
        let quorum = self.current.quorums_for_blocks(Step::Prevote).find(|(vote, _)| vote.round == round);
        if let Some(block) = quorum.map(|(_, block)| Digest::of(block)) {
            ctx.fact(Event::Locked { round, block });
            self.vote(ctx, Step::Precommit, Some(block));
        } else if self.current.votes.quorums.contains(&Vote { height, round, step: Step::Prevote, block: None }) {
            self.vote(ctx, Step::Precommit, None);
        } else if self.current.votes.has_any_quorum(ctx.options(), round, Step::Prevote) {
            self.start_timeout(ctx, Step::Prevote);
        }
    }

    fn vote(&mut self, ctx: &mut Ctx<'_>, step: Step, block: Option<Digest>) {
        ctx.cancel_timer(if step == Step::Prevote { Timeout::Propose } else { Timeout::Prevote });
        let vote = self.sign(ctx, step, block);
        self.unsent.push(&self.journal, Message::Vote(vote));
    }

    fn sign(&mut self, ctx: &mut Ctx<'_>, step: Step, block: Option<Digest>) -> Signed<Vote> {
        let vote = ctx.sign(Vote { height: self.height(), round: self.current.round, step, block });
        self.current.note_signed(*vote);
        self.journal.append(ctx, Record::Signed(vote.clone()));
        self.journal.sync_if_idle(ctx);
        vote
    }

    fn start_timeout(&mut self, ctx: &mut Ctx<'_>, step: Step) {
        if std::mem::replace(&mut self.current.started_timeouts[step as usize], true) {
            return;
        }
        let settings = ctx.options();
        let (base, delta) = match step {
            Step::Propose => (settings.timeout_propose, settings.timeout_propose_delta),
            Step::Prevote => (settings.timeout_prevote, settings.timeout_prevote_delta),
            Step::Precommit => (settings.timeout_precommit, settings.timeout_precommit_delta),
        };
        ctx.set_timer(STEP_TIMEOUTS[step as usize], base + delta * u64::from(self.current.round));
    }

    /// The timer of a step is cancelled when the validator leaves that step.
    pub(super) fn handle_timeout(&mut self, ctx: &mut Ctx<'_>, timeout: Timeout) {
        match timeout {
            Timeout::Propose => self.vote(ctx, Step::Prevote, None),
            Timeout::Prevote => self.vote(ctx, Step::Precommit, None),
            Timeout::Precommit => self.start_round(ctx, self.current.round + 1),
            Timeout::Commit => self.current.is_in_commit_wait = false,
            Timeout::Pull => self.pull_if_stalled(ctx),
        }
    }
}
