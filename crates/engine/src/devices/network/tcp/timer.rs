//! The retransmission timer (RFC 6298). As in Linux, its margin is at least 200 ms, and timestamps let it measure a segment that
//! was sent twice.

use crate::base::time::{MILLISECOND, Nanos, SECOND, Time};
use std::collections::VecDeque;
use std::ops::Range;

/// The least by which a timeout exceeds the round trip.
pub(super) const TIMEOUT_MARGIN: Nanos = 200 * MILLISECOND;
const TIMEOUT_MAX: Nanos = 120 * SECOND;

/// Doubles a timeout `count` times.
pub(super) fn backed_off(first: Nanos, count: u32) -> Nanos {
    first.saturating_mul(1 << count.min(32)).min(TIMEOUT_MAX.max(first))
}

/// SRTT and RTTVAR.
#[derive(Clone, Copy, Debug)]
struct Estimate {
    smoothed: Nanos,
    variation: Nanos,
}

#[derive(Clone, Debug)]
pub(super) struct Timer {
    /// The median, without queues and faults.
    pub(super) healthy_round_trip: Nanos,
    /// `None` stands for the healthy round trip, without variation.
    estimate: Option<Estimate>,
    /// Never decreases, and may lie ahead.
    started_at: Time,
    /// The timeouts since new bytes were last acknowledged.
    backoffs: u32,
    /// The flights that wait at the sender's own interface, each with the end of its wait.
    postponed: VecDeque<(Range<u64>, Time)>,
}

impl Timer {
    pub(super) fn new(healthy_round_trip: Nanos) -> Timer {
        Timer { healthy_round_trip, estimate: None, started_at: Time::ZERO, backoffs: 0, postponed: VecDeque::new() }
    }

    pub(super) fn has_measured(&self) -> bool {
        self.estimate.is_some()
    }

    pub(super) fn has_expired(&self) -> bool {
        self.backoffs > 0
    }

    pub(super) fn started_at(&self) -> Time {
        self.started_at
    }

    /// No timeout is shorter than this.
    #[inline]
    pub(super) fn timeout_min(&self) -> Nanos {
        self.healthy_round_trip.saturating_add(TIMEOUT_MARGIN)
    }

    pub(super) fn timeout(&self) -> Nanos {
        let estimated = self.estimate.map_or(0, |Estimate { smoothed, variation }| {
            smoothed.saturating_add(variation.saturating_mul(4).max(TIMEOUT_MARGIN))
        });
        backed_off(estimated.max(self.timeout_min()), self.backoffs)
    }

    pub(super) fn deadline(&self) -> Time {
        self.started_at + self.timeout()
    }

    /// Rule 2.3. The next timeout exceeds `round_trip`, so a lasting delay stops causing timeouts after one measurement.
    pub(super) fn measure(&mut self, round_trip: Nanos) {
        let Estimate { smoothed, variation } =
            self.estimate.unwrap_or(Estimate { smoothed: self.healthy_round_trip, variation: 0 });
        self.estimate = Some(Estimate {
            smoothed: smoothed - smoothed / 8 + round_trip / 8,
            variation: variation - variation / 4 + smoothed.abs_diff(round_trip) / 4,
        });
    }

    /// Rules 5.1 and 5.6.
    #[inline]
    pub(super) fn start(&mut self, at: Time) {
        self.started_at = self.started_at.max(at);
    }

    /// Notes that the timer must not run for these bytes before `until`.
    pub(super) fn postpone(&mut self, bytes: Range<u64>, until: Time) {
        self.postponed.push_back((bytes, until));
    }

    /// Rule 5.3: all bytes before the offset `acknowledged` are acknowledged `at` this time, and some of them for the first time.
    #[inline]
    pub(super) fn restart(&mut self, at: Time, acknowledged: u64) {
        self.backoffs = 0;
        while self.postponed.pop_front_if(|(bytes, until)| *until <= at || bytes.end <= acknowledged).is_some() {}
        let oldest = self.postponed.front().filter(|(bytes, _)| bytes.contains(&acknowledged));
        self.start(oldest.map_or(at, |(_, until)| *until));
    }

    /// Rule 5.5.
    pub(super) fn back_off(&mut self, now: Time) {
        self.backoffs += 1;
        self.start(now);
    }
}
