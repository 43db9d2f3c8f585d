//! The log and the timers of a service.
//!
//! Messages, responses and facts wait until all earlier records are durable. Unlike with [`Outbox`], the records of one handler
//! share a forced write, and a record on which nothing waits is not forced. Any number of timers share one of the engine.

use quorate::journal::{Journal, SyncQueue};
use quorate::prelude::*;

/// Fires at the earliest deadline of a [`Runtime`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) struct Deadline;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Output<M, R, F> {
    Message(NodeId, M),
    Response(OpId, R),
    Refusal(OpId),
    Fact(F),
}

/// Each handler must end with [`Runtime::flush`]. `T` identifies a timer.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Runtime<A: Actor, T> {
    journal: Journal,
    outputs: SyncQueue<Output<A::Message, A::Response, A::Fact>>,
    /// On the monotonic clock.
    deadlines: ChunkMap<T, Nanos>,
    by_deadline: ChunkSet<(Nanos, T)>,
    /// The deadline of the engine's timer.
    armed: Option<Nanos>,
}

impl<A: Actor, T> Default for Runtime<A, T> {
    fn default() -> Runtime<A, T> {
        let (journal, outputs, deadlines, by_deadline) = Default::default();
        Runtime { journal, outputs, deadlines, by_deadline, armed: None }
    }
}

impl<A: Actor<Timer = Deadline>, T: Copy + Ord> Runtime<A, T> {
    pub(crate) fn recovered(records: &[A::Record]) -> Runtime<A, T> {
        Runtime { journal: Journal::recovered(records.len()), ..Runtime::default() }
    }

    pub(crate) fn append(&mut self, ctx: &mut Context<'_, A>, record: A::Record) {
        self.journal.append(ctx, record);
    }

    pub(crate) fn synced(&mut self, ctx: &mut Context<'_, A>, upto: u64) {
        self.journal.synced(upto);
        self.flush(ctx);
    }

    pub(crate) fn awaits_disk(&self) -> bool {
        !self.outputs.is_empty()
    }

    pub(crate) fn send(&mut self, to: NodeId, message: A::Message) {
        self.outputs.push(&self.journal, Output::Message(to, message));
    }

    pub(crate) fn reply(&mut self, operation: OpId, response: A::Response) {
        self.outputs.push(&self.journal, Output::Response(operation, response));
    }

    pub(crate) fn refuse(&mut self, operation: OpId) {
        self.outputs.push(&self.journal, Output::Refusal(operation));
    }

    pub(crate) fn fact(&mut self, fact: A::Fact) {
        self.outputs.push(&self.journal, Output::Fact(fact));
    }

    pub(crate) fn set_timer(&mut self, ctx: &mut Context<'_, A>, timer: T, delay: Nanos) {
        self.set_deadline(timer, ctx.monotonic_clock().saturating_add(delay));
    }

    pub(crate) fn set_deadline(&mut self, timer: T, deadline: Nanos) {
        self.cancel_timer(timer);
        self.deadlines.insert(timer, deadline);
        self.by_deadline.insert((deadline, timer));
    }

    pub(crate) fn cancel_timer(&mut self, timer: T) {
        if let Some(deadline) = self.deadlines.remove(&timer) {
            self.by_deadline.remove(&(deadline, timer));
        }
    }

    /// Removes the timers for which [`Deadline`] has just fired.
    pub(crate) fn take_due(&mut self) -> Vec<T> {
        let fired = self.armed.take();
        let due = self.by_deadline.iter().take_while(|(deadline, _)| Some(*deadline) <= fired);
        let due: Vec<T> = due.map(|(_, timer)| *timer).collect();
        due.iter().for_each(|timer| self.cancel_timer(*timer));
        due
    }

    /// Emits the outputs whose records are durable, forces the records of the others, and arms the engine's timer.
    pub(crate) fn flush(&mut self, ctx: &mut Context<'_, A>) {
        while let Some(output) = self.outputs.pop_durable(&self.journal) {
            match output {
                Output::Message(to, message) => ctx.send(to, message),
                Output::Response(operation, response) => ctx.reply(operation, response),
                Output::Refusal(operation) => ctx.refuse(operation),
                Output::Fact(fact) => ctx.fact(fact),
            }
        }
        if self.awaits_disk() {
            self.journal.sync_if_idle(ctx);
        }
        let earliest = self.by_deadline.first().map(|(deadline, _)| *deadline);
        if std::mem::replace(&mut self.armed, earliest) != earliest {
            match earliest.map(|deadline| deadline.saturating_sub(ctx.monotonic_clock())) {
                Some(delay) => ctx.set_timer(Deadline, delay),
                None => ctx.cancel_timer(Deadline),
            }
        }
    }
}
