//! Reads integers, including those written as floats (`5.0`) or strings (`"5"`). These occur because pandas converts a whole
//! column to floats if one value is missing, and to strings if one value is a string.

use serde::de::{Deserialize, Deserializer, Error, Unexpected, Visitor};
use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct WholeNumber(pub(super) i64);

/// Floats of this magnitude or more cannot distinguish consecutive integers.
const FIRST_INEXACT_FLOAT: f64 = (1u64 << 53) as f64;

impl WholeNumber {
    /// Converts a float to an integer. Fails if the float has a fraction, or is too large to be exact.
    pub(super) fn integer_from_float<E: Error>(value: f64, expected: &dyn serde::de::Expected) -> Result<i64, E> {
        let integer = value as i64;
        match integer as f64 == value {
            true if value.abs() < FIRST_INEXACT_FLOAT => Ok(integer),
            true => Err(E::custom(format!("{value} is a float and may have lost its last digits; write it as a whole number"))),
            false => Err(E::invalid_type(Unexpected::Float(value), expected)),
        }
    }
}

impl<'de> Deserialize<'de> for WholeNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<WholeNumber, D::Error> {
        deserializer.deserialize_any(WholeNumberVisitor)
    }
}

pub(super) fn whole_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
    WholeNumber::deserialize(deserializer).map(|number| number.0)
}

pub(super) fn whole_number_or_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<i64>, D::Error> {
    Option::<WholeNumber>::deserialize(deserializer).map(|number| number.map(|number| number.0))
}

/// Parses a string such as `5` or `5.0`.
pub(super) fn parse_whole_number(text: &str) -> Option<i64> {
    text.strip_suffix(".0").unwrap_or(text).parse().ok()
}

/// Parses JSON such as `5`, `5.0` or `"5"`.
pub(in crate::history) fn parse_whole_number_json(json: &str) -> Option<i64> {
    json.parse().ok().or_else(|| serde_json::from_str(json).ok().map(|number: WholeNumber| number.0))
}

struct WholeNumberVisitor;

impl Visitor<'_> for WholeNumberVisitor {
    type Value = WholeNumber;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a 64-bit whole number")
    }

    fn visit_i64<E>(self, value: i64) -> Result<WholeNumber, E> {
        Ok(WholeNumber(value))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<WholeNumber, E> {
        i64::try_from(value).map(WholeNumber).map_err(|_| E::invalid_value(Unexpected::Unsigned(value), &self))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<WholeNumber, E> {
        WholeNumber::integer_from_float(value, &self).map(WholeNumber)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<WholeNumber, E> {
        parse_whole_number(text).map(WholeNumber).ok_or_else(|| E::invalid_value(Unexpected::Str(text), &self))
    }
}
