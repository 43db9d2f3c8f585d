//! Multiplexes any number of logical timers, such as one timeout per transaction, onto a single engine timer.

use quorate::prelude::*;

/// The single engine timer that drives a node's [`TimerQueue`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
pub enum Timer {
    /// The earliest deadline in the queue has been reached.
    Deadline,
}

/// The pending logical timers of one node, identified by `T`. Deadlines are in ns on the node's elapsed (monotonic) clock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TimerQueue<T: Ord> {
    by_deadline: BTreeSet<(u64, T)>,
    deadlines: BTreeMap<T, u64>,
}

impl<T: Ord> Default for TimerQueue<T> {
    fn default() -> TimerQueue<T> {
        TimerQueue { by_deadline: BTreeSet::new(), deadlines: BTreeMap::new() }
    }
}

impl<T: Ord + Copy> TimerQueue<T> {
    /// Schedules `timer` to fire after `delay`, replacing any earlier setting.
    pub fn set<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: T, delay: Nanos) {
        let deadline = ctx.elapsed_clock().saturating_add(delay);
        if let Some(previous_deadline) = self.deadlines.insert(timer, deadline) {
            self.by_deadline.remove(&(previous_deadline, timer));
        }
        self.by_deadline.insert((deadline, timer));
        self.arm(ctx);
    }

    pub fn cancel<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>, timer: T) {
        if let Some(deadline) = self.deadlines.remove(&timer) {
            self.by_deadline.remove(&(deadline, timer));
            self.arm(ctx);
        }
    }

    /// Removes and returns the timers with the earliest deadline. Call this when the engine timer fires.
    pub fn take_due<A: Actor<Timer = Timer>>(&mut self, ctx: &mut Context<'_, A>) -> Vec<T> {
        let earliest = self.by_deadline.first().map(|(deadline, _)| *deadline);
        let mut expired = Vec::new();
        while let Some(&(deadline, timer)) = self.by_deadline.first()
            && Some(deadline) == earliest
        {
            self.by_deadline.pop_first();
            self.deadlines.remove(&timer);
            expired.push(timer);
        }
        self.arm(ctx);
        expired
    }

    /// Sets the engine timer to the earliest deadline.
    fn arm<A: Actor<Timer = Timer>>(&self, ctx: &mut Context<'_, A>) {
        match self.by_deadline.first() {
            Some((deadline, _)) => {
                let now = ctx.elapsed_clock();
                ctx.set_timer(Timer::Deadline, deadline.saturating_sub(now));
            }
            None => ctx.cancel_timer(Timer::Deadline),
        }
    }
}
