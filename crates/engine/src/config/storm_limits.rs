//! The limits beyond which a [chain of timers](crate::timer_storm) ends a run.

use crate::base::time::{MICROSECOND, Nanos};

/// When a chain of timers is a storm. The numbers of events depend on the real time that one takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimerStormLimits {
    /// The mean time from one timer of the chain to the next.
    pub interval_max: Nanos,
    /// The chain has lasted while the run scheduled this many events.
    pub events: u64,
    /// At that pace, the rest of the run would take this many.
    pub remaining_events: u64,
}

impl TimerStormLimits {
    /// For protocols in Rust.
    pub const COMPILED: TimerStormLimits =
        TimerStormLimits { interval_max: 20 * MICROSECOND, events: 10_000_000, remaining_events: 500_000_000 };
    /// For code in another process.
    pub const HOSTED: TimerStormLimits =
        TimerStormLimits { events: 500_000, remaining_events: 4_000_000, ..TimerStormLimits::COMPILED };
}
