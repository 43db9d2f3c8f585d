//! The clocks of the nodes. Each node has a wall clock (with offset, drift and jumps) for timestamps, and a monotonic clock (with
//! drift only) for timers and leases. Both are functions of *true time*, the simulator's own time, which nodes cannot read. Drift
//! is in parts per billion (ppb). Integer arithmetic makes all readings exact.

use crate::base::random::Draw;
use crate::base::time::{Nanos, Time};
use crate::config::setup::Wander;

/// The maximum drift in either direction. It is below 100 %, so that every clock advances.
pub const DRIFT_PPB_MAX: i64 = 900_000_000;

/// The maximum amplitude of wander (a periodic change of the drift). Even with maximum drift too, a clock still advances.
pub const WANDER_PPB_MAX: i64 = 90_000_000;

/// A period of wander is approximated by this many steps of constant drift.
pub const WANDER_STEPS: u64 = 64;

/// The two clocks of a node. Between two changes of the drift, both are linear functions of true time, apart from wander.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Clock {
    /// The true time at which the drift last changed.
    drift_changed_at: Time,
    /// The wall clock's reading at that time, plus all jumps since.
    wall_ns: i64,
    /// The monotonic clock's reading at that time.
    elapsed_ns: u64,
    drift_ppb: i64,
    wander: Option<WanderWave>,
}

/// A periodic change of the drift: a sine approximated by a step function, so that integer arithmetic suffices.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct WanderWave {
    amplitude_ppb: i64,
    step_ns: u64,
    /// The index of the step at true time 0.
    phase: u8,
}

impl Clock {
    /// A clock that shows true time.
    pub const TRUE: Clock = Clock { drift_changed_at: Time::ZERO, wall_ns: 0, elapsed_ns: 0, drift_ppb: 0, wander: None };

    /// A clock that starts `offset_ns` ahead of true time and gains `drift_ppb` ns per true second.
    pub fn new(offset_ns: i64, drift_ppb: i64) -> Clock {
        assert!(drift_ppb.abs() <= DRIFT_PPB_MAX, "a drift of {drift_ppb} ppb exceeds the maximum of {DRIFT_PPB_MAX}");
        Clock { drift_changed_at: Time::ZERO, wall_ns: offset_ns, elapsed_ns: 0, drift_ppb, wander: None }
    }

    /// Adds wander. `draw`, a uniform 64-bit number, determines the phase.
    pub(crate) fn with_wander(self, wander: &Wander, draw: u64) -> Clock {
        let Wander { amplitude_ppb, period } = *wander;
        assert!(
            (0..=WANDER_PPB_MAX).contains(&amplitude_ppb),
            "the wander amplitude must be between 0 and {WANDER_PPB_MAX} ppb, but is {amplitude_ppb}"
        );
        assert!(period >= WANDER_STEPS, "a period of {period} ns is too short for {WANDER_STEPS} steps");
        let phase = Draw(draw).below(WANDER_STEPS) as u8;
        Clock { wander: Some(WanderWave { amplitude_ppb, step_ns: period / WANDER_STEPS, phase }), ..self }
    }

    /// The wall clock's reading at true time `now`, in ns since the start of the run.
    pub fn wall(&self, now: Time) -> i64 {
        self.wall_ns.saturating_add_unsigned(self.advance_since_drift_change(now))
    }

    /// The monotonic clock's reading at true time `now`, in ns.
    pub fn elapsed(&self, now: Time) -> u64 {
        self.elapsed_ns.saturating_add(self.advance_since_drift_change(now))
    }

    /// The first true instant at which the monotonic clock has advanced by at least `delay` since `now`.
    pub fn deadline_after(&self, now: Time, delay: Nanos) -> Time {
        if let Some(wave) = &self.wander {
            return self.search_deadline(now, delay, wave);
        }
        if self.drift_ppb == 0 {
            return now + delay;
        }
        // advance(t) = floor(rate * (t - drift_changed_at)), so the first t with advance(t) >= target is ceil(target / rate).
        let target = u128::from(self.advance_since_drift_change(now)) + u128::from(delay);
        let rate = ns_per_second(self.drift_ppb);
        let true_duration = match small_product(target, self.drift_ppb) {
            Some(product) => target.wrapping_add_signed(-i128::from(product.div_euclid(rate as i64))),
            None => (target * BILLION).div_ceil(rate),
        };
        // For a delay of zero, rounding may give an instant before `now`.
        (self.drift_changed_at + u64::try_from(true_duration).unwrap_or(u64::MAX)).max(now)
    }

    /// Moves the wall clock by `by_ns`. The monotonic clock is unaffected.
    pub fn jump(&mut self, by_ns: i64) {
        self.wall_ns = self.wall_ns.saturating_add(by_ns);
    }

