//! The numbers of expressions: exact fractions for as long as possible, and floats after a logarithm, a root or an overflow.

use super::{Dimension, Rational};
use crate::units::float_to_rational;
use quorate_engine::time::SECOND;

/// A magnitude in the base unit of its [`Dimension`].
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Number {
    Exact(Rational),
    /// Never NaN. Infinity stands for the time of an event that never happened.
    Float(f64),
}

impl Number {
    pub(crate) fn whole(number: i64) -> Number {
        Number::Exact(Rational::from_integer(number.into()).expect("64 bits fit into 128"))
    }

    pub(super) fn float(value: f64) -> Option<Number> {
        (!value.is_nan()).then_some(Number::Float(value))
    }

    /// Converts a measured value, whose times are in seconds.
    pub(crate) fn measured(value: f64, dimension: Dimension) -> Option<Number> {
        let in_base_unit = match dimension {
            Dimension::Time => value * SECOND as f64,
            Dimension::Rate | Dimension::Bandwidth => value / SECOND as f64,
            Dimension::Plain | Dimension::Data => value,
        };
        Number::float(in_base_unit).map(Number::rounded)
    }

    /// The inverse of [`Number::measured`].
    pub(crate) fn to_measured(self, dimension: Dimension) -> f64 {
        let second = Number::whole(SECOND as i64);
        let scaled = match dimension {
            Dimension::Time => self.divided_by(second),
            Dimension::Rate | Dimension::Bandwidth => self.times(second),
            Dimension::Plain | Dimension::Data => Some(self),
        };
        scaled.expect("a second is neither 0 nor infinite").rounded().to_f64()
    }

    /// Turns a float into a fraction of twelve significant digits, if that fits. More digits would soon overflow 128 bits, and
    /// would keep `ln(125) / ln(5)` from being 3.
    pub(super) fn rounded(self) -> Number {
        let Number::Float(value) = self else { return self };
        if value == libm::trunc(value) && value.abs() < 9e15 {
            return Number::whole(value as i64);
        }
        format!("{value:.11e}").parse().ok().and_then(float_to_rational).map_or(self, Number::Exact)
    }

    pub(crate) fn to_f64(self) -> f64 {
        match self {
            Number::Exact(value) => value.to_f64(),
            Number::Float(value) => value,
        }
    }

    pub(super) fn exact(self) -> Option<Rational> {
        if let Number::Exact(value) = self { Some(value) } else { None }
    }

    pub(crate) fn is_finite(self) -> bool {
        !matches!(self, Number::Float(value) if value.is_infinite())
    }

    pub(crate) fn is_zero(self) -> bool {
        self == Number::Exact(Rational::ZERO) || self == Number::Float(0.0)
    }

    pub(crate) fn is_negative(self) -> bool {
        self.exact().map_or_else(|| self.to_f64() < 0.0, Rational::is_negative)
    }

    pub(super) fn negated(self) -> Number {
        match self {
            Number::Exact(value) => Number::Exact(value.negated()),
            Number::Float(value) => Number::Float(-value),
        }
    }

    fn combine(
        self,
        other: Number,
        exact: fn(Rational, Rational) -> Option<Rational>,
        float: fn(f64, f64) -> f64,
    ) -> Option<Number> {
        match self.exact().zip(other.exact()).and_then(|(left, right)| exact(left, right)) {
            Some(value) => Some(Number::Exact(value)),
            None => Number::float(float(self.to_f64(), other.to_f64())),
        }
    }

    pub(super) fn plus(self, other: Number) -> Option<Number> {
        self.combine(other, Rational::checked_add, |left, right| left + right)
    }

    pub(super) fn minus(self, other: Number) -> Option<Number> {
        self.combine(other, Rational::checked_sub, |left, right| left - right)
    }

    pub(crate) fn times(self, other: Number) -> Option<Number> {
        self.combine(other, Rational::checked_mul, |left, right| left * right)
    }

    pub(super) fn divided_by(self, other: Number) -> Option<Number> {
        if other.is_zero() { None } else { self.combine(other, Rational::checked_div, |left, right| left / right) }
    }

    pub(super) fn power(self, exponent: Number) -> Option<Number> {
        let exact = |base: Rational, exponent: Rational| {
            let count = u32::try_from(exponent.to_integer()?.unsigned_abs()).ok()?;
            let (above, below) = (base.numerator().checked_pow(count)?, base.denominator().checked_pow(count)?);
            if exponent.is_negative() { Rational::new(below, above) } else { Rational::new(above, below) }
        };
        self.combine(exponent, exact, libm::pow)
    }

    /// The difference, or 0 if rounding to twelve digits can explain it. Whole numbers are never rounded.
    pub(super) fn significant_difference(self, other: Number) -> Option<f64> {
        let difference = self.minus(other)?.to_f64();
        let are_whole = [self, other].iter().all(|number| number.exact().and_then(Rational::to_integer).is_some());
        Some(if !are_whole && difference.abs() < 1e-11 * self.to_f64().abs() { 0.0 } else { difference })
    }
}
