//! Simulated time, in nanoseconds since the start of the run. It is unrelated to the calendar and to the machine's clock.

#![warn(missing_docs)]

use std::fmt;
use std::ops::{Add, AddAssign, Sub};

/// A duration in nanoseconds; at most 584 years.
pub type Nanos = u64;

/// One microsecond in [`Nanos`].
pub const MICROSECOND: Nanos = 1_000;
/// One millisecond in [`Nanos`].
pub const MILLISECOND: Nanos = 1_000_000;
/// One second in [`Nanos`].
pub const SECOND: Nanos = 1_000_000_000;

/// An instant of the simulator's own ("true") time, in nanoseconds since the start. Nodes can read only their own clocks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Time(pub u64);

impl Time {
    /// The start of the run.
    pub const ZERO: Time = Time(0);
    /// Later than every event of a run.
    pub const NEVER: Time = Time(u64::MAX);

    /// The duration from `earlier` to `self`; 0 if `earlier` is later.
    pub fn since(self, earlier: Time) -> Nanos {
        self.0.saturating_sub(earlier.0)
    }

    /// The instant in seconds. For reports only.
    pub fn seconds(self) -> f64 {
        seconds(self.0)
    }
}

/// A duration in seconds. For reports only.
pub fn seconds(nanos: Nanos) -> f64 {
    nanos as f64 / SECOND as f64
}

impl Add<Nanos> for Time {
    type Output = Time;

    /// Saturates at [`Time::NEVER`].
    fn add(self, duration: Nanos) -> Time {
        Time(self.0.saturating_add(duration))
    }
}

impl AddAssign<Nanos> for Time {
    fn add_assign(&mut self, duration: Nanos) {
        *self = *self + duration;
    }
}

impl Sub for Time {
    type Output = Nanos;

    fn sub(self, earlier: Time) -> Nanos {
        self.0 - earlier.0
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        format_duration(self.0).fmt(f)
    }
}

/// Formats a duration exactly, in the largest unit that fits: `1.5s`, `250ms`, `17ns`.
pub fn format_duration(nanos: Nanos) -> String {
    let (unit, name) = match nanos {
        0 => return "0s".to_string(),
        SECOND.. => (SECOND, "s"),
        MILLISECOND.. => (MILLISECOND, "ms"),
        MICROSECOND.. => (MICROSECOND, "us"),
        _ => (1, "ns"),
    };
    let (whole, remainder) = (nanos / unit, nanos % unit);
    if remainder == 0 {
        return format!("{whole}{name}");
    }
    let digits = (unit.ilog10()) as usize;
    let fraction = format!("{remainder:0digits$}");
    format!("{whole}.{}{name}", fraction.trim_end_matches('0'))
}

/// Like [`format_duration`], with a minus sign if the duration is negative.
pub fn format_signed_duration(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    format!("{sign}{}", format_duration(nanos.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_formatted_in_their_largest_unit() {
        for (nanos, text) in [
            (0, "0s"),
            (17, "17ns"),
            (1_500, "1.5us"),
            (250 * MILLISECOND, "250ms"),
            (1_000_000_001, "1.000000001s"),
            (90 * SECOND, "90s"),
        ] {
            assert_eq!(format_duration(nanos), text);
        }
    }

    #[test]
    fn time_arithmetic_saturates() {
        assert_eq!(Time(u64::MAX - 1) + 5, Time::NEVER);
        assert_eq!(Time(3).since(Time(5)), 0);
    }
}
