//! The order in which a full cache evicts its keys.

use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Choice)]
pub(crate) enum Eviction {
    /// Evict the least recently used key.
    #[default]
    Lru,
    /// Evict the key with the fewest reads, which may be the new one. The counts include misses, and never decay.
    Lfu,
    /// Evict the key that entered first.
    Fifo,
}

/// The number of reads (only under LFU), and a logical time. The key with the lowest rank leaves first.
type Rank = (u64, u64);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct EvictionOrder {
    policy: Eviction,
    ranks: ChunkMap<u32, Rank>,
    keys: ChunkMap<Rank, u32>,
    read_counts: ChunkMap<u32, u64>,
    logical_time: u64,
}

impl EvictionOrder {
    pub(super) fn new(policy: Eviction) -> EvictionOrder {
        EvictionOrder { policy, ..EvictionOrder::default() }
    }

    pub(super) fn note_read(&mut self, key: u32) {
        if self.policy == Eviction::Lfu {
            *self.read_counts.entry(key).or_default() += 1;
        }
        if self.ranks.contains_key(&key) {
            self.insert(key);
        }
    }

    pub(super) fn insert(&mut self, key: u32) {
        if self.policy == Eviction::Fifo && self.ranks.contains_key(&key) {
            return;
        }
        self.logical_time += 1;
        let rank = (self.read_counts.get(&key).copied().unwrap_or(0), self.logical_time);
        if let Some(old_rank) = self.ranks.insert(key, rank) {
            self.keys.remove(&old_rank);
        }
        self.keys.insert(rank, key);
    }

    pub(super) fn remove(&mut self, key: u32) {
        if let Some(rank) = self.ranks.remove(&key) {
            self.keys.remove(&rank);
        }
    }

    pub(super) fn victim(&self) -> Option<u32> {
        self.keys.values().next().copied()
    }
}
