//! The verified votes of one height, with their stakes.

use super::message::{Step, Vote};
use super::options::{Mistake, Settings};
use quorate::prelude::*;

pub(super) fn is_quorum(settings: &Settings, stake: u64) -> bool {
    let total = settings.stakes.total;
    if settings.has_mistake(Mistake::SimpleMajority) { 2 * stake > total } else { 3 * stake > 2 * total }
}

/// Conflicting votes count for each of their blocks, because a peer may have locked on a quorum that includes either.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct VoteSet {
    by_round_and_signer: ChunkMap<(u32, NodeId), Vec<Signed<Vote>>>,
    stake_by_vote: ChunkMap<Vote, u64>,
    stake_by_step: ChunkMap<(u32, Step), u64>,
    stake_by_round: ChunkMap<u32, u64>,
    /// The votes that a quorum has signed.
    pub(super) quorums: ChunkSet<Vote>,
    /// The highest round with votes of more than a third of the stake. An honest validator has reached it.
    pub(super) proven_round: u32,
}

impl VoteSet {
    pub(super) fn is_empty(&self) -> bool {
        self.by_round_and_signer.is_empty()
    }

    pub(super) fn contains(&self, vote: &Signed<Vote>) -> bool {
        self.by_round_and_signer.get(&(vote.round, vote.signer())).is_some_and(|votes| votes.contains(vote))
    }

    /// Adds a vote unless it is known. Returns an earlier vote of the signer that conflicts with it.
    pub(super) fn insert(&mut self, settings: &Settings, vote: &Signed<Vote>) -> Option<Signed<Vote>> {
        let earlier = self.by_round_and_signer.entry((vote.round, vote.signer())).or_default();
        if earlier.iter().any(|other| **other == **vote) {
            return None;
        }
        let add_stake = |sum: &mut u64| {
            *sum += settings.stakes.of(vote.signer());
            *sum
        };
        if earlier.is_empty() && settings.stakes.exceeds_one_third(add_stake(self.stake_by_round.entry(vote.round).or_default()))
        {
            self.proven_round = self.proven_round.max(vote.round);
        }
        let conflicting = earlier.iter().find(|other| other.step == vote.step).cloned();
        if conflicting.is_none() {
            add_stake(self.stake_by_step.entry((vote.round, vote.step)).or_default());
        }
        if is_quorum(settings, add_stake(self.stake_by_vote.entry(**vote).or_default())) {
            self.quorums.insert(**vote);
        }
        earlier.push(vote.clone());
        conflicting
    }

    /// Whether a quorum has voted in this step, for whatever blocks.
    pub(super) fn has_any_quorum(&self, settings: &Settings, round: u32, step: Step) -> bool {
        self.stake_by_step.get(&(round, step)).is_some_and(|stake| is_quorum(settings, *stake))
    }

    pub(super) fn of_round(&self, round: u32) -> impl Iterator<Item = &Signed<Vote>> {
        self.by_round_and_signer.range((round, NodeId(0))..=(round, NodeId(u32::MAX))).flat_map(|(_, votes)| votes)
    }

    pub(super) fn signatures_of(&self, vote: Vote) -> Vec<Signed<Vote>> {
        self.of_round(vote.round).filter(|signed| ***signed == vote).cloned().collect()
    }
}
