//! Formats the report of a table as text, Markdown, HTML, LaTeX, CSV and JSON.

mod csv;
mod growth;
mod html;
mod json;
mod latex;
mod markdown;
mod museum;
mod text;

use super::Cell;
use quorate_run::estimate::Estimate;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_interval, time_unit};
use quorate_scenario::statistics::Interval;
use quorate_scenario::units;

/// The values of a cell as text, in the same unit as the claimed value.
pub(super) struct CellText {
    claimed: String,
    closed_form: String,
    measured: String,
    interval: String,
}

impl CellText {
    pub(super) fn of_estimate(cell: &Cell, estimate: &Estimate) -> String {
        let unit = DisplayUnit::of(&Cell { measured: cell.measured.or(estimate.coverage.exceeded), ..cell.clone() });
        estimate.value_text(|value| unit.format_value(value)) + &estimate.suffix()
    }

    pub(super) fn of_value(value: f64, unit: Unit) -> String {
        DisplayUnit::of(&Cell { measured: Some(value), unit: Some(unit), ..Cell::default() }).format_value(value)
    }

    fn of(cell: &Cell) -> CellText {
        let unit = DisplayUnit::of(cell);
        let format = |value: Option<f64>| value.map(|value| unit.format_value(value)).unwrap_or_default();
        CellText {
            claimed: cell.claimed.as_ref().map(|(_, shown)| shown.clone()).unwrap_or_default(),
            closed_form: format(cell.closed_form),
            measured: cell.word.clone().unwrap_or_else(|| format(cell.measured))
                + if cell.is_overloaded { " (overloaded)" } else { "" },
            interval: cell.interval.map(|interval| unit.format_interval(interval)).unwrap_or_default(),
        }
    }
}

/// The unit in which a cell is shown. `scale` converts from the unit of the metric.
struct DisplayUnit {
    scale: f64,
    name: String,
}

impl DisplayUnit {
    /// Uses the unit of the claimed value, or else a unit that suits the measured value.
    fn of(cell: &Cell) -> DisplayUnit {
        let claimed_unit =
            cell.claimed.as_ref().map(|(_, text)| text.trim_start_matches(|c: char| !c.is_alphabetic() && c != '%'));
        let display_unit = |scale: f64, name: &str| DisplayUnit { scale, name: name.to_string() };
        match cell.unit {
            Some(Unit::Seconds) => {
                let (_, suitable_unit) = time_unit(cell.measured.or(cell.closed_form).unwrap_or(1.0));
                let name = claimed_unit.filter(|name| units::nanos_per_unit(name).is_some()).unwrap_or(suitable_unit);
                display_unit(1e9 / units::nanos_per_unit(name).unwrap_or(1) as f64, name)
            }
            Some(Unit::Bytes) => {
                let name = claimed_unit.filter(|name| units::bytes_per_unit(name).is_some()).unwrap_or("B");
                display_unit(1.0 / units::bytes_per_unit(name).unwrap_or(1) as f64, name)
            }
            _ if claimed_unit == Some("%") => display_unit(100.0, "%"),
            _ => display_unit(1.0, ""),
        }
    }

    fn format_value(&self, value: f64) -> String {
        let scaled = self.scaled(value);
        format!("{}{}", format_number(scaled, places(scaled)), if value.is_finite() { &self.name } else { "" })
    }

    /// Formats both ends with the same number of decimals. Omits the unit, which the neighbouring estimate shows.
    fn format_interval(&self, interval: Interval) -> String {
        let (low, high) = (self.scaled(interval.low), self.scaled(interval.high));
        format_interval(Interval { low, high }, |end| format_number(end, interval_places([low, high])))
    }

    /// Converts a value from the unit of its metric to this unit.
    fn scaled(&self, value: f64) -> f64 {
        let value = value * self.scale;
        // Snap to a whole number: 0.43 s times 1000 is not exactly 430 in floating point.
        let whole = libm::round(value);
        if (value - whole).abs() <= 1e-9 * value.abs() { whole } else { value }
    }
}

/// The decimal places for both ends of an interval: none if both are whole numbers.
fn interval_places(ends: [f64; 2]) -> usize {
    let larger = ends.into_iter().filter(|end| end.is_finite()).fold(0.0, |larger: f64, end| larger.max(end.abs()));
    if ends.map(places) == [0, 0] { 0 } else { places_for_four_digits(larger) }
}

