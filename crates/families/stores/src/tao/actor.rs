//! A node of `tao`: its state, and the dispatch of events to its tiers.

use super::Mistake;
use super::caches::{Caller, OpenCall};
use super::databases::Promise;
use super::invariants::VersionsRespected;
use super::message::Msg;
use super::monitor::OnDisk;
use super::options::Settings;
use crate::caching::database::{Database, Record, raise_version};
use crate::caching::deadlines::{Deadline, Deadlines};
use crate::caching::eviction::Eviction;
use crate::caching::feed::{Feed, Notice};
use crate::caching::invalidations::VERSIONS_RESPECTED;
use crate::caching::level::Level;
use crate::caching::observer::Observer;
use crate::caching::{Event, Tier, Write};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;

pub(super) type Ctx<'a> = Context<'a, TaoNode>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Alarm {
    Call(u64),
    Resend,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct TaoNode {
    /// The follower and the leader, indexed by [`Tier`].
    pub caches: [Level<()>; 2],
    pub calls: ChunkMap<u64, OpenCall>,
    pub call_ids: IdGenerator,
    /// By tier and key: the call that further misses wait for.
    pub fetches: ChunkMap<(Tier, u32), u64>,
    /// By key: the newest version that a client of this follower wrote.
    pub written_versions: ChunkMap<u32, u32>,
    pub database: Database<Promise>,
    /// By key: the newest replicated version in the log, durable or not.
    pub logged_versions: ChunkMap<u32, u32>,
    pub feed: Feed,
    pub deadlines: Deadlines<Alarm>,
}

impl TaoNode {
    pub(super) fn leftovers(&self, rest: &Rest<'_, Self>) -> Leftovers {
        rest.if_all_up(vec![("open calls", self.calls.len()), ("keys being fetched", self.fetches.len())])
    }
}

impl Actor for TaoNode {
    type Options = Settings;
    type Message = Msg;
    type Timer = Deadline;
    type Record = Record;
    type Fact = Event;
    type Request = Request;
    type Response = Response;
    type Monitor = Observer;

    const ACTION_CHECKS: &'static [ActionCheck<Self>] = &[
        ActionCheck::durable_promises::<OnDisk>(),
        ActionCheck::invariant::<VersionsRespected>(VERSIONS_RESPECTED.name, VERSIONS_RESPECTED.summary),
    ];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, options: &Settings) -> TaoNode {
        let new_cache = |capacity| Level::new(capacity, Eviction::Lru, !options.has(Mistake::StaleFill));
        TaoNode { caches: [options.follower_capacity, options.leader_capacity].map(new_cache), ..TaoNode::default() }
    }

    fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        for record in records {
            if let Record::Marker { key, version } = *record
                && !ctx.options().has(Mistake::ForgetWrites)
            {
                raise_version(&mut self.written_versions, key, version);
            }
        }
        self.recover_database(ctx, records);
        self.deadlines.arm(ctx);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        let client = Caller::Client(operation);
        match request {
            Request::Read(key) => self.read(ctx, client, key, self.written_versions.get(&key).copied().unwrap_or(0)),
            Request::Write(key, value) => self.forward_write(ctx, client, Write { key, value, operation }),
        }
        self.deadlines.arm(ctx);
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Msg) {
        match message {
            Msg::Read { key, tier: Tier::Database, call, .. } => {
                ctx.send(from, Msg::Found { row: self.database.row(key), source: Tier::Database, call });
            }
            Msg::Read { key, version_min, call, .. } => self.read(ctx, Caller::Cache(from, call), key, version_min),
            Msg::Found { row, source, call } => self.handle_found(ctx, call, row, source),
            Msg::Write { write, tier: Tier::Database, call } => self.commit(ctx, from, call, write),
            Msg::Write { write, call, .. } => self.forward_write(ctx, Caller::Cache(from, call), write),
            Msg::Committed { receipt, call, .. } | Msg::Written { receipt, call } => self.handle_receipt(ctx, call, receipt),
            Msg::Replicate { key, row } => self.handle_replicate(ctx, key, row),
            Msg::Replicated { key, version } => {
                self.handle_acknowledgement(ctx, from, Notice { key, version, tier: Tier::Database })
            }
            Msg::Invalidate { notice, .. } => {
                self.invalidate(notice);
                ctx.send(from, Msg::Invalidated(notice));
            }
            Msg::Invalidated(notice) => self.handle_acknowledgement(ctx, from, notice),
        }
        self.advance_database(ctx);
        self.deadlines.arm(ctx);
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, _: Deadline) {
        while let Some(alarm) = self.deadlines.pop_due(ctx) {
            match alarm {
                Alarm::Call(call) => self.handle_timeout(ctx, call),
                Alarm::Resend => self.resend_notices(ctx),
            }
        }
        self.deadlines.arm(ctx);
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.database.synced(upto);
        self.advance_database(ctx);
        self.deadlines.arm(ctx);
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}
