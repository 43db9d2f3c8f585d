//! Timers, backoff and limits for retransmissions.
//!
//! A transfer over a slow link takes longer than any timeout, and copies that are sent at a fixed rate then queue up faster than
//! the link drains. So protocols repeat a large transfer only on evidence that it was lost: an answer to a later message. Where
//! there is no such evidence, they back off.
//!
//! There are two ways to back off. One [`ResendTimer`] serves all requests, which count its ticks for [`is_resend_due`]; this reads
//! no clock. Or each request has its own timeout in a [`TimerQueue`](crate::deadlines::TimerQueue), and a [`Backoff`].
//!
//! With either timer, [`Resends`] skips the repeats that a slow link or a busy peer would make needless.

mod limits;
pub mod reordering;
mod resends;
mod round_trip;

use quorate_engine::{Actor, Context, Nanos};
pub use resends::{ADAPTIVE_RESEND, Resends};

/// A retransmission of up to this many log entries is not much larger than a heartbeat, and so needs no evidence of a loss.
pub const SMALL_TRANSFER_ENTRIES_MAX: u64 = 4;

/// Thins out the answers to a peer that repeats its request until a large answer has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct RepeatedRequest {
    count: u32,
}

impl RepeatedRequest {
    /// Counts a request, and returns whether to answer it: the 1st, the 4th, and every 16th.
    pub fn deserves_answer(&mut self) -> bool {
        self.count = self.count.wrapping_add(1);
        matches!(self.count, 1 | 4) || self.count.is_multiple_of(16)
    }
}

/// A timer that all unanswered requests share. A new request does not postpone the retransmission of older ones, and the timer
/// rests while the actor does not arm it again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct ResendTimer {
    is_armed: bool,
}

impl ResendTimer {
    /// Arms `timer` to fire after `interval` ns, unless it is armed already.
    pub fn arm<A: Actor>(&mut self, ctx: &mut Context<'_, A>, timer: A::Timer, interval: Nanos) {
        if !self.is_armed {
            self.is_armed = true;
            ctx.set_timer(timer, interval);
        }
    }

    /// The actor must call this when the timer fires, before it arms the timer again.
    pub fn fired(&mut self) {
        self.is_armed = false;
    }

    pub fn is_armed(self) -> bool {
        self.is_armed
    }
}

/// Exponential backoff on a periodic timer: whether to repeat a request that has waited for `ticks` ticks, counted from 1. True
/// at each power of two below `gap_ticks_max`, and at each multiple of `gap_ticks_max`.
pub fn is_resend_due(ticks: u64, gap_ticks_max: u64) -> bool {
    (ticks < gap_ticks_max && ticks.is_power_of_two()) || ticks.is_multiple_of(gap_ticks_max)
}

/// The wait between the copies of one message, which doubles up to `DOUBLINGS_MAX` times.
///
/// ```
/// # use quorate_harness::retransmission::Backoff;
/// let mut backoff = Backoff::<2>::default();
/// let waits: Vec<u64> = (0..5).map(|_| backoff.next_wait(100)).collect();
/// assert_eq!(waits, [100, 200, 400, 400, 400]);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Backoff<const DOUBLINGS_MAX: u32 = 3> {
    doublings: u32,
}

impl<const DOUBLINGS_MAX: u32> Backoff<DOUBLINGS_MAX> {
    /// Returns `first` at the first call, then twice as much, and so on.
    pub fn next_wait(&mut self, first: Nanos) -> Nanos {
        let wait = first.saturating_mul(2_u64.saturating_pow(self.doublings));
        self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
        wait
    }
}

#[cfg(test)]
mod tests {
    use super::{Backoff, is_resend_due};

    #[test]
    fn gaps_between_resends_grow_to_their_limit() {
        let due = |gap_ticks_max| (1..=24).filter(|ticks| is_resend_due(*ticks, gap_ticks_max)).collect::<Vec<u64>>();
        assert_eq!(due(8), [1, 2, 4, 8, 16, 24]);
        assert_eq!(due(6), [1, 2, 4, 6, 12, 18, 24]);
    }

    #[test]
    fn waits_double_to_their_limit() {
        let mut backoff: Backoff = Backoff::default();
        assert_eq!([10; 5].map(|first| backoff.next_wait(first)), [10, 20, 40, 80, 80]);
    }

    #[test]
    fn long_waits_saturate() {
        let mut backoff = Backoff::<100>::default();
        let waits = [10; 100].map(|first| backoff.next_wait(first));
        assert_eq!(waits[99], u64::MAX);
    }
}
