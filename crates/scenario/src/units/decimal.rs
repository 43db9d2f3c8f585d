//! Parses decimal numbers without exponents exactly, avoiding floating-point rounding.

use super::Rational;

/// The number `digits / 10^places`.
pub(super) struct Decimal {
    digits: i128,
    places: u32,
}

/// Why [`Decimal::multiply`] failed.
pub(super) enum ScaleError {
    /// The result is not a whole number.
    NotWhole,
    Overflow,
}

impl Decimal {
    /// Parses a number such as `-12.5`. The sign and the fractional part are optional.
    pub(super) fn parse(text: &str) -> Option<Decimal> {
        let (is_negative, unsigned) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
        let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        if !is_digits(whole) || !is_digits(fraction) {
            return None;
        }
        let fraction = fraction.trim_end_matches('0');
        let digits = whole.bytes().chain(fraction.bytes()).fold(0i128, |sum, digit| {
            // Saturating is safe, because a saturated number is out of range in every unit.
            sum.saturating_mul(10).saturating_add(i128::from(digit - b'0'))
        });
        let places = u32::try_from(fraction.len()).ok()?;
        Some(Decimal { digits: if is_negative { -digits } else { digits }, places })
    }

    /// Multiplies the number by `scale`, the size of its unit. Fails unless the product is an integer.
    pub(super) fn multiply(&self, scale: i128) -> Result<i128, ScaleError> {
        // If the divisor overflows, the product cannot be whole: no unit (at most 864 × 10^11) cancels more than 16 decimal
        // places.
        let divisor = 10i128.checked_pow(self.places).ok_or(ScaleError::NotWhole)?;
        let product = self.digits.checked_mul(scale).ok_or(ScaleError::Overflow)?;
        if product % divisor != 0 {
            return Err(ScaleError::NotWhole);
        }
        Ok(product / divisor)
    }

    /// Converts to a fraction, or returns `None` on overflow.
    pub(super) fn to_rational(&self) -> Option<Rational> {
        let is_saturated = self.digits.unsigned_abs() >= i128::MAX.unsigned_abs();
        if is_saturated { None } else { Rational::new(self.digits, 10i128.checked_pow(self.places)?) }
    }
}
