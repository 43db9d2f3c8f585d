//! Probabilities as integers, so that a random decision is a single comparison and the same on every platform.

use std::fmt;

/// A probability as a threshold out of 2^64. 0 and 1 are exact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Probability {
    /// The event happens for draws below the threshold. `u64::MAX` stands for 2^64 (probability 1); no `f64` lies in between.
    threshold: u64,
}

impl Probability {
    pub const fn never() -> Probability {
        Probability { threshold: 0 }
    }

    pub const fn always() -> Probability {
        Probability { threshold: u64::MAX }
    }

    /// Rounds down to a multiple of 2^-64, but never from a positive value to 0.
    ///
    /// # Errors
    /// If the value is not between 0 and 1.
    pub fn from_f64(value: f64) -> Result<Probability, InvalidProbability> {
        if !(0.0..=1.0).contains(&value) {
            return Err(InvalidProbability { value });
        }
        if value == 0.0 {
            return Ok(Probability::never());
        }
        // Exact except for bits below 2^-64. For 1.0 the conversion saturates, which gives `always`.
        let threshold = (value * TWO_POW_64) as u64;
        Ok(Probability { threshold: threshold.max(1) })
    }

    pub fn to_f64(self) -> f64 {
        self.threshold as f64 / TWO_POW_64
    }

    /// Whether the probability is 0, so that callers can skip the draw.
    pub const fn is_never(self) -> bool {
        self.threshold == 0
    }

    pub const fn is_always(self) -> bool {
        self.threshold == u64::MAX
    }

    /// The probability in fixed point, that is, multiplied by 2^64.
    pub const fn of_two_pow_64(self) -> u128 {
        if self.is_always() { 1 << 64 } else { self.threshold as u128 }
    }

    /// 1 − (1 − p)^trials, by repeated squaring in fixed point.
    pub(crate) fn at_least_once_in(self, mut trials: u64) -> Probability {
        if self.is_never() {
            return self;
        }
        let (mut factor, mut never) = ((1 << 64) - self.of_two_pow_64(), 1_u128 << 64);
        while trials > 0 {
            if trials & 1 == 1 {
                never = (never * factor) >> 64;
            }
            factor = (factor * factor) >> 64;
            trials >>= 1;
        }
        Probability { threshold: u64::try_from((1 << 64) - never).unwrap_or(u64::MAX) }
    }

    /// Whether an event with this probability happens, given 64 random bits. Monotonic: for a fixed draw, an event that happens
    /// at one probability also happens at every higher probability.
    #[inline]
    pub const fn happens(self, draw: u64) -> bool {
        draw < self.threshold || self.is_always()
    }
}

/// 2^64: one more than the greatest draw.
pub(crate) const TWO_POW_64: f64 = 18_446_744_073_709_551_616.0;

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct InvalidProbability {
    pub value: f64,
}

impl fmt::Display for InvalidProbability {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "a probability must be between 0 and 1, not {}", self.value)
    }
}

impl std::error::Error for InvalidProbability {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_and_one_are_exact() {
        for draw in [0, 1, 1 << 63, u64::MAX - 1, u64::MAX] {
            assert!(!Probability::never().happens(draw));
            assert!(Probability::always().happens(draw));
        }
        assert_eq!(Probability::from_f64(0.0), Ok(Probability::never()));
        assert_eq!(Probability::from_f64(-0.0), Ok(Probability::never()));
        assert_eq!(Probability::from_f64(1.0), Ok(Probability::always()));
        assert!(Probability::never().is_never() && Probability::always().is_always());
        assert_eq!(Probability::default(), Probability::never());
        let fixed_point = [0.0, 0.25, 1.0].map(|value| Probability::from_f64(value).unwrap().of_two_pow_64());
        assert_eq!(fixed_point, [0, 1 << 62, 1 << 64]);
    }

    #[test]
    fn values_close_to_zero_or_one_are_not_rounded_to_them() {
        let almost_one = Probability::from_f64(1.0 - f64::EPSILON / 2.0).unwrap();
        assert!(almost_one.happens(u64::MAX - 2_048) && !almost_one.happens(u64::MAX - 2_047));
        let almost_zero = Probability::from_f64(f64::MIN_POSITIVE).unwrap();
        assert!(almost_zero.happens(0) && !almost_zero.happens(1) && !almost_zero.is_never());
    }

    #[test]
    fn floats_survive_a_round_trip() {
        for value in [0.0, 0.25, 0.5, 0.1, 0.01, 1e-9, 0.999, 1.0] {
            let probability = Probability::from_f64(value).unwrap();
            // Rounded down to a multiple of 2^-64.
            assert!((probability.to_f64() - value).abs() <= 1.0 / TWO_POW_64, "{value}");
        }
        let quarter = Probability::from_f64(0.25).unwrap();
        assert!(quarter.happens((1 << 62) - 1) && !quarter.happens(1 << 62));
    }

    #[test]
    fn invalid_probabilities_are_rejected() {
        for value in [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, -f64::MIN_POSITIVE, 1.0 + f64::EPSILON, 5.0] {
            let error = Probability::from_f64(value).unwrap_err();
            assert!(error.to_string().contains("must be between 0 and 1"), "{error}");
        }
    }
}
