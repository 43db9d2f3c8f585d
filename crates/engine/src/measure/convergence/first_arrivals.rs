//! Answers [`Query::Arrivals`]: when each replica first held each update.

use super::holdings::Holdings;
use crate::base::collections::ChunkMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::config::event_queries::Query;
use crate::measure::events::EventValues;
use std::ops::Range;

#[derive(Clone, Debug)]
pub(super) struct FirstArrivals {
    pub(super) query_index: usize,
    replicas: NodeSet,
    period: Range<Time>,
    is_since_request: bool,
    updates: Vec<FollowedUpdate>,
    /// For each update, a bit for each node that has ever held it.
    reached: Vec<u64>,
    words_per_update: usize,
    /// The gains of the current instant. They count if they last until its end.
    gains: Vec<(NodeId, u32)>,
    /// The times of the acknowledged updates.
    times: EventValues,
    /// Those of each other update, which count once it is acknowledged.
    pending_times: ChunkMap<u32, EventValues>,
}

#[derive(Clone, Copy, Debug)]
struct FollowedUpdate {
    /// `None` if the update began outside the period.
    start: Option<Time>,
    is_acknowledged: bool,
}

impl FirstArrivals {
    pub(super) fn of_query(query_index: usize, query: &Query, nodes: u32) -> Option<FirstArrivals> {
        let Query::Arrivals { replicas, period, is_since_request } = query else { return None };
        Some(FirstArrivals {
            query_index,
            replicas: replicas.clone().unwrap_or_else(|| NodeSet::range(0, nodes)),
            period: period.clone(),
            is_since_request: *is_since_request,
            updates: Vec::new(),
            reached: Vec::new(),
            words_per_update: (nodes as usize).div_ceil(64),
            gains: Vec::new(),
            times: EventValues::default(),
            pending_times: ChunkMap::new(),
        })
    }

    pub(super) fn add_update(&mut self, start: Time, is_acknowledged: bool) {
        self.updates.push(FollowedUpdate { start: self.period.contains(&start).then_some(start), is_acknowledged });
        self.reached.resize(self.reached.len() + self.words_per_update, 0);
    }

    /// Call this in the instant in which the update begins, so that no time has been taken yet.
    pub(super) fn date_request(&mut self, update: u32, requested_at: Time) {
        if let Some(start) = self.updates[update as usize].start.as_mut().filter(|_| self.is_since_request) {
            *start = requested_at;
        }
    }

    pub(super) fn acknowledge(&mut self, update: u32) {
        self.updates[update as usize].is_acknowledged = true;
        if let Some(times) = self.pending_times.remove(&update) {
            self.times.add_finished_of(&times);
        }
    }

    #[inline]
    pub(super) fn note_gain(&mut self, node: NodeId, update: u32) {
        if self.replicas.contains(node) {
            self.gains.push((node, update));
        }
    }

    pub(super) fn end_instant(&mut self, now: Time, holdings: &Holdings) {
        for (node, update) in self.gains.drain(..) {
            let FollowedUpdate { start: Some(start), is_acknowledged } = self.updates[update as usize] else { continue };
            let word = &mut self.reached[update as usize * self.words_per_update + node.index() / 64];
            let bit = 1 << (node.index() % 64);
            if *word & bit == 0 && holdings.is_live(node) && holdings.holds(node, update) {
                *word |= bit;
                let times = if is_acknowledged { &mut self.times } else { self.pending_times.entry(update).or_default() };
                times.add(now.since(start));
            }
        }
    }

    /// A replica that is live at `end` is still waiting for each update that it has never held.
    pub(super) fn finish(&mut self, end: Time, holdings: &Holdings) -> EventValues {
        let mut live = vec![0u64; self.words_per_update];
        for node in holdings.live_nodes().filter(|node| self.replicas.contains(*node)) {
            live[node.index() / 64] |= 1 << (node.index() % 64);
        }
        let mut times = std::mem::take(&mut self.times);
        for (update, reached) in self.updates.iter().zip(self.reached.chunks(self.words_per_update)) {
            let FollowedUpdate { start: Some(start), is_acknowledged: true } = *update else { continue };
            let waiting_count = live.iter().zip(reached).map(|(live, reached)| u64::from((live & !reached).count_ones())).sum();
            times.add_open_waits(start, end, waiting_count);
        }
        times
    }
}
