//! The registry tracks each obligation until its work is confirmed, and each escalation until it is received.

use super::Ctx;
use super::history::{Entry, Event, History};
use super::message::{Fact, Id, Message, Record, Timer};
use super::object::Response;
use super::options::Mistake;
use crate::backoff::Backoff;
use crate::clock_time::ClockTime;
use quorate::deadlines::TimerQueue;
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Registry {
    history: History,
    known: ChunkSet<Id>,
    open: ChunkMap<Id, Open>,
    unreceived_escalations: ChunkMap<Id, Backoff>,
    redeliveries: TimerQueue<Id, Timer>,
    /// The end of the grace period and, after that, the next copy of the escalation.
    escalations: TimerQueue<Id, Timer>,
    pub outbox: Outbox<Message, Response>,
}

/// An unconfirmed obligation. Times are readings of the monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Open {
    due: u64,
    /// `None` once the obligation is escalated.
    deadline: Option<u64>,
    /// Selects the next worker.
    turn: u32,
    backoff: Backoff,
}

impl Registry {
    pub(super) fn new() -> Registry {
        Registry {
            history: History::default(),
            known: ChunkSet::new(),
            open: ChunkMap::new(),
            unreceived_escalations: ChunkMap::new(),
            redeliveries: TimerQueue::new(Timer::Redeliver),
            escalations: TimerQueue::new(Timer::Escalate),
            outbox: Outbox::default(),
        }
    }

    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let (options, now) = (ctx.options(), ctx.monotonic_clock());
        self.outbox = Outbox::recovered(records);
        for record in records {
            if let Record::Entry(entry) = *record {
                self.apply(entry, options.grace);
            }
        }
        for (&id, open) in &mut self.open {
            match options.mistake {
                Some(Mistake::SkipsOverdue) if open.due < now => continue,
                Some(Mistake::RestartExtendsGrace) => open.deadline = open.deadline.map(|old| old.max(now + options.grace)),
                _ => {}
            }
            // The first worker may still hold the obligation.
            open.turn += 1;
            self.redeliveries.set(ctx, id, open.due.saturating_add(options.visibility_timeout).saturating_sub(now));
            if let Some(deadline) = open.deadline {
                self.escalations.set(ctx, id, deadline.saturating_sub(now));
            }
        }
        for &id in self.unreceived_escalations.keys() {
            self.escalations.set(ctx, id, 0);
        }
    }

    pub(super) fn schedule(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        let id = operation.0;
        if !self.known.contains(&id) {
            let wait = ctx.draw(&ctx.options().due_after);
            let due = ctx.monotonic_clock().saturating_add(wait);
            ctx.fact(Fact::Scheduled { id, wait: ClockTime::of(wait) });
            self.log(ctx, id, Event::Scheduled { due });
            self.escalations.set(ctx, id, wait.saturating_add(ctx.options().grace));
            self.assign(ctx, id);
        }
        self.outbox.reply(ctx, operation, Response::Scheduled);
    }

    pub(super) fn audit(&mut self, ctx: &mut Ctx<'_>, operation: OpId) {
        self.outbox.reply(ctx, operation, Response::History(self.history.head));
    }

    pub(super) fn redeliver(&mut self, ctx: &mut Ctx<'_>) {
        let id = self.redeliveries.pop(ctx);
        self.assign(ctx, id);
    }

    fn assign(&mut self, ctx: &mut Ctx<'_>, id: Id) {
        let options = ctx.options();
        let open = self.open.get_mut(&id).expect("a confirmation cancels the redelivery");
        let worker = NodeId(1 + open.turn % options.worker_count());
        open.turn += 1;
        let wait = open.due.saturating_sub(ctx.monotonic_clock());
        let date = ClockTime(ctx.wall_clock()).plus(wait);
        self.outbox.send(ctx, worker, Message::Assign { id, wait: ClockTime::of(wait), date });
        let timeout = match open.deadline {
            None => open.backoff.next_wait(options.visibility_timeout, options.resend_doublings),
            Some(_) if options.mistake == Some(Mistake::TimerRedelivered) => options.visibility_timeout,
            Some(_) => wait.saturating_add(options.visibility_timeout),
        };
        self.redeliveries.set(ctx, id, timeout);
    }

    pub(super) fn handle_confirm(&mut self, ctx: &mut Ctx<'_>, id: Id) {
        let Some(open) = self.open.get(&id) else { return };
        match open.deadline {
            // After a pause, a late confirmation can overtake the timer.
            Some(deadline) if deadline < ctx.monotonic_clock() => self.escalate(ctx, id),
            Some(_) => self.escalations.cancel(ctx, id),
            None if ctx.options().mistake == Some(Mistake::ErasesEscalation) => self.history.erase_escalation(id),
            None => {}
        }
        self.redeliveries.cancel(ctx, id);
        self.log(ctx, id, Event::Confirmed);
    }

    pub(super) fn escalate_next(&mut self, ctx: &mut Ctx<'_>) {
        let id = self.escalations.pop(ctx);
        self.escalate(ctx, id);
    }

    fn escalate(&mut self, ctx: &mut Ctx<'_>, id: Id) {
        if !self.unreceived_escalations.contains_key(&id) {
            ctx.fact(Fact::Escalated { id });
            self.log(ctx, id, Event::Escalated);
        }
        let (options, backoff) = (ctx.options(), self.unreceived_escalations.entry(id).or_default());
        self.outbox.send(ctx, options.recipient(), Message::Escalate { id });
        self.escalations.set(ctx, id, backoff.next_wait(options.visibility_timeout, options.resend_doublings));
    }

    pub(super) fn handle_escalation_received(&mut self, ctx: &mut Ctx<'_>, id: Id) {
        if self.unreceived_escalations.contains_key(&id) {
            self.escalations.cancel(ctx, id);
            self.log(ctx, id, Event::EscalationReceived);
        }
    }

    fn log(&mut self, ctx: &mut Ctx<'_>, id: Id, event: Event) {
        let now = ClockTime(ctx.wall_clock());
        let earliest = self.history.last_date().filter(|_| ctx.options().mistake != Some(Mistake::Backdates));
        let entry = Entry { id, event, date: now.max(earliest.unwrap_or(now)) };
        self.apply(entry, ctx.options().grace);
        self.outbox.append(ctx, Record::Entry(entry));
    }

    fn apply(&mut self, entry: Entry, grace: Nanos) {
        self.history.push(entry);
        let id = entry.id;
        match entry.event {
            Event::Scheduled { due } => {
                let (deadline, turn) = (Some(due.saturating_add(grace)), self.known.len() as u32);
                self.known.insert(id);
                self.open.insert(id, Open { due, deadline, turn, backoff: Backoff::default() });
            }
            Event::Confirmed => {
                self.open.remove(&id);
            }
            Event::Escalated => {
                self.open.entry(id).and_modify(|open| open.deadline = None);
                self.unreceived_escalations.insert(id, Backoff::default());
            }
            Event::EscalationReceived => {
                self.unreceived_escalations.remove(&id);
            }
        }
    }
}
