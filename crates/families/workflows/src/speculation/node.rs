//! Passes each event to the worker or to the store.

use super::Ctx;
use super::invariants::VERSIONS_TRUE;
use super::message::{Fact, Message, Timer, Write};
use super::options::Settings;
use super::store::Store;
use super::worker::Worker;
use crate::log_audit::DurableLogs;
use quorate::machine::{Request, Response};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Node {
    pub(super) worker: Worker,
    /// Empty except on node 0.
    store: Store,
}

impl Actor for Node {
    type Options = Settings;
    type Message = Message;
    type Timer = Timer;
    type Record = Write;
    type Fact = Fact;
    type Request = Request;
    type Response = Response;
    type Monitor = DurableLogs<Write>;

    const ACTION_CHECKS: &'static [ActionCheck<Node>] = &[ActionCheck::durable_promises::<OnDisk>(), VERSIONS_TRUE];

    quorate_engine::show_fields!();

    fn new(_: NodeId, _: u32, _: &Settings) -> Node {
        Node { worker: Worker::new(), store: Store::recovered(&[]) }
    }

    fn adapts_resends(settings: &Settings) -> bool {
        settings.adaptive_resend
    }

    fn recover(&mut self, _: &mut Ctx<'_>, records: &[Write]) {
        self.store = Store::recovered(records);
    }

    fn request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            Request::Add(key, amount) => self.worker.begin(ctx, operation, key, amount),
            Request::Read(key) => self.worker.read(ctx, operation, key),
            _ => ctx.refuse(operation),
        }
    }

    fn message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Lock { key, operation } => self.store.lock(ctx, from, key, operation),
            Message::Commit { write, is_speculative } => self.store.commit(ctx, from, write, is_speculative),
            Message::Read { key, operation } => self.store.read(ctx, from, key, operation),
            Message::Release { operation } => self.store.release(ctx, from, operation),
            Message::Locked { state, operation } => self.worker.handle_locked(ctx, operation, state),
            Message::Committed { state, operation } => self.worker.handle_committed(ctx, operation, state),
            Message::Found { state, operation } => self.worker.handle_found(ctx, operation, state),
        }
    }

    fn timer(&mut self, ctx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::WorkDone => self.worker.finish_work(ctx),
            Timer::Resend => ctx.repeating(|ctx| self.worker.resend(ctx)),
            Timer::LockExpired => self.store.expire_lock(ctx),
        }
    }

    fn synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.store.outbox.synced(ctx, upto);
    }

    fn summary(&self) -> StateSummary {
        self.worker.summary()
    }

    fn reads_clocks(_: &Settings) -> bool {
        true
    }
}

#[derive(Clone, Default)]
struct OnDisk {
    committed: ChunkSet<OpId>,
    versions: ChunkMap<u32, u64>,
    /// Answers do not repeat the key of their request.
    keys: ChunkMap<OpId, u32>,
}

impl DurableState<Node> for OnDisk {
    fn add_record(&mut self, write: &Write) {
        self.committed.insert(write.operation);
        self.versions.insert(write.key, write.state.version);
    }

    fn note_incoming(&mut self, _: &Settings, message: &Message) {
        if let Message::Lock { key, operation }
        | Message::Read { key, operation }
        | Message::Commit { write: Write { key, operation, .. }, .. } = *message
        {
            self.keys.insert(operation, key);
        }
    }

    fn check_message(&self, _: &Settings, _: NodeId, _: NodeId, message: &Message) -> PromiseResult {
        match message {
            Message::Committed { operation, .. } => require_durable(self.committed.contains(operation), "the commit"),
            Message::Locked { state, operation } | Message::Found { state, operation } => {
                let is_durable = |key| state.version <= self.versions.get(key).copied().unwrap_or(0);
                require_durable(self.keys.get(operation).is_none_or(is_durable), "that version")
            }
            _ => Ok(()),
        }
    }
}
