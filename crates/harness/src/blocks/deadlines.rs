//! Any number of timeouts on one timer of the engine, such as one for each open request.
//!
//! [`TimerQueue`] keeps the timer armed for the earliest timeout. [`Deadlines`] is the queue without the timer, for an actor that
//! changes many deadlines in one handler and arms the timer once.
//!
//! Both read the monotonic clock, so the actor's [`Actor::reads_clocks`] must return `true`.

use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::{Actor, Context, Nanos};

/// At most one deadline for each key, in ns on the monotonic clock. Equal deadlines are ordered by their keys.
///
/// ```
/// # use quorate_harness::deadlines::Deadlines;
/// let mut deadlines = Deadlines::default();
/// deadlines.set_at("vote", 30);
/// deadlines.set_at("lock", 10);
/// deadlines.set_at("lock", 50);
/// assert_eq!(deadlines.take_due(40), ["vote"]);
/// assert_eq!(deadlines.earliest(), Some(50));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Deadlines<K> {
    by_key: ChunkMap<K, Nanos>,
    by_time: ChunkSet<(Nanos, K)>,
}

impl<K> Default for Deadlines<K> {
    fn default() -> Deadlines<K> {
        Deadlines { by_key: ChunkMap::new(), by_time: ChunkSet::new() }
    }
}

impl<K: Ord + Copy> Deadlines<K> {
    /// Sets or moves the key's deadline to `delay` ns from now.
    pub fn set<A: Actor>(&mut self, ctx: &mut Context<'_, A>, key: K, delay: Nanos) {
        self.set_at(key, ctx.monotonic_clock().saturating_add(delay));
    }

    /// Sets or moves the key's deadline to a reading of the monotonic clock.
    pub fn set_at(&mut self, key: K, deadline: Nanos) {
        if let Some(previous) = self.by_key.insert(key, deadline) {
            self.by_time.remove(&(previous, key));
        }
        self.by_time.insert((deadline, key));
    }

    /// Removes the key's deadline. Returns whether there was one.
    pub fn cancel(&mut self, key: K) -> bool {
        self.by_key.remove(&key).is_some_and(|deadline| self.by_time.remove(&(deadline, key)))
    }

    pub fn contains(&self, key: K) -> bool {
        self.by_key.contains_key(&key)
    }

    /// The earliest deadline.
    pub fn earliest(&self) -> Option<Nanos> {
        self.by_time.first().map(|(deadline, _)| *deadline)
    }

    /// The key with the earliest deadline.
    pub fn first(&self) -> Option<K> {
        self.by_time.first().map(|(_, key)| *key)
    }

    /// The keys whose deadlines are at or before `now`, earliest first.
    pub fn due(&self, now: Nanos) -> impl Iterator<Item = K> {
        self.by_time.iter().take_while(move |(deadline, _)| *deadline <= now).map(|(_, key)| *key)
    }

    /// Removes and returns the keys that are [due](Deadlines::due).
    pub fn take_due(&mut self, now: Nanos) -> Vec<K> {
        let due: Vec<K> = self.due(now).collect();
        for key in &due {
            self.cancel(*key);
        }
        due
    }

    /// Arms `timer` for the earliest deadline, or cancels `timer` if there is no deadline.
    pub fn arm<A: Actor>(&self, ctx: &mut Context<'_, A>, timer: A::Timer) {
        let Some(deadline) = self.earliest() else { return ctx.cancel_timer(timer) };
        let delay = deadline.saturating_sub(ctx.monotonic_clock());
        ctx.set_timer(timer, delay);
    }
}

/// Timeouts with keys of type `K`, which share one timer of type `T`. The timer fires once for each timeout, and the actor must
/// then call [`TimerQueue::pop`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TimerQueue<K, T> {
    timer: T,
    deadlines: Deadlines<K>,
}

impl<K: Ord + Copy, T: Copy> TimerQueue<K, T> {
    /// Only this queue may set or cancel `timer`.
    pub fn new(timer: T) -> TimerQueue<K, T> {
        TimerQueue { timer, deadlines: Deadlines::default() }
    }

    /// Starts or restarts the key's timeout, which ends `delay` ns from now.
    pub fn set<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>, key: K, delay: Nanos) {
        self.deadlines.set(ctx, key, delay);
        self.deadlines.arm(ctx, self.timer);
    }

    /// Does nothing if the key has no timeout.
    pub fn cancel<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>, key: K) {
        if self.deadlines.cancel(key) {
            self.deadlines.arm(ctx, self.timer);
        }
    }

    pub fn contains(&self, key: K) -> bool {
        self.deadlines.contains(key)
    }

    /// The key whose timeout ends first.
    pub fn first(&self) -> Option<K> {
        self.deadlines.first()
    }

    /// Removes the timeout for which the timer has just fired, and returns its key.
    ///
    /// # Panics
    /// If the queue is empty.
    pub fn pop<A: Actor<Timer = T>>(&mut self, ctx: &mut Context<'_, A>) -> K {
        let key = self.first().expect("the timer is armed only while there is a timeout");
        self.cancel(ctx, key);
        key
    }
}

#[cfg(test)]
mod tests {
    use super::Deadlines;

    fn deadlines(entries: &[(char, u64)]) -> Deadlines<char> {
        let mut deadlines = Deadlines::default();
        for (key, deadline) in entries {
            deadlines.set_at(*key, *deadline);
        }
        deadlines
    }

    #[test]
    fn keys_are_due_by_deadline_and_then_by_key() {
        let mut queue = deadlines(&[('c', 20), ('d', 21), ('a', 20), ('b', 10)]);
        assert_eq!(queue.due(9).count(), 0);
        assert_eq!(queue.take_due(20), ['b', 'a', 'c']);
        assert_eq!((queue.first(), queue.earliest()), (Some('d'), Some(21)));
    }

    /// Exhaustive search merges states only if they are equal.
    #[test]
    fn moved_and_cancelled_deadlines_leave_no_trace() {
        let mut queue = deadlines(&[('a', 10), ('b', 20), ('a', 30)]);
        assert!(queue.cancel('b'));
        assert!(!queue.cancel('b'));
        assert_eq!(queue, deadlines(&[('a', 30)]));
    }
}
