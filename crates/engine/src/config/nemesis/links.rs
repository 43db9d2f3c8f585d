//! The nemesis pattern that degrades links, for example with extra latency or loss.

use super::PatternGenerator;
use super::planned_fault::FaultEffect;
use crate::base::id::NodeSet;
use crate::config::fault::Degradation;

/// In each episode, degrades the links between some random nodes and all others.
pub(super) fn degrade(generator: &mut PatternGenerator<'_>, template: &Degradation) {
    generator.for_each_episode(|generator, draws, start, end| {
        let from = draws.choose_nodes(&generator.candidates(), generator.kind.node_count).into_iter().collect();
        let to = NodeSet::range(0, generator.context.node_count);
        generator.plan(start, end, FaultEffect::Degrade(Degradation { from, to, ..template.clone() }));
    });
}
