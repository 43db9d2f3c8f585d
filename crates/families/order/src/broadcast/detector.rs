//! An eventually perfect failure detector based on heartbeats (Chandra and Toueg 1996, §3; Cachin, Guerraoui and Rodrigues 2011,
//! §2.6.5). It counts local heartbeat intervals instead of reading a clock.

use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct FailureDetector {
    /// Heartbeat intervals since the last message from each process, capped at `missed_heartbeats_max`.
    missed_heartbeats: ChunkMap<NodeId, u32>,
    /// Processes that have been silent for `missed_heartbeats_max` intervals.
    pub(super) suspected: ChunkSet<NodeId>,
}

impl FailureDetector {
    /// Records a message from `from`. Any message shows that its sender is alive, and clears a suspicion.
    pub(super) fn record_message(&mut self, from: NodeId) {
        self.missed_heartbeats.insert(from, 0);
        self.suspected.remove(&from);
    }

    /// Advances the detector by one heartbeat interval. Returns the newly suspected processes.
    pub(super) fn tick(&mut self, others: impl Iterator<Item = NodeId>, missed_heartbeats_max: u32) -> Vec<NodeId> {
        let mut newly_suspected = Vec::new();
        for node in others {
            let missed = self.missed_heartbeats.entry(node).or_default();
            *missed = (*missed + 1).min(missed_heartbeats_max);
            if *missed == missed_heartbeats_max && self.suspected.insert(node) {
                newly_suspected.push(node);
            }
        }
        newly_suspected
    }
}
