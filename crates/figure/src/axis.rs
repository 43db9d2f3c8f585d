//! Maps values to positions on an axis, and places ticks at round numbers.

use crate::number::{self, format_decimal, power_of_ten};
use crate::{Axis, Scale, Unit};

/// Positions beyond an axis are limited to this many of its lengths, so that canvas coordinates cannot overflow.
const POSITION_MAX: f64 = 1_000.0;

/// An axis with fixed ends and ticks. Positions are fractions of its length, from 0 to 1.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct ScaledAxis {
    pub(crate) scale: Scale,
    /// The values at the ends, after applying the scale: logarithms on a logarithmic axis.
    low: f64,
    high: f64,
    pub(crate) ticks: Vec<Tick>,
    /// The axis label, including the unit of the ticks.
    pub(crate) label: String,
}

/// A tick mark. Minor ticks have an empty label.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Tick {
    pub(crate) position: f64,
    pub(crate) label: String,
}

impl ScaledAxis {
    /// Creates an axis that contains these values, with about `tick_count` ticks. Ignores values that the scale cannot show.
    pub(crate) fn new(axis: &Axis, values: impl Iterator<Item = f64>, tick_count: usize) -> ScaledAxis {
        let [floor, ceiling] = axis.limits;
        let is_usable = |value: &f64| match axis.scale {
            _ if floor.is_some_and(|floor| *value < floor) || ceiling.is_some_and(|ceiling| *value > ceiling) => false,
            Scale::Log => value.is_finite() && *value > 0.0,
            Scale::Nines => (0.0..1.0).contains(value),
            _ => value.is_finite(),
        };
        let values = values.chain(axis.included_values.iter().copied()).chain(axis.ticks.iter().map(|tick| tick.0));
        let values = values.chain(floor).chain(ceiling);
        let extremes = (f64::INFINITY, f64::NEG_INFINITY);
        let (low, high) = values.filter(is_usable).fold(extremes, |(low, high), value| (low.min(value), high.max(value)));
        let (low, high) = match (floor, ceiling) {
            _ if low > high => (1.0, 2.0),
            // All values lie beyond the one fixed end.
            (Some(_), None) if low == high => (low, if low == 0.0 { 1.0 } else { low + low.abs() }),
            (None, Some(_)) if low == high => (if high == 0.0 { -1.0 } else { high - high.abs() / 2.0 }, high),
            _ => (low, high),
        };
        match &axis.scale {
            Scale::Names(names) => ScaledAxis::categorical(axis, names),
            _ if !axis.ticks.is_empty() => ScaledAxis::with_given_ticks(axis, low, high),
            Scale::Linear => ScaledAxis::linear(axis, low, high, tick_count),
            Scale::Log => ScaledAxis::log(axis, low, high, tick_count),
            Scale::Nines => ScaledAxis::nines(axis, high),
        }
    }

    /// Returns the position of a value, clamped to the range 0 to 1.
    pub(crate) fn position(&self, value: f64) -> f64 {
        self.unclamped_position(value).clamp(0.0, 1.0)
    }

    pub(crate) fn unclamped_position(&self, value: f64) -> f64 {
        ((apply_scale(&self.scale, value) - self.low) / (self.high - self.low)).clamp(-POSITION_MAX, POSITION_MAX)
    }

    pub(crate) fn scale(&self) -> &Scale {
        &self.scale
    }

    fn with_ticks(mut self, ticks: impl IntoIterator<Item = (f64, String)>) -> ScaledAxis {
        let ticks = ticks.into_iter().filter(|(value, _)| (-1e-6..=1.0 + 1e-6).contains(&self.unclamped_position(*value)));
        self.ticks = ticks.map(|(value, label)| Tick { position: self.position(value), label }).collect();
        self
    }

    /// `low` and `high` are the scaled values at the ends that are not fixed.
    fn without_ticks(axis: &Axis, low: f64, high: f64) -> ScaledAxis {
        let [floor, ceiling] = axis.limits.map(|limit| limit.map(|limit| apply_scale(&axis.scale, limit)));
        let (low, high) = (floor.unwrap_or(low), ceiling.unwrap_or(high));
        ScaledAxis { scale: axis.scale.clone(), low, high, ticks: Vec::new(), label: axis.label.clone() }
    }

