//! Aggregation over a tree. In each round a node reports the sum of its subtree, and its parent answers with the latest result.
//! A node with a silent parent turns to the next candidate, and keeps probing those that it has skipped.

use super::mass::Real;
use super::{Ctx, Fact, Message, Mistake};
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Child {
    sum: Real,
    count: u32,
    heard_in_round: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Tree {
    children: ChunkMap<NodeId, Child>,
    /// The number of candidates that were silent. The next one is the parent; if none is left, this node is the root.
    skipped_count: usize,
    unanswered_count: u32,
    round: u64,
    pub(super) result: Option<Real>,
}

fn candidate(ctx: &Ctx<'_>, rank: usize) -> Option<NodeId> {
    ctx.options().groups.parent_candidates(ctx.node()).nth(rank)
}

impl Tree {
    pub(super) fn start_round(&mut self, ctx: &mut Ctx<'_>, value: f64) {
        self.round += 1;
        self.drop_silent_neighbours(ctx);
        let sum = value + self.children.values().map(|child| child.sum.get()).sum::<f64>();
        let count = self.children.values().map(|child| child.count).fold(1, u32::saturating_add);
        if let Some(parent) = candidate(ctx, self.skipped_count) {
            self.unanswered_count += 1;
            ctx.send(parent, Message::Partial { sum: Real::new(sum), count });
        } else {
            self.result = Some(Real::new(ctx.options().function.evaluate(sum, count.into())));
        }
        if let Some(skipped) = self.round.checked_rem(self.skipped_count as u64).and_then(|rank| candidate(ctx, rank as usize)) {
            ctx.send(skipped, Message::Probe);
        }
    }

    fn drop_silent_neighbours(&mut self, ctx: &mut Ctx<'_>) {
        let options = ctx.options();
        if let Some(peer) = candidate(ctx, self.skipped_count).filter(|_| self.unanswered_count >= options.silent_rounds) {
            ctx.fact(Fact::Suspected { peer });
            (self.skipped_count, self.unanswered_count) = (self.skipped_count + 1, 0);
        }
        self.children.retain(|&peer, child| {
            let is_kept = self.round - child.heard_in_round <= options.silent_rounds.into()
                || options.mistake == Some(Mistake::KeepsSilentChildren);
            if !is_kept {
                ctx.fact(Fact::Suspected { peer });
            }
            is_kept
        });
    }

    pub(super) fn handle_partial(&mut self, ctx: &mut Ctx<'_>, from: NodeId, sum: Real, count: u32) {
        self.children.insert(from, Child { sum, count, heard_in_round: self.round });
        ctx.send(from, Message::Result(self.result));
    }

    /// A result from a skipped candidate makes it the parent again.
    pub(super) fn handle_result(&mut self, ctx: &Ctx<'_>, from: NodeId, result: Option<Real>) {
        let mut candidates = ctx.options().groups.parent_candidates(ctx.node()).take(self.skipped_count + 1);
        if let Some(rank) = candidates.position(|candidate| candidate == from) {
            (self.skipped_count, self.unanswered_count, self.result) = (rank, 0, result.or(self.result));
        }
    }
}
