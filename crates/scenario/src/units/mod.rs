//! Parses quantities: durations, sizes, rates, bandwidths, probabilities and drifts. All conversions to integers are exact. A
//! number without a unit is an error.
//!
//! Each quantity has a `parse_*` function for literals and a `to_*` function for the results of expressions. Both take the source
//! text, which error messages quote.

mod decimal;
mod literal;
pub mod quantity;
mod rates;
pub(crate) mod rational;

use decimal::Decimal;
use literal::{BYTE_UNITS, DURATION_UNITS, split_number};
use quantity::{Dimension, Quantity};
use quorate_engine::NodeSet;
use quorate_engine::random::Probability;
use quorate_engine::time::{Nanos, format_duration};
use rational::Rational;

pub(crate) use literal::{corrected_spelling, duration_as_expression};
pub use rates::{Rate, format_rate, parse_bytes_per_second, parse_rate};
pub(crate) use rates::{
    is_period, looks_like_rate, missing_bandwidth_unit_message, missing_rate_unit_message, to_bytes_per_second, to_rate,
};

/// Parses a set of nodes in scenario syntax: numbers and half-open ranges, separated by commas.
///
/// # Errors
/// Fails if a part is neither a number nor a non-empty range.
pub fn parse_node_set(text: &str) -> Result<NodeSet, String> {
    let error = || format!("{text:?} is not a set of nodes; write numbers and ranges, such as 0,3..6");
    let parse_number = |text: &str| text.trim().parse::<u32>().map_err(|_| error());
    let mut ranges = Vec::new();
    for part in text.split(',') {
        let (low, high) = match part.split_once("..") {
            None => (parse_number(part)?, parse_number(part)?.checked_add(1).ok_or_else(error)?),
            Some((low, high)) => (parse_number(low)?, parse_number(high)?),
        };
        if low >= high {
            return Err(error());
        }
        ranges.push((low, high));
    }
    Ok(NodeSet::from_ranges(ranges))
}

/// Parses a duration such as `5ms`, `1.5s` or `2m`. Returns nanoseconds.
///
/// # Errors
/// Fails if the text is not a number with a unit, or if the value is negative, above 584 years, or not a whole number of
/// nanoseconds.
pub fn parse_duration(text: &str) -> Result<Nanos, String> {
    nonnegative_nanos(DURATION_UNITS.parse(text)?, text)
}

/// Converts an expression's result, in nanoseconds, to a non-negative duration.
pub(crate) fn to_duration(value: Rational, text: &str) -> Result<Nanos, String> {
    nonnegative_nanos(to_integer(value, text, "nanoseconds")?, text)
}

fn nonnegative_nanos(nanos: i128, text: &str) -> Result<Nanos, String> {
    if nanos < 0 {
        return Err(format!("{} is negative; write 0s or more", quoted(text)));
    }
    Nanos::try_from(nanos).map_err(|_| DURATION_UNITS.too_large_message(text))
}

/// Parses a duration that may be negative, such as a clock's offset: `-50ms`.
///
/// # Errors
/// Fails in the same cases as [`parse_duration`], except that the allowed range is ±292 years.
pub fn parse_signed_duration(text: &str) -> Result<i64, String> {
    signed_nanos(DURATION_UNITS.parse(text)?, text)
}

/// Converts an expression's result, in nanoseconds, to a duration that may be negative.
pub(crate) fn to_signed_duration(value: Rational, text: &str) -> Result<i64, String> {
    signed_nanos(to_integer(value, text, "nanoseconds")?, text)
}

fn signed_nanos(nanos: i128, text: &str) -> Result<i64, String> {
    i64::try_from(nanos).map_err(|_| format!("{} is longer than the maximum of 292 years", quoted(text)))
}

/// Parses a size such as `200B`, `1KB` (1000) or `1KiB` (1024). Returns bytes.
///
/// # Errors
/// Fails if the text is not a number with a unit, or if the value is negative, too large, or not a whole number of bytes.
pub fn parse_bytes(text: &str) -> Result<u64, String> {
    nonnegative_bytes(BYTE_UNITS.parse(text)?, text)
}

/// Converts an expression's result, in bytes, to a non-negative size.
pub(crate) fn to_bytes(value: Rational, text: &str) -> Result<u64, String> {
    nonnegative_bytes(to_integer(value, text, "bytes")?, text)
}

fn nonnegative_bytes(bytes: i128, text: &str) -> Result<u64, String> {
    if bytes < 0 {
        return Err(format!("{} is negative; write 0B or more", quoted(text)));
    }
    u64::try_from(bytes).map_err(|_| format!("{} is above the maximum of 18 exabytes", quoted(text)))
}