/// Returns 0 for whole numbers, and otherwise enough decimal places for four significant digits.
fn places(value: f64) -> usize {
    if value == libm::trunc(value) || !value.is_finite() { 0 } else { places_for_four_digits(value.abs()) }
}

/// Number of decimal places that gives a value of this size four significant digits.
fn places_for_four_digits(mut magnitude: f64) -> usize {
    let mut places = 3usize;
    while magnitude >= 10.0 && places > 0 {
        (places, magnitude) = (places - 1, magnitude / 10.0);
    }
    while magnitude < 1.0 && places < PLACES_MAX {
        (places, magnitude) = (places + 1, magnitude * 10.0);
    }
    places
}

/// The limit on decimal places. A smaller value is written in scientific notation.
const PLACES_MAX: usize = 9;

/// Formats a number without thousands separators, to match the published values.
fn format_number(value: f64, places: usize) -> String {
    if value.is_infinite() {
        return if value > 0.0 { "infinite" } else { "-infinite" }.to_string();
    }
    let text = format!("{value:.places$}");
    let rounds_to_zero = text.bytes().all(|byte| matches!(byte, b'0' | b'.' | b'-'));
    if rounds_to_zero && value != 0.0 { format!("{value:.1e}") } else { text }
}

/// Returns an empty string if the cell has no expected value, and therefore no verdict.
fn verdict_name(cell: &Cell) -> &'static str {
    cell.verdict.map_or("", super::CellVerdict::name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cell(unit: Unit, measured: f64, claimed: Option<(f64, &str)>) -> Cell {
        Cell {
            claimed: claimed.map(|(value, shown)| (value, shown.to_string())),
            measured: Some(measured),
            unit: Some(unit),
            ..Cell::default()
        }
    }

    #[test]
    fn values_are_shown_in_the_unit_of_the_claim() {
        for (unit, measured, claimed, shown) in [
            (Unit::Seconds, 0.427_84, Some((0.43, "430ms")), "427.8ms"),
            (Unit::Seconds, 0.43, Some((0.43, "430ms")), "430ms"),
            (Unit::Seconds, 1.424, Some((1.424, "1424ms")), "1424ms"),
            (Unit::Seconds, 1.424, None, "1.424s"),
            (Unit::Seconds, 0.000_02, None, "20us"),
            (Unit::Seconds, 90.0, Some((60.0, "1m")), "1.500m"),
            (Unit::Bytes, 1_500.0, Some((1_000.0, "1KB")), "1.500KB"),
            (Unit::Bytes, 1_500.0, None, "1500B"),
            (Unit::Ratio, 0.974_12, Some((0.974, "97.4%")), "97.41%"),
            (Unit::Ratio, 0.000_593_4, Some((0.000_59, "0.00059")), "0.0005934"),
            (Unit::Ratio, 0.05, None, "0.05000"),
            (Unit::Count, 14.0, Some((14.0, "14")), "14"),
            (Unit::Count, 1e-12, None, "1.0e-12"),
            (Unit::Count, f64::INFINITY, None, "infinite"),
        ] {
            assert_eq!(CellText::of(&cell(unit, measured, claimed)).measured, shown, "{measured} {claimed:?}");
        }
    }

    #[test]
    fn both_ends_of_an_interval_have_the_same_number_of_decimals() {
        let infinite = f64::INFINITY;
        for (unit, low, high, shown) in [
            (Unit::Ratio, 0.000_061_77, 0.000_938_2, "0.0000618 to 0.0009382"),
            (Unit::Ratio, 0.166, 0.180_82, "0.1660 to 0.1808"),
            (Unit::Ratio, -0.000_1, 0.5, "-0.0001 to 0.5000"),
            (Unit::Count, 7.0, 7.0, "7 to 7"),
            (Unit::Count, 7.0, 12.345_67, "7.00 to 12.35"),
            (Unit::Count, 6.5, 8.0, "6.500 to 8.000"),
            (Unit::Count, 99_123.4, 120_000.6, "99123 to 120001"),
            (Unit::Seconds, 0.973_5, infinite, "from 973.5"),
            (Unit::Seconds, -infinite, 0.973_5, "up to 973.5"),
        ] {
            let claimed = (unit == Unit::Seconds).then_some((0.985, "985ms"));
            let cell = Cell { interval: Some(Interval { low, high }), ..cell(unit, 1.0, claimed) };
            assert_eq!(CellText::of(&cell).interval, shown);
        }
    }
}
