//! A server's reads: hits, misses that share a fetch, refreshes and prefetching.

use super::Mistake;
use super::actor::{CacheNode, Ctx};
use super::expiry::{self, Fetched, Freshness};
use super::message::Msg;
use super::report::Measure;
use super::tasks::{Purpose, Task};
use crate::caching::{Event, Row, Tier, answer_read};
use quorate::prelude::*;

/// A read that waits for a fetch. If the read joined later, the fetch may return a value that is too old for it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Reader {
    pub operation: OpId,
    arrived_at: i64,
    version_min: u32,
}

impl CacheNode {
    pub(super) fn read(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32) {
        let entry = self.front.read(key);
        if let Some(dirty) = self.dirty.get(&key) {
            return answer_read(ctx, operation, Some(dirty.write.value), Tier::Front);
        }
        match entry.map(|entry| (entry, entry.times.freshness(ctx))) {
            None | Some((_, Freshness::Expired)) => {
                self.await_fetch(ctx, operation, key);
                self.prefetch_after(ctx, key);
            }
            Some((entry, freshness)) => {
                let age = expiry::now(ctx) - entry.times.current_at;
                ctx.observe(Measure::HitAge, age.max(0));
                answer_read(ctx, operation, entry.row.value, Tier::Front);
                if freshness == Freshness::NeedsRefresh {
                    self.fetch(ctx, key, Purpose::Refresh);
                }
            }
        }
    }

    fn await_fetch(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32) {
        let id = self.fetch(ctx, key, Purpose::Fetch);
        if let Some(task) = self.tasks.get_mut(&id) {
            // Without leases, a cache cannot tell that an invalidation has overtaken the fetch.
            let version_min = if ctx.options().checks_leases() { task.invalidated_version } else { 0 };
            task.readers.push(Reader { operation, arrived_at: expiry::now(ctx), version_min });
        }
    }

    fn prefetch_after(&mut self, ctx: &mut Ctx<'_>, key: u32) {
        for next in (key..=key.saturating_add(ctx.options().prefetch)).skip(1) {
            if self.front.peek(next).is_none_or(|entry| entry.times.expires_at <= expiry::now(ctx)) {
                self.fetch(ctx, next, Purpose::Fetch);
            }
        }
    }

    /// Returns a task that fetches `key`.
    fn fetch(&mut self, ctx: &mut Ctx<'_>, key: u32, purpose: Purpose) -> u64 {
        if let Some(id) = self.fetches.get(&key) {
            return *id;
        }
        let id = self.start_task(ctx, key, purpose);
        if ctx.options().coalesces() {
            self.fetches.insert(key, id);
        }
        id
    }

    pub(super) fn invalidate_front(&mut self, key: u32, version: u32) {
        self.front.invalidate(key, version);
        if let Some(task) = self.fetches.get(&key).and_then(|id| self.tasks.get_mut(id)) {
            task.invalidated_version = task.invalidated_version.max(version);
        }
    }

    pub(super) fn handle_hit(&mut self, ctx: &mut Ctx<'_>, id: u64, row: Row, age: i64) {
        if self.tasks.get(&id).is_some_and(Task::is_at_level_2)
            && let Some(task) = self.end_task(id)
        {
            let age = if ctx.options().has(Mistake::AgePerLevel) { 0 } else { age };
            self.complete_fetch(ctx, task, Fetched { row, age }, Tier::Shared);
        }
    }

    pub(super) fn handle_row(&mut self, ctx: &mut Ctx<'_>, id: u64, row: Row, timestamp: Option<i64>) {
        let Some(task) = self.end_task(id) else { return };
        if let (Some(owner), Some(lease)) = (ctx.options().l2_owner(task.key), task.shared_lease) {
            ctx.send(owner, Msg::Set { key: task.key, row, lease });
        }
        let age = timestamp.map_or(0, |timestamp| task.lease.granted_at - timestamp);
        self.complete_fetch(ctx, task, Fetched { row, age }, Tier::Database);
    }

    fn complete_fetch(&mut self, ctx: &mut Ctx<'_>, task: Task, fetched: Fetched, source: Tier) {
        self.fetches.remove(&task.key);
        let times = expiry::fill(ctx, &mut self.front, Tier::Front, task.key, task.lease, fetched);
        let last_arrival = expiry::bound_ends_at(ctx.options(), times.current_at).max(task.lease.granted_at);
        for reader in task.readers {
            if reader.arrived_at <= last_arrival && reader.version_min <= fetched.row.version {
                answer_read(ctx, reader.operation, fetched.row.value, source);
            } else {
                self.await_fetch(ctx, reader.operation, task.key);
            }
        }
    }

    pub(super) fn fail_fetch(&mut self, ctx: &mut Ctx<'_>, task: &Task) {
        let (options, key) = (ctx.options(), task.key);
        ctx.fact(Event::FetchFailed { key });
        task.readers.iter().for_each(|reader| ctx.refuse(reader.operation));
        if !options.has(Mistake::StuckRefresh) {
            self.fetches.remove(&key);
        }
        if options.delete_on_error {
            self.front.remove(key);
            if let Some(owner) = options.l2_owner(key) {
                ctx.send(owner, Msg::Delete { key, version: None });
            }
        }
    }
}
