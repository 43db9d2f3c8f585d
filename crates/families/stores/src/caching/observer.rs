//! Records what reaches disks and the network, so that the checks need not trust the state of a node.

use super::database::Record;
use super::feed::Notice;
use super::{Tier, Write};
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Observer {
    /// The durable writes. Those of one key are in the order of their versions.
    pub log: Vec<Write>,
    /// By node and key: when the front cache acknowledged an invalidation, and its version. Times and versions ascend.
    invalidations: ChunkMap<(NodeId, u32), Vec<(Time, u32)>>,
    /// The number of keys that caches requested from a database.
    pub database_read_count: u64,
}

/// Only reports use the observations, so they must not distinguish the states of an exploration.
impl Hash for Observer {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Observer {
    pub(crate) fn note_durable(&mut self, records: &[Record]) {
        self.log.extend(records.iter().filter_map(|record| if let Record::Write(write) = record { Some(*write) } else { None }));
    }

    pub(crate) fn note_acknowledged(&mut self, at: Time, from: NodeId, notice: Notice) {
        if notice.tier == Tier::Front {
            let acknowledged = self.invalidations.entry((from, notice.key)).or_default();
            if acknowledged.last().is_none_or(|(_, version)| *version < notice.version) {
                acknowledged.push((at, notice.version));
            }
        }
    }

    /// The newest invalidation of `key` that `node` acknowledged before `time`.
    pub(super) fn invalidation_before(&self, node: NodeId, key: u32, time: Time) -> Option<(Time, u32)> {
        let acknowledged = self.invalidations.get(&(node, key))?;
        acknowledged[..acknowledged.partition_point(|(at, _)| *at < time)].last().copied()
    }
}
