//! Push-sum and pairwise averaging. Both are right only while the total mass is conserved, so a node repeats each message until
//! it is acknowledged, and applies it once. A crash still destroys mass, so the computation starts afresh in each epoch.

use super::mass::{Mass, Real};
use super::options::{Function, Method};
use super::{Ctx, Fact, Message, Mistake};
use crate::rpc::{CallId, Calls};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Gossip {
    pub(super) epoch: u32,
    /// The rounds of this node in this epoch.
    pub(super) round_count: u32,
    mass: Mass,
    /// Each call has the mass to take back if the peer stays silent.
    calls: Calls<Message, Mass>,
    /// The messages applied in this epoch, each with the mass that its acknowledgement returns.
    applied: ChunkMap<(NodeId, CallId), Option<Mass>>,
    /// The estimate at the end of the last epoch.
    published: Option<Real>,
}

impl Gossip {
    /// Until an epoch has ended, the running estimate is the best answer.
    pub(super) fn answer(&self, function: Function) -> Option<f64> {
        self.published.map(Real::get).or_else(|| self.mass.estimate(function))
    }

    /// Moves on to `epoch` if that is newer. The node with the fastest clock thus starts each epoch for all.
    pub(super) fn advance_to(&mut self, ctx: &mut Ctx<'_>, epoch: u32, value: f64) {
        let options = ctx.options();
        if epoch <= self.epoch {
            return;
        }
        // A node that has missed most of an epoch keeps its earlier answer.
        if self.round_count >= options.epoch_rounds / 2 {
            self.published = self.mass.estimate(options.function).map(Real::new);
        }
        (self.epoch, self.round_count, self.mass) = (epoch, 0, Mass::of(ctx.node(), value, options.function));
        self.calls.clear(ctx);
        self.applied.clear();
    }

    pub(super) fn start_round(&mut self, ctx: &mut Ctx<'_>, value: f64) {
        let options = ctx.options();
        if self.round_count >= options.epoch_rounds {
            self.advance_to(ctx, self.epoch + 1, value);
        }
        self.round_count += 1;
        let Some(peer) = choose_peer(ctx) else { return };
        let epoch = self.epoch;
        if options.method == Method::PushSum {
            self.mass = self.mass.scaled(0.5);
            let call = self.calls.start(ctx, peer, self.mass, |call| Message::Share { mass: self.mass, epoch, call });
            if options.mistake == Some(Mistake::LostMass) {
                self.calls.finish(ctx, call);
            }
        } else if self.calls.purposes().next().is_none() {
            // Several open exchanges would each correct the same difference, and overshoot.
            self.calls.start(ctx, peer, Mass::default(), |call| Message::Share { mass: self.mass, epoch, call });
        }
    }

    pub(super) fn handle_share(&mut self, ctx: &mut Ctx<'_>, from: NodeId, mass: Mass, epoch: u32, call: CallId) {
        let is_new = !self.applied.contains_key(&(from, call)) || ctx.options().mistake == Some(Mistake::CountsDuplicates);
        if is_new && epoch == self.epoch {
            // Averaging moves half of the difference, which conserves the mass even if exchanges overlap. Two crossing
            // exchanges move a quarter each, or the nodes would only swap their estimates.
            let part = if self.calls.awaits(from) { 0.25 } else { 0.5 };
            let is_averaging = ctx.options().method == Method::Averaging;
            let gain = if is_averaging { mass.plus(self.mass.scaled(-1.0)).scaled(part) } else { mass };
            self.mass = self.mass.plus(gain);
            self.applied.insert((from, call), is_averaging.then(|| gain.scaled(-1.0)));
        }
        ctx.send(from, Message::Ack { mass: self.applied.get(&(from, call)).copied().flatten(), epoch: self.epoch, call });
    }

    pub(super) fn handle_ack(&mut self, ctx: &mut Ctx<'_>, mass: Option<Mass>, call: CallId) {
        if let Some(mass) = self.calls.finish(ctx, call).and(mass) {
            self.mass = self.mass.plus(mass);
        }
    }

    pub(super) fn handle_timeouts(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((peer, share)) = self.calls.pop_failed(ctx) {
            ctx.fact(Fact::Suspected { peer });
            self.mass = self.mass.plus(share);
        }
    }
}

fn choose_peer(ctx: &mut Ctx<'_>) -> Option<NodeId> {
    let (last, rest) = ctx.options().groups.group_of(ctx.node()).split_last().filter(|(_, rest)| !rest.is_empty())?;
    let drawn = rest[ctx.choose(rest.len() as u64) as usize];
    Some(if drawn == ctx.node() { *last } else { drawn })
}
