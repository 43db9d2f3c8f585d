//! Parses and formats event rates (`500/s`, `2/min`) and bandwidths (`10MB/s`, `1Gbit/s`).

use super::decimal::Decimal;
use super::literal::{BYTE_UNITS, split_number};
use super::{Dimension, Quantity, Rational, quoted, too_many_digits_message};
use quorate_engine::time::Nanos;

/// A rate of events as a reduced fraction: `500/s` is 1 event per 2 ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    pub count: u64,
    /// The time in which `count` events occur, in nanoseconds. Always at least 1.
    pub period: Nanos,
}

/// The time units allowed after the slash, with their lengths. Minutes are `min`, because `/m` could mean per metre.
const PERIODS_NS: [(&str, i128); 4] = [("ms", 1_000_000), ("s", SECOND_NS), ("min", 60 * SECOND_NS), ("h", 3_600 * SECOND_NS)];

const SECOND_NS: i128 = 1_000_000_000;

/// The bit-based units of bandwidths, with their sizes in bits.
const BIT_UNITS: [(&str, i128); 5] =
    [("bit", 1), ("kbit", 1_000), ("Mbit", 1_000_000), ("Gbit", 1_000_000_000), ("Tbit", 1_000_000_000_000)];

/// All units of bandwidths, for error messages.
const BANDWIDTH_UNITS: &str = "B, KB, MB, GB, TB, KiB, MiB, GiB, TiB, bit, kbit, Mbit, Gbit, Tbit";

/// Whether `word` is a time unit that may follow the slash of a rate.
pub(crate) fn is_period(word: &str) -> bool {
    PERIODS_NS.iter().any(|(name, _)| *name == word)
}

/// Whether the text has the form of a rate (a number, an optional unit, a slash and a word), even if the units are invalid.
pub(crate) fn looks_like_rate(text: &str) -> bool {
    let Some((amount, period)) = text.split_once('/') else { return false };
    let (number, unit) = split_number(amount);
    !number.is_empty() && unit.chars().chain(period.chars()).all(|c| c.is_alphabetic() || c == ' ')
}

pub(crate) fn missing_rate_unit_message(number: &str) -> String {
    missing_period_message(number, "rate", RATE_EXAMPLES)
}

pub(crate) fn missing_bandwidth_unit_message(number: &str) -> String {
    missing_period_message(number, "bandwidth", BANDWIDTH_EXAMPLES)
}

/// The example strings omit their outer quotes, which the error message adds.
const RATE_EXAMPLES: &str = "500/s\" or \"2/min";
const BANDWIDTH_EXAMPLES: &str = "10MB/s\" or \"1Gbit/s";

/// Parses a rate of events such as `500/s`, `0.5/s` or `2/min`.
///
/// # Errors
/// Fails if the unit is missing or unknown, or if the value is negative or does not fit into 64 bits.
pub fn parse_rate(text: &str) -> Result<Rate, String> {
    let Some((amount, period)) = text.split_once('/') else { return Err(missing_period_message(text, "rate", RATE_EXAMPLES)) };
    let (number, unit) = split_number(amount);
    let Some(decimal) = Decimal::parse(number).filter(|_| unit.is_empty()) else {
        return Err(match bytes_per_bandwidth_unit(unit) {
            Some(_) => format!("expected a rate of events, such as \"500/s\", but {} is a bandwidth", quoted(text)),
            None => format!("invalid rate {}; write a number per unit of time, such as \"500/s\" or \"2/min\"", quoted(text)),
        });
    };
    to_rate(per_nanosecond(decimal.to_rational(), parse_period(period, amount, text)?, text)?, text)
}

/// Converts an expression's result, in events per nanosecond, to a rate. Error messages quote the expression `text`.
pub(crate) fn to_rate(value: Rational, text: &str) -> Result<Rate, String> {
    if value.is_negative() {
        return Err(format!("{} is negative; write 0/s or more", quoted(text)));
    }
    match (u64::try_from(value.numerator()), u64::try_from(value.denominator())) {
        (Ok(count), Ok(period)) => Ok(Rate { count, period }),
        _ => Err(format!("{} has too many digits; write a simpler rate", quoted(text))),
    }
}

/// Parses a bandwidth such as `10MB/s` or `1Gbit/s`. Returns bytes per second.
///
/// # Errors
/// Fails in the same cases as [`parse_rate`], and also if the value is not a positive whole number of bytes per second.
pub fn parse_bytes_per_second(text: &str) -> Result<u64, String> {
    let Some((amount, period)) = text.split_once('/') else {
        return Err(missing_period_message(text, "bandwidth", BANDWIDTH_EXAMPLES));
    };
    let (number, unit) = split_number(amount);
    let Some(decimal) = Decimal::parse(number) else {
        return Err(format!(
            "invalid bandwidth {}; write a size per unit of time, such as \"10MB/s\" or \"1Gbit/s\"",
            quoted(text)
        ));
    };
    let bytes = bytes_per_bandwidth_unit(unit).ok_or_else(|| unknown_bandwidth_unit_message(text, number, unit, period))?;
    let size = decimal.to_rational().and_then(|decimal| decimal.checked_mul(bytes));
    to_bytes_per_second(per_nanosecond(size, parse_period(period, amount, text)?, text)?, text)
}

