//! Formats the values and intervals in verdicts.

use super::MetricRef;
use crate::metrics::Unit;
use crate::statistics::Interval;
use quorate_engine::time::format_duration;

/// Formats a confidence interval as a clause to append to a sentence. Returns an empty string for `None`.
pub fn describe_interval(interval: Option<Interval>, level: f64, format: impl Fn(f64) -> String) -> String {
    let Some(Interval { low, high }) = interval else { return String::new() };
    format!(", {} % interval {} to {}", percent(level), format(low), format(high))
}

/// Converts a confidence level to percent, rounding away floating-point noise.
pub(super) fn percent(level: f64) -> f64 {
    libm::round(level * 1e6) / 1e4
}

/// Formats a value with its unit. Keeps more digits than the rest of a report, because readers compare the value with a bound.
pub fn format_value(value: f64, unit: Unit) -> String {
    if value.is_infinite() {
        return if value > 0.0 { "infinity" } else { "-infinity" }.to_string();
    }
    match unit {
        Unit::Seconds if value < 0.0 => format!("-{}", format_value(-value, unit)),
        Unit::Seconds => format_duration(libm::round(value * 1e9) as u64),
        Unit::Bytes => format!("{}B", format_number(value)),
        Unit::Ratio | Unit::Count => format_number(value),
    }
}

/// Formats a number with at most six decimal places and no trailing zeros.
pub fn format_number(value: f64) -> String {
    let text = format!("{value:.6}");
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

/// Like [`format_metric`], with all digits.
pub(super) fn format_exactly(value: f64, metric: &MetricRef) -> String {
    match metric.unit {
        Unit::Seconds => format_metric(value, metric),
        Unit::Bytes => format!("{value}B{}", metric.period_suffix()),
        Unit::Ratio | Unit::Count => format!("{value}{}", metric.period_suffix()),
    }
}

pub fn format_metric(value: f64, metric: &MetricRef) -> String {
    format_value(value, metric.unit) + metric.period_suffix()
}
