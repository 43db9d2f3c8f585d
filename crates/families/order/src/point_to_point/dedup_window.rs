//! The receiver's deduplication window: a sliding range of `window_size` sequence numbers. A restart rebuilds it from the log.

use quorate_engine::collections::ChunkMap;
use std::collections::VecDeque;

/// The sequence numbers recently delivered from one sender. A number that is `window_size` or more below `highest_number` counts
/// as delivered, because the sender advances its own window only past acknowledged messages.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct DedupWindow {
    /// Maps a sequence number to its message's delivery time, in ns on the monotonic clock. Holds at most `window_size` entries.
    delivered_at: ChunkMap<u32, u64>,
    /// (delivery time, sequence number), oldest first. May contain stale numbers that were already removed from `delivered_at`.
    expiry_queue: VecDeque<(u64, u32)>,
    highest_number: u32,
}

impl DedupWindow {
    pub(super) fn len(&self) -> usize {
        self.delivered_at.len()
    }

    pub(super) fn is_duplicate(&self, number: u32, window_size: u32) -> bool {
        self.delivered_at.contains_key(&number) || number.saturating_add(window_size) <= self.highest_number
    }

    /// Records a delivery, and drops the numbers that fall out of the window.
    pub(super) fn insert(&mut self, number: u32, delivered_at: u64, window_size: u32) {
        self.delivered_at.insert(number, delivered_at);
        self.expiry_queue.push_back((delivered_at, number));
        self.highest_number = self.highest_number.max(number);
        let last_before_window = self.highest_number.saturating_sub(window_size);
        self.delivered_at = self.delivered_at.split_off(&(last_before_window + 1));
    }

    /// Forgets deliveries that are more than `ttl_ns` old, and drops stale entries from the front of `expiry_queue`.
    pub(super) fn expire(&mut self, now_ns: u64, ttl_ns: u64) {
        while let Some((delivered_at, number)) = self.expiry_queue.front().copied()
            && (now_ns.saturating_sub(delivered_at) > ttl_ns || self.delivered_at.get(&number) != Some(&delivered_at))
        {
            self.expiry_queue.pop_front();
            self.delivered_at.remove(&number);
            // Reset `highest_number` too, or numbers below the window would still count as delivered.
            if self.delivered_at.is_empty() {
                self.highest_number = 0;
            }
        }
    }
}