    fn categorical(axis: &Axis, names: &[String]) -> ScaledAxis {
        let scaled_axis = ScaledAxis::without_ticks(axis, -0.5, names.len() as f64 - 0.5);
        scaled_axis.with_ticks((0..).map(f64::from).zip(names.iter().cloned()))
    }

    /// Uses the ticks of `axis`, with a margin beyond the first and the last.
    fn with_given_ticks(axis: &Axis, low: f64, high: f64) -> ScaledAxis {
        let (low, high) = (apply_scale(&axis.scale, low), apply_scale(&axis.scale, high));
        let margin = if high > low { (high - low) * 0.06 } else { 1.0 };
        let tick = |(value, label): &(f64, String)| (*value, in_stated_unit(axis, *value).unwrap_or_else(|| label.clone()));
        ScaledAxis::without_ticks(axis, low - margin, high + margin).with_ticks(axis.ticks.iter().map(tick))
    }

    fn linear(axis: &Axis, low: f64, high: f64, tick_count: usize) -> ScaledAxis {
        let (unit_size, unit_symbol) = match stated_unit_size(axis) {
            Some(size) => (size, String::new()),
            None => automatic_unit(axis, high.abs().max(low.abs())),
        };
        let (mut low, mut high) = (low / unit_size, high / unit_size);
        // Extend the axis to 0 if the lowest value is close to it.
        if low > 0.0 && low <= high * 0.35 && axis.limits[0].is_none() {
            low = 0.0;
        }
        if low == high {
            (low, high) = (low.min(0.0), if high > 0.0 { high } else { 1.0 });
        }
        let (digit, exponent) = round_up_step((high - low) / tick_count.max(1) as f64);
        let step = number::scale_digits(digit, exponent);
        let tick_value = |index: i64| number::scale_digits(index * digit, exponent) * unit_size;
        let (mut scaled_axis, first, last) = if axis.is_tight {
            // A tight axis ends at the extreme values, and has only the ticks between them.
            let (first, last) = (libm::ceil(low / step - 1e-6) as i64, libm::floor(high / step + 1e-6) as i64);
            (ScaledAxis::without_ticks(axis, low * unit_size, high * unit_size), first, last)
        } else {
            // The axis ends at the nearest ticks outside the values. The 1e-6 terms absorb rounding errors.
            let (first, last) = (libm::floor(low / step + 1e-6) as i64, libm::ceil(high / step - 1e-6) as i64);
            (ScaledAxis::without_ticks(axis, tick_value(first), tick_value(last)), first, last)
        };
        scaled_axis.label = match (axis.label.as_str(), unit_symbol.as_str()) {
            (label, "") => label.to_string(),
            ("", unit) => unit.to_string(),
            (label, unit) => format!("{label} ({unit})"),
        };
        scaled_axis.with_ticks((first..=last).map(|index| (tick_value(index), format_decimal(index * digit, exponent))))
    }

    /// Builds a logarithmic axis with ticks at 1, 2 and 5 times powers of ten. If there are too many ticks, only every n-th power
    /// of ten is labelled.
    fn log(axis: &Axis, low: f64, high: f64, tick_count: usize) -> ScaledAxis {
        let first_exponent = libm::floor(libm::log10(low) + 1e-9) as i32 - 1;
        let last_exponent = libm::ceil(libm::log10(high) - 1e-9) as i32;
        let candidates: Vec<(i64, i32)> =
            (first_exponent..=last_exponent).flat_map(|exponent| [1, 2, 5].map(|digit| (digit, exponent))).collect();
        let tick_value = |(digit, exponent): (i64, i32)| number::scale_digits(digit, exponent);
        let first_index = candidates.iter().rposition(|tick| tick_value(*tick) < low * 0.999_999).unwrap_or(0);
        let last_index = candidates.iter().position(|tick| tick_value(*tick) >= high * 0.999_999).unwrap_or(candidates.len() - 1);
        let (first_index, last_index) = if first_index < last_index {
            (first_index, last_index)
        } else {
            // An axis needs at least two ticks.
            (first_index.saturating_sub(1), (last_index + 1).min(candidates.len() - 1))
        };
        let ticks = &candidates[first_index..=last_index];
        let power_count = ticks.iter().filter(|tick| tick.0 == 1).count();
        let label_interval = power_count.div_ceil(tick_count.max(2)) as i32;
        let labels_all_ticks = ticks.len() <= tick_count + 1;
        let tick_label = |(digit, exponent): (i64, i32)| {
            let is_labelled = labels_all_ticks || (digit == 1 && exponent.rem_euclid(label_interval.max(1)) == 0);
            if is_labelled { log_label(axis, (digit, exponent)) } else { String::new() }
        };
        let scaled_axis =
            ScaledAxis::without_ticks(axis, libm::log10(tick_value(ticks[0])), libm::log10(tick_value(ticks[ticks.len() - 1])));
        scaled_axis.with_ticks(ticks.iter().map(|tick| (tick_value(*tick), tick_label(*tick))))
    }

