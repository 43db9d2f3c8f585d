//! Converts varied durations, sizes, rates and bandwidths to numbers with a unit, for the columns of CSV and Parquet files and
//! for JSON.

use super::grid::parse_number;
use super::{Axis, Manifest};
use quorate_run::report::grid::finite_cell;
use quorate_scenario::arithmetic::{Dimension, Quantity, Rational};
use quorate_scenario::units::{float_to_rational, parse_any_quantity};
use serde_json::{Value, json};

/// The values of a varied key as numbers. The key's own column holds them as text.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct QuantityColumn {
    /// The key followed by the unit, such as `network.latency_seconds`.
    pub name: String,
    /// The index of the key's axis.
    pub axis: usize,
    /// One entry per value of the axis. `None` if the value is no quantity, such as a distribution among fixed latencies.
    pub values: Vec<Option<f64>>,
}

/// A varied value in seconds, bytes, events per second or bytes per second.
#[derive(Clone, Copy)]
struct Measure {
    value: f64,
    /// The unit in JSON.
    unit: &'static str,
    /// The unit at the end of a column's name.
    suffix: &'static str,
}

impl Measure {
    /// Returns `None` unless the text is a number with a unit.
    fn parse(text: &str) -> Option<Measure> {
        const SECOND_NS: i128 = 1_000_000_000;
        let quantity = parse_quantity(text).ok()?;
        let (factor, unit, suffix) = match quantity.dimension {
            Dimension::Plain => return None,
            Dimension::Time => (Rational::new(1, SECOND_NS), "s", "seconds"),
            Dimension::Data => (Rational::new(1, 1), "bytes", "bytes"),
            Dimension::Rate => (Rational::new(SECOND_NS, 1), "1/s", "per_second"),
            Dimension::Bandwidth => (Rational::new(SECOND_NS, 1), "bytes/s", "bytes_per_second"),
        };
        Some(Measure { value: quantity.value.checked_mul(factor?)?.to_f64(), unit, suffix })
    }
}

/// Parses a number in TOML notation, or a number with a unit, with or without quotes.
pub(super) fn parse_quantity(text: &str) -> Result<Quantity, String> {
    parse_any_quantity(text.trim_matches(['"', '\'']))
        .or_else(|error| parse_number(text).and_then(float_to_rational).map(Quantity::plain).ok_or(error))
}

/// Returns a column for each axis that has values with a unit, unless these are of different kinds.
pub(super) fn quantity_columns(axes: &[Axis]) -> Vec<QuantityColumn> {
    let column = |(index, axis): (usize, &Axis)| {
        let measures: Vec<Option<Measure>> = axis.values.iter().map(|value| Measure::parse(value)).collect();
        let suffix = measures.iter().flatten().next()?.suffix;
        let mut name = format!("{}_{suffix}", axis.key);
        while axes.iter().any(|other| other.key == name) {
            name.push('_');
        }
        let values = measures.iter().map(|measure| measure.map(|measure| measure.value)).collect();
        measures.iter().flatten().all(|measure| measure.suffix == suffix).then_some(QuantityColumn { name, axis: index, values })
    };
    axes.iter().enumerate().filter_map(column).collect()
}

/// The columns of a CSV file that hold the quantities.
pub(super) struct CsvQuantities<'m> {
    manifest: &'m Manifest,
    columns: Vec<QuantityColumn>,
}

impl CsvQuantities<'_> {
    pub(super) fn new(manifest: &Manifest) -> CsvQuantities<'_> {
        CsvQuantities { manifest, columns: quantity_columns(&manifest.axes) }
    }

    pub(super) fn headings(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|column| column.name.as_str())
    }

    pub(super) fn cells(&self, point: u64) -> Vec<String> {
        let indices = self.manifest.value_indices(point);
        self.columns.iter().map(|column| finite_cell(column.values[indices[column.axis]])).collect()
    }
}

/// The varied values of a point that are numbers, by key. A plain number has the unit `""`, like a count among the metrics.
pub(super) fn quantities_json(manifest: &Manifest, point: u64) -> Value {
    let entry = |(key, text): (&str, &str)| {
        let with_unit = || Measure::parse(text).map(|measure| (measure.value, measure.unit));
        let (value, unit) = parse_number(text).map(|number| (number, "")).or_else(with_unit)?;
        Some((key.to_string(), json!({ "value": value, "unit": unit })))
    };
    Value::Object(manifest.settings(point).into_iter().filter_map(entry).collect())
}
