//! Brings replicas up to date in the background, by hinted handoff and by anti-entropy.
//!
//! In anti-entropy, a node sends each peer the hash of their shared keys. A peer with another hash answers with the hashes of its
//! ranges of keys, and gets the node's rows in the ranges that differ. The peer's own turn repairs the other direction.

use super::actor::Ctx;
use super::message::{Fact, Message, Record};
use super::replica::{Replica, is_past_grace};
use super::row::Row;
use quorate::prelude::*;

/// Limits the bytes that each attempt wastes on a replica that is still down.
const HINTS_PER_MESSAGE_MAX: usize = 128;
const KEYS_PER_RANGE: u32 = 16;

/// A hash tree with two levels. Each hash is the exclusive or of the hashes of its rows.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct HashTree {
    root: u64,
    /// By the first key of the range.
    ranges: ChunkMap<u32, u64>,
}

impl HashTree {
    pub(super) fn update(&mut self, key: u32, change: u64) {
        self.root ^= change;
        *self.ranges.entry(key - key % KEYS_PER_RANGE).or_default() ^= change;
    }
}

impl Replica {
    pub(super) fn start_repairs(&self, ctx: &mut Ctx<'_>) {
        self.hints.keys().for_each(|replica| self.send_hints(ctx, *replica));
        self.trees.iter().for_each(|(peer, tree)| ctx.send(*peer, Message::RootHash { digest: tree.root }));
    }

    fn hint(&self, replica: NodeId, key: u32) -> Option<&Row> {
        self.hints.get(&replica)?.get(&key)
    }

    pub(super) fn store_hint(&mut self, ctx: &mut Ctx<'_>, replica: NodeId, key: u32, row: &Row) {
        let old = self.hint(replica, key).cloned().unwrap_or_default();
        let merged = old.merge(row, ctx.options().versioning);
        if merged != old {
            self.log(ctx, Record::Hint(replica, key, merged));
            ctx.fact(Fact::Hinted { replica });
        }
    }

    fn send_hints(&self, ctx: &mut Ctx<'_>, replica: NodeId) {
        let batch = self.hints[&replica].iter().take(HINTS_PER_MESSAGE_MAX);
        let rows: ChunkMap<u32, Row> = batch.map(|(key, row)| (*key, row.clone())).collect();
        if !rows.is_empty() {
            ctx.send(replica, Message::Handoff { rows });
        }
    }

    pub(super) fn handle_handoff(&mut self, ctx: &mut Ctx<'_>, from: NodeId, rows: &ChunkMap<u32, Row>) {
        rows.iter().for_each(|(key, row)| self.store(ctx, *key, row));
        let receipts = rows.iter().map(|(key, row)| (*key, row.timestamp(), row.wire_digest())).collect();
        self.send_when_durable(ctx, from, Message::HandoffAck { receipts });
    }

    pub(super) fn handle_handoff_ack(&mut self, ctx: &mut Ctx<'_>, from: NodeId, receipts: &[(u32, Option<i64>, u64)]) {
        let mut has_progress = false;
        for &(key, _, digest) in receipts {
            // A hint that has changed since it was sent must be delivered again.
            if self.hint(from, key).is_some_and(|row| row.wire_digest() == digest) {
                self.log(ctx, Record::HintDelivered(from, key));
                has_progress = true;
            }
        }
        if has_progress {
            self.send_hints(ctx, from);
        }
    }

    pub(super) fn handle_root_hash(&mut self, ctx: &mut Ctx<'_>, from: NodeId, digest: u64) {
        let tree = self.trees.entry(from).or_default();
        if tree.root != digest {
            ctx.send(from, Message::RangeHashes { digests: tree.ranges.clone() });
        }
    }

    pub(super) fn handle_range_hashes(&self, ctx: &mut Ctx<'_>, from: NodeId, digests: &ChunkMap<u32, u64>) {
        let Some(tree) = self.trees.get(&from) else { return };
        let differing = tree.ranges.iter().filter(|(first, digest)| digests.get(first) != Some(digest));
        let candidates = differing.flat_map(|(first, _)| self.rows.range(*first..=first + (KEYS_PER_RANGE - 1)));
        let shared = candidates.filter(|(key, _)| ctx.options().placement.replicas(**key).contains(&from));
        let rows: ChunkMap<u32, Row> = shared.map(|(key, row)| (*key, row.clone())).collect();
        if !rows.is_empty() {
            ctx.send(from, Message::Repair { rows });
        }
    }

    pub(super) fn handle_repair(&mut self, ctx: &mut Ctx<'_>, rows: &ChunkMap<u32, Row>) {
        for (key, row) in rows {
            // Replicas purge at different times, and must not hand an expired tombstone back and forth.
            let is_expired = row.removed_at().is_some_and(|removed_at| is_past_grace(ctx, removed_at));
            if !is_expired || self.rows.contains_key(key) {
                self.store(ctx, *key, row);
            }
        }
    }
}