    /// Changes the drift from `now` on. The readings do not jump.
    pub fn set_drift(&mut self, now: Time, drift_ppb: i64) {
        assert!(drift_ppb.abs() <= DRIFT_PPB_MAX, "a drift of {drift_ppb} ppb exceeds the maximum of {DRIFT_PPB_MAX}");
        *self = Clock {
            drift_changed_at: now,
            wall_ns: self.wall(now),
            elapsed_ns: self.elapsed(now),
            drift_ppb,
            wander: self.wander,
        };
    }

    /// [`Clock::deadline_after`] for a clock with wander. Uses binary search, because the clock is monotonic but not linear.
    fn search_deadline(&self, now: Time, delay: Nanos, wave: &WanderWave) -> Time {
        let target = u128::from(self.advance_since_drift_change(now)) + u128::from(delay);
        let slowest_rate = ns_per_second(self.drift_ppb - wave.amplitude_ppb);
        let duration_max = ((u128::from(delay) + 1) * BILLION).div_ceil(slowest_rate) + 1;
        let (mut low, mut high) = (now.0, now.0.saturating_add(u64::try_from(duration_max).unwrap_or(u64::MAX)));
        while low < high {
            let middle = low + (high - low) / 2;
            let has_passed = u128::from(self.advance_since_drift_change(Time(middle))) >= target;
            (low, high) = if has_passed { (low, middle) } else { (middle + 1, high) };
        }
        Time(low)
    }

    /// How far both clocks have advanced since the drift last changed, in ns.
    #[inline]
    fn advance_since_drift_change(&self, now: Time) -> u64 {
        let true_duration = now.since(self.drift_changed_at);
        if let Some(wave) = &self.wander {
            // The products are in ns * ppb * 2^30. They stay below 2^126 even for `u64::MAX` ns at the maximum rate.
            let rate = ns_per_second(self.drift_ppb) << SINE_BITS;
            let wander_gain = wave.gain_until(now) - wave.gain_until(self.drift_changed_at);
            let advance = (u128::from(true_duration) * rate).saturating_add_signed(wander_gain) / (BILLION << SINE_BITS);
            return u64::try_from(advance).unwrap_or(u64::MAX);
        }
        if self.drift_ppb == 0 {
            return true_duration;
        }
        if let Some(product) = small_product(true_duration.into(), self.drift_ppb) {
            return true_duration.saturating_add_signed(product.div_euclid(BILLION as i64));
        }
        let rate = ns_per_second(self.drift_ppb);
        u64::try_from(u128::from(true_duration) * rate / BILLION).unwrap_or(u64::MAX)
    }
}

impl WanderWave {
    /// The time that the clock has gained through wander since true time 0, in ns scaled by 10^9 * 2^30.
    fn gain_until(&self, time: Time) -> i128 {
        let (step, ns_in_step) = (time.0 / self.step_ns, time.0 % self.step_ns);
        let first_step = usize::from(self.phase);
        let last_step = (step % WANDER_STEPS) as usize + first_step;
        // A complete period sums to 0, so only the last, partial period contributes.
        let sum_of_complete_steps = SINE_SUMS[last_step % SINE.len()] - SINE_SUMS[first_step];
        let last_value = SINE[last_step % SINE.len()];
        i128::from(self.amplitude_ppb)
            * (i128::from(sum_of_complete_steps) * i128::from(self.step_ns) + i128::from(last_value) * i128::from(ns_in_step))
    }
}

const BILLION: u128 = 1_000_000_000;

/// The speed of a clock with this drift, in ns per true second.
fn ns_per_second(drift_ppb: i64) -> u128 {
    BILLION.wrapping_add_signed(i128::from(drift_ppb))
}

/// `duration * drift_ppb` if it certainly fits 64 bits, as it does for 19 hours at 100 ppm. That spares a slow 128-bit division.
#[inline]
fn small_product(duration: u128, drift_ppb: i64) -> Option<i64> {
    let duration = u64::try_from(duration).ok()?;
    (duration.leading_zeros() + drift_ppb.unsigned_abs().leading_zeros() > u64::BITS).then(|| duration as i64 * drift_ppb)
}