/// Converts an expression's result from bytes per nanosecond to bytes per second. Error messages quote the expression `text`.
pub(crate) fn to_bytes_per_second(value: Rational, text: &str) -> Result<u64, String> {
    let per_second = Rational::from_integer(SECOND_NS).and_then(|second| value.checked_mul(second));
    let per_second = per_second.ok_or_else(|| too_many_digits_message(text))?;
    if per_second.is_zero() || per_second.is_negative() {
        return Err(format!("{} is too low; write 1B/s or more", quoted(text)));
    }
    match per_second.to_integer().map(u64::try_from) {
        Some(Ok(bytes)) => Ok(bytes),
        Some(Err(_)) => Err(format!("{} is above the maximum of 18 exabytes per second", quoted(text))),
        None => Err(format!("{} is {per_second} bytes per second, not a whole number", quoted(text))),
    }
}

pub(super) fn parse_rate_or_bandwidth(text: &str) -> Result<Quantity, String> {
    let (amount, period) = text.split_once('/').unwrap_or((text, ""));
    let (number, unit) = split_number(amount);
    let decimal = Decimal::parse(number).ok_or_else(|| format!("invalid number {}", quoted(text)))?;
    let period = parse_period(period, amount, text)?;
    if unit.is_empty() {
        return per_nanosecond(decimal.to_rational(), period, text).map(|value| Quantity { value, dimension: Dimension::Rate });
    }
    let bytes_per_unit = bytes_per_bandwidth_unit(unit).ok_or_else(|| unknown_bandwidth_unit_message(text, number, unit, "s"))?;
    let size = decimal.to_rational().and_then(|decimal| decimal.checked_mul(bytes_per_unit));
    per_nanosecond(size, period, text).map(|value| Quantity { value, dimension: Dimension::Bandwidth })
}

/// The inverse of [`parse_rate`]. Falls back to a quotient if no literal is exact.
pub fn format_rate(rate: Rate) -> String {
    match Rational::new(i128::from(rate.count), i128::from(rate.period)) {
        Some(value) => Quantity { value, dimension: Dimension::Rate }.to_literal(),
        None => format!("{}/{}ns", rate.count, rate.period),
    }
}

fn per_nanosecond(amount: Option<Rational>, period_ns: Rational, text: &str) -> Result<Rational, String> {
    amount.and_then(|amount| amount.checked_div(period_ns)).ok_or_else(|| too_many_digits_message(text))
}

/// Parses the time unit after the slash and returns its length in nanoseconds. `amount` and `text` appear in the error message.
fn parse_period(period_name: &str, amount: &str, text: &str) -> Result<Rational, String> {
    let period = PERIODS_NS.iter().find(|(name, _)| *name == period_name).and_then(|&(_, nanos)| Rational::from_integer(nanos));
    period.ok_or_else(|| {
        let suggestion = match period_name.to_lowercase() {
            word if word.starts_with("ms") || word.starts_with("milli") => "ms",
            word if word.starts_with('m') => "min",
            word if word.starts_with('h') => "h",
            word if word.starts_with('d') => "1d",
            word if word.starts_with('w') => "7d",
            word if word.starts_with('y') => "365d",
            _ => "s",
        };
        format!("unknown unit of time in {}; write \"{amount}/{suggestion}\"; units are s, ms, min, h", quoted(text))
    })
}

/// Returns the size of a byte or bit unit in bytes, which is a fraction for `bit`.
fn bytes_per_bandwidth_unit(unit: &str) -> Option<Rational> {
    let bits = BIT_UNITS.iter().find(|(name, _)| *name == unit).and_then(|&(_, bits)| Rational::new(bits, 8));
    bits.or_else(|| Rational::from_integer(BYTE_UNITS.scale(unit)?))
}

/// Builds the error message for a literal that lacks the slash and time unit. `quantity` is "rate" or "bandwidth".
fn missing_period_message(text: &str, quantity: &str, examples: &str) -> String {
    let (number, unit) = split_number(text);
    let lowercase = unit.to_lowercase();
    match Decimal::parse(number) {
        Some(_) if lowercase.ends_with("bps") => {
            let amount_unit = &unit[..unit.len() - 2];
            let intended = bit_unit_for(amount_unit).unwrap_or(amount_unit);
            format!("unknown unit in {}; write \"{number}{intended}/s\"", quoted(text))
        }
        Some(_) if unit.is_empty() && quantity == "rate" => {
            format!("{} has no unit; write \"{number}/s\" or \"{number}/min\"", quoted(text))
        }
        Some(_) if unit.is_empty() => format!("{} has no unit; write \"{number}MB/s\" or \"{number}Mbit/s\"", quoted(text)),
        Some(_) if bytes_per_bandwidth_unit(unit).is_some() && quantity == "bandwidth" => {
            format!("{} has no unit of time; write \"{}/s\"", quoted(text), text.trim())
        }
        _ => format!("invalid {quantity} {}; write a value such as \"{examples}\"", quoted(text)),
    }
}

