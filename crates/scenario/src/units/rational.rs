//! Exact fractions of 128-bit integers. Operations return `None` on overflow.

use std::fmt;

/// A reduced fraction. The denominator is always positive. The numerator carries the sign and is never `i128::MIN`, so negation
/// cannot overflow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rational {
    numerator: i128,
    denominator: i128,
}

impl Rational {
    pub const ZERO: Rational = Rational { numerator: 0, denominator: 1 };

    /// Reduces the fraction. Returns `None` if the denominator is 0 or either argument is `i128::MIN`.
    pub fn new(numerator: i128, denominator: i128) -> Option<Rational> {
        if denominator == 0 || numerator == i128::MIN || denominator == i128::MIN {
            return None;
        }
        let divisor = greatest_common_divisor(numerator, denominator);
        let sign = denominator.signum();
        Some(Rational { numerator: numerator / divisor * sign, denominator: denominator / divisor * sign })
    }

    /// Returns `None` only for `i128::MIN`.
    pub fn from_integer(number: i128) -> Option<Rational> {
        Rational::new(number, 1)
    }

    /// Returns `None` if the fraction is not an integer.
    pub fn to_integer(self) -> Option<i128> {
        (self.denominator == 1).then_some(self.numerator)
    }

    pub fn numerator(self) -> i128 {
        self.numerator
    }

    pub fn denominator(self) -> i128 {
        self.denominator
    }

    pub(crate) fn ceil(self) -> Rational {
        self.negated().floor().negated()
    }

    /// Converts to the nearest float if the decimal expansion is finite, and to an approximation otherwise.
    pub fn to_f64(self) -> f64 {
        match self.to_decimal_string(DECIMAL_PLACES_MAX) {
            Some(text) => text.parse().unwrap_or(f64::NAN),
            None => self.numerator as f64 / self.denominator as f64,
        }
    }

    pub fn checked_add(self, other: Rational) -> Option<Rational> {
        // The least common denominator keeps intermediate results small.
        let divisor = greatest_common_divisor(self.denominator, other.denominator);
        let (own_factor, other_factor) = (other.denominator / divisor, self.denominator / divisor);
        let sum = self.numerator.checked_mul(own_factor)?.checked_add(other.numerator.checked_mul(other_factor)?)?;
        Rational::new(sum, self.denominator.checked_mul(own_factor)?)
    }

    pub fn checked_sub(self, other: Rational) -> Option<Rational> {
        self.checked_add(other.negated())
    }

    pub fn negated(self) -> Rational {
        Rational { numerator: -self.numerator, ..self }
    }

    pub fn checked_mul(self, other: Rational) -> Option<Rational> {
        // Cross-reduce first, so that the multiplication overflows only if the reduced result does not fit.
        let left = Rational::new(self.numerator, other.denominator)?;
        let right = Rational::new(other.numerator, self.denominator)?;
        Rational::new(left.numerator.checked_mul(right.numerator)?, left.denominator.checked_mul(right.denominator)?)
    }

    /// Returns `None` on overflow or division by zero.
    pub fn checked_div(self, other: Rational) -> Option<Rational> {
        self.checked_mul(Rational::new(other.denominator, other.numerator)?)
    }

    pub fn is_zero(self) -> bool {
        self.numerator == 0
    }

    pub fn is_negative(self) -> bool {
        self.numerator < 0
    }

    /// Formats the exact decimal expansion by long division. Returns `None` on overflow, or if the expansion needs more than
    /// `places_max` decimal places.
    pub fn to_decimal_string(self, places_max: usize) -> Option<String> {
        let sign = if self.is_negative() { "-" } else { "" };
        let denominator = self.denominator.unsigned_abs();
        let numerator = self.numerator.unsigned_abs();
        let mut text = format!("{sign}{}", numerator / denominator);
        let mut remainder = numerator % denominator;
        for places in 0..=places_max {
            if remainder == 0 {
                return Some(text);
            }
            if places == 0 {
                text.push('.');
            }
            remainder = remainder.checked_mul(10)?;
            text.push(char::from(b'0' + (remainder / denominator) as u8));
            remainder %= denominator;
        }
        None
    }

