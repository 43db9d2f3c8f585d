//! The pheromone on the links of one node.

use super::Ctx;
use quorate::prelude::*;

/// Maps (destination, neighbour) to the bits of an `f64`, because an actor's state must be `Eq` and `Hash`.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Trails(ChunkMap<(NodeId, NodeId), u64>);

impl Trails {
    fn strength(&self, destination: NodeId, via: NodeId) -> f64 {
        self.0.get(&(destination, via)).map_or(0.0, |bits| f64::from_bits(*bits))
    }

    pub(super) fn deposit(&mut self, destination: NodeId, via: NodeId, amount: f64) {
        self.0.insert((destination, via), (self.strength(destination, via) + amount).to_bits());
    }

    pub(super) fn evaporate(&mut self, share: f64) {
        self.0.retain(|_, bits| {
            let rest = f64::from_bits(*bits) * (1.0 - share);
            *bits = rest.to_bits();
            rest.is_normal()
        });
    }

    /// The allowed neighbour with the most pheromone, if one has any.
    pub(super) fn strongest(&self, destination: NodeId, is_allowed: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let trails = self.0.range((destination, NodeId(0))..=(destination, NodeId(u32::MAX)));
        // Positive floats have the same order as their bits.
        trails.filter(|((_, via), _)| is_allowed(*via)).max_by_key(|(_, bits)| **bits).map(|((_, via), _)| *via)
    }

    /// Draws one of `candidates` by its pheromone. `strongest` is the candidate with the most.
    pub(super) fn draw(&self, ctx: &mut Ctx<'_>, destination: NodeId, candidates: &[NodeId], strongest: NodeId) -> NodeId {
        let (scale, exponent) = (self.strength(destination, strongest), ctx.options().trail_exponent);
        let weight = |via: &NodeId| libm::pow(self.strength(destination, *via) / scale, exponent);
        let mut rest = ctx.draw_fraction() * candidates.iter().map(weight).sum::<f64>();
        for via in candidates {
            rest -= weight(via);
            if rest < 0.0 {
                return *via;
            }
        }
        strongest
    }
}
