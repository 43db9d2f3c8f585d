//! How a nemesis follows the [branches](Branch) of a run. An episode that begins after a branch's moment takes its draws from
//! that branch. Earlier episodes stay as they are, unless a fault of higher rank that the branch draws conflicts with them.

use super::draws::EpisodeDraws;
use crate::base::random::{Purpose, StreamKey, lane};
use crate::base::time::Time;
use crate::config::branch::Branch;

/// How often a branch draws the start of an episode, at most, until it gets one after its moment.
const ATTEMPTS_MAX: u32 = 1_024;

/// The nemesis's random stream from a moment on.
#[derive(Clone, Copy)]
pub(super) struct BranchKey {
    pub(super) at: Time,
    pub(super) key: StreamKey,
}

impl BranchKey {
    pub(super) fn new(branch: &Branch, run_seed: u64) -> BranchKey {
        BranchKey { at: branch.at, key: branch.streams(run_seed).stream(Purpose::Nemesis) }
    }

    /// Draws the start of an episode again, given that it has not begun by this moment. `start_of` maps random bits to a start.
    /// Rejection sampling keeps the interval within its distribution. `None` if hardly any interval is long enough.
    pub(super) fn redraw_start(&self, draws: EpisodeDraws, interval_lane: u32, start_of: impl Fn(u64) -> Time) -> Option<Time> {
        (0..ATTEMPTS_MAX).map(|attempt| start_of(lane(draws.lane(interval_lane), attempt))).find(|start| *start > self.at)
    }
}
