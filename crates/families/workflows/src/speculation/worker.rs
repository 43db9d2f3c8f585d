//! A worker runs its clients' transactions, any number at a time. A crash loses all its state.

use super::message::{Fact, Message, Timer, Versioned, Write};
use super::options::Mistake;
use super::predictor::Predictor;
use super::{Ctx, STORE};
use crate::backoff::Backoff;
use quorate::deadlines::TimerQueue;
use quorate::machine::Response;
use quorate::prelude::*;
use quorate::retransmission::Resends;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Worker {
    cache: ChunkMap<u32, Versioned>,
    predictor: Predictor,
    transactions: ChunkMap<OpId, Transaction>,
    working: TimerQueue<OpId, Timer>,
    unanswered: ChunkMap<OpId, (Message, Backoff)>,
    resends: TimerQueue<OpId, Timer>,
    round_trips: Resends<OpId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Transaction {
    key: u32,
    amount: i64,
    work: Nanos,
    /// The version in the cache when the transaction began.
    cached_version: u64,
    ran_ahead: bool,
    got_lock: bool,
    /// The input of the latest attempt; `None` before the first.
    input: Option<Versioned>,
}

impl Worker {
    pub(super) fn new() -> Worker {
        Worker {
            cache: ChunkMap::new(),
            predictor: Predictor::default(),
            transactions: ChunkMap::new(),
            working: TimerQueue::new(Timer::WorkDone),
            unanswered: ChunkMap::new(),
            resends: TimerQueue::new(Timer::Resend),
            round_trips: Resends::default(),
        }
    }

    pub(super) fn open_count(&self) -> usize {
        self.transactions.len()
    }

    pub(super) fn summary(&self) -> StateSummary {
        let role = match self.working.first().map(|operation| self.transactions[&operation]) {
            None => return StateSummary::default(),
            Some(Transaction { got_lock: false, .. }) => "running ahead",
            Some(Transaction { ran_ahead: true, .. }) => "redoing",
            Some(_) => "working",
        };
        StateSummary::new(role, []).highlighted_if(true)
    }

    pub(super) fn read(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32) {
        self.ask(ctx, operation, Message::Read { key, operation }, Backoff::default());
    }

    pub(super) fn handle_found(&mut self, ctx: &mut Ctx<'_>, operation: OpId, state: Versioned) {
        if let Some(Message::Read { key, .. }) = self.stop_asking(ctx, operation) {
            self.update_cache(key, state);
            ctx.reply(operation, Response::Count(state.value));
        }
    }

    pub(super) fn begin(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, amount: i64) {
        if self.transactions.contains_key(&operation) {
            return;
        }
        let cached = self.cache.get(&key).copied().unwrap_or_default();
        let ran_ahead = !self.predictor.expects_conflict(ctx, key);
        let (work, input) = (ctx.draw(&ctx.options().work), ran_ahead.then_some(cached));
        let transaction = Transaction { key, amount, work, cached_version: cached.version, ran_ahead, got_lock: false, input };
        self.transactions.insert(operation, transaction);
        if ran_ahead {
            ctx.fact(Fact::RanAhead { value: cached.value });
            self.working.set(ctx, operation, work);
        } else {
            self.ask(ctx, operation, Message::Lock { key, operation }, Backoff::default());
        }
    }

    pub(super) fn handle_locked(&mut self, ctx: &mut Ctx<'_>, operation: OpId, mut state: Versioned) {
        let Some(transaction) = self.transactions.get_mut(&operation) else {
            if ctx.options().mistake != Some(Mistake::KeepsLostLocks) {
                ctx.send(STORE, Message::Release { operation });
            }
            return;
        };
        if self.working.contains(operation) || transaction.input.is_some_and(|input| input.version > state.version) {
            return;
        }
        transaction.got_lock = true;
        let mut delay = transaction.work;
        if let Some(input) = transaction.input {
            if input.version == state.version {
                return self.commit(ctx, operation);
            }
            delay = delay.saturating_add(ctx.options().rollback);
            ctx.fact(Fact::RolledBack { assumed: input.value, actual: state.value, wasted: delay });
            if ctx.options().mistake == Some(Mistake::PartialRollback) {
                state.value = input.value;
            }
        }
        transaction.input = Some(state);
        self.stop_asking(ctx, operation);
        self.working.set(ctx, operation, delay);
    }

    pub(super) fn finish_work(&mut self, ctx: &mut Ctx<'_>) {
        let operation = self.working.pop(ctx);
        ctx.attribute_to(operation);
        self.commit(ctx, operation);
    }

    fn commit(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        let Transaction { key, amount, input, got_lock, .. } = self.transactions[&operation];
        let input = input.expect("a transaction commits only after its work");
        let state = Versioned { value: input.value.wrapping_add(amount), version: input.version + 1 };
        let message = Message::Commit { write: Write { state, key, operation }, is_speculative: !got_lock };
        self.ask(ctx, operation, message, Backoff::default());
        if !got_lock && ctx.options().mistake == Some(Mistake::AnswersSpeculatively) {
            ctx.reply(operation, Response::Done);
        }
    }

    pub(super) fn handle_committed(&mut self, ctx: &mut Ctx<'_>, operation: OpId, state: Versioned) {
        let Some(Transaction { key, cached_version, ran_ahead, .. }) = self.transactions.remove(&operation) else { return };
        self.stop_asking(ctx, operation);
        self.working.cancel(ctx, operation);
        self.update_cache(key, state);
        let had_conflict = state.version > cached_version + 1;
        self.predictor.learn(key, had_conflict);
        ctx.fact(Fact::Finished { ran_ahead, had_conflict });
        ctx.reply(operation, Response::Done);
    }

    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        let operation = self.resends.pop(ctx);
        let (message, backoff) = self.unanswered[&operation];
        self.round_trips.repeated(ctx, STORE, operation, ctx.options().resend);
        self.ask(ctx, operation, message, backoff);
    }

    fn ask(&mut self, ctx: &mut Ctx<'_>, operation: OpId, message: Message, mut backoff: Backoff) {
        ctx.send(STORE, message);
        let options = ctx.options();
        let wait =
            backoff.next_adaptive_wait(ctx, &mut self.round_trips, (STORE, operation), options.resend, options.resend_doublings);
        self.resends.set(ctx, operation, wait);
        self.unanswered.insert(operation, (message, backoff));
    }

    fn stop_asking(&mut self, ctx: &mut Ctx<'_>, operation: OpId) -> Option<Message> {
        self.resends.cancel(ctx, operation);
        self.round_trips.answered(ctx, STORE, operation);
        self.unanswered.remove(&operation).map(|(message, _)| message)
    }

    fn update_cache(&mut self, key: u32, state: Versioned) {
        let cached = self.cache.entry(key).or_default();
        if state.version > cached.version {
            *cached = state;
        }
    }
}
