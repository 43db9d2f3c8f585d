//! Nemesis patterns that crash several nodes: crash storms, rolling restarts and outages. An episode is one occurrence of a
//! pattern.

use super::planned_fault::{FaultEffect, NodeState};
use super::{Absence, PatternGenerator, add_duration, draws, partitions};
use crate::base::id::NodeSet;
use crate::base::latency::RandomDuration;
use crate::config::fault::UnsyncedTail;

fn crashed(tail: UnsyncedTail) -> NodeState {
    NodeState::Unavailable(Absence::Crashed(tail))
}

/// During each episode, nodes crash one after another, cycling through a random order.
pub(super) fn crash_storm(
    generator: &mut PatternGenerator<'_>,
    gap: &RandomDuration,
    downtime: &RandomDuration,
    tail: UnsyncedTail,
) {
    generator.for_each_episode(|generator, draws, start, end| {
        let order = draws.choose_nodes(&generator.candidates(), u32::MAX);
        let mut crash_at = start;
        for (repetition, node) in (0..).zip(order.iter().cycle()) {
            if crash_at >= end {
                break;
            }
            let first_lane = draws::FIRST_REPETITION_LANE + 2 * repetition;
            let restart_at = add_duration(crash_at, downtime.sample(draws.lane(first_lane)));
            generator.plan(crash_at, restart_at, FaultEffect::set_state(crashed(tail), vec![*node]));
            crash_at = add_duration(crash_at, gap.sample(draws.lane(first_lane + 1)));
        }
    });
}

/// In each episode, every node restarts once, in turn, with `gap` between one restart and the next crash.
pub(super) fn rolling_restart(generator: &mut PatternGenerator<'_>, gap: &RandomDuration, tail: UnsyncedTail) {
    generator.for_each_self_timed_episode(|generator, draws, start| {
        let mut crash_at = start;
        let mut last_restart_at = start;
        for (repetition, node) in (0..).zip(generator.candidates().iter()) {
            let first_lane = draws::FIRST_REPETITION_LANE + 2 * repetition;
            last_restart_at = add_duration(crash_at, generator.kind.duration.sample(draws.lane(first_lane)));
            generator.plan(crash_at, last_restart_at, FaultEffect::set_state(crashed(tail), vec![node]));
            crash_at = add_duration(last_restart_at, gap.sample(draws.lane(first_lane + 1)));
        }
        last_restart_at
    });
}

/// In each episode, all nodes of a region, or all nodes, crash at once.
pub(super) fn outage(generator: &mut PatternGenerator<'_>, affects_one_region: bool, tail: UnsyncedTail) {
    generator.for_each_episode(|generator, draws, start, end| {
        let all_nodes = NodeSet::range(0, generator.context.node_count);
        let affected = if affects_one_region { partitions::random_region(generator, draws) } else { Some(&all_nodes) };
        if let Some(affected) = affected {
            let nodes = affected.iter().collect();
            generator.plan(start, end, FaultEffect::SetState { state: crashed(tail), nodes, atomic: true });
        }
    });
}
