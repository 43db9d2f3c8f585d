//! Keeps a node's counters from wrapping in silence.
//!
//! A real node that has lost its disk takes a fresh random name. Messages have few bits for such a name, so the simulator
//! remembers which ones a node has used, and ends the run when none is left.

use crate::base::collections::ChunkMap;
use crate::base::id::NodeId;
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;
use std::ops::Range;

/// A node has used up the values of a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Exhaustion {
    pub node: NodeId,
    /// A plural, such as "generations".
    pub counter: &'static str,
}

/// What outlasts the disks of the nodes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Counters {
    /// For each claimed value, the node's restart count at that time.
    claims: ChunkMap<(NodeId, &'static str, u32), u32>,
    /// The restarts that the 16 bits of a node's incarnation no longer hold.
    carried_restarts: ChunkMap<NodeId, u32>,
    pub(crate) exhaustion: Option<Exhaustion>,
}

impl Counters {
    #[cold]
    pub(crate) fn carry_restarts(&mut self, node: NodeId) {
        *self.carried_restarts.entry(node).or_default() += 1 << u16::BITS;
    }

    #[inline]
    pub(crate) fn carried_restarts(&self, node: NodeId) -> u32 {
        if self.carried_restarts.is_empty() { 0 } else { self.carried_restarts.get(&node).copied().unwrap_or(0) }
    }

    /// A byzantine twin runs the same handlers in the same life, and gets the same value.
    fn claim(&mut self, node: NodeId, restarts: u32, counter: &'static str, preferred: u32, values: Range<u32>) -> Option<u32> {
        let first = if values.contains(&preferred) { preferred } else { values.start };
        let is_free = |value: &u32| self.claims.get(&(node, counter, *value)).is_none_or(|life| *life == restarts);
        let value = (first..values.end).chain(values.start..first).find(is_free)?;
        self.claims.insert((node, counter, value), restarts);
        Some(value)
    }
}

/// Returns the first of `values`, from `preferred` on and in a circle, that the node has not claimed before a restart. If there is
/// none, the run [ends](exhaust), and the result has no meaning.
pub fn claim_unused<A: Actor>(ctx: &mut Context<'_, A>, counter: &'static str, preferred: u32, values: Range<u32>) -> u32 {
    // All paths of a search share the counters, and none has many restarts.
    if ctx.choices.is_exploring() {
        return preferred;
    }
    let (node, restarts) = (ctx.node(), ctx.restarts());
    ctx.observations.counters.claim(node, restarts, counter, preferred, values).unwrap_or_else(|| {
        exhaust(ctx, counter);
        preferred
    })
}

/// Ends the run as undecided. The handler's later effects are discarded.
pub fn exhaust<A: Actor>(ctx: &mut Context<'_, A>, counter: &'static str) {
    let node = ctx.node();
    ctx.observations.counters.exhaustion.get_or_insert(Exhaustion { node, counter });
    ctx.halt();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_gets_each_value_in_only_one_life() {
        let mut counters = Counters::default();
        let mut claim = |node, restarts, preferred| counters.claim(NodeId(node), restarts, "names", preferred, 1..4);
        assert_eq!([claim(0, 1, 3), claim(0, 1, 3), claim(1, 2, 3)], [Some(3); 3]);
        assert_eq!([claim(0, 2, 3), claim(0, 3, 0), claim(0, 4, 2)], [Some(1), Some(2), None]);
    }
}