/// Converts a number to a probability.
///
/// # Errors
/// Fails if the value is outside the range 0 to 1.
pub fn to_probability(value: f64) -> Result<Probability, String> {
    Probability::from_f64(value).map_err(|_| {
        let example =
            if (1.0..=100.0).contains(&value) { format!(", such as {} for {value} %", value / 100.0) } else { String::new() };
        format!("{value} is not a probability; write a number from 0 to 1{example}")
    })
}

/// Converts parts per million to whole parts per billion.
///
/// # Errors
/// Fails if the value has more than 3 decimal places or the result does not fit into 64 bits.
pub fn ppm_to_ppb(ppm: f64) -> Result<i64, String> {
    let ppb = ppm * 1e3;
    if ppb.is_nan() || ppb.abs() >= 9e18 {
        return Err(format!("{ppm} ppm is out of range; write a smaller number"));
    }
    let whole = libm::round(ppb);
    // Floats such as 20.001 are inexact. This tolerance accepts every number with 3 decimal places.
    if (ppb - whole).abs() > 1e-6 * (1.0 + ppb.abs() * 1e-6) {
        return Err(format!("{ppm} ppm has too many decimals; write at most 3"));
    }
    Ok(whole as i64)
}

/// Converts a number to thousandths. Returns `None` if it has more than 3 decimals.
pub(crate) fn to_thousandths(number: f64) -> Option<u32> {
    let thousandths = libm::round(number * 1e3);
    // Floats such as 1.001 are not exact, so the check has a tolerance.
    ((number * 1e3 - thousandths).abs() <= 1e-6).then_some(thousandths as u32)
}

/// Formats a signed duration of any length. Falls back to plain nanoseconds above 584 years.
pub fn format_nanos(nanos: i128) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    match u64::try_from(nanos.unsigned_abs()) {
        Ok(magnitude) => format!("{sign}{}", format_duration(magnitude)),
        Err(_) => format!("{nanos}ns"),
    }
}

/// Formats a size in the largest decimal unit (KB, MB, …) that divides it evenly.
pub fn format_bytes(bytes: i128) -> String {
    let decimal_units = BYTE_UNITS.units.iter().filter(|(name, _)| !name.contains('i'));
    let (name, scale) = decimal_units.rev().find(|(_, scale)| bytes != 0 && bytes % scale == 0).unwrap_or(&("B", 1));
    format!("{}{name}", bytes / scale)
}

/// Returns the length of a time unit in nanoseconds, or `None` for any other unit.
pub fn nanos_per_unit(unit: &str) -> Option<i128> {
    DURATION_UNITS.scale(unit)
}

/// Returns the size of a data unit in bytes, or `None` for any other unit.
pub fn bytes_per_unit(unit: &str) -> Option<i128> {
    BYTE_UNITS.scale(unit)
}

pub(crate) fn missing_duration_unit_message(number: &str) -> String {
    DURATION_UNITS.missing_unit_message(number)
}

pub(crate) fn missing_size_unit_message(number: &str) -> String {
    BYTE_UNITS.missing_unit_message(number)
}

/// Parses a quantity of any kind: `2s`, `10KB`, `500/s`, `99%`, `400`.
pub fn parse_any_quantity(text: &str) -> Result<Quantity, String> {
    let (number, unit) = split_number(text);
    let with_dimension = |dimension| move |value| Quantity { value, dimension };
    if text.contains('/') {
        return rates::parse_rate_or_bandwidth(text);
    }
    match unit {
        "" => parse_number(number, text).map(with_dimension(Dimension::Plain)),
        "%" => {
            let percent = parse_number(number, text)?;
            let ratio = Rational::new(1, 100).and_then(|hundredth| percent.checked_mul(hundredth));
            ratio.ok_or_else(|| too_many_digits_message(text)).map(with_dimension(Dimension::Plain))
        }
        unit if BYTE_UNITS.scale(unit).is_some() => BYTE_UNITS.parse_rational(text).map(with_dimension(Dimension::Data)),
        unit if DURATION_UNITS.scale(unit).is_some() => DURATION_UNITS.parse_rational(text).map(with_dimension(Dimension::Time)),
        _ => Err(format!(
            "{} has an unknown unit; durations take {}, and sizes take {}",
            quoted(text),
            DURATION_UNITS.unit_list,
            BYTE_UNITS.unit_list
        )),
    }
}

/// Parses `10%` or `10 %` as 1/10. Returns `None` for any other text.
pub(crate) fn parse_percentage(text: &str) -> Option<Rational> {
    Decimal::parse(text.strip_suffix('%')?.trim_end())?.to_rational()?.checked_div(Rational::from_integer(100)?)
}

