//! A state shows that one update has overwritten another only when a replica gets both in that order. By then, other replicas may
//! long have held the newer one, which stands for the older. This dates such updates back.

use crate::base::collections::{ChunkMap, ChunkSet};
use crate::base::id::NodeId;
use crate::base::time::Time;

#[derive(Clone, Default, Debug)]
pub(super) struct Overwrites {
    /// By update, in order of time.
    sightings: ChunkMap<u32, Vec<(NodeId, Time)>>,
    successors: ChunkMap<u32, ChunkSet<u32>>,
    /// Each change of the live replicas, with their number after it.
    live_counts: Vec<(Time, u32)>,
}

impl Overwrites {
    pub(super) fn note_sighting(&mut self, now: Time, node: NodeId, update: u32, replaced: Option<u32>) {
        self.sightings.entry(update).or_default().push((node, now));
        if let Some(old) = replaced {
            self.successors.entry(old).or_default().insert(update);
        }
    }

    pub(super) fn note_live_count(&mut self, now: Time, count: u32) {
        self.live_counts.push((now, count));
    }

    /// When all replicas first held the update or a successor, given that they did at `end`. `starts` has the start of each update.
    /// `None` if the sightings do not tell.
    pub(super) fn first_held(&self, update: u32, end: Time, starts: &[Time], node_count: u32) -> Option<Time> {
        let start = starts[update as usize];
        let changes = &self.live_counts[..self.live_counts.partition_point(|(at, _)| *at <= end)];
        let (stable_since, live_count) = changes.last().copied().unwrap_or((Time::ZERO, node_count));
        if stable_since > start || !self.successors.contains_key(&update) {
            return None;
        }
        let (mut pending, mut visited, mut firsts) = (vec![update], ChunkSet::from([update]), ChunkMap::new());
        while let Some(next) = pending.pop() {
            for (node, at) in self.sightings.get(&next).into_iter().flatten().filter(|(_, at)| (stable_since..=end).contains(at))
            {
                let first = firsts.entry(*node).or_insert(*at);
                *first = (*at).min(*first);
            }
            let successors = self.successors.get(&next).into_iter().flatten().copied();
            pending.extend(successors.filter(|successor| starts[*successor as usize] <= end && visited.insert(*successor)));
        }
        firsts.values().max().filter(|_| firsts.len() == live_count as usize).map(|last| start.max(*last))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// n1 writes at 9, just before the write of n0 arrives there. n0 sees the overwrite at 19.
    #[test]
    fn a_replica_holds_an_update_since_it_has_held_its_successor() {
        let (mut overwrites, starts) = (Overwrites::default(), [Time(0), Time(9)]);
        overwrites.note_sighting(Time(0), NodeId(0), 0, None);
        overwrites.note_sighting(Time(9), NodeId(1), 1, None);
        overwrites.note_sighting(Time(10), NodeId(2), 0, None);
        overwrites.note_sighting(Time(19), NodeId(0), 1, Some(0));
        assert_eq!(overwrites.first_held(0, Time(19), &starts, 3), Some(Time(10)));
        assert_eq!(overwrites.first_held(0, Time(19), &starts, 4), None, "a replica was never seen");
        overwrites.note_live_count(Time(15), 3);
        assert_eq!(overwrites.first_held(0, Time(19), &starts, 3), None, "a replica may have lost it");
    }
}
