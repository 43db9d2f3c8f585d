//! Any number of named timeouts on one timer of the engine.

use quorate::prelude::*;

/// Repeated messages back off to at most 2³ times their first interval.
const DOUBLINGS_MAX: u32 = 3;

/// Deadlines are readings of the monotonic clock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct TimerQueue<K, T> {
    timer: T,
    deadlines: ChunkMap<K, u64>,
    by_deadline: ChunkSet<(u64, K)>,
}

impl<K: Ord + Copy, T: Copy> TimerQueue<K, T> {
    pub(crate) fn new(timer: T) -> Self {
        TimerQueue { timer, deadlines: ChunkMap::new(), by_deadline: ChunkSet::new() }
    }

    pub(crate) fn contains(&self, name: K) -> bool {
        self.deadlines.contains_key(&name)
    }

    /// The timeout that ends first.
    pub(crate) fn first(&self) -> Option<K> {
        self.by_deadline.first().map(|(_, name)| *name)
    }

    /// Sets a timeout, or moves it.
    pub(crate) fn set<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>, name: K, delay: Nanos) {
        let deadline = ctx.monotonic_clock().saturating_add(delay);
        if let Some(old) = self.deadlines.insert(name, deadline) {
            self.by_deadline.remove(&(old, name));
        }
        self.by_deadline.insert((deadline, name));
        self.arm(ctx);
    }

    pub(crate) fn cancel<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>, name: K) {
        if let Some(deadline) = self.deadlines.remove(&name) {
            self.by_deadline.remove(&(deadline, name));
            self.arm(ctx);
        }
    }

    /// Removes the timeout for which the timer has just fired.
    pub(crate) fn pop<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>) -> K {
        let name = self.first().expect("the timer is armed only while there is a timeout");
        self.cancel(ctx, name);
        name
    }

    fn arm<A: Actor<Timer = T>>(&self, ctx: &mut Context<'_, A>) {
        let Some((deadline, _)) = self.by_deadline.first() else { return ctx.cancel_timer(self.timer) };
        let delay = deadline.saturating_sub(ctx.monotonic_clock());
        ctx.set_timer(self.timer, delay);
    }
}

/// The growing wait between the copies of one message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Backoff {
    doublings: u32,
}

impl Backoff {
    pub(crate) fn next_wait(&mut self, first: Nanos) -> Nanos {
        let wait = first.saturating_mul(1 << self.doublings);
        self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
        wait
    }
}
