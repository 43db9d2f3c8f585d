//! The invariants of `cache`: the versions and the ages of the values that it serves.

use super::actor::CacheNode;
use super::message::Msg;
use super::options::{Invalidation, Settings, WritePolicy};
use crate::caching::Tier;
use crate::caching::feed::Notice;
use crate::caching::invalidations::{Asker, KnownVersions, Repeats};
use crate::steps::require;
use quorate::invariants::{Age, Input, Reply, Step};
use quorate::objects::register::{Request, Response};
use quorate::prelude::*;

pub(super) const AGES_BOUNDED: CheckInfo = CheckInfo::new(
    "ages-bounded",
    "a cache serves a value only within max-staleness after the database sent it, and within its time to live, in true time",
);

const MILLION: u128 = 1_000_000;

/// Covers the rounding of clock readings.
const ROUNDING: Nanos = 1_000;

#[derive(Default)]
pub(super) struct VersionsRespected {
    versions: KnownVersions,
    repeats: Repeats,
    buffers: ChunkMap<NodeId, Buffer>,
}

/// What write-back has given a server since its start.
#[derive(Default)]
struct Buffer {
    /// The key of each write.
    keys: ChunkMap<OpId, u32>,
    /// The newest write of each key, until the database acknowledges it.
    dirty: ChunkMap<u32, (OpId, u64)>,
    /// The dirty value that each read must return.
    reads: ChunkMap<OpId, u64>,
}

impl Buffer {
    fn note_request(&mut self, operation: OpId, request: Request) {
        match request {
            Request::Write(key, value) if self.keys.insert(operation, key).is_none() => {
                _ = self.dirty.insert(key, (operation, value))
            }
            Request::Write(..) => {}
            Request::Read(key) => self.reads.extend(self.dirty.get(&key).map(|(_, value)| (operation, *value))),
        }
    }

    fn note_flushed(&mut self, operation: OpId) {
        if let Some(key) = self.keys.get(&operation)
            && self.dirty.get(key).is_some_and(|(newest, _)| *newest == operation)
        {
            self.dirty.remove(key);
        }
    }
}

impl VersionsRespected {
    fn note_request(&mut self, step: &Step<'_, CacheNode>, operation: OpId, request: Request) {
        if step.options.writes == WritePolicy::WriteBack {
            self.buffers.entry(step.node).or_default().note_request(operation, request);
        } else if let Request::Read(key) = request {
            self.versions.open_read(step.node, Asker::Client(operation), Notice { key, version: 0, tier: Tier::Front });
        }
    }

    fn note_message(&mut self, step: &Step<'_, CacheNode>, from: NodeId, message: &Msg) {
        let node = step.node;
        match *message {
            // Without leases, a fetch that an invalidation has overtaken still counts.
            Msg::Invalidate { notice, .. } if step.options.leases => self.versions.learn(node, notice, step.at),
            Msg::Delete { key, version: Some(version) } if step.options.leases => {
                self.versions.learn(node, Notice { key, version, tier: Tier::Shared }, step.at);
            }
            Msg::Get { key, task, .. } => {
                self.versions.open_read(node, Asker::Node(from, task), Notice { key, version: 0, tier: Tier::Shared });
            }
            Msg::Invalidated(notice) => {
                self.versions.note_acknowledgement(node, notice, step.at);
                self.repeats.note_acknowledgement(node, from, notice);
            }
            Msg::Written { ref receipts, .. } => {
                if let Some(buffer) = self.buffers.get_mut(&node) {
                    receipts.iter().for_each(|written| buffer.note_flushed(written.operation));
                }
            }
            _ => {}
        }
    }
}

