//! A shard: its keys, and its part in transactions. Its durable state changes only in [`Shard::apply`], so recovery replays the log
//! through the same code.

use super::actor::{Ctx, Log};
use super::message::{Attempt, Entry, Message, Record, ShardCall, ShardRecord, keys_of, writes_of};
use super::migration::Migrations;
use super::options::{Mistake, Settings};
use super::placement::SlotTable;
use crate::resending::Age;
use quorate::machine::{Access, Request, Response};
use quorate::prelude::*;
use quorate_engine::wait_causes::Delay;
use quorate_engine::waits::{begin_wait, end_wait};

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Shard {
    pub(super) entries: ChunkMap<u32, Entry>,
    /// Exact for the slots of this shard. For a former slot, it names the next owner.
    pub(super) table: SlotTable,
    pub(super) migrations: Migrations,
    /// The parts of each transaction that is in doubt, by slot.
    prepared: ChunkMap<Attempt, (ChunkMap<u32, Request>, Age)>,
    /// A locked key has an entry, and does not move.
    pub(super) locks: ChunkMap<u32, Attempt>,
    /// The calls that wait for a lock, or for keys in transit.
    blocked: ChunkMap<(Attempt, u32), ShardCall>,
}

/// What a shard does with a call.
pub(super) enum Admission {
    Serve,
    Wait,
    Answer(Message),
}

impl Shard {
    pub(super) fn apply(&mut self, options: &Settings, record: &ShardRecord) {
        match record {
            ShardRecord::Executed(operation, request) => self.write(*operation, request, &self.evaluate(request)),
            ShardRecord::Prepared(id, request) => {
                for key in keys_of(request) {
                    self.entries.entry(key).or_default();
                    self.locks.insert(key, id.attempt);
                }
                self.prepared.entry(id.attempt).or_default().0.insert(id.slot, request.clone());
            }
            ShardRecord::Resolved(attempt, response) => {
                for request in self.prepared.remove(attempt).unwrap_or_default().0.values() {
                    for key in keys_of(request) {
                        self.locks.remove(&key);
                    }
                    if let Some(response) = response {
                        self.write(attempt.operation, request, response);
                    }
                }
            }
            ShardRecord::Exported(id, step) => self.apply_export(*id, step),
            ShardRecord::ExportAcknowledged => self.apply_acknowledgement(options),
            ShardRecord::Imported(id, step) => self.apply_import(*id, step),
        }
    }

    pub(super) fn record(&mut self, ctx: &mut Ctx<'_>, log: &mut Log, record: ShardRecord) {
        self.apply(ctx.options(), &record);
        log.append(ctx, Record::Shard(record));
    }

    fn value(&self, key: u32) -> Option<u64> {
        self.entries.get(&key)?.value
    }

    /// The response to a request, without its effect.
    fn evaluate(&self, request: &Request) -> Response {
        match request {
            Request::Read(key) => Response::Value(self.value(*key)),
            Request::Cas { key, expected, .. } if self.value(*key) == *expected => Response::Swapped,
            Request::Cas { key, .. } => Response::Held(self.value(*key)),
            Request::Transaction(accesses) => {
                let (mut written, mut values) = (ChunkMap::new(), Vec::new());
                for access in accesses {
                    match *access {
                        Access::Read(key) => values.push(written.get(&key).copied().or(self.value(key))),
                        Access::Write(key, value) => _ = written.insert(key, value),
                    }
                }
                Response::Values(values)
            }
            _ => Response::Done,
        }
    }

    fn write(&mut self, operation: OpId, request: &Request, response: &Response) {
        for (key, value) in writes_of(request, Some(response)) {
            self.entries.entry(key).or_default().value = Some(value);
        }
        self.entries.entry(keys_of(request)[0]).or_default().responses.insert(operation, response.clone());
    }

    pub(super) fn handle_call(&mut self, ctx: &mut Ctx<'_>, log: &mut Log, call: ShardCall) {
        let (id, keys) = (call.id, keys_of(&call.request));
        let conflict = self.check_locks(ctx.options(), &call, &keys);
        match conflict {
            Some(Admission::Wait) => begin_wait(ctx, id.attempt.operation, Delay::Lock),
            _ => end_wait(ctx, id.attempt.operation),
        }
        let answer = match conflict.unwrap_or_else(|| self.route(ctx, &call, &keys)) {
            Admission::Serve => self.serve(ctx, log, call, keys[0]),
            Admission::Wait => return drop(self.blocked.insert((id.attempt, id.slot), call)),
            Admission::Answer(answer) => answer,
        };
        match ctx.options().mistake {
            Some(Mistake::AnswerBeforeSync) => ctx.send(id.attempt.router, answer),
            _ => log.send(ctx, id.attempt.router, answer),
        }
    }

    /// Wait-die (Rosenkrantz et al. 1978): a transaction waits only for younger ones, so there is no deadlock.
    fn check_locks(&self, options: &Settings, call: &ShardCall, keys: &[u32]) -> Option<Admission> {
        let attempt = call.id.attempt;
        let oldest_holder = keys.iter().filter_map(|key| self.locks.get(key)).filter(|holder| **holder != attempt).min()?;
        if options.mistake == Some(Mistake::ReadThroughLocks) && matches!(call.request, Request::Read(_)) {
            return None;
        }
        Some(if call.is_prepare && *oldest_holder < attempt {
            Admission::Answer(Message::Conflict(attempt))
        } else {
            Admission::Wait
        })
    }

    fn serve(&mut self, ctx: &mut Ctx<'_>, log: &mut Log, call: ShardCall, first_key: u32) -> Message {
        let ShardCall { request, id, is_prepare, .. } = call;
        if let Some(response) = self.entries.get(&first_key).and_then(|entry| entry.responses.get(&id.attempt.operation)) {
            return Message::Result { response: response.clone(), id };
        }
        match self.evaluate(&request) {
            Response::Values(values) if is_prepare => {
                if !self.locks.contains_key(&first_key) {
                    self.record(ctx, log, ShardRecord::Prepared(id, request));
                }
                Message::Prepared { values, id }
            }
            response => {
                if request.may_change_state() {
                    self.record(ctx, log, ShardRecord::Executed(id.attempt.operation, request));
                }
                Message::Result { response, id }
            }
        }
    }

    pub(super) fn resolve(&mut self, ctx: &mut Ctx<'_>, log: &mut Log, attempt: Attempt, response: Option<Response>) {
        let blocked_count = self.blocked.len();
        self.blocked.retain(|(waiting, _), _| *waiting != attempt);
        if self.blocked.len() < blocked_count {
            end_wait(ctx, attempt.operation);
        }
        if self.prepared.contains_key(&attempt) {
            self.record(ctx, log, ShardRecord::Resolved(attempt, response));
            self.resume(ctx, log);
        }
    }

    /// Continues the migration before the blocked calls, which could otherwise keep a key locked for ever.
    pub(super) fn resume(&mut self, ctx: &mut Ctx<'_>, log: &mut Log) {
        self.export_next(ctx, log);
        std::mem::take(&mut self.blocked).into_values().for_each(|call| self.handle_call(ctx, log, call));
    }

    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>, log: &mut Log) {
        for (attempt, (_, age)) in &mut self.prepared {
            if age.tick() {
                ctx.send(attempt.router, Message::Inquire(*attempt));
            }
        }
        self.resend_step(ctx, log);
    }

    pub(super) fn is_busy(&self) -> bool {
        !self.prepared.is_empty() || self.migrations.is_exporting()
    }
}
