//! Formats numbers with four significant digits, units and thousands separators. JSON reports have the exact values.

use crate::metrics::Unit;
use crate::statistics::Interval;
use quorate_check::wording::group_thousands;
use quorate_engine::time::{Nanos, seconds};
use serde_json::{Value, json};

/// Formats a value with its unit, rounded for display.
pub fn format_value(value: f64, unit: Unit) -> String {
    match unit {
        _ if value.is_nan() => "-".to_string(),
        _ if value.is_infinite() => if value > 0.0 { "infinite" } else { "-infinite" }.to_string(),
        Unit::Seconds => format_seconds(value),
        Unit::Bytes => format!("{}B", format_with_si_prefix(value, 1e6, " ")),
        Unit::Ratio | Unit::Count => format_with_si_prefix(value, 1e7, ""),
    }
}

/// Formats a number with the SI prefix M if it is at least `mega_threshold`, or G if it is 1,000 times that.
fn format_with_si_prefix(value: f64, mega_threshold: f64, separator: &str) -> String {
    let (scale, prefix) = match value.abs() {
        magnitude if magnitude >= mega_threshold * 1e3 => (1e9, "G"),
        magnitude if magnitude >= mega_threshold => (1e6, "M"),
        _ => return format!("{}{separator}", format_number(value)),
    };
    format!("{}{separator}{prefix}", format_number(libm::round(value / scale * 100.0) / 100.0))
}

pub fn format_nanos(nanos: Nanos) -> String {
    format_seconds(seconds(nanos))
}

/// Formats a duration in a suitable unit, such as `12.35s` or `5.321ms`.
pub fn format_seconds(seconds: f64) -> String {
    let (units_per_second, unit) = time_unit(seconds);
    format!("{}{unit}", format_number(seconds * units_per_second))
}

/// Chooses the largest unit in which the duration is at least 1. Returns `(units per second, unit name)`.
pub fn time_unit(seconds: f64) -> (f64, &'static str) {
    // The thresholds are slightly below 1 unit, because 0.99995 is displayed as 1.
    match seconds.abs() {
        magnitude if magnitude == 0.0 || magnitude >= 0.999_95 => (1.0, "s"),
        magnitude if magnitude >= 0.999_95e-3 => (1e3, "ms"),
        magnitude if magnitude >= 0.999_95e-6 => (1e6, "us"),
        _ => (1e9, "ns"),
    }
}

/// Formats an interval as `2s to 3s`, `from 2s` or `up to 3s`. Returns an empty string if both ends are infinite.
pub fn format_interval(Interval { low, high }: Interval, format: impl Fn(f64) -> String) -> String {
    match (low.is_finite(), high.is_finite()) {
        (true, true) => format!("{} to {}", format(low), format(high)),
        (true, false) => format!("from {}", format(low)),
        (false, true) => format!("up to {}", format(high)),
        (false, false) => String::new(),
    }
}

/// Formats whole numbers exactly and other numbers with about four significant digits.
pub fn format_number(value: f64) -> String {
    let is_whole = value == libm::trunc(value);
    let magnitude = value.abs();
    let decimals = match magnitude {
        _ if is_whole || magnitude >= 1_000.0 => 0,
        _ if magnitude >= 100.0 => 1,
        _ if magnitude >= 10.0 => 2,
        _ if magnitude >= 1.0 => 3,
        _ => 4,
    };
    // Nudge the value so that 316.45 rounds up, although the nearest float is slightly smaller.
    let shown = if is_whole { value } else { value * (1.0 + 4.0 * f64::EPSILON) };
    let mut text = format!("{shown:.decimals$}");
    if decimals > 0 {
        text = text.trim_end_matches('0').trim_end_matches('.').to_string();
        // Never show a small value as 0.
        if value != 0.0 && matches!(text.as_str(), "0" | "-0") {
            text = format!("{value:.1e}");
        }
    }
    group_thousands(&text)
}

pub fn format_count(count: u64) -> String {
    group_thousands(&count.to_string())
}

/// Formats a count with its noun in the singular or plural, such as `1 message` or `2 messages`.
pub fn count_with_noun(count: u64, noun: &str) -> String {
    let plural_ending = match count {
        1 => "",
        _ if noun.ends_with("sh") => "es",
        _ => "s",
    };
    format!("{} {noun}{plural_ending}", format_count(count))
}

/// Lists the nonzero counts, such as `10 ok, 2 refused`.
pub fn list_counts(counts: &[(u64, &str)]) -> String {
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    counts.map(|(count, name)| format!("{} {name}", format_count(*count))).collect::<Vec<_>>().join(", ")
}

/// Returns the smallest slice length of the form 1, 2 or 5 times a power of ten that needs at most `slices_max` slices.
pub fn round_slice_length(run_length: Nanos, slices_max: u64) -> Nanos {
    let mut power_of_ten = 1;
    loop {
        let is_long_enough = |length: &Nanos| length.saturating_mul(slices_max) >= run_length;
        if let Some(length) = [power_of_ten, 2 * power_of_ten, 5 * power_of_ten].into_iter().find(is_long_enough) {
            return length;
        }
        power_of_ten *= 10;
    }
}

pub fn interval_json(interval: Interval) -> Value {
    json!([number_json(interval.low), number_json(interval.high)])
}

/// Writes whole numbers up to 2^53 without a decimal point. JSON cannot represent infinity, which becomes null.
pub fn number_json(value: f64) -> Value {
    const EXACT_INTEGER_MAX: f64 = (1u64 << 53) as f64;
    if value.abs() <= EXACT_INTEGER_MAX && value == libm::trunc(value) { (value as i64).into() } else { value.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_four_digits_and_units() {
        for (number, text) in [
            (0.0, "0"),
            (1_234_567.0, "1,234,567"),
            (-1_234.0, "-1,234"),
            (12_345.6, "12,346"),
            (123.456, "123.5"),
            (1.5, "1.5"),
            (0.25, "0.25"),
            (0.000_012_3, "1.2e-5"),
            (999.0, "999"),
        ] {
            assert_eq!(format_number(number), text);
        }
        for (seconds, text) in [
            (0.0, "0s"),
            (0.316_45, "316.5ms"),
            (12.345_678, "12.35s"),
            (0.005_321_4, "5.321ms"),
            (90.0, "90s"),
            (2e-9, "2ns"),
            (3e-5, "30us"),
        ] {
            assert_eq!(format_seconds(seconds), text);
        }
        assert_eq!([12_345_678.0, 99.0].map(|value| format_value(value, Unit::Bytes)), ["12.35 MB", "99 B"]);
        assert_eq!([12_345_678.0, 4.0].map(|value| format_value(value, Unit::Count)), ["12.35M", "4"]);
        assert_eq!([1, 2_000].map(|count| count_with_noun(count, "message")), ["1 message", "2,000 messages"]);
    }
}
