//! The backoff behind the option `resend-doublings`. Unlike that of the harness, its limit is not a constant.

use quorate::prelude::*;
use quorate::retransmission::Resends;

/// The wait between the copies of one message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Backoff {
    doublings: u32,
}

impl Backoff {
    /// Returns `first` at the first call, then twice as much, and so on.
    pub(crate) fn next_wait(&mut self, first: Nanos, doublings_max: u32) -> Nanos {
        let wait = first.saturating_mul(1 << self.doublings);
        self.doublings = doublings_max.min(self.doublings + 1);
        wait
    }

    /// Like [`Backoff::next_wait`], but with `adaptive-resend` the wait also covers the measured round trip. The caller tells
    /// `round_trips` of repeats and answers.
    pub(crate) fn next_adaptive_wait<A: Actor, K: Ord + Copy>(
        &mut self,
        ctx: &mut Context<'_, A>,
        round_trips: &mut Resends<K>,
        (peer, key): (NodeId, K),
        first: Nanos,
        doublings_max: u32,
    ) -> Nanos {
        round_trips.sent(ctx, peer, key, first);
        self.next_wait(first, doublings_max).max(round_trips.timeout(ctx, peer, first))
    }
}