fn parse_number(number: &str, text: &str) -> Result<Rational, String> {
    let decimal = Decimal::parse(number).ok_or_else(|| format!("invalid number {}", quoted(text)))?;
    decimal.to_rational().ok_or_else(|| too_many_digits_message(text))
}

fn too_many_digits_message(text: &str) -> String {
    format!("{} has too many digits; write at most 38", quoted(text))
}

/// Converts a float to a fraction via its shortest round-trip decimal, which recovers the number that the user wrote.
pub fn float_to_rational(number: f64) -> Option<Rational> {
    // `Display` for `f64` never writes an exponent, which `Decimal` could not parse.
    Decimal::parse(&format!("{number}"))?.to_rational()
}

/// Converts an expression's result to an integer. The error message quotes the expression `text` and names `unit`.
fn to_integer(value: Rational, text: &str, unit: &str) -> Result<i128, String> {
    value.to_integer().ok_or_else(|| {
        let trimmed = text.trim();
        format!("{} is {value} {unit}, not a whole number; write floor({trimmed}) or ceil({trimmed})", quoted(text))
    })
}

/// Quotes user input for an error message, truncating long input and escaping control characters.
pub fn quoted(text: &str) -> String {
    const LENGTH_MAX: usize = 60;
    let escaped: String =
        text.chars().take(LENGTH_MAX).flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect();
    let ellipsis = if text.chars().nth(LENGTH_MAX).is_some() { "…" } else { "" };
    format!("\"{escaped}{ellipsis}\"")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::time::format_signed_duration;

    #[test]
    fn durations_are_exact() {
        for (text, nanos) in [
            ("5ms", 5_000_000),
            ("1.5s", 1_500_000_000),
            ("2m", 120_000_000_000),
            ("1h", 3_600_000_000_000),
            ("1.5d", 36 * 3_600_000_000_000),
            ("250us", 250_000),
            ("250µs", 250_000),
            ("17ns", 17),
            ("0s", 0),
            ("0.001us", 1),
            ("0.100000000000000000000us", 100),
            ("18446744073709551615ns", u64::MAX),
        ] {
            assert_eq!(parse_duration(text), Ok(nanos), "{text}");
            assert_eq!(parse_duration(&format_duration(nanos)), Ok(nanos), "{text} after formatting");
        }
        assert_eq!(parse_signed_duration("-50ms"), Ok(-50_000_000));
        assert_eq!(format_signed_duration(-50_000_000), "-50ms");
        assert_eq!(parse_signed_duration(&format_signed_duration(i64::MIN + 1)), Ok(i64::MIN + 1));
    }

    #[test]
    fn errors_for_durations_suggest_a_correction() {
        for (text, expected) in [
            ("5", r#""5" has no unit; write "5ms" or "5s""#),
            ("", "the duration is empty"),
            ("ms", r#"invalid duration "ms""#),
            ("5MS", r#"write "5ms""#),
            ("5 s", r#"write "5s""#),
            ("5min", "units are ns, us, ms, s, m, h"),
            ("1e3s", "unknown unit"),
            ("1.2.3s", "invalid duration"),
            (".5s", "invalid duration"),
            ("--5s", "invalid duration"),
            ("+5s", "invalid duration"),
            ("-5s", "is negative"),
            ("1.5ns", "not a whole number of nanoseconds"),
            ("18446744073709551616ns", "longer than the maximum of 584 years"),
            ("99999999999999999999999999999999999999999999h", "longer than the maximum of 584 years"),
            ("inf", "invalid duration"),
        ] {
            let message = parse_duration(text).unwrap_err();
            assert!(message.contains(expected), "{text}: {message}");
        }
    }

    #[test]
    fn sizes_probabilities_and_drifts_are_exact() {
        for (text, size) in [("200B", 200), ("1KB", 1_000), ("1KiB", 1_024), ("1.5MiB", 1_572_864), ("0B", 0)] {
            assert_eq!(parse_bytes(text), Ok(size), "{text}");
        }
        assert!(parse_bytes("5").unwrap_err().contains(r#"write "5B" or "5KB""#));
        assert!(parse_bytes("5kb").unwrap_err().contains(r#"write "5KB""#));
        assert!(to_probability(5.0).unwrap_err().contains("0.05 for 5 %"));
        assert!(to_probability(f64::NAN).is_err() && to_probability(-0.1).is_err() && to_probability(0.5).is_ok());
        for (ppm, ppb) in [(20.0, 20_000), (0.001, 1), (-20.001, -20_001), (123456.789, 123_456_789)] {
            assert_eq!(ppm_to_ppb(ppm), Ok(ppb), "{ppm}");
        }
        assert!(ppm_to_ppb(0.0005).is_err() && ppm_to_ppb(f64::NAN).is_err());
    }
}
