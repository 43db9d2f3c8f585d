//! Timers with lazy rescheduling. Postponing an armed timer only updates the stored deadline; its existing entry in the event
//! queue is requeued when it is popped. Resetting a timeout on every message therefore costs one memory write per message instead
//! of one queue entry.

use std::fmt::Debug;
use std::hash::Hash;

/// The state of one timer of one node. Packed into 20 bytes, so that a node with a tiny actor and one timer fits a cache line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(Rust, packed(4))]
pub struct TimerSlot {
    /// The simulator's time at which the timer is due, in ns; `u64::MAX` if it is not armed.
    pub(crate) deadline: u64,
    /// The time of the timer's current queue entry; `u64::MAX` if there is none. An entry with any other time is stale.
    /// Invariant: `queued_at <= deadline` while the timer is armed, in a schedule that queues timers.
    pub(crate) queued_at: u64,
    /// The node's sequence number when the timer was last armed. Orders timers that are due at the same time.
    pub(crate) sequence: u32,
}

/// What to do with a popped queue entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TimerEntry {
    /// The timer is due. It stays armed until its handler runs, because a paused node may still reset it on resuming.
    Fires,
    /// The timer was postponed: queue a new entry with this deadline and sequence number.
    Requeue(u64, u32),
    /// The timer was cancelled or has a newer entry: ignore this entry.
    Stale,
}

impl TimerSlot {
    pub(crate) const UNARMED: TimerSlot = TimerSlot { deadline: u64::MAX, queued_at: u64::MAX, sequence: 0 };

    pub(crate) fn due_at(&self) -> Option<crate::base::time::Time> {
        self.is_armed().then_some(crate::base::time::Time(self.deadline))
    }

    pub(crate) fn is_armed(&self) -> bool {
        self.deadline != u64::MAX
    }

    /// Arms the timer. Returns whether the caller must push a new queue entry for it.
    #[inline]
    pub(crate) fn arm(&mut self, deadline: u64, sequence: u32) -> bool {
        self.deadline = deadline;
        self.sequence = sequence;
        if self.queued_at <= deadline {
            return false;
        }
        self.queued_at = deadline;
        true
    }

    #[inline]
    pub(crate) fn cancel(&mut self) {
        self.deadline = u64::MAX;
    }

    /// Decides what to do with a popped queue entry of this timer, given the entry's time and sequence number.
    #[inline]
    pub(crate) fn check_entry(&mut self, time: u64, sequence: u32) -> TimerEntry {
        if self.deadline == time && self.sequence == sequence {
            // A stale entry may still be queued for a later time. It will not match the deadline then.
            self.queued_at = u64::MAX;
            return TimerEntry::Fires;
        }
        if self.queued_at != time {
            return TimerEntry::Stale;
        }
        self.queued_at = self.deadline;
        if self.is_armed() { TimerEntry::Requeue(self.deadline, self.sequence) } else { TimerEntry::Stale }
    }
}

/// The number of timers that the type `T` defines.
pub const fn count<T: crate::base::timers::Timer>() -> usize {
    T::Slots::COUNT
}

/// The storage for a node's timers, usually `[TimerSlot; N]`.
pub trait Slots: Clone + 'static {
    const COUNT: usize;
    const UNARMED: Self;

    /// The slots, indexed by [`crate::Timer::index`].
    fn slots(&self) -> &[TimerSlot];

    fn slots_mut(&mut self) -> &mut [TimerSlot];
}

impl<const N: usize> Slots for [TimerSlot; N] {
    const COUNT: usize = N;
    const UNARMED: Self = {
        assert!(N <= 64, "a protocol has at most 64 timers");
        [TimerSlot::UNARMED; N]
    };

    #[inline]
    fn slots(&self) -> &[TimerSlot] {
        self
    }

    #[inline]
    fn slots_mut(&mut self) -> &mut [TimerSlot] {
        self
    }
}

/// For actors whose number of timers is known only at run time; see [`crate::Actor::unarmed_timers`].
impl Slots for Vec<TimerSlot> {
    const COUNT: usize = 0;
    const UNARMED: Self = Vec::new();

    #[inline]
    fn slots(&self) -> &[TimerSlot] {
        self
    }

    #[inline]
    fn slots_mut(&mut self) -> &mut [TimerSlot] {
        self
    }
}

/// The timers of a node: at most 64, numbered from 0. Arming an armed timer moves its deadline.
pub trait Timer: Copy + Eq + Hash + Debug + 'static {
    /// `[TimerSlot; N]` for `N` timers.
    type Slots: Slots;

    /// The index of this timer, from 0.
    fn index(self) -> usize;

    /// The timer with this index.
    fn from_index(index: usize) -> Self;
}

/// For protocols without timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum NoTimer {}

impl Timer for NoTimer {
    type Slots = [TimerSlot; 0];

    fn index(self) -> usize {
        match self {}
    }

    fn from_index(index: usize) -> NoTimer {
        panic!("invalid timer index {index}: the protocol has no timers")
    }
}

/// For protocols with one timer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct SingleTimer;

impl Timer for SingleTimer {
    type Slots = [TimerSlot; 1];

    fn index(self) -> usize {
        0
    }

    fn from_index(_: usize) -> SingleTimer {
        SingleTimer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moving_later_requeues_and_moving_earlier_leaves_a_stale_entry() {
        let mut slot = TimerSlot::UNARMED;
        assert!(slot.arm(100, 1));
        assert!(!slot.arm(300, 2), "a later deadline reuses the entry at 100");
        assert_eq!(slot.check_entry(100, 1), TimerEntry::Requeue(300, 2));
        assert!(slot.arm(200, 3), "an earlier deadline needs a new entry");
        assert_eq!(slot.check_entry(200, 3), TimerEntry::Fires);
        assert_eq!(slot.check_entry(300, 2), TimerEntry::Stale);
    }

    #[test]
    fn a_cancelled_timer_never_fires_and_can_be_armed_again() {
        let mut slot = TimerSlot::UNARMED;
        assert!(slot.arm(100, 1));
        slot.cancel();
        assert!(!slot.arm(150, 2), "the entry at 100 is still queued and is reused");
        assert_eq!(slot.check_entry(100, 1), TimerEntry::Requeue(150, 2));
        slot.cancel();
        assert_eq!(slot.check_entry(150, 2), TimerEntry::Stale);
        assert!(slot.arm(400, 3));
    }
}
