//! Reads the values of varied keys as numbers with a unit, and turns them into names and axes.

use crate::figures::labels;
use crate::sweep;
use quorate_engine::time::SECOND;
use quorate_figure::{Axis, Caption, Scale, Unit};
use quorate_scenario::arithmetic::{Dimension, Quantity, Rational};
use quorate_scenario::units::parse_any_quantity;

/// With more values than this, the ticks of an axis are at round numbers instead of at the values.
const TICKS_MAX: usize = 10;

/// A number in seconds, bytes, fractions of 1 or without a unit, or in one of these per second.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(in crate::figures) struct Amount {
    pub(in crate::figures) value: f64,
    pub(in crate::figures) unit: Unit,
    pub(in crate::figures) is_per_second: bool,
}

impl Amount {
    /// Parses a text such as `3`, `99%`, `20ms`, `1KB`, `500/s` or `1Gbit/s`.
    pub(in crate::figures) fn parse(text: &str) -> Result<Amount, String> {
        if let Some(value) = sweep::parse_number(text) {
            return Ok(Amount { value, unit: Unit::Count, is_per_second: false });
        }
        let Quantity { value, dimension } = parse_any_quantity(text)?;
        let second = Rational::from_integer(i128::from(SECOND));
        let per_second = || second.and_then(|second| value.checked_mul(second));
        let (value, unit, is_per_second) = match dimension {
            Dimension::Plain => (Some(value), if text.ends_with('%') { Unit::Share } else { Unit::Count }, false),
            Dimension::Time => (second.and_then(|second| value.checked_div(second)), Unit::Seconds, false),
            Dimension::Data => (Some(value), Unit::Bytes, false),
            Dimension::Rate => (per_second(), Unit::Count, true),
            Dimension::Bandwidth => (per_second(), Unit::Bytes, true),
        };
        Ok(Amount { value: value.ok_or_else(|| format!("{text} has too many digits"))?.to_f64(), unit, is_per_second })
    }

    /// Returns `None` unless the value of the key is a number.
    fn of_setting(key: &str, value: &str) -> Option<Amount> {
        let amount = Amount::parse(unquoted(value)).ok()?;
        let is_share = key == "network.loss" && amount.unit == Unit::Count && (0.0..=1.0).contains(&amount.value);
        Some(if is_share { Amount { unit: Unit::Share, ..amount } } else { amount })
    }

    /// An axis for amounts of this kind.
    pub(super) fn axis(self, label: String, scale: Scale) -> Axis {
        let mut axis = Axis::new(label, self.unit, scale);
        axis.per_second = self.is_per_second.then_some("");
        axis
    }
}

pub(super) fn unquoted(value: &str) -> &str {
    value.trim().trim_matches(['"', '\''])
}

/// Returns the values of a key, if all are numbers of one kind.
pub(super) fn amounts(axis: &sweep::Axis) -> Option<Vec<Amount>> {
    let sweep::Axis { key, values, labels: None } = axis else { return None };
    let amounts: Vec<Amount> = values.iter().map(|value| Amount::of_setting(key, value)).collect::<Option<_>>()?;
    amounts.iter().all(|amount| Amount { value: amounts[0].value, ..*amount } == amounts[0]).then_some(amounts)
}

pub(super) fn describe_value(key: &str, value: &str) -> String {
    let value = unquoted(value);
    let Some(amount) = Amount::of_setting(key, value) else { return value.to_string() };
    // Converting would turn the round numbers of these units into odd ones.
    let keeps_unit = value.contains("iB") || value.contains("bit") || (amount.is_per_second && !value.ends_with("/s"));
    match value.find(|character: char| character.is_alphabetic() || character == '/').filter(|_| keeps_unit) {
        Some(unit_start) if amount.unit == Unit::Bytes => format!("{} {}", value[..unit_start].trim(), &value[unit_start..]),
        Some(_) => value.to_string(),
        None => amount.axis(String::new(), Scale::Linear).format_value(amount.value),
    }
}

