//! Nemesis patterns for individual nodes: crashes, pauses, slow hosts, disk and clock faults, and byzantine behaviour.

use super::PatternGenerator;
use super::draws::EpisodeDraws;
use super::planned_fault::{DiskDamage, FaultEffect, NodeState};
use crate::base::id::NodeId;
use crate::base::spread::Spread;
use crate::config::fault::Behaviour;

fn choose_affected(generator: &PatternGenerator<'_>, draws: EpisodeDraws) -> Vec<NodeId> {
    draws.choose_nodes(&generator.candidates(), generator.kind.node_count)
}

/// In each episode, puts randomly chosen nodes into `state`.
pub(super) fn set_state(generator: &mut PatternGenerator<'_>, state: &NodeState) {
    generator.for_each_episode(|generator, draws, start, end| {
        generator.plan(start, end, FaultEffect::set_state(state.clone(), choose_affected(generator, draws)));
    });
}

/// In each episode, the disks of some random nodes are damaged.
pub(super) fn damage_disks(generator: &mut PatternGenerator<'_>, damage: DiskDamage) {
    generator.for_each_self_timed_episode(|generator, draws, start| {
        generator.plan(start, start, FaultEffect::DamageDisks(damage, choose_affected(generator, draws)));
        start
    });
}

/// In each episode, some random wall clocks jump, each by its own random offset.
pub(super) fn jump_clocks(generator: &mut PatternGenerator<'_>, by_ns: &Spread, jumps_back: bool) {
    generator.for_each_self_timed_episode(|generator, draws, start| {
        let end = if jumps_back { generator.episode_end(draws, start) } else { start };
        let jumps = choose_affected(generator, draws).into_iter().enumerate();
        let by_ns = jumps.map(|(index, node)| (node, draws.value(by_ns, index))).collect();
        generator.plan(start, end, FaultEffect::JumpClocks { by_ns, jumps_back });
        end
    });
}

/// In each episode, some random clocks drift, each at its own random rate.
pub(super) fn drift(generator: &mut PatternGenerator<'_>, ppb: &Spread) {
    generator.for_each_episode(|generator, draws, start, end| {
        for (index, node) in choose_affected(generator, draws).into_iter().enumerate() {
            let state = NodeState::Drift(draws.value(ppb, index));
            generator.plan(start, end, FaultEffect::set_state(state, vec![node]));
        }
    });
}

/// Makes one random set of nodes byzantine for the whole duration of the nemesis.
pub(super) fn byzantine(generator: &mut PatternGenerator<'_>, behaviour: &Behaviour) {
    let nodes = choose_affected(generator, EpisodeDraws::new(generator.key, generator.kind.number, 0));
    let effect = FaultEffect::set_state(NodeState::Byzantine(behaviour.clone()), nodes);
    generator.plan(generator.from, generator.until, effect);
}
