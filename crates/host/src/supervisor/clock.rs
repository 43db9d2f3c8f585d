//! A node's virtual clocks, and deadlines on them. All times are in ns.

use libc::*;

use super::Errno;
use crate::Clocks;

pub(super) const SECOND: i64 = 1_000_000_000;
/// The wall clock at the start of a run: 2025-01-01 00:00 UTC.
pub(super) const EPOCH: i64 = 1_735_689_600 * SECOND;
/// The monotonic clock at the start of a run. Programs subtract from it, so it must not be near 0.
pub(super) const UPTIME: i64 = 100_000 * SECOND;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Base {
    Wall,
    Monotonic,
    /// Processor time.
    Busy,
}

impl Base {
    pub(super) fn of(clock_id: u64) -> Result<Base, Errno> {
        match clock_id as clockid_t {
            CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => Ok(Base::Wall),
            CLOCK_MONOTONIC | CLOCK_MONOTONIC_RAW | CLOCK_MONOTONIC_COARSE | CLOCK_BOOTTIME | CLOCK_BOOTTIME_ALARM => {
                Ok(Base::Monotonic)
            }
            CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID | ..0 => Ok(Base::Busy),
            _ => Err(Errno(EINVAL)),
        }
    }
}

/// A reading of one clock. Only a deadline on the wall clock moves when that clock jumps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    pub(super) base: Base,
    pub(super) at: i64,
}

#[derive(Default)]
pub(super) struct Clock {
    /// Since the run began.
    pub(super) now: u64,
    /// The wall clock minus `now`.
    wall_offset: i64,
    /// The time in which no thread ran.
    idle: u64,
}

impl Clock {
    pub(super) fn set(&mut self, clocks: Clocks) {
        self.idle_until(clocks.monotonic);
        self.wall_offset = EPOCH.saturating_add(clocks.wall).saturating_sub(clocks.monotonic as i64);
    }

    pub(super) fn idle_until(&mut self, time: u64) {
        self.idle += time.saturating_sub(self.now);
        self.now = self.now.max(time);
    }

    /// What a clock shows, minus `now`.
    pub(super) fn offset(&self, base: Base) -> i64 {
        match base {
            // Linux refuses to set the clock before 1970.
            Base::Wall => self.wall_offset.max(-(self.now as i64)),
            Base::Monotonic => UPTIME,
            Base::Busy => -(self.idle as i64),
        }
    }

    pub(super) fn read(&self, base: Base) -> i64 {
        self.offset(base).saturating_add(self.now as i64)
    }

    pub(super) fn after(&self, duration: i64) -> Deadline {
        Deadline { base: Base::Monotonic, at: self.read(Base::Monotonic).saturating_add(duration) }
    }

    /// Negative if the deadline has passed.
    pub(super) fn left(&self, deadline: Deadline) -> i64 {
        deadline.at.saturating_sub(self.read(deadline.base))
    }
}