/// The text of a value in a figure: its label, if it is a case that has one.
pub(super) fn label_value(axis: &sweep::Axis, value: &str) -> String {
    let Some(labels) = &axis.labels else { return describe_value(&axis.key, value) };
    labels.get(unquoted(value)).map_or(unquoted(value), String::as_str).to_string()
}

/// `describe` gets the key and the text of each value that is no case. A case stands alone.
fn describe_with(axes: &[sweep::Axis], point: u64, describe: impl Fn(&str, String) -> String) -> String {
    let describe_setting = |(axis, (key, value)): (&sweep::Axis, (&str, &str))| match label_value(axis, value) {
        text if axis.is_named() => text,
        text => describe(key, text),
    };
    axes.iter().zip(sweep::settings(axes, point)).map(describe_setting).collect::<Vec<_>>().join(", ")
}

/// Describes a point of a grid for a figure: `fanout 1, loss 10 %, Wide area`.
pub fn describe_point(axes: &[sweep::Axis], point: u64) -> String {
    describe_with(axes, point, |key, value| format!("{} {value}", labels::short_label(key)))
}

/// Like [`describe_point`], but for the data of a figure, where a case has its name: `fanout 1, loss 10 %, wan`.
pub(super) fn name_point(axes: &[sweep::Axis], point: u64) -> String {
    describe_point(&Vec::from_iter(axes.iter().map(sweep::Axis::without_labels)), point)
}

/// Like [`describe_point`], but the name of a protocol stands alone too.
pub(super) fn describe_briefly(axes: &[sweep::Axis], point: u64) -> String {
    describe_with(axes, point, |key, value| match key {
        "protocol" => value,
        _ => format!("{} {value}", labels::short_label(key)),
    })
}

/// Like [`describe_briefly`], but a symbol gets an equals sign: `r = 2`.
pub(super) fn describe_for_legend(axes: &[sweep::Axis], point: u64) -> String {
    describe_with(axes, point, |key, value| match labels::short_label(key) {
        _ if key == "protocol" => value,
        label if labels::is_symbol(&label) => format!("{label} = {value}"),
        label => format!("{label} {value}"),
    })
}

/// The texts of a line or a panel.
pub(super) fn caption_of_point(axes: &[sweep::Axis], point: u64) -> Caption {
    Caption { name: name_point(axes, point), label: describe_for_legend(axes, point) }
}

/// Builds the horizontal axis for a key whose numbers ascend, and returns the position of each value. Names are spaced evenly, as
/// are a few numbers that would crowd together, unless `must_be_numeric`.
pub(super) fn key_axis(varied: &sweep::Axis, must_be_numeric: bool) -> (Axis, Vec<f64>) {
    let sweep::Axis { key, values, .. } = varied;
    let label = if varied.is_named() { labels::short_label(key) } else { labels::key_label(key) };
    let amounts = amounts(varied).unwrap_or_default();
    let numbers: Vec<f64> = amounts.iter().map(|amount| amount.value).collect();
    let names = values.iter().map(|value| label_value(varied, value));
    let scale = numbers.first().zip(numbers.last()).and_then(|(&first, &last)| {
        let smallest_gap = numbers.windows(2).map(|pair| pair[1] - pair[0]).fold(f64::INFINITY, f64::min);
        let is_even = numbers.len() > 2 && smallest_gap * (numbers.len() - 1) as f64 > 0.99 * (last - first);
        // Costs by the number of nodes are drawn on logarithmic axes.
        if first > 0.0 && last >= 8.0 * first && (key == "nodes" || !is_even) {
            return Some(Scale::Log);
        }
        (must_be_numeric || numbers.len() > TICKS_MAX || smallest_gap * 14.0 >= last - first).then_some(Scale::Linear)
    });
    let Some(scale) = scale else {
        let axis = Axis::new(label, Unit::Count, Scale::Names(names.collect()));
        return (axis, (0..).map(f64::from).take(values.len()).collect());
    };
    let mut axis = amounts[0].axis(label, scale);
    if numbers.len() <= TICKS_MAX {
        axis.ticks = numbers.iter().copied().zip(names).collect();
    }
    (axis, numbers)
}
