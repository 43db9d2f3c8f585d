//! The clocks that measure leases. Nodes report their clock readings, so that checks can compare each clock with true
//! (simulated) time.

use super::node::Ctx;
use quorate::prelude::*;
use quorate_engine::time::format_duration;
use std::ops::Range;

pub(super) const MILLION: u64 = 1_000_000;
/// Clock readings are whole nanoseconds, so the difference of two readings may be off by this much.
const ROUNDING_ERROR_NS: i128 = 4;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Choice)]
pub enum Clock {
    /// The elapsed (monotonic) clock, which may drift but never jumps.
    Elapsed,
    /// The wall clock, as in Redis. A forward jump ends leases early.
    Wall,
}

impl Clock {
    /// Returns the current reading in nanoseconds.
    pub(super) fn read(self, ctx: &mut Ctx<'_>) -> i64 {
        match self {
            Clock::Elapsed => ctx.monotonic_clock().cast_signed(),
            Clock::Wall => ctx.wall_clock(),
        }
    }
}

/// The readings of all clocks in a run, as (true time, reading) in chronological order.
#[derive(Default)]
pub(super) struct ClockReadings {
    by_clock: ChunkMap<(NodeId, Clock), Vec<(Time, i64)>>,
}

impl ClockReadings {
    pub(super) fn record(&mut self, node: NodeId, clock: Clock, time: Time, reading: i64) {
        self.by_clock.entry((node, clock)).or_default().push((time, reading));
    }

    fn readings_of(&self, node: NodeId, clock: Clock) -> &[(Time, i64)] {
        self.by_clock.get(&(node, clock)).map_or(&[], Vec::as_slice)
    }

    /// The true time at which a node's monotonic clock showed `target`, interpolated between two recorded readings. After
    /// the last reading, returns the earliest such time for a clock that runs fast by at most `drift_ppm_max`.
    pub(super) fn to_true_time(&self, node: NodeId, target: i64, drift_ppm_max: impl FnOnce() -> u64) -> Time {
        let readings = self.readings_of(node, Clock::Elapsed);
        let (earlier, later) = readings.split_at(readings.partition_point(|(_, reading)| *reading < target));
        match (earlier.last(), later.first()) {
            (Some(&(from, from_reading)), Some(&(to, to_reading))) => {
                let offset =
                    i128::from(to.0 - from.0) * i128::from(target - from_reading) / i128::from(to_reading - from_reading);
                Time(from.0 + offset as u64)
            }
            (Some(&(from, from_reading)), None) => {
                let offset =
                    u128::from(target.abs_diff(from_reading)) * u128::from(MILLION) / u128::from(MILLION + drift_ppm_max());
                from + offset as Nanos
            }
            (None, Some(&(time, _))) => time,
            (None, None) => Time::ZERO,
        }
    }

    /// Finds the first interval in which a server's clock was too fast, and so may have ended a lease early. Returns the end of
    /// the interval and a description. No lease expires inside an interval, because each expiry records a reading.
    pub(super) fn find_fast_interval(&self, server: NodeId, clock: Clock, drift_ppm: u64) -> Option<(Time, String)> {
        let interval =
            intervals(self.readings_of(server, clock)).find(|interval| interval.gain_ns() > interval.tolerance_ns(drift_ppm))?;
        Some((interval.to, interval.describe(server)))
    }

    /// Finds the first interval within `lease_period` in which a holder's clock was too slow, so that the holder may overrun
    /// its lease. Returns the start of the interval and a description, because a violation may precede the holder's next reading.
    pub(super) fn find_slow_interval(&self, holder: NodeId, lease_period: Range<Time>, drift_ppm: u64) -> Option<(Time, String)> {
        let readings = self.readings_of(holder, Clock::Elapsed);
        let interval = intervals(&readings[readings.partition_point(|(time, _)| *time < lease_period.start)..])
            .take_while(|interval| interval.from < lease_period.end)
            .find(|interval| -interval.gain_ns() > interval.tolerance_ns(drift_ppm))?;
        Some((interval.from, interval.describe(holder)))
    }
}

/// The time between two consecutive readings of a clock.
struct Interval {
    from: Time,
    to: Time,
    /// The length of the interval according to the clock.
    measured_ns: i64,
}

fn intervals(readings: &[(Time, i64)]) -> impl Iterator<Item = Interval> {
    readings.windows(2).map(|pair| Interval { from: pair[0].0, to: pair[1].0, measured_ns: pair[1].1 - pair[0].1 })
}

impl Interval {
    /// How far the clock ran ahead of true time in this interval. Negative for a slow clock.
    fn gain_ns(&self) -> i128 {
        i128::from(self.measured_ns) - i128::from(self.to - self.from)
    }

    /// The largest gain or loss that the drift bound allows in this interval.
    fn tolerance_ns(&self, drift_ppm: u64) -> i128 {
        i128::from(self.to - self.from) * i128::from(drift_ppm) / i128::from(MILLION) + ROUNDING_ERROR_NS
    }

    fn describe(&self, node: NodeId) -> String {
        let (measured, true_duration) = (format_duration(self.measured_ns.unsigned_abs()), format_duration(self.to - self.from));
        format!("the clock of {node} advanced by {measured} in {true_duration}, which exceeds drift-ppm")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    fn readings(pairs: &[(u64, i64)]) -> ClockReadings {
        let mut readings = ClockReadings::default();
        pairs.iter().for_each(|&(time, reading)| readings.record(NODE, Clock::Elapsed, Time(time), reading));
        readings
    }

    #[test]
    fn true_time_is_interpolated_between_readings_and_extrapolated_at_the_fastest_rate() {
        let half_speed = readings(&[(1_000, 100), (3_000, 1_100)]);
        for (target, expected) in [(50, 1_000), (100, 1_000), (600, 2_000), (1_100, 3_000), (6_100, 7_000)] {
            assert_eq!(half_speed.to_true_time(NODE, target, || 250_000), Time(expected), "reading {target}");
        }
    }

    #[test]
    fn only_fast_servers_and_slow_holders_violate_the_drift_bound() {
        let within_bound = [(2_010_000, false, false), (1_990_000, false, false)];
        let beyond_bound = [(2_010_100, true, false), (1_989_900, false, true), (0, false, true)];
        for (last_reading, is_fast, is_slow) in within_bound.into_iter().chain(beyond_bound) {
            let readings = readings(&[(0, 0), (1_000_000, 1_000_000), (2_000_000, last_reading)]);
            let too_fast = readings.find_fast_interval(NODE, Clock::Elapsed, 10_000).map(|(time, _)| time);
            assert_eq!(too_fast, is_fast.then_some(Time(2_000_000)), "last reading {last_reading}");
            let too_slow = |end| readings.find_slow_interval(NODE, Time::ZERO..Time(end), 10_000).map(|(time, _)| time);
            assert_eq!(too_slow(1_500_000), is_slow.then_some(Time(1_000_000)), "last reading {last_reading}");
            assert_eq!(too_slow(1_000_000), None, "last reading {last_reading}, after the lease");
        }
    }
}
