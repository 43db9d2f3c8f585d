//! A node's share of level 2. Like memcached, it never asks the database: the servers fill it.

use super::actor::Ctx;
use super::expiry::{self, Fetched, Lease, Times};
use super::message::Msg;
use crate::caching::level::Level;
use crate::caching::{Row, Tier};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct SharedCache {
    pub level: Level<Times>,
    /// By key: other misses wait for the holder of the lease until this time.
    reserved_until: ChunkMap<u32, i64>,
}

impl SharedCache {
    pub(super) fn new(level: Level<Times>) -> SharedCache {
        SharedCache { level, reserved_until: ChunkMap::new() }
    }

    pub(super) fn handle_get(&mut self, ctx: &mut Ctx<'_>, from: NodeId, task: u64, key: u32, wants_lease: bool) {
        let now = expiry::now(ctx);
        if !wants_lease {
            if let Some(entry) = self.level.read(key).filter(|entry| now < entry.times.expires_at) {
                return ctx.send(from, Msg::Hit { row: entry.row, task, age: now - entry.times.current_at });
            }
            if ctx.options().coalesces() && self.reserved_until.get(&key).is_some_and(|until| now < *until) {
                return ctx.send(from, Msg::Wait { task });
            }
        }
        self.reserved_until.insert(key, now + ctx.options().timeout as i64);
        let lease = Lease::take(ctx, &mut self.level, key);
        ctx.send(from, Msg::Miss { task, lease });
    }

    pub(super) fn handle_set(&mut self, ctx: &mut Ctx<'_>, key: u32, row: Row, lease: Lease) {
        self.invalidate(key, row.version);
        expiry::fill(ctx, &mut self.level, Tier::Shared, key, lease, Fetched { row, age: 0 });
    }

    pub(super) fn invalidate(&mut self, key: u32, version: u32) {
        self.reserved_until.remove(&key);
        self.level.invalidate(key, version);
    }
}