    /// Places ticks at 50 %, 90 %, 99 %, 99.9 % and so on, up to the greatest value.
    fn nines(axis: &Axis, high: f64) -> ScaledAxis {
        let nines_max = count_nines(high).max(1.0);
        let nines = (1..=9).take_while(|count| f64::from(*count) <= nines_max + 1e-9).map(|count| {
            let label = match count {
                1 => "90 %".to_string(),
                2 => "99 %".to_string(),
                _ => format!("99.{} %", "9".repeat(count as usize - 2)),
            };
            (1.0 - power_of_ten(-count), label)
        });
        let ticks = [(0.5, "50 %".to_string())].into_iter().chain(nines);
        ScaledAxis::without_ticks(axis, 0.0, nines_max).with_ticks(ticks)
    }
}

fn apply_scale(scale: &Scale, value: f64) -> f64 {
    match scale {
        Scale::Log if value <= 0.0 => f64::NEG_INFINITY,
        Scale::Log => libm::log10(value),
        Scale::Nines => count_nines(value),
        Scale::Linear | Scale::Names(_) => value,
    }
}

/// Returns the size and the symbol of the unit for a linear axis whose largest value is `value_max`.
fn automatic_unit(axis: &Axis, value_max: f64) -> (f64, String) {
    let (size, symbol) = axis.unit.axis_unit(value_max);
    let symbol = match (axis.per_second, symbol) {
        (None, symbol) => symbol.to_string(),
        (Some(""), "") => "1/s".to_string(),
        (Some(""), symbol) => format!("{symbol}/s"),
        (Some(noun), "") => format!("{noun}/s"),
        (Some(noun), symbol) => format!("{symbol} of {noun}/s"),
    };
    (size, symbol)
}

/// Returns the size of the unit with which the label ends, as in `Latency (ms)` or `Throughput [kops/s]`. The ticks must then be in
/// that unit.
fn stated_unit_size(axis: &Axis) -> Option<f64> {
    let (_, symbol) = axis.label.trim_end().strip_suffix([')', ']'])?.rsplit_once(['(', '['])?;
    let size_of = |symbol: &str| axis.unit.with_symbol(symbol.trim()).map(|(size, _)| size);
    if axis.per_second.is_none() {
        return size_of(symbol);
    }
    let of_bits = symbol.strip_suffix("ps").filter(|amount| axis.unit == Unit::Bytes && amount.ends_with('b'));
    let amount = ["/s", "/sec", "/second", " per second"].iter().find_map(|period| symbol.strip_suffix(period)).or(of_bits)?;
    if axis.unit == Unit::Bytes {
        return size_of(amount);
    }
    let factors = [("k", 1e3), ("K", 1e3), ("1000", 1e3), ("thousand", 1e3), ("M", 1e6), ("million", 1e6)];
    let is_noun =
        |rest: &str| ["", "op", "ops", "req", "tx", "txn", "txns", "msg", "msgs"].contains(&rest) || rest.starts_with(' ');
    let factor = factors.into_iter().find(|(prefix, _)| amount.strip_prefix(prefix).is_some_and(is_noun));
    Some(factor.map_or(1.0, |(_, factor)| factor))
}

/// Formats a tick without a unit, if the label states one.
fn in_stated_unit(axis: &Axis, value: f64) -> Option<String> {
    stated_unit_size(axis).map(|size| number::format_value(value / size, Unit::Count))
}

/// The number of nines in a fraction: 0.99 has two.
fn count_nines(share: f64) -> f64 {
    if share >= 1.0 { f64::INFINITY } else { -libm::log10(1.0 - share) }
}

