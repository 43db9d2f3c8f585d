//! Replicas that do not report their updates hold one as soon as their state equals that of a holder. Later updates may keep the
//! states apart long after that. This finds the measures that they have *blurred*.

use super::holdings::Holdings;
use crate::base::collections::{ChunkSet, CompactSort};
use crate::base::time::{Nanos, Time};

/// A time that may be too high by more than one part in so many is unknown.
const TOLERANCE_DIVISOR: u64 = 10;

/// The measures that a run cannot tell, because it does not see its updates arrive.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Unseen {
    pub median: bool,
    pub longest: bool,
    pub catch_up: bool,
}

impl Unseen {
    pub const ALL: Unseen = Unseen { median: true, longest: true, catch_up: true };
}

#[derive(Clone, Default, Debug)]
pub(super) struct Blur {
    /// The updates whose last replica got them by comparison, each with that time.
    pub(super) compared: ChunkSet<(u32, Time)>,
    /// Whether some update has reached its last replica otherwise.
    pub(super) has_sighting: bool,
    /// The instants at which a state changed although no update began.
    pub(super) transfers: Vec<Time>,
    /// The changes of state in the current instant.
    pub(super) change_count: u32,
    /// The updates that took their node to a state which another had without them, as happens to a count.
    coincidence_count: u64,
}

impl Blur {
    /// Compares the states at the end of an instant, and notes what that has decided.
    pub(super) fn settle(&mut self, now: Time, has_update: bool, holdings: &mut Holdings) {
        let sighted_count = holdings.counts.gained.len();
        self.has_sighting |= sighted_count > 0 && !has_update;
        self.transfers.extend((holdings.is_unsettled() && !has_update).then_some(now));
        let holders = |holdings: &Holdings| holdings.counts.by_update.last().copied().unwrap_or(0).max(1);
        let holders_before = holders(holdings);
        holdings.settle();
        let is_only_change = std::mem::take(&mut self.change_count) == 1;
        self.coincidence_count += u64::from(has_update && is_only_change && holders(holdings) > holders_before);
        self.compared.extend(holdings.counts.gained[sighted_count..].iter().map(|update| (*update, now)));
    }

    /// Whether equal states are so often a coincidence that they prove nothing.
    pub(super) fn is_misled(&self, update_count: usize) -> bool {
        self.coincidence_count * 2 * TOLERANCE_DIVISOR > update_count as u64
    }
}

/// A time as it was measured, and the least that it can have been.
pub(super) type Bounds = [Nanos; 2];

/// Whether the bounds differ at this rank from the shortest, given the number of times.
pub(super) fn is_blurred(times: &[Bounds], rank_of: fn(usize) -> usize) -> bool {
    let at_rank = |side: usize| {
        let mut sorted = Vec::from_iter(times.iter().map(|bounds| bounds[side]));
        sorted.compact_sort();
        sorted[rank_of(sorted.len()) - 1]
    };
    !times.is_empty() && at_rank(0) - at_rank(1) > at_rank(0) / TOLERANCE_DIVISOR
}

/// The first of the ascending `times` after `start`.
pub(super) fn first_after(times: &[Time], start: Time) -> Time {
    times.get(times.partition_point(|at| *at <= start)).copied().unwrap_or(Time::NEVER)
}
