//! Detects livelocks: runs in which events keep happening while simulated time stands still.

use crate::base::time::Time;
use crate::measure::outcome::RunError;

pub(super) const EVENTS_PER_LIVELOCK_CHECK: u64 = 1 << 22;

/// A run is livelocked if the number of events at one instant exceeds this multiple of the system size (nodes + pending events).
const LIVELOCK_FACTOR: u64 = 64;

/// Counts the events at the current simulated instant, in steps of [`EVENTS_PER_LIVELOCK_CHECK`].
#[derive(Default)]
pub(super) struct LivelockDetector {
    at: u64,
    events: u64,
    /// The largest system size seen at this instant. The current size would not do, because a large but finite burst of events
    /// ends with an almost empty queue.
    system_size_max: u64,
}

impl LivelockDetector {
    /// Call this once per [`EVENTS_PER_LIVELOCK_CHECK`] events. `system_size` counts the nodes and the pending events.
    #[cold]
    pub(super) fn check(&mut self, now: Time, system_size: usize) -> Result<(), RunError> {
        if now.0 == self.at {
            self.events += EVENTS_PER_LIVELOCK_CHECK;
        } else {
            *self = LivelockDetector { at: now.0, ..LivelockDetector::default() };
        }
        self.system_size_max = self.system_size_max.max(system_size as u64);
        if self.events > LIVELOCK_FACTOR * self.system_size_max {
            return Err(RunError::Livelock { at: now, events: self.events });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_livelock(checks: &[(u64, usize)]) -> bool {
        let mut detector = LivelockDetector::default();
        checks.iter().any(|&(at, system_size)| detector.check(Time(at), system_size).is_err())
    }

    #[test]
    fn only_a_small_system_that_makes_no_progress_is_livelocked() {
        assert!(is_livelock(&[(1, 10), (1, 10)]));
        assert!(!is_livelock(&[(1, 10), (2, 10), (3, 10)]));
        // All messages of a mesh of 4,096 nodes arrive at once.
        assert!(!is_livelock(&[(1, 12 << 20), (1, 8 << 20), (1, 4 << 20), (1, 4_096)]));
        assert!(is_livelock(&[(1, 12 << 20), (2, 10), (2, 10)]));
    }
}