/// Rounds `step_min` up to 1, 2 or 5 times a power of ten. Returns (digit, exponent) for digit * 10^exponent.
fn round_up_step(step_min: f64) -> (i64, i32) {
    let exponent = libm::floor(libm::log10(step_min) + 1e-9) as i32;
    let is_large_enough = |digit: &i64| number::scale_digits(*digit, exponent) >= step_min * 0.999_999;
    [1, 2, 5].into_iter().find(is_large_enough).map_or((1, exponent + 1), |digit| (digit, exponent))
}

/// Formats a tick of a logarithmic axis. Each tick has its own unit, because ticks span orders of magnitude: 100 µs, 1 ms, 1 s.
fn log_label(axis: &Axis, (digit, exponent): (i64, i32)) -> String {
    let value = number::scale_digits(digit, exponent);
    if let Some(label) = in_stated_unit(axis, value) {
        return label;
    }
    if axis.unit == Unit::Count && exponent >= 6 {
        let (prefix_exponent, prefix) = if exponent >= 9 { (9, "G") } else { (6, "M") };
        let period = if axis.per_second.is_some() { "/s" } else { "" };
        return format!("{} {prefix}{period}", format_decimal(digit, exponent - prefix_exponent));
    }
    axis.format_value(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_may_state_bits_per_second() {
        for label in ["Throughput (Mbit/s)", "Throughput (Mbps)", "Throughput [Mb/s]"] {
            let mut axis = Axis::new(label, Unit::Bytes, Scale::Linear);
            axis.per_second = Some("");
            let scaled_axis = ScaledAxis::new(&axis, [0.0, 12.5e6].into_iter(), 6);
            assert_eq!((scaled_axis.label.as_str(), scaled_axis.ticks.last().unwrap().label.as_str()), (label, "100"));
        }
    }

    /// Returns the labels of the ticks and the label of the axis.
    fn labels(unit: Unit, scale: Scale, values: &[f64]) -> (Vec<String>, String) {
        let scaled_axis = ScaledAxis::new(&Axis::new("x", unit, scale), values.iter().copied(), 6);
        assert!(scaled_axis.ticks.windows(2).all(|pair| pair[0].position < pair[1].position), "{:?}", scaled_axis.ticks);
        assert!(values.iter().all(|value| (0.0..=1.0).contains(&scaled_axis.position(*value))));
        (scaled_axis.ticks.into_iter().map(|tick| tick.label).collect(), scaled_axis.label)
    }

    #[test]
    fn ticks_are_round_numbers_in_a_suitable_unit() {
        for (unit, values, expected, label) in [
            (Unit::Seconds, &[0.15, 0.9][..], &["0", "200", "400", "600", "800", "1,000"][..], "x (ms)"),
            (Unit::Share, &[0.0, 1.0], &["0", "20", "40", "60", "80", "100"], "x (%)"),
            (Unit::Count, &[5.0, 5.0], &["0", "1", "2", "3", "4", "5"], "x"),
            (Unit::Seconds, &[9.1, 9.4], &["9.10", "9.15", "9.20", "9.25", "9.30", "9.35", "9.40"], "x (s)"),
        ] {
            let (tick_labels, axis_label) = labels(unit, Scale::Linear, values);
            assert_eq!(tick_labels, expected);
            assert_eq!(axis_label, label);
        }
    }

    #[test]
    fn narrow_and_wide_log_axes_have_ticks() {
        let narrow_labels = labels(Unit::Seconds, Scale::Log, &[0.012, 0.7]).0;
        assert_eq!(narrow_labels, ["10 ms", "20 ms", "50 ms", "100 ms", "200 ms", "500 ms", "1 s"]);
        assert_eq!(labels(Unit::Count, Scale::Log, &[3.0]).0, ["2", "5"]);
        let wide_labels = labels(Unit::Seconds, Scale::Log, &[1e-6, 100.0]).0;
        assert!(wide_labels.iter().filter(|label| !label.is_empty()).count() <= 7, "{wide_labels:?}");
        assert_eq!(labels(Unit::Share, Scale::Nines, &[0.5, 0.999]).0, ["50 %", "90 %", "99 %", "99.9 %"]);
    }
}