/// Builds the error message for an unknown bandwidth unit, and suggests the intended unit if it is clear.
fn unknown_bandwidth_unit_message(text: &str, number: &str, unit: &str, period: &str) -> String {
    let lowercase_unit = unit.trim().to_lowercase();
    let names = BYTE_UNITS.units.iter().chain(&BIT_UNITS).map(|(name, _)| *name);
    // A lowercase `b` after an uppercase prefix, as in `Mb`, means bits.
    let bit_unit = bit_unit_for(unit).filter(|_| unit.starts_with(char::is_uppercase));
    let correction = match bit_unit.or_else(|| names.into_iter().find(|name| name.to_lowercase() == lowercase_unit)) {
        Some(name) => format!("; write \"{number}{name}/{period}\""),
        None if unit.is_empty() => format!("; write \"{number}MB/{period}\" or \"{number}Mbit/{period}\""),
        None => String::new(),
    };
    format!("unknown unit in {}{correction}; units are {BANDWIDTH_UNITS}", quoted(text))
}

/// Expands an abbreviation with a lowercase `b` to its bit unit, such as `Kb` to `kbit`.
fn bit_unit_for(abbreviation: &str) -> Option<&'static str> {
    let spelled_out = format!("{}bit", abbreviation.strip_suffix('b')?);
    BIT_UNITS.iter().map(|(name, _)| *name).find(|name| name.eq_ignore_ascii_case(&spelled_out))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_exact() {
        for (text, count, period, formatted) in [
            ("500/s", 1, 2_000_000, "500/s"),
            ("2/min", 1, 30 * SECOND_NS as u64, "2/min"),
            ("1/h", 1, 3_600 * SECOND_NS as u64, "1/h"),
            ("0.5/s", 1, 2 * SECOND_NS as u64, "0.5/s"),
            ("3/ms", 3, 1_000_000, "3000/s"),
            ("0/h", 0, 1, "0/s"),
        ] {
            assert_eq!(parse_rate(text), Ok(Rate { count, period }), "{text}");
            assert_eq!(format_rate(Rate { count, period }), formatted, "{text}");
        }
    }

    #[test]
    fn bandwidths_are_exact() {
        for (text, bytes, formatted) in [
            ("10MB/s", 10_000_000, "10MB/s"),
            ("1Gbit/s", 125_000_000, "125MB/s"),
            ("1KiB/s", 1_024, "1024B/s"),
            ("0.5KB/ms", 500_000, "500KB/s"),
            ("6MB/min", 100_000, "100KB/s"),
        ] {
            assert_eq!(parse_bytes_per_second(text), Ok(bytes), "{text}");

            assert_eq!(parse_bytes_per_second(formatted), Ok(bytes), "{text}");
        }
    }

    #[test]
    fn errors_for_rates_suggest_a_correction() {
        for (text, expected) in [
            ("500", r#""500" has no unit; write "500/s" or "500/min""#),
            ("10MB/s", r#"expected a rate of events, such as "500/s", but "10MB/s" is a bandwidth"#),
            ("5/m", r#"write "5/min""#),
            ("5/second", r#"write "5/s"; units are s, ms, min, h"#),
            ("often", r#"invalid rate "often""#),
            ("-5/s", "is negative; write 0/s or more"),
            ("x/s", r#"invalid rate "x/s""#),
            ("/s", r#"invalid rate "/s""#),
            ("0.00000000000000000001/s", "has too many digits"),
            ("99999999999999999999999999999999999999999/s", "has too many digits"),
        ] {
            let message = parse_rate(text).unwrap_err();
            assert!(message.contains(expected), "{text}: {message}");
        }
        for (text, expected) in [
            ("10", r#""10" has no unit; write "10MB/s" or "10Mbit/s""#),
            ("10MB", r#""10MB" has no unit of time; write "10MB/s""#),
            ("10Mbps", r#"write "10Mbit/s""#),
            ("10Kbps", r#"write "10kbit/s""#),
            ("10MBps", r#"write "10MB/s""#),
            ("10Kb/s", r#"write "10kbit/s""#),
            ("10mb/s", r#"write "10MB/s""#),
            ("10Mb/s", r#"write "10Mbit/s""#),
            ("10/s", r#"write "10MB/s" or "10Mbit/s""#),
            ("1bit/s", "is 0.125 bytes per second, not a whole number"),
            ("-1B/s", "is too low; write 1B/s or more"),
            ("0B/s", "is too low; write 1B/s or more"),
            ("99999999TB/s", "above the maximum of 18 exabytes per second"),
            ("", "invalid bandwidth"),
            ("MB/s", "invalid bandwidth"),
        ] {
            let message = parse_bytes_per_second(text).unwrap_err();
            assert!(message.contains(expected), "{text}: {message}");
        }
    }
}
