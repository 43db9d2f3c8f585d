//! Any number of timeouts on one timer.

use quorate::prelude::*;

/// Each `T` has at most one deadline, on the monotonic clock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Deadlines<T> {
    by_time: ChunkSet<(Nanos, T)>,
    by_alarm: ChunkMap<T, Nanos>,
    armed_for: Option<Nanos>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub(crate) struct Deadline;

impl<T> Default for Deadlines<T> {
    fn default() -> Deadlines<T> {
        Deadlines { by_time: ChunkSet::new(), by_alarm: ChunkMap::new(), armed_for: None }
    }
}

impl<T: Copy + Ord> Deadlines<T> {
    /// Sets or moves a deadline.
    pub(crate) fn set<A: Actor>(&mut self, ctx: &mut Context<'_, A>, alarm: T, delay: Nanos) {
        self.cancel(alarm);
        let due = ctx.monotonic_clock() + delay;
        self.by_alarm.insert(alarm, due);
        self.by_time.insert((due, alarm));
    }

    pub(crate) fn set_if_absent<A: Actor>(&mut self, ctx: &mut Context<'_, A>, alarm: T, delay: Nanos) {
        if !self.by_alarm.contains_key(&alarm) {
            self.set(ctx, alarm, delay);
        }
    }

    pub(crate) fn cancel(&mut self, alarm: T) {
        if let Some(due) = self.by_alarm.remove(&alarm) {
            self.by_time.remove(&(due, alarm));
        }
    }

    /// Call this only after the timer has fired.
    pub(crate) fn pop_due<A: Actor>(&mut self, ctx: &mut Context<'_, A>) -> Option<T> {
        self.armed_for = None;
        let (_, alarm) = *self.by_time.first().filter(|(due, _)| *due <= ctx.monotonic_clock())?;
        self.cancel(alarm);
        Some(alarm)
    }

    /// Moves the timer to the first deadline. Call this at the end of each handler.
    pub(crate) fn arm<A: Actor<Timer = Deadline>>(&mut self, ctx: &mut Context<'_, A>) {
        let first = self.by_time.first().map(|(due, _)| *due);
        if std::mem::replace(&mut self.armed_for, first) == first {
            return;
        }
        match first.map(|due| due.saturating_sub(ctx.monotonic_clock())) {
            Some(delay) => ctx.set_timer(Deadline, delay.max(1)),
            None => ctx.cancel_timer(Deadline),
        }
    }
}
