//! Defines values with a dimension, such as a time or a size. A product or quotient is valid only if its dimension is one of the
//! supported [`Dimension`]s.

use super::rational::Rational;
use crate::units;
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quantity {
    /// The magnitude, in the base unit of the dimension.
    pub value: Rational,
    pub dimension: Dimension,
}

/// The kind of a quantity. Each dimension has a fixed base unit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Dimension {
    /// A number without a unit.
    Plain,
    /// A time, in nanoseconds.
    Time,
    /// A size, in bytes.
    Data,
    /// Events per nanosecond.
    Rate,
    /// Bytes per nanosecond.
    Bandwidth,
}

impl Dimension {
    const ALL: [Dimension; 5] = [Dimension::Plain, Dimension::Time, Dimension::Data, Dimension::Rate, Dimension::Bandwidth];

    /// Returns the exponents `(time, data)`. For example, a bandwidth is time^-1 × data^1.
    fn exponents(self) -> (i8, i8) {
        match self {
            Dimension::Plain => (0, 0),
            Dimension::Time => (1, 0),
            Dimension::Data => (0, 1),
            Dimension::Rate => (-1, 0),
            Dimension::Bandwidth => (-1, 1),
        }
    }

    /// Returns `None` for combinations that scenarios never use, such as time squared.
    fn from_exponents(exponents: (i8, i8)) -> Option<Dimension> {
        Dimension::ALL.into_iter().find(|dimension| dimension.exponents() == exponents)
    }

    /// Returns the dimension of a product, or `None` if that dimension is unsupported.
    pub(crate) fn times(self, other: Dimension) -> Option<Dimension> {
        let ((time, data), (other_time, other_data)) = (self.exponents(), other.exponents());
        Dimension::from_exponents((time + other_time, data + other_data))
    }

    /// Returns the dimension of a quotient, or `None` if that dimension is unsupported.
    pub(crate) fn divided_by(self, other: Dimension) -> Option<Dimension> {
        let ((time, data), (other_time, other_data)) = (self.exponents(), other.exponents());
        Dimension::from_exponents((time - other_time, data - other_data))
    }

    /// Conversion factor from the base unit to the display unit. Rates are stored per nanosecond but displayed per second.
    fn display_unit_factor(self) -> i128 {
        match self {
            Dimension::Rate | Dimension::Bandwidth => 1_000_000_000,
            Dimension::Plain | Dimension::Time | Dimension::Data => 1,
        }
    }

    pub fn is_per_second(self) -> bool {
        matches!(self, Dimension::Rate | Dimension::Bandwidth)
    }

    /// Names the dimension in error messages.
    pub fn describe(self) -> &'static str {
        match self {
            Dimension::Plain => "a plain number",
            Dimension::Time => "a time",
            Dimension::Data => "a size",
            Dimension::Rate => "a rate",
            Dimension::Bandwidth => "a bandwidth",
        }
    }
}

impl Quantity {
    /// Converts rates and bandwidths to per second and leaves other values unchanged. Returns `None` on overflow.
    fn in_display_unit(self) -> Option<Rational> {
        self.value.checked_mul(Rational::from_integer(self.dimension.display_unit_factor())?)
    }

    /// Rounds to a whole number of display units and converts the result back to the base unit.
    pub(crate) fn rounded(self, round: fn(Rational) -> Rational) -> Option<Rational> {
        round(self.in_display_unit()?).checked_div(Rational::from_integer(self.dimension.display_unit_factor())?)
    }

    /// Formats the value as a literal such as `5ms`, or as a quotient if no literal is exact. The text parses back to the same
    /// value.
    pub fn to_literal(self) -> String {
        let (numerator, denominator) = (self.value.numerator(), self.value.denominator());
        let literal = self.in_display_unit().and_then(|value| match self.dimension {
            Dimension::Plain => value.to_decimal_string(LITERAL_DECIMALS_MAX),
            Dimension::Time => value.to_integer().map(units::format_nanos),
            Dimension::Data => value.to_integer().map(units::format_bytes),
            Dimension::Rate => RATE_PERIODS.iter().find_map(|&(name, seconds)| {
                let events = value.checked_mul(Rational::from_integer(seconds)?)?.to_decimal_string(LITERAL_DECIMALS_MAX)?;
                Some(format!("{events}/{name}"))
            }),
            Dimension::Bandwidth => value.to_integer().map(|bytes| format!("{}/s", units::format_bytes(bytes))),
        });
        literal.unwrap_or_else(|| match self.dimension {
            Dimension::Plain => format!("{numerator}/{denominator}"),
            Dimension::Time => format!("{numerator}ns/{denominator}"),
            Dimension::Data => format!("{numerator}B/{denominator}"),
            Dimension::Rate => format!("{numerator}/{denominator}ns"),
            Dimension::Bandwidth => format!("{numerator}B/{denominator}ns"),
        })
    }

    pub fn plain(value: Rational) -> Quantity {
        Quantity { value, dimension: Dimension::Plain }
    }
}

/// The time units allowed in a rate such as `2/min`, each with its length in seconds.
const RATE_PERIODS: [(&str, i128); 3] = [("s", 1), ("min", 60), ("h", 3_600)];

/// A number that needs more decimal places than this is written as a quotient.
const LITERAL_DECIMALS_MAX: usize = 18;

impl fmt::Display for Quantity {
    /// Formats the value for error messages, approximating long fractions.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.in_display_unit().unwrap_or(self.value);
        match (self.dimension, value.to_integer()) {
            (Dimension::Plain, _) => value.fmt(f),
            (Dimension::Time, None) => write!(f, "{value}ns"),
            (Dimension::Data, None) => write!(f, "{value}B"),
            (Dimension::Rate, _) => write!(f, "{value}/s"),
            (Dimension::Bandwidth, None) => write!(f, "{value}B/s"),
            (Dimension::Time | Dimension::Data | Dimension::Bandwidth, Some(_)) => f.write_str(&self.to_literal()),
        }
    }
}
