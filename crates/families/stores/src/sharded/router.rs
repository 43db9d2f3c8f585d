//! Sends each operation to the shards of its keys, follows their redirects, and coordinates two-phase commit with presumed abort.

use super::actor::{Ctx, Log};
use super::controller::CONTROLLER;
use super::message::{Attempt, CallId, Fact, Message, Record, ShardCall, Timer, key_of, keys_of};
use super::options::{CrossSlot, LearnFrom, Settings};
use super::placement::SlotTable;
use crate::resending::Age;
use quorate::machine::{Access, Request, Response};
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Router {
    /// May be stale, and starts afresh after a crash.
    table: SlotTable,
    ids: IdGenerator,
    open: ChunkMap<OpId, Operation>,
    /// The transactions that met a lock, and wait for [`Timer::Backoff`].
    postponed: ChunkMap<OpId, (Request, Age)>,
    pub(super) committed: ChunkMap<Attempt, Response>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Operation {
    request: Request,
    attempt: Attempt,
    /// By slot. Several parts need two-phase commit.
    parts: ChunkMap<u32, Part>,
    age: Age,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Part {
    call: ShardCall,
    shard: NodeId,
    /// The results of the part's reads, once it is prepared.
    values: Option<VecDeque<Option<u64>>>,
}

impl Part {
    fn send(&self, ctx: &mut Ctx<'_>) {
        ctx.send(self.shard, Message::Call { call: self.call.clone() });
    }
}

impl Operation {
    fn shards(&self) -> ChunkSet<NodeId> {
        self.parts.values().map(|part| part.shard).collect()
    }

    fn release_locks(&self, ctx: &mut Ctx<'_>) {
        if self.parts.len() > 1 {
            self.shards().into_iter().for_each(|shard| ctx.send(shard, Message::Abort(self.attempt)));
        }
    }

    /// Puts the results of the prepared parts into the order of the transaction's reads.
    fn join_values(&mut self, options: &Settings) -> Response {
        let Request::Transaction(accesses) = &self.request else { unreachable!("only transactions are prepared") };
        let slots = accesses.iter().filter(|access| matches!(access, Access::Read(_))).map(|read| options.slot_of(key_of(read)));
        Response::Values(slots.filter_map(|slot| self.parts.get_mut(&slot)?.values.as_mut()?.pop_front()).collect())
    }
}

fn split_by_slot(options: &Settings, request: &Request) -> Vec<(u32, Request)> {
    let Request::Transaction(accesses) = request else { return vec![(options.slot_of(keys_of(request)[0]), request.clone())] };
    let mut by_slot: ChunkMap<u32, Vec<Access>> = ChunkMap::new();
    accesses.iter().for_each(|access| by_slot.entry(options.slot_of(key_of(access))).or_default().push(*access));
    by_slot.into_iter().map(|(slot, accesses)| (slot, Request::Transaction(accesses))).collect()
}

impl Router {
    pub(super) fn handle_request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        if !self.open.contains_key(&operation) && !self.postponed.contains_key(&operation) {
            self.begin_attempt(ctx, operation, request, Age::default());
        }
    }

    fn begin_attempt(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request, age: Age) {
        let options = ctx.options();
        let requests = split_by_slot(options, &request);
        let is_prepare = requests.len() > 1;
        if requests.is_empty() || is_prepare && options.cross_slot == CrossSlot::Refuse {
            return ctx.refuse(operation);
        }
        let attempt = Attempt { operation, router: ctx.node(), number: self.ids.next(ctx) };
        let mut parts = ChunkMap::new();
        for (slot, request) in requests {
            let call = ShardCall { request, id: CallId { slot, attempt, hop: 0 }, asking: None, is_prepare };
            let part = Part { call, shard: self.table.owner(options, slot), values: None };
            part.send(ctx);
            parts.insert(slot, part);
        }
        self.open.insert(operation, Operation { request, attempt, parts, age });
    }

    fn find(&mut self, attempt: Attempt) -> Option<&mut Operation> {
        self.open.get_mut(&attempt.operation).filter(|open| open.attempt == attempt)
    }

    fn close(&mut self, attempt: Attempt) -> Option<Operation> {
        self.find(attempt)?;
        self.open.remove(&attempt.operation)
    }

    /// A transaction across slots gets a result only if an earlier attempt has committed.
    pub(super) fn handle_result(&mut self, ctx: &mut Ctx<'_>, attempt: Attempt, response: Response) {
        let Some(open) = self.close(attempt) else { return };
        open.release_locks(ctx);
        ctx.reply(attempt.operation, response);
    }

    /// Follows MOVED or, with an epoch, ASK.
    pub(super) fn redirect(&mut self, ctx: &mut Ctx<'_>, id: CallId, shard: NodeId, asking: Option<u32>) {
        let Some(part) = self.find(id.attempt).and_then(|open| open.parts.get_mut(&id.slot)) else { return };
        if part.call.id != id || part.values.is_some() || part.shard == shard {
            return;
        }
        part.call.id.hop += 1;
        (part.shard, part.call.asking) = (shard, asking);
        part.send(ctx);
        if matches!((ctx.options().learn_from, asking), (LearnFrom::Moved, None) | (LearnFrom::MovedAndAsk, _)) {
            self.table.assign([id.slot], shard);
        }
    }

    pub(super) fn handle_prepared(
        &mut self,
        ctx: &mut Ctx<'_>,
        log: &mut Log,
        from: NodeId,
        id: CallId,
        values: Vec<Option<u64>>,
    ) {
        let attempt = id.attempt;
        let Some(open) = self.find(attempt) else { return self.send_decision(ctx, log, from, attempt) };
        open.parts.entry(id.slot).and_modify(|part| (part.shard, part.values) = (from, Some(values.into())));
        if open.parts.values().all(|part| part.values.is_some())
            && let Some(mut open) = self.close(attempt)
        {
            let response = open.join_values(ctx.options());
            ctx.fact(Fact::Decided);
            log.append(ctx, Record::Committed(attempt, response.clone()));
            self.committed.insert(attempt, response.clone());
            open.shards().into_iter().for_each(|shard| self.send_decision(ctx, log, shard, attempt));
            log.reply(ctx, attempt.operation, response);
        }
    }

    /// Sends nothing while the attempt is open.
    pub(super) fn send_decision(&mut self, ctx: &mut Ctx<'_>, log: &mut Log, shard: NodeId, attempt: Attempt) {
        if let Some(response) = self.committed.get(&attempt) {
            log.send(ctx, shard, Message::Commit { response: response.clone(), attempt });
        } else if self.find(attempt).is_none() {
            ctx.send(shard, Message::Abort(attempt));
        }
    }

    pub(super) fn handle_conflict(&mut self, ctx: &mut Ctx<'_>, attempt: Attempt) {
        let Some(open) = self.close(attempt) else { return };
        open.release_locks(ctx);
        if self.postponed.is_empty() {
            ctx.set_timer_within(Timer::Backoff, ctx.options().conflict_backoff / 2, ctx.options().conflict_backoff);
        }
        self.postponed.insert(attempt.operation, (open.request, open.age));
        ctx.report_backoff("conflict-backoff", (ctx.node(), ctx.restarts()), self.postponed.len());
    }

    pub(super) fn retry_postponed(&mut self, ctx: &mut Ctx<'_>) {
        ctx.report_backoff("conflict-backoff", (ctx.node(), ctx.restarts()), 0);
        for (operation, (request, age)) in std::mem::take(&mut self.postponed) {
            ctx.attribute_to(operation);
            self.begin_attempt(ctx, operation, request, age);
        }
    }

    /// The shards of an abandoned transaction learn of the abort when they inquire.
    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let resending = &ctx.options().resending;
        self.open.retain(|_, open| !open.age.has_expired(resending));
        self.postponed.retain(|_, (_, age)| !age.has_expired(resending));
        for (_, age) in self.postponed.values_mut() {
            age.tick();
        }
        let overdue = self.open.values_mut().filter_map(|open| open.age.tick().then_some(&open.parts));
        for part in overdue.flat_map(ChunkMap::values).filter(|part| part.values.is_none()) {
            part.send(ctx);
            ctx.send(CONTROLLER, Message::Locate(part.call.id));
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        !self.open.is_empty() || !self.postponed.is_empty()
    }
}
