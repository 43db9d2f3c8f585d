//! How a clock's parameters are drawn from the run's random stream for clocks.

use crate::base::id::NodeId;
use crate::base::random::StreamKey;
use crate::config::setup::ClockGroup;

/// Positions in a clock's random stream. The first three determine the initial state. From `JUMPS_LANE` on, each jump takes two
/// positions: one for its time and one for its size.
pub(crate) const OFFSET_LANE: u32 = 0;
pub(crate) const DRIFT_LANE: u32 = 1;
pub(crate) const PHASE_LANE: u32 = 2;
pub(crate) const JUMPS_LANE: u32 = 3;

/// The configured drift of a clock in parts per billion, ignoring faults. `key` selects the run's random stream for clocks.
pub(crate) fn configured_drift(clocks: &[ClockGroup], key: StreamKey, node: NodeId) -> i64 {
    let group = clocks.iter().find(|group| group.nodes.contains(node));
    group.map_or(0, |group| group.drift_ppb.draw(key, node.0, DRIFT_LANE))
}
