//! The churn pattern of a nemesis: nodes repeatedly leave and return, independently of each other.

use super::planned_fault::{FaultEffect, NodeState};
use super::{Absence, PatternGenerator, add_duration, draws};
use crate::base::latency::RandomDuration;

/// Plans each node's absences. Each node has its own random draws, so adding a node does not affect the others.
pub(super) fn generate(
    generator: &mut PatternGenerator<'_>,
    up_time: &RandomDuration,
    away_time: &RandomDuration,
    absence: Absence,
) {
    for node in generator.candidates().iter() {
        let mut up_since = generator.from;
        for repetition in 0.. {
            let first_lane = draws::FIRST_REPETITION_LANE + 2 * repetition;
            let (draws, leaves_at) = generator.draw_start(node.0, first_lane, up_since, up_time);
            if leaves_at >= generator.until {
                break;
            }
            let returns_at = add_duration(leaves_at, away_time.sample(draws.lane(first_lane + 1)));
            generator.plan(leaves_at, returns_at, FaultEffect::set_state(NodeState::Unavailable(absence), vec![node]));
            up_since = returns_at;
        }
    }
}
