//! A node of `cache`: its state, and the dispatch of events to its parts.

use super::expiry::Times;
use super::invariants::{AGES_BOUNDED, AgesBounded, VersionsRespected};
use super::message::Msg;
use super::monitor::{FetchMonitor, OnDisk};
use super::options::{DATABASE, Invalidation, Settings};
use super::origin::PendingWrites;
use super::pool::{BatchKind, Pool};
use super::shared::SharedCache;
use super::tasks::Task;
use super::writes::Dirty;
use crate::caching::database::{Database, Record};
use crate::caching::deadlines::{Deadline, Deadlines};
use crate::caching::feed::{Feed, Notice};
use crate::caching::invalidations::VERSIONS_RESPECTED;
use crate::caching::level::Level;
use crate::caching::{Event, Tier, Write};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;

pub(super) type Ctx<'a> = Context<'a, CacheNode>;

/// Alarms with the same deadline fire in this order, so a query frees its connection before its tasks retry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Alarm {
    Query(u64),
    Task(u64),
    Window(BatchKind),
    Flush,
    Resend,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct CacheNode {
    pub front: Level<Times>,
    pub tasks: ChunkMap<u64, Task>,
    pub task_ids: IdGenerator,
    /// By key: the task that further misses wait for. Empty without coalescing.
    pub fetches: ChunkMap<u32, u64>,
    /// By key: the newest write that write-back has acknowledged and the database has not.
    pub dirty: ChunkMap<u32, Dirty>,
    /// The writes that write-back has accepted. A client's retry must not replace a newer dirty value.
    pub accepted_writes: ChunkSet<OpId>,
    pub pool: Pool,
    pub shared: SharedCache,
    pub database: Database<PendingWrites>,
    pub feed: Feed,
    pub deadlines: Deadlines<Alarm>,
}

impl CacheNode {
    fn handle_invalidate(&mut self, ctx: &mut Ctx<'_>, notice: Notice) {
        if notice.tier == Tier::Shared {
            self.shared.invalidate(notice.key, notice.version);
        } else {
            self.invalidate_front(notice.key, notice.version);
        }
        // Level 2 always answers, because the database invalidates level 1 only then.
        if notice.tier == Tier::Shared || ctx.options().invalidation == Invalidation::Reliable {
            ctx.send(DATABASE, Msg::Invalidated(notice));
        }
    }

    fn finish_handler(&mut self, ctx: &mut Ctx<'_>) {
        self.dispatch_batches(ctx);
        self.deadlines.arm(ctx);
    }

    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![
            ("open tasks", self.tasks.len()),
            ("keys being fetched", self.fetches.len()),
            ("dirty keys", self.dirty.len()),
        ])
    }
}

impl Actor for CacheNode {
    type Options = Settings;
    type Message = Msg;
    type Timer = Deadline;
    type Record = Record;
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = FetchMonitor;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[
        ActionCheck::durable_promises::<OnDisk>(),
        ActionCheck::invariant::<VersionsRespected>(VERSIONS_RESPECTED.name, VERSIONS_RESPECTED.summary),
        ActionCheck::invariant::<AgesBounded>(AGES_BOUNDED.name, AGES_BOUNDED.summary),
    ];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, options: &Settings) -> CacheNode {
        let checks_leases = options.checks_leases();
        CacheNode {
            front: Level::new(options.capacity, options.eviction, checks_leases),
            shared: SharedCache::new(Level::new(options.l2_capacity, options.l2_eviction, checks_leases)),
            ..CacheNode::default()
        }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.recover_database(ctx, records);
        self.finish_handler(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Read(key) => self.read(ctx, operation, key),
            Request::Write(key, value) => self.write(ctx, Write { key, value, operation }),
        }
        self.finish_handler(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Msg) {
        match message {
            Msg::Get { key, task, wants_lease } => self.shared.handle_get(ctx, from, task, key, wants_lease),
            Msg::Hit { row, task, age } => self.handle_hit(ctx, task, row, age),
            Msg::Miss { task, lease } => self.handle_miss(ctx, task, lease),
            Msg::Wait { task } => self.handle_wait(ctx, task),
            Msg::Set { key, row, lease } => self.shared.handle_set(ctx, key, row, lease),
            Msg::Delete { key, version: Some(version) } => self.shared.invalidate(key, version),
            Msg::Delete { key, version: None } => self.shared.level.remove(key),
            Msg::Connect { query, step } => ctx.send(from, Msg::Connected { query, step }),
            Msg::Connected { query, step } => self.handle_connected(ctx, query, step),
            Msg::Read { reads, query } => self.handle_reads(ctx, from, query, &reads),
            Msg::Rows { rows, query, timestamp } => {
                self.release_connection(ctx, query);
                rows.found.into_iter().for_each(|(row, read)| self.handle_row(ctx, read.task, row, timestamp));
            }
            Msg::Write { writes, query } => self.handle_writes(ctx, PendingWrites { from, query, writes }),
            Msg::Written { receipts, query } => {
                self.release_connection(ctx, query);
                receipts.into_iter().for_each(|written| self.handle_receipt(ctx, written.task, written.receipt));
            }
            Msg::Invalidate { notice, .. } => self.handle_invalidate(ctx, notice),
            Msg::Invalidated(notice) => self.handle_invalidated(ctx, from, notice),
        }
        self.finish_handler(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Deadline) {
        while let Some(alarm) = self.deadlines.pop_due(ctx) {
            match alarm {
                Alarm::Query(query) => self.pool.close_connection(query),
                Alarm::Task(task) => self.handle_task_deadline(ctx, task),
                Alarm::Window(kind) => self.close_batch(kind),
                Alarm::Flush => self.flush(ctx),
                Alarm::Resend => self.resend_invalidations(ctx),
            }
        }
        self.finish_handler(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.database.synced(upto);
        self.advance_database(ctx);
        self.finish_handler(ctx);
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}
