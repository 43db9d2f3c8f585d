//! The random draws of a nemesis. A draw depends only on the fault kind, the episode (one occurrence of that kind) and a lane
//! (an index that identifies the draw's purpose), so draws do not affect each other.

use crate::base::id::{NodeId, NodeSet};
use crate::base::random::{Draw, StreamKey, lane};
use crate::base::spread::Spread;

/// Per episode: the time since the previous episode.
pub(super) const INTERVAL_LANE: u32 = 0;
/// Per episode: its duration.
pub(super) const DURATION_LANE: u32 = 1;
/// Per episode: the shape of the partition.
pub(super) const SHAPE_LANE: u32 = 2;
/// Per episode: the direction of a one-way partition, or the affected region.
pub(super) const SIDE_LANE: u32 = 3;
/// Per strike of a triggered kind: which occurrence of the event it waits for.
pub(super) const OCCURRENCE_LANE: u32 = 4;
/// Per strike: whether it follows its event at once.
pub(super) const IMMEDIACY_LANE: u32 = 5;
/// Per strike: how long after the event it begins otherwise.
pub(super) const DELAY_LANE: u32 = 6;
/// Per strike: how long disks stall, or for how long messages are caught.
pub(super) const WINDOW_LANE: u32 = 7;
/// Per strike: what a crash leaves of unsynced records.
pub(super) const TAIL_LANE: u32 = 8;
/// Per first strike of an episode: the number of strikes.
pub(super) const STRIKES_LANE: u32 = 9;
/// Per run: whether the fault kind is enabled.
pub(super) const ENABLED_LANE: u32 = 0;
/// Per run: the factor that scales the time between episodes.
pub(super) const INTERVAL_FACTOR_LANE: u32 = 1;
/// Per run: the event of a triggered kind.
pub(super) const EVENT_LANE: u32 = 2;
/// Per run: the reaction of a triggered kind, or the nodes of one of the preset's timed kinds.
pub(super) const REACTION_LANE: u32 = 3;
/// Per run: the time between the strikes of an episode.
pub(super) const GAP_LANE: u32 = 4;
/// Per run: which of the preset's patterns a kind is.
pub(super) const THEME_LANE: u32 = 5;
/// Per run: whether the crashes of one of the preset's kinds are brief.
pub(super) const BREVITY_LANE: u32 = 6;
/// Selects the draws that concern the preset as a whole, which have the following six lanes. No kind has this id.
pub(super) const PRESET_KIND: u32 = super::FAULT_KINDS_MAX;
/// Whether the run uses the preset, the other patterns, or both.
pub(super) const MIX_LANE: u32 = 0;
pub(super) const TIMESCALE_LANE: u32 = 1;
pub(super) const TRIGGERED_COUNT_LANE: u32 = 2;
pub(super) const TIMED_COUNT_LANE: u32 = 3;
pub(super) const STAY_DOWN_LANE: u32 = 4;
pub(super) const DOWN_COUNT_LANE: u32 = 5;
/// The first lane for repeated events within an episode, such as the crashes of a storm. Each repetition uses two lanes.
pub(super) const FIRST_REPETITION_LANE: u32 = 1 << 8;
/// The first lane for per-node values, such as clock offsets. Each chosen node uses one lane.
const FIRST_VALUE_LANE: u32 = 2 << 30;
/// The first lane for choosing nodes. Each chosen node uses one lane.
const FIRST_CHOICE_LANE: u32 = 3 << 30;

/// The source of all random values of one episode.
#[derive(Clone, Copy)]
pub(super) struct EpisodeDraws(u64);

impl EpisodeDraws {
    pub(super) fn new(key: StreamKey, kind: u32, episode: u32) -> EpisodeDraws {
        EpisodeDraws(key.draw(kind, episode))
    }

    /// The draws that a fault kind makes once per run. No kind has the id `u32::MAX`, so episode draws cannot collide.
    pub(super) fn once_per_run(key: StreamKey, kind: u32) -> EpisodeDraws {
        EpisodeDraws(key.draw(u32::MAX, kind))
    }

    /// Returns 64 random bits. `purpose` is one of the lanes above.
    pub(super) fn lane(self, purpose: u32) -> u64 {
        lane(self.0, purpose)
    }

    /// Returns a uniform value in `0..bound`.
    pub(super) fn below(self, purpose: u32, bound: u64) -> u64 {
        Draw(self.lane(purpose)).below(bound)
    }

    /// Chooses one of `items`, which must not be empty.
    pub(super) fn pick<T>(self, purpose: u32, items: &[T]) -> &T {
        &items[self.below(purpose, items.len() as u64) as usize]
    }

    /// Chooses `count` nodes in random order, or all nodes if the set is smaller.
    pub(super) fn choose_nodes(self, nodes: &NodeSet, count: u32) -> Vec<NodeId> {
        let mut order: Vec<NodeId> = nodes.iter().collect();
        let count = order.len().min(count as usize);
        // A partial Fisher-Yates shuffle (R. Durstenfeld, CACM 7(7), 1964).
        for index in 0..count {
            let remaining = (order.len() - index) as u64;
            order.swap(index, index + self.below(FIRST_CHOICE_LANE + index as u32, remaining) as usize);
        }
        order.truncate(count);
        order
    }

    /// Draws a value for the node with this index among the chosen nodes.
    pub(super) fn value(self, spread: &Spread, index: usize) -> i64 {
        spread.value_at(self.lane(FIRST_VALUE_LANE + index as u32))
    }
}
