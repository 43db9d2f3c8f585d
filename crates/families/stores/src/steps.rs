//! What the invariants of several stores share.

use quorate::judge::{byzantine_node, lost_disk};
use quorate::prelude::*;

/// The invariants compare what different nodes store and say, so they assume honest nodes and disks that keep their records.
pub(crate) fn excuse_lies_and_lost_disks(report: &mut Report, checks: &[CheckInfo]) {
    let reason = byzantine_node(&report.outcome).or(lost_disk(&report.outcome));
    report.excuse(checks, reason);
}

pub(crate) fn require(holds: bool, otherwise: impl std::fmt::Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.to_string()) }
}

/// The first wrong record of each node. Only a message can violate an invariant, so the node's next one does.
#[derive(Default)]
pub(crate) struct WrongRecords(ChunkMap<NodeId, String>);

impl WrongRecords {
    pub(crate) fn note(&mut self, node: NodeId, result: Result<(), String>) {
        if let Err(reason) = result {
            self.0.entry(node).or_insert(reason);
        }
    }

    pub(crate) fn check(&mut self, node: NodeId) -> Result<(), String> {
        self.0.remove(&node).map_or(Ok(()), Err)
    }
}

/// The oldest state that may answer each open request, as of its arrival. The copies of a request may be answered in any order,
/// so the first one counts until all have an answer.
pub(crate) struct Floors<K, V>(ChunkMap<K, (V, u32)>);

impl<K, V> Default for Floors<K, V> {
    fn default() -> Self {
        Floors(ChunkMap::new())
    }
}

impl<K: Ord, V: Clone> Floors<K, V> {
    pub(crate) fn open(&mut self, request: K, floor: V) {
        self.0.entry(request).or_insert((floor, 0)).1 += 1;
    }

    pub(crate) fn close(&mut self, request: &K) -> Option<V> {
        let (floor, open_count) = self.0.get_mut(request)?;
        *open_count -= 1;
        if *open_count > 0 { Some(floor.clone()) } else { self.0.remove(request).map(|(floor, _)| floor) }
    }
}
