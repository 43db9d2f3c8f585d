//! The hybrid counter's replicated state: one *tally* (running total of increments) per origin. An *origin* is a node id and a
//! generation number that changes when the node loses its disk.

use crate::types::dot::Origin;
use quorate::sorted_map::SortedMap;
use quorate_engine::{NodeId, Sink, Wire};

/// The greatest known tally of each origin.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Tallies {
    by_origin: SortedMap<Origin, u64>,
}

impl Tallies {
    pub fn get(&self, origin: Origin) -> Option<u64> {
        self.by_origin.get(origin).copied()
    }

    pub fn get_or_zero(&self, origin: Origin) -> u64 {
        self.by_origin.get_or_default(origin)
    }

    /// The first tally that exceeds the tally of the same origin in `other`.
    pub fn first_exceeding(&self, other: &Tallies) -> Option<(Origin, u64)> {
        self.iter().find(|(origin, tally)| *tally > other.get_or_zero(*origin))
    }

    /// The sum of all tallies, capped at `u64::MAX`.
    pub fn sum(&self) -> u64 {
        self.by_origin.iter().map(|(_, tally)| *tally).fold(0, u64::saturating_add)
    }

    /// Takes the per-origin maximum. Returns whether any tally changed.
    pub fn merge(&mut self, other: &Tallies) -> bool {
        self.by_origin.merge_in_place(&other.by_origin, |ours, theirs| *ours.max(theirs))
    }

    /// Sets the tally of an origin to `tally`, unless a greater tally is already known.
    pub fn raise(&mut self, origin: Origin, tally: u64) {
        if self.get(origin).is_none_or(|known| known < tally) {
            self.by_origin.insert(origin, tally);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (Origin, u64)> {
        self.by_origin.iter().map(|(origin, tally)| (origin, *tally))
    }
}

/// The key of an origin's tally in Raft's state machine: 24 bits of node id, followed by 8 bits of generation.
pub(super) fn register_key(origin: Origin) -> u32 {
    origin.node.0 << 8 | u32::from(origin.generation)
}

/// The inverse of [`register_key`].
pub(super) fn origin_from_register_key(key: u32) -> Origin {
    Origin { node: NodeId(key >> 8), generation: key as u8 }
}

impl Wire for Tallies {
    fn encode(&self, sink: &mut impl Sink) {
        sink.u32(self.by_origin.len() as u32);
        for (origin, tally) in self.iter() {
            sink.u32(register_key(origin));
            sink.u64(tally);
        }
    }
}