/// `SINE` is in fixed point, with this many fractional bits.
const SINE_BITS: u32 = 30;
/// One period of a sine, sampled at the middle of each step.
#[rustfmt::skip]
const SINE: [i64; WANDER_STEPS as usize] = [
    52_686_014, 157_550_647, 260_897_982, 361_732_726, 459_083_786, 552_013_618, 639_627_258, 721_080_937,
    795_590_213, 862_437_520, 920_979_082, 970_651_112, 1_010_975_242, 1_041_563_127, 1_062_120_190, 1_072_448_455,
    1_072_448_455, 1_062_120_190, 1_041_563_127, 1_010_975_242, 970_651_112, 920_979_082, 862_437_520, 795_590_213,
    721_080_937, 639_627_258, 552_013_618, 459_083_786, 361_732_726, 260_897_982, 157_550_647, 52_686_014,
    -52_686_014, -157_550_647, -260_897_982, -361_732_726, -459_083_786, -552_013_618, -639_627_258, -721_080_937,
    -795_590_213, -862_437_520, -920_979_082, -970_651_112, -1_010_975_242, -1_041_563_127, -1_062_120_190, -1_072_448_455,
    -1_072_448_455, -1_062_120_190, -1_041_563_127, -1_010_975_242, -970_651_112, -920_979_082, -862_437_520, -795_590_213,
    -721_080_937, -639_627_258, -552_013_618, -459_083_786, -361_732_726, -260_897_982, -157_550_647, -52_686_014,
];
/// The exclusive prefix sums of `SINE`.
const SINE_SUMS: [i64; SINE.len()] = {
    let mut sums = [0; SINE.len()];
    let mut step = 1;
    while step < SINE.len() {
        sums[step] = sums[step - 1] + SINE[step - 1];
        step += 1;
    }
    sums
};

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::SECOND;

    #[test]
    fn offset_drift_and_jumps_are_exact() {
        let mut clock = Clock::new(-50, 20_000);
        assert_eq!(clock.wall(Time(SECOND)), 1_000_000_000 + 20_000 - 50);
        assert_eq!(clock.elapsed(Time(SECOND)), 1_000_000_000 + 20_000);
        clock.jump(1_000);
        assert_eq!(clock.wall(Time(SECOND)), 1_000_000_000 + 20_000 + 950);
        assert_eq!(clock.elapsed(Time(SECOND)), 1_000_000_000 + 20_000, "the monotonic clock does not jump");
        clock.set_drift(Time(SECOND), -100_000_000);
        assert_eq!(clock.elapsed(Time(2 * SECOND)), 1_000_020_000 + 900_000_000);
    }

    #[test]
    fn short_and_long_durations_follow_the_same_formula() {
        for drift_ppb in [-DRIFT_PPB_MAX, -20_001, -1, 1, 100_003, DRIFT_PPB_MAX] {
            for duration in (0..60).flat_map(|bit| [(1 << bit) - 1, 1 << bit, (1 << bit) + 12_345]) {
                let (clock, rate) = (Clock::new(0, drift_ppb), ns_per_second(drift_ppb));
                assert_eq!(u128::from(clock.elapsed(Time(duration))), u128::from(duration) * rate / BILLION);
                let deadline = clock.deadline_after(Time::ZERO, duration);
                assert_eq!(u128::from(deadline.0), (u128::from(duration) * BILLION).div_ceil(rate), "{drift_ppb} ppb");
            }
        }
    }

    #[test]
    fn wander_follows_the_integral_of_a_sine() {
        let wander = Wander { amplitude_ppb: 50_000, period: 64 * SECOND };
        let clock = Clock::new(0, 0).with_wander(&wander, 0);
        // After a quarter period, the gain is about amplitude * period / 2π. After half a period, it is twice as much.
        let gain_after = |seconds: u64| clock.elapsed(Time(seconds * SECOND)) as i64 - (seconds * SECOND) as i64;
        let expected_gain = 50_000.0 * 64.0 / std::f64::consts::TAU;
        assert!((gain_after(16) as f64 / expected_gain - 1.0).abs() < 1e-3, "got {}, expected {expected_gain}", gain_after(16));
        assert!((gain_after(32) as f64 / (2.0 * expected_gain) - 1.0).abs() < 1e-3);
        assert_eq!((gain_after(64), gain_after(640)), (0, 0), "a whole period adds nothing");
        let readings: crate::base::collections::ChunkSet<_> =
            (0..1_000).map(|n| Clock::new(0, 0).with_wander(&wander, n << 54).elapsed(Time(10 * SECOND))).collect();
        assert!(readings.len() > 20, "different draws must give different phases");
    }

    #[test]
    fn a_deadline_is_the_first_instant_at_which_the_delay_has_passed() {
        let wander = Wander { amplitude_ppb: WANDER_PPB_MAX, period: 6_400 };
        for drift_ppb in [-DRIFT_PPB_MAX, -333_333_333, -1, 0, 1, 7, 20_000, 333_333_333, DRIFT_PPB_MAX] {
            let steady = Clock::new(7, drift_ppb);
            for mut clock in [steady, steady.with_wander(&wander, 1 << 60)] {
                clock.set_drift(Time(1_234), drift_ppb);
                for (now, delay) in [1_234, 2_001, 987_654_321, u64::MAX / 4]
                    .into_iter()
                    .flat_map(|now| [0, 1, 99, 10_003, SECOND].map(|delay| (now, delay)))
                {
                    let due = clock.deadline_after(Time(now), delay);
                    let elapsed_until = |at: u64| clock.elapsed(Time(at)) - clock.elapsed(Time(now));
                    assert!(due >= Time(now) && elapsed_until(due.0) >= delay, "{clock:?}: {delay} ns after {now}");
                    assert!(due == Time(now) || elapsed_until(due.0 - 1) < delay, "{clock:?}: {delay} ns after {now}");
                }
            }
        }
    }
}
