//! Writes the data of a figure as CSV, for plotting tools such as pgfplots, matplotlib and R.

use crate::{Axis, Figure, Panel, Scale, Unit};
use quorate_check::visible::{is_formula, is_hidden};

/// Writes one CSV line for each point of a series and for each shaded period.
pub(crate) fn format_csv(figure: &Figure) -> String {
    let mut text = String::from("panel,line,x,y,low,high\n");
    for panel in &figure.panels {
        let name = cell(&panel_name(panel));
        for series in &panel.series {
            for point in &series.points {
                // Infinite ends and missing intervals give empty cells.
                let (low, high) = point.interval.unwrap_or((f64::INFINITY, f64::INFINITY));
                let (x, y) = (format_coordinate(&panel.x, point.x), format_coordinate(&panel.y, point.y));
                let (low, high) = (format_number(low), format_number(high));
                text += &format!("{name},{},{x},{y},{low},{high}\n", cell(&series.name));
            }
        }
        for lane in &panel.lanes {
            for (from, to) in &lane.spans {
                let [from, to] = [from, to].map(|value| format_number(*value));
                text += &format!("{name},{},{from},,{from},{to}\n", cell(&lane.name));
            }
        }
    }
    text
}

/// Names a panel after its axes and their units, such as "latency (s) by number of nodes".
fn panel_name(panel: &Panel) -> String {
    let (measured_axis, parameter_axis) = if panel.is_horizontal() { (&panel.x, &panel.y) } else { (&panel.y, &panel.x) };
    let label_with_unit = |axis: &Axis| match (&axis.scale, axis.unit) {
        (Scale::Names(_), _) | (_, Unit::Count) => axis.label.clone(),
        (_, Unit::Seconds) => format!("{} (s)", axis.label),
        (_, Unit::Bytes) => format!("{} (bytes)", axis.label),
        (_, Unit::Share) => format!("{} (share)", axis.label),
    };
    match (label_with_unit(measured_axis), label_with_unit(parameter_axis)) {
        (measured_label, parameter_label) if parameter_label.is_empty() => measured_label,
        (measured_label, parameter_label) => format!("{measured_label} by {parameter_label}"),
    }
}

/// Formats a coordinate: the number itself or, on a categorical axis, the name at that index.
fn format_coordinate(axis: &Axis, value: f64) -> String {
    match &axis.scale {
        Scale::Names(names) => names.get(libm::round(value) as usize).map_or(String::new(), |name| cell(name)),
        _ => format_number(value),
    }
}

/// The shortest text that parses to the same number; empty for infinity.
fn format_number(value: f64) -> String {
    if value.is_finite() { value.to_string() } else { String::new() }
}

/// Formats a name as a cell that every reader takes as plain text. pgfplots knows no quoting and reads a file as TeX, so commas
/// and TeX's special characters are replaced rather than quoted. A leading `'` keeps spreadsheets from evaluating a formula.
fn cell(name: &str) -> String {
    let characters: Vec<char> = name.replace("\r\n", " ").chars().collect();
    let is_digit = |index: Option<usize>| index.and_then(|index| characters.get(index)).is_some_and(char::is_ascii_digit);
    let mut text = String::new();
    for (index, character) in characters.iter().copied().enumerate() {
        let separates_thousands =
            || is_digit(index.checked_sub(1)) && (1..=4).all(|offset| is_digit(Some(index + offset)) == (offset < 4));
        match character {
            ',' if separates_thousands() => {}
            ',' => text.push(';'),
            '%' => text += if text.is_empty() || text.ends_with(' ') { "percent" } else { " percent" },
            '#' => text += "no.",
            '"' => text.push('\''),
            '{' => text.push('('),
            '}' => text.push(')'),
            '\\' => text.push('/'),
            _ if is_hidden(character) && character.is_whitespace() => text.push(' '),
            _ if is_hidden(character) => text += &format!("U+{:04X}", u32::from(character)),
            _ => text.push(character),
        }
    }
    if is_formula(&text) { format!("'{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_plain_text_for_spreadsheets_and_pgfplots() {
        for (name, expected) in [
            ("raft (p99)", "raft (p99)"),
            ("loss 10 %, 1,000 nodes, 5% of 1,5", "loss 10 percent; 1000 nodes; 5 percent of 1;5"),
            ("=1+1", "'=1+1"),
            ("-5ms", "-5ms"),
            ("a\u{1b}[31m\r\nb", "aU+001B[31m b"),
            ("#1 {\"x\"} \\input", "no.1 ('x') /input"),
        ] {
            assert_eq!(cell(name), expected);
        }
    }
}
