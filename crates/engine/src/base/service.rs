//! A server in the sense of queueing theory. It works on one job at a time, at a speed that faults may change. A change applies
//! at once to the rest of the current job.

use crate::base::time::{Nanos, Time};

/// The slowdown at normal speed, in thousandths.
const NORMAL_PERMILLE: u32 = 1_000;

/// The remaining work has this many fractional bits, so that rounding errors do not add up over many interruptions. At most 54,
/// because a 64-bit duration, shifted left by this count and multiplied by 1000, must fit into 128 bits.
const FRACTION_BITS: u32 = 48;

/// A server with at most one job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Server {
    /// The factor by which jobs take longer than normal, in thousandths: 1000 is normal speed, and 2000 is half speed.
    slowdown_permille: u32,
    /// `None` while the server is idle or paused.
    working_since: Option<Time>,
    /// The work that remained at `working_since`, in ns at normal speed, with [`FRACTION_BITS`] fractional bits.
    remaining_work: u128,
}

impl Server {
    pub(crate) fn new() -> Server {
        Server { slowdown_permille: NORMAL_PERMILLE, working_since: None, remaining_work: 0 }
    }

    /// Starts a job that takes this long at normal speed. Returns when it will end if nothing changes.
    #[inline]
    pub(crate) fn start_job(&mut self, now: Time, duration: Nanos) -> Time {
        self.remaining_work = u128::from(duration) << FRACTION_BITS;
        // This spares a division of 128 bits.
        if self.slowdown_permille == NORMAL_PERMILLE {
            self.working_since = Some(now);
            return now + duration;
        }
        self.resume(now)
    }

    /// Continues the job. Returns when it will end if nothing changes.
    pub(crate) fn resume(&mut self, now: Time) -> Time {
        self.working_since = Some(now);
        let duration =
            (self.remaining_work.saturating_mul(self.slowdown_permille.into()) / u128::from(NORMAL_PERMILLE)) >> FRACTION_BITS;
        now + Nanos::try_from(duration).unwrap_or(Nanos::MAX)
    }

    /// Interrupts the job. Returns how long the server had worked since the last interruption.
    pub(crate) fn pause(&mut self, now: Time) -> Nanos {
        let work_time = self.busy_time(now);
        self.working_since = None;
        let work_done = (u128::from(work_time) << FRACTION_BITS) * u128::from(NORMAL_PERMILLE);
        self.remaining_work =
            self.remaining_work.saturating_sub(work_done.checked_div(self.slowdown_permille.into()).unwrap_or(u128::MAX));
        work_time
    }

    /// Ends the job, whether or not work remains.
    #[inline]
    pub(crate) fn end_job(&mut self) {
        (self.working_since, self.remaining_work) = (None, 0);
    }

    /// How long the server has worked since the last interruption.
    pub(crate) fn busy_time(&self, now: Time) -> Nanos {
        self.working_since.map_or(0, |since| now.since(since))
    }

    pub(crate) fn is_working(&self) -> bool {
        self.working_since.is_some()
    }

    /// Scales durations by `permille` / 1000. Returns whether the slowdown changed. The server must be paused.
    pub(crate) fn set_slowdown(&mut self, permille: u32) -> bool {
        debug_assert!(!self.is_working(), "pause the server first, so that its work so far counts at the old speed");
        std::mem::replace(&mut self.slowdown_permille, permille) != permille
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The end time of a 10,000 ns job that starts at 0. Each change is (time, new slowdown in thousandths).
    fn end_after_changes(changes: &[(u64, u32)]) -> u64 {
        let mut server = Server::new();
        let mut end = server.start_job(Time::ZERO, 10_000);
        for &(at, permille) in changes {
            assert!(at < end.0, "the job ends before the change at {at}");
            server.pause(Time(at));
            server.set_slowdown(permille);
            end = server.resume(Time(at));
        }
        end.0
    }

    #[test]
    fn the_rest_of_a_job_runs_at_the_new_speed() {
        assert_eq!(end_after_changes(&[]), 10_000);
        assert_eq!(end_after_changes(&[(0, 2_500)]), 25_000);
        assert_eq!(end_after_changes(&[(4_000, 3_000)]), 4_000 + 3 * 6_000);
        assert_eq!(end_after_changes(&[(4_000, 3_000), (7_000, 1_000)]), 7_000 + 5_000, "3,000 slow ns equal 1,000 normal ns");
        assert_eq!(end_after_changes(&[(4_000, 500)]), 7_000);
        assert_eq!(end_after_changes(&[(0, 1_000_000_000), (5_000_000, 1_000)]), 5_000_000 + 9_995);
        assert_eq!(end_after_changes(&[(5_000, 0)]), 5_000);
    }

    #[test]
    fn interruptions_do_not_move_the_end() {
        for permille in [1, 7, 999, 1_000, 1_001, 123_457, 1_000_000_000] {
            let mut server = Server::new();
            server.set_slowdown(permille);
            let end = server.start_job(Time::ZERO, 10_007);
            let end_with_interruptions = (1..100).fold(end, |end, part| {
                server.pause(Time(end.0 * part / 100));
                server.resume(Time(end.0 * part / 100))
            });
            assert_eq!(end_with_interruptions, end, "at a factor of {permille} thousandths");
        }
    }

    #[test]
    fn endless_jobs_do_not_overflow() {
        let mut server = Server::new();
        server.set_slowdown(u32::MAX);
        assert_eq!(server.start_job(Time(5), u64::MAX), Time::NEVER);
        server.pause(Time(1_000));
        assert_eq!(server.resume(Time(1_000)), Time::NEVER);
    }
}
