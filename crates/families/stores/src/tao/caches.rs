//! Followers and leaders. Both are read-through and write-through caches; they differ in their callers and their next tier.

use super::Mistake;
use super::actor::{Alarm, Ctx, TaoNode};
use super::databases::Promise;
use super::message::Msg;
use crate::caching::database::{Record, raise_version};
use crate::caching::feed::Notice;
use crate::caching::level::Entry;
use crate::caching::{Event, Receipt, Row, Tier, Write, answer_read};
use quorate::objects::register::Response;
use quorate::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Caller {
    Client(OpId),
    /// Another cache, with the id of its call.
    Cache(NodeId, u64),
}

impl Caller {
    fn served_by(self) -> Tier {
        if matches!(self, Caller::Client(_)) { Tier::Front } else { Tier::Shared }
    }

    fn answer(self, ctx: &mut Ctx<'_>, row: Row, source: Tier) {
        match self {
            Caller::Client(operation) => answer_read(ctx, operation, row.value, source),
            Caller::Cache(node, call) => ctx.send(node, Msg::Found { row, source, call }),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Purpose {
    Read {
        version_min: u32,
    },
    /// A leader's second read, after the region's database had too old a version.
    ReadMaster,
    Write(Write, Caller),
}

/// A cache's request to its next tier.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct OpenCall {
    tier: Tier,
    key: u32,
    purpose: Purpose,
    lease_token: u64,
    /// The waiting reads, each with the oldest version that it accepts.
    readers: Vec<(Caller, u32)>,
    /// The newest version that an invalidation has named during the call. Reads that join later accept no older one.
    invalidated_version: u32,
    retry_count: u32,
}

impl OpenCall {
    fn send(&self, ctx: &mut Ctx<'_>, call: u64) {
        let (layout, key) = (&ctx.options().layout, self.key);
        let (home, master) = (layout.region_of(ctx.node()), layout.master_of(key));
        let (to, tier) = match self.purpose {
            _ if self.tier == Tier::Front => (home.leader(key), Tier::Shared),
            Purpose::Read { .. } => (home.database(), Tier::Database),
            Purpose::Write(..) if master.leader(key) != ctx.node() => (master.leader(key), Tier::Shared),
            Purpose::Write(..) | Purpose::ReadMaster => (master.database(), Tier::Database),
        };
        let message = match self.purpose {
            Purpose::Read { version_min } => Msg::Read { key, version_min, tier, call },
            Purpose::ReadMaster => Msg::Read { key, version_min: 0, tier, call },
            Purpose::Write(write, _) => Msg::Write { write, tier, call },
        };
        ctx.send(to, message);
    }
}

impl TaoNode {
    pub(super) fn read(&mut self, ctx: &mut Ctx<'_>, caller: Caller, key: u32, version_min: u32) {
        let tier = caller.served_by();
        match self.caches[tier as usize].read(key).filter(|entry| entry.row.version >= version_min) {
            Some(entry) => caller.answer(ctx, entry.row, tier),
            None => self.await_fetch(ctx, caller, key, version_min),
        }
    }

    fn await_fetch(&mut self, ctx: &mut Ctx<'_>, caller: Caller, key: u32, version_min: u32) {
        let tier = caller.served_by();
        if let Some(call) = self.fetches.get(&(tier, key)).and_then(|id| self.calls.get_mut(id)) {
            let invalidated_version = if ctx.options().has(Mistake::StaleFill) { 0 } else { call.invalidated_version };
            return call.readers.push((caller, version_min.max(invalidated_version)));
        }
        let id = self.start_call(ctx, tier, key, Purpose::Read { version_min }, vec![(caller, version_min)]);
        self.fetches.insert((tier, key), id);
    }

    pub(super) fn forward_write(&mut self, ctx: &mut Ctx<'_>, caller: Caller, write: Write) {
        self.start_call(ctx, caller.served_by(), write.key, Purpose::Write(write, caller), Vec::new());
    }

    fn start_call(&mut self, ctx: &mut Ctx<'_>, tier: Tier, key: u32, purpose: Purpose, readers: Vec<(Caller, u32)>) -> u64 {
        let (id, lease_token) = (self.call_ids.next(ctx), self.caches[tier as usize].grant_lease(ctx, key));
        let call = OpenCall { tier, key, purpose, lease_token, readers, invalidated_version: 0, retry_count: 0 };
        call.send(ctx, id);
        self.calls.insert(id, call);
        self.deadlines.set(ctx, Alarm::Call(id), ctx.options().timeout);
        id
    }

    fn end_call(&mut self, id: u64) -> Option<OpenCall> {
        self.deadlines.cancel(Alarm::Call(id));
        let call = self.calls.remove(&id)?;
        if matches!(call.purpose, Purpose::Read { .. }) {
            self.fetches.remove(&(call.tier, call.key));
        }
        Some(call)
    }

    pub(super) fn handle_found(&mut self, ctx: &mut Ctx<'_>, id: u64, row: Row, source: Tier) {
        let Some(OpenCall { tier, key, purpose, lease_token, readers, .. }) = self.end_call(id) else { return };
        self.caches[tier as usize].fill(ctx, key, lease_token, Entry { row, times: () });
        let requested_version = if let Purpose::Read { version_min } = purpose { version_min } else { u32::MAX };
        let can_ask_master = tier == Tier::Shared && purpose != Purpose::ReadMaster && !ctx.options().has(Mistake::TrustReplica);
        let mut for_master = Vec::new();
        for (caller, version_min) in readers {
            if version_min > row.version.max(requested_version) {
                // The read joined the call after a write.
                self.await_fetch(ctx, caller, key, version_min);
            } else if version_min > row.version && can_ask_master {
                for_master.push((caller, version_min));
            } else {
                caller.answer(ctx, row, source);
            }
        }
        // Other misses do not wait for this call, so they are answered even if the master is unreachable.
        if !for_master.is_empty() {
            self.start_call(ctx, tier, key, Purpose::ReadMaster, for_master);
        }
    }

    pub(super) fn handle_receipt(&mut self, ctx: &mut Ctx<'_>, id: u64, receipt: Receipt) {
        let Some(OpenCall { tier, key, purpose: Purpose::Write(write, caller), lease_token, .. }) = self.end_call(id) else {
            return;
        };
        let version = receipt.version;
        self.invalidate(Notice { key, version, tier });
        if let Some(row) = receipt.row(write) {
            self.caches[tier as usize].fill(ctx, key, lease_token, Entry { row, times: () });
        }
        match caller {
            Caller::Cache(node, call) => ctx.send(node, Msg::Written { receipt, call }),
            Caller::Client(operation) if ctx.options().track_writes => {
                if raise_version(&mut self.written_versions, key, version) {
                    self.database.append(ctx, Record::Marker { key, version });
                }
                self.database.defer(Promise::Tracked(operation));
            }
            Caller::Client(operation) => ctx.reply(operation, Response::Done),
        }
    }

    pub(super) fn invalidate(&mut self, Notice { key, version, tier }: Notice) {
        self.caches[tier as usize].invalidate(key, version);
        if let Some(call) = self.fetches.get(&(tier, key)).and_then(|id| self.calls.get_mut(id)) {
            call.invalidated_version = call.invalidated_version.max(version);
        }
    }

    pub(super) fn handle_timeout(&mut self, ctx: &mut Ctx<'_>, id: u64) {
        if let Some(call) = self.calls.get_mut(&id).filter(|call| call.retry_count < ctx.options().retries) {
            call.retry_count += 1;
            // A follower's retry starts a new call at the leader, unless it joins a fetch. Repeating both would multiply the load.
            if call.tier == Tier::Front || matches!(call.purpose, Purpose::Read { .. }) {
                ctx.repeating(|ctx| call.send(ctx, id));
            }
            self.deadlines.set(ctx, Alarm::Call(id), ctx.options().timeout);
        } else if let Some(call) = self.end_call(id).filter(|call| !call.readers.is_empty()) {
            ctx.fact(Event::FetchFailed { key: call.key });
            for (caller, _) in call.readers {
                if let Caller::Client(operation) = caller {
                    ctx.refuse(operation);
                }
            }
        }
    }
}