impl Invariant<CacheNode> for VersionsRespected {
    fn note(&mut self, step: &Step<'_, CacheNode>, input: &Input<'_, CacheNode>) {
        match *input {
            Input::Request(operation, request) => self.note_request(step, operation, *request),
            Input::Message(from, message) => self.note_message(step, from, message),
            Input::Durable(record) => self.versions.add_record(record),
            Input::Restart { .. } => {
                self.repeats.forget(step.node);
                self.buffers.remove(&step.node);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, CacheNode>, to: NodeId, message: &Msg) -> Result<(), String> {
        let (node, options) = (step.node, step.options);
        match *message {
            Msg::Hit { row, task, .. } => self.versions.check_answer(node, Asker::Node(to, task), row.value)?,
            Msg::Miss { task, .. } | Msg::Wait { task } => self.versions.close_read(node, Asker::Node(to, task)),
            Msg::Invalidate { notice, is_retry } => {
                if is_retry {
                    self.repeats.check_round(node, step.at)?;
                }
                if options.invalidation == Invalidation::Reliable {
                    self.repeats.note_sent(node, to, notice);
                }
                if options.l2_nodes > 0 {
                    self.versions.check_order(node, notice)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, CacheNode>, reply: &Reply<'_, CacheNode>) -> Result<(), String> {
        match (*reply.request, *reply.response) {
            (Request::Read(_), Response::Value(value)) => {
                if let Some(dirty) = self.buffers.get_mut(&step.node).and_then(|buffer| buffer.reads.remove(&reply.operation)) {
                    require(
                        value == Some(dirty),
                        format_args!("it has acknowledged the write of {dirty}, which is not flushed"),
                    )?;
                }
                self.versions.check_answer(step.node, Asker::Client(reply.operation), value)
            }
            // A read can overtake the message that tells level 2 of the write.
            (Request::Write(key, value), _) if step.options.leases && step.options.l2_nodes == 0 => {
                let version = self.versions.version_of(key, Some(value)).unwrap_or(0);
                self.versions.learn(step.node, Notice { key, version, tier: Tier::Front }, step.at);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// A value at one tier of a node. Each write has a value of its own.
type Holding = (NodeId, Tier, u64);

/// Where several messages may have brought a value, the newest counts.
#[derive(Default)]
pub(super) struct AgesBounded {
    /// When the database sent the value that is on its way to a tier, and the one that has arrived.
    offered: ChunkMap<Holding, Time>,
    confirmed: Age<Holding>,
    arrived: Age<Holding>,
    written_values: ChunkMap<OpId, u64>,
}

/// The true time that may pass while a clock measures `duration`.
fn at_slowest(options: &Settings, duration: Nanos) -> Nanos {
    (u128::from(duration) * MILLION / (MILLION - u128::from(options.drift_ppm))) as Nanos + ROUNDING
}

impl AgesBounded {
    /// The tier for which a message has values, and those values.
    fn values_in(&self, message: &Msg) -> (Tier, Vec<u64>) {
        match message {
            Msg::Rows { rows, .. } => (Tier::Front, rows.found.iter().filter_map(|(row, _)| row.value).collect()),
            Msg::Written { receipts, .. } => {
                let current = receipts.iter().filter(|written| written.receipt.is_current);
                (Tier::Front, current.filter_map(|written| self.written_values.get(&written.operation).copied()).collect())
            }
            Msg::Hit { row, .. } => (Tier::Front, Vec::from_iter(row.value)),
            Msg::Set { row, .. } => (Tier::Shared, Vec::from_iter(row.value)),
            _ => (Tier::Database, Vec::new()),
        }
    }

    fn check(&self, options: &Settings, copy: Holding, asked_at: Time, lifetime: Option<Nanos>) -> Result<(), String> {
        if options.max_staleness > 0 {
            let limit = options.max_staleness + ROUNDING;
            self.confirmed.check_at_most(&copy, asked_at, limit, "the database's last word for that value")?;
        }
        let Some(lifetime) = lifetime else { return Ok(()) };
        self.arrived.check_at_most(&copy, asked_at, at_slowest(options, lifetime), "the last arrival of that value")
    }
}

impl Invariant<CacheNode> for AgesBounded {
    fn note(&mut self, step: &Step<'_, CacheNode>, input: &Input<'_, CacheNode>) {
        match *input {
            Input::Request(operation, &Request::Write(_, value)) => {
                self.written_values.insert(operation, value);
                // A dirty value never expires.
                if step.options.writes == WritePolicy::WriteBack {
                    self.confirmed.renew((step.node, Tier::Front, value), Time::NEVER);
                    self.arrived.renew((step.node, Tier::Front, value), Time::NEVER);
                }
            }
            Input::Message(_, message) => {
                let (tier, values) = self.values_in(message);
                for copy in values.into_iter().map(|value| (step.node, tier, value)) {
                    self.confirmed.renew(copy, self.offered.get(&copy).copied().unwrap_or(step.at));
                    self.arrived.renew(copy, step.at);
                }
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, CacheNode>, to: NodeId, message: &Msg) -> Result<(), String> {
        let (options, (tier, values)) = (step.options, self.values_in(message));
        let source = match message {
            Msg::Hit { .. } => Tier::Shared,
            Msg::Set { .. } => Tier::Front,
            _ => Tier::Database,
        };
        for value in values {
            let copy = (step.node, source, value);
            let offered = self.offered.entry((to, tier, value)).or_default();
            *offered = Time(step.at.0 - self.confirmed.age(&copy, step.at).unwrap_or(0)).max(*offered);
            if source == Tier::Shared {
                self.check(options, copy, step.at, (options.l2_ttl > 0).then_some(options.l2_ttl))?;
            }
        }
        Ok(())
    }

    fn check_reply(&mut self, step: &Step<'_, CacheNode>, reply: &Reply<'_, CacheNode>) -> Result<(), String> {
        let (Response::Value(Some(value)), options) = (*reply.response, step.options) else { return Ok(()) };
        let lifetime = (options.ttl > 0).then_some(options.ttl + options.stale_while_revalidate);
        self.check(options, (step.node, Tier::Front, value), reply.invoked_at(), lifetime)
    }
}