    /// Rounds towards minus infinity.
    pub fn floor(self) -> Rational {
        Rational { numerator: self.numerator.div_euclid(self.denominator), denominator: 1 }
    }
}

/// With a 128-bit denominator, a finite decimal expansion has at most this many places.
const DECIMAL_PLACES_MAX: usize = 128;

/// Maximum number of decimal places in error messages.
const DECIMAL_PLACES_SHOWN_MAX: usize = 9;

impl fmt::Display for Rational {
    /// Formats the value for error messages, approximating long decimal expansions.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.to_decimal_string(DECIMAL_PLACES_SHOWN_MAX) {
            Some(text) => f.write_str(&text),
            None => write!(f, "about {:.6}", self.to_f64()),
        }
    }
}

/// Uses Euclid's algorithm. At least one argument must be nonzero.
fn greatest_common_divisor(a: i128, b: i128) -> i128 {
    let (mut a, mut b) = (a.unsigned_abs(), b.unsigned_abs());
    while b != 0 {
        (a, b) = (b, a % b);
    }
    // Neither number is `i128::MIN`, so the result is below 2^127.
    a.max(1) as i128
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fraction(numerator: i128, denominator: i128) -> Rational {
        Rational::new(numerator, denominator).unwrap()
    }

    #[test]
    fn small_fractions_agree_with_cross_multiplication() {
        let fractions =
            || (-6..=6).flat_map(|numerator| [-4, -3, -2, -1, 1, 2, 3, 4].map(|denominator| (numerator, denominator)));
        for (a, b) in fractions() {
            let left = fraction(a, b);
            assert!(left.floor().to_integer().unwrap() * b.abs() <= a * b.signum(), "{a}/{b}");
            assert!(left.ceil().to_integer().unwrap() * b.abs() >= a * b.signum(), "{a}/{b}");
            assert_eq!(left.to_f64(), a as f64 / b as f64);
            for (c, d) in fractions() {
                let right = fraction(c, d);
                assert_eq!(left.checked_add(right), Rational::new(a * d + c * b, b * d));
                assert_eq!(left.checked_sub(right), Rational::new(a * d - c * b, b * d));
                assert_eq!(left.checked_mul(right), Rational::new(a * c, b * d));
                assert_eq!(left.checked_div(right), Rational::new(a * d, b * c));
            }
        }
    }

    #[test]
    fn overflow_gives_none() {
        let huge = fraction(i128::MAX, 1);
        let tiny = fraction(1, i128::MAX);
        assert_eq!((Rational::new(1, 0), Rational::new(i128::MIN, 1), Rational::new(1, i128::MIN)), (None, None, None));
        assert_eq!((huge.checked_add(huge), huge.checked_mul(huge), huge.checked_div(tiny)), (None, None, None));
        assert_eq!((huge.checked_add(tiny), tiny.checked_div(huge), huge.checked_div(Rational::ZERO)), (None, None, None));
        assert_eq!(huge.checked_mul(tiny), Rational::from_integer(1));
        assert_eq!(huge.checked_sub(huge), Some(Rational::ZERO));
        assert_eq!((tiny.floor(), tiny.negated().floor().to_integer()), (Rational::ZERO, Some(-1)));
        assert!(huge.to_f64() > 1e38 && tiny.to_f64() < 1e-38);
    }

    #[test]
    fn long_decimals_are_shown_approximately() {
        for (numerator, denominator, shown) in
            [(9, 2, "4.5"), (-1, 4, "-0.25"), (13, 1, "13"), (1, 3, "about 0.333333"), (0, 5, "0")]
        {
            assert_eq!(fraction(numerator, denominator).to_string(), shown);
        }
        assert_eq!(fraction(1, 10).to_f64(), 0.1);
        assert_eq!(fraction(12_345_678_901_234_567, 100_000_000_000_000_000).to_f64(), 0.12345678901234567);
    }
}
