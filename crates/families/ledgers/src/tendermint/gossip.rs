//! Repairs losses. The paper assumes that all honest validators eventually get every message that one of them has. Here a
//! validator that makes no progress asks its peers in turn.

use super::message::{Commit, Message, Step};
use super::validator::{Ctx, Timeout, Validator};
use quorate::prelude::*;
use quorate::retransmission::RepeatedRequest;

const COMMITS_PER_MESSAGE_MAX: usize = 16;
/// A larger answer may take many intervals on a slow link, so it is repeated with a backoff.
const SMALL_ANSWER_BYTES_MAX: u64 = 64 << 10;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Gossip {
    /// The height, round and step when the timer last fired.
    last_position: (u32, u32, Option<Step>),
    pull_count: u32,
    /// For each peer that was sent a large answer: its height and round, and its requests since it got there.
    large_answers: ChunkMap<NodeId, ((u32, u32), RepeatedRequest)>,
    oldest_request_at_last_decision: Option<OpId>,
}

impl Validator {
    pub(super) fn pull_if_stalled(&mut self, ctx: &mut Ctx<'_>) {
        let position = (self.height(), self.current.round, self.current.step);
        let is_stalled = std::mem::replace(&mut self.gossip.last_position, position) == position;
        if is_stalled && !self.current.is_in_commit_wait && ctx.nodes() > 1 {
            let peer = ctx.others().get((ctx.node().0 + self.gossip.pull_count) % ctx.others().len());
            self.gossip.pull_count += 1;
            self.send_status(ctx, peer);
        }
        ctx.set_timer(Timeout::Pull, ctx.options().pull_interval);
    }

    fn send_status(&self, ctx: &mut Ctx<'_>, to: NodeId) {
        let has_proposal = self.current.proposal_of_round().is_some();
        ctx.send(to, Message::Status { height: self.height(), round: self.current.round, has_proposal });
    }

    pub(super) fn handle_status(&mut self, ctx: &mut Ctx<'_>, from: NodeId, height: u32, round: u32, has_proposal: bool) {
        let Some(answer) = self.missed_by_peer(height, round, has_proposal) else { return };
        if ctx.value_size().wire_len(&answer) > SMALL_ANSWER_BYTES_MAX {
            let (position, requests) = self.gossip.large_answers.entry(from).or_default();
            if std::mem::replace(position, (height, round)) != (height, round) {
                *requests = RepeatedRequest::default();
            }
            if !requests.deserves_answer() {
                return;
            }
        }
        ctx.send(from, answer);
    }

    fn missed_by_peer(&self, height: u32, round: u32, has_proposal: bool) -> Option<Message> {
        let missed_commits = self.chain.get(height.checked_sub(1)? as usize..)?;
        if !missed_commits.is_empty() {
            return Some(Message::Commits(missed_commits.iter().take(COMMITS_PER_MESSAGE_MAX).cloned().collect()));
        }
        // The last two rounds hold the votes that brought this validator into its round, so they bring the peer there too.
        let rounds = round.max(self.current.round.saturating_sub(1))..=self.current.round;
        let votes: Vec<_> = rounds.flat_map(|round| self.current.votes.of_round(round)).cloned().collect();
        let proposal = self.current.proposal_of_round().filter(|_| round < self.current.round || !has_proposal).cloned();
        (!votes.is_empty()).then_some(Message::Gossip { votes, proposal })
    }

    pub(super) fn handle_commits(&mut self, ctx: &mut Ctx<'_>, from: NodeId, commits: Vec<Commit>) {
        let old_height = self.height();
        for commit in commits {
            if commit.block.height == self.height() && self.verify_commit(ctx, &commit.block, &commit.precommits) {
                self.decide(ctx, commit);
            }
        }
        if self.height() > old_height {
            self.send_status(ctx, from);
        }
    }

    /// If a request has outlasted two decisions, and the last block had room for it, passes it to the next proposer.
    pub(super) fn forward_overdue_requests(&mut self, ctx: &mut Ctx<'_>) {
        let (settings, oldest) = (ctx.options(), self.mempool.keys().next().copied());
        let is_overdue = std::mem::replace(&mut self.gossip.oldest_request_at_last_decision, oldest) == oldest;
        let had_room = self.chain.last().is_some_and(|commit| commit.block.requests.len() < settings.batch_size_max as usize);
        if oldest.is_some() && is_overdue && had_room {
            ctx.send(self.rotation.proposer(&settings.stakes, 0), Message::Requests(self.oldest_requests(settings)));
        }
    }
}
